//! Checks a recovery again before it is committed or pushed, because the repository may have
//! changed since planning.
//!
//! To "prove" files is to build them and compare the result with the plan.

use leeward_adapters::git::{Commit, Repository};
use leeward_core::failure::refused;
use leeward_core::plan::ClusterPlan;
use leeward_core::suggestion::SuggestedCommand;
use leeward_kustomize::files::Files;

use crate::workflow::recovery::Recovery;
use crate::workflow::recovery::overlay::proof::prove_plans;
use crate::workflow::recovery::plain_folder::build_branch_roots;
use crate::workflow::recovery::plans_by_root::group_by_root;
use crate::workflow::recovery::request::RecoveryRequest;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BranchHead {
    branch: String,
    commit_id: String,
}

/// Returns the head of each of leeward's branches.
pub(crate) fn list_branch_heads(repository: &Repository) -> anyhow::Result<Vec<BranchHead>> {
    Ok(repository
        .leeward_branches()?
        .into_iter()
        .map(|(branch, commit)| BranchHead {
            branch,
            commit_id: commit.id,
        })
        .collect())
}

/// Whether a branch may change objects in ways that the plan does not ask for.
#[derive(Clone, Copy)]
enum UnrelatedChanges {
    Allowed,
    Refused,
}

impl Recovery {
    /// Returns whether the base and leeward's branches are unchanged since planning.
    pub(crate) fn is_current(
        &self,
        repository: &Repository,
        request: &RecoveryRequest,
    ) -> anyhow::Result<bool> {
        let base = repository.base(request.repository.base.as_deref())?;
        Ok(base.commit.id == self.base.commit.id
            && list_branch_heads(repository)? == self.branch_heads)
    }

    /// Checks `files`, the tree of a new commit on the existing branch at `tip`. That tree also has
    /// the other commits of the branch, which the plan did not see.
    ///
    /// # Errors
    /// Refuses a tree that does not match the plan, or that changes anything else.
    pub(crate) fn prove_new_commit(
        &self,
        files: &dyn Files,
        tip: &Commit,
        request: &RecoveryRequest,
    ) -> anyhow::Result<()> {
        self.prove_files(files, tip, UnrelatedChanges::Refused)?;
        self.neighbours
            .check_unchanged(files, &self.plan, request, &self.builder)
    }

    /// Checks `files`, the merge result of a branch that needs no new commit but that people have
    /// edited.
    ///
    /// # Errors
    /// Refuses if their edits change the planned settings.
    pub(crate) fn prove_edited_branch(
        &self,
        files: &dyn Files,
        tip: &Commit,
    ) -> anyhow::Result<()> {
        self.prove_files(files, tip, UnrelatedChanges::Allowed)
    }

    fn prove_files(
        &self,
        files: &dyn Files,
        tip: &Commit,
        unrelated_changes: UnrelatedChanges,
    ) -> anyhow::Result<()> {
        let plans_by_root = group_by_root(&self.plan);
        let roots = self.roots.iter().map(|(root, _)| root);
        let builds = build_branch_roots(files, roots, &self.remote_urls, &self.builder)?;
        for ((root, before), after) in self.roots.iter().zip(builds) {
            let plans: Vec<&ClusterPlan> = plans_by_root[&root.path]
                .iter()
                .map(|(_, plan)| *plan)
                .collect();
            let after = after.with_flux_changes(root);
            // The proof checks the planned settings, and that nothing else differs from the
            // baseline. With the build itself as the baseline, only the first check can fail.
            let baseline = match unrelated_changes {
                UnrelatedChanges::Allowed => &after,
                UnrelatedChanges::Refused => before,
            };

            prove_plans(&plans, baseline, &after).map_err(|mismatch| {
                let message = format!(
                    "with the other commits on the branch, `{}` differs from the plan at `{}`",
                    mismatch.object_name, mismatch.path
                );
                let range = format!("{}..{}", self.base.commit.short_id(), tip.short_id());
                refused(message).hint(SuggestedCommand::git("log").operand(range))
            })?;
        }

        Ok(())
    }
}
