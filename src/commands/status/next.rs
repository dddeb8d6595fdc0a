//! The next command for an incident. It contains what Git and the cluster know, so that nobody has to look it up.

use super::row::Row;
use crate::cli::StatusArgs;
use crate::commands::next::{Command, rendered};
use crate::model::incident::{Incident, Stage};
use crate::model::shell::{git_in, quoted};
use crate::report::Standing;

/// Returns the command, if there is something to do. `cluster` is set if the incident has several, `confirmed` if a Backup
/// proves the new storage, `is_late` if binlogs wait for one at home.
pub(super) fn command(
    row: &Row,
    args: &StatusArgs,
    (cluster, confirmed, is_late): (Option<&str>, Option<&str>, bool),
) -> Option<String> {
    let Some(incident) = &row.incident else { return Some(history(row, args)) };
    match row.standing {
        // What was left alone may be all that there is of somebody's work: it is shown, never removed.
        Standing::Proposed | Standing::Abandoned => {
            row.proposed.as_ref().map(|proposed| preview(&proposed.revision, args))
        }
        Standing::InBase => Some(match &row.proposed {
            Some(proposed) => preview(&proposed.revision, args),
            None => onward(incident, args, (cluster, confirmed, is_late)),
        }),
        Standing::Edited | Standing::WithoutEffect => {
            let again = row.proposed.as_ref().filter(|one| one.stage == incident.stage && one.left.is_none());
            Some(again.map_or_else(
                || rendered(incident, &args.which.repo, args.which.base.as_ref()),
                |one| preview(&one.revision, args),
            ))
        }
        Standing::Superseded => {
            row.superseded_by.as_ref().map(|later| live(Command::new("status").flag("--incident", Some(later)), args))
        }
        Standing::EffectUnknown => {
            let root = if incident.cluster.root.is_empty() { "." } else { &incident.cluster.root };
            Some(located(Command::new("build").operand(root), args).line())
        }
        // Whether the storage works again decides what follows.
        Standing::TakenOut => row.reverted.as_ref().map(|incident| {
            let name = &incident.cluster;
            let recorded = if name.namespace.is_empty() { name.shown() } else { name.id().short() };
            let cluster = cluster.map_or(recorded, str::to_owned);
            live(Command::new("diagnose").flag("--cluster", Some(&cluster)), args)
        }),
        Standing::ClusterGone => None,
        Standing::Unreadable => Some(history(row, args)),
    }
}

/// Returns what follows a stage that stands: proof, then the stage after it.
fn onward(
    incident: &Incident,
    args: &StatusArgs,
    (cluster, confirmed, is_late): (Option<&str>, Option<&str>, bool),
) -> String {
    let has_more = incident.stage == Stage::Protect && incident.has_resume();
    let confirmed = confirmed.filter(|_| has_more || incident.is_settled());
    let mut command = Command::new(if confirmed.is_some() { "propose" } else { "verify" });
    command.flag("--incident", Some(&incident.id)).flag("--cluster", cluster);
    let command = match confirmed {
        // `propose` reads the cluster itself and checks the Backup again.
        Some(_) if is_late => command.flag("--stage", Some("failback")),
        Some(_) if !has_more => command.flag("--stage", Some("cleanup")),
        Some(backup) => command.flag("--stage", Some("resume")).flag("--confirmed-backup", Some(backup)),
        None => command.switch("--test-backup", has_more),
    };
    live(command, args)
}

/// Returns the command that shows what merging a branch does.
fn preview(branch: &str, args: &StatusArgs) -> String {
    live(Command::new("preview").flag("--head", Some(branch)), args)
}

/// Returns the command that says what the storages of a cluster still hold.
pub(super) fn backups(cluster: &str, args: &StatusArgs) -> String {
    live(Command::new("backups").flag("--cluster", Some(cluster)), args)
}

/// Returns the command that shows who wrote a file.
fn history(row: &Row, args: &StatusArgs) -> String {
    format!("{} log -p -- {}", git_in(&args.which.repo), quoted(&format!("{}/incident.yaml", row.folder)))
}

/// Adds the repository of this run.
fn located<'a>(command: &'a mut Command, args: &StatusArgs) -> &'a mut Command {
    command.place(&args.which.repo, args.which.base.as_ref())
}

/// Returns a command that looks at the cluster that this run looked at.
fn live(command: &mut Command, args: &StatusArgs) -> String {
    located(command, args).cluster(&args.cluster).line()
}
