//! Flags of the way to the remote and its forge, and the files of a pipeline that runs leeward.

use std::path::PathBuf;

use clap::Args;
use serde::Serialize;

use crate::forge;

/// Where the commit goes.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Publish")]
pub struct PushArgs {
    /// Push the branch to the remote
    pub push: bool,
    /// Remote to use [default: that of the checked-out branch, else origin, else the only one]
    pub remote: Option<String>,
    /// Push the commit straight to this branch of the remote, without a pull request
    pub push_to: Option<String>,
}

/// What is asked of the forge.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Pull request")]
pub struct PullArgs {
    /// Push the branch and open or update its pull request
    ///
    /// The token comes from the variable of the forge, such as `GITHUB_TOKEN`.
    pub pr: bool,
    /// Type of the forge [default: detected from the remote's address and the pipeline's variables]
    pub forge: Option<forge::Kind>,
    /// Another label for the pull request, repeatable
    pub label: Vec<String>,
    /// User to ask for a review, repeatable
    ///
    /// GitHub also accepts ORG/TEAM.
    pub reviewer: Vec<String>,
    /// Open the pull request as a draft
    pub draft: bool,
    /// Reopen the pull request if somebody closed it
    pub reopen: bool,
    /// Add a preview to the pull request from these saved live objects, repeatable
    pub live: Vec<PathBuf>,
    /// Kubeconfig context of the clusters that have none in leeward.yaml
    ///
    /// With it, the pull request shows a preview, and --stage resume finds the backup that it needs.
    pub context: Option<String>,
    /// Kubeconfig file for --context [default: `KUBECONFIG`, else ~/.kube/config]
    pub kubeconfig: Option<PathBuf>,
}

/// Where a preview or a verdict is shown beside the terminal.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Pull request")]
pub struct CommentArgs {
    /// Post the answer as a comment on the pull request, or update that comment
    pub comment: bool,
    /// Number of the pull request [default: the one that the pipeline runs for, else that of the branch]
    pub pull_request: Option<u64>,
    /// Type of the forge [default: detected from the remote's address and the pipeline's variables]
    pub forge: Option<forge::Kind>,
    /// Remote to use [default: that of the checked-out branch, else origin, else the only one]
    pub remote: Option<String>,
}

/// The files by which a pipeline's steps tell each other; the pipeline sets the variables.
#[derive(Debug, Clone, Default, Args)]
pub struct PipelineArgs {
    /// Names and values for the next steps
    #[arg(env = "GITHUB_OUTPUT", hide = true)]
    pub github_output: Option<PathBuf>,
    /// Markdown for the page of the run
    #[arg(env = "GITHUB_STEP_SUMMARY", hide = true)]
    pub github_step_summary: Option<PathBuf>,
    /// Names and values for the next jobs, as GitLab reads them
    #[arg(hide = true)]
    pub dotenv: Option<PathBuf>,
    /// Commands that annotate the page of the run, for the step to print
    #[arg(hide = true)]
    pub annotations: Option<PathBuf>,
}
