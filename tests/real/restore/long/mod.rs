//! The restore scenarios that CI leaves out.

pub(crate) mod buffer;
pub(crate) mod damage;
pub(crate) mod expired_binlogs;
pub(crate) mod planned_move;
pub(crate) mod recoverers;
pub(crate) mod restore_points;
pub(crate) mod stale_cache;
pub(super) mod two_sites;
