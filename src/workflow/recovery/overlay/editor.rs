//! The state for editing one root (deployed folder). Adding an overlay (an incident's patch for one
//! cluster) and cleaning one up both use it to build and check their result.

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_core::model::incident::FoundIncident;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::ClusterPlan;
use leeward_core::redact::secret_values;
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::render::proof::ProofMismatch;
use leeward_kustomize::files::Files;

use super::proof::prove_plans;
use super::removal::OverlayHost;
use crate::state::changes::{FileChanges, with_changes};
use crate::workflow::recovery::base::BuiltRoot;

/// Edits and builds one root. It is independent of other roots, so several can run in parallel.
pub(crate) struct RootEditor<'a> {
    /// The files of the base, including the changes to the roots that this one includes.
    pub(crate) files: &'a dyn Files,
    pub(crate) builder: &'a Builder,
    /// The activation methods to try, in order.
    pub(crate) methods: &'static [ActivationMethod],
    pub(crate) root: &'a PlannedRoot<'a>,
}

/// A root with the overlays to add to it.
pub(crate) struct PlannedRoot<'a> {
    /// The root in the base.
    pub(crate) in_base: &'a BuiltRoot,
    pub(crate) host: OverlayHost,
    /// The number of kustomizations that read this one, including itself.
    pub(crate) reader_count: usize,
    pub(crate) overlays: Vec<PlannedOverlay<'a>>,
}

/// The overlay to write for one cluster.
pub(crate) struct PlannedOverlay<'a> {
    pub(crate) plan: &'a ClusterPlan,
    pub(crate) folder: RepoPath,
    /// The overlay of the same incident that is already in the base.
    pub(crate) merged_overlay: Option<&'a FoundIncident>,
}

/// A cluster whose change is in effect in a build that matches the plan.
pub(crate) struct RebuiltCluster {
    /// `None` if the change is in the cluster's own manifest or Helm values.
    pub(crate) method: Option<ActivationMethod>,
    /// The reason why the preferred method was rejected.
    pub(crate) fallback_reason: Option<String>,
    /// The cluster's YAML in the build of the base.
    pub(crate) yaml_before: String,
    /// The cluster's YAML in the build of the result.
    pub(crate) yaml_after: String,
    /// The values to redact from `yaml_before` and `yaml_after`.
    pub(crate) secret_values: Vec<String>,
}

impl RootEditor<'_> {
    /// Records the YAML of a cluster in the base and in `built`, for the report's diff.
    pub(crate) fn record_activation(
        &self,
        plan: &ClusterPlan,
        method: Option<ActivationMethod>,
        built: &BuildOutput,
    ) -> RebuiltCluster {
        let find_yaml_and_secrets = |output: &BuildOutput| {
            let source = &plan.cluster.backup_source;
            let found = output
                .objects
                .iter()
                .find(|item| item.object.id == source.object);
            found.map_or_default(|item| {
                let mut secrets = secret_values(&item.object.value);
                let Some(yaml) = source.predicted_yaml(&item.object) else {
                    return (item.text.clone(), secrets);
                };

                // The report shows only the predicted cluster, not the Helm values. So do not mask
                // a secret that is part of the cluster's id: masking the password `shop` in the
                // name `shop-pxc-db` would reveal it.
                let id = plan.cluster.id.to_string();
                secrets.retain(|secret| !id.contains(secret));
                secrets.extend(
                    source
                        .cluster_object(&item.object)
                        .iter()
                        .flat_map(|cluster| secret_values(&cluster.value)),
                );
                (yaml, secrets)
            })
        };

        let (yaml_before, mut secrets) = find_yaml_and_secrets(&self.root.in_base.built);
        let (yaml_after, secrets_after) = find_yaml_and_secrets(built);
        secrets.extend(secrets_after);
        RebuiltCluster {
            method,
            fallback_reason: None,
            yaml_before,
            yaml_after,
            secret_values: secrets,
        }
    }

    /// Checks that `built` differs from the base exactly as the plans of `overlays` require.
    pub(crate) fn prove_build(
        &self,
        overlays: &[PlannedOverlay],
        built: &BuildOutput,
    ) -> Result<(), Box<ProofMismatch>> {
        prove_plans(
            &overlays
                .iter()
                .map(|overlay| overlay.plan)
                .collect::<Vec<_>>(),
            &self.root.in_base.built,
            built,
        )
    }

    /// Builds the root with `changes`. A whole build also gets the controller's namespace and
    /// variables.
    pub(crate) fn build(
        &self,
        changes: &FileChanges,
        extent: Extent,
    ) -> anyhow::Result<BuildOutput> {
        let files = with_changes(self.files, changes);
        let root = &self.root.in_base.root;
        let built = self.builder.build_root(&files, root, extent)?;
        Ok(if extent == Extent::Whole {
            built.with_flux_changes(root)
        } else {
            built
        })
    }
}
