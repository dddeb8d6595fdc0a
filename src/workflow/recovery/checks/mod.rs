//! Checks beyond the plan of a single cluster: other roots, other sites, and later changes to the
//! repository.

pub(super) mod assumptions;
pub(super) mod branch;
pub(super) mod charts;
pub(super) mod installations;
pub(super) mod left_behind;
pub(super) mod neighbours;
pub(super) mod nested_roots;
