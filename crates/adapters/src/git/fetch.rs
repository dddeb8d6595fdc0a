//! Fetches the base and the proposal branches, and chooses the base of a proposal that will be
//! pushed. A proposal is a branch `leeward/*`, and its base is the revision that it starts from.
//!
//! The remote is listed first, so a branch that was never fetched is not mistaken for one that does
//! not exist. Only the tracking references of the requested branches change.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use anyhow::Context as _;
use backon::{BackoffBuilder as _, ExponentialBuilder};
use git2::{Oid, Reference};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand};

use super::commit_info::Commit;
use super::hints;
use super::remote::{Remote, RemoteError, RemoteErrorKind, RemoteRefs};
use super::revision::Base;

/// The number of attempts for a fetch that collides with another process.
const FETCH_BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(50))
    .with_max_times(4)
    .with_jitter();

/// The start of every fetch command. An empty `--refmap` stops the configured refspecs from
/// updating other references.
const FETCH_COMMAND: [&str; 5] = [
    "fetch",
    "--quiet",
    "--no-tags",
    "--no-write-fetch-head",
    "--refmap=",
];

/// A branch to fetch.
#[derive(Debug, Clone, Copy)]
enum WantedBranch<'a> {
    Named(&'a str),
    /// The remote's default branch, whose name only the remote knows.
    RemoteDefault,
}

impl<'a> WantedBranch<'a> {
    fn named_or_default(name: Option<&'a str>) -> Self {
        name.map_or(Self::RemoteDefault, Self::Named)
    }
}

/// The state of a branch on the remote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FetchedBranch {
    /// The fetched tip, or `None` if the remote does not have the branch.
    pub(super) tip: Option<Oid>,
    /// Whether the remote has no branch at all.
    pub(super) is_remote_empty: bool,
}

impl Remote<'_> {
    /// Fetches and returns the base revision for a proposal to this remote.
    ///
    /// A requested branch, or else the remote's default branch, is returned as `REMOTE/BRANCH`. Any
    /// other revision is returned unchanged. If the remote is unreachable, the last fetched state
    /// is used.
    ///
    /// # Errors
    /// Refuses a revision that the remote does not have, because pushing the proposal would publish
    /// it too. Also fails if the default branch is unknown or `git` cannot be run.
    pub fn fetch_proposal_base(&self, requested: Option<&str>) -> anyhow::Result<String> {
        // `REMOTE/HEAD` means the default branch, as `None` does. Plain `HEAD` is the checkout.
        let requested = match requested {
            Some(name) if name != "HEAD" && self.short_branch_name(name) == "HEAD" => None,
            other => other,
        };

        // `None` if nothing was requested, or if the request cannot be a branch, such as `main~2`.
        let requested_branch = requested
            .map(|revision| self.short_branch_name(revision))
            .filter(|name| is_branch_name(name));
        let fetched_branch = self.fetch_base_and_proposals(requested_branch)?;

        // Without a branch name, the default branch was fetched. It must not replace `main~2`.
        let base_may_be_branch = requested.is_none() || requested_branch.is_some();
        if base_may_be_branch
            && let Some(name) = fetched_branch
            && self
                .repository
                .reference(&format!("refs/remotes/{}/{name}", self.name))?
                .is_some()
        {
            return Ok(format!("{}/{name}", self.name));
        }

        // There is no such remote branch. Fall back to `main` or `master` of the remote if nothing
        // was requested. Otherwise the request is a tag, a commit or a local branch.
        let Some(requested) = requested else {
            let default = self
                .repository
                .remote_base(&self.name)
                .context("failed to choose the base")?;
            return Ok(default.name);
        };

        let base = self.repository.base(Some(requested))?;
        if self.is_published(&base)? {
            Ok(requested.to_owned())
        } else {
            Err(self.unpublished_base_error(requested).into())
        }
    }

    /// Like [`Self::fetch_proposal_base`], but fails if the remote is unreachable.
    pub fn fetch_current_base(&self, requested: Option<&str>) -> anyhow::Result<String> {
        if let Err(error) = RemoteError::catch(self.list(&self.name, &[]))? {
            let message = format!(
                "failed to fetch from `{}`: {}",
                self.name,
                error.messages.join("; ")
            );
            let hint = "check the remote's address and credentials, then run the command again";
            return Err(external(message).hint(hint).into());
        }
        self.fetch_proposal_base(requested)
    }

    /// Fetches the history that a shallow clone lacks. `base` is from [`Self::fetch_current_base`].
    ///
    /// The repository has to be opened again afterwards, because libgit2 keeps the old boundary.
    pub fn deepen(&self, base: &str) -> anyhow::Result<()> {
        let branch = self.short_branch_name(base);
        let source = if branch != base && is_branch_name(branch) {
            format!("refs/heads/{branch}")
        } else {
            "HEAD".to_owned()
        };
        let mut args = FETCH_COMMAND.to_vec();
        args.extend(["--unshallow", "--", &self.name, &source]);

        if let Err(error) = RemoteError::catch(self.query(&args))? {
            let message = format!(
                "failed to fetch the history of this shallow clone from `{}`: {}",
                self.name,
                error.messages.join("; ")
            );
            return Err(external(message).hint(hints::fetch_full_history()).into());
        }
        Ok(())
    }

    /// Strips `refs/heads/`, `refs/remotes/` and the name of this remote from a branch name.
    pub fn short_branch_name<'a>(&self, name: &'a str) -> &'a str {
        let name = name
            .strip_prefix("refs/heads/")
            .or(name.strip_prefix("refs/remotes/"))
            .unwrap_or(name);
        name.strip_prefix(&self.name)
            .and_then(|rest| rest.strip_prefix('/'))
            .unwrap_or(name)
    }

    /// Returns whether any tracking branch of this remote contains the base commit.
    fn is_published(&self, base: &Base) -> anyhow::Result<bool> {
        for name in self
            .repository
            .reference_names(&format!("refs/remotes/{}/*", self.name))?
        {
            let tip = self
                .repository
                .reference(&name)?
                .and_then(|reference| reference.target());
            if let Some(tip) = tip
                && self.repository.history_contains(tip, base.commit.oid()?)?
            {
                return Ok(true);
            }
        }

        Ok(false)
    }

    fn unpublished_base_error(&self, requested: &str) -> Failure {
        let hint = match self.repository.remote_base(&self.name) {
            Ok(default) => Hint::flag(Flag::BASE, default.name),
            Err(_) => SuggestedCommand::git("fetch").operand(&self.name).into(),
        };
        let requested = requested.escape_debug();
        refused(format!(
            "`{requested}` is not on `{}`; pushing would publish it too",
            self.name
        ))
        .hint(hint)
    }

    /// Fetches the base (`None` for the default branch) and all proposal branches, which identify
    /// the open incidents.
    ///
    /// Returns the name of the base branch if it is known. An unreachable remote is ignored: the
    /// push reports it later.
    pub fn fetch_base_and_proposals(&self, base: Option<&str>) -> anyhow::Result<Option<String>> {
        let base = base
            .map(str::to_owned)
            .or(self.repository.default_branch(&self.name)?);
        let wanted_base = WantedBranch::named_or_default(base.as_deref());
        // `catch` separates local errors, which `?` returns, from those of the remote.
        let listing = RemoteError::catch(self.fetch_changed(&self.name, &[wanted_base]))?;
        let Ok(RemoteRefs { default_branch, .. }) = listing else {
            return Ok(base);
        };

        let refspec = format!(
            "+refs/heads/leeward/*:{}",
            self.tracking_ref(&self.push_remote_name, "leeward/*")
        );
        let mut args = FETCH_COMMAND.to_vec();
        args.extend([
            "--prune",
            "--",
            self.push_remote_name.as_str(),
            refspec.as_str(),
        ]);

        // The exit status is ignored, because this fetch can collide with another process. The
        // branch to push is fetched again before the push.
        drop(self.program.run_remote(&args)?);
        Ok(base.or(default_branch))
    }

    /// Fetches the commits of every branch without changing a reference. Returns the tips that the
    /// branches had when the remote listed them.
    ///
    /// # Errors
    /// Fails if one of those tips is still missing from this repository after the fetch.
    pub fn fetch_all_tips(&self) -> anyhow::Result<Vec<Commit>> {
        let mut tips = Vec::new();
        for remote in BTreeSet::from([&self.name, &self.push_remote_name]) {
            let listing = self.query(&["ls-remote", "--heads", "--", remote])?;
            let heads = listing.lines().filter_map(|line| line.split_once('\t'));
            let missing = (heads.clone())
                .filter(|(id, _)| self.repository.commit_by_id(id).is_none())
                .filter(|(_, name)| {
                    name.starts_with("refs/heads/") && Reference::is_valid_name(name)
                });
            self.fetch_refspecs(remote, missing.map(|(_, name)| name.to_owned()).collect())?;
            for (id, name) in heads {
                let tip = self.repository.commit_by_id(id);
                tips.push(
                    tip.with_context(|| format!("failed to fetch `{}`", name.escape_debug()))?,
                );
            }
        }
        Ok(tips)
    }

    /// Returns whether the remote's branch still points to `commit`. Returns `false` if the remote
    /// is unreachable.
    pub fn is_branch_at(&self, branch: &str, commit: &Commit) -> anyhow::Result<bool> {
        let name = format!("refs/heads/{branch}");
        let id = commit.oid()?;
        let listed = RemoteError::catch(self.list(&self.name, std::slice::from_ref(&name)))?;
        Ok(listed.is_ok_and(|listed| listed.refs.contains(&(name, id))))
    }

    /// Returns whether the remote's branch has commits that `commit` lacks. Returns `None` if the
    /// remote is unreachable or has no such branch. Fetches nothing.
    pub fn is_branch_ahead_of(
        &self,
        branch: &str,
        commit: &Commit,
    ) -> anyhow::Result<Option<bool>> {
        let name = format!("refs/heads/{branch}");
        let listed = RemoteError::catch(self.list(&self.name, std::slice::from_ref(&name)))?;
        let mut refs = listed.iter().flat_map(|listed| &listed.refs);
        let Some((_, tip)) = refs.find(|(listed, _)| *listed == name) else {
            return Ok(None);
        };

        let has_tip = self.repository.has_ancestor_id(commit, &tip.to_string())?;
        Ok(Some(!has_tip))
    }

    /// Fetches a branch and the base (`None` for the default branch).
    ///
    /// # Errors
    /// Returns `Ok(Err(_))` if the request to the remote failed, so that the caller can handle that
    /// case. Returns `Err(_)` for a local problem, for example if `git` cannot be run.
    pub(super) fn fetch_branch(
        &self,
        branch: &str,
        base: Option<&str>,
    ) -> anyhow::Result<Result<FetchedBranch, RemoteError>> {
        let mut result = RemoteError::catch(self.fetch_branch_once(branch, base))?;
        for delay in FETCH_BACKOFF.build() {
            // Retry if another process locked or moved a tracking reference, or deleted the branch
            // after it was listed. These errors have no kind of their own and count as
            // `InterruptedOrUnknown`.
            let Err(RemoteError {
                kind: RemoteErrorKind::InterruptedOrUnknown,
                ..
            }) = result
            else {
                break;
            };
            sleep(delay);
            result = RemoteError::catch(self.fetch_branch_once(branch, base))?;
        }

        Ok(result)
    }

    /// Fetches the branch from the push URL and the base from the fetch URL.
    fn fetch_branch_once(&self, branch: &str, base: Option<&str>) -> anyhow::Result<FetchedBranch> {
        let base = base
            .map(str::to_owned)
            .or(self.repository.default_branch(&self.name)?);
        let wanted_base = WantedBranch::named_or_default(base.as_deref());

        // A push URL that differs from the fetch URL has a temporary remote of its own.
        let has_single_url = self.push_remote_name == self.name;
        let refs = if has_single_url {
            self.fetch_changed(&self.name, &[WantedBranch::Named(branch), wanted_base])?
                .refs
        } else {
            self.fetch_changed(&self.name, &[wanted_base])?;
            self.fetch_changed(&self.push_remote_name, &[WantedBranch::Named(branch)])?
                .refs
        };

        let branch_exists = refs
            .iter()
            .any(|(name, _)| *name == format!("refs/heads/{branch}"));
        if !branch_exists {
            self.repository
                .delete_tracking_ref(&self.tracking_ref(&self.push_remote_name, branch))?;
        }

        // The branch may have moved since it was listed, so read the fetched reference.
        let tip = if branch_exists {
            self.tracked_tip(&self.tracking_ref(&self.push_remote_name, branch))?
        } else {
            None
        };

        // `refs` has only `HEAD` and the requested branches. If none of them exists, a full listing
        // shows whether the remote has any branch.
        let may_be_empty = tip.is_none() && refs.is_empty();
        let list_all_branches = ["ls-remote", "--heads", "--", self.push_remote_name.as_str()];

        Ok(FetchedBranch {
            tip,
            is_remote_empty: may_be_empty && self.query(&list_all_branches)?.trim().is_empty(),
        })
    }

    /// Lists `branches`, fetches those that changed, and returns the listing.
    fn fetch_changed(
        &self,
        remote_name: &str,
        branches: &[WantedBranch<'_>],
    ) -> anyhow::Result<RemoteRefs> {
        let names: Vec<String> = branches
            .iter()
            .filter_map(|wanted| match wanted {
                WantedBranch::Named(branch) => Some(format!("refs/heads/{branch}")),
                // Every listing includes `HEAD`.
                WantedBranch::RemoteDefault => None,
            })
            .collect();
        let listing = self.list(remote_name, &names)?;
        let default_branch = listing.default_branch.as_deref();
        let mut refspecs = Vec::new();

        for wanted in branches {
            let branch = match (*wanted, default_branch) {
                (WantedBranch::Named(branch), _) | (WantedBranch::RemoteDefault, Some(branch)) => {
                    branch
                }
                (WantedBranch::RemoteDefault, None) => continue,
            };
            // Unless it was requested by name, the default branch is listed only as `HEAD`.
            let is_this_branch = |name: &str| {
                name == format!("refs/heads/{branch}")
                    || (name == "HEAD" && default_branch == Some(branch))
            };
            let Some((_, tip)) = listing.refs.iter().find(|(name, _)| is_this_branch(name)) else {
                continue;
            };

            let tracking_ref = self.tracking_ref(remote_name, branch);
            if self.tracked_tip(&tracking_ref)? != Some(*tip) {
                refspecs.push(format!("+refs/heads/{branch}:{tracking_ref}"));
            }
        }

        self.fetch_refspecs(remote_name, refspecs)?;
        Ok(listing)
    }

    fn fetch_refspecs(&self, remote_name: &str, mut refspecs: Vec<String>) -> anyhow::Result<()> {
        refspecs.sort();
        refspecs.dedup();
        if refspecs.is_empty() {
            return Ok(());
        }

        let mut args = FETCH_COMMAND.to_vec();
        args.extend(["--", remote_name]);
        args.extend(refspecs.iter().map(String::as_str));
        self.query(&args).map(drop)
    }

    fn tracked_tip(&self, tracking_ref: &str) -> anyhow::Result<Option<Oid>> {
        Ok(self
            .repository
            .reference(tracking_ref)?
            .and_then(|reference| reference.target()))
    }
}

fn is_branch_name(text: &str) -> bool {
    text != "HEAD" && Reference::is_valid_name(&format!("refs/heads/{text}"))
}
