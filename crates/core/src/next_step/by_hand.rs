//! Chooses the steps that the text of a report ends with, for a person who runs leeward by hand.
//!
//! After the first proposal, `advance --wait` takes every step between two merges. It needs a forge.
//! Without one, the steps are the single commands, which are also the `next` of JSON reports.

use crate::diagnose::Remedy;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::model::progress::{AdvanceState, Progress};
use crate::plan::is_obstacle;
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand, placeholder};

/// One step for the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UserStep {
    Run(SuggestedCommand),
    /// Run the command after an event that can be days away, such as a repair.
    RunLater(SuggestedCommand),
    /// Remove the cause of the warning with this id, because backups would fail after the merge.
    Resolve(&'static str),
    /// Like [`Self::Resolve`], for a warning of an earlier run. Its cause may be gone.
    Recheck {
        branch: String,
        id: &'static str,
    },
    /// Merge the pull request at this URL.
    Merge(String),
    /// Merge this branch, for which no pull request is known.
    MergeBranch(String),
}

/// How far an unmerged stage has been published.
pub enum Publication<'a> {
    Local { remote: &'a str },
    Pushed,
    PullRequest { url: &'a str },
}

/// A stage that awaits its merge.
pub struct OpenStage<'a> {
    pub incident: &'a str,
    pub stage: Stage,
    pub branch: &'a str,
    pub publication: Publication<'a>,
}

impl OpenStage<'_> {
    /// Returns the steps up to the merge, and the command after it.
    pub fn remaining_steps(&self, can_advance: bool) -> Vec<UserStep> {
        let merge_branch = UserStep::MergeBranch(self.branch.to_owned());
        let mut steps = match self.publication {
            Publication::Local { remote } => {
                let push = SuggestedCommand::git("push").switch("-u");
                let push = push.operand(remote).operand(self.branch);
                vec![UserStep::Run(push), merge_branch]
            }
            Publication::Pushed => vec![merge_branch],
            Publication::PullRequest { url } => vec![UserStep::Merge(url.to_owned())],
        };

        // The merge of a cleanup ends the incident.
        if self.stage != Stage::Cleanup {
            let command = if can_advance {
                advance()
            } else {
                self.verify()
            };
            steps.push(UserStep::Run(command));
        }
        steps
    }

    fn verify(&self) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Verify)
            .flag(Flag::INCIDENT, self.incident)
            .flag(Flag::STAGE, self.stage.as_str())
            .switch(Flag::TEST_BACKUP)
    }
}

/// Returns the step that has to precede the merge of a plan with these findings.
pub fn step_before_merge<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Option<UserStep> {
    let obstacle = findings.into_iter().find(|finding| is_obstacle(finding))?;
    Some(UserStep::Resolve(obstacle.id))
}

/// Returns the command that continues every incident until a person has to act.
pub fn advance() -> SuggestedCommand {
    SuggestedCommand::leeward(Subcommand::Advance).switch(Flag::WAIT)
}

/// Returns the run of `advance` that follows the one with these results, or `None` if all is done.
pub fn step_after_advance<'a>(results: impl IntoIterator<Item = &'a Progress>) -> Option<UserStep> {
    let mut unfinished = results
        .into_iter()
        .filter(|progress| progress.reason.state() != AdvanceState::Idle)
        .peekable();
    unfinished.peek()?;

    // A wait is distant if the awaited event can be days away, such as a repair.
    let is_distant = |progress: &Progress| {
        progress.reason.state() == AdvanceState::Waiting && progress.imminent_event().is_none()
    };
    Some(if unfinished.all(is_distant) {
        UserStep::RunLater(advance())
    } else {
        UserStep::Run(advance())
    })
}

/// A recovery that fits a diagnosis as well as the suggested one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Alternative {
    pub(crate) action: Action,
    pub(crate) command: SuggestedCommand,
}

/// Returns another recovery for the clusters and the storage that `suggested` selects.
pub(crate) fn find_alternative(
    remedy: Remedy,
    suggested: &SuggestedCommand,
) -> Option<Alternative> {
    if !suggested.is_leeward(Subcommand::Plan) && !suggested.is_leeward(Subcommand::Propose) {
        return None;
    }

    let (action, flags) = match remedy {
        Remedy::Failover if !suggested.has_flag(Flag::SIZE) => {
            (Action::Buffer, Flag::SIZE.with(placeholder("SIZE")))
        }
        Remedy::Failover | Remedy::Buffer => (Action::Failover, new_bucket_flags()),
        Remedy::Rotate => (
            Action::Rotate,
            Flag::CREDENTIALS_SECRET.with(placeholder("SECRET")),
        ),
        _ => return None,
    };

    let command = suggested
        .clone()
        .without(&[Flag::ACTION, Flag::SIZE, Flag::TO])
        .flag(Flag::ACTION, action.as_str())
        .append(&flags);
    Some(Alternative { action, command })
}

/// Returns the flags that describe a bucket on another server, with placeholders.
pub fn new_bucket_flags() -> Arguments {
    Arguments::new()
        .flag(Flag::ENDPOINT, placeholder("URL"))
        .flag(Flag::BUCKET, placeholder("BUCKET"))
        .flag(Flag::CREDENTIALS_SECRET, placeholder("SECRET"))
}
