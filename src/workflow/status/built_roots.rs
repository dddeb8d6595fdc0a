//! Builds roots (the kustomizations that are deployed) from the base branch, to get the effective
//! settings of their clusters. A build error is stored with its root, so that `status` can still
//! show the incidents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::StatusRequest;
use crate::builder::Builder;
use crate::discovery::{self, Root};
use crate::failure::{Failure, refused};
use crate::git::{Base, Repository, Tree};
use crate::kustomize::files::Entry;
use crate::kustomize::restrict::Restrictor;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{Incident, IncidentCluster};
use crate::model::path::RepoPath;
use crate::suggestion::{Subcommand, SuggestedCommand};
use crate::workflow::errors::error_messages;
use crate::workflow::incidents::IncidentRecord;
use crate::workflow::roots::load_root_clusters;

#[derive(Default)]
pub(super) struct BuiltRoots {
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
}

impl BuiltRoots {
    pub(super) fn build_for_incidents(
        repository: &Repository,
        base: &Base,
        records: &[IncidentRecord],
        request: &StatusRequest,
    ) -> Self {
        let incidents = records.iter().filter_map(|record| record.incident.as_ref());
        Self::build(
            repository,
            base,
            incidents
                .map(|incident| incident.cluster.root.clone())
                .collect(),
            request,
        )
    }

    /// Builds every root that can contain a cluster.
    pub(super) fn build_all(
        repository: &Repository,
        base: &Base,
        request: &StatusRequest,
    ) -> anyhow::Result<Self> {
        let roots = BaseRoots::discover(repository, base)?.roots;
        Ok(Self::build(
            repository,
            base,
            roots
                .iter()
                .map(|root| root.path.as_str().to_owned())
                .collect(),
            request,
        ))
    }

    fn build(
        repository: &Repository,
        base: &Base,
        paths: BTreeSet<String>,
        request: &StatusRequest,
    ) -> Self {
        let mut built = Self::default();
        if paths.is_empty() {
            return built;
        }

        let builder = request.build.create_builder();
        let discovered = BaseRoots::discover(repository, base);
        if let Ok(roots) = &discovered {
            // These builds are not part of the result, so the notes do not list them.
            built.other_names = roots.list_names_outside(&paths, &builder.fork());
        }

        for path in paths {
            match &discovered {
                Ok(roots) => match roots.load_clusters(&path, request.restrictor, &builder) {
                    Ok(clusters) => built.add_clusters(path, clusters),
                    Err(error) => built.add_error(path, &error),
                },
                Err(error) => built.add_error(path, error),
            }
        }

        built.builder_notes = builder.notes();
        built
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

        if roots_with_name > own_root_count {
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

/// The files and roots of the base, discovered once for all builds.
struct BaseRoots<'a> {
    tree: Tree<'a>,
    paths: Vec<(String, Entry)>,
    remote_urls: Vec<String>,
    /// Sorted by path.
    roots: Vec<Root>,
}

impl<'a> BaseRoots<'a> {
    fn discover(repository: &'a Repository, base: &Base) -> anyhow::Result<Self> {
        let tree = repository.tree(&base.commit)?;
        let paths = tree.walk()?;
        let remote_urls = tree.remote_addresses()?;
        let roots = discovery::discover(&tree, &paths, &remote_urls)?.roots;
        Ok(Self {
            tree,
            paths,
            remote_urls,
            roots,
        })
    }

    /// Returns the names of the clusters in all roots but `paths`. Skips a root that does not build.
    fn list_names_outside(
        &self,
        paths: &BTreeSet<String>,
        builder: &Builder,
    ) -> BTreeSet<(String, String)> {
        let others = self
            .roots
            .iter()
            .filter(|root| !paths.contains(root.path.as_str()));
        others
            .filter_map(|root| {
                self.load_clusters(root.path.as_str(), Some(Restrictor::None), builder)
                    .ok()
            })
            .flatten()
            .map(|cluster| namespace_and_name(&cluster.id))
            .collect()
    }

    /// Builds one root and returns its clusters. There are none if its folder was deleted.
    fn load_clusters(
        &self,
        path: &str,
        restrictor: Option<Restrictor>,
        builder: &Builder,
    ) -> anyhow::Result<Vec<Cluster>> {
        let path = RepoPath::parse(path)?;

        let mut root = match self.roots.binary_search_by(|root| root.path.cmp(&path)) {
            Ok(index) => self.roots[index].clone(),
            // The root of a values file needs no folder, so this applies only to undiscovered roots.
            Err(_) if discovery::resolve(&self.tree, &path)?.is_none() => return Ok(Vec::new()),
            Err(_) => discovery::find_root_at(&self.tree, &self.paths, &self.remote_urls, &path)?,
        };
        root.restrictor = restrictor.unwrap_or(root.restrictor);
        load_root_clusters(&self.tree, &root, builder)
    }
}
