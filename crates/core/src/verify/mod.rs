//! The checks of `leeward verify`, which follow a change from its merge to a backup on the new storage.
//!
//! This module does no I/O and reads no clock. The caller supplies the state of Git, Kubernetes and S3, and each check
//! turns it into a [`Check`]. A failed read makes a check inconclusive; it never counts as a pass or a failure.
//!
//! Start with [`CheckName`], which lists the checks in order. Each has a module of its own.

mod applied;
mod argo;
mod backup;
mod binlog_coverage;
mod collector;
mod controller_lookup;
mod desired_cluster;
mod expected_change;
mod flux;
mod intended;
mod location;
mod lock;
mod merged;
mod missing_change;
mod object_status;
mod objects;
mod observed;
mod pod_health;
mod proof;
mod restore_selection;
mod revert_effects;
mod revision;
mod secret;
mod stage_gate;
mod test_backup;
mod verdict;

pub use applied::{Applier, applied};
pub use argo::Argo;
pub use backup::{FailingPod, Followed, Pods, backup, progress};
pub use binlog_coverage::{binlog_key_prefix, check_binlog_coverage};
pub use collector::{Collector, Ill, Newest, STAYS, Wanted, collector, has_answer};
pub use controller_lookup::{find_controller, flux_source_ids, is_controller_object};
pub use desired_cluster::DesiredCluster;
pub use expected_change::ExpectedChange;
pub use flux::Flux;
pub use intended::{Intended, Known, Missing, intended};
pub use location::{Destination, elsewhere, place};
pub use lock::{Holder, Lock, lock};
pub use merged::{Merged, MergedState, merged};
pub use missing_change::missing;
pub use objects::{Count, Objects, objects, size};
pub use observed::{Operated, observed};
pub use pod_health::{PodHealth, explain_crash};
pub use proof::Proof;
pub use restore_selection::select_restores;
pub use revert_effects::undone;
pub use revision::{Carries, commit_id};
pub use secret::{KEYS, SecretSeen, SecretState, secret};
pub use stage_gate::{MissingCheck, missing_for_resume};
pub use test_backup::{Attempt, Choice, Making};
pub use verdict::{Check, CheckName, Outcome, Verdict};
