//! Reads a root that no longer builds because its manifests were edited after an overlay was merged.

use super::BaseState;
use super::root::{LoadedRoot, read_clusters};
use crate::builder::Extent;
use crate::discovery::Root;
use crate::model::cluster::Cluster;
use crate::model::finding::Finding;
use crate::model::incident::Stage;
use crate::render::rebase::rebase_patch;
use crate::workflow::recovery::changes::{FileChanges, with_changes};
use crate::workflow::recovery::overlay::removal::remove_overlay;

impl BaseState<'_> {
    /// Reads the root as the requested stage needs it. `removal` takes all overlays out of the root.
    ///
    /// Stage protect starts again from the manifests. Later stages continue from the effect of the overlay.
    pub(crate) fn read_stale_root(&self, root: &Root, removal: &FileChanges) -> Option<LoadedRoot> {
        let read = |changes: &FileChanges| {
            LoadedRoot::load(
                &with_changes(self.files, changes),
                self.builder,
                root.clone(),
            )
            .ok()
        };

        let stage = self.request.incident.stage;
        if stage == Stage::Protect {
            return read(removal);
        }

        let built = self
            .builder
            .build(
                &with_changes(self.files, removal),
                &root.path,
                root.restrictor,
                Extent::Whole,
            )
            .ok()?;

        let clusters = read_clusters(root, &built.with_flux_changes(root)).ok()?;
        if let Some(rebased) = self
            .rebase_overlays(&clusters)
            .and_then(|changes| read(&changes))
        {
            return Some(rebased);
        }

        // Without the effect of the overlay, failback would drop the new storages, and cleanup would return to the failed
        // one.
        if clusters.iter().any(|cluster| self.needs_overlay(cluster)) {
            return None;
        }
        read(removal)
    }

    /// Returns the patches fitted to the clusters, which are built without them. Overlays that may build on each other
    /// are left as they are.
    fn rebase_overlays(&self, clusters: &[Cluster]) -> Option<FileChanges> {
        let mut changes = FileChanges::new();
        for cluster in clusters {
            let [overlay] = self.incidents_of(&cluster.id)[..] else {
                continue;
            };
            let file = overlay.folder.join("backup-patch.yaml").ok()?;
            let patch = rebase_patch(
                &self.files.read(file.as_str()).ok()?,
                &overlay.incident,
                cluster,
            )?;
            changes.insert(file, Some(patch));
        }

        Some(changes)
    }

    /// Returns whether a cluster, built without its overlays, writes to a storage that one of them left.
    fn needs_overlay(&self, cluster: &Cluster) -> bool {
        // A first resume refuses by itself, and suggests rendering stage protect again.
        let is_resume = self.request.incident.stage == Stage::Resume;
        let incidents = self
            .incidents_of(&cluster.id)
            .into_iter()
            .map(|overlay| &overlay.incident);
        let mut incidents =
            incidents.filter(|incident| !(is_resume && incident.stage == Stage::Protect));

        incidents.any(|incident| {
            incident.has_moved()
                && incident
                    .from
                    .storages
                    .iter()
                    .any(|name| cluster.backup.uses(name))
        })
    }

    /// Loads a root whose overlays no longer fit its manifests, so that this run can render them again.
    ///
    /// Returns `None` if the root does not build without them either, or if the stage needs their effect and it cannot
    /// be reconstructed.
    pub(crate) fn load_with_stale_overlays(&mut self, root: &Root) -> Option<LoadedRoot> {
        let mut overlays = self
            .incidents
            .iter()
            .filter(|overlay| overlay.incident.cluster.root == root.path.as_str())
            .peekable();
        overlays.peek()?;

        let kustomization = self.kustomization(&root.path).ok()?;
        let mut changes = FileChanges::new();
        overlays
            .try_for_each(|merged| remove_overlay(merged, &kustomization, self.files, &mut changes))
            .ok()?;
        let loaded = self.read_stale_root(root, &changes)?;
        let message = format!(
            "`{}` does not build since its manifests changed below leeward's overlay: merging this mends it",
            root.path
        );
        self.findings
            .push(Finding::warn("root-unbuildable", message));

        Some(loaded)
    }
}
