//! Renders a shell script that copies backups to another storage with rclone and kubectl. The user
//! runs it, not leeward.
//!
//! The script copies the data first and the object that marks a backup as complete last. It then
//! writes a manifest that restores the copy. It contains no access keys, but reads them when it
//! runs.

use serde::Serialize;
use serde_json::{Map, Value};

use super::restore::restore_name;
use super::template;
use crate::model::target::SecretKeyRef;

/// The input of the script's template.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CopyScript {
    /// `NAMESPACE/NAME`, for a comment.
    pub cluster: String,
    /// The value of `--copy-to`, for a comment.
    pub target: String,
    pub namespace: String,
    /// The context and the kubeconfig of this run. Each is empty unless the user specified it.
    pub context: String,
    pub kubeconfig: String,
    /// The local folder for the restore manifests.
    #[serde(rename = "restores")]
    pub restore_folder: String,
    /// One message for each item that is not copied, with the reason.
    #[serde(rename = "left_out")]
    pub skip_messages: Vec<String>,
    /// The storages. The one that copies go to is called `TO`.
    pub remotes: Vec<RcloneRemote>,
    pub backups: Vec<BackupCopy>,
    pub binlogs: Vec<BinlogCopy>,
}

/// The rclone settings for a storage.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RcloneRemote {
    /// Only capitals, digits and `_`, because it becomes part of environment variable names.
    pub name: String,
    /// rclone's name for this kind of S3 server.
    pub provider: &'static str,
    pub endpoint: String,
    pub region: String,
    /// The Secret with the access keys. If empty, the script uses the credentials of its
    /// environment.
    pub secret: String,
    /// A CA bundle to trust in addition to the system's.
    pub ca: Option<SecretKeyRef>,
    /// Whether TLS verification is off.
    #[serde(rename = "trusts_any")]
    pub skips_tls_verification: bool,
}

/// A backup to copy.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BackupCopy {
    /// The Backup object.
    pub backup: String,
    pub uid: String,
    /// The name of the remote that holds the backup.
    pub remote: String,
    /// `BUCKET/PREFIX` that holds its objects.
    pub from: String,
    pub to: Destinations,
    /// The common prefix of the backup's object names.
    pub name: String,
}

/// Binlogs to copy.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BinlogCopy {
    /// The storage entry.
    pub storage: String,
    pub remote: String,
    /// `BUCKET/PREFIX` that holds them.
    pub from: String,
    pub to: Destinations,
}

/// The folders on the target that may hold a copy, each with the YAML that restores from it.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Destinations {
    /// `BUCKET/PREFIX` that the script copies to.
    pub folder: String,
    pub manifest: String,
    /// The folder that earlier releases of leeward copied to, which clusters with the same name
    /// share. A copy there is reused if it equals the source.
    pub legacy_folder: String,
    pub legacy_manifest: String,
}

/// The location of a copy, for the `backupSource` of a restore.
#[derive(Debug, Clone, Serialize)]
pub struct RestoreSource {
    /// The context and the API server of the cluster that the data belongs to.
    pub server: String,
    pub verifies_tls: bool,
    /// The `s3` settings. The bucket includes the prefix.
    pub s3: Map<String, Value>,
}

/// Returns the script.
///
/// # Errors
/// Fails if a value for a comment contains a control character.
pub fn render_copy_script(copies: &CopyScript) -> anyhow::Result<String> {
    Ok(String::from_utf8(template::render("copy.sh.j2", copies)?)?)
}

/// Returns the manifest that restores a copy of a Backup.
///
/// # Errors
/// Fails if a value for a comment contains a control character.
pub fn render_copy_restore(
    namespace: &str,
    cluster: &str,
    backup: &str,
    source: &RestoreSource,
    object_prefix: &str,
) -> anyhow::Result<String> {
    #[derive(Serialize)]
    struct RestoreContext<'a> {
        backup: &'a str,
        name: String,
        namespace: &'a str,
        cluster: &'a str,
        destination: String,
        #[serde(flatten)]
        source: &'a RestoreSource,
    }

    let destination = format!(
        "s3://{}/{object_prefix}",
        source
            .s3
            .get("bucket")
            .and_then(Value::as_str)
            .unwrap_or_default()
    );

    let name = restore_name("copy", cluster, &format!("{namespace}/{backup}"));
    let context = RestoreContext {
        backup,
        name,
        namespace,
        cluster,
        destination,
        source,
    };

    Ok(String::from_utf8(template::render(
        "restore-copy.yaml.j2",
        &context,
    )?)?)
}

/// Returns the part of a manifest that restores with the copied binlogs of a storage.
///
/// # Errors
/// Fails if a value for a comment contains a control character.
pub fn render_pitr_section(storage: &str, source: &RestoreSource) -> anyhow::Result<String> {
    #[derive(Serialize)]
    struct PitrContext<'a> {
        storage: &'a str,
        #[serde(flatten)]
        source: &'a RestoreSource,
    }
    Ok(String::from_utf8(template::render(
        "restore-binlogs.yaml.j2",
        &PitrContext { storage, source },
    )?)?)
}
