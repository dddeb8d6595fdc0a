//! Converts a [`Step`] into a command.

pub(super) mod diagnosis;
mod flag_groups;
mod full_backup;

use std::path::Path;

use flag_groups::FlagGroups;
pub use full_backup::full_backup_command;

use super::{BackupChoice, BackupProof, Keys, Proposal, Step, Verification};
use crate::model::incident::Stage;
use crate::plan::{repair_command, revoke_command};
use crate::redact;
use crate::suggestion::Subcommand::{
    self, Backups, Build, Diagnose, Plan, Preview, Propose, Status, Verify,
};
use crate::suggestion::{Arguments, Flag, SuggestedCommand, placeholder};

/// The flags of the current run that a suggested command has to repeat.
#[derive(Debug, Clone)]
pub struct Invocation<'a> {
    pub repo: &'a Path,
    pub base: Option<&'a str>,
    /// The flags that choose the builder.
    pub build: Arguments,
    /// `--context` and `--kubeconfig`.
    pub access: Arguments,
    /// Further flags for `verify`.
    pub verify_flags: Arguments,
    /// Further flags for `propose`.
    pub propose_flags: Arguments,
    /// Whether `propose` should open a pull request.
    pub opens_pull_request: bool,
    /// `--forge`, which only `propose` repeats.
    pub forge: Arguments,
}

impl<'a> Invocation<'a> {
    pub fn new(repo: &'a Path, base: Option<&'a str>) -> Self {
        Self {
            repo,
            base,
            build: Arguments::new(),
            access: Arguments::new(),
            verify_flags: Arguments::new(),
            propose_flags: Arguments::new(),
            opens_pull_request: false,
            forge: Arguments::new(),
        }
    }

    #[must_use]
    pub fn with_access(&self, access: Arguments) -> Self {
        Self {
            access,
            ..self.clone()
        }
    }

    /// Returns this invocation for a step that reads the clusters of every site.
    #[must_use]
    pub fn without_context(&self) -> Self {
        self.with_access(self.access.clone().without(&[Flag::CONTEXT]))
    }

    /// Returns the command that takes `step`.
    pub fn command(&self, step: &Step<'_>) -> SuggestedCommand {
        let mut flags = FlagGroups {
            source: Arguments::repository(self.repo, self.base).append(&self.build),
            access: self.access.clone(),
            ..FlagGroups::default()
        };

        let subcommand = match step {
            Step::Propose(proposal) => {
                self.add_proposal(proposal, &mut flags);
                Propose
            }
            Step::Verify(verification) => {
                self.add_verification(verification, &mut flags);
                Verify
            }
            Step::LeaveBuffer { incident, clusters } => {
                flags.incident = Flag::INCIDENT.with(incident);
                flags.clusters = Flag::CLUSTER.with_each(clusters);
                flags.other = Flag::TO.with(placeholder("TARGET"));
                Plan
            }
            Step::Preview { revision } => {
                flags.other = Flag::HEAD.with(revision);
                Preview
            }
            Step::Diagnose { cluster, keys } => {
                flags.clusters = Flag::CLUSTER.with(cluster);
                flags.keys = key_flags(*keys, Diagnose);
                Diagnose
            }
            Step::ListBackups { cluster } => {
                flags.clusters = Flag::CLUSTER.with(cluster);
                Backups
            }
            Step::ShowStatus { incident } => {
                flags.incident = Flag::INCIDENT.with(incident);
                Status
            }
            Step::Build { root } => {
                let root = if root.is_empty() { "." } else { root };
                return self.in_repository(SuggestedCommand::leeward(Build).operand(root));
            }
            Step::RestoreOverlay(incident) => return self.in_repository(repair_command(incident)),
            Step::RevokeKey { incident, ca_file } => {
                return self
                    .in_repository(revoke_command(incident))
                    .append(&self.access)
                    .optional_flag(Flag::CA_FILE, ca_file.map(Path::display));
            }
        };

        SuggestedCommand::leeward(subcommand).append(&flags.into_arguments())
    }

    pub(super) fn advance_command(&self, reads_secrets: bool) -> SuggestedCommand {
        self.in_repository(super::by_hand::advance())
            .append(&self.access)
            .switch_if(Flag::READ_SECRETS, reads_secrets)
            .append(&self.forge)
    }

    /// Passes the API server and the keys of this run on to the command of a finding.
    pub fn carry_into(&self, command: &mut SuggestedCommand, keys: Keys<'_>) {
        let secrets = Keys::without_files(keys.reads_secrets);
        let other_flags = match command.subcommand() {
            Some(Verify) => key_flags(keys, Verify),
            Some(Propose) => key_flags(secrets, Propose).append(&self.forge_flags()),
            Some(Plan) => key_flags(secrets, Plan),
            Some(Backups | Diagnose) => Arguments::new(),
            _ => return,
        };

        let mut flags = self.access.clone().append(&other_flags);
        flags.redact(&redact::redact_url_credentials);
        // The command may have some of the flags already, with a placeholder.
        *command = command.clone().replace_flags(&flags);
    }

    fn add_proposal(&self, proposal: &Proposal<'_>, flags: &mut FlagGroups) {
        let proof = match &proposal.proof {
            Some(BackupProof::VerdictFile(file)) => Flag::VERDICT.with(file.display()),
            Some(BackupProof::Backup(name)) => Flag::CONFIRMED_BACKUP.with(name),
            None => Arguments::new(),
        };

        flags.incident = Flag::INCIDENT.with(proposal.incident);
        flags.stage = Flag::STAGE.with(proposal.stage.as_str());
        flags.clusters = Flag::CLUSTER.with_each(&proposal.clusters);
        flags.other = self.propose_flags.clone().append(&proof);
        flags.keys = key_flags(proposal.keys, Propose);
        flags.forge = self.forge_flags();
    }

    fn add_verification(&self, verification: &Verification<'_>, flags: &mut FlagGroups) {
        let settings = self.verify_flags.clone();
        let with_backup = match verification.backup {
            BackupChoice::Existing => settings,
            BackupChoice::Test => settings.switch(Flag::TEST_BACKUP),
            BackupChoice::Named(name) => settings.flag(Flag::BACKUP, name),
        };

        flags.incident = Flag::INCIDENT.with(verification.incident);
        flags.stage = Flag::STAGE.with_each(verification.stage.map(Stage::as_str));
        flags.clusters = Flag::CLUSTER.with_each(&verification.cluster);
        flags.other = with_backup
            .optional_flag(Flag::TEST_STORAGE, verification.storage.as_ref())
            .switch_if(Flag::FETCH, verification.fetches);
        flags.keys = key_flags(verification.keys, Verify);
    }

    fn forge_flags(&self) -> Arguments {
        Arguments::new()
            .switch_if(Flag::PR, self.opens_pull_request)
            .append(&self.forge)
    }

    fn in_repository(&self, command: SuggestedCommand) -> SuggestedCommand {
        command.in_repository(self.repo, self.base)
    }
}

fn key_flags(keys: Keys<'_>, subcommand: Subcommand) -> Arguments {
    let secrets = match subcommand {
        Verify if keys.reads_secrets => Flag::SECRETS.with("values"),
        _ => Arguments::new().switch_if(Flag::READ_SECRETS, keys.reads_secrets),
    };
    secrets
        .optional_flag(Flag::CREDENTIALS, keys.credentials.map(Path::display))
        .optional_flag(Flag::CA_FILE, keys.ca_file.map(Path::display))
}
