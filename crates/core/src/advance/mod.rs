//! The decisions of `leeward advance`, which takes the next safe step for every cluster.
//!
//! [`crate::lifecycle`] defines the order of the stages. `controller` decides for all clusters of a
//! run, with these rules:
//!
//! - `rescue` decides whether a diagnosis justifies a pull request.
//! - `refused_key` tells a key that is still refused from one that was replaced.
//! - `stage` judges a merged stage by the checks of `verify`.
//! - `failback` decides whether the original storage is stable again.
//! - `hung_backups` finds a Backup that takes far too long.
//! - `test_backups` limits the test backups.
//! - `batch` keeps the clusters of an incident in one pull request.
//!
//! No decision depends on an earlier run, except through Git, the forge and the cluster.

mod batch;
pub mod controller;
mod failback;
mod hung_backups;
pub(crate) mod refused_key;
mod rescue;
mod stage;

mod test_backups;
#[cfg(test)]
mod tests;

pub(crate) use batch::should_wait_for_others;
pub(crate) use failback::{DEFAULT_STABLE_PERIOD, FailbackStep, OriginalStorage};
pub use refused_key::KeyState;
pub use rescue::buffer_flags;
pub(crate) use rescue::{Rescue, RescueEvidence};
pub(crate) use stage::{MergedStage, StageStep};
pub(crate) use test_backups::Attempts;

pub use crate::model::progress::{AdvanceState, Progress, Protection, ProtectionState, Reason};
pub use crate::model::symptoms::{MAX_ROLLOUT_TIME, has_symptoms};
