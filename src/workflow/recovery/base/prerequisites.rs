//! Finds the overlays of earlier incidents that a cleanup has to remove too.

use std::collections::BTreeSet;

use leeward_adapters::builder::Extent;
use leeward_core::failure::{FailureKind, kind_of};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::{FoundIncident, Stage};
use leeward_core::model::name::IncidentId;
use leeward_core::model::path::RepoPath;
use leeward_core::render::json_patch;
use leeward_core::render::overlay::OVERLAY_FILES;

use super::PlanContext;
use crate::state::changes::with_changes;
use crate::workflow::recovery::overlay::removal::remove_overlays;

impl PlanContext<'_> {
    /// Returns the overlays of earlier incidents, if the overlay of `id` does not build without
    /// them. A cleanup moves the changes of `id` into the manifests, and after that the earlier
    /// overlays could no longer be cleaned up on their own.
    ///
    /// If `id` has failed back, the result has the earlier incidents that have failed back from the
    /// same target. The overlays of one cluster are sorted from the newest to the oldest.
    pub(super) fn find_prerequisite_overlays(
        &self,
        id: &IncidentId,
        selected: &BTreeSet<ClusterId>,
    ) -> anyhow::Result<Vec<&FoundIncident>> {
        let mut prerequisites = Vec::new();
        for cluster in selected {
            let Some(merged) = self.merged_overlay(id, cluster) else {
                continue;
            };
            let current = &merged.incident;

            let mut earlier = self.incidents_of(cluster);
            earlier.retain(|overlay| {
                overlay.incident.id != current.id && overlay.incident.opened_at <= current.opened_at
            });
            earlier.sort_by_key(|overlay| &overlay.incident.opened_at);
            earlier.reverse();
            if current.stage == Stage::Failback {
                earlier.retain(|overlay| current.has_left_target_of(&overlay.incident));
            }
            if earlier.is_empty() {
                continue;
            }

            let root = &self.root(&cluster.root)?.root;
            let depends_on_earlier = if current.stage == Stage::Failback {
                true
            } else if root.is_values_file() {
                (earlier.iter()).any(|overlay| current.affects_target_of(&overlay.incident))
            } else if self.expects_renamed_schedule(&cluster.root, merged, &earlier)? {
                true
            } else {
                // Try a build that keeps the overlay of `id` and lacks the earlier ones. Clusters
                // with the same incidents can differ in this, so each needs a build of its own.
                let mut trial = self.created_kustomizations.clone();
                let host = self.overlay_host(&cluster.root)?;
                let built =
                    remove_overlays(&earlier, &host, self.files, &mut trial).and_then(|()| {
                        let files = with_changes(self.files, &trial);
                        self.builder.build_root(&files, root, Extent::Whole)
                    });
                built.is_err_and(|error| kind_of(&error) == FailureKind::Refused)
            };
            if depends_on_earlier {
                prerequisites.extend(earlier);
            }
        }

        Ok(prerequisites)
    }

    /// Returns whether the patch of `current` tests for a schedule name that one of the `earlier`
    /// overlays sets. It then fails without them, as after two failovers in a row.
    fn expects_renamed_schedule(
        &self,
        root: &RepoPath,
        current: &FoundIncident,
        earlier: &[&FoundIncident],
    ) -> anyhow::Result<bool> {
        let Some(patch) = self.find_applied_patch(root, current)? else {
            return Ok(false);
        };
        let Some(operations) = json_patch::parse(&self.files.read(patch.as_str())?) else {
            return Ok(false);
        };
        let is_expected = |name: &str| {
            operations
                .iter()
                .any(|operation| operation["op"] == "test" && operation["value"] == name)
        };

        for overlay in earlier {
            let sets_expected_name = overlay.incident.schedules.iter().any(|schedule| {
                schedule.new_name != schedule.original_name && is_expected(&schedule.new_name)
            });
            if sets_expected_name
                && overlay.incident.writes_to_target()
                && self.find_applied_patch(root, overlay)?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the patch file of an overlay, if it exists and the build of `root` reads it.
    fn find_applied_patch(
        &self,
        root: &RepoPath,
        overlay: &FoundIncident,
    ) -> anyhow::Result<Option<RepoPath>> {
        let [patch_name, ..] = OVERLAY_FILES;
        let patch = overlay.folder.join(patch_name)?;
        let is_applied = self.files.entry(patch.as_str())?.is_some()
            && self.readers.find_readers([&patch]).contains(root);
        Ok(is_applied.then_some(patch))
    }
}
