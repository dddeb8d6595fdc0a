//! Tests of `leeward propose`.

mod bad_disk;
mod cleanup;
mod continued;
mod everyday_edits;
mod hostile;
mod main_job;
mod overlay_drift;
pub(crate) mod planned_move;
pub(crate) mod push;
mod released;
pub(crate) mod resume;
mod sites;
