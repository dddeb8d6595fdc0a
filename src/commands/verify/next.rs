//! The command to type next, with the flags of this run, quoted for a shell.

use super::Run;
use super::memory::Look;
use crate::cli::ProposalArgs;
use crate::commands::next::Command;
use crate::lifecycle::{self, BackupEvidence, IncidentState, NextStep, Rollout};
use crate::model::incident::Stage;
use crate::verify::{CheckName, Outcome};
use crate::workflow::forges::is_on_forge;

/// Which backup the next run follows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Backup<'a> {
    /// None yet: the change is not merged.
    Unmerged,
    /// One that it makes.
    Test,
    Named(&'a str),
}

/// Returns the command that the verdict calls for; `None` where nothing is left to do, or only a person can.
pub(super) fn command(run: &Run<'_>, look: &Look) -> Option<String> {
    let outcome = |name: CheckName| look.verdict.check(name).map(|check| check.outcome);
    match outcome(CheckName::Merged)? {
        Outcome::Waiting => return Some(again(run, Backup::Unmerged)),
        Outcome::Failed => return None,
        Outcome::Passed | Outcome::CannotTell => {}
    }
    match outcome(CheckName::Backup) {
        Some(Outcome::Passed) if look.verdict.is_enough() => resume(run, look),
        Some(Outcome::CannotTell) if look.verdict.goes_on() && look.backup.is_none() => {
            // What could not be asked may answer the next time, and finds a backup that was made all the same.
            let is_new = !run.args.backup.test_backup || look.broken.is_some();
            is_new.then(|| again(run, Backup::Test))
        }
        Some(Outcome::Waiting) => {
            // What is waited for before one can be made has no name of this change's yet.
            Some(again(run, look.backup.as_ref().map_or(Backup::Test, |backup| Backup::Named(&backup.name))))
        }
        // One that was named proves nothing: another one may.
        Some(Outcome::Failed) if run.args.backup.backup.is_some() && look.backup.is_none() => {
            Some(again(run, Backup::Test))
        }
        _ => None,
    }
}

/// Returns the command that proposes the next stage, where there is one.
fn resume(run: &Run<'_>, look: &Look) -> Option<String> {
    let incident = &run.proposal.standing.incident;
    let args = run.args;
    let live = &run.args.live;
    let back = args.backup.storage.as_ref().and_then(|storage| run.proposal.left.get(storage));
    let evidence = if back.is_some() { BackupEvidence::OnOriginalStorage } else { BackupEvidence::OnCurrentStorage };
    let state = IncidentState::new(incident, run.site.cluster.backup.pitr.enabled);
    let step = lifecycle::next_step(state, Rollout::Merged(evidence));
    let (stage, incident_id) = match step {
        NextStep::Propose(stage) => (stage, back.unwrap_or(&incident.id)),
        // `propose` checks the original storage and refuses until a backup has succeeded there.
        NextStep::AwaitOriginalStorage => (Stage::Failback, &run.proposal.first),
        _ => return None,
    };
    let is_backup_the_proof = matches!(step, NextStep::Propose(Stage::Resume | Stage::Failback));
    let backup = look.backup.as_ref()?;
    let mut command = on("propose", &args.proposal);
    command.flag("--incident", Some(incident_id)).flag("--stage", Some(stage.word()));
    command.flag("--cluster", cluster_flag(run).as_ref()).flag("--operator-version", live.operator_version.as_ref());
    match &args.wait.verdict_out {
        _ if !is_backup_the_proof => command.cluster(&live.cluster),
        Some(file) => command.path("--verdict", Some(file)),
        // With the way to the cluster it is looked at again; without it the name would be a person's word.
        None => command.flag("--confirmed-backup", Some(&backup.name)).cluster(&live.cluster),
    };
    Some(command.switch("--pr", is_on_forge(run.repository)).line())
}

/// Returns the `--cluster` for `propose`, which does not select clusters by their context.
fn cluster_flag(run: &Run<'_>) -> Option<String> {
    let id = &run.site.cluster.id;
    if run.fleet.config().has_contexts() { Some(id.to_string()) } else { run.args.proposal.cluster.clone() }
}

/// Returns this command again with another backup: what it read, and what it wrote, it reads and writes again.
fn again(run: &Run<'_>, backup: Backup<'_>) -> String {
    let args = run.args;
    let mut command = on("verify", &args.proposal);
    command.flag("--incident", Some(&run.proposal.standing.incident.id));
    command.flag("--stage", args.proposal.stage.map(|_| run.proposal.stage.word()));
    command.flag("--cluster", args.proposal.cluster.as_ref()).typed(&args.live, &[]);
    let other = if backup == Backup::Test { "" } else { "storage" };
    command.typed(&args.backup, &["test_backup", "backup", other]).typed(&args.wait, &["timeout", "reconcile"]);
    if args.comment.comment {
        command.typed(&args.comment, &["pull_request", "forge"]);
    }
    match backup {
        Backup::Unmerged => command.switch("--fetch", true),
        Backup::Test => command.switch("--test-backup", true),
        Backup::Named(name) => command.flag("--backup", Some(name)),
    }
    .line()
}

/// Returns a command on the repository of a run, built as it was.
pub(super) fn on(verb: &str, args: &ProposalArgs) -> Command {
    let mut command = Command::new(verb);
    command.typed(args, &["incident", "stage", "cluster", "fetch"]);
    command
}
