//! The room of verification: what was read of Git, controller, operator and storage → a verdict, check by check.
//! Comes last in the flow. Must know no git, cluster, network or clock, and must never take a read that failed for an
//! answer: each check passed, failed, still waits, or cannot be told for want of a right that it names.
//!
//! In reading order: `verdict` what checks say and add up to, and `enough` what lets the next stage follow · `merged` with `effect` · `undone` · `applied` with `flux`, `argo`, `revision` ·
//! `intended` · `observed` · `secret` · `lock` · `collector` · `backup`, which one it is `attempt`, and
//! whether it counts `proof` · `place` · `objects`; `said` the words of others.

mod applied;
mod argo;
mod attempt;
mod backup;
mod binlog_coverage;
mod collector;
mod controller_lookup;
mod desired_cluster;
mod effect;
mod enough;
mod expected_change;
mod flux;
mod intended;
mod lock;
mod merged;
mod objects;
mod observed;
mod place;
mod pod_health;
mod proof;
mod restore_selection;
mod revision;
mod said;
mod secret;
mod undone;
mod verdict;

pub use applied::{Applier, applied};
pub use argo::Argo;
pub use attempt::{Attempt, Choice, Making};
pub use backup::{FailingPod, Followed, Pods, backup, progress};
pub use binlog_coverage::{binlog_key_prefix, check_binlog_coverage};
pub use collector::{Collector, Ill, Newest, STAYS, Wanted, collector, has_answer};
pub use controller_lookup::{find_controller, flux_source_ids, is_controller_object};
pub use desired_cluster::DesiredCluster;
pub use effect::missing;
pub use enough::{MissingCheck, missing_for_resume};
pub use expected_change::ExpectedChange;
pub use flux::Flux;
pub use intended::{Intended, Known, Missing, intended};
pub use lock::{Holder, Lock, lock};
pub use merged::{Merged, MergedState, merged};
pub use objects::{Count, Objects, objects, size};
pub use observed::{Operated, observed};
pub use place::{Destination, elsewhere, place};
pub use pod_health::{PodHealth, explain_crash};
pub use proof::Proof;
pub use restore_selection::select_restores;
pub use revision::{Carries, commit_id};
pub use secret::{KEYS, SecretSeen, SecretState, secret};
pub use undone::undone;
pub use verdict::{Check, CheckName, Outcome, Verdict};
