//! Restores backups and binlogs into a real MySQL server, and compares the rows that come back with
//! leeward's reports.
//!
//! MySQL, the binlog collector, the recoverer, the operator, Kubernetes, Flux, Gitea and both
//! storages are real. `xtrabackup`, `xbcloud`, the kubelet and Percona's additions to MySQL are
//! stand-ins. A is the original storage, and B is the one that the backups move to.

mod collector;
mod commands;
mod container;
pub(crate) mod drill;
mod environment;
pub(crate) mod expired_binlogs;
pub(crate) mod failover;
pub(crate) mod healthy_logs;
mod history;
mod jobs;
mod kubelet;
pub(crate) mod long;
mod mysql;
pub(crate) mod recoverers;
pub(crate) mod rehearsal;
pub(crate) mod repair;
mod report;
mod workload;
mod xbcloud;
mod xtrabackup;
