//! Compares the shell variables of a deletion or a copy with the live objects before it starts.
//!
//! With a wrong folder, rclone would succeed without doing anything, or act on the objects of
//! another site. The API server does the comparison, through `kubectl wait`. The script cannot hold
//! a digest of the right value instead, because a reader could guess the value from it.

use std::collections::BTreeSet;

use super::BACKUP_RESOURCE;
use super::rclone::ClusterSite;
use crate::model::backup::{BackupSpec, Storage};
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::placement::LOCATION_FIELDS;
use crate::model::substitution::has_variable_or_placeholder;
use crate::suggestion::{ArgumentValue, Arguments, SuggestedCommand};

const CLUSTER_RESOURCE: &str = "perconaxtradbclusters.pxc.percona.com";

/// A field of a live object, and the value that it has.
pub(super) struct LiveField {
    /// `RESOURCE/NAME`.
    object: String,
    json_path: String,
    value: ArgumentValue,
}

/// Returns the fields of the cluster that hold the location of `storage`, which may be from Git.
pub(super) fn storage_fields(storage: &Storage, site: ClusterSite<'_>) -> Vec<LiveField> {
    let name = storage.name.replace('.', r"\.");
    location_fields(
        storage,
        &format!("{CLUSTER_RESOURCE}/{}", site.cluster),
        &format!(".spec.backup.storages.{name}.s3"),
    )
}

/// Returns the fields that hold the location of a backup. Those of the cluster come first, because they
/// outlast the Backup, which is needed only for an earlier value.
fn backup_fields(
    backup: &BackupObject,
    spec: &BackupSpec,
    site: ClusterSite<'_>,
) -> Vec<LiveField> {
    let current = spec.storages.get(&backup.storage);
    let mut fields = current.map_or_else(Vec::new, |storage| storage_fields(storage, site));
    if !backup.s3.is_null() {
        let object = format!("{BACKUP_RESOURCE}/{}", backup.meta.name);
        let recorded = backup.recorded_storage(spec);
        fields.extend(location_fields(&recorded, &object, ".status.s3"));
    }
    fields
}

fn location_fields(storage: &Storage, object: &str, parent_path: &str) -> Vec<LiveField> {
    let to_field = |name: &str| {
        let text = storage.value["s3"][name].as_str()?;
        let value = if has_variable_or_placeholder(text) {
            ArgumentValue::from_template(text)
        } else {
            storage.resolved(text).to_argument()
        };
        Some(LiveField {
            object: object.to_owned(),
            json_path: format!("{parent_path}.{name}"),
            value,
        })
    };
    LOCATION_FIELDS.into_iter().filter_map(to_field).collect()
}

/// Makes `command` compare its variables with the `fields` first.
pub(super) fn check_variables(
    command: SuggestedCommand,
    fields: impl IntoIterator<Item = LiveField>,
    site: ClusterSite<'_>,
) -> SuggestedCommand {
    list_comparisons(command.shell_variables(), fields, site)
        .into_iter()
        .fold(command, SuggestedCommand::with_precondition)
}

/// Returns the commands that compare the `variables` of a script with a cluster and its `backups`.
pub fn list_variable_checks<'a>(
    variables: BTreeSet<String>,
    state: &ClusterState,
    spec: &BackupSpec,
    backups: impl Iterator<Item = &'a BackupObject>,
    access_flags: &Arguments,
) -> Vec<SuggestedCommand> {
    let site = ClusterSite {
        cluster: &state.meta.name,
        namespace: Some(&state.meta.namespace),
        access_flags,
    };
    let of_storages = spec
        .storages
        .values()
        .flat_map(|storage| storage_fields(storage, site));
    let of_backups = backups.flat_map(|backup| backup_fields(backup, spec, site));
    list_comparisons(variables, of_storages.chain(of_backups), site)
}

/// Compares each variable with the first of the `fields` that has it.
fn list_comparisons(
    mut unchecked: BTreeSet<String>,
    fields: impl IntoIterator<Item = LiveField>,
    site: ClusterSite<'_>,
) -> Vec<SuggestedCommand> {
    let mut comparisons = Vec::new();
    for field in fields {
        let variables = field.value.shell_variables();
        if variables.iter().any(|name| unchecked.contains(name)) {
            unchecked.retain(|name| !variables.contains(name));
            comparisons.push(comparison_command(field, site));
        }
    }
    comparisons
}

/// Returns a command that fails unless the field has its value. It prints neither value.
fn comparison_command(field: LiveField, site: ClusterSite<'_>) -> SuggestedCommand {
    let condition = format!("jsonpath={{{}}}=", field.json_path);
    SuggestedCommand::kubectl("wait")
        .operand(field.object)
        .flag("--for", field.value.with_prefix(&condition))
        .switch("--timeout=0")
        .optional_flag("-n", site.namespace)
        .append(site.access_flags)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field(json_path: &str, template: &str) -> LiveField {
        LiveField {
            object: "pxc/db".to_owned(),
            json_path: json_path.to_owned(),
            value: ArgumentValue::from_template(template),
        }
    }

    #[test]
    fn compares_each_variable_once_before_the_first_step() {
        let site = ClusterSite {
            cluster: "db",
            namespace: Some("shop"),
            access_flags: &Arguments::new().flag("--context", "eu"),
        };
        let deletion =
            SuggestedCommand::program("rm").operand(ArgumentValue::from_template("dr/${SITE}"));
        let fields = [
            field(".region", "${REGION}"),
            field(".bucket", "pxc/${SITE}"),
            field(".other", "logs/${SITE}"),
        ];

        let deletion = check_variables(deletion, fields, site);

        let check = r#"kubectl wait pxc/db --for 'jsonpath={.bucket}=pxc/'"${SITE:?}" --timeout=0 -n shop --context eu"#;
        assert_eq!(
            SuggestedCommand::chain(&[&SuggestedCommand::program("first"), &deletion]),
            format!(r#"{check} && first && rm dr/"${{SITE:?}}""#)
        );
    }
}
