//! Passes the flags of a run on to the commands that it suggests: those that select the repository,
//! the site and the forge, and those that allow reading Secrets.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use leeward_adapters::forge::ForgeKind;
use leeward_adapters::git::{ProposalTrailer, Repository};
use leeward_core::next_step::by_hand::{OpenStage, Publication, UserStep};
use leeward_core::plan::parse_obstacle;
use leeward_core::report::{PullRequestStatus, render_user_steps};
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

use super::CommandOutput;
use crate::cli::{CommandLine, Format, TypedCommand};
use crate::state::incidents::parse_branch_name;
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::workflow::shared::forges::find_forge_flags;

/// The flags that later stages need too, and that `advance` does not have.
const SINGLE_STEP_FLAGS: [&Flag; 3] = [Flag::CONFIG, Flag::LOAD_RESTRICTOR, Flag::PUSH_TO];

/// The flags and the repository of a run, which the commands that it suggests inherit.
pub(super) struct Session<'a> {
    typed: &'a TypedCommand,
    options: RepositoryOptions,
    /// It opens the repository on first use.
    workspace: Workspace,
    /// The forge that a flag, a variable or `leeward.yaml` names.
    forge: Option<ForgeKind>,
    forge_flags: OnceCell<Option<Arguments>>,
}

impl<'a> Session<'a> {
    pub(super) fn new(line: &'a CommandLine) -> Self {
        let options = line.command.repository();
        Self {
            typed: &line.typed,
            workspace: Workspace::new(&options, BuildOptions::default()),
            options,
            forge: line.command.forge(),
            forge_flags: OnceCell::new(),
        }
    }

    pub(super) fn typed_flags(&self) -> &Arguments {
        &self.typed.flags
    }

    /// Returns the command of this run.
    pub(super) fn repeat(&self) -> Option<SuggestedCommand> {
        self.typed.corrected(&Arguments::new())
    }

    /// Returns whether `hint` is the command of this run, with its flags in any order.
    pub(super) fn is_repeated_by(&self, hint: &Hint) -> bool {
        let words = |command: &SuggestedCommand| BTreeSet::from_iter(command.args());
        matches!((hint, self.repeat()), (Hint::Command(next), Some(own)) if words(next) == words(&own))
    }

    /// Returns whether `advance` can take the later steps of a recovery.
    pub(super) fn can_advance(&self) -> bool {
        let mut flags = SINGLE_STEP_FLAGS.iter();
        self.forge_flags().is_some() && !flags.any(|flag| self.typed.flags.has_flag(flag))
    }

    /// Returns whether `leeward.yaml` has a target, so that a plan needs no flags for one.
    pub(super) fn has_targets(&self) -> bool {
        let config = self.workspace.base().and_then(|base| base.config());
        config.is_ok_and(|config| config.all_targets().next().is_some())
    }

    /// Returns the flags that select the forge, or `None` if the remote has none.
    pub(super) fn forge_flags(&self) -> Option<&Arguments> {
        let find = || match self.forge {
            Some(_) => Some(self.typed.flags.clone().only(&[Flag::FORGE])),
            None => find_forge_flags(self.repository()?),
        };
        self.forge_flags.get_or_init(find).as_ref()
    }

    /// Adds everything that a next command needs in order to work as printed.
    pub(super) fn complete(&self, mut command: SuggestedCommand) -> SuggestedCommand {
        let is_direct = command.has_flag(Flag::PUSH_TO) || self.typed.flags.has_flag(Flag::PUSH_TO);
        match command.subcommand() {
            Some(Subcommand::Propose) if !is_direct => {
                if let Some(forge) = self.forge_flags() {
                    command = command
                        .without(&[Flag::PR])
                        .switch(Flag::PR)
                        .replace_flags(forge);
                }
            }
            Some(Subcommand::Advance) => {
                command = command.replace_flags(&self.forge_flags().cloned().unwrap_or_default());
            }
            // A person merges on the forge, so the clone does not have that commit yet.
            Some(Subcommand::Verify) if self.remote().is_some() => {
                command = command.without(&[Flag::FETCH]).switch(Flag::FETCH);
            }
            _ => {}
        }

        let command = self.typed.carry_into(command);
        if command.requires_repository() {
            self.options.apply_to(command)
        } else {
            command
        }
    }

    /// Applies [`Self::complete`] to a hint that is a command.
    pub(super) fn complete_hint(&self, hint: &mut Hint) {
        if let Hint::Command(command) = hint {
            **command = self.complete(command.as_ref().clone());
        }
    }

    /// Returns the steps for one of leeward's unmerged branches. They are empty without a remote.
    pub(super) fn steps_for_branch(
        &self,
        branch: &str,
        pull: Option<&PullRequestStatus>,
    ) -> Vec<UserStep> {
        let (Some((incident, stage)), Some(remote)) = (parse_branch_name(branch), self.remote())
        else {
            return Vec::new();
        };

        let is_pushed = || {
            let name = format!("refs/remotes/{remote}/{branch}");
            self.repository()
                .is_some_and(|repository| repository.head(Some(&name)).is_ok())
        };
        let publication = match pull {
            Some(pull) => Publication::PullRequest { url: &pull.url },
            None if is_pushed() => Publication::Pushed,
            None => Publication::Local { remote: &remote },
        };
        let open = OpenStage {
            incident: incident.as_str(),
            stage,
            branch,
            publication,
        };
        open.remaining_steps(self.can_advance())
    }

    /// Like [`Self::steps_for_branch`], for a command that has not tested the branch's destination. The
    /// steps start with the obstacle that the proposal has recorded.
    pub(super) fn steps_for_untested_branch(
        &self,
        branch: &str,
        pull: Option<&PullRequestStatus>,
    ) -> Vec<UserStep> {
        let recheck = self.find_obstacle(branch).map(|id| UserStep::Recheck {
            branch: branch.to_owned(),
            id,
        });
        let mut steps = Vec::from_iter(recheck);
        steps.extend(self.steps_for_branch(branch, pull));
        steps
    }

    fn find_obstacle(&self, branch: &str) -> Option<&'static str> {
        let (incident, _) = parse_branch_name(branch)?;
        let repository = self.repository()?;
        let published = self
            .remote()
            .map(|remote| format!("refs/remotes/{remote}/{branch}"));
        let mut names = published.iter().map(String::as_str).chain([branch]);
        let tip = names.find_map(|name| repository.head(Some(name)).ok())?;
        let base = &self.workspace.base().ok()?.revision;

        let id = repository.find_trailer(
            &tip.commit,
            &base.commit,
            incident.as_str(),
            ProposalTrailer::Obstacle,
        );
        parse_obstacle(&id.ok()??)
    }

    /// Returns `steps` with completed commands.
    pub(super) fn complete_steps(&self, steps: Vec<UserStep>) -> Vec<UserStep> {
        let complete = |step| match step {
            UserStep::Run(command) => UserStep::Run(self.complete(command)),
            UserStep::RunLater(command) => UserStep::RunLater(self.complete(command)),
            task => task,
        };
        steps.into_iter().map(complete).collect()
    }

    /// Returns the repository, if it can be opened. An error is ignored, because the command has
    /// either failed with it already or needs no repository.
    fn repository(&self) -> Option<&Repository> {
        self.workspace.repository().ok()
    }

    fn remote(&self) -> Option<String> {
        let name = self.typed.flags.value_of(Flag::REMOTE);
        self.repository()?.remote_name(name).ok()
    }
}

impl Format {
    /// Returns whether the output is for a person at a terminal.
    pub(super) fn is_text(self) -> bool {
        matches!(self, Self::Text | Self::Details)
    }
}

impl CommandOutput {
    /// Ends the text of a report with `steps`, except for the warnings against a merge, which start it.
    /// See [`render_user_steps`] for `follows_step`.
    pub(super) fn with_steps(mut self, steps: &[UserStep], follows_step: bool) -> Self {
        if let Some(styled) = &mut self.styled {
            let (warnings, others): (Vec<UserStep>, Vec<UserStep>) = steps
                .iter()
                .cloned()
                .partition(|step| matches!(step, UserStep::Recheck { .. }));
            let mut whole = render_user_steps(&warnings, false);
            let ending = render_user_steps(&others, follows_step);
            for (style, text) in styled.spans().chain(ending.spans()) {
                whole.push(style, text);
            }
            self.text = whole.to_string();
            *styled = whole;
        }
        self
    }
}
