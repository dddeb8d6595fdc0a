//! Infers from a cluster's settings whether its tables need a keyring.

use serde_json::Value;

use super::json_fields::items;
use super::server_options::{is_off, parse_server_options};

/// The options of MySQL that turn on encryption with a keyring.
const ENCRYPTION_OPTIONS: [&str; 6] = [
    "default_table_encryption",
    "innodb_encrypt_tables",
    "innodb_redo_log_encrypt",
    "innodb_sys_tablespace_encrypt",
    "innodb_undo_log_encrypt",
    "binlog_encryption",
];
/// The plugins that keep a keyring in a file.
const FILE_PLUGINS: [&str; 2] = ["keyring_file.so", "keyring_encrypted_file.so"];

/// The keyring of a cluster, as far as its settings show it. A later variant is more specific, so
/// `max` combines two results.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Keyring {
    /// No setting shows one, although a statement can still encrypt a table.
    #[default]
    NotShown,
    /// Encryption is on.
    Required,
    /// The keyring is in a file, which the Jobs of a Restore cannot read.
    InFile,
}

impl Keyring {
    pub(crate) fn from_cluster(cluster: &Value) -> Self {
        let pxc = &cluster["spec"]["pxc"];
        let options = parse_server_options(pxc["configuration"].as_str().unwrap_or_default());
        let is_on = |name: &&str| options.get(*name).is_some_and(|value| !is_off(value));
        let loads_file_plugin = options
            .values()
            .any(|value| FILE_PLUGINS.iter().any(|plugin| value.contains(plugin)));
        let mounts_keyring = items(&pxc["extraPVCs"])
            .iter()
            .any(|volume| volume.to_string().contains("keyring"));

        if loads_file_plugin || mounts_keyring {
            Self::InFile
        } else if ENCRYPTION_OPTIONS.iter().any(is_on) {
            Self::Required
        } else {
            Self::NotShown
        }
    }
}
