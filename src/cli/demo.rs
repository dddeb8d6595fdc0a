//! The flags of `leeward demo`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `demo`.
#[derive(Debug, Args)]
pub(crate) struct DemoArgs {
    /// Folder for the demo's files, which must be empty or new [default: a temporary folder]
    #[arg(long, env = "LEEWARD_DIR")]
    pub(crate) dir: Option<PathBuf>,
}
