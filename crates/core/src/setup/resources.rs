//! Finds the resource name and the scope of a kind without an API server.

use std::collections::BTreeMap;

use leeward_kustomize::Gvk;

use crate::model::live::ResourceScope;
use crate::model::name::{is_dns_label, parse_object_name};
use crate::model::object::{Object, ObjectId, PXC_GROUP};

/// The kinds of the core group that a preview may read. Secrets are not among them.
const CORE_RESOURCES: [(&str, &str); 12] = [
    ("ConfigMap", "configmaps"),
    ("Endpoints", "endpoints"),
    ("LimitRange", "limitranges"),
    ("Namespace", "namespaces"),
    ("PersistentVolume", "persistentvolumes"),
    ("PersistentVolumeClaim", "persistentvolumeclaims"),
    ("Pod", "pods"),
    ("PodTemplate", "podtemplates"),
    ("ReplicationController", "replicationcontrollers"),
    ("ResourceQuota", "resourcequotas"),
    ("Service", "services"),
    ("ServiceAccount", "serviceaccounts"),
];

/// The groups that have only cluster-scoped kinds, some of which kustomize does not know.
const CLUSTER_SCOPED_GROUPS: [&str; 2] = [
    "admissionregistration.k8s.io",
    "flowcontrol.apiserver.k8s.io",
];

/// The endings of the API groups whose kinds follow the naming conventions.
const CONVENTIONAL_GROUPS: [&str; 4] = [".k8s.io", ".fluxcd.io", "argoproj.io", PXC_GROUP];

/// The custom resource definitions of a repository. Other kinds are resolved by convention.
#[derive(Debug, Default)]
pub struct ResourceCatalog {
    /// The plural and the scope, by group and kind.
    definitions: BTreeMap<(String, String), (String, ResourceScope)>,
}

impl ResourceCatalog {
    pub fn new<'a>(objects: impl Iterator<Item = &'a Object>) -> Self {
        let definitions = objects
            .filter(|object| object.id.kind == "CustomResourceDefinition")
            .filter_map(|object| {
                let field = |pointer| object.string_at(pointer).map(str::to_owned);
                let scope = match object.string_at("/spec/scope")? {
                    "Cluster" => ResourceScope::Cluster,
                    _ => ResourceScope::Namespaced,
                };
                let kind = (field("/spec/group")?, field("/spec/names/kind")?);
                Some((kind, (field("/spec/names/plural")?, scope)))
            })
            .collect();
        Self { definitions }
    }

    /// Returns the name of the resource in a role. Returns `None` for a Secret, and for anything that
    /// a role would read as a wildcard or a subresource.
    pub(super) fn resource(&self, id: &ObjectId) -> Option<String> {
        if id.group.is_empty() {
            let (_, resource) = CORE_RESOURCES.iter().find(|(kind, _)| *kind == id.kind)?;
            return Some((*resource).to_owned());
        }

        let plural = match self.definition(id) {
            Some((plural, _)) => plural.clone(),
            None => regular_plural(&id.kind),
        };
        let is_valid = parse_object_name("API group", &id.group).is_ok() && is_dns_label(&plural);
        is_valid.then_some(plural)
    }

    pub(super) fn scope(&self, id: &ObjectId) -> ResourceScope {
        if let Some((_, scope)) = self.definition(id) {
            return *scope;
        }

        // The namespace of the object proves nothing: kustomize adds one to every unknown kind.
        let is_cluster_scoped = Gvk::new(&id.api_version(), &id.kind).is_cluster_scoped()
            || CLUSTER_SCOPED_GROUPS.contains(&id.group.as_str())
            || (id.kind.starts_with("Cluster") && id.kind != "Cluster")
            || id.kind.ends_with("Class");
        if is_cluster_scoped {
            ResourceScope::Cluster
        } else {
            ResourceScope::Namespaced
        }
    }

    /// Returns whether the resource name and the scope may be wrong.
    pub(super) fn is_assumed(&self, id: &ObjectId) -> bool {
        // The group of a custom resource always has a dot.
        id.group.contains('.')
            && !CONVENTIONAL_GROUPS
                .iter()
                .any(|ending| id.group.ends_with(ending))
            && self.definition(id).is_none()
    }

    fn definition(&self, id: &ObjectId) -> Option<&(String, ResourceScope)> {
        self.definitions.get(&(id.group.clone(), id.kind.clone()))
    }
}

fn regular_plural(kind: &str) -> String {
    let singular = kind.to_ascii_lowercase();
    if let Some(stem) = singular.strip_suffix('y')
        && !stem.ends_with(['a', 'e', 'i', 'o', 'u'])
    {
        return format!("{stem}ies");
    }

    let sibilants = ["s", "x", "z", "ch", "sh"];
    if sibilants.iter().any(|ending| singular.ends_with(ending)) {
        format!("{singular}es")
    } else {
        format!("{singular}s")
    }
}
