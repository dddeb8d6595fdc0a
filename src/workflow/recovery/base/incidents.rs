//! Reads the open incidents of the base branch, and finds those that a request can refer to.
//!
//! An incident has an overlay for each cluster: a folder below the cluster's root (deployed folder)
//! with a patch and an `incident.yaml`. Its stages are protect, resume, failback and cleanup.

use std::collections::BTreeSet;

use anyhow::Context as _;
use leeward_core::discovery::{IncidentFile, Root};
use leeward_core::failure::{Failure, refused};
use leeward_core::lifecycle::{BufferLinks, has_resume_stage};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::{FoundIncident, Incident, Stage};
use leeward_core::model::path::RepoPath;

use super::PlanContext;
use crate::state::incidents::{describe_misplaced, is_overlay_folder};

/// Returns the incidents in leeward's folders, and findings about files that only look like
/// incidents.
pub(super) fn parse_incidents(
    files: &[IncidentFile],
    roots: &[Root],
) -> anyhow::Result<(Vec<FoundIncident>, Vec<Finding>)> {
    let mut incidents = Vec::new();
    let mut warnings = Vec::new();
    let roots: BTreeSet<&RepoPath> = roots.iter().map(|root| &root.path).collect();
    for file in files {
        let is_in_known_root = roots.contains(&file.root);
        match file
            .parse()
            .with_context(|| format!("failed to read `{}`", file.path))
        {
            Ok(incident) if is_overlay_folder(&file.path.parent(), &incident) => {
                incidents.push(FoundIncident {
                    folder: file.path.parent(),
                    incident,
                });
            }
            Ok(incident) => warnings.push(describe_misplaced(file, &incident)),
            Err(error) if is_in_known_root => return Err(error),
            Err(error) => {
                let message = format!("`{}` is ignored: {}", file.path, error.root_cause());
                warnings.push(Finding::warn(ids::INCIDENT_STRANGE, message));
            }
        }
    }

    Ok((incidents, warnings))
}

impl PlanContext<'_> {
    /// Returns the cluster of an incident, if the base still has it.
    pub(crate) fn find_cluster(&self, incident: &Incident) -> Option<&Cluster> {
        self.clusters_of(&incident.cluster.id().root)
            .iter()
            .find(|cluster| incident.cluster.matches_id(&cluster.id))
    }

    /// Returns the refusal for a merged incident whose root does not build, or no longer has the
    /// recorded cluster.
    pub(crate) fn missing_cluster_error(&self) -> Option<Failure> {
        let requested_id = self.requested.id.as_ref();
        let mut overlays = self
            .incidents
            .iter()
            .filter(|overlay| requested_id.is_none_or(|id| *id == overlay.incident.id));

        for FoundIncident { incident, .. } in overlays.clone() {
            if let Some(broken) = self
                .broken_roots
                .iter()
                .find(|broken| broken.root.path.as_str() == incident.cluster.root)
            {
                let root = broken.root.path.to_string();
                let cause = broken.failure().message;
                let message = format!(
                    "incident `{}` cannot continue until `{root}` builds again: {cause}",
                    incident.id
                );
                return Some(refused(message).hint(
                    "correct or revert the edit that broke the build, and keep the overlay",
                ));
            }
        }

        let orphaned = overlays.find(|overlay| {
            self.roots.contains_key(&overlay.incident.cluster.id().root)
                && self.find_cluster(&overlay.incident).is_none()
        })?;
        let Incident { id, cluster, .. } = &orphaned.incident;
        let message = format!(
            "incident `{id}` is for `{}`, but its root no longer has this cluster",
            cluster.to_selector()
        );
        let hint = format!(
            "if its name or namespace changed, correct `cluster` in {}/incident.yaml",
            orphaned.folder
        );

        Some(refused(message).hint(hint))
    }

    pub(crate) fn incidents_in_base(&self) -> impl Iterator<Item = &Incident> {
        self.incidents.iter().map(|overlay| &overlay.incident)
    }

    /// Returns every open incident, in the base or on a branch.
    pub(crate) fn known_incidents(&self) -> impl Iterator<Item = &Incident> {
        self.incidents_in_base()
            .chain(self.branches.open.iter().map(|(_, incident)| incident))
    }

    /// Returns the open incidents that the request could refer to. Without an id, the stages after
    /// protect consider only merged incidents.
    pub(crate) fn candidate_incidents(&self) -> Vec<&Incident> {
        let stage = self.request.incident.stage;
        if let Some(id) = &self.requested.id {
            return self
                .known_incidents()
                .filter(|incident| incident.id == *id)
                .collect();
        }

        match stage {
            Stage::Protect => self
                .known_incidents()
                .filter(|incident| incident.stage == Stage::Protect)
                .collect(),
            Stage::Resume => {
                let merged_at = |stage: Stage| {
                    self.incidents_in_base()
                        .filter(move |incident| incident.stage == stage)
                };
                let waiting: Vec<&Incident> = merged_at(Stage::Protect)
                    .filter(|incident| has_resume_stage(incident))
                    .collect();

                // If no incident waits to be resumed, this may be a repetition of a merged resume.
                if waiting.is_empty() {
                    merged_at(Stage::Resume).collect()
                } else {
                    waiting
                }
            }
            Stage::Failback | Stage::Cleanup => {
                // A buffer and the failover that follows it are two incidents for one outage. Keep
                // only the one that handles this stage.
                let links = BufferLinks::new(self.incidents_in_base());
                self.incidents_in_base()
                    .filter(|incident| links.resolve(incident, Some(stage)).id == incident.id)
                    .collect()
            }
        }
    }
}
