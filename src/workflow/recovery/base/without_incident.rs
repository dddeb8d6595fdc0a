//! Builds the base branch as if one incident had not been merged.
//!
//! An incident patches each cluster with an overlay, a folder in the cluster's root (deployed
//! folder). Each stage of the incident replaces the overlay of the previous stage, so the new
//! overlay has to be rendered against the cluster without the old one.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::builder::Extent;
use leeward_core::discovery::Root;
use leeward_core::failure::{Failure, FailureKind, kind_of, refused};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::{FoundIncident, IncidentCluster, Stage};
use leeward_core::model::name::IncidentId;
use leeward_core::model::path::RepoPath;
use leeward_core::render::overlay::OVERLAY_FILES;
use leeward_core::suggestion::{Flag, Hint};

use super::{BuiltRoot, PlanContext};
use crate::state::changes::{FileChanges, with_changes};
use crate::state::deployment::read_clusters;
use crate::workflow::recovery::overlay::removal::remove_overlays;

/// The base without the overlays that one incident has for the selected clusters.
pub(crate) struct BaseWithoutIncident<'a> {
    state: &'a PlanContext<'a>,
    /// The clusters of the roots from which an overlay was removed.
    rebuilt: BTreeMap<RepoPath, Vec<Cluster>>,
    /// The overlays of earlier incidents that a cleanup removes too.
    prerequisites: Vec<&'a FoundIncident>,
}

impl<'a> BaseWithoutIncident<'a> {
    /// Takes the clusters without the incident from a source other than a build.
    pub(crate) fn from_clusters(
        state: &'a PlanContext<'a>,
        clusters: BTreeMap<RepoPath, Vec<Cluster>>,
    ) -> Self {
        Self {
            state,
            rebuilt: clusters,
            prerequisites: Vec::new(),
        }
    }

    pub(crate) fn clusters_of(&self, root: &RepoPath) -> &[Cluster] {
        self.rebuilt
            .get(root)
            .map_or_else(|| self.state.clusters_of(root), Vec::as_slice)
    }

    /// Returns the cluster's overlays from earlier incidents that were removed too.
    pub(crate) fn prerequisites(
        &self,
        cluster: &ClusterId,
    ) -> impl Iterator<Item = &FoundIncident> {
        self.prerequisites
            .iter()
            .copied()
            .filter(|merged| merged.incident.cluster.matches_id(cluster))
    }

    /// Returns the folder of an overlay: `<root>/recovery/<incident>`. If the root has several
    /// clusters, each gets a subfolder `<name>`, or `<namespace>.<name>` if the name is not unique.
    pub(crate) fn folder(
        &self,
        cluster: &ClusterId,
        incident: &IncidentId,
    ) -> anyhow::Result<RepoPath> {
        let ClusterId {
            root,
            namespace,
            name,
        } = cluster;
        let folder = root.join("recovery")?.join(incident.as_str())?;
        let clusters = self.clusters_of(root);
        if clusters.len() == 1 {
            return Ok(folder);
        }

        let with_same_name = clusters.iter().filter(|other| other.id.name == *name);
        if with_same_name.count() == 1 {
            return Ok(folder.join(name)?);
        }

        // The dot is unambiguous: the operator uses a cluster's name in host names, so the name
        // cannot contain one.
        Ok(folder.join(&format!("{}.{name}", namespace.as_deref().unwrap_or("-")))?)
    }
}

impl PlanContext<'_> {
    /// Removes the incident's overlays from the selected clusters, and rebuilds the affected roots.
    ///
    /// Stage protect needs the original cluster, so it also removes overlays that are inherited
    /// from an included root.
    pub(crate) fn without_incident(
        &self,
        id: &IncidentId,
        stage: Stage,
        selected: &BTreeSet<ClusterId>,
    ) -> anyhow::Result<BaseWithoutIncident<'_>> {
        let roots: BTreeSet<&RepoPath> = selected.iter().map(|cluster| &cluster.root).collect();
        let recorded_ids: BTreeSet<ClusterId> = selected
            .iter()
            .flat_map(IncidentCluster::matching_ids)
            .collect();

        // Start from the kustomizations that were generated for folders without one.
        let mut changes = self.created_kustomizations.clone();

        // Edits of a file have to be undone from the newest to the oldest.
        if stage == Stage::Failback {
            self.remove_later_overlays(id, selected, &mut changes)?;
        }

        let mut overlays = Vec::new();
        for merged in self
            .incidents
            .iter()
            .filter(|merged| merged.incident.id == id.as_str())
        {
            let [patch_name, ..] = OVERLAY_FILES;
            let patch = merged.folder.join(patch_name)?;
            let is_selected = recorded_ids.contains(&merged.incident.cluster.id());
            let is_other_selected_root = |root: &RepoPath| {
                root.as_str() != merged.incident.cluster.root && roots.contains(root)
            };
            let is_inherited = || {
                self.readers
                    .find_readers([&patch])
                    .iter()
                    .any(is_other_selected_root)
            };

            if is_selected || (stage == Stage::Protect && is_inherited()) {
                if stage != Stage::Failback {
                    self.check_is_last_edit(merged)?;
                }
                overlays.push(merged);
            }
        }
        self.remove_from_roots(&overlays, &mut changes)?;

        let mut prerequisites = Vec::new();
        if stage == Stage::Cleanup {
            prerequisites = self.find_prerequisite_overlays(id, selected)?;
            self.remove_from_roots(&prerequisites, &mut changes)?;
        }

        // Rebuild only the selected roots that read a file that the removals changed.
        let files = with_changes(self.files, &changes);
        let changed_files: Vec<&RepoPath> = changes
            .keys()
            .filter(|path| !self.created_kustomizations.contains_key(path))
            .collect();
        let mut rebuilt = BTreeMap::new();

        let mut changed_roots = self.readers.find_readers(changed_files);
        let values_files = self
            .roots
            .values()
            .filter(|built| built.root.is_values_file());
        changed_roots.extend(values_files.map(|built| built.root.path.clone()));

        for path in changed_roots
            .into_iter()
            .filter(|path| roots.contains(path))
        {
            let Some(BuiltRoot { root, .. }) = self.roots.get(&path) else {
                continue;
            };
            let built = self.builder.build_root(&files, root, Extent::Whole);
            let built = built
                .map_err(|error| self.explain_removal_error(id, root, error))?
                .with_flux_changes(root);
            rebuilt.insert(path, read_clusters(root, &built)?);
        }

        Ok(BaseWithoutIncident {
            state: self,
            rebuilt,
            prerequisites,
        })
    }

    /// Removes the overlays of later incidents that moved the same backups again, because a
    /// failback undoes the whole chain. Incidents about other storages stay.
    pub(crate) fn remove_later_overlays(
        &self,
        id: &IncidentId,
        selected: &BTreeSet<ClusterId>,
        changes: &mut FileChanges,
    ) -> anyhow::Result<()> {
        let mut overlays = Vec::new();
        for cluster in selected {
            let Some(merged) = self.merged_overlay(id, cluster) else {
                continue;
            };

            let mut others = self.incidents_of(cluster);
            others.retain(|other| other.incident.opened_at > merged.incident.opened_at);
            others.sort_by_key(|other| &other.incident.opened_at);
            let mut chain = vec![merged];
            for later in others {
                if (chain.iter()).any(|earlier| later.incident.affects_target_of(&earlier.incident))
                {
                    chain.push(later);
                }
            }

            overlays.extend(chain.into_iter().skip(1).rev());
        }

        self.remove_from_roots(&overlays, changes)
    }

    /// Removes each overlay from its root, in the given order.
    fn remove_from_roots(
        &self,
        overlays: &[&FoundIncident],
        changes: &mut FileChanges,
    ) -> anyhow::Result<()> {
        for in_root in overlays.chunk_by(|a, b| a.incident.cluster.root == b.incident.cluster.root)
        {
            let root = RepoPath::parse(&in_root[0].incident.cluster.root)?;
            remove_overlays(in_root, &self.overlay_host(&root)?, self.files, changes)?;
        }
        Ok(())
    }

    /// Returns the overlay that an incident has for a cluster in the base.
    pub(crate) fn merged_overlay(
        &self,
        id: &IncidentId,
        cluster: &ClusterId,
    ) -> Option<&FoundIncident> {
        self.incidents_of(cluster)
            .into_iter()
            .find(|merged| merged.incident.id == id.as_str())
    }

    /// Refuses to remove the overlay `merged` if a later incident depends on it: that incident has
    /// edited the same values file further, or needs a storage that this overlay defines. A build
    /// would detect neither problem.
    fn check_is_last_edit(&self, merged: &FoundIncident) -> Result<(), Failure> {
        let incident = &merged.incident;
        let cluster = incident.cluster.id();
        let is_values_file =
            (self.roots.get(&cluster.root)).is_some_and(|built| built.root.is_values_file());

        let others = self
            .incidents_of(&cluster)
            .into_iter()
            .map(|other| &other.incident);
        let later = others
            .filter(|other| {
                let edits_further = is_values_file
                    && other.opened_at > incident.opened_at
                    && other.affects_target_of(incident);
                edits_further || other.has_left_target_of(incident)
            })
            .max_by_key(|other| &other.opened_at);
        later.map_or(Ok(()), |later| {
            Err(builds_on_error(&later.id, &incident.id))
        })
    }

    /// Explains why a root does not build without an incident, if a later incident may depend on
    /// it.
    fn explain_removal_error(
        &self,
        id: &IncidentId,
        root: &Root,
        error: anyhow::Error,
    ) -> anyhow::Error {
        // Only a refusal is caused by the content of the files.
        if kind_of(&error) != FailureKind::Refused {
            return error;
        }
        let others = self.incidents.iter().map(|merged| &merged.incident);
        let others = others
            .filter(|other| other.id != id.as_str() && other.cluster.root == root.path.as_str());
        let later = others.max_by(|a, b| a.opened_at.cmp(&b.opened_at));
        let Some(later) = later else {
            return error;
        };

        builds_on_error(&later.id, id.as_str()).into()
    }
}

fn builds_on_error(later: &str, earlier: &str) -> Failure {
    let message =
        format!("incident `{later}` builds on incident `{earlier}`, which therefore cannot change");
    refused(message).hint(Hint::flag(Flag::INCIDENT, later))
}
