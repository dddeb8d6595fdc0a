//! Storages that are out of space. Only `--write-probe` can detect this.

use super::case::BUCKET;
use super::{StorageCase, start_minio};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{Drives, S3Options};

pub(crate) fn write_probe_detects_an_exceeded_quota(testbed: &Testbed) {
    let minio = start_minio(testbed, "storage-quota", S3Options::default());
    minio
        .mc(&["quota", "set", &format!("it/{BUCKET}"), "--size", "1"])
        .unwrap();

    let result = StorageCase::new(testbed, "a quota, only read", &minio.endpoint())
        .assert_diagnosis("Healthy", "nothing");
    assert!(
        result.summary().contains("no write tried"),
        "{}",
        result.summary()
    );
    StorageCase::new(testbed, "a bucket's quota", &minio.endpoint())
        .args(&["--write-probe"])
        .assert_diagnosis("QuotaExceeded", "free-space");
}

pub(crate) fn write_probe_detects_a_full_disk(testbed: &Testbed) {
    let minio = start_minio(
        testbed,
        "storage-full",
        S3Options {
            drives: Drives::Small,
            ..S3Options::default()
        },
    );

    // Fill the disk with large objects first, then with smaller ones.
    for size in [16 << 20, 1 << 20, 128 << 10] {
        for number in 0..200 {
            if minio
                .put(BUCKET, &format!("fill/{size}-{number}"), &vec![0; size])
                .is_err()
            {
                break;
            }
        }
    }

    StorageCase::new(testbed, "a full disk", &minio.endpoint())
        .args(&["--write-probe"])
        .assert_diagnosis("StorageFull", "failover");
}
