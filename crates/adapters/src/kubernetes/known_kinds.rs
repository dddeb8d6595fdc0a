//! The scopes of common kinds, which save discovery requests.
//!
//! These entries are assumptions. After a 403 or 404 that a wrong entry could explain, callers run
//! discovery. Do not add cluster-scoped custom resources: a response would not reveal that the
//! installed CRD is namespaced.

use kube::core::{ApiResource, GroupVersionKind};
use leeward_core::model::live::ResourceScope;
use leeward_core::model::object::ObjectId;

use super::discovery::ServedResource;

/// Pairs of an API version and its kinds, separated by spaces.
const NAMESPACED: [(&str, &str); 15] = [
    (
        "v1",
        "ConfigMap Event LimitRange PersistentVolumeClaim Pod ResourceQuota Secret Service ServiceAccount",
    ),
    ("apps/v1", "DaemonSet Deployment StatefulSet"),
    ("batch/v1", "CronJob Job"),
    ("coordination.k8s.io/v1", "Lease"),
    ("networking.k8s.io/v1", "Ingress NetworkPolicy"),
    ("policy/v1", "PodDisruptionBudget"),
    ("rbac.authorization.k8s.io/v1", "Role RoleBinding"),
    (
        "pxc.percona.com/v1",
        "PerconaXtraDBCluster PerconaXtraDBClusterBackup PerconaXtraDBClusterRestore",
    ),
    ("kustomize.toolkit.fluxcd.io/v1", "Kustomization"),
    ("source.toolkit.fluxcd.io/v1", "GitRepository"),
    ("helm.toolkit.fluxcd.io/v2", "HelmRelease"),
    ("argoproj.io/v1alpha1", "Application"),
    ("external-secrets.io/v1", "ExternalSecret SecretStore"),
    ("external-secrets.io/v1beta1", "ExternalSecret SecretStore"),
    ("bitnami.com/v1alpha1", "SealedSecret"),
];
const CLUSTER_SCOPED: [(&str, &str); 3] = [
    ("v1", "Namespace PersistentVolume"),
    (
        "rbac.authorization.k8s.io/v1",
        "ClusterRole ClusterRoleBinding",
    ),
    ("storage.k8s.io/v1", "StorageClass"),
];

/// Returns the assumed resource for an object, or `None` if its kind is not listed.
pub(super) fn resource(id: &ObjectId) -> Option<ServedResource> {
    let version = id.api_version();
    let is_listed_in = |table: &[(&str, &str)]| {
        table.iter().any(|(listed_version, kinds)| {
            *listed_version == version && kinds.split(' ').any(|kind| kind == id.kind)
        })
    };
    let scope = if is_listed_in(&NAMESPACED) {
        ResourceScope::Namespaced
    } else if is_listed_in(&CLUSTER_SCOPED) {
        ResourceScope::Cluster
    } else {
        return None;
    };
    let plural =
        ApiResource::from_gvk(&GroupVersionKind::gvk(&id.group, &id.version, &id.kind)).plural;

    Some(ServedResource {
        plural,
        scope,
        is_assumed: true,
    })
}
