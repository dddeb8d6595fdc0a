//! The names of leeward's branches, which have the form `leeward/<incident>/<stage>`.

/// The branch for test pushes. Its name has the form of a proposal branch, so that the forge
/// applies the same branch rules. It cannot collide with a real proposal, because no incident can
/// have so long an id. The name is fixed, because a forge may forbid deleting a branch that has a
/// rule, and later probes can then reuse the branch.
pub const PROBE_BRANCH: &str = "leeward/write-probe-of-branch-rules/protect";

pub(super) fn is_proposal_branch(branch: &str) -> bool {
    branch.starts_with("leeward/")
}

/// Returns the incident of a branch `leeward/<incident>/<stage>`.
pub(super) fn incident_from_branch(branch: &str) -> &str {
    branch.split('/').nth(1).unwrap_or_default()
}
