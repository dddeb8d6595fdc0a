//! A validated target: the new destination for backups that `--to` selects.
//!
//! A target refers to Secrets by name and never contains S3 credentials.

use serde::Serialize;
use serde_json::{Map, Value, json};

use super::location::{Endpoint, region_from_url};
use super::name::parse_object_name;
use super::quantity::Quantity;
use crate::failure::{Failure, refused};
use crate::suggestion::{Flag, Hint, placeholder};

/// The region of most servers that are not Amazon's.
pub const DEFAULT_REGION: &str = "us-east-1";

/// The limit for old Amazon S3 buckets. New ones have at most 63 characters.
const MAX_BUCKET_LENGTH: usize = 255;
/// Kubernetes' limit for a key in the `data` of a Secret.
const MAX_DATA_KEY_LENGTH: usize = 253;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum Target {
    S3(S3Target),
    /// A temporary buffer, for which the operator creates one volume per backup
    /// (docs/internals/operator.md 3).
    Filesystem(FilesystemTarget),
    /// A storage that the cluster already lists.
    Listed(String),
}

/// An S3 location that several clusters can share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct S3Target {
    /// The name of the target, and of the storages that are created for it.
    pub name: String,
    pub endpoint: Endpoint,
    /// The bucket without a prefix.
    pub bucket: String,
    /// The common prefix, without surrounding slashes. Each cluster gets its own folder under it.
    pub prefix: String,
    pub region: Option<String>,
    /// The Secret with the access keys. By naming it, the user declares that it exists.
    pub credentials_secret: String,
    /// The Secret, and the entry in it, with the CA certificate.
    pub ca: Option<SecretKeyRef>,
    /// Whether certificates are verified. If not, an attacker on the network can read and change
    /// backups.
    pub verifies_tls: bool,
}

/// A reference to one key of a Kubernetes Secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SecretKeyRef {
    pub secret: String,
    pub key: String,
}

/// A buffer of volumes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FilesystemTarget {
    /// The name of the target, and of the storage that is created for it.
    pub name: String,
    /// `None` selects the default `StorageClass`.
    pub storage_class: Option<String>,
    /// The size of each volume, which holds one backup.
    pub size: Quantity,
    /// The access modes, at least one.
    pub access_modes: Vec<String>,
    /// The limit for the total size of all volumes.
    pub quota: Option<Quantity>,
    /// The number of backups that each schedule keeps, in place of its own retention.
    pub retention: Option<u32>,
}

impl Target {
    /// Returns the retention that the target imposes on the schedules that move to it.
    pub(crate) fn retention(&self) -> Option<u32> {
        match self {
            Self::Filesystem(target) => target.retention,
            _ => None,
        }
    }

    /// Returns the name that reports use.
    pub fn name(&self) -> &str {
        match self {
            Self::S3(target) => &target.name,
            Self::Filesystem(target) => &target.name,
            Self::Listed(name) => name,
        }
    }
}

impl S3Target {
    /// Returns an entry for `spec.backup.storages` that writes to `path`, which is `bucket/prefix`.
    pub fn storage_entry(&self, path: &str) -> Value {
        let mut s3 = Map::new();
        s3.insert("bucket".to_owned(), json!(path));
        // Without a region, the operator's S3 clients use different defaults, and only MinIO
        // accepts all of them.
        let region = self
            .region
            .clone()
            .or_else(|| region_from_url(self.endpoint.url()));
        s3.insert(
            "region".to_owned(),
            json!(region.as_deref().unwrap_or(DEFAULT_REGION)),
        );
        s3.insert("endpointUrl".to_owned(), json!(self.endpoint.url()));
        s3.insert(
            "credentialsSecret".to_owned(),
            json!(self.credentials_secret),
        );

        if let Some(ca) = &self.ca {
            s3.insert(
                "caBundle".to_owned(),
                json!({"name": ca.secret, "key": ca.key}),
            );
        }

        json!({"type": "s3", "verifyTLS": self.verifies_tls, "s3": s3})
    }
}

fn has_only_name_characters(text: &str) -> bool {
    text.chars()
        .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_'))
}

/// Validates a bucket name. It must not have a slash or be empty (docs/internals/operator.md 1,
/// "empty bucket is dangerous").
pub fn parse_bucket(text: &str) -> Result<String, Failure> {
    if text.is_empty() {
        return Err(refused(
            "bucket is empty: the operator would write the backup into the pod and report success",
        ));
    }

    if text.len() <= MAX_BUCKET_LENGTH && has_only_name_characters(text) {
        return Ok(text.to_owned());
    }

    Err(refused(format!(
        "bucket `{}` is not a bucket name (the prefix is a field of its own)",
        text.escape_debug()
    )))
}

/// Validates a prefix and removes its trailing slash.
///
/// A leading slash is rejected, because the operator uploads with it but records the path without
/// it (docs/internals/operator.md 12.24).
pub fn parse_prefix(text: &str) -> Result<String, Failure> {
    if text.starts_with('/') {
        return Err(refused(format!(
            "prefix `{}` starts with a slash",
            text.escape_debug()
        )));
    }

    if !text.split('/').all(has_only_name_characters)
        || text.split('/').any(|part| part == "..")
        || text.contains("//")
    {
        return Err(refused(format!(
            "prefix `{}` has characters other than letters, digits and `._-/`",
            text.escape_debug()
        )));
    }

    Ok(text.trim_end_matches('/').to_owned())
}

pub fn parse_region(text: &str) -> Result<String, Failure> {
    if !text.is_empty() && has_only_name_characters(text) {
        return Ok(text.to_owned());
    }
    Err(refused(format!(
        "region `{}` is not a region name",
        text.escape_debug()
    )))
}

impl SecretKeyRef {
    /// Fails if Kubernetes would reject the name or the key.
    pub fn new(secret: &str, key: &str) -> Result<Self, Failure> {
        if key.is_empty() || key.len() > MAX_DATA_KEY_LENGTH || !has_only_name_characters(key) {
            return Err(refused(format!(
                "key `{}` is not a key of a Secret",
                key.escape_debug()
            )));
        }
        Ok(Self {
            secret: parse_object_name("CA Secret", secret)?,
            key: key.to_owned(),
        })
    }

    /// Parses `NAME/KEY`.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let Some((secret, key)) = text.split_once('/') else {
            let message = format!("CA Secret `{}` is not `NAME/KEY`", text.escape_debug());
            return Err(
                refused(message).hint(Hint::flag(Flag::CA_SECRET, placeholder("NAME/ca.crt")))
            );
        };
        Self::new(secret, key)
    }
}

/// Validates access modes. An empty list becomes `ReadWriteOnce`, because the operator sets no
/// default for a storage without a schedule (docs/internals/operator.md 12.17).
pub(crate) fn parse_access_modes(modes: &[String]) -> Result<Vec<String>, Failure> {
    const KNOWN: [&str; 3] = ["ReadWriteOnce", "ReadWriteMany", "ReadWriteOncePod"];
    if modes.is_empty() {
        return Ok(vec!["ReadWriteOnce".to_owned()]);
    }
    let Some(unknown) = modes.iter().find(|text| !KNOWN.contains(&text.as_str())) else {
        return Ok(modes.to_vec());
    };

    Err(refused(format!(
        "access mode `{}` is not one of `{}`",
        unknown.escape_debug(),
        KNOWN.join("`, `")
    )))
}
