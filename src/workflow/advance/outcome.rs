//! What an action of a run has achieved for a cluster, and how the report words that.

use leeward_adapters::errors::to_failure;
use leeward_core::advance::controller::{Rejection, await_approval};
use leeward_core::advance::{Progress, Reason, buffer_flags};
use leeward_core::failure::{Failure, FailureKind};
use leeward_core::model::finding::{Finding, Level, ids};
use leeward_core::model::incident::Stage;
use leeward_core::report::PullRequestStatus;
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand};
use leeward_core::verify::Outcome as Verdict;

use super::failures::{complete_hint, report_failure, standalone_hint};

pub(super) const KEY_GONE: &str = "the new key was deleted or disabled on the storage";

/// The result of acting on a decision. Each `command` lets a person repeat what the run has tried.
#[derive(Clone)]
pub(super) enum Outcome {
    /// A pull request awaits approval. `summary` is the evidence for its stage.
    Proposed {
        summary: String,
        pull: PullRequestStatus,
    },
    /// Another run has proposed the stage, and a person has merged it meanwhile.
    AlreadyMerged(Stage),
    /// The run has closed a failover that is no longer needed.
    ClosedAsObsolete,
    /// A person has closed or reverted the proposal.
    Declined {
        rejection: Rejection,
        stage: Stage,
        command: SuggestedCommand,
    },
    /// A guard refuses the plan.
    Refused {
        findings: Vec<Finding>,
        command: SuggestedCommand,
    },
    /// The plan is accepted, but its target has failed a probe.
    TargetUnusable {
        findings: Vec<Finding>,
        command: SuggestedCommand,
    },
    /// The open pull request needs a commit that the run could not make.
    Outdated {
        url: String,
        branch: String,
        base_branch: String,
        failure: Failure,
    },

    /// The storage refuses the key, but a recent change in Git may replace it.
    KeyChangePending {
        storage: String,
        change: String,
    },
    KeyNotReplaced {
        storage: String,
        failure: Failure,
        command: SuggestedCommand,
    },
    /// A person has closed or reverted the pull request with a new key.
    KeyDeclined {
        rejection: Rejection,
        command: SuggestedCommand,
    },
    /// The open pull request would deliver a key that no longer works.
    KeyGone {
        url: String,
        withdraw: SuggestedCommand,
    },

    BackupStarted {
        name: String,
        storage: String,
    },
    /// `verify` has started no test backup. `message` and `hint` are those of its worst check.
    BackupNotStarted {
        verdict: Verdict,
        message: String,
        hint: Hint,
    },

    /// With `--dry-run`, the run only says which action is due.
    Skipped(String),
    Failed {
        failure: Failure,
        command: SuggestedCommand,
    },
}

impl Outcome {
    pub(super) fn from_error(error: &anyhow::Error, command: SuggestedCommand) -> Self {
        Self::Failed {
            failure: to_failure(error),
            command,
        }
    }

    pub(super) fn to_progress(&self) -> Progress {
        match self {
            Self::Proposed { summary, pull } => await_approval(summary.clone(), pull),
            Self::AlreadyMerged(stage) => {
                let message = format!("stage {} is already merged", stage.as_str());
                Progress::new(Reason::Rollout, message).waiting_for("the next run")
            }
            Self::ClosedAsObsolete => Progress::new(Reason::NoFailure, "no failed backup"),
            Self::Declined {
                rejection,
                stage,
                command,
            } => report_rejection(rejection, *stage, command),
            Self::Refused { findings, command } => report_refusal(findings, command),
            Self::TargetUnusable { findings, command } => {
                let refusal = report_refusal(findings, command);
                let message = format!(
                    "{}. As an alternative, the last command proposes a buffer",
                    refusal.message
                );
                Progress { message, ..refusal }.hint(command.clone().append(&buffer_flags()))
            }
            Self::Outdated {
                url,
                branch,
                base_branch,
                failure,
            } => {
                let message = format!("{url} needs an update: {}", failure.message);
                let hint = standalone_hint(failure);
                if failure.kind == FailureKind::External {
                    return Progress::new(Reason::RequestFailed, message).hints(hint);
                }
                let merge =
                    format!("merge `{base_branch}` into `{branch}` by hand, and push the result");
                Progress::new(Reason::Refused, message)
                    .hints(hint)
                    .hint(merge)
            }

            Self::KeyChangePending { storage, change } => {
                let message = format!("{storage} refuses the key, but {change}");
                Progress::new(Reason::Rollout, message)
                    .waiting_for("that change to reach its Secret")
            }
            Self::KeyNotReplaced {
                storage,
                failure,
                command,
            } => Progress {
                message: format!(
                    "{storage} refuses the key, and no new key was proposed: {}",
                    failure.message
                ),
                ..report_failure(failure, command)
            },
            Self::KeyDeclined { rejection, command } => Progress {
                hints: vec![command.clone().into()],
                ..report_rejection(rejection, Stage::Protect, command)
            },
            Self::KeyGone { url, withdraw } => {
                let message = format!("{KEY_GONE}: do not merge {url}");
                Progress::new(Reason::Refused, message).hint(withdraw.clone())
            }

            Self::BackupStarted { name, storage } => {
                let message = format!("`{name}` is starting on {storage}");
                Progress::new(Reason::Backup, message).waiting_for("a backup")
            }
            Self::BackupNotStarted {
                verdict,
                message,
                hint,
            } => report_missing_backup(*verdict, message, hint.clone()),

            Self::Skipped(action) => {
                Progress::new(Reason::DryRun, action).waiting_for("a run without --dry-run")
            }
            Self::Failed { failure, command } => report_failure(failure, command),
        }
    }
}

/// `propose` is the command that proposes the stage.
fn report_rejection(rejection: &Rejection, stage: Stage, propose: &SuggestedCommand) -> Progress {
    let id = &rejection.incident;
    let due = format!("stage {} is due", stage.as_str());
    let reopen = propose.clone().switch(Flag::REOPEN);

    let (message, hint) = match &rejection.pull_request {
        Some(pull) if !pull.is_closed() => (
            format!("{due}, but {} was reverted", pull.url),
            propose.clone(),
        ),
        Some(pull) if stage == Stage::Protect => (
            format!("backups fail, but {} for this outage was closed", pull.url),
            reopen,
        ),
        Some(pull) => (format!("{due}, but {} was closed", pull.url), reopen),
        None => (
            format!("backups fail, and incident `{id}` was reverted"),
            propose.clone(),
        ),
    };
    Progress::new(Reason::Declined, message).hint(hint)
}

fn report_refusal(findings: &[Finding], command: &SuggestedCommand) -> Progress {
    let refusals = || {
        findings
            .iter()
            .filter(|finding| finding.level == Level::Refuse)
    };
    let messages: Vec<&str> = refusals().map(|finding| finding.message.as_str()).collect();
    let hints = refusals().map(|finding| complete_hint(finding.hint.as_ref(), command));

    // If the only refusal is that restore points are still retained, report a wait. No person has
    // to act, and backups work in the meantime.
    if !messages.is_empty() && refusals().all(|finding| finding.id == ids::RESTORE_POINTS_KEPT) {
        return Progress::new(Reason::Backup, messages.join("; "))
            .waiting_for(Progress::END_OF_RETENTION)
            .hints(hints);
    }
    Progress::new(Reason::Refused, messages.join("; ")).hints(hints)
}

fn report_missing_backup(verdict: Verdict, message: &str, hint: Hint) -> Progress {
    match verdict {
        Verdict::Waiting => Progress::new(Reason::Backup, message).waiting_for("a backup"),
        Verdict::CannotTell => Progress::new(Reason::RequestFailed, message).hint(hint),
        Verdict::Failed | Verdict::Passed => {
            let message = format!("no test backup was started: {message}");
            Progress::new(Reason::Verification, message).hint(hint)
        }
    }
}
