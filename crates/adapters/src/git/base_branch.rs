//! Identifies the branch and the repository that a proposal is merged into, for comparison with the
//! source that a GitOps controller follows. URLs are returned without credentials.

use anyhow::Context as _;
use leeward_core::model::url::without_user;

use super::error::git_error;
use super::open::Repository;
use super::revision::Base;
use super::tree::Tree;

/// The branch that merging a proposal updates.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BaseBranch {
    /// The branch name without the remote, or `None` if the base is not a branch.
    pub branch: Option<String>,
    /// Whether it is the remote's default branch, if that is known.
    pub is_default: Option<bool>,
    /// The URLs of all remotes.
    pub remote_urls: Vec<String>,
}

impl Repository {
    /// Returns the remote-tracking branch of the same name, if it has commits that `base` lacks.
    pub fn newer_remote_branch(&self, base: &Base) -> anyhow::Result<Option<String>> {
        let branch = self.base_branch(base)?.branch;
        let Some((remote, branch)) = self.default_remote()?.zip(branch) else {
            return Ok(None);
        };

        let name = format!("{remote}/{branch}");
        match self.tip(&format!("refs/remotes/{name}"))? {
            Some(tip) if !self.history_contains(base.commit.oid()?, tip)? => Ok(Some(name)),
            _ => Ok(None),
        }
    }

    /// Describes the branch behind `base`, the revision that a proposal starts from.
    pub fn base_branch(&self, base: &Base) -> anyhow::Result<BaseBranch> {
        let remotes = self.remotes()?;
        let branch = self
            .branch_name(&base.name, &remotes)
            .context("failed to read the branch of the base")?;
        let main_remote = if let [only] = &*remotes {
            Some(only)
        } else {
            remotes.iter().find(|name| *name == "origin")
        };
        let default_branch = match main_remote {
            Some(remote) => self.default_branch(remote)?,
            None => None,
        };
        let is_default = match (&branch, &default_branch) {
            (Some(branch), Some(default_branch)) => Some(branch == default_branch),
            _ => None,
        };

        Ok(BaseBranch {
            branch,
            is_default,
            remote_urls: remote_addresses(&self.raw)?,
        })
    }

    /// Returns the plain branch name if `name` refers to a local or remote-tracking branch.
    fn branch_name(&self, name: &str, remotes: &[String]) -> anyhow::Result<Option<String>> {
        // A revision such as `main~1` is an invalid reference name, so an error means "no branch".
        let exists = |reference: &str| self.reference(reference).is_ok_and(|found| found.is_some());

        let short = name.strip_prefix("refs/heads/").unwrap_or(name);
        if exists(&format!("refs/heads/{short}")) {
            return Ok(Some(short.to_owned()));
        }

        let short = name.strip_prefix("refs/remotes/").unwrap_or(name);
        for remote in remotes {
            let Some(branch) = short.strip_prefix(&format!("{remote}/")) else {
                continue;
            };

            if branch == "HEAD" {
                return self.default_branch(remote);
            }
            if exists(&format!("refs/remotes/{short}")) {
                return Ok(Some(branch.to_owned()));
            }
        }

        Ok(None)
    }
}

impl Tree<'_> {
    /// Returns the remote URLs of the tree's repository, without credentials.
    pub fn remote_addresses(&self) -> anyhow::Result<Vec<String>> {
        remote_addresses(self.raw)
    }
}

/// Returns all remote URLs without credentials, both as configured and as rewritten by `insteadOf`.
fn remote_addresses(repository: &git2::Repository) -> anyhow::Result<Vec<String>> {
    let context = "failed to read the addresses of the remotes";
    let names = repository.remotes().map_err(git_error).context(context)?;
    let config = repository
        .config()
        .and_then(|mut config| config.snapshot())
        .map_err(git_error)
        .context(context)?;
    let mut addresses = Vec::new();

    for name in names.iter_bytes().map(String::from_utf8_lossy) {
        let configured_urls =
            ["url", "pushurl"].map(|key| config.get_string(&format!("remote.{name}.{key}")).ok());
        let rewritten_url = repository
            .find_remote(&name)
            .ok()
            .and_then(|remote| remote.url().ok().map(str::to_owned));

        addresses.extend(
            configured_urls
                .into_iter()
                .chain([rewritten_url])
                .flatten()
                .map(|url| without_user(&url).into_owned()),
        );
    }

    addresses.sort();
    addresses.dedup();
    Ok(addresses)
}
