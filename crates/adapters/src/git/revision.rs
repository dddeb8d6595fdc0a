//! Resolves revisions to commits, and chooses the default base and the default remote.
//!
//! A revision that does not exist is refused with a hint. One that cannot be read is an external
//! failure.

use std::sync::Arc;

use anyhow::Context as _;
use git2::{ErrorClass, ErrorCode, ObjectType, Oid};
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::branch_name::is_proposal_branch;
use super::commit_info::{Commit, CommitInfo};
use super::error::git_error;
use super::hints;
use super::open::Repository;

/// The commit that a change starts from, with its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Base {
    pub commit: Commit,
    /// `main`, `origin/main`, or the revision as typed.
    pub name: String,
}

impl Repository {
    /// Resolves `rev` locally, or else as a branch of the default remote.
    ///
    /// `None` selects the remote's default branch as last fetched, or the checked-out branch if
    /// there is no remote.
    ///
    /// # Errors
    /// Refuses a missing revision, and a default that cannot be determined.
    pub fn base(&self, rev: Option<&str>) -> anyhow::Result<Base> {
        match rev {
            Some(rev) => self
                .resolve_local_or_remote(rev)
                .with_context(|| format!("failed to resolve revision `{}`", rev.escape_debug())),
            None => self.default_base().context("failed to choose the base"),
        }
    }

    /// Resolves `rev`, or `HEAD` if it is `None`.
    ///
    /// # Errors
    /// Refuses a revision that is missing.
    pub fn head(&self, rev: Option<&str>) -> anyhow::Result<Base> {
        let name = rev.unwrap_or("HEAD");
        let head = self
            .resolve_local(name)
            .map_err(|error| match error.downcast::<Failure>() {
                Ok(failure) => failure
                    .hint(Hint::flag(Flag::HEAD, placeholder("REV")))
                    .into(),
                Err(error) => error,
            });

        let mut head =
            head.with_context(|| format!("failed to resolve revision `{}`", name.escape_debug()))?;
        // Name the default after the checked-out branch instead of `HEAD`.
        if let (None, Some(branch)) = (rev, self.head_branch()?) {
            head.name = branch;
        }

        Ok(head)
    }

    pub(super) fn read_commit(&self, id: Oid) -> anyhow::Result<git2::Commit<'_>> {
        self.raw
            .find_commit(id)
            .map_err(git_error)
            .with_context(|| format!("failed to read commit `{id}`"))
    }

    pub(super) fn commit_info(&self, id: Oid) -> anyhow::Result<Arc<CommitInfo>> {
        if let Some(info) = self.commits.borrow().get(&id) {
            return Ok(Arc::clone(info));
        }

        let info = Arc::new(CommitInfo::from_raw(&self.read_commit(id)?));
        self.commits.borrow_mut().insert(id, Arc::clone(&info));
        Ok(info)
    }

    /// Resolves `rev` locally. Tries `REMOTE/rev` only if the name is unknown locally.
    fn resolve_local_or_remote(&self, rev: &str) -> anyhow::Result<Base> {
        let local_result = self.resolve_local(rev);
        let is_unknown = local_result.is_err()
            && self.raw.revparse_single(rev).is_err_and(|error| {
                error.code() == ErrorCode::InvalidSpec || is_unknown_name(&error)
            });
        let may_be_remote_branch =
            is_unknown && git2::Reference::is_valid_name(&format!("refs/heads/{rev}"));
        if !may_be_remote_branch {
            return local_result;
        }
        let Ok(Some(remote)) = self.default_remote() else {
            return local_result;
        };

        match self.base_from_reference(&format!("refs/remotes/{remote}/{rev}"))? {
            Some(base) => Ok(base),
            None => local_result,
        }
    }

    /// Resolves a revision as `git rev-parse` does.
    fn resolve_local(&self, rev: &str) -> anyhow::Result<Base> {
        let depends_on_work_tree = rev.contains("HEAD") || rev.starts_with('@');
        let repository = if depends_on_work_tree {
            self.work_tree_handle()
        } else {
            &self.raw
        };
        let object = repository
            .revparse_single(rev)
            .map_err(|error| self.revision_error(error))?;
        let commit = object
            .peel_to_commit()
            .map_err(|error| match object.kind() {
                Some(ObjectType::Blob | ObjectType::Tree) => {
                    refused("it is not a commit").hint(hints::choose_base())
                }
                _ => git_error(error),
            })?;

        Ok(Base {
            commit: Commit::from_raw(&commit),
            name: rev.to_owned(),
        })
    }

    fn revision_error(&self, error: git2::Error) -> Failure {
        match error.code() {
            ErrorCode::Ambiguous => {
                refused("several objects start with these characters").hint(hints::choose_base())
            }
            ErrorCode::InvalidSpec => refused("it is not a revision").hint(self.base_hint()),
            ErrorCode::NotFound if is_unknown_name(&error) && self.raw.is_shallow() => {
                refused("no such revision in this shallow clone").hint(hints::fetch_full_history())
            }
            ErrorCode::NotFound if is_unknown_name(&error) => {
                refused("no such revision").hint(self.base_hint())
            }
            _ => git_error(error),
        }
    }

    /// Suggests `--base` with the default base, if there is one. Without a remote, that is the
    /// checked-out branch, which may be the very branch that is under review.
    fn base_hint(&self) -> Hint {
        let has_remote = self.default_remote().is_ok_and(|remote| remote.is_some());
        match self.default_base() {
            Ok(base) if has_remote || ["main", "master"].contains(&base.name.as_str()) => {
                Hint::flag(Flag::BASE, base.name)
            }
            _ => hints::choose_base(),
        }
    }

    fn default_base(&self) -> anyhow::Result<Base> {
        match self.default_remote()? {
            Some(remote) => self.remote_base(&remote),
            None => self.local_base(),
        }
    }

    /// Returns the remote of the checked-out branch, or else `origin`, or else the only remote.
    ///
    /// Returns `None` for a bare clone without remote-tracking branches, whose own branches mirror
    /// the remote.
    pub(super) fn default_remote(&self) -> anyhow::Result<Option<String>> {
        let names = self.remotes()?;
        let upstream = self
            .upstream_remote()?
            .filter(|remote| names.contains(remote));
        let origin = names.iter().find(|name| *name == "origin");
        let remote = match (upstream, origin, names.as_slice()) {
            (_, _, []) => return Ok(None),
            (Some(upstream), _, _) => upstream,
            (None, Some(origin), _) => origin.clone(),
            (None, None, [only]) => only.clone(),
            (None, None, [first, ..]) => {
                let message = format!("no remote of `{}` is the default", names.join("`, `"));
                return Err(refused(message)
                    .hint(Hint::flag(Flag::BASE, format!("{first}/main")))
                    .into());
            }
        };

        let is_mirror = self.raw.is_bare()
            && self
                .reference_names(&format!("refs/remotes/{remote}/*"))?
                .is_empty();
        Ok(if is_mirror { None } else { Some(remote) })
    }

    /// Returns the names of the remotes, sorted.
    pub fn remotes(&self) -> anyhow::Result<Vec<String>> {
        let names = self
            .raw
            .remotes()
            .map_err(git_error)
            .context("failed to list remotes")?;
        let mut names: Vec<String> = names
            .iter_bytes()
            .map(|name| String::from_utf8_lossy(name).into_owned())
            .collect();
        names.sort();

        Ok(names)
    }

    /// Returns the full names of the references that match.
    pub(super) fn reference_names(&self, glob: &str) -> anyhow::Result<Vec<String>> {
        let mut references = self.raw.references_glob(glob).map_err(git_error)?;
        let names = references
            .names()
            .map(|name| Ok(name.map_err(git_error)?.to_owned()))
            .collect::<anyhow::Result<_>>();
        names.with_context(|| format!("failed to list references `{glob}`"))
    }

    /// Returns the remote that the checked-out branch tracks.
    fn upstream_remote(&self) -> anyhow::Result<Option<String>> {
        match self.head_branch()? {
            Some(branch) => self
                .config()?
                .get_string(&format!("branch.{branch}.remote")),
            None => Ok(None),
        }
    }

    /// Returns the checked-out branch, even if it has no commit yet, or `None` if `HEAD` is
    /// detached.
    fn head_branch(&self) -> anyhow::Result<Option<String>> {
        let head = self
            .work_tree_handle()
            .find_reference("HEAD")
            .map_err(git_error)
            .context("failed to read `HEAD`")?;
        Ok(symbolic_target(&head, "refs/heads/"))
    }

    /// Returns the branch that a remote's `HEAD` named when it was last fetched.
    pub(super) fn default_branch(&self, remote: &str) -> anyhow::Result<Option<String>> {
        let prefix = format!("refs/remotes/{remote}/");
        Ok(self
            .reference(&format!("{prefix}HEAD"))?
            .and_then(|head| symbolic_target(&head, &prefix)))
    }

    /// Returns a remote's default branch as last fetched: its `HEAD`, or else whichever of `main`
    /// and `master` exists.
    pub(super) fn remote_base(&self, remote: &str) -> anyhow::Result<Base> {
        let prefix = format!("refs/remotes/{remote}/");
        if let Some(branch) = self.default_branch(remote)?
            && let Some(base) = self.base_from_reference(&format!("{prefix}{branch}"))?
        {
            return Ok(base);
        }

        let [main, master] =
            ["main", "master"].map(|name| self.base_from_reference(&format!("{prefix}{name}")));
        match (main?, master?) {
            (Some(base), None) | (None, Some(base)) => Ok(base),
            (Some(_), Some(_)) => {
                let message = format!(
                    "remote `{remote}` has both `main` and `master`, and no default branch"
                );
                Err(refused(message)
                    .hint(Hint::flag(Flag::BASE, format!("{remote}/main")))
                    .into())
            }
            (None, None) if self.reference_names(&format!("{prefix}*"))?.is_empty() => Err(
                refused(format!("nothing was fetched from remote `{remote}` yet"))
                    .hint(SuggestedCommand::git("fetch").operand(remote))
                    .into(),
            ),
            (None, None) => Err(refused(format!("remote `{remote}` has no default branch"))
                .hint(hints::choose_base())
                .into()),
        }
    }

    /// Returns the checked-out branch as the base.
    ///
    /// Uses `main` or `master` if `HEAD` is detached or on a proposal branch. Otherwise, checking
    /// out a proposal would make it look merged.
    fn local_base(&self) -> anyhow::Result<Base> {
        let Some(branch) = self
            .head_branch()?
            .filter(|branch| !is_proposal_branch(branch))
        else {
            let [main, master] = ["main", "master"]
                .map(|name| self.base_from_reference(&format!("refs/heads/{name}")));
            let message = "there is no remote, and no branch of yours is checked out";
            return match (main?, master?) {
                (Some(base), None) | (None, Some(base)) => Ok(base),
                _ => Err(refused(message).hint(hints::choose_base()).into()),
            };
        };

        let base = self.base_from_reference(&format!("refs/heads/{branch}"))?;
        base.ok_or_else(|| {
            refused(format!("branch `{branch}` has no commit yet"))
                .hint(hints::choose_base())
                .into()
        })
    }

    /// Returns the commit and the short name of a reference, if it exists.
    fn base_from_reference(&self, name: &str) -> anyhow::Result<Option<Base>> {
        let Some(reference) = self.reference(name)? else {
            return Ok(None);
        };

        let commit = reference
            .peel_to_commit()
            .map_err(git_error)
            .with_context(|| format!("failed to read `{name}`"))?;
        let short = name
            .trim_start_matches("refs/heads/")
            .trim_start_matches("refs/remotes/");

        Ok(Some(Base {
            commit: Commit::from_raw(&commit),
            name: short.to_owned(),
        }))
    }

    pub(super) fn reference(&self, name: &str) -> anyhow::Result<Option<git2::Reference<'_>>> {
        match self.raw.find_reference(name) {
            Ok(reference) => Ok(Some(reference)),
            Err(error) if error.code() == ErrorCode::NotFound => Ok(None),
            Err(error) => Err(git_error(error)).with_context(|| format!("failed to read `{name}`")),
        }
    }
}

/// Returns the target of a symbolic reference without `prefix`, or `None` if it does not have that
/// prefix.
fn symbolic_target(reference: &git2::Reference<'_>, prefix: &str) -> Option<String> {
    let target = String::from_utf8_lossy(reference.symbolic_target_bytes()?);
    target.strip_prefix(prefix).map(str::to_owned)
}

/// Returns whether a revision failed to resolve because nothing has that name.
fn is_unknown_name(error: &git2::Error) -> bool {
    // libgit2 also reports `NotFound`, with another class, for an object that a damaged repository
    // has lost.
    error.code() == ErrorCode::NotFound
        && matches!(
            error.class(),
            ErrorClass::Reference | ErrorClass::Invalid | ErrorClass::Config
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_branch_does_not_fall_back_to_the_remote() {
        let folder = tempfile::tempdir().unwrap();
        let raw = git2::Repository::init(folder.path()).unwrap();
        raw.remote("origin", "../origin.git").unwrap();
        let author = git2::Signature::now("Ann", "ann@example.com").unwrap();
        let tree_id = raw.treebuilder(None).unwrap().write().unwrap();
        let tree = raw.find_tree(tree_id).unwrap();
        for reference in ["HEAD", "refs/remotes/origin/topic"] {
            raw.commit(Some(reference), &author, &author, "Start", &tree, &[])
                .unwrap();
        }
        let resolve = || Repository::open(folder.path()).unwrap().base(Some("topic"));
        assert_eq!(resolve().unwrap().name, "origin/topic");

        let lost_commit = "1".repeat(40);
        std::fs::write(raw.path().join("refs/heads/topic"), lost_commit).unwrap();
        assert!(resolve().is_err());
    }
}
