//! Hides the values from Secrets in the manifests that a dry run prints, by the rule of `preview`.

use serde_json::Value;

use super::copy::build_copy;
use crate::model::cluster::Cluster;
use crate::model::drill::DrillFailure;
use crate::model::drill_settings::DrillSettings;
use crate::model::observed::ClusterState;
use crate::model::substitution::Substitution;
use crate::preview::origins::hide_live_values;
use crate::redact::hide_in_object;

/// The drilled cluster as Git has it.
pub struct DeclaredSource<'a> {
    pub cluster: &'a Cluster,
    /// `None` if Helm renders the cluster.
    pub manifest: Option<&'a Value>,
    /// That of its Flux Kustomization.
    pub substitution: Option<&'a Substitution>,
}

impl DeclaredSource<'_> {
    /// Returns `copy` with the `spec` that may be shown. The other manifests are built from it.
    ///
    /// # Errors
    /// Fails if no copy can be made of `live`.
    pub fn hide_in_copy(
        &self,
        copy: &Value,
        live: &ClusterState,
        settings: &DrillSettings,
    ) -> Result<Value, DrillFailure> {
        let shown = hide_live_values(&live.value, self.cluster, self.manifest, self.substitution);
        let mut copy = copy.clone();
        copy["spec"] = build_copy(&ClusterState::from_value(&shown), settings)?["spec"].take();
        Ok(copy)
    }
}

/// Hides the settings of the storages that a Restore reads.
pub fn hide_in_restore(restore: &mut Value) {
    for pointer in ["/spec/backupSource", "/spec/pitr"] {
        restore
            .pointer_mut(pointer)
            .into_iter()
            .for_each(hide_in_object);
    }
}
