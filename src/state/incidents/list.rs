//! Combines the merged, proposed and removed incidents of a repository into one list.

use std::collections::BTreeSet;

use jiff::Timestamp;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::Action;
use leeward_core::report::IncidentGitState;

use super::record::{IncidentRecord, RecordKey};
use super::search::IncidentSearch;
use super::{Incidents, IncidentsByCluster};

pub(crate) struct IncidentList {
    /// One record for each cluster of each incident, oldest first.
    pub(crate) records: Vec<IncidentRecord>,
    /// Warnings about misplaced files and unreadable branches.
    pub(crate) findings: Vec<Finding>,
    /// The ids of the incidents that have several clusters.
    pub(crate) multi_cluster_ids: BTreeSet<String>,
    /// The incidents of the base branch.
    pub(crate) merged_incidents: IncidentsByCluster,
}

impl Incidents<'_> {
    /// Lists the merged, proposed and removed incidents.
    pub(crate) fn list(&self, now: Timestamp) -> anyhow::Result<IncidentList> {
        let search = IncidentSearch::new(self, now);

        let (mut records, mut findings) = search.find_merged(self.files)?;
        findings.extend(self.branches.findings.iter().cloned());

        // An incident with an unreadable file is still merged, so it must not also be listed as
        // proposed or removed.
        let unreadable = records.iter().filter(|record| record.incident.is_none());
        let unreadable_folders: Vec<_> = unreadable.map(|record| record.folder.clone()).collect();
        let is_outside_unreadable_folders = |record: &IncidentRecord| {
            !unreadable_folders
                .iter()
                .any(|folder| record.has_overlay_in(folder))
        };

        let proposed = search.find_proposed(&record_keys(&records))?;
        records.extend(proposed.into_iter().filter(is_outside_unreadable_folders));
        let removed = search.find_removed(&record_keys(&records))?;
        records.extend(removed.into_iter().filter(is_outside_unreadable_folders));

        let merged_incidents = group_merged_by_cluster(&records);
        mark_superseded(&mut records, &merged_incidents);
        records.sort_by_cached_key(|record| {
            let opened_at = record
                .incident
                .as_ref()
                .map(|incident| incident.opened_at.clone());
            (opened_at, record.id.clone(), record.folder.clone())
        });

        Ok(IncidentList {
            multi_cluster_ids: repeated_ids(&records),
            records,
            findings,
            merged_incidents,
        })
    }
}

fn record_keys(records: &[IncidentRecord]) -> BTreeSet<RecordKey> {
    records
        .iter()
        .filter_map(|record| record.incident.as_ref())
        .map(RecordKey::new)
        .collect()
}

fn repeated_ids(records: &[IncidentRecord]) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    let mut repeated = BTreeSet::new();
    for record in records {
        let is_new = seen.insert(&record.id);
        if !is_new {
            repeated.insert(record.id.clone());
        }
    }
    repeated
}

fn group_merged_by_cluster(records: &[IncidentRecord]) -> IncidentsByCluster {
    let merged = records.iter().filter(|record| record.is_active());
    merged
        .filter_map(|record| record.incident.clone())
        .collect()
}

/// Marks each incident after which a later one moved the backups again or changed their S3 keys.
fn mark_superseded(records: &mut [IncidentRecord], merged: &IncidentsByCluster) {
    for record in records.iter_mut().filter(|record| record.is_active()) {
        let Some(incident) = &record.incident else {
            continue;
        };
        let successors = merged
            .of(&incident.cluster)
            .into_iter()
            .filter(|other| other.supersedes(incident));
        let Some(latest) = successors.max_by_key(|successor| &successor.opened_at) else {
            continue;
        };

        let change = match latest.action {
            Action::Rotate => "changed the keys".to_owned(),
            Action::Repair => "changed the settings".to_owned(),
            Action::Failover | Action::Buffer | Action::Move => {
                format!("moved the backups to `{}`", latest.destination.target)
            }
        };
        record.append_to_message(&format!("incident {} {change}", latest.id));
        record.state = IncidentGitState::Superseded;
        record.superseded_by = Some(latest.id.clone());
    }
}
