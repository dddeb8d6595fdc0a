//! The decisions of `leeward check`: whether a cluster can be restored now, and whether it could
//! fail over now.
//!
//! The planner, the diagnosis of probes and the verification of backups keep their own rules. This
//! module converts their results into [`CheckResult`]s, and adds the rules for the age of a backup
//! and for expiry dates. `advance` applies the same rules through `health`, `silence` and `target_choice`.

mod access;
mod drill;
mod evidence;
mod expiration;
mod expiring_keys;
mod expiry;
mod failover;
mod health;
mod new_key;
mod restore;
mod restore_rehearsal;
mod result;
mod schedule;
mod shared_folders;
mod silence;
mod source;
mod storage_class;
mod target;
mod target_choice;
mod versions;
mod warnings;

pub use access::{check_access, check_write};
pub use drill::{DrillAssessment, DrillStanding, SiteDrills};
pub use evidence::WaivedReads;
pub(crate) use evidence::require_evidence;
pub use expiration::ExpirationFacts;
pub use expiring_keys::warn_expiring_keys;
pub use expiry::{
    KeyExpiry, check_certificate, check_forge_token, check_key_expiry, check_site_token,
};
pub use failover::{
    OutageRehearsal, ProvenRecovery, RehearsalError, check_controller, check_missing_target,
    check_target_choice,
};
pub use health::Health;
pub use new_key::{KeyRehearsal, has_key_settings};
pub use restore::{
    RestoreFacts, check_other_instances, check_past_restores, check_paused_binlogs, check_uploads,
};
pub use restore_rehearsal::{RestoreRehearsal, judge_spelling};
pub(crate) use result::Question;
pub use result::{CheckKind, CheckResult, Readiness};
pub(crate) use schedule::{NextRun, ScheduleHistory, check_any_schedule};
pub use schedule::{check_backup_age, check_schedules, missing_schedule};
pub(crate) use shared_folders::FolderUser;
pub use shared_folders::{FolderConflicts, SharedFolders};
pub use silence::{ExpectedActivity, UploadSample, Uploads};
pub use source::{check_source, warn_assumed_source};
pub use storage_class::check_storage_class;
pub(crate) use storage_class::find_storage_class;
pub use target::{
    accepted_new_key, discount_service_probe, judge_target, judge_volume_target, unchecked_target,
    untested_target, worst_target_result,
};
pub(crate) use target_choice::{TargetCandidate, keep_better_targets};
pub use target_choice::{TargetObstacle, choose_target};
pub use versions::{judge_versions, require_known_operator};
pub use warnings::{
    warn_ambiguous_target, warn_damaged_backups, warn_drift, warn_excluded_from_flux,
    warn_failing_backups, warn_missing_zone_files, warn_target_on_own_server,
};
