//! The flags of `leeward build`, and those shared by all commands that build kustomizations.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use leeward_adapters::builder::BuilderChoice;
use leeward_kustomize::restrict::Restrictor;
use serde::Serialize;

use super::duration::seconds_in;
use crate::state::BuildOptions;

/// Arguments of `build`.
#[derive(Debug, Args)]
pub(crate) struct BuildArgs {
    /// Folder to build, or its path in the repository if --base is given
    #[arg(index = 1, default_value = ".")]
    pub(crate) dir: PathBuf,

    /// Build the files of this revision instead of those in the folder
    #[arg(long, env = "LEEWARD_BASE", value_name = "REV")]
    pub(crate) base: Option<String>,

    /// The GitOps repository, or a folder in it
    #[arg(long, env = "LEEWARD_REPO", value_name = "DIR", default_value = ".")]
    pub(crate) repo: PathBuf,

    /// Which files a kustomization may read
    #[arg(long, env = "LEEWARD_LOAD_RESTRICTOR")]
    #[arg(value_enum, default_value_t = LoadRestrictor::RootOnly)]
    pub(crate) load_restrictor: LoadRestrictor,

    #[command(flatten)]
    pub(crate) builder: BuilderArgs,
}

/// Selects the kustomize implementation and the timeout of external calls.
#[derive(Debug, Clone, Args, Serialize)]
#[command(next_help_heading = "Repository")]
pub(crate) struct BuilderArgs {
    /// Kustomize implementation to use
    #[arg(long, env = "LEEWARD_BUILDER", value_enum, default_value_t = BuilderChoice::Auto)]
    pub(crate) builder: BuilderChoice,

    /// Time limit for each external call (kustomize, Kubernetes API, forge)
    #[arg(long, env = "LEEWARD_TIMEOUT", value_name = "DURATION")]
    #[arg(default_value_t = 60, value_parser = seconds_in(1..=86_400))]
    pub(crate) timeout: u64,
}

/// Which files a kustomization may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LoadRestrictor {
    /// Files in its own folder and below
    RootOnly,
    /// Files anywhere in the repository
    None,
}

impl BuilderArgs {
    pub(crate) fn to_options(&self) -> BuildOptions {
        BuildOptions {
            choice: self.builder,
            timeout: std::time::Duration::from_secs(self.timeout),
        }
    }
}

impl From<LoadRestrictor> for Restrictor {
    fn from(flag: LoadRestrictor) -> Self {
        match flag {
            LoadRestrictor::RootOnly => Self::RootOnly,
            LoadRestrictor::None => Self::None,
        }
    }
}
