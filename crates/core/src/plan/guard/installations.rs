//! Warns if a merge reaches more, or fewer, installations of a root than the user may expect.
//!
//! An installation is one Flux or Argo CD object, the owner, that applies a root to an API server.

use std::collections::BTreeSet;

use crate::discovery::Installation;
use crate::model::finding::{Finding, ids};
use crate::plan::{ClusterInstance, describe_instances};

/// Warns that a change reaches several instances of a cluster.
pub fn warn_shared_root(instances: &[ClusterInstance]) -> Finding {
    let message = format!(
        "the change affects the clusters of {}",
        describe_instances(instances)
    );
    Finding::warn(ids::ROOT_SHARED, message)
}

/// Warns about each owner that follows another revision than the base.
pub fn check_revisions(
    installations: &[Installation],
    base_branch: Option<&str>,
    is_default_branch: Option<bool>,
) -> Vec<Finding> {
    let base = base_branch.map_or_else(|| "the base".to_owned(), |branch| format!("`{branch}`"));
    // One owner can have several installations, and gets only one warning.
    let mut messages = BTreeSet::new();
    for Installation {
        owner, revision, ..
    } in installations
    {
        let Some(revision) = revision else { continue };
        if revision.differs_from(base_branch, is_default_branch) {
            let followed = revision.describe();
            messages.insert(format!(
                "`{}` follows {followed} according to Git: a merge into {base} changes nothing there until that revision has it",
                owner.display_name
            ));
        }
    }

    let hint = "name the deployed branch with --base, or promote the merge to the deployed revision; \
        a GitRepository without `ref` follows `master`";
    messages
        .into_iter()
        .map(|message| Finding::warn(ids::OWNER_FOLLOWS_OTHER, message).hint(hint))
        .collect()
}
