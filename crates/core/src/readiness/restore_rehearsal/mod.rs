//! Passes the Restore that leeward would print through the checks of `preview`.
//!
//! Two of those checks are left out. `check` compares the versions itself, and a printed Restore
//! comes with the steps that keep a controller from interrupting it.

#[cfg(test)]
mod tests;

use serde_json::{Value, json};

use super::{CheckKind, CheckResult};
use crate::integrity::Restorability;
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::evidence::Trust;
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::{ErrorReason, LiveData, ReadResult};
use crate::model::object::Object;
use crate::model::observed::BackupObject;
use crate::model::version::Version;
use crate::preview::restore::{DeclaredCluster, PendingRestore, RestoreEvidence};
use crate::preview::schema::spelling;
use crate::render::restore::restore_object;
use crate::version_check::Crds;

const CHECK: CheckKind = CheckKind::Backup;

/// The findings that the rehearsal drops, because the check `binlogs` reports the same faults.
const BINLOG_FINDINGS: [&str; 2] = [ids::BINLOGS_UNUSABLE, ids::RESTORE_TARGET_MISSED];

/// A Restore, and the live objects that it refers to.
pub struct RestoreRehearsal {
    pub restore: PendingRestore,
    pub live: LiveData,
}

impl RestoreRehearsal {
    /// Rehearses the Restore of a Backup or, without one, of any scheduled backup of a cluster in Git.
    pub fn from_git(cluster: &Cluster, backup: Option<(&BackupObject, &Restorability)>) -> Self {
        let manifest = build_restore(
            cluster.id.namespace.as_deref(),
            &cluster.id.name,
            &cluster.backup,
            backup,
        );
        let declared = DeclaredCluster::from_settings(cluster);
        Self::new(
            PendingRestore::from_manifest(manifest, Some(declared)),
            backup,
        )
    }

    /// Like [`Self::from_git`], for a live cluster with the backup settings `spec`.
    pub fn from_live(
        cluster: &Value,
        spec: &BackupSpec,
        backup: Option<(&BackupObject, &Restorability)>,
    ) -> Self {
        let Object { id, value } = Object::new(cluster.clone());
        let manifest = build_restore(id.namespace.as_deref(), &id.name, spec, backup);
        let mut rehearsal = Self::new(PendingRestore::from_manifest(manifest, None), backup);
        rehearsal.live.objects.insert(id, ReadResult::Found(value));
        rehearsal
    }

    fn new(restore: PendingRestore, backup: Option<(&BackupObject, &Restorability)>) -> Self {
        let mut live = LiveData::default();
        if let (Some(id), Some((backup, _))) = (restore.backup_id(), backup) {
            let status = json!({
                "state": backup.state.to_string(),
                "destination": backup.destination,
                "s3": backup.s3,
                "verifyTLS": backup.verifies_tls,
            });
            let object = json!({"spec": backup.spec, "status": status});
            live.objects.insert(id, ReadResult::Found(object));
        }
        Self { restore, live }
    }

    /// Returns the results that keep the cluster from being ready, and the warnings.
    pub fn judge(&self, evidence: &RestoreEvidence) -> (Vec<CheckResult>, Vec<Finding>) {
        let (mut findings, open_conditions) = self.restore.review_execution(&self.live, evidence);
        findings.retain(|finding| {
            finding.level != Level::Note && !BINLOG_FINDINGS.contains(&finding.id)
        });

        let (mut results, warnings) = split_refusals(CHECK, findings);
        if warnings
            .iter()
            .any(|warning| warning.id == ids::RESTORE_FAILS)
        {
            results.push(CHECK.not_checked("a Restore may fail; see the warning"));
        }
        for error in open_conditions {
            let message = format!(
                "the rehearsal of the Restore did not show {}",
                error.message
            );
            // The generated roles cover neither other teams' namespaces nor encryption keys, so a
            // forbidden read is like one that `readSecrets` does not allow.
            let result = match error.reason {
                ErrorReason::Forbidden => CHECK.trusted(Trust::NoKeys, message),
                ErrorReason::NotModelled => CHECK.trusted(Trust::Unsupported, message),
                _ => CHECK.cannot_tell(message),
            };
            results.push(result.optional_hint(error.hint));
        }
        (results, warnings)
    }
}

/// Returns the problems and the warnings about unknown fields in a cluster's backup settings.
///
/// The `crds` decide which fields exist.
pub fn judge_spelling(
    cluster: &Cluster,
    operator: Option<Version>,
    crds: &Crds,
) -> (Vec<CheckResult>, Vec<Finding>) {
    split_refusals(
        CheckKind::Storage,
        spelling::check_cluster(cluster, operator, crds),
    )
}

fn split_refusals(
    check: CheckKind,
    mut findings: Vec<Finding>,
) -> (Vec<CheckResult>, Vec<Finding>) {
    let results = findings
        .extract_if(.., |finding| finding.level == Level::Refuse)
        .map(|finding| check.failed_by(&finding))
        .collect();
    (results, findings)
}

fn build_restore(
    namespace: Option<&str>,
    cluster: &str,
    spec: &BackupSpec,
    backup: Option<(&BackupObject, &Restorability)>,
) -> Object {
    // Binlogs that were not compared yet are rehearsed too, because a later Restore replays them.
    let collected = spec
        .active_pitr_storage()
        .filter(|name| spec.storages.contains_key(*name));
    let binlogs = match backup {
        Some((backup, result)) if backup.is_on_volume() || result.pitr_refused => None,
        Some((_, result)) => result
            .pitr_source()
            .map_or(collected, |binlogs| Some(&binlogs.storage)),
        None => collected,
    };
    let name = backup.map_or("scheduled", |(backup, _)| &backup.meta.name);
    restore_object(namespace, cluster, name, binlogs)
}
