//! Reads the settings of `leeward.yaml` that are defaults for flags.
//!
//! They decide which token is sent and what is read from a cluster. So they come only from the base
//! revision, never from the work tree, `--head` or `--config`.

use leeward_adapters::forge::{ForgeKind, Project};
use leeward_adapters::git::Repository;
use leeward_core::model::config::Config;

use super::config::read_committed_config;

/// The defaults for flags that neither the command line nor a variable sets.
#[derive(Debug, Clone, Default)]
pub(crate) struct Settings {
    /// The configured type of forge, if it applies to the remote in use.
    pub(crate) forge: Option<ForgeKind>,
    /// The context of the clusters that have none of their own.
    pub(crate) context: Option<String>,
    /// Whether the file names any context.
    pub(crate) has_contexts: bool,
    pub(crate) reviewers: Vec<String>,
    /// `None` if the file does not have the field.
    pub(crate) read_secrets: Option<bool>,
}

impl Settings {
    /// Reads the settings at `base` for a run that uses `remote`. `None` selects the defaults.
    ///
    /// A base or a file that cannot be read sets nothing. The workflows that need them report why.
    pub(crate) fn read(repository: &Repository, base: Option<&str>, remote: Option<&str>) -> Self {
        let config = read_base_config(repository, base).unwrap_or_default();
        Self {
            forge: config
                .forge
                .filter(|_| is_on_configured_forge(repository, remote))
                .map(ForgeKind::from),
            has_contexts: config.has_contexts(),
            context: config.context,
            reviewers: config.reviewers,
            read_secrets: config.read_secrets,
        }
    }
}

fn read_base_config(repository: &Repository, base: Option<&str>) -> Option<Config> {
    let tree = repository.tree(&repository.base(base).ok()?.commit).ok()?;
    read_committed_config(&tree).ok()?
}

fn is_on_configured_forge(repository: &Repository, remote: Option<&str>) -> bool {
    match (repository.named_remote_url(remote), repository.remote_url()) {
        (Ok(Some(url)), Ok(Some(default_url))) => {
            Project::accepts_configured_kind(&url, &default_url)
        }
        _ => false,
    }
}
