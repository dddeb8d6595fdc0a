//! Options that the requests of several workflows share.

use std::path::PathBuf;
use std::time::Duration;

use leeward_adapters::builder::{Builder, BuilderChoice};
use leeward_core::next_step::Invocation;
use leeward_core::suggestion::{Hint, SuggestedCommand};

/// The GitOps repository and the revision to read.
#[derive(Debug, Clone)]
pub(crate) struct RepositoryOptions {
    /// The repository or a folder in it, as the user gave it.
    pub(crate) path: PathBuf,
    /// `None` selects the default branch.
    pub(crate) base: Option<String>,
}

impl RepositoryOptions {
    /// Points a suggested `leeward` or `git` command at this repository.
    pub(crate) fn apply_to(&self, command: SuggestedCommand) -> SuggestedCommand {
        command.in_repository(&self.path, self.base.as_deref())
    }

    /// Returns an invocation whose commands use this repository.
    pub(crate) fn invocation(&self) -> Invocation<'_> {
        Invocation::new(&self.path, self.base.as_deref())
    }

    /// Points a hint at this repository, if it needs one.
    pub(crate) fn apply_to_hint(&self, hint: Hint) -> Hint {
        hint.in_repository(&self.path, self.base.as_deref())
    }
}

/// How kustomizations are built.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BuildOptions {
    pub(crate) choice: BuilderChoice,
    /// The time limit for one run of the `kustomize` or `kubectl` program.
    pub(crate) timeout: Duration,
}

impl Default for BuildOptions {
    fn default() -> Self {
        Self {
            choice: BuilderChoice::Auto,
            timeout: Duration::from_mins(1),
        }
    }
}

impl BuildOptions {
    #[expect(
        clippy::disallowed_methods,
        reason = "PATH is not a setting of leeward"
    )]
    pub(crate) fn create_builder(self) -> Builder {
        Builder::new(self.choice, std::env::var_os("PATH").as_deref()).with_timeout(self.timeout)
    }
}

impl Default for RepositoryOptions {
    /// Selects the default branch of the repository that contains the working directory.
    fn default() -> Self {
        Self {
            path: PathBuf::from("."),
            base: None,
        }
    }
}
