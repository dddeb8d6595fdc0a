//! Summarizes which stages of one incident are proposed and which are merged, across all of its
//! clusters.

use anyhow::Context as _;
use leeward_core::lifecycle;
use leeward_core::model::incident::{Incident, Stage};

use super::files::is_in_overlay_of;
use super::{Incidents, branch_name};

pub(crate) struct IncidentStages {
    /// The stages that have an unmerged branch, in chronological order.
    pub(crate) proposed: Vec<Stage>,
    /// The incident files of the base, one for each cluster.
    pub(crate) merged: Vec<Incident>,
    /// The id of the incident whose failback undoes the merged stages.
    pub(crate) incident_to_undo: String,
    /// The name of the storage that failed, if the incident is an outage.
    pub(crate) failed_storage: Option<String>,
}

impl IncidentStages {
    /// # Errors
    /// Fails if the base has an unreadable file of this incident.
    pub(crate) fn read(incidents: &Incidents<'_>, id: &str) -> anyhow::Result<Self> {
        let branches = &incidents.branches;
        let mut merged = Vec::new();
        let mut other_incidents = Vec::new();
        for file in incidents.files {
            if is_in_overlay_of(file.path.as_str(), id) {
                merged.push(
                    file.parse()
                        .with_context(|| format!("failed to read `{}`", file.path))?,
                );
            } else if let Ok(other) = file.parse() {
                other_incidents.push(other);
            }
        }

        let other_incidents: Vec<&Incident> = other_incidents.iter().collect();
        let per_cluster = merged.iter().map(|incident| {
            lifecycle::incident_to_undo(incident, &other_incidents)
                .id
                .as_str()
        });
        let incident_to_undo = lifecycle::shared_incident_to_undo(id, per_cluster).to_owned();

        let on_branches = branches.open.iter().map(|(_, incident)| incident);
        let outage = merged
            .iter()
            .chain(on_branches)
            .find(|incident| incident.id == id && incident.action.is_outage());
        let has_open_branch =
            |stage: &Stage| branches.open_tips.contains_key(&branch_name(id, *stage));

        Ok(Self {
            proposed: Stage::ALL.into_iter().filter(has_open_branch).collect(),
            failed_storage: outage
                .and_then(|incident| incident.original_storages().into_iter().next()),
            incident_to_undo,
            merged,
        })
    }

    /// Returns the incident file of the base that has the latest stage.
    pub(crate) fn latest_merged(&self) -> Option<&Incident> {
        self.merged
            .iter()
            .max_by_key(|incident| incident.stage.position())
    }

    /// Returns whether `stage` or a later one is merged.
    pub(crate) fn is_merged(&self, stage: Stage) -> bool {
        self.latest_merged()
            .is_some_and(|incident| incident.stage.has_reached(stage))
    }
}
