//! Handles an overlay (an incident's patch for one cluster) that is merged but has no effect on the
//! build: nothing includes it, its `target` does not match, or a later patch overrides it.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::builder::Extent;
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{FoundIncident, Incident, Stage};
use leeward_core::plan::Plan;
use leeward_core::render::overlay::{ActivationMethod, OVERLAY_FILES};
use leeward_core::render::rebase::rebase_patch;
use leeward_core::render::yaml_edit::{self, KustomizationItem};
use leeward_core::verify::{check_overlay_effect, find_missing_change};

use super::editor::{PlannedRoot, RootEditor};
use super::removal::{OverlayHost, deactivate_overlay};
use crate::state::changes::{FileChanges, read_with_changes};
use crate::state::deployment::read_clusters;
use crate::state::incidents::branch_name;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::selection::incident::ResolvedIncident;

/// The overlays of this run's incident that have no effect, by cluster.
pub(crate) struct IneffectiveOverlays {
    by_cluster: BTreeMap<ClusterId, IneffectiveOverlay>,
}

struct IneffectiveOverlay {
    finding: Finding,
    /// The backup spec that the base builds.
    actual: BackupSpec,
    /// The backup spec with the overlay in effect, if the requested stage continues from it.
    intended: Option<BackupSpec>,
}

impl IneffectiveOverlays {
    /// Finds the ineffective overlays, and changes the clusters in `state` as if the overlays
    /// worked. A plan that starts from these clusters restores the effect.
    pub(crate) fn assume_in_effect(
        state: &mut PlanContext,
        requested: &ResolvedIncident,
        selected: &BTreeSet<ClusterId>,
    ) -> Self {
        let mut overlays = BTreeMap::new();
        for cluster in selected.iter().filter_map(|id| state.cluster(id)) {
            if let Some(overlay) = inspect_overlay(state, requested, cluster) {
                overlays.insert(cluster.id.clone(), overlay);
            }
        }

        for cluster in &mut state.clusters {
            if let Some(intended) = overlays
                .get(&cluster.id)
                .and_then(|overlay| overlay.intended.as_ref())
            {
                cluster.backup.clone_from(intended);
            }
        }
        Self {
            by_cluster: overlays,
        }
    }

    /// Adds the findings to the plan, and counts the repair as an effect of merging it.
    pub(crate) fn add_to_plan(&self, plan: &mut Plan) {
        for planned in &mut plan.clusters {
            let Some(overlay) = self.by_cluster.get(&planned.cluster.id) else {
                continue;
            };

            // The planner assumed that the overlay works. If the real cluster has none of it, then
            // every planned change takes effect with the merge.
            if overlay.intended.is_some() && overlay.actual == planned.cluster.backup {
                planned.changes_on_merge.clone_from(&planned.changes);
            }

            planned.findings.insert(0, overlay.finding.clone());
            planned.findings.sort_by_key(|finding| finding.level);
        }
    }
}

/// Returns the merged incidents whose overlay an open branch repairs without changing their
/// `incident.yaml`.
pub(crate) fn find_proposed_repairs<'a>(
    state: &'a PlanContext,
    branch: &str,
) -> anyhow::Result<Vec<&'a Incident>> {
    let PlanContext {
        repository, base, ..
    } = state;
    let Some(tip) = state.branches.open_tips.get(branch) else {
        return Ok(Vec::new());
    };
    let Some(fork) = repository.merge_base(tip, &base.commit)? else {
        return Ok(Vec::new());
    };

    // A file is pending if the branch changed it and it still differs from the base. The second
    // test is needed because after a squash merge, the base has the changes but not the commit.
    let proposed = BTreeSet::from_iter(repository.changed_paths(&fork, tip)?);
    let unmerged = BTreeSet::from_iter(repository.changed_paths(&base.commit, tip)?);
    let is_pending = |path: &str| proposed.contains(path) && unmerged.contains(path);

    let is_repaired = |FoundIncident { folder, incident }: &&FoundIncident| {
        let changes_overlay = || {
            OVERLAY_FILES
                .iter()
                .any(|name| is_pending(&format!("{folder}/{name}")))
        };
        let changes_root = || {
            state
                .overlay_host(&incident.cluster.id().root)
                .is_ok_and(|host| host.file().is_ok_and(|file| is_pending(file.as_str())))
        };

        let is_for_merged_stage = branch == branch_name(&incident.id, incident.stage);
        let keeps_incident_file = !proposed.contains(&format!("{folder}/incident.yaml"));
        let lacks_effect = || {
            state
                .find_cluster(incident)
                .is_none_or(|cluster| find_missing_change(incident, &cluster.backup).is_some())
        };

        is_for_merged_stage
            && keeps_incident_file
            && lacks_effect()
            && (changes_overlay() || changes_root())
    };

    Ok(state
        .incidents
        .iter()
        .filter(is_repaired)
        .map(|overlay| &overlay.incident)
        .collect())
}

/// Returns the cluster's overlay if it has no effect and this run has to report or repair that.
fn inspect_overlay(
    state: &PlanContext,
    requested: &ResolvedIncident,
    cluster: &Cluster,
) -> Option<IneffectiveOverlay> {
    let overlay = state.merged_overlay(&requested.id, &cluster.id)?;
    let cluster_incidents: Vec<Incident> = state
        .incidents_of(&cluster.id)
        .iter()
        .map(|other| other.incident.clone())
        .collect();

    let stage = requested.stage;
    let finding = check_overlay_effect(
        &overlay.incident,
        &cluster.backup,
        &cluster_incidents,
        stage,
    )?;
    // A cleanup continues from the cluster as it is.
    let intended = match stage {
        Stage::Cleanup => None,
        _ => Some(build_with_overlay(state, overlay, &cluster.id)?),
    };
    Some(IneffectiveOverlay {
        finding,
        actual: cluster.backup.clone(),
        intended,
    })
}

/// Builds a cluster with the patch of its overlay applied last. Returns `None` if that does not
/// restore the effect.
fn build_with_overlay(
    state: &PlanContext,
    overlay: &FoundIncident,
    id: &ClusterId,
) -> Option<BackupSpec> {
    let built = state.root(&id.root).ok()?;
    let kustomization = state.kustomization(&id.root).ok()?;
    // The editor is used only to build, so it needs no overlays and no activation methods.
    let root = PlannedRoot {
        in_base: built,
        host: OverlayHost::Kustomization(kustomization.clone()),
        reader_count: 1,
        overlays: Vec::new(),
    };

    let editor = RootEditor {
        files: state.files,
        builder: state.builder,
        methods: &[],
        root: &root,
    };

    let mut changes = FileChanges::new();
    deactivate_overlay(overlay, &kustomization, state.files, &mut changes).ok()?;
    let patch_input = editor
        .build_patch_input(ActivationMethod::Append, state.cluster(id)?, &changes)
        .ok()?;

    let file = overlay.folder.join("backup-patch.yaml").ok()?;
    if let Some(patch) = rebase_patch(
        &state.files.read(file.as_str()).ok()?,
        &overlay.incident,
        &patch_input,
    ) {
        changes.insert(file, Some(patch));
    }

    let [_component_path, patch_path] = overlay.activation_entries();
    let item = KustomizationItem {
        path: patch_path,
        target: Some(editor.choose_target(&patch_input)),
    };
    let edited = yaml_edit::insert_item(
        &read_with_changes(state.files, &kustomization, &changes).ok()?,
        &item,
    )
    .ok()?;
    changes.insert(kustomization, Some(edited));

    let result = editor.build(&changes, Extent::Whole).ok()?;
    let cluster = read_clusters(&built.root, &result)
        .ok()?
        .into_iter()
        .find(|cluster| cluster.id == *id)?;
    find_missing_change(&overlay.incident, &cluster.backup)
        .is_none()
        .then_some(cluster.backup)
}
