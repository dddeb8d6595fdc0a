//! The flags of `leeward advance`, which takes the next safe step of every incident.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use leeward_adapters::forge;

use super::ApiServerArgs;
use super::build::BuilderArgs;
use super::duration::seconds_in;
use super::help::describe_context;

/// Arguments of `advance`.
#[derive(Debug, Clone, Args)]
#[command(mut_args = describe_context("Look only at the clusters of this kubeconfig context [default: all contexts of leeward.yaml]"))]
pub(crate) struct AdvanceArgs {
    #[command(flatten)]
    pub(crate) mode: AdvanceModeArgs,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    #[arg(help_heading = "Repository")]
    pub(crate) repo: PathBuf,

    /// Branch that changes are merged into [default: the remote's default branch]
    #[arg(long, env = "LEEWARD_BASE", value_name = "BRANCH")]
    #[arg(help_heading = "Repository")]
    pub(crate) base: Option<String>,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,

    #[command(flatten)]
    pub(crate) api_server: ApiServerArgs,

    /// Probe storages and check backups with the keys in their Secrets [default: `readSecrets` of
    /// leeward.yaml]
    ///
    /// Each Secret is read by its name. Values are never shown.
    #[arg(long, env = "LEEWARD_READ_SECRETS", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) read_secrets: bool,

    /// Whether `--read-secrets` or its variable is set, even to false.
    #[arg(skip)]
    pub(crate) has_secrets_flag: bool,

    #[command(flatten)]
    pub(crate) pull: AdvancePullArgs,
}

/// Selects whether to write, and whether to repeat the run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Run")]
pub(crate) struct AdvanceModeArgs {
    /// Show what would be done, and only fetch
    #[arg(long, env = "LEEWARD_DRY_RUN", value_parser = BoolishValueParser::new())]
    pub(crate) dry_run: bool,

    /// Repeat the run until a person has to approve or decide something
    #[arg(long, env = "LEEWARD_WAIT", value_parser = BoolishValueParser::new())]
    pub(crate) wait: bool,

    /// With --wait, stop waiting after this time
    #[arg(long, env = "LEEWARD_WAIT_TIMEOUT", value_name = "TIME")]
    #[arg(default_value_t = 3600, value_parser = seconds_in(0..=604_800))]
    pub(crate) wait_timeout: u64,
}

/// Controls the pull requests that a run opens.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Pull request")]
pub(crate) struct AdvancePullArgs {
    /// Git remote [default: that of the checked-out branch, else origin, else the only one]
    #[arg(long, env = "LEEWARD_REMOTE", value_name = "NAME")]
    pub(crate) remote: Option<String>,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE")]
    pub(crate) forge: Option<forge::ForgeKind>,

    /// Request a review from this user, repeatable [default: `reviewers` of leeward.yaml]
    #[arg(
        long,
        env = "LEEWARD_REVIEWER",
        value_name = "USER",
        value_delimiter = ','
    )]
    pub(crate) reviewer: Vec<String>,

    /// Do not sign commits, even if Git is configured to
    #[arg(long, env = "LEEWARD_NO_SIGN", value_parser = BoolishValueParser::new())]
    pub(crate) no_sign: bool,
}
