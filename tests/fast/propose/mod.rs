//! Tests of `leeward propose`.

mod bad_disk;
mod cleanup;
mod failback;
mod failed_target;
mod foreign_content;
mod harm;
mod planned_move;
pub(crate) mod push;
mod resume;
mod resume_live;
mod site_checks;
