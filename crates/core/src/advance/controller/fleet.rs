//! Collects what the clusters show about the storage servers that they share.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::facts::{is_bucket_fault, is_outage};
use super::observed::can_take_backup;
use super::{Diagnosed, DiagnosisRef, ObservedCluster, OpenIncident};
use crate::diagnose::{Cause, Confidence, TrackRecord};
use crate::lifecycle::{NextStep, Rollout};
use crate::model::backup::Storage;
use crate::model::cluster::ClusterId;
use crate::model::incident::{Action, Stage};
use crate::model::observed::BackupObject;
use crate::model::server_id::{ServerId, SiteId};
use crate::readiness::{
    CheckKind, CheckResult, FolderConflicts, FolderUser, Health, SharedFolders,
};

/// A storage server as the pods of one site reach it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    server: ServerId,
    site: SiteId,
}

impl Route {
    pub(super) fn new(cluster: &ObservedCluster<'_>, storage: &Storage) -> Self {
        Self {
            server: cluster.server_of(storage),
            site: cluster.placement.site.clone(),
        }
    }
}

/// A failed probe that test backups have to confirm or refute, because the fault may affect only
/// the machine that leeward runs on. The clusters of a site share one `Doubt` for each server and
/// cause.
#[derive(Default)]
pub(super) struct Doubt<'a> {
    /// The test backups that were taken to confirm or refute the probe.
    pub(super) tests: Vec<&'a BackupObject>,
    /// The position of the first cluster that can take a test backup, and has no failed backup on
    /// that server.
    pub(super) tester: Option<usize>,
    /// Whether the probe of a tested storage finds the fault on the server, and not on the way there.
    pub(super) is_conclusive: bool,
    /// Whether a backup of one of the clusters has failed there.
    pub(super) has_failed_backup: bool,
    /// When a run first saw the failure.
    pub(super) failing_since: Option<Timestamp>,
    /// Whether there is a Backup that can record that time.
    pub(super) has_backup: bool,
}

/// A server that has failed for one cluster.
pub(super) struct KnownOutage<'a> {
    pub(super) cluster: usize,
    pub(super) action: Action,
    pub(super) storage: &'a Storage,
    pub(super) is_limited_to_bucket: bool,
    pub(super) evidence: OutageEvidence<'a>,
}

impl KnownOutage<'_> {
    pub(super) fn is_diagnosed(&self) -> bool {
        matches!(self.evidence, OutageEvidence::Diagnosis(..))
    }
}

pub(super) enum OutageEvidence<'a> {
    Diagnosis(DiagnosisRef, &'a Diagnosed),
    Incident(&'a OpenIncident),
}

pub(super) struct Fleet<'a> {
    pub(super) clusters: &'a [&'a ObservedCluster<'a>],
    outages: BTreeMap<ServerId, Vec<KnownOutage<'a>>>,
    /// By server and by the name of the cause.
    doubts: BTreeMap<(Route, &'a str), Doubt<'a>>,
    /// The first cluster that waits to return to each server, and can take a test backup.
    return_testers: BTreeMap<Route, usize>,
    /// When the newest successful Backup was created, for each server that an incident has left.
    last_successes: BTreeMap<Route, Timestamp>,
    folder_conflicts: FolderConflicts,
}

impl<'a> Fleet<'a> {
    pub(super) fn new(clusters: &'a [&'a ObservedCluster<'a>], now: Timestamp) -> Self {
        let mut fleet = Self {
            clusters,
            outages: BTreeMap::new(),
            doubts: BTreeMap::new(),
            return_testers: BTreeMap::new(),
            last_successes: BTreeMap::new(),
            folder_conflicts: find_folder_conflicts(clusters),
        };

        // The clusters of other tools are read later, and must not change earlier decisions.
        for index in (0..clusters.len()).filter(|&index| clusters[index].is_managed) {
            fleet.add_diagnoses(index, now);
            fleet.add_doubts(index, now);
            for open in clusters[index].incidents {
                fleet.add_incident(index, open);
            }
        }
        fleet
    }

    pub(super) fn outages(&self, server: &ServerId) -> &[KnownOutage<'a>] {
        self.outages.get(server).map_or(&[], Vec::as_slice)
    }

    pub(super) fn doubt(&self, server: Route, cause: Cause) -> Option<&Doubt<'a>> {
        self.doubts.get(&(server, cause.name()))
    }

    pub(super) fn return_tester(&self, server: &Route) -> Option<usize> {
        self.return_testers.get(server).copied()
    }

    pub(super) fn last_success(&self, server: &Route) -> Option<Timestamp> {
        self.last_successes.get(server).copied()
    }

    /// Returns the problem of a cluster whose newest backup another one has overwritten.
    pub(super) fn find_overwritten_backup(&self, cluster: &ClusterId) -> Option<&CheckResult> {
        let (problems, _) = self.folder_conflicts.get(cluster)?;
        problems
            .iter()
            .find(|problem| problem.check == CheckKind::Backup)
    }

    /// Returns the target that other clusters already have for an outage, possibly by a person's choice.
    pub(super) fn chosen_target(&self, server: &ServerId, action: Action) -> Option<&'a String> {
        let incidents = self
            .outages(server)
            .iter()
            .filter_map(|outage| match outage.evidence {
                OutageEvidence::Incident(open) if open.is_active() => Some(&open.incident),
                _ => None,
            });
        let incidents = incidents.filter(|incident| incident.action == action);
        let newest = incidents.max_by_key(|incident| &incident.opened_at)?;
        Some(&newest.destination.target)
    }

    fn add_diagnoses(&mut self, index: usize, now: Timestamp) {
        let cluster = self.clusters[index];
        for (key, diagnosed) in &cluster.facts.diagnoses {
            if let Ok(diagnosed) = diagnosed
                && let Some(storage) = find_blamed_storage(cluster, diagnosed)
                && !(diagnosed.is_disputed_by_logs && is_retrying(cluster, storage, now))
                && let Some(action) = find_outage_action(cluster, storage, diagnosed)
            {
                let reference = DiagnosisRef {
                    cluster: index,
                    storage: key.clone(),
                };
                let outages = self.outages.entry(cluster.server_of(storage)).or_default();
                outages.push(KnownOutage {
                    cluster: index,
                    action,
                    storage,
                    is_limited_to_bucket: is_bucket_fault(diagnosed.cause),
                    evidence: OutageEvidence::Diagnosis(reference, diagnosed),
                });
            }
        }
    }

    fn add_doubts(&mut self, index: usize, now: Timestamp) {
        let cluster = self.clusters[index];
        let Some(live) = cluster.live else {
            return;
        };

        for backup in live
            .backups
            .iter()
            .filter(|backup| backup.is_probe_backup())
        {
            if let Some(storage) = cluster.declared.storages.get(&backup.storage)
                && let Some(tested) = &backup.tested_change
            {
                let key = (Route::new(cluster, storage), tested.digest.as_str());
                let doubt = self.doubts.entry(key).or_default();
                doubt.tests.push(backup);
                doubt.is_conclusive |= matches!(cluster.health(&storage.name), Health::Fails(_));
            }
        }

        for storage in cluster.scheduled_storages() {
            let Some(cause) = cluster.health(&storage.name).fault() else {
                continue;
            };
            let key = (Route::new(cluster, storage), cause.name());
            let doubt = self.doubts.entry(key).or_default();
            let there = live.backups_on(&storage.name);

            let has_failed_backup = live.clock(now).has_failed_last_backup(there.clone());
            doubt.has_failed_backup |= has_failed_backup;
            doubt.has_backup |= there.clone().next().is_some();

            // Ignore records from before the newest merge. A storage that an incident has left can
            // still have the record of its last outage.
            let merged_at = cluster.facts.merged_at().filter(|time| *time <= now);
            let recorded = there
                .filter_map(find_lasting_failure)
                .filter(|time| Some(*time) >= merged_at);
            doubt.failing_since = recorded.chain(doubt.failing_since).max();
            if can_take_backup(cluster, now) && !has_failed_backup {
                doubt.tester.get_or_insert(index);
            }
        }
    }

    fn add_incident(&mut self, index: usize, open: &'a OpenIncident) {
        let cluster = self.clusters[index];
        let incident = &open.incident;
        let storages = incident.original_storages();
        let original = storages.first();
        let Some(storage) = original.and_then(|name| cluster.declared.storages.get(name)) else {
            return;
        };
        if !incident.action.is_outage() {
            return;
        }

        let backups = cluster.live.iter().flat_map(|live| live.backups);
        let successes = backups
            .filter(|backup| backup.is_restorable() && storages.contains(&backup.storage))
            .filter_map(|backup| backup.meta.created_at);
        if let Some(newest) = successes.max() {
            let known = self.last_successes.entry(Route::new(cluster, storage));
            let time = known.or_insert(newest);
            *time = newest.max(*time);
        }

        let awaits_return = |current: &OpenIncident| {
            current.is_on_target()
                && current.first_in_chain.id == incident.id
                && current.step_after_backup() == NextStep::AwaitOriginalStorage
        };
        let is_ready = cluster.live.is_some_and(|live| live.state.is_ready());
        if is_ready && cluster.incidents.iter().any(awaits_return) {
            let server = Route::new(cluster, storage);
            self.return_testers.entry(server).or_insert(index);
        }

        let is_in_effect = open.is_active() || open.rollout == Rollout::Superseded;
        if is_in_effect && !incident.stage.has_reached(Stage::Failback) {
            let cause = Cause::ALL
                .iter()
                .find(|cause| cause.name() == incident.cause.name);
            let outages = self
                .outages
                .entry(cluster.server_at(&incident.affected.endpoint));
            outages.or_default().push(KnownOutage {
                cluster: index,
                action: Action::Failover,
                storage,
                is_limited_to_bucket: cause.is_some_and(|cause| is_bucket_fault(*cause)),
                evidence: OutageEvidence::Incident(open),
            });
        }
    }
}

/// Returns whether only the pods of a running Backup have failed on `storage`. Its Job may still succeed.
fn is_retrying(cluster: &ObservedCluster<'_>, storage: &Storage, now: Timestamp) -> bool {
    cluster.live.is_some_and(|live| {
        let clock = live.clock(now);
        let mut backups = live.backups_on(&storage.name);
        !live.state.is_in_error()
            && !clock.has_failed_last_backup(backups.clone())
            && backups.any(|backup| clock.is_in_progress(backup))
    })
}

/// Returns the failed probe that a Backup records, unless it also records a later one that has passed.
fn find_lasting_failure(backup: &BackupObject) -> Option<Timestamp> {
    let last_passed_at = backup.storage_passed_at.iter().max();
    backup
        .storage_failed_at
        .filter(|failed_at| Some(failed_at) >= last_passed_at)
}

fn find_folder_conflicts(clusters: &[&ObservedCluster<'_>]) -> FolderConflicts {
    let mut folders = SharedFolders::default();
    for cluster in clusters.iter().filter(|cluster| cluster.is_managed) {
        if let Some(live) = cluster.live.filter(|live| !live.state.is_paused) {
            let user = FolderUser {
                id: cluster.id,
                spec: live.spec,
                is_live: true,
                backups: live.backups,
            };
            folders.add_user(&user, |storage| Some(cluster.server_of(storage)));
        }
    }
    folders.find_conflicts()
}

/// Returns the diagnosed storage, if Git still sends backups or binlogs there.
pub(super) fn find_blamed_storage<'a>(
    cluster: &ObservedCluster<'a>,
    diagnosed: &Diagnosed,
) -> Option<&'a Storage> {
    let spec = cluster.declared;
    let name = diagnosed.storages.iter().find(|name| spec.uses(name))?;
    spec.storages.get(name)
}

/// Returns the action that moves the backups away from `storage`, if the diagnosis justifies one.
fn find_outage_action(
    cluster: &ObservedCluster<'_>,
    storage: &Storage,
    diagnosed: &Diagnosed,
) -> Option<Action> {
    // For a storage that has never worked, the diagnosis suspects a wrong setting. That makes no
    // difference for a target, because another storage helps in both cases.
    let cause = diagnosed.cause;
    let is_down = is_outage(cause) && !cluster.health(&storage.name).has_passed();
    let is_volume_fault =
        storage.is_volume() && matches!(cause, Cause::BufferFull | Cause::VolumeUnschedulable);
    let is_target_unusable = cluster.incident_with_target(&storage.name).is_some()
        && (is_down || is_volume_fault || diagnosed.is_write_fault());

    // No scheduled backup can show that a storage for binlogs has worked, and its failure stops all
    // backups (docs/internals/operator.md 9). So only evidence of a mistake holds the failover back.
    let are_binlogs_stranded = is_down
        && cluster.declared.sends_only_binlogs_to(&storage.name)
        && diagnosed.track_record == Some(TrackRecord::Unknown);

    let must_leave = diagnosed.confidence != Confidence::Possible
        && (is_target_unusable || are_binlogs_stranded);
    diagnosed
        .outage_action()
        .or(must_leave.then_some(Action::Failover))
}
