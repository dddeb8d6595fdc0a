//! Reads the restore manifest that the copy script stores beside each copy.
//!
//! It has the settings that a bucket does not show otherwise. Anybody who can write to the bucket
//! can change it, so only these settings are taken from it, as data.

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::RestoreOptions;
use crate::model::backup::Storage;

/// The key of a stored manifest is the path of its backup followed by this suffix.
pub const STORED_MANIFEST_SUFFIX: &str = ".restore.yaml";

/// The settings in a stored manifest.
#[derive(Debug, Clone, PartialEq)]
pub struct StoredSettings {
    pub namespace: String,
    pub cluster: String,
    /// The storage that held the copy when it was made.
    pub storage: Storage,
    pub options: RestoreOptions,
    /// The names of the options that were dropped, because they could redirect the restore.
    pub omitted: Vec<String>,
}

impl StoredSettings {
    /// Returns `None` if `manifest` is not a restore from S3.
    pub fn parse(manifest: &[u8]) -> Option<Self> {
        let restore: Value = serde_yaml::from_slice(manifest).ok()?;
        let spec = &restore["spec"];
        let source = &spec["backupSource"];
        let mut options = match spec.get("containerOptions") {
            Some(options) => RestoreOptions::deserialize(options).ok()?,
            None => RestoreOptions::default(),
        };

        let omitted = options.remove_connection_settings();

        Some(Self {
            namespace: restore["metadata"]["namespace"].as_str()?.to_owned(),
            cluster: spec["pxcCluster"].as_str()?.to_owned(),
            storage: Storage {
                name: String::new(),
                value: json!({
                    "type": "s3",
                    "verifyTLS": source["verifyTLS"],
                    "s3": source["s3"].as_object()?,
                }),
            },
            options,
            omitted,
        })
    }
}
