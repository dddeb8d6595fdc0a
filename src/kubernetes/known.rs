//! Where the kinds live that most repositories hold: what `discovery` would learn, without a request. Such a place is a
//! guess until the server answers there; `read` asks the server itself where the answer can mean that the
//! guess is wrong. Must never hold a kind of a definition that is not namespaced: nothing tells it from one that is.

use kube::core::{ApiResource, GroupVersionKind};

use super::discovery::Resource;
use crate::model::live::Scope;
use crate::model::object::ObjectId;

/// Kinds in namespaces, by API version.
const NAMESPACED: [(&str, &str); 14] = [
    ("v1", "ConfigMap Event LimitRange PersistentVolumeClaim Pod ResourceQuota Secret Service ServiceAccount"),
    ("apps/v1", "DaemonSet Deployment StatefulSet"),
    ("batch/v1", "CronJob Job"),
    ("coordination.k8s.io/v1", "Lease"),
    ("networking.k8s.io/v1", "Ingress NetworkPolicy"),
    ("policy/v1", "PodDisruptionBudget"),
    ("rbac.authorization.k8s.io/v1", "Role RoleBinding"),
    ("pxc.percona.com/v1", "PerconaXtraDBCluster PerconaXtraDBClusterBackup PerconaXtraDBClusterRestore"),
    ("kustomize.toolkit.fluxcd.io/v1", "Kustomization"),
    ("source.toolkit.fluxcd.io/v1", "GitRepository"),
    ("argoproj.io/v1alpha1", "Application"),
    ("external-secrets.io/v1", "ExternalSecret SecretStore"),
    ("external-secrets.io/v1beta1", "ExternalSecret SecretStore"),
    ("bitnami.com/v1alpha1", "SealedSecret"),
];
/// Kinds of Kubernetes itself beside namespaces, by API version.
const CLUSTER: [(&str, &str); 3] = [
    ("v1", "Namespace PersistentVolume"),
    ("rbac.authorization.k8s.io/v1", "ClusterRole ClusterRoleBinding"),
    ("storage.k8s.io/v1", "StorageClass"),
];

/// Returns how the kind of an object is served, where that is known without the server.
pub(super) fn resource(id: &ObjectId) -> Option<Resource> {
    let version = id.api_version();
    let has = |table: &[(&str, &str)]| {
        table.iter().any(|(known, kinds)| *known == version && kinds.split(' ').any(|kind| kind == id.kind))
    };
    let is_namespaced = has(&NAMESPACED);
    let plural = ApiResource::from_gvk(&GroupVersionKind::gvk(&id.group, &id.version, &id.kind)).plural;
    let scope = if is_namespaced { Scope::Namespaced } else { Scope::Cluster };
    (is_namespaced || has(&CLUSTER)).then_some(Resource { plural, scope, is_guess: true })
}
