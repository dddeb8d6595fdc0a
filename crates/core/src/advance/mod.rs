//! The decisions of `leeward advance`, which takes the next safe step for every cluster.
//!
//! [`crate::lifecycle`] defines the order of the stages. The controller decides for all clusters of a
//! run, with these rules:
//!
//! - `symptoms` selects the clusters that need a diagnosis.
//! - `rescue` decides whether a diagnosis justifies a pull request.
//! - `refused_key` tells a key that is still refused from one that was replaced.
//! - `stage` judges a merged stage by the checks of `verify`.
//! - `failback` decides whether the original storage is stable again.
//! - `test_backups` limits the test backups.
//! - `batch` keeps the clusters of an incident in one pull request.
//!
//! No decision depends on an earlier run, except through Git, the forge and the cluster.

mod batch;
mod compat;
mod failback;
mod progress;
pub(crate) mod refused_key;
mod rescue;
mod stage;
pub(crate) mod symptoms;
mod test_backups;
#[cfg(test)]
mod tests;

pub use batch::should_wait_for_others;
pub use compat::{KeyTest, Outage, SiteLocation, has_failed_last_backup, needs_collector_restart};
pub use failback::{DEFAULT_STABLE_PERIOD, FailbackStep, OriginalStorage};
pub use progress::{AdvanceState, Progress, Reason};
pub use refused_key::KeyState;
pub use rescue::buffer_flags;
pub use rescue::{Rescue, RescueEvidence};
pub use stage::MAX_ROLLOUT_TIME;
pub use stage::{MergedStage, StageStep};
pub use symptoms::has_symptoms;
pub(crate) use symptoms::is_stuck;
pub(crate) use test_backups::Attempts;
