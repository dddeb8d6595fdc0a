//! Tests of `diagnose` with a kubeconfig, which reads its evidence from the Kubernetes API.

mod causes;
mod findings;
mod health;
mod helpers;
mod partial_evidence;
mod probes;
mod saved_evidence;
mod stored_backups;
mod waiting;
mod worked_before;
