//! Further tests of `leeward propose`.

mod binlog_folders;
mod binlog_return;
mod continued;
mod damaged_backup;
mod everyday_edits;
mod failback_rehearsal;
mod other_action;
mod overlay_drift;
mod repair;
mod sites;
mod stored_incident;
mod unread_values;
