//! Describes the cluster of a Restore as Git has it after the merge.

use serde_json::Value;

use crate::discovery::Root;
use crate::model::cluster::Cluster;
use crate::model::object::{Object, ObjectId, PXC_KIND};
use crate::model::path::RepoPath;
use crate::preview::changed_roots::ChangedRoot;
use crate::preview::controller::desired::desired_object;
use crate::preview::identity::is_same;
use crate::preview::{PredictedCluster, RootController};

pub struct DeclaredCluster {
    pub root: RepoPath,
    pub(super) manifest: Value,
    /// Whether `manifest` has only the fields of leeward's model of the chart.
    pub(super) is_from_chart: bool,
    /// Whether the change adds the cluster.
    pub(super) is_new: bool,
    /// The Kustomization, Application or `HelmRelease` that applies it. Its value is null if the root
    /// does not have it.
    pub(super) controller: Option<Object>,
    /// Whether that controller also applies the Restore.
    pub(super) is_applied_with_restore: bool,
}

impl DeclaredCluster {
    /// Finds the cluster's manifest in the root of its Restore.
    pub(super) fn in_changed_root(
        id: &ObjectId,
        change: &ChangedRoot,
        controller: &RootController,
    ) -> Option<Self> {
        let is_cluster = |object: &Object| is_same(&object.id, id);
        let cluster = change
            .built
            .after
            .iter()
            .find(|object| is_cluster(object))?;
        Some(Self {
            root: change.built.path.clone(),
            manifest: desired_object(&cluster.value, &cluster.id, controller, None).value,
            is_from_chart: false,
            is_new: !change.built.before.iter().any(is_cluster),
            controller: owner(&change.root),
            is_applied_with_restore: true,
        })
    }

    /// Describes a cluster from a Helm release or from another root. `objects` are those of its root.
    pub fn from_cluster(
        cluster: &Cluster,
        root: &Root,
        objects: &[&Object],
        is_new: bool,
    ) -> Option<Self> {
        let predicted = PredictedCluster::new(cluster);
        let (manifest, controller) = if let Some(predicted) = &predicted {
            let installer = predicted.installer().map(|id| Object {
                id: id.clone(),
                value: find_manifest(objects, &id.kind, id.namespace.as_deref(), &id.name)
                    .unwrap_or_default(),
            });
            let mut manifest = predicted.object.value.clone();
            if cluster.backup_source.release()?.has_known_defaults() {
                manifest["spec"]["pxc"]["image"] = cluster.server.image.clone().into();
            } else {
                manifest["spec"]["crVersion"].take();
                manifest["spec"]["pxc"]["image"].take();
            }
            (manifest, installer)
        } else {
            let id = &cluster.id;
            (
                find_manifest(objects, PXC_KIND, id.namespace.as_deref(), &id.name)?,
                owner(root),
            )
        };
        Some(Self {
            root: root.path.clone(),
            manifest,
            is_from_chart: predicted.is_some(),
            is_new,
            controller,
            is_applied_with_restore: false,
        })
    }
}

/// A manifest without a namespace gets it from its controller.
fn find_manifest(
    objects: &[&Object],
    kind: &str,
    namespace: Option<&str>,
    name: &str,
) -> Option<Value> {
    objects
        .iter()
        .filter(|object| object.id.kind == kind && object.id.name == name)
        .max_by_key(|object| object.id.namespace.as_deref() == namespace)
        .map(|object| object.value.clone())
}

fn owner(root: &Root) -> Option<Object> {
    Some(Object::new(root.owner.as_ref()?.manifest.clone()))
}
