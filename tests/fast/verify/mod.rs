//! Tests of `leeward verify`, which checks that a proposed recovery was merged, was applied and
//! produces backups.
//!
//! The tests simulate Flux, Argo CD and the operator on a fake API server. `tests/real` uses the
//! real programs.

mod after_buffer;
mod all_clusters;
mod applied;
mod backup_files;
mod backup_validity;
mod binlogs;
mod collector;
mod faults;
mod fetch;
mod helpers;
mod invalid_input;
mod lock;
mod merged;
mod operator;
mod output_files;
mod rbac;
mod reconcile;
mod restore_manifests;
mod saved_verdict;
mod site_variables;
mod sites;
mod stored_incident;
mod test_backup;
