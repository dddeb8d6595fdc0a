//! The effects that leeward intends with a change that it has proposed.
//!
//! They are derived from the records of the incidents, and not from the commits. So a person's edit
//! of another storage on the same branch is still reviewed.

use std::collections::BTreeSet;

use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, ids};
use crate::model::incident::Incident;

#[derive(Default)]
pub(super) struct Intent {
    incidents: BTreeSet<String>,
    /// The storages that the incidents leave, use or repair.
    storages: BTreeSet<String>,
    /// Those of `storages` whose entries the incidents write or remove.
    written_storages: BTreeSet<String>,
    /// The names that the incidents have given to schedules, whose retention leeward sets.
    renamed_schedules: BTreeSet<String>,
}

impl Intent {
    /// Uses those of `incidents` that are about `cluster`.
    pub(super) fn new(incidents: &[Incident], cluster: &Cluster) -> Self {
        let is_about_cluster = |incident: &&Incident| incident.cluster.matches_id(&cluster.id);

        let mut intent = Self::default();
        for incident in incidents.iter().filter(is_about_cluster) {
            intent.incidents.insert(incident.id.clone());

            let destination = &incident.destination;
            let targets = destination
                .storages
                .iter()
                .chain([&destination.binlog_storage]);
            let originals = (incident.affected.storages.iter())
                .chain([&incident.pitr.original_storage])
                .chain(&incident.binlogs_remain_on);
            intent
                .storages
                .extend(targets.clone().chain(originals.clone()).cloned());

            // A failover or a buffer writes only the entries of its targets. The other actions may
            // also write those of the original storages.
            intent.written_storages.extend(targets.cloned());
            if !incident.action.is_outage() {
                intent.written_storages.extend(originals.cloned());
            }

            let renamed = (incident.schedules.iter())
                .filter(|moved| moved.new_name != moved.original_name)
                .map(|moved| moved.new_name.clone());
            intent.renamed_schedules.extend(renamed);
        }
        intent
    }

    pub(super) fn is_empty(&self) -> bool {
        self.incidents.is_empty()
    }

    pub(super) fn covers(&self, storage: &str) -> bool {
        self.storages.contains(storage)
    }

    pub(super) fn writes_entry(&self, storage: &str) -> bool {
        self.written_storages.contains(storage)
    }

    pub(super) fn sets_retention_of(&self, schedule: &str) -> bool {
        self.renamed_schedules.contains(schedule)
    }

    pub(super) fn to_note(&self) -> Option<Finding> {
        let incident = self.incidents.first()?;
        let message =
            format!("the intended effects of incident `{incident}` on backups get no warning");
        Some(Finding::note(ids::CHANGE_PROPOSED, message))
    }
}
