//! Probes the storages of many clusters, and waits for each server that hangs only once.

mod clock;
mod destination;
mod prober;
mod schedule;
mod storage_classes;

pub(crate) use clock::RunClock;
pub(crate) use destination::DestinationTest;
pub(crate) use prober::{ProbedStorage, Prober, SECRET_ACCESS_HINT, report_unsent_probe};
pub(crate) use schedule::{map_by_server, partition_by_server};
pub(crate) use storage_classes::list_storage_classes;
