//! Copies of backups as a script for a shell, which rclone and kubectl run: data first, the object that marks a backup
//! complete last, then the manifest that restores the copy. Never run by leeward. Must never hold a key: the script reads
//! them when it runs.

use serde::Serialize;
use serde_json::{Map, Value};

use super::restore::restore_name;
use super::template;
use crate::model::target::SecretKey;

/// All that a script copies.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Copies {
    /// `NAMESPACE/NAME`, for a comment.
    pub cluster: String,
    /// What `--copy-to` named, for a comment.
    pub target: String,
    pub namespace: String,
    /// The context and the kubeconfig that this run used; empty where none was named.
    pub context: String,
    pub kubeconfig: String,
    /// The local folder for the restore manifests.
    pub restores: String,
    /// What stays where it is, and why.
    pub left_out: Vec<String>,
    /// The storages. The one that copies go to is called `TO`.
    pub remotes: Vec<Remote>,
    pub backups: Vec<BackupCopy>,
    pub binlogs: Vec<BinlogCopy>,
}

/// A storage as rclone reaches it.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Remote {
    /// Capitals, digits and `_`: it is part of variables.
    pub name: String,
    /// What rclone calls this kind of server.
    pub provider: &'static str,
    pub endpoint: String,
    pub region: String,
    /// The Secret with the keys; empty: the keys or the role of whoever runs the script.
    pub secret: String,
    /// Whose certificates are trusted beside those of the machine.
    pub ca: Option<SecretKey>,
    /// Whether any certificate is.
    pub trusts_any: bool,
}

/// A backup to copy.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BackupCopy {
    /// The Backup object.
    pub backup: String,
    pub uid: String,
    /// The storage that has it.
    pub remote: String,
    /// `BUCKET/PREFIX` that holds its objects.
    pub from: String,
    pub to: Destinations,
    /// What its objects begin with.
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
    /// The folder of earlier releases, shared by clusters with the same name. A copy there is reused if it equals the source.
    pub legacy_folder: String,
    pub legacy_manifest: String,
}

/// Where a copy lies, as a restore needs it.
#[derive(Debug, Clone, Serialize)]
pub struct Source {
    /// The context and the API server of the cluster that the data belongs to.
    pub server: String,
    pub verifies_tls: bool,
    /// The `s3` block, its bucket with the prefix.
    pub s3: Map<String, Value>,
}

/// Returns the script.
///
/// # Errors
/// Fails on a text that fits no comment.
pub fn script(copies: &Copies) -> anyhow::Result<String> {
    Ok(String::from_utf8(template::render("copy.sh.j2", copies)?)?)
}

/// Returns the manifest that restores a copy of a Backup.
///
/// # Errors
/// Fails on a text that fits no comment.
pub fn restore(
    (namespace, cluster): (&str, &str),
    backup: &str,
    (source, name): (&Source, &str),
) -> anyhow::Result<String> {
    /// What the template is given.
    #[derive(Serialize)]
    struct Context<'a> {
        backup: &'a str,
        name: String,
        namespace: &'a str,
        cluster: &'a str,
        destination: String,
        #[serde(flatten)]
        source: &'a Source,
    }
    let destination = format!("s3://{}/{name}", source.s3.get("bucket").and_then(Value::as_str).unwrap_or_default());
    let name = restore_name("copy", cluster, &format!("{namespace}/{backup}"));
    let context = Context { backup, name, namespace, cluster, destination, source };
    Ok(String::from_utf8(template::render("restore-copy.yaml.j2", &context)?)?)
}

/// Returns the part of a manifest that restores with the copied binlogs of a storage.
///
/// # Errors
/// Fails on a text that fits no comment.
pub fn pitr(storage: &str, source: &Source) -> anyhow::Result<String> {
    /// What the template is given.
    #[derive(Serialize)]
    struct Context<'a> {
        storage: &'a str,
        #[serde(flatten)]
        source: &'a Source,
    }
    Ok(String::from_utf8(template::render("restore-binlogs.yaml.j2", &Context { storage, source })?)?)
}
