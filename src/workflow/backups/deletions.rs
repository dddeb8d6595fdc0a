//! Reviews what may be deleted of a cluster, for the report and for `--delete-script`.

use std::path::absolute;

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::backups::{DeletionPlan, IncidentFacts};
use leeward_core::failure::Failure;
use leeward_core::model::cluster::ClusterId;
use leeward_core::render::deletion::DeletionScript;
use leeward_core::report::DeletionsReport;
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand};

use super::BackupsRequest;
use crate::state::incidents::read_closed_incidents;
use crate::state::sites::{ConnectedCluster, LiveCluster};
use crate::state::{Deployment, RepositoryOptions, Workspace};
use crate::workflow::shared::deletions::{BinlogFolder, DeletionReader};
use crate::workflow::shared::integrity::BackupChecker;

#[derive(Default)]
pub(super) struct Deletions {
    pub(super) plan: DeletionPlan,
    pub(super) report: DeletionsReport,
    /// Set with `--delete-script`.
    pub(super) script: Option<String>,
    pub(super) notes: Vec<String>,
}

/// # Errors
/// Refuses a value of `--delete-script` that selects no Backup, and an environment in which the script is unsafe.
/// Fails if a Restore that was not read may need what the script would delete.
pub(super) fn review(
    workspace: &Workspace,
    request: &BackupsRequest,
    connected: &ConnectedCluster,
    live: &LiveCluster,
    checker: BackupChecker,
    now: Timestamp,
) -> anyhow::Result<Deletions> {
    let mut backups = live.backups.iter();
    let has_candidates =
        backups.any(|backup| backup.tested_change.is_some() || !live.spec.uses(&backup.storage));
    if request.delete_script.is_none() && !has_candidates {
        return Ok(Deletions::default());
    }

    let declared = match &connected.id {
        Some(id) => Some((workspace.base()?.as_ref(), id)),
        None => None,
    };
    let mut notes = Vec::new();
    let incidents = match declared {
        Some((deployment, id)) => read_incidents(deployment, id, &mut notes)?,
        None => IncidentFacts::default(),
    };

    let mut reader = DeletionReader::new(live, &connected.client, incidents, checker, now);
    let mut unread_sites = Vec::new();
    if request.delete_script.is_some() {
        let contexts = list_other_contexts(workspace, connected)?;
        unread_sites = reader.read_foreign_restores(workspace.sites(), &contexts);
    }
    let given_up = request.delete_script.as_deref().unwrap_or_default();
    let mut plan = reader.review_backups(&request.storages, given_up)?;
    notes.extend(reader.restore_error().map(|error| error.message.clone()));

    let mut script = None;
    if request.delete_script.is_some() {
        if let Some((deployment, id)) = declared {
            let folders = reader.review_binlogs(&request.storages, &plan, deployment, id)?;
            for (storage, folder) in folders {
                let hold = match folder {
                    BinlogFolder::Empty => continue,
                    BinlogFolder::Filled(hold) => hold,
                    BinlogFolder::Unread(error) => {
                        Some(format!("that folder was not read: {}", error.message))
                    }
                };
                plan.binlogs.push((storage, hold));
            }
        }
        let (text, caveats) =
            render_script(workspace, request, connected, live, &plan, &unread_sites)?;
        script = Some(text);
        // Show the caveats in the terminal too, because the script is usually redirected to a file.
        notes.extend(caveats);
    } else {
        notes.extend(plan.failed_check.clone());
    }

    let command = script_command(request, &request.repository, &live.access, live);
    Ok(Deletions {
        report: DeletionsReport::from_plan(&plan, &live.spec, command),
        plan,
        script,
        notes,
    })
}

/// Returns the contexts that `leeward.yaml` names, except that of the cluster.
fn list_other_contexts<'a>(
    workspace: &'a Workspace,
    connected: &ConnectedCluster,
) -> anyhow::Result<Vec<&'a str>> {
    if !workspace.has_repository() {
        return Ok(Vec::new());
    }
    let contexts = workspace.config()?.list_contexts().into_iter();
    Ok(contexts
        .filter(|context| Some(*context) != connected.client.context())
        .collect())
}

fn read_incidents(
    deployment: &Deployment,
    id: &ClusterId,
    notes: &mut Vec<String>,
) -> anyhow::Result<IncidentFacts> {
    let overlays = deployment.parsed_incidents()?.iter();
    let mut open: Vec<_> = overlays.map(|overlay| &overlay.incident).collect();
    open.retain(|incident| incident.cluster.matches_id(id));

    // It is safe to continue without the closed incidents, because the review then only keeps more
    // Backups.
    let history = read_closed_incidents(deployment).unwrap_or_else(|error| {
        notes.push(format!("earlier incidents were not read: {error:#}"));
        Vec::new()
    });
    let closed: Vec<_> = history
        .into_iter()
        .filter(|incident| incident.cluster.root == id.root.as_str())
        .map(|incident| deployment.update_incident(incident))
        .filter(|incident| incident.cluster.matches_id(id))
        .collect();
    Ok(IncidentFacts::new(&open, &closed))
}

/// Returns the script and its caveats.
fn render_script(
    workspace: &Workspace,
    request: &BackupsRequest,
    connected: &ConnectedCluster,
    live: &LiveCluster,
    plan: &DeletionPlan,
    unread_sites: &[Failure],
) -> anyhow::Result<(String, Vec<String>)> {
    // The script may run in another directory.
    let access = KubeOptions {
        kubeconfig: live.access.kubeconfig.as_ref().map(absolute).transpose()?,
        ..live.access.clone()
    };
    let mut repository = request.repository.clone();
    if workspace.has_repository() {
        repository.path = absolute(&repository.path)?;
    }

    let script = DeletionScript {
        plan,
        unread_sites,
        cluster: &live.state,
        spec: &live.spec,
        server: &connected.client.describe(),
        access_flags: &access.to_flags(),
        command: &script_command(request, &repository, &access, live),
    };
    let variable_names: Vec<String> = std::env::vars_os()
        .filter_map(|(name, _)| name.into_string().ok())
        .collect();
    script.check_environment(&variable_names)?;
    script.check_restores(&request.accepted_risks)?;

    Ok((script.render()?, script.list_caveats()))
}

/// Returns the command that prints the script for the same Backups.
fn script_command(
    request: &BackupsRequest,
    repository: &RepositoryOptions,
    access: &KubeOptions,
    live: &LiveCluster,
) -> SuggestedCommand {
    let command = SuggestedCommand::leeward(Subcommand::Backups)
        .flag(Flag::CLUSTER, &live.selector)
        .append(&Flag::STORAGE.with_each(&request.storages))
        .append(&access.to_flags());
    let command = repository
        .apply_to(command)
        .switch(Flag::READ_SECRETS)
        .append(&Flag::ACCEPT_RISK.with_each(&request.accepted_risks));
    match request.delete_script.as_deref() {
        None | Some([]) => command.switch(Flag::DELETE_SCRIPT),
        Some(names) => command.flag(Flag::DELETE_SCRIPT, names.join(",")),
    }
}
