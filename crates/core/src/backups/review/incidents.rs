//! What the incidents of a cluster mean for the deletion of its backups.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::incident::{Incident, Stage};

/// The default value stands for a cluster without incidents, or outside a repository.
#[derive(Debug, Clone, Default)]
pub struct IncidentFacts {
    /// The name of each renamed schedule before any incident, by its name during one.
    pub original_schedules: BTreeMap<String, String>,
    /// The storages that an incident has left or entered, and has not failed back from, with its id.
    pub storages_in_play: BTreeMap<String, String>,
    /// The storages of the targets, while a failback awaits its cleanup.
    pub left_storages: BTreeSet<String>,
    /// Those of `left_storages` that leeward created for binlogs.
    pub binlog_storages: BTreeSet<String>,
}

impl IncidentFacts {
    /// Collects the facts from a cluster's incidents. `closed` incidents count too, because a
    /// failback takes over the storages of the later incidents that it ends, and because a Backup
    /// keeps the name of its schedule.
    pub fn new(open: &[&Incident], closed: &[Incident]) -> Self {
        let has_failed_back = |incident: &Incident| incident.stage == Stage::Failback;
        let mut facts = Self::default();

        for incident in open.iter().filter(|incident| !has_failed_back(incident)) {
            let storages = incident.affected.storages.iter();
            for name in storages.chain(&incident.destination.storages) {
                facts
                    .storages_in_play
                    .insert(name.clone(), incident.id.clone());
            }
        }

        let awaits_cleanup = open.iter().any(|incident| has_failed_back(incident));
        for incident in open.iter().copied().chain(closed) {
            let names = incident.schedules.iter();
            facts
                .original_schedules
                .extend(names.map(|moved| (moved.new_name.clone(), moved.original_name.clone())));

            if awaits_cleanup && !incident.action.is_in_place() {
                let target = &incident.destination;
                facts.left_storages.extend(target.storages.iter().cloned());
                facts.left_storages.insert(target.binlog_storage.clone());
                facts.binlog_storages.insert(target.binlog_storage.clone());
            }
        }
        facts
    }
}
