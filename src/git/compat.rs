//! Keeps programs compiling that were written against an earlier release.

use anyhow::Context as _;

use super::open::Repository;

impl Repository {
    /// Fast-forwards the checked-out branch and the work tree to `branch`, which must descend from
    /// it.
    pub fn fast_forward(&self, branch: &str) -> anyhow::Result<()> {
        let context = || format!("failed to merge `{branch}`");
        let tip = self
            .raw
            .find_branch(branch, git2::BranchType::Local)
            .and_then(|tip| tip.into_reference().peel_to_commit());
        let tip = tip.with_context(context)?;
        self.raw
            .checkout_tree(tip.as_object(), None)
            .with_context(context)?;
        let mut head = self.raw.head().with_context(context)?;
        head.set_target(tip.id(), "merge: fast-forward")
            .with_context(context)?;

        Ok(())
    }
}
