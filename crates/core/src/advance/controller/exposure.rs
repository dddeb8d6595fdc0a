//! Decides whether an outage that a diagnosis or an incident has shown affects a cluster.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::OpenIncident;
use super::fleet::{KnownOutage, OutageEvidence};
use super::observed::needs_write_probe;
use super::reconciler::Reconciler;
use crate::diagnose::Cause;
use crate::lifecycle::Rollout;
use crate::model::backup::Storage;
use crate::model::observed::BackupState;
use crate::model::server_id::ServerId;
use crate::readiness::Health;

/// A storage in use whose server has an outage.
#[derive(Clone, Copy)]
pub(super) struct Exposure<'a> {
    pub(super) storage: &'a Storage,
    pub(super) outage: &'a KnownOutage<'a>,
    pub(super) reach: Reach,
}

/// How far an outage is known to affect a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reach {
    /// Only a backup can tell, because no probe shows the fault.
    Possible,
    Certain,
}

impl Exposure<'_> {
    /// Orders exposures by the strength of their evidence.
    fn rank(&self) -> (bool, Reach) {
        (self.outage.is_diagnosed(), self.reach)
    }
}

impl<'a> Reconciler<'a> {
    /// Returns the outage that affects a storage of this cluster and has the strongest evidence.
    /// The cluster's own diagnosis comes first, then that of another cluster, and then an incident.
    pub(super) fn find_exposure(&self) -> Option<Exposure<'a>> {
        let mut best: Option<Exposure<'a>> = None;
        let storages = self.cluster.scheduled_storages();
        for storage in storages.chain(self.cluster.used_storages()) {
            for outage in self.fleet.outages(&self.cluster.server_of(storage)) {
                // Only the reach of an outage with stronger evidence has to be computed.
                let mut exposure = Exposure {
                    storage,
                    outage,
                    reach: Reach::Certain,
                };
                if outage.cluster == self.index {
                    if outage.is_diagnosed() {
                        exposure.storage = outage.storage;
                        return Some(exposure);
                    }
                } else if best.is_none_or(|best| best.rank() < exposure.rank())
                    && let Some(reach) = self.find_reach(outage, storage)
                {
                    best = Some(Exposure { reach, ..exposure });
                }
            }
        }
        best
    }

    /// Returns how certain it is that the outage of another cluster affects `storage`, or `None` if
    /// it does not.
    fn find_reach(&self, outage: &KnownOutage<'_>, storage: &Storage) -> Option<Reach> {
        let health = self.trusted_health(&storage.name);
        let (started_at, is_confirmed_by_probe, is_write_fault) = match outage.evidence {
            OutageEvidence::Diagnosis(_, diagnosed) => (
                // If only the binlog collector has failed, no Backup shows the beginning.
                diagnosed.started_at.or_else(|| {
                    let live = self.fleet.clusters[outage.cluster].live?;
                    live.state.in_state_since(&["error"])
                }),
                diagnosed.is_confirmed_by_probe,
                diagnosed.is_write_fault(),
            ),
            OutageEvidence::Incident(OpenIncident { incident, .. }) => {
                // A later incident has found the server working, and has chosen it as its target.
                let own = self.cluster.incident_with_target(&storage.name);
                if own.is_some_and(|own| own.incident.opening_time() > incident.opening_time()) {
                    return None;
                }

                let diagnoses = self.cluster.facts.diagnoses.values().flatten();
                let mut causes = diagnoses.map(|own| own.cause).chain(health.fault());
                let has_same_fault = causes
                    .any(|cause| cause != Cause::DnsFailure && cause.name() == incident.cause.name);
                (
                    incident.opening_time(),
                    has_same_fault || health == Health::Fails(Cause::EndpointUnreachable),
                    needs_write_probe(incident),
                )
            }
        };
        // A full storage passes a probe that only reads.
        let may_fail = is_write_fault || !health.has_passed();

        // Without a probe, the fault may lie in the network of the other site.
        let is_same_site =
            self.fleet.clusters[outage.cluster].placement.site == self.cluster.placement.site;

        let is_other_bucket = outage.storage.bucket_and_prefix().0 != storage.bucket_and_prefix().0;
        if !(is_same_site || is_confirmed_by_probe)
            || (outage.is_limited_to_bucket && is_other_bucket)
            || storage.is_volume()
        {
            return None;
        }

        // A backup that has succeeded since shows that the server works for this cluster.
        let last_success = self.last_success_on(&self.cluster.server_of(storage));
        let is_affected = match last_success {
            Some(success) => started_at.map_or(may_fail, |start| success <= start),
            None => may_fail,
        };
        // People who revert a failover may have repaired the server.
        let is_reverted = self.cluster.incidents.iter().any(|open| {
            open.rollout == Rollout::Reverted && last_success < open.incident.opening_time()
        });
        match (&outage.evidence, health) {
            _ if !is_affected => None,
            (OutageEvidence::Diagnosis(..), _) if !is_reverted => Some(Reach::Certain),
            // Git sends backups to this storage, but the live cluster does not. So another
            // cluster's incident is not enough to skip the storage's grace period.
            (OutageEvidence::Incident(_), _) if !self.live.spec.uses(&storage.name) => None,
            (_, Health::Fails(_)) => Some(Reach::Certain),
            _ => may_fail.then_some(Reach::Possible),
        }
    }

    /// Returns whether a cluster of the same root has left the server of `storage`, and was then renamed
    /// or removed.
    pub(super) fn has_orphaned_outage(&self, storage: &Storage) -> bool {
        self.run.orphans.iter().any(|open| {
            let incident = &open.incident;
            !matches!(open.rollout, Rollout::Proposed | Rollout::Reverted)
                && open.cluster.root == self.cluster.id.root
                && incident.action.is_outage()
                && incident.writes_to_target()
                && self.cluster.server_at(&incident.affected.endpoint)
                    == self.cluster.server_of(storage)
        })
    }

    /// Returns when the newest successful Backup on a server was created.
    pub(super) fn last_success_on(&self, server: &ServerId) -> Option<Timestamp> {
        let storages = self.cluster.declared.storages.values();
        let names: BTreeSet<&String> = storages
            .filter(|storage| self.cluster.server_of(storage) == *server)
            .map(|storage| &storage.name)
            .collect();

        let backups = self.live.backups.iter();
        backups
            .filter(|backup| {
                backup.state == BackupState::Succeeded && names.contains(&backup.storage)
            })
            .filter(|backup| !backup.has_moved(self.live.spec))
            .filter_map(|backup| backup.meta.created_at)
            .max()
    }
}
