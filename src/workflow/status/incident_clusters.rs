//! Finds the cluster of each incident in the base. A build error is stored with its root, so that
//! `status` can still show the incidents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use leeward_adapters::builder::Builder;
use leeward_adapters::errors::error_messages;
use leeward_adapters::git::Base;
use leeward_adapters::threads::parallel;
use leeward_core::discovery::{self, Root};
use leeward_core::failure::{Failure, refused};
use leeward_core::lifecycle::IncidentState;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::{Incident, IncidentCluster};
use leeward_core::model::path::RepoPath;
use leeward_core::suggestion::{Subcommand, SuggestedCommand};
use leeward_kustomize::restrict::Restrictor;

use crate::state::incidents::IncidentRecord;
use crate::state::{Deployment, Workspace};

#[derive(Default)]
pub(super) struct IncidentClusters {
    /// The clusters of each root that builds.
    pub(super) clusters: BTreeMap<String, Vec<Cluster>>,
    /// The error message of each root that does not.
    pub(super) errors: BTreeMap<String, String>,
    pub(super) builder_notes: Vec<String>,
    /// The number of roots that have a cluster with this namespace and name.
    root_counts: BTreeMap<(String, String), usize>,
    /// The position of a cluster among those of its root, by each id that an incident can have
    /// recorded for it.
    positions: BTreeMap<ClusterId, usize>,
    /// The namespaces and names of the clusters in the roots that were not asked for.
    other_names: BTreeSet<(String, String)>,
    /// The namespaces and names that the incidents of the roots in `errors` have recorded.
    unbuilt_names: BTreeSet<(String, String)>,
}

impl IncidentClusters {
    pub(super) fn for_records(
        workspace: &Workspace,
        records: &[IncidentRecord],
        restrictor: Option<Restrictor>,
    ) -> anyhow::Result<Self> {
        let incidents = records.iter().filter_map(|record| record.incident.as_ref());
        let paths = incidents
            .clone()
            .map(|incident| incident.cluster.root.clone());
        let mut found = Self::for_roots(workspace, paths.collect(), restrictor)?;
        found.unbuilt_names = incidents
            .filter(|incident| found.errors.contains_key(&incident.cluster.root))
            .map(|incident| namespace_and_name(&incident.cluster.id()))
            .collect();
        Ok(found)
    }

    pub(super) fn for_all_roots(
        workspace: &Workspace,
        restrictor: Option<Restrictor>,
    ) -> anyhow::Result<Self> {
        let roots = &workspace.base()?.inventory()?.discovery.roots;
        let paths = roots.iter().map(|root| root.path.as_str().to_owned());
        Self::for_roots(workspace, paths.collect(), restrictor)
    }

    fn for_roots(
        workspace: &Workspace,
        paths: BTreeSet<String>,
        restrictor: Option<Restrictor>,
    ) -> anyhow::Result<Self> {
        let mut found = Self::default();
        if paths.is_empty() {
            return Ok(found);
        }

        let base = workspace.base()?;
        // If discovery fails, each root below gets its error.
        if let Ok(inventory) = base.inventory() {
            found.other_names = list_names_outside(base, &inventory.discovery.roots, &paths);
        }

        let builder = workspace.builder();
        let paths = Vec::from_iter(paths);
        let results = parallel::map_on_cores(&paths, |path| {
            load_clusters(base, path, restrictor, &builder)
        });
        for (path, result) in paths.into_iter().zip(results) {
            match result {
                Ok(clusters) => found.add_clusters(path, clusters),
                Err(error) => found.add_error(path, &error),
            }
        }
        found.builder_notes = builder.notes();
        Ok(found)
    }

    pub(super) fn lifecycle_state(&self, incident: &Incident) -> IncidentState {
        // If the cluster could not be built, assume that point-in-time recovery is on.
        let is_pitr_enabled = self
            .cluster(incident)
            .is_none_or(|cluster| cluster.backup.pitr.enabled);
        IncidentState::new(incident, is_pitr_enabled)
    }

    fn add_clusters(&mut self, root: String, clusters: Vec<Cluster>) {
        let names: BTreeSet<_> = clusters
            .iter()
            .map(|cluster| namespace_and_name(&cluster.id))
            .collect();
        for name in names {
            *self.root_counts.entry(name).or_default() += 1;
        }

        for (position, cluster) in clusters.iter().enumerate() {
            for id in IncidentCluster::matching_ids(&cluster.id) {
                self.positions.entry(id).or_insert(position);
            }
        }

        self.clusters.insert(root, clusters);
    }

    fn add_error(&mut self, root: String, error: &anyhow::Error) {
        self.errors.insert(root, error_messages(error).join(": "));
    }

    /// Returns a failure for each root that does not build, with the command that reproduces it.
    pub(super) fn failures(&self, repository_path: &Path, base: &Base) -> Vec<Failure> {
        let mut command = SuggestedCommand::leeward(Subcommand::Build);
        // Without these flags, `build` looks for the folder in the working directory.
        if repository_path != Path::new(".") {
            command = command.in_repository(repository_path, Some(&base.name));
        }

        let mut failures = Vec::new();
        for (root, error) in &self.errors {
            let message = format!(
                "`{root}` does not build, so leeward cannot tell what is in effect there: {error}"
            );
            failures.push(refused(message).hint(command.clone().operand(root)));
        }

        failures
    }

    pub(super) fn cluster(&self, incident: &Incident) -> Option<&Cluster> {
        let clusters = self.clusters.get(&incident.cluster.root)?;
        clusters.get(*self.positions.get(&incident.cluster.id())?)
    }

    /// Returns the id of an incident's cluster as the base builds it, or else as the incident
    /// recorded it.
    pub(super) fn cluster_id(&self, incident: &Incident) -> ClusterId {
        self.cluster(incident)
            .map_or_else(|| incident.cluster.id(), |cluster| cluster.id.clone())
    }

    /// Returns the short name of an incident's cluster, or its full name if another root uses the
    /// same short name.
    pub(super) fn cluster_display_name(&self, incident: &Incident) -> String {
        let id = self.cluster_id(incident);
        let roots_with_name = self
            .root_counts
            .get(&namespace_and_name(&id))
            .copied()
            .unwrap_or(0);
        // The incident's own root is among them only if it still builds the cluster.
        let own_root_count = usize::from(self.cluster(incident).is_some());

        let has_unbuilt_namesake = !self.errors.contains_key(id.root.as_str())
            && self.unbuilt_names.contains(&namespace_and_name(&id));

        if roots_with_name > own_root_count || has_unbuilt_namesake {
            id.to_string()
        } else {
            id.namespaced_name()
        }
    }

    /// Returns the full name of an incident's cluster if any root of the base, with or without an
    /// incident, has another cluster with its short name.
    pub(super) fn qualified_name(&self, incident: &Incident) -> Option<String> {
        let id = self.cluster_id(incident);
        let full_name = id.to_string();
        let is_ambiguous = self.other_names.contains(&namespace_and_name(&id))
            || self.cluster_display_name(incident) == full_name;
        is_ambiguous.then_some(full_name)
    }
}

fn namespace_and_name(id: &ClusterId) -> (String, String) {
    (id.namespace.clone().unwrap_or_default(), id.name.clone())
}

/// Returns the names of the clusters in all roots but `paths`. Skips a root that does not build.
fn list_names_outside(
    base: &Deployment,
    roots: &[Root],
    paths: &BTreeSet<String>,
) -> BTreeSet<(String, String)> {
    let others: Vec<&Root> = roots
        .iter()
        .filter(|root| !paths.contains(root.path.as_str()))
        .collect();
    let results = parallel::map_on_cores(&others, |root| base.load_clusters_unrestricted(root));
    results
        .into_iter()
        .filter_map(Result::ok)
        .flatten()
        .map(|cluster| namespace_and_name(&cluster.id))
        .collect()
}

/// Returns the clusters of one root. There are none if its folder was deleted.
fn load_clusters(
    base: &Deployment,
    path: &str,
    restrictor: Option<Restrictor>,
    builder: &Builder,
) -> anyhow::Result<Vec<Cluster>> {
    let path = RepoPath::parse(path)?;
    // A missing folder means "no clusters" only if discovery has not found the root, because the
    // root of a values file needs no folder.
    if base.discovered_root(&path)?.is_none() && discovery::resolve(&base.tree()?, &path)?.is_none()
    {
        return Ok(Vec::new());
    }
    let mut root = base.root_at(&path)?;
    root.restrictor = restrictor.unwrap_or(root.restrictor);
    base.load_clusters(&root, builder)
}
