//! Tests of the Kubernetes client, `leeward_adapters::kubernetes`, against a fake API server that injects
//! faults.

mod batch_reads;
mod broken_responses;
mod connection;
mod dry_runs;
mod error_statuses;
mod fixtures;
mod kubeconfig_lookup;
mod lists;
mod logs;
mod reads;
mod redaction;
mod writes_and_watches;
