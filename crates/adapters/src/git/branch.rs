//! Reads and moves proposal branches, which are named `leeward/<incident>/<stage>`.
//!
//! A branch has up to one local copy and one *published* copy per remote, which is its
//! remote-tracking branch. The *base* is the commit that the proposal is to be merged into.
//!
//! A branch moves only by compare-and-swap, so a concurrent update is never lost. Lock files are
//! never removed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use git2::{ErrorCode, Oid};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::suggestion::{SuggestedCommand, quoted};

use super::branch_name::{PROBE_BRANCH, incident_from_branch, is_proposal_branch};
use super::commit_info::Commit;
use super::error::git_error;
use super::hints;
use super::open::Repository;

/// Error context for a branch that another process locked or moved. The caller can try again.
#[derive(Debug, thiserror::Error)]
#[error("failed to move branch `{0}`")]
pub(super) struct BranchContention(String);

/// The state of a proposal branch before a commit is added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct BranchHeads {
    /// The tip of the local branch, which is the expected value for the compare-and-swap.
    pub(super) local: Option<Oid>,
    /// The local or published tip to build on. `None` if the branch is missing or fully merged.
    pub(super) unmerged: Option<Oid>,
}

/// A branch tip with the name that error messages use for it.
#[derive(Clone)]
struct NamedTip {
    name: String,
    id: Oid,
}

struct WorkTree {
    git_dir: PathBuf,
    path: PathBuf,
}

impl Repository {
    /// Returns the local and remote-tracking proposal branches with their tips, sorted by name.
    pub fn leeward_branches(&self) -> anyhow::Result<Vec<(String, Commit)>> {
        let mut prefixes = vec!["refs/heads/".to_owned()];
        prefixes.extend(
            self.remotes()?
                .iter()
                .map(|remote| format!("refs/remotes/{remote}/")),
        );
        let mut tips: BTreeMap<String, Commit> = BTreeMap::new();

        for prefix in prefixes {
            for name in self.reference_names(&format!("{prefix}leeward/*"))? {
                let branch = name.trim_start_matches(prefix.as_str());
                let has_incident_and_stage = branch.split('/').count() == 3;
                if !has_incident_and_stage || branch == PROBE_BRANCH {
                    continue;
                }
                let tip = self.reference_commit(&name)?;

                // Local branches are listed first. A published copy replaces the tip found so far,
                // unless that tip already contains it.
                let is_contained = match tips.get(branch) {
                    Some(earlier_tip) => self.is_ancestor(&tip, earlier_tip)?,
                    None => false,
                };
                if !is_contained {
                    tips.insert(branch.to_owned(), tip);
                }
            }
        }

        Ok(tips.into_iter().collect())
    }

    /// Returns `REMOTE/BRANCH` if only a remote-tracking branch points to `commit`, and otherwise
    /// `branch`.
    pub fn branch_name_at(&self, branch: &str, commit: &Commit) -> anyhow::Result<String> {
        if self.tip(&format!("refs/heads/{branch}"))? != Some(commit.oid()?) {
            for remote in self.remotes()? {
                let name = format!("{remote}/{branch}");
                if self.tip(&format!("refs/remotes/{name}"))? == Some(commit.oid()?) {
                    return Ok(name);
                }
            }
        }
        Ok(branch.to_owned())
    }

    /// Chooses the commit to build on among the local and remote-tracking copies of a branch.
    ///
    /// # Errors
    /// Refuses copies that have diverged, unless leeward can recreate the local commits.
    pub(super) fn branch_heads(&self, branch: &str, base: Oid) -> anyhow::Result<BranchHeads> {
        let local = self.tip(&format!("refs/heads/{branch}"))?;
        let published = self.newest_published_tip(branch, base)?;
        let local_tip = self
            .unmerged_tip(&format!("refs/heads/{branch}"), base)?
            .map(|id| NamedTip {
                name: branch.to_owned(),
                id,
            });
        let unmerged = match (local_tip, published) {
            // Do not bring back commits that a user removed with a force push.
            (Some(local), Some(published))
                if self.has_commits_removed_by_force_push(branch, local.id, published.id)? =>
            {
                Some(published)
            }
            (Some(local), Some(published)) => match self.descendant_tip(&local, &published)? {
                Some(descendant) => Some(descendant),
                // The copies have diverged. If leeward made all the unpublished commits, it can
                // drop them and recreate their changes on top of the published tip.
                None if self.has_only_leeward_commits(
                    local.id,
                    &[published.id, base],
                    incident_from_branch(branch),
                )? =>
                {
                    Some(published)
                }
                None => {
                    return Err(diverged_error(&local, &published)
                        .hint(hints::rename_branch(branch))
                        .into());
                }
            },
            (local, published) => local.or(published),
        };

        Ok(BranchHeads {
            local,
            unmerged: unmerged.map(|tip| tip.id),
        })
    }

    /// Returns the newest unmerged tip of `branch` on any remote. Refuses tips that have diverged.
    fn newest_published_tip(&self, branch: &str, base: Oid) -> anyhow::Result<Option<NamedTip>> {
        let mut newest: Option<NamedTip> = None;
        for remote in self.remotes()? {
            let name = format!("{remote}/{branch}");
            let Some(id) = self.unmerged_tip(&format!("refs/remotes/{name}"), base)? else {
                continue;
            };

            let tip = NamedTip { name, id };
            newest = Some(match newest {
                None => tip,
                Some(other) => self
                    .descendant_tip(&other, &tip)?
                    .ok_or_else(|| diverged_error(&other, &tip))?,
            });
        }
        Ok(newest)
    }

    /// Returns the commit of a reference, unless `base` already contains it.
    fn unmerged_tip(&self, name: &str, base: Oid) -> anyhow::Result<Option<Oid>> {
        let Some(tip) = self.tip(name)? else {
            return Ok(None);
        };
        Ok(if self.history_contains(base, tip)? {
            None
        } else {
            Some(tip)
        })
    }

    /// Returns the tip that contains the other one: `first` if they are equal, `None` if they have
    /// diverged.
    fn descendant_tip(
        &self,
        first: &NamedTip,
        second: &NamedTip,
    ) -> anyhow::Result<Option<NamedTip>> {
        if self.history_contains(first.id, second.id)? {
            return Ok(Some(first.clone()));
        }
        Ok(if self.history_contains(second.id, first.id)? {
            Some(second.clone())
        } else {
            None
        })
    }

    /// Refuses an invalid proposal branch name, or one that conflicts with a branch: Git cannot
    /// have both `a` and `a/b`.
    pub(super) fn refuse_invalid_branch(&self, branch: &str) -> anyhow::Result<()> {
        if !is_proposal_branch(branch)
            || !git2::Reference::is_valid_name(&format!("refs/heads/{branch}"))
        {
            return Err(refused(format!(
                "`{}` is not a branch of leeward",
                branch.escape_debug()
            ))
            .into());
        }

        let parents = branch
            .match_indices('/')
            .map(|(end, _)| format!("refs/heads/{}", &branch[..end]));
        let children = self.reference_names(&format!("refs/heads/{branch}/*"))?;
        for name in parents.chain(children) {
            if self.reference(&name)?.is_some() {
                let other = name.trim_start_matches("refs/heads/");
                let message = format!("branch `{branch}` cannot exist beside branch `{other}`");
                return Err(refused(message).hint(hints::rename_branch(other)).into());
            }
        }

        Ok(())
    }

    /// Refuses a branch that a work tree has checked out or is rebasing. Moving it would leave that
    /// work tree out of sync.
    pub(super) fn refuse_checked_out(&self, branch: &str) -> anyhow::Result<()> {
        let name = format!("refs/heads/{branch}");
        let refers_to_branch = |path: PathBuf| -> anyhow::Result<bool> {
            Ok(read_if_exists(&path)?
                .is_some_and(|text| text.trim_start_matches("ref:").trim() == name))
        };
        for WorkTree {
            git_dir,
            path: work_tree,
        } in self.work_trees()?
        {
            let (state, hint) = if refers_to_branch(git_dir.join("HEAD"))? {
                (
                    "checked out",
                    SuggestedCommand::git("switch").switch("--detach"),
                )
            } else if refers_to_branch(git_dir.join("rebase-merge/head-name"))?
                || refers_to_branch(git_dir.join("rebase-apply/head-name"))?
            {
                (
                    "being rebased",
                    SuggestedCommand::git("rebase").switch("--continue"),
                )
            } else {
                continue;
            };

            let hint = if work_tree.exists() {
                hint.in_repository(&work_tree, None)
            } else {
                SuggestedCommand::git("worktree").operand("prune")
            };
            return Err(refused(format!(
                "branch `{branch}` is {state} in `{}`",
                work_tree.display()
            ))
            .hint(hint)
            .into());
        }

        Ok(())
    }

    pub(super) fn refuse_locked(&self, branch: &str) -> anyhow::Result<()> {
        if self.lock_path(branch).exists() {
            Err(self.locked_error(branch))
        } else {
            Ok(())
        }
    }

    /// Moves the branch to `commit` if it still points to `expected`. `None` expects that the
    /// branch does not exist.
    pub(super) fn move_branch(
        &self,
        branch: &str,
        expected: Option<Oid>,
        commit: Oid,
        reflog_message: &str,
    ) -> anyhow::Result<()> {
        let name = format!("refs/heads/{branch}");
        // libgit2 reads the zero id as "must not exist". Its `force` argument allows replacing the
        // reference, but the old id is compared all the same.
        let old = expected.unwrap_or(Oid::ZERO_SHA1);
        let Err(error) = self
            .raw
            .reference_matching(&name, commit, true, old, reflog_message)
        else {
            return Ok(());
        };

        match error.code() {
            ErrorCode::Locked => Err(self.locked_error(branch)),
            ErrorCode::Modified | ErrorCode::NotFound | ErrorCode::Exists => {
                let failure =
                    external("somebody moved it in the meantime; nothing was overwritten")
                        .hint("run the command again");
                Err(failure).context(BranchContention(branch.to_owned()))
            }
            _ => Err(git_error(error)).with_context(|| format!("failed to move branch `{branch}`")),
        }
    }

    /// Returns the error for a lock file, which belongs to a running process or was left by a
    /// crashed one.
    fn locked_error(&self, branch: &str) -> anyhow::Error {
        let lock = self.lock_path(branch);
        let failure = external(format!(
            "branch `{branch}` is locked by `{}`",
            lock.display()
        ));
        anyhow::Error::new(failure.hint(format!("rm {}", quoted(&lock.to_string_lossy()))))
            .context(BranchContention(branch.to_owned()))
    }

    fn lock_path(&self, branch: &str) -> PathBuf {
        self.raw
            .commondir()
            .join(format!("refs/heads/{branch}.lock"))
    }

    fn reference_commit(&self, name: &str) -> anyhow::Result<Commit> {
        let commit = self
            .raw
            .find_reference(name)
            .and_then(|reference| reference.peel_to_commit());
        Ok(Commit::from_raw(
            &commit
                .map_err(git_error)
                .with_context(|| format!("failed to read `{name}`"))?,
        ))
    }

    /// Returns the commit id of a reference, or `None` if the reference does not exist.
    pub(super) fn tip(&self, name: &str) -> anyhow::Result<Option<Oid>> {
        let Some(reference) = self.reference(name)? else {
            return Ok(None);
        };
        let commit = reference
            .peel_to_commit()
            .map_err(git_error)
            .with_context(|| format!("failed to read `{name}`"))?;
        Ok(Some(commit.id()))
    }

    /// Returns the main work tree, if there is one, and all linked work trees.
    fn work_trees(&self) -> anyhow::Result<Vec<WorkTree>> {
        let common = self.raw.commondir();
        let mut work_trees = Vec::new();
        if let Some(path) = self.raw.workdir() {
            work_trees.push(WorkTree {
                git_dir: common.to_owned(),
                // Collecting the components removes the trailing slash.
                path: path.components().collect(),
            });
        }

        let linked_folder = common.join("worktrees");
        let context = || format!("failed to list `{}`", linked_folder.display());
        let entries = match std::fs::read_dir(&linked_folder) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(work_trees),
            entries => entries.with_context(context)?,
        };

        for entry in entries {
            let git_dir = entry.with_context(context)?.path();
            // The file `gitdir` contains the path `<work tree>/.git`.
            let link = read_if_exists(&git_dir.join("gitdir"))?.unwrap_or_default();
            let work_tree = git_dir.join(link.trim_end()).parent().map(Path::to_owned);
            work_trees.push(WorkTree {
                git_dir,
                path: work_tree.unwrap_or_default(),
            });
        }

        Ok(work_trees)
    }
}

fn read_if_exists(path: &Path) -> anyhow::Result<Option<String>> {
    match std::fs::read_to_string(path) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("failed to read `{}`", path.display())),
    }
}

fn diverged_error(first: &NamedTip, second: &NamedTip) -> Failure {
    refused(format!(
        "`{}` (`{:.7}`) and `{}` (`{:.7}`) have diverged",
        first.name, first.id, second.name, second.id
    ))
}
