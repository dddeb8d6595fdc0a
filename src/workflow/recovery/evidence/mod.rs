//! Evidence that backups succeed on a storage, from saved verdicts and live Backup objects.

pub(super) mod bounds;
pub(super) mod collect;
pub(super) mod failed_storages;
pub(super) mod live_backups;
mod requirement;
