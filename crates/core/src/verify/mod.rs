//! The checks of `leeward verify`, which follow a change from its merge to a backup on the new
//! storage.
//!
//! This module does no I/O and reads no clock. The caller supplies the state of Git, Kubernetes and
//! S3, and each check turns it into a [`Check`]. A failed read makes a check inconclusive; it never
//! counts as a pass or a failure.
//!
//! Start with [`CheckName`], which lists the checks in order. Each has a module of its own.

mod applied;
mod argo;
mod backup;
mod binlogs;
pub(crate) mod claim;
mod collector;
mod collector_settings;
mod controller_lookup;
mod dependency;
mod desired_cluster;
mod expected_change;
mod flux;
mod helm;
mod intended;
mod live_settings;
mod location;
mod lock;
mod merged;
mod missing_change;
mod object_status;
mod objects;
mod observed;
mod overlay_effect;
mod patch_reach;
mod pod_health;
mod proof;
mod remote_controller;
mod renamed_cluster;
mod requirement;
mod restore_selection;
mod revert_effects;
mod revert_end;
mod revert_warnings;
mod revision;
mod secret;
mod stage_gate;
mod test_backup;
mod verdict;

pub use applied::{ControllerState, check_applied};
pub use argo::ArgoApplication;
pub use backup::{BackupPods, FailingPod, FollowedBackup, check_backup, describe_progress};
pub use binlogs::check_binlogs;
pub use claim::{OverlayHistory, VerdictClaim};
pub use collector::{
    CollectorDeployment, CollectorFailure, CollectorPod, ExpectedCollector, MIN_COLLECTOR_UPTIME,
    check_collector, has_reached_storage,
};
pub use collector_settings::check_collector_settings;
pub use controller_lookup::{find_controller, flux_source_ids, is_controller_object};
pub use dependency::{check_dependencies, warn_stopped_controller};
pub use desired_cluster::DesiredCluster;
pub use expected_change::ExpectedChange;
pub use flux::FluxKustomization;
pub use helm::ReleaseRollout;
pub use intended::{ApplyStatus, SpecComparison, check_intended};
pub(crate) use intended::{DriftedField, UnpredictableField};
pub use location::check_location;
pub use lock::{BackupLock, LockHolder, check_lock};
pub use merged::{MergedState, ProposalMerge, check_merged};
pub use missing_change::find_missing_change;
pub use objects::check_objects;
pub use observed::{ObservedCheckInput, UnfinishedRestore, check_observed};
pub use overlay_effect::check_overlay_effect;
pub use patch_reach::{Writers, check_shared_location, check_values_text};
pub use pod_health::{PodHealth, explain_crash};
pub use proof::ProofCriteria;
pub use remote_controller::RemoteRollout;
pub use renamed_cluster::check_renamed_cluster;
pub use requirement::{BackupRequirement, check_without_api_server};
pub use restore_selection::{RestoreCandidate, select_restores};
pub use revert_effects::describe_revert_effects;
pub use revert_end::RemovedIncident;
pub use revert_warnings::{HarmfulRevert, revert_warnings};
pub use revision::ContainsChange;
pub(crate) use secret::REQUIRED_SECRET_KEYS;
pub use secret::{ObservedSecret, SecretState, check_secrets};
pub(crate) use stage_gate::{BlockingCheck, find_blocking_check, must_pass};
pub use test_backup::{BackupChoice, BackupCreation, TestBackup};
pub use verdict::{Check, CheckName, Outcome, Verdict};

pub use crate::model::backup_destination::BackupDestination;
