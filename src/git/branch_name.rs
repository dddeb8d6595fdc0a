//! The names of leeward's branches, which have the form `leeward/<incident>/<stage>`.

/// Has the form of a proposal, so that the same rules apply, but no incident can have so long an
/// id. The name is fixed, because a forge may forbid deleting a branch that has a rule.
pub(crate) const PROBE_BRANCH: &str = "leeward/write-probe-of-branch-rules/protect";

pub(super) fn is_proposal_branch(branch: &str) -> bool {
    branch.starts_with("leeward/")
}

/// Returns the incident of a branch `leeward/<incident>/<stage>`.
pub(super) fn incident_from_branch(branch: &str) -> &str {
    branch.split('/').nth(1).unwrap_or_default()
}
