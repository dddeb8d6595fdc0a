//! The flags of `leeward withdraw`, which takes back an unmerged proposal: it closes the pull
//! request on the forge (such as GitHub) and deletes the branch.

use std::path::PathBuf;

use clap::Args;
use leeward_adapters::forge;
use leeward_core::model::incident::Stage;

use super::duration::seconds_in;

/// Arguments of `withdraw`.
#[derive(Debug, Clone, Args)]
pub(crate) struct WithdrawArgs {
    /// Incident whose proposal is taken back
    #[arg(index = 1)]
    pub(crate) incident: String,

    /// Stage to take back [default: the one that is proposed]
    #[arg(long, env = "LEEWARD_STAGE")]
    pub(crate) stage: Option<Stage>,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Revision that the proposal would be merged into [default: the remote's default branch, else
    /// the checked-out one]
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    pub(crate) base: Option<String>,

    /// Git remote [default: that of the checked-out branch, else origin, else the only one]
    #[arg(long, env = "LEEWARD_REMOTE", value_name = "NAME")]
    pub(crate) remote: Option<String>,

    /// Service that hosts the repository [default: `forge` of leeward.yaml, else detected from the
    /// remote's address and the pipeline's variables]
    #[arg(long, env = "LEEWARD_FORGE")]
    pub(crate) forge: Option<forge::ForgeKind>,

    /// Time limit for each call of git and of the forge
    #[arg(long, env = "LEEWARD_TIMEOUT", value_name = "DURATION")]
    #[arg(default_value_t = 60, value_parser = seconds_in(1..=86_400))]
    pub(crate) timeout: u64,
}
