//! Tests of `leeward diagnose`, which finds the cause of failing backups from logs, storage probes
//! and cluster objects.

mod corpus;
mod healthy_logs;
mod live;
mod logs;
mod peers;
mod probe;
mod storages;
mod verbose;
