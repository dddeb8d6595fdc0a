//! The flags for pushing, pull requests, comments and the output files of CI pipelines.
//!
//! A *forge* is the service that hosts the repository, such as GitHub or GitLab.

use std::path::PathBuf;

use clap::Args;
use clap::builder::BoolishValueParser;
use leeward_adapters::forge;
use serde::Serialize;

/// Controls whether and where the commit is pushed.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Commit and push")]
pub(crate) struct PushArgs {
    /// Push the branch to the remote
    #[arg(long, env = "LEEWARD_PUSH", value_parser = BoolishValueParser::new())]
    pub(crate) push: bool,

    /// Git remote [default: that of the checked-out branch, else origin, else the only one]
    #[arg(long, env = "LEEWARD_REMOTE", value_name = "NAME")]
    pub(crate) remote: Option<String>,

    /// Push the commit straight to this branch of the remote, without a pull request
    #[arg(long, env = "LEEWARD_PUSH_TO", value_name = "BRANCH")]
    pub(crate) push_to: Option<String>,
}

/// Controls the pull request that `propose` opens.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Pull request")]
pub(crate) struct PullArgs {
    /// Push the branch and open or update its pull request
    ///
    /// The token comes from the variable of the forge, such as `GITHUB_TOKEN`.
    #[arg(long, env = "LEEWARD_PR", value_parser = BoolishValueParser::new())]
    pub(crate) pr: bool,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE")]
    pub(crate) forge: Option<forge::ForgeKind>,

    /// Another label for the pull request, repeatable
    #[arg(long, env = "LEEWARD_LABEL", value_delimiter = ',')]
    pub(crate) label: Vec<String>,

    /// Request a review from this user, repeatable [default: `reviewers` of leeward.yaml]
    ///
    /// GitHub also accepts ORG/TEAM.
    #[arg(
        long,
        env = "LEEWARD_REVIEWER",
        value_name = "USER",
        value_delimiter = ','
    )]
    pub(crate) reviewer: Vec<String>,

    /// Open the pull request as a draft
    #[arg(long, env = "LEEWARD_DRAFT", value_parser = BoolishValueParser::new())]
    pub(crate) draft: bool,

    /// Reopen the pull request if somebody closed it
    #[arg(long, env = "LEEWARD_REOPEN", value_parser = BoolishValueParser::new())]
    pub(crate) reopen: bool,

    /// Add a preview to the pull request from these saved live objects, repeatable
    #[arg(long, env = "LEEWARD_LIVE", value_name = "PATH", value_delimiter = ',')]
    pub(crate) live: Vec<PathBuf>,

    /// Kubeconfig context of the clusters that have none in leeward.yaml
    ///
    /// With it, leeward checks the target's Secret, the pull request shows a preview, and `--stage
    /// resume` finds the backup that it needs.
    #[arg(long, env = "LEEWARD_CONTEXT", value_name = "NAME")]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) context: Option<String>,

    /// Kubeconfig file for --context [default: `KUBECONFIG`, else ~/.kube/config]
    #[arg(long, env = "LEEWARD_KUBECONFIG", value_name = "FILE")]
    #[arg(help_heading = "Kubernetes")]
    pub(crate) kubeconfig: Option<PathBuf>,
}

/// Controls whether a report is posted on a pull request.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Pull request")]
pub(crate) struct CommentArgs {
    /// Post the report as a comment on the pull request, or update that comment
    #[arg(long, env = "LEEWARD_COMMENT", value_parser = BoolishValueParser::new())]
    pub(crate) comment: bool,

    /// Number of the pull request [default: the one that the pipeline runs for, else that of the
    /// branch]
    #[arg(long, env = "LEEWARD_PULL_REQUEST", value_name = "NUMBER")]
    pub(crate) pull_request: Option<u64>,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE")]
    pub(crate) forge: Option<forge::ForgeKind>,

    /// Git remote [default: that of the checked-out branch, else origin, else the only one]
    #[arg(long, env = "LEEWARD_REMOTE", value_name = "NAME")]
    pub(crate) remote: Option<String>,
}

/// The files in which a CI pipeline receives results. The pipeline sets these through variables.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct PipelineArgs {
    /// File for the step outputs of GitHub Actions
    #[arg(long, env = "GITHUB_OUTPUT", hide = true)]
    pub(crate) github_output: Option<PathBuf>,

    /// File for the Markdown job summary of GitHub Actions
    #[arg(long, env = "GITHUB_STEP_SUMMARY", hide = true)]
    pub(crate) github_step_summary: Option<PathBuf>,

    /// File for a dotenv report of GitLab CI
    #[arg(long, env = "LEEWARD_DOTENV", hide = true)]
    pub(crate) dotenv: Option<PathBuf>,

    /// File for GitHub Actions annotations, which the step then has to print
    #[arg(long, env = "LEEWARD_ANNOTATIONS", hide = true)]
    pub(crate) annotations: Option<PathBuf>,
}
