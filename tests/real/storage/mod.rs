//! Produces storage failures on a real MinIO and checks the cause that `diagnose` reports.
//!
//! `diagnose` reads the cluster from Git only, as it would during an outage of the Kubernetes API.

pub(crate) mod access;
pub(crate) mod benchmark;
mod case;
pub(crate) mod connection;
pub(crate) mod quorum;
pub(crate) mod space;
pub(crate) mod tls;

use case::{ACCESS_KEY, BUCKET, SECRET_KEY, StorageCase};

use crate::testbed::Testbed;
use crate::testbed::s3_server::{S3Options, S3Server};

/// Starts MinIO with the bucket and the key that a [`StorageCase`] uses by default.
fn start_minio(testbed: &Testbed, name: &'static str, options: S3Options) -> S3Server {
    let minio = testbed.start_s3(name, options);
    minio.create_bucket(BUCKET).unwrap();
    minio
        .create_user(ACCESS_KEY, SECRET_KEY, "readwrite")
        .unwrap();
    minio
}
