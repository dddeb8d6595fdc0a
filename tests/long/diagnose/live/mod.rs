//! Further tests of `diagnose` with a kubeconfig.

mod findings;
mod partial_evidence;
mod probes;
mod saved_evidence;
mod stored_backups;
mod waiting;
mod worked_before;
