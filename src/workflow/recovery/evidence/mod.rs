//! Evidence that backups succeed on a storage, from saved verdicts, live Backup objects and the
//! buckets themselves.

mod binlog_location;
pub(super) mod collect;
pub(super) mod destination;
pub(super) mod failed_storages;
pub(super) mod leftovers;
pub(super) mod live_backups;
mod new_endpoint;
mod overlay_history;
pub(super) mod provenance;
pub(super) mod repair;
pub(super) mod site;
pub(super) mod storage_reader;
