//! Describes the cluster of a Restore as Git has it after the merge.

use serde_json::{Value, json};

use crate::discovery::Root;
use crate::model::cluster::Cluster;
use crate::model::helm::{Release, UnreadValues};
use crate::model::keyring::Keyring;
use crate::model::object::{Object, ObjectId, PXC_KIND};
use crate::model::path::RepoPath;
use crate::preview::changed_roots::ChangedRoot;
use crate::preview::controller::desired::desired_object;
use crate::preview::identity::is_same;
use crate::preview::{PredictedCluster, RootController};

pub struct DeclaredCluster {
    pub root: RepoPath,
    pub(super) manifest: Value,
    pub(super) keyring: Keyring,
    /// Whether `manifest` has only the fields of leeward's model of the chart.
    pub(super) is_from_chart: bool,
    /// Whether its Helm release may set storages through values that Git does not show.
    pub(super) has_unread_values: bool,
    /// The cluster before the change, unless the change adds it.
    pub(super) earlier: Option<Value>,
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
        let as_applied =
            |object: &Object| desired_object(&object.value, &object.id, controller, None).value;
        let cluster = change
            .built
            .after
            .iter()
            .find(|object| is_cluster(object))?;
        Some(Self {
            root: change.built.path.clone(),
            manifest: as_applied(cluster),
            keyring: Keyring::from_cluster(&cluster.value),
            is_from_chart: false,
            has_unread_values: false,
            earlier: change
                .built
                .before
                .iter()
                .find(|object| is_cluster(object))
                .map(as_applied),
            controller: owner(&change.root),
            is_applied_with_restore: true,
        })
    }

    /// Describes a cluster from a Helm release or from another root. `objects` are those of its root.
    pub fn from_cluster(
        cluster: &Cluster,
        root: &Root,
        objects: &[&Object],
        earlier: Option<&Cluster>,
    ) -> Option<Self> {
        let predicted = PredictedCluster::new(cluster);
        let (manifest, controller) = if let Some(predicted) = &predicted {
            let installer = predicted.installer().map(|id| Object {
                id: id.clone(),
                value: find_manifest(objects, &id.kind, id.namespace.as_deref(), &id.name)
                    .unwrap_or_default(),
            });
            (predict_manifest(cluster), installer)
        } else {
            let id = &cluster.id;
            (
                find_manifest(objects, PXC_KIND, id.namespace.as_deref(), &id.name)?,
                owner(root),
            )
        };
        Some(Self {
            manifest,
            earlier: earlier.map(predict_manifest),
            controller,
            ..Self::from_settings(cluster)
        })
    }

    /// Describes a cluster without a build of its root, and so without its controller.
    pub(crate) fn from_settings(cluster: &Cluster) -> Self {
        let release = cluster.backup_source.release();
        Self {
            root: cluster.id.root.clone(),
            manifest: predict_manifest(cluster),
            keyring: cluster.server.keyring,
            is_from_chart: release.is_some(),
            has_unread_values: release.zip(cluster.backup_source.document()).is_some_and(
                |(release, document)| {
                    UnreadValues::from_release(release, document).may_set("/spec/backup/storages")
                },
            ),
            earlier: Some(predict_manifest(cluster)),
            controller: None,
            is_applied_with_restore: false,
        }
    }
}

/// Returns a manifest with the fields that leeward's model of the cluster has.
fn predict_manifest(cluster: &Cluster) -> Value {
    let mut manifest = match cluster.backup_source.predicted_object() {
        Some(object) => object.value.clone(),
        None => json!({"spec": {
            "crVersion": cluster.cr_version,
            "pause": cluster.is_paused,
            "backup": cluster.backup.value,
        }}),
    };

    let spec = &mut manifest["spec"];
    if cluster
        .backup_source
        .release()
        .is_none_or(Release::has_known_defaults)
    {
        spec["pxc"]["image"] = cluster.server.image.clone().into();
    } else {
        spec["crVersion"].take();
        spec["pxc"]["image"].take();
    }
    if let Some(volume) = cluster.server.local_volume {
        spec["pxc"]["volumeSpec"][volume] = json!({});
    }
    manifest
}

/// Finds a manifest by kind and name, and prefers one in `namespace`. The namespace need not match,
/// because a manifest without one gets it from its controller.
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
