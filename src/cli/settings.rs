//! Fills in the flags that `leeward.yaml` has a default for. A flag or its variable takes
//! precedence.

use clap::ArgMatches;
use clap::parser::ValueSource;
use leeward_adapters::forge::ForgeKind;

use super::{CommandArgs, CommandLine, RecoveryArgs, VerifySecretsArg};
use crate::state::settings::Settings;

impl CommandLine {
    /// Applies `settings` to the flags that are not set.
    ///
    /// Most workflows resolve the default context for each cluster, so it is not copied to
    /// `--context`. The permission to read Secrets never makes a command contact a cluster.
    pub(crate) fn apply_settings(&mut self, settings: Settings) {
        let Settings {
            forge,
            context,
            has_contexts,
            reviewers,
            read_secrets,
        } = settings;
        let is_decided = read_secrets.is_some() || self.has_secrets_flag;
        let reads_secrets = read_secrets == Some(true) && !self.has_secrets_flag;

        match &mut self.command {
            // It reads the settings itself, after it has fetched the base.
            CommandArgs::Advance(args) => args.has_secrets_flag = self.has_secrets_flag,
            CommandArgs::Check(args) => {
                args.has_contexts = has_contexts;
                args.live.read_secrets |= reads_secrets;
                args.has_declined_secrets = is_decided && !args.live.read_secrets;
            }
            CommandArgs::Diagnose(args) => {
                let has_other_evidence = !args.evidence.log.is_empty()
                    || !args.evidence.evidence.is_empty()
                    || args.probe.probe.is_some();
                let uses_cluster = args.live.api_server.is_explicit() || !has_other_evidence;
                args.live.read_secrets |= reads_secrets && uses_cluster;
            }
            CommandArgs::Plan(args) if reads_secrets => {
                allow_secrets_if_online(&mut args.recovery, has_contexts);
            }
            CommandArgs::Propose(args) => {
                args.pull.forge = args.pull.forge.or(forge);
                if args.pull.reviewer.is_empty() {
                    args.pull.reviewer = reviewers;
                }
                if reads_secrets {
                    allow_secrets_if_online(&mut args.recovery, has_contexts);
                }
            }
            // A preview runs for any pull request, so only its own flag lets it read Secrets.
            CommandArgs::Preview(args) => args.comment.forge = args.comment.forge.or(forge),
            CommandArgs::Verify(args) => {
                args.comment.forge = args.comment.forge.or(forge);
                if reads_secrets {
                    args.live.secrets = VerifySecretsArg::Values;
                }
            }
            CommandArgs::Status(args) | CommandArgs::Overview(args) => {
                args.forge.forge = args.forge.forge.or(forge);
                args.api_server.context = args.api_server.context.take().or(context);
                args.keys.read_secrets |= reads_secrets && args.api_server.is_explicit();
            }
            CommandArgs::Withdraw(args) => args.forge = args.forge.or(forge),
            CommandArgs::Backups(args) => {
                args.read_secrets |= reads_secrets && args.verification.url.is_none();
                args.has_declined_secrets = is_decided && !args.read_secrets;
            }
            CommandArgs::Key(args) => {
                if args.context.is_empty() {
                    args.context.extend(context);
                }
                let uses_cluster =
                    has_contexts || !args.context.is_empty() || args.kubeconfig.is_some();
                // Only an existing storage has an old key to record.
                let replaces_key = args.to.is_none() && !args.revoke;
                args.read_secrets |= reads_secrets && uses_cluster && replaces_key;
            }
            _ => {}
        }
    }
}

impl CommandArgs {
    /// Returns whether `leeward.yaml` has a default for any flag of the command. `init` and `rbac`
    /// read the file themselves, because it may not be committed yet.
    pub(crate) fn uses_settings(&self) -> bool {
        !matches!(
            self,
            Self::Demo(_)
                | Self::Init(_)
                | Self::Rbac(_)
                | Self::Build(_)
                | Self::Drill(_)
                | Self::Schema { .. }
                | Self::Completions { .. }
                | Self::Man
        )
    }

    /// Returns the value of `--forge`.
    pub(crate) fn forge(&self) -> Option<ForgeKind> {
        match self {
            Self::Advance(args) => args.pull.forge,
            Self::Propose(args) => args.pull.forge,
            Self::Preview(args) => args.comment.forge,
            Self::Status(args) | Self::Overview(args) => args.forge.forge,
            Self::Withdraw(args) => args.forge,
            _ => None,
        }
    }

    /// Returns the value of `--remote`.
    pub(crate) fn remote(&self) -> Option<&str> {
        match self {
            Self::Propose(args) => args.push.remote.as_deref(),
            Self::Preview(args) => args.comment.remote.as_deref(),
            Self::Verify(args) => args.comment.remote.as_deref(),
            Self::Status(args) | Self::Overview(args) => args.forge.remote.as_deref(),
            Self::Withdraw(args) => args.remote.as_deref(),
            _ => None,
        }
    }
}

/// Returns whether a flag or a variable decides about Secrets, even if it forbids reading them.
pub(super) fn has_secrets_flag(matches: &ArgMatches) -> bool {
    matches
        .ids()
        .filter(|id| ["read_secrets", "secrets"].contains(&id.as_str()))
        .any(|id| matches.value_source(id.as_str()) != Some(ValueSource::DefaultValue))
}

/// A run that names its proof of a backup stays offline, unless a flag selects an API server.
fn allow_secrets_if_online(args: &mut RecoveryArgs, has_contexts: bool) {
    let incident = &args.incident;
    let names_backup = incident.confirmed_backup.is_some() || !incident.verdict.is_empty();
    args.keys.read_secrets |= incident.api_server.is_some() || (has_contexts && !names_backup);
}
