//! Finds the [former ids](leeward_core::model::former_ids) of a commit's clusters, and applies them to
//! incident records, settings and flags.
//!
//! A root that does not build has no former ids. The workflows report its error.

use std::sync::Arc;

use leeward_adapters::threads::parallel;
use leeward_core::discovery::{FormerRoot, IncidentFile, Root};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::former_ids::FormerIds;
use leeward_core::model::incident::{FoundIncident, Incident};
use leeward_core::model::path::RepoPath;
use leeward_core::model::selector::Selector;

use super::builds::{apply_flux_changes, without_restrictor};
use super::read_clusters::parse_clusters;
use super::{Deployment, cached};

impl Deployment {
    /// Lets the names in `config` match the former ids of the clusters too.
    pub(crate) fn add_former_ids(&self, config: Config) -> Config {
        let selectors: Vec<Selector<'_>> = config.selectors().map(Selector::new).collect();
        let former_ids = self.former_ids_for(&selectors);
        config.with_former_ids(former_ids)
    }

    /// Returns the id of the cluster that a flag names by its former id, or else the flag's value.
    pub(crate) fn update_selector(&self, text: &str) -> String {
        let selector = Selector::new(text);
        let list_clusters = || {
            let roots = self.roots_for(selector);
            let clusters = roots
                .iter()
                .flat_map(|root| self.load_clusters_unrestricted(root));
            clusters.flatten().map(|cluster| cluster.id).collect()
        };
        self.former_ids_for(&[selector])
            .resolve(text, list_clusters)
            .map_or_else(|| text.to_owned(), ToString::to_string)
    }

    /// Returns `incident` with the current id of its cluster.
    pub(crate) fn update_incident(&self, incident: Incident) -> Incident {
        let former_ids = self.former_ids_in(&incident.cluster.id().root);
        former_ids.update(&incident).unwrap_or(incident)
    }

    /// Like [`Self::update_incident`], for several overlays.
    pub(crate) fn update_overlays(&self, overlays: Vec<FoundIncident>) -> Vec<FoundIncident> {
        let update = |overlay: FoundIncident| FoundIncident {
            incident: self.update_incident(overlay.incident),
            ..overlay
        };
        overlays.into_iter().map(update).collect()
    }

    /// Like [`Self::update_incident`], for a record that may not parse.
    pub(super) fn update_file(&self, file: &IncidentFile) -> anyhow::Result<IncidentFile> {
        let mut file = file.clone();
        if let Some(found) = file.to_found()
            && let Some(updated) = self.former_ids_in(&file.root).update(&found.incident)
        {
            file.bytes = serde_json::to_vec(&updated)?.into();
        }
        Ok(file)
    }

    /// Returns `None` if the cluster's id has not changed.
    pub(crate) fn former_id(&self, current: &ClusterId) -> Option<ClusterId> {
        self.former_ids_in(&current.root)
            .former_id(current)
            .cloned()
    }

    /// Returns the incidents of the commit with the ids that their records have.
    pub(crate) fn stored_incidents(&self) -> anyhow::Result<&[FoundIncident]> {
        cached(&self.stored_incidents, || {
            let files = self.stored_incident_files()?;
            Ok(files.iter().filter_map(IncidentFile::to_found).collect())
        })
        .map(Vec::as_slice)
    }

    /// Builds only the roots in which one of `selectors` can be a former id.
    fn former_ids_for(&self, selectors: &[Selector<'_>]) -> FormerIds {
        let mut paths = Vec::new();
        for &selector in selectors {
            for root in self.roots_for(selector) {
                if let Ok(Some(former)) = &*self.former_root(root)
                    && (former.renames || selector.namespace == Some("-"))
                {
                    paths.push(&root.path);
                }
            }
        }
        paths.sort();
        paths.dedup();

        let mut former_ids = FormerIds::default();
        for of_root in parallel::map_on_cores(&paths, |path| self.former_ids_in(path)) {
            former_ids.merge(&of_root);
        }
        former_ids
    }

    /// Returns the roots whose clusters `selector` can match.
    fn roots_for(&self, selector: Selector<'_>) -> Vec<&Root> {
        let Ok(inventory) = self.inventory() else {
            return Vec::new();
        };
        match selector.root.map(RepoPath::parse) {
            None => inventory.discovery.roots.iter().collect(),
            Some(path) => Vec::from_iter(path.ok().and_then(|path| self.find_root(&path))),
        }
    }

    fn find_root(&self, path: &RepoPath) -> Option<&Root> {
        self.discovered_root(path).ok().flatten()
    }

    fn former_root(&self, root: &Root) -> Arc<anyhow::Result<Option<FormerRoot>>> {
        self.former_roots.get_or_init(root.path.clone(), || {
            self.inventory()?.former_root(&self.tree()?, root)
        })
    }

    fn former_ids_in(&self, path: &RepoPath) -> Arc<FormerIds> {
        self.former_ids.get_or_init(path.clone(), || {
            self.find_root(path)
                .and_then(|root| self.load_former_ids(root).ok())
                .unwrap_or_default()
        })
    }

    fn load_former_ids(&self, root: &Root) -> anyhow::Result<FormerIds> {
        let Ok(Some(former)) = &*self.former_root(root) else {
            return Ok(FormerIds::default());
        };
        let current = self.load_clusters_unrestricted(root)?;
        let clusters = self.load_former_clusters(&former.root)?;
        Ok(FormerIds::from_builds(&clusters, &current, &former.affixes))
    }

    fn load_former_clusters(&self, root: &Root) -> anyhow::Result<Vec<Cluster>> {
        let build = |root: &Root| self.build_cluster_manifests(root, &self.builder);
        let without_settings = root.with_only_owner(None);
        // Unless the owner has build settings, the first attempt is also the root's current build,
        // and so comes from the cache.
        let built =
            build(&without_settings).or_else(|_| build(&without_restrictor(&without_settings)))?;
        parse_clusters(root, &apply_flux_changes(built, root))
    }
}
