//! Builds the command that takes a new full backup, after damage or a gap in the binlogs.

use leeward_core::diagnose::Observed;
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::object::{BACKUP_KIND, PXC_GROUP};
use leeward_core::next_step::{BackupChoice, Keys, Step, Verification};
use leeward_core::suggestion::{Arguments, Flag, SuggestedCommand, placeholder};
use serde_json::json;

use super::DiagnosisOptions;
use crate::state::Workspace;
use crate::state::credentials_file::find_key_file;

/// Suggests `verify --test-backup` during an incident, and `kubectl create` otherwise.
/// `context` is the kubeconfig context from which this run read the cluster.
pub(super) fn suggest(
    options: &DiagnosisOptions,
    workspace: &Workspace,
    clusters: &[String],
    observed: &Observed,
    context: Option<&str>,
) -> Option<SuggestedCommand> {
    // Another site can have a cluster with the same name, so never rely on the current context.
    let access_flags = match &options.live {
        Some(_) => (options.access_flags.clone().without(&[Flag::CONTEXT]))
            .optional_flag(Flag::CONTEXT, context),
        None => Arguments::new().flag(Flag::CONTEXT, placeholder("NAME")),
    };

    let command =
        take_test_backup(options, workspace, clusters).or_else(|| create_backup(observed))?;
    Some(command.append(&access_flags))
}

fn take_test_backup(
    options: &DiagnosisOptions,
    workspace: &Workspace,
    clusters: &[String],
) -> Option<SuggestedCommand> {
    // A bundle can be read on a machine with an unrelated repository.
    options.live.as_ref()?;
    let declared = workspace.load_clusters(clusters).ok()?;
    let cluster = declared.select_one(clusters).ok()?;
    let is_open = |incident: &&Incident| {
        incident.cluster.id() == cluster.id && incident.stage != Stage::Cleanup
    };
    let incidents = declared.incidents.iter().filter(is_open);
    let incident = incidents.max_by_key(|incident| &incident.opened_at)?;

    let step = Step::Verify(Verification {
        incident: &incident.id,
        cluster: Some(declared.selector(&cluster.id)),
        backup: BackupChoice::Test,
        keys: Keys {
            reads_secrets: options.reads_secrets,
            credentials: find_key_file(
                &options.probe.credentials,
                &incident.destination_storages(),
            ),
            ca_file: options.probe.ca_file.as_deref(),
        },
        ..Verification::default()
    });
    let invocation = options.repository.invocation();
    Some(invocation.command(&step))
}

/// Creates a Backup on the storage of the newest Backup that a schedule still writes to.
fn create_backup(observed: &Observed) -> Option<SuggestedCommand> {
    let spec = observed.backup_spec.as_ref()?;
    let used = || observed.backups.iter().rev().map(|backup| &backup.storage);
    let storage = used()
        .find(|storage| spec.schedules_on(storage).next().is_some())
        .or(spec.schedules.first().map(|schedule| &schedule.storage))
        .or_else(|| used().find(|storage| spec.storages.contains_key(*storage)))?;

    let manifest = json!({
        "apiVersion": format!("{PXC_GROUP}/v1"),
        "kind": BACKUP_KIND,
        "metadata": {"generateName": "manual-", "namespace": observed.namespace},
        "spec": {"pxcCluster": observed.name, "storageName": storage},
    });
    let print = SuggestedCommand::program("echo").operand(manifest.to_string());
    Some(
        SuggestedCommand::kubectl("create")
            .flag("-f", "-")
            .piped_from(print),
    )
}
