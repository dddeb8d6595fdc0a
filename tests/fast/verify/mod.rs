//! Tests of `leeward verify`, which checks that a proposed recovery was merged, was applied and
//! produces backups.
//!
//! The tests simulate Flux, Argo CD and the operator on a fake API server. `tests/real` uses the
//! real programs.

mod applied;
mod backup_files;
mod backup_validity;
mod binlogs;
mod faults;
mod invalid_input;
mod merged;
mod test_backup;
