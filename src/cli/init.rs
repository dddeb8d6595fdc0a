//! The flags of `leeward init` and `leeward rbac`, which set up a repository.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use leeward_adapters::forge;
use leeward_core::setup::{Account, CiSystem, MIN_TOKEN_DAYS, SHARED_SECRETS};

use super::build::BuilderArgs;

/// The value of `--cronjob` without an image.
const DEFAULT_IMAGE: &str = "auto";

/// Arguments of `init`.
#[derive(Debug, Clone, Args)]
pub(crate) struct InitArgs {
    /// Also write a pipeline that previews pull requests and runs `advance`
    ///
    /// Gitea gives every branch all secrets, so `gitea` implies --cronjob, and its pipeline only previews.
    #[arg(long, env = "LEEWARD_CI", value_name = "SYSTEM")]
    pub(crate) ci: Option<CiSystem>,

    /// Where the pipeline downloads leeward [default: where this build was published, else your
    /// repository]
    ///
    /// The URL names the folder with the archives and the SHA256SUMS of this version.
    #[arg(long, env = "LEEWARD_RELEASE_URL", value_name = "URL")]
    pub(crate) release_url: Option<String>,

    /// Write manifests that run `advance` inside each site, with this image
    ///
    /// Without IMAGE, they use the published image of this build, else one in your forge's registry.
    #[arg(long, env = "LEEWARD_CRONJOB", value_name = "IMAGE")]
    #[arg(num_args = 0..=1, default_missing_value = DEFAULT_IMAGE)]
    pub(crate) cronjob: Option<String>,

    /// Time between two runs of `advance`, such as 15m or 2h [default: depends on the forge]
    ///
    /// It must divide an hour or a day, and be at least 5m. The default is 1h on github.com, 4h on
    /// gitlab.com, 10m on other servers, and 5m with --cronjob.
    #[arg(long, env = "LEEWARD_INTERVAL", value_name = "DURATION")]
    pub(crate) interval: Option<String>,

    /// Look for the clusters in this kubeconfig context, repeatable [default: all contexts]
    #[arg(long, env = "LEEWARD_CONTEXT", value_name = "NAME")]
    #[arg(value_delimiter = ',', help_heading = "Kubernetes")]
    pub(crate) context: Vec<String>,

    /// Kubeconfig file [default: `KUBECONFIG`, else ~/.kube/config]
    #[arg(long, env = "LEEWARD_KUBECONFIG", value_name = "FILE")]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) kubeconfig: Option<PathBuf>,

    /// Contact no API server, and match contexts with folders by their names
    #[arg(long, env = "LEEWARD_OFFLINE", value_parser = BoolishValueParser::new())]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) offline: bool,

    #[command(flatten)]
    pub(crate) setup: SetupArgs,
}

impl InitArgs {
    /// Returns the image that `--cronjob` names, if it names one.
    pub(crate) fn named_image(&self) -> Option<&str> {
        self.cronjob
            .as_deref()
            .filter(|image| *image != DEFAULT_IMAGE)
    }
}

/// Arguments of `rbac`.
#[derive(Debug, Clone, Args)]
pub(crate) struct RbacArgs {
    /// Print a script that applies the roles on every site, and stores the secrets of the pipeline or
    /// deploys the jobs of `init --cronjob`
    #[arg(long, env = "LEEWARD_SCRIPT", value_parser = BoolishValueParser::new())]
    pub(crate) script: bool,

    /// Context of the site in leeward.yaml [default: the only one]
    ///
    /// --script covers all sites.
    #[arg(long, env = "LEEWARD_CONTEXT", value_name = "NAME")]
    pub(crate) context: Option<String>,

    /// Only this service account [default: both]
    #[arg(long, env = "LEEWARD_ACCOUNT")]
    pub(crate) account: Option<Account>,

    /// Days after which the tokens of --script expire, or 0 for never [default: as in the previous
    /// run, at first 0]
    ///
    /// From 7 to 3650. An API server may grant less. `check` fails before a token expires.
    #[arg(long, env = "LEEWARD_TOKEN_DAYS", value_name = "DAYS", value_parser = parse_token_days)]
    pub(crate) token_days: Option<u16>,

    #[command(flatten)]
    pub(crate) setup: SetupArgs,
}

fn parse_token_days(text: &str) -> Result<u16, String> {
    const MAX_DAYS: u16 = 3_650;
    match text.parse() {
        Ok(days @ (0 | MIN_TOKEN_DAYS..=MAX_DAYS)) => Ok(days),
        _ => Err(format!(
            "expected {MIN_TOKEN_DAYS} to {MAX_DAYS} days, or 0 for never"
        )),
    }
}

/// Selects the repository to set up.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Repository")]
pub(crate) struct SetupArgs {
    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Branch that is deployed [default: the default branch]
    #[arg(long, env = "LEEWARD_BASE", value_name = "BRANCH")]
    pub(crate) base: Option<String>,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE")]
    pub(crate) forge: Option<forge::ForgeKind>,

    /// With `shared-secrets`: run `advance` in a pipeline although every branch gets its secrets
    // It has no variable, because accepting a risk is a choice for one command.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    #[arg(value_parser = [SHARED_SECRETS], hide_possible_values = true)]
    pub(crate) accept_risk: Vec<String>,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,
}

impl SetupArgs {
    pub(crate) fn accepts_shared_secrets(&self) -> bool {
        self.accept_risk.iter().any(|id| id == SHARED_SECRETS)
    }

    pub(crate) fn to_repository_options(&self) -> crate::state::RepositoryOptions {
        crate::state::RepositoryOptions {
            path: self.repo.clone(),
            base: self.base.clone(),
        }
    }
}
