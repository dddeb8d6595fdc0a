//! The commands with which a person takes or inspects a single step.

use std::path::Path;

use super::snapshot::Snapshot;
use crate::model::cluster::Cluster;
use crate::model::incident::{Incident, Stage};
use crate::plan::revoke_command;
use crate::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

impl Snapshot<'_> {
    pub(super) fn command(&self, subcommand: Subcommand) -> SuggestedCommand {
        (self.request.repository).apply_to(SuggestedCommand::leeward(subcommand))
    }

    pub(super) fn diagnose_command(&self, cluster: &Cluster) -> SuggestedCommand {
        self.command(Subcommand::Diagnose)
            .flag(Flag::CLUSTER, &cluster.id)
            .append(&self.access(cluster).to_flags())
            .switch_if(Flag::READ_SECRETS, self.needs_secrets_flag())
    }

    pub(super) fn verify_command(&self, cluster: &Cluster, incident: &str) -> SuggestedCommand {
        self.command(Subcommand::Verify)
            .flag(Flag::INCIDENT, incident)
            .flag(Flag::CLUSTER, &cluster.id)
            .append(&self.access(cluster).to_flags())
            .optional_flag(Flag::SECRETS, self.needs_secrets_flag().then_some("values"))
    }

    /// Returns the command that opens a pull request for a stage of all clusters of an incident.
    pub(super) fn propose_command(&self, incident: &str, stage: Stage) -> SuggestedCommand {
        self.command(Subcommand::Propose)
            .flag(Flag::INCIDENT, incident)
            .flag(Flag::STAGE, stage.as_str())
            .append(&self.access_flags())
            .switch(Flag::PR)
    }

    pub(super) fn revoke_command(&self, incident: &Incident) -> SuggestedCommand {
        let access = self
            .access_flags()
            .without(&[Flag::CONTEXT, Flag::READ_SECRETS]);
        (self.request.repository)
            .apply_to(revoke_command(incident))
            .append(&access)
    }

    /// Gives a hint of another workflow the user's `--base` in place of the fetched one.
    pub(super) fn restore_base(&self, hint: Hint) -> Hint {
        match hint {
            Hint::Command(command) if command.has_flag(Flag::BASE) => (self.request.repository)
                .apply_to(command.without(&[Flag::BASE]))
                .into(),
            other => other,
        }
    }

    /// Returns the flags that give a command for several clusters the access of this run.
    pub(super) fn access_flags(&self) -> Arguments {
        let access = &self.request.access;
        Arguments::new()
            .optional_flag(Flag::CONTEXT, access.context.as_ref())
            .optional_flag(
                Flag::KUBECONFIG,
                access.kubeconfig.as_deref().map(Path::display),
            )
            .switch_if(Flag::READ_SECRETS, self.needs_secrets_flag())
    }
}
