//! Reads a root (deployed folder) that no longer builds because its overlay is stale.
//!
//! An overlay is the patch that an incident merged for a cluster. It goes stale if the cluster's
//! manifests are edited so that the patch no longer applies.

use leeward_adapters::builder::Extent;
use leeward_core::discovery::Root;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Stage;
use leeward_core::render::rebase::rebase_patch;

use super::PlanContext;
use super::root::LoadedRoot;
use crate::state::changes::{FileChanges, with_changes};
use crate::state::deployment::read_clusters;
use crate::workflow::recovery::overlay::removal::{OverlayHost, remove_overlay};

impl PlanContext<'_> {
    /// Loads the root with its overlays either removed or rebased. `removal` holds the file changes
    /// that remove all of them.
    ///
    /// The first stage, protect, renders its overlay from the bare manifests. Later stages continue
    /// from the patched cluster, so for them the patches are rebased onto the edited manifests.
    fn load_removed_or_rebased(&self, root: &Root, removal: &FileChanges) -> Option<LoadedRoot> {
        let load_with = |changes: &FileChanges| {
            LoadedRoot::load_from_files(
                &with_changes(self.files, changes),
                self.builder,
                root.clone(),
            )
            .ok()
        };

        let stage = self.request.incident.stage;
        if stage == Stage::Protect {
            return load_with(removal);
        }

        let built = self
            .builder
            .build_root(&with_changes(self.files, removal), root, Extent::Whole)
            .ok()?;

        let unpatched_clusters = read_clusters(root, &built.with_flux_changes(root)).ok()?;
        if let Some(rebased) = self
            .rebase_overlays(&unpatched_clusters)
            .and_then(|changes| load_with(&changes))
        {
            return Some(rebased);
        }

        // The patches cannot be rebased. Going on without them is safe only if no cluster needs
        // them: a failback would drop the new storages, and a cleanup would return to the failed
        // one.
        if unpatched_clusters
            .iter()
            .any(|cluster| self.needs_overlay(cluster))
        {
            return None;
        }
        load_with(removal)
    }

    /// Returns the patches, rebased onto `clusters`, which were built without them. A cluster
    /// with several overlays is skipped, because those may build on each other.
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

    /// Returns whether a cluster, built without its overlays, writes to a storage that an overlay
    /// had moved its backups away from.
    fn needs_overlay(&self, cluster: &Cluster) -> bool {
        let is_resume = self.request.incident.stage == Stage::Resume;
        self.incidents_of(&cluster.id).into_iter().any(|overlay| {
            let incident = &overlay.incident;
            // The step from protect to resume is refused later anyway, with the better advice to
            // render stage protect again.
            if is_resume && incident.stage == Stage::Protect {
                return false;
            }

            let old_storages = &incident.affected.storages;
            incident.writes_to_target() && old_storages.iter().any(|name| cluster.backup.uses(name))
        })
    }

    /// Loads a root whose overlays no longer fit its manifests, so that this run can render them
    /// again.
    ///
    /// Returns `None` if the root does not build without them either, or if the stage needs their
    /// effect and it cannot be reconstructed.
    pub(crate) fn load_with_stale_overlays(&mut self, root: &Root) -> Option<LoadedRoot> {
        let overlays: Vec<_> = self
            .incidents
            .iter()
            .filter(|overlay| overlay.incident.cluster.root == root.path.as_str())
            .collect();
        if overlays.is_empty() {
            return None;
        }

        let host = OverlayHost::Kustomization(self.kustomization(&root.path).ok()?);
        let mut removal = FileChanges::new();
        for overlay in overlays {
            remove_overlay(overlay, &host, self.files, &mut removal).ok()?;
        }
        let loaded = self.load_removed_or_rebased(root, &removal)?;
        let message = format!(
            "`{}` does not build since its manifests changed below leeward's overlay: merging this fixes it",
            root.path
        );
        self.findings
            .push(Finding::warn(ids::ROOT_UNBUILDABLE, message));

        Some(loaded)
    }
}
