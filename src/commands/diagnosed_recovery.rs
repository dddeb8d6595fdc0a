//! Completes the recovery that the text of a diagnosis suggests, so that it works as printed.

use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::Action;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};

use super::live_diagnosis::LIVE_DIAGNOSIS;
use super::session::Session;
use crate::state::Workspace;
use crate::workflow::diagnose::{AllOutcome, DiagnoseRequest};

/// Where Git has the diagnosed clusters.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The default, which needs no further flags. It also applies if the repository cannot be read,
    /// because the suggested command then reports that error.
    Kustomization,
    /// A controller deploys a folder that has no kustomization yet.
    PlainFolder,
    /// Git was read completely, and has none of the named clusters.
    Nowhere,
}

/// Adds `--diagnosis live` or `--reason` to each suggested `plan` or `propose`, so that the
/// incident records the cause. A cluster that Git lacks gets `plan --manual` instead. This is only
/// for text output, because a program passes the JSON to `--diagnosis`.
pub(super) fn complete_recoveries(
    outcome: &mut AllOutcome,
    request: &DiagnoseRequest,
    workspace: &Workspace,
    session: &Session<'_>,
) {
    let complete = |command: &mut SuggestedCommand| {
        let source = find_source(workspace, &request.options.subject.clusters);
        *command = complete_live_recovery(command.clone(), source, session);
    };

    match outcome {
        AllOutcome::One(one) => {
            let report = &mut one.report;
            let is_live = request.options.live.is_some() && report.site.is_some();
            match find_recovery(report.next.as_mut()) {
                Some(command) if is_live => complete(command),
                // A log may belong to another repository, so its command stays a plan.
                Some(command) => {
                    let cause = report.leading_suspect.cause.name();
                    *command = command.clone().flag(Flag::REASON, cause);
                }
                None => {}
            }
        }
        AllOutcome::Several { report, .. } => {
            let recoveries = report.recoveries.iter_mut();
            recoveries
                .filter_map(|recovery| find_recovery(recovery.next.as_mut()))
                .for_each(complete);
        }
    }
}

fn find_recovery(next: Option<&mut Hint>) -> Option<&mut SuggestedCommand> {
    match next? {
        Hint::Command(command)
            if command.is_leeward(Subcommand::Plan) || command.is_leeward(Subcommand::Propose) =>
        {
            Some(command)
        }
        _ => None,
    }
}

fn find_source(workspace: &Workspace, names: &[String]) -> Source {
    let Ok(base) = workspace.base() else {
        return Source::Kustomization;
    };
    let Ok(clusters) = base.clusters() else {
        return Source::Kustomization;
    };

    let is_in_plain_folder = |cluster: &&Cluster| {
        let root = base.discovered_root(&cluster.id.root);
        matches!(root, Ok(Some(root)) if root.kustomization.is_none() && root.owner.is_some())
    };
    let selected = clusters.select(names);
    // A source that cannot be read may have the cluster.
    let is_all_read = || {
        base.unread_sources()
            .is_ok_and(|sources| sources.is_empty())
    };
    if selected.is_empty() && !names.is_empty() && is_all_read() {
        Source::Nowhere
    } else if selected.iter().any(is_in_plain_folder) {
        Source::PlainFolder
    } else {
        Source::Kustomization
    }
}

fn complete_live_recovery(
    command: SuggestedCommand,
    source: Source,
    session: &Session<'_>,
) -> SuggestedCommand {
    let command = if source == Source::Nowhere {
        let lacks_target = command.has_flag(Flag::TO) && !session.has_targets();
        let command = if lacks_target {
            command
                .without(&[Flag::TO])
                .flag(Flag::ACTION, Action::Buffer.as_str())
                .flag(Flag::SIZE, placeholder("SIZE"))
        } else {
            command
        };
        command
            .with_subcommand(Subcommand::Plan)
            .without(&[Flag::PR, Flag::FORGE])
            .switch(Flag::MANUAL)
    } else {
        let command = command
            .flag(Flag::DIAGNOSIS, LIVE_DIAGNOSIS)
            .switch_if(Flag::CREATE_KUSTOMIZATION, source == Source::PlainFolder);
        match session.forge_flags() {
            Some(_) => command.with_subcommand(Subcommand::Propose),
            None => command,
        }
    };
    session.complete(command)
}
