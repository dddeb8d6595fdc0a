//! Tests of `leeward propose`.

mod bad_disk;
mod binlog_folders;
mod binlog_return;
mod cleanup;
mod continued;
mod damaged_backup;
mod everyday_edits;
mod failback;
mod failback_rehearsal;
mod failed_target;
mod foreign_content;
mod overlay_drift;
mod planned_move;
pub(crate) mod push;
mod repair;
mod resume;
mod resume_live;
mod site_checks;
mod sites;
mod stored_incident;
mod unread_values;
