//! Renders the manifest that restores a backup by its location, without a Backup object.
//!
//! The manifest ends inside `spec.backupSource`, so that the copy script can append
//! [`render_gap_condition`] or [`render_pitr_section`] once it knows which of them applies.

use jiff::Timestamp;
use serde::Serialize;
use serde_json::{Map, Value};

use super::RestoreOptions;
use super::options::is_fill_in;
use crate::model::backup::Storage;
use crate::render::restore::restore_name;
use crate::render::restore_steps::restore_steps;
use crate::render::template;

/// The folder that a restore reads, for its `backupSource`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RestoreSource {
    verifies_tls: bool,
    /// The `s3` settings.
    s3: Map<String, Value>,
}

impl RestoreSource {
    /// Returns the settings that read `folder`, which is `BUCKET/PATH`, on the server of `storage`.
    pub fn new(storage: &Storage, folder: &str) -> Self {
        let mut s3 = storage.value["s3"].as_object().cloned().unwrap_or_default();

        // The recoverer ignores `prefix`, so the whole path goes into `bucket`.
        s3.retain(|field, value| field != "prefix" && !value.is_null() && value != "");
        s3.insert("bucket".to_owned(), folder.into());

        // With `forcePathStyle`, a path in `endpointUrl` would override `bucket`.
        if let (Some(url_without_path), _) = storage.url_and_bucket() {
            s3.insert("endpointUrl".to_owned(), url_without_path.into());
        }

        Self {
            verifies_tls: storage.verifies_tls(),
            s3,
        }
    }

    /// Returns the `backupSource`, without a `destination`.
    pub(crate) fn to_value(&self) -> Value {
        serde_json::json!({"storage_type": "s3", "verifyTLS": self.verifies_tls, "s3": self.s3})
    }
}

/// A restore of a backup in a bucket.
#[derive(Debug, Clone, Serialize)]
pub struct CopyRestore<'a> {
    /// Completes the comment "Restores …".
    pub description: &'a str,
    /// Further lines of comment.
    pub comments: &'a [String],
    pub namespace: &'a str,
    pub cluster: &'a str,
    /// The name of the Backup, or else `object_prefix`. It makes the restore's name unique.
    pub backup: &'a str,
    /// The common prefix of the backup's object names in the folder of `source`.
    pub object_prefix: &'a str,
    pub source: &'a RestoreSource,
    pub options: &'a RestoreOptions,
}

/// Returns the manifest, without `pitr`.
///
/// The commands in the comments name `context`, if it is known.
///
/// # Errors
/// Fails if a value for a comment contains a control character.
pub fn render_copy_restore(restore: &CopyRestore, context: Option<&str>) -> anyhow::Result<String> {
    #[derive(Serialize)]
    struct Context<'a> {
        name: String,
        destination: String,
        has_fill_ins: bool,
        steps: Vec<String>,
        #[serde(flatten)]
        restore: &'a CopyRestore<'a>,
    }

    let folder = restore.source.s3["bucket"].as_str().unwrap_or_default();
    let backup = format!("{}/{}", restore.namespace, restore.backup);
    let context = Context {
        name: restore_name("copy", restore.cluster, &backup),
        destination: format!("s3://{folder}/{}", restore.object_prefix),
        has_fill_ins: restore.options.needs_secrets() || restore.source.s3.values().any(is_fill_in),
        steps: restore_steps(restore.namespace, restore.cluster, None, context),
        restore,
    };

    render_text("restore-copy.yaml.j2", &context)
}

/// Returns the end of a manifest that replays the binlogs in `source`.
pub fn render_pitr_section(source: &RestoreSource) -> anyhow::Result<String> {
    render_text("restore-binlogs.yaml.j2", source)
}

/// Returns the end of a manifest for a backup after which the operator has found a binlog gap.
pub fn render_gap_condition(now: Timestamp) -> anyhow::Result<String> {
    let now = now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
    render_text("restore-gap.yaml.j2", &serde_json::json!({"now": now}))
}

fn render_text(name: &str, context: &impl Serialize) -> anyhow::Result<String> {
    Ok(String::from_utf8(template::render(name, context)?)?)
}
