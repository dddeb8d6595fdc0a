//! The commands with which a person takes or inspects a single step.

use leeward_adapters::forge::ForgeKind;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::next_step::{Invocation, Keys, Proposal, Step, Verification};
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand, placeholder};

use super::snapshot::Snapshot;
use crate::workflow::keys::has_same_key_source;

impl Snapshot<'_> {
    pub(super) fn command(&self, subcommand: Subcommand) -> SuggestedCommand {
        let command = (self.request.repository).apply_to(SuggestedCommand::leeward(subcommand));
        match subcommand {
            // A retry must have the clusters and rights of this run, and a dry run must stay one.
            Subcommand::Advance => command
                .append(&self.access_flags())
                .append(&self.forge_flags())
                .switch_if(Flag::DRY_RUN, self.request.is_dry_run),
            Subcommand::Withdraw => command.append(&self.forge_flags()),
            _ => command,
        }
    }

    pub(super) fn diagnose_command(&self, cluster: &Cluster) -> SuggestedCommand {
        let step = Step::Diagnose {
            cluster: cluster.id.to_string(),
            keys: self.suggested_keys(),
        };
        self.invocation(&self.access(cluster)).command(&step)
    }

    pub(super) fn verify_command(&self, cluster: &Cluster, incident: &str) -> SuggestedCommand {
        let step = Step::Verify(Verification {
            incident,
            cluster: Some(cluster.id.to_string()),
            keys: self.suggested_keys(),
            ..Verification::default()
        });
        self.invocation(&self.access(cluster)).command(&step)
    }

    /// Returns the command that opens a pull request for a stage of all clusters of an incident.
    pub(super) fn propose_command(&self, incident: &str, stage: Stage) -> SuggestedCommand {
        let step = Step::Propose(Proposal {
            keys: self.suggested_keys(),
            ..Proposal::new(incident, stage)
        });
        self.invocation(&self.request.access).command(&step)
    }

    /// Returns the command that creates or tests a new key for a storage of `cluster`, and proposes it.
    pub(super) fn new_key_command(
        &self,
        cluster: &Cluster,
        storage: &str,
        excluded: &[&ClusterId],
    ) -> SuggestedCommand {
        self.command(Subcommand::Key)
            .append(&self.select_key_users(cluster, storage, excluded))
            .flag(Flag::CREDENTIALS, placeholder("FILE"))
            .append(&self.access_flags())
            .switch(Flag::PR)
            .append(&self.forge_flags())
    }

    /// Returns the flags that select `storage` in each cluster where it has the same server and
    /// Secret name as in `cluster`, except those in `excluded`.
    fn select_key_users(
        &self,
        cluster: &Cluster,
        storage: &str,
        excluded: &[&ClusterId],
    ) -> Arguments {
        let (users, others): (Vec<&Cluster>, Vec<&Cluster>) = (self.clusters.iter())
            .filter(|other| other.backup.storages.contains_key(storage))
            .partition(|other| {
                has_same_key_source(cluster, other, storage) && !excluded.contains(&&other.id)
            });

        let flags = Flag::STORAGE.with(storage);
        if others.is_empty() {
            return flags;
        }
        flags.append(&Flag::CLUSTER.with_each(users.iter().map(|user| &user.id)))
    }

    pub(super) fn revoke_command(&self, incident: &Incident) -> SuggestedCommand {
        let invocation = self.invocation(&self.request.access).without_context();
        invocation.command(&Step::RevokeKey {
            incident,
            ca_file: None,
        })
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
        let flags = self.request.access.to_flags();
        flags.switch_if(Flag::READ_SECRETS, self.needs_secrets_flag())
    }

    /// Returns the flags that let a command reach the forge of this run.
    pub(super) fn forge_flags(&self) -> Arguments {
        Flag::FORGE
            .with_each(self.request.forge.map(ForgeKind::flag_value))
            .optional_flag(Flag::REMOTE, self.request.remote.as_ref())
    }

    fn invocation(&self, access: &KubeOptions) -> Invocation<'_> {
        Invocation {
            access: access.to_flags(),
            opens_pull_request: true,
            forge: self.forge_flags(),
            ..self.request.repository.invocation()
        }
    }

    fn suggested_keys(&self) -> Keys<'static> {
        Keys::without_files(self.needs_secrets_flag())
    }
}
