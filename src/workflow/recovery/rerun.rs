//! Repeats a request as a `plan` or `propose` command.

use leeward_core::model::cluster::ClusterId;
use leeward_core::redact;
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

use super::request::RecoveryRequest;
use crate::state::RepositoryOptions;

/// The flags that repeat a request, except for `--repo`, `--base` and `--config`, which workflows
/// may change.
#[derive(Default)]
pub(crate) struct RecoveryFlags {
    /// The builder, the failed storage, the target and the incident.
    pub(crate) settings: Arguments,
    /// The selection of clusters.
    pub(crate) clusters: Arguments,
    /// The stage, and the flags that name the successful backup that it requires.
    pub(crate) stage: Arguments,
    /// Flags that `propose` does not accept.
    pub(crate) plan_only: Arguments,
}

impl RecoveryRequest {
    /// Returns this request as a `plan` command for `repository`.
    pub(crate) fn plan_command(&self, repository: &RepositoryOptions) -> SuggestedCommand {
        self.start_command(Subcommand::Plan, repository)
            .append(&self.flags.clusters)
            .append(&self.flags.stage)
            .append(&self.flags.plan_only)
    }

    /// Returns this request as a `propose` command.
    pub(crate) fn propose_command(&self) -> SuggestedCommand {
        self.start_command(Subcommand::Propose, &self.repository)
            .append(&self.flags.clusters)
            .append(&self.flags.stage)
    }

    /// Returns this request as a `propose` command for other clusters.
    pub(crate) fn propose_command_for<'a>(
        &self,
        clusters: impl IntoIterator<Item = &'a ClusterId>,
    ) -> SuggestedCommand {
        let mut selection = Flag::CLUSTER.with_each(clusters);
        selection.redact(&redact::redact_url_credentials);

        self.start_command(Subcommand::Propose, &self.repository)
            .append(&self.flags.stage)
            .append(&selection)
    }

    fn start_command(
        &self,
        subcommand: Subcommand,
        repository: &RepositoryOptions,
    ) -> SuggestedCommand {
        // `plan` finds an uncommitted `leeward.yaml` by itself, but `propose` does not.
        let config = self
            .config
            .as_ref()
            .filter(|file| !file.is_implicit || subcommand == Subcommand::Propose);

        let mut sources = Arguments::repository(&repository.path, repository.base.as_deref())
            .optional_flag(Flag::CONFIG, config.map(|file| file.path.display()));
        sources.redact(&redact::redact_url_credentials);

        SuggestedCommand::leeward(subcommand)
            .append(&sources)
            .append(&self.flags.settings)
    }
}
