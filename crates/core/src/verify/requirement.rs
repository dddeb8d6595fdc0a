//! Decides whether a verdict (a saved report of `verify`) or a live Backup proves that a full
//! backup succeeded on a storage.
//!
//! Point-in-time recovery stays off until there is such a proof. A verdict counts only if it
//! matches the incident, the cluster, the storage and the current version of the overlay (the
//! incident's patch), and if the required checks of `verify` passed.
//!
//! Each `find_*` function returns the reason for a rejection as the end of a sentence.

use jiff::{SignedDuration, Timestamp};

use super::claim::{CheckedBackup, OverlayHistory, VerdictClaim};
use super::location::saved_location_mismatch;
use super::{BackupDestination, ProofCriteria};
use crate::lifecycle::has_resume_stage;
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::duration::format_duration;
use crate::model::incident::{Action, FoundIncident, Incident, Stage};
use crate::model::observed::BackupObject;
use crate::plan::{BackupProof, failback_proof_storages};
use crate::redact::sanitize_line;

/// The tolerated difference between this clock and that of the machine that wrote a verdict.
const MAX_CLOCK_SKEW: SignedDuration = SignedDuration::from_mins(5);

/// The backup that a cluster needs before it can enter a stage.
pub struct BackupRequirement<'a> {
    /// The stage that needs the proof.
    pub stage: Stage,
    /// The incident as the base has it.
    pub merged_incident: &'a FoundIncident,
    /// For a failback, the cluster's later incidents. `verify` reports on the latest one, even for
    /// a backup on the original storage.
    pub later_incidents: Vec<&'a FoundIncident>,
    /// The cluster as the base has it.
    pub cluster: &'a Cluster,
    /// When the incident's current storages reached the base.
    pub merged_at: Option<Timestamp>,
    /// The digest of the overlay's settings that decide where backups go.
    pub change_digest: String,
    pub now: Timestamp,
}

impl BackupRequirement<'_> {
    /// Checks the cluster's verdict. If `confirmed_backup` is given, the verdict has to be about
    /// that Backup. `read_history` is called only if the result depends on it.
    pub fn check_verdict(
        &self,
        verdicts: &[VerdictClaim<'_>],
        confirmed_backup: Option<&str>,
        read_history: impl FnOnce(&VerdictClaim<'_>, &FoundIncident) -> anyhow::Result<OverlayHistory>,
    ) -> anyhow::Result<BackupProof> {
        let recorded_cluster = &self.incident().cluster;
        let is_for_cluster = |verdict: &&VerdictClaim<'_>| {
            let cluster = verdict.cluster;
            cluster.root == recorded_cluster.root
                && cluster.name == recorded_cluster.name
                && cluster.namespace == self.namespace()
        };

        let Some(verdict) = verdicts.iter().find(is_for_cluster) else {
            return Ok(refuted(format!(
                "no verdict is for `{}`",
                recorded_cluster.to_selector()
            )));
        };

        let reject = |reason: String| refuted(format!("verdict `{}` {reason}", verdict.file));
        if let Some(reason) = self
            .find_identity_mismatch(verdict)
            .or_else(|| verdict.find_check_problem())
        {
            return Ok(reject(reason));
        }

        let Some(backup) = verdict.backup.filter(|backup| backup.state == "Succeeded") else {
            return Ok(reject("names no successful Backup".to_owned()));
        };

        if let Some(other) = confirmed_backup.filter(|name| *name != backup.name) {
            return Ok(reject(format!(
                "is for Backup `{}`, not for `{other}`",
                backup.name
            )));
        }

        if let Some(reason) = self.find_location_mismatch(backup) {
            return Ok(reject(format!(
                "is for Backup `{}`, which {reason}",
                backup.name
            )));
        }

        // If the verdict does not say when the backup ended, assume that it is as old as the change
        // that it tests.
        let age_problem = self
            .find_age_problem(backup.completed_at().or(self.merged_at))
            .map(|reason| format!("is for Backup `{}`, which {reason}", backup.name));
        let history = read_history(verdict, self.verified_overlay(verdict))?;
        Ok(match history.find_mismatch().or(age_problem) {
            Some(reason) => reject(reason),
            None => BackupProof::Verdict {
                backup: backup.name.clone(),
                storage: backup.storage.clone(),
                at: verdict.read_at.to_owned(),
            },
        })
    }

    /// Returns the overlay that `verdict` has to match.
    fn verified_overlay(&self, verdict: &VerdictClaim<'_>) -> &FoundIncident {
        let mut later = self.later_incidents.iter().copied();
        later
            .find(|overlay| overlay.incident.id == verdict.incident)
            .unwrap_or(self.merged_incident)
    }

    /// Rejects a verdict for another incident or stage, or with an impossible date.
    fn find_identity_mismatch(&self, verdict: &VerdictClaim<'_>) -> Option<String> {
        let incident = &self.verified_overlay(verdict).incident;
        if verdict.incident != incident.id || verdict.opened_at != incident.opened_at {
            let id = sanitize_line(verdict.incident);
            let opened_at = sanitize_line(verdict.opened_at);
            let expected = format!("`{}` ({})", incident.id, incident.opened_at);
            return Some(format!(
                "is for incident `{id}` ({opened_at}), not for {expected}"
            ));
        }

        if self.stage == Stage::Resume && verdict.stage != Stage::Protect {
            return Some(format!(
                "is for stage {}, not for protect",
                verdict.stage.as_str()
            ));
        }

        let Ok(verified_at) = verdict.read_at.parse::<Timestamp>() else {
            return Some("has no valid date".to_owned());
        };
        if verified_at > self.now.saturating_add(MAX_CLOCK_SKEW).unwrap_or(self.now) {
            return Some(format!("is dated {verified_at}, which is in the future"));
        }

        let opened_at: Timestamp = incident.opening_time()?;
        let earliest = opened_at
            .saturating_sub(MAX_CLOCK_SKEW)
            .unwrap_or(opened_at);
        if verified_at < earliest {
            return Some(format!(
                "is dated {verified_at}, before the incident was opened ({opened_at})"
            ));
        }
        None
    }

    /// Checks the Backup called `confirmed_backup`, or else the newest valid one.
    pub fn check_backups(
        &self,
        backups: &[BackupObject],
        confirmed_backup: Option<&str>,
    ) -> BackupProof {
        let accepted_storages = self.accepted_storages();
        let criteria = ProofCriteria {
            incident: &self.incident().id,
            cluster: &self.cluster.id.name,
            storages: &accepted_storages,
            merged_at: self.merged_at,
            change_digest: &self.change_digest,
            spec: &self.cluster.backup,
            settings: self.incident().settings_in_use(),
        };

        // A failback also accepts a backup on a volume. The planner then keeps the binlogs where
        // they are.
        let rejection_reason = |backup: &BackupObject| {
            let is_on_volume = self.stage == Stage::Failback && criteria.is_met_on_volume(backup);
            criteria.rejection_reason(backup).filter(|_| !is_on_volume)
        };
        let accept = |backup: &BackupObject| BackupProof::Seen {
            backup: backup.meta.name.clone(),
            storage: backup.storage.clone(),
        };
        if let Some(name) = confirmed_backup {
            let Some(backup) = backups.iter().find(|backup| backup.meta.name == name) else {
                return refuted(format!(
                    "the cluster has no Backup `{name}` for `{}`",
                    self.cluster.id.name
                ));
            };

            return match rejection_reason(backup)
                .or_else(|| self.find_age_problem(backup.meta.created_at))
            {
                Some(reason) => refuted(format!("Backup `{name}` does not count: it {reason}")),
                None => accept(backup),
            };
        }

        let valid_backups = backups
            .iter()
            .filter(|backup| rejection_reason(backup).is_none());
        let newest =
            valid_backups.max_by_key(|&backup| (backup.meta.created_at, &backup.meta.name));
        if let Some(backup) = newest {
            return match self.find_age_problem(backup.meta.created_at) {
                Some(reason) => refuted(format!("the newest backup there {reason}")),
                None => accept(backup),
            };
        }

        let since = self.merged_at.map_or_else(
            || self.incident().opened_at.clone(),
            |since| since.to_string(),
        );
        let storage_list = accepted_storages.join("`, `");
        refuted(format!(
            "no Backup succeeded on `{storage_list}` since the change was merged at {since}"
        ))
    }

    /// Rejects a Backup outside the expected location. One on a volume counts only for a failback,
    /// because it does not show that binlogs can be stored.
    fn find_location_mismatch(&self, backup: &CheckedBackup) -> Option<String> {
        let CheckedBackup {
            storage,
            destination,
            ..
        } = backup;
        let accepted_storages = self.accepted_storages();

        if !accepted_storages.contains(storage) {
            return Some(format!(
                "is on `{}`, not on `{}`",
                sanitize_line(storage),
                accepted_storages.join("`, `")
            ));
        }

        let storage = self.cluster.backup.storages.get(storage);
        if self.stage == Stage::Failback
            && storage.is_some_and(|storage| storage.is_own_volume(destination))
        {
            return None;
        }

        // Git has no location to compare with, but `verify` has used that of the live cluster.
        if storage.is_some_and(|storage| self.cluster.is_location_unknown(storage))
            && BackupDestination::parse(destination).is_some()
        {
            return None;
        }

        let s3_storage = storage.filter(|storage| Storage::kind(storage) == "s3");
        if let Some(s3_storage) = s3_storage
            && destination.starts_with("s3://")
        {
            return saved_location_mismatch(destination, s3_storage)
                .map(|reason| sanitize_line(&reason));
        }

        let destination = sanitize_line(destination);
        Some(format!(
            "is at `{destination}`: only a backup on S3 proves a storage for binlogs"
        ))
    }

    /// Rejects a backup that is too old for a planned move.
    ///
    /// The new storage starts with the binlogs that the nodes still have. A restore silently skips
    /// any gap between the backup and those binlogs (docs/internals/operator.md 12.4). The backup
    /// may be at most half as old as the binlog expiry, which leaves the other half for review and
    /// merge.
    fn find_age_problem(&self, taken_at: Option<Timestamp>) -> Option<String> {
        let redirects_binlogs =
            self.incident().action == Action::Move && self.incident().redirects_binlogs();
        if !redirects_binlogs {
            return None;
        }

        let expiry_seconds = self.cluster.binlog_expiry.seconds?;
        let age = self.now.duration_since(taken_at?).as_secs();
        let expiry_seconds = expiry_seconds.cast_signed();

        (age > expiry_seconds / 2).then(|| {
            format!(
                "is {} old, and the nodes purge binlogs after {}",
                format_duration(age),
                format_duration(expiry_seconds)
            )
        })
    }

    /// Returns the storages on which a backup counts as proof.
    fn accepted_storages(&self) -> Vec<String> {
        if self.stage == Stage::Failback {
            return failback_proof_storages(self.incident(), &self.cluster.backup);
        }
        self.incident().destination_storages()
    }

    fn incident(&self) -> &Incident {
        &self.merged_incident.incident
    }

    /// Returns the namespace that the incident recorded, or else the one that Git has now.
    fn namespace(&self) -> &str {
        let recorded = self.incident().cluster.namespace.as_str();
        if recorded.is_empty() {
            self.cluster.id.namespace.as_deref().unwrap_or_default()
        } else {
            recorded
        }
    }
}

/// Handles `--confirmed-backup` if no API server is selected. The Backup cannot be looked up, but
/// it is refuted if several clusters need one.
pub fn check_without_api_server(
    requirements: &[BackupRequirement<'_>],
    confirmed_backup: Option<&str>,
) -> BackupProof {
    let resuming_count = requirements
        .iter()
        .filter(|requirement| has_resume_stage(&requirement.merged_incident.incident))
        .count();
    match confirmed_backup {
        Some(name) if resuming_count > 1 => refuted(format!(
            "Backup `{name}` belongs to one cluster, but {resuming_count} clusters resume: \
             name one with `--cluster`, or give a verdict for each"
        )),
        _ => BackupProof::Unchecked,
    }
}

fn refuted(message: String) -> BackupProof {
    BackupProof::Refuted { message }
}
