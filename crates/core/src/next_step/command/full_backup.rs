//! The command with which a person starts a backup.

use serde_json::json;

use crate::model::object::{BACKUP_KIND, PXC_GROUP};
use crate::suggestion::{Arguments, SuggestedCommand};

/// Returns the command that starts a full backup of a cluster.
pub fn full_backup_command(
    namespace: &str,
    name: &str,
    storage: Option<&String>,
    access: &Arguments,
) -> SuggestedCommand {
    let backup = json!({
        "apiVersion": format!("{PXC_GROUP}/v1"),
        "kind": BACKUP_KIND,
        "metadata": {"generateName": format!("{name}-full-")},
        "spec": {"pxcCluster": name, "storageName": storage},
    });

    SuggestedCommand::kubectl("create")
        .flag("--namespace", namespace)
        .append(access)
        .flag("-f", "-")
        .piped_from(SuggestedCommand::program("echo").operand(backup.to_string()))
}
