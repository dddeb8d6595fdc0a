//! Decides which objects the preview account may read on one site.
//!
//! In a namespace of the repository, it reads every object of the kinds that Git deploys there, so
//! that a pull request can add or rename one. Everywhere else, it reads objects only by name.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::ResourceCatalog;
use crate::discovery::{Deployers, Owner, Root, UnsettledSet};
use crate::model::argo::ARGO_GROUP;
use crate::model::cluster::Cluster;
use crate::model::helm::Installer;
use crate::model::live::{LiveData, ResourceScope};
use crate::model::name::{abbreviate_list, is_dns_label, parse_object_name};
use crate::model::object::{Object, ObjectId, PXC_GROUP, PXC_KIND};
use crate::preview::{RootChange, controller_objects_to_read, resolve_namespaces};

/// The API groups and resources of the Flux and Argo CD objects that a preview may read when it
/// follows the labels of a live object to its controller.
const CONTROLLER_RESOURCES: [(&str, &str); 4] = [
    ("argoproj.io", "applications"),
    ("argoproj.io", "appprojects"),
    ("kustomize.toolkit.fluxcd.io", "kustomizations"),
    ("source.toolkit.fluxcd.io", "gitrepositories"),
];

/// The rights to read Backups and Restores. A preview needs them to name the Backups that a pull
/// request puts at risk, and to check a Restore that the pull request adds.
const BACKUP_RULES: [ReadRule<'static>; 2] = [
    ReadRule {
        group: PXC_GROUP,
        resource: "perconaxtradbclusterbackups",
        names: None,
        may_list: true,
    },
    ReadRule {
        group: PXC_GROUP,
        resource: "perconaxtradbclusterrestores",
        names: None,
        may_list: true,
    },
];

/// The names of objects, by API group and resource.
type ObjectNames = BTreeMap<String, BTreeMap<String, BTreeSet<String>>>;

/// The objects that a preview has to read, as RBAC names them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct DeployedKinds {
    cluster_wide: ObjectNames,
    by_namespace: BTreeMap<String, ObjectNames>,
    /// The namespaces that Git creates, or that have one of its database clusters.
    claimed_namespaces: BTreeSet<String>,
    /// The namespaces with the objects of Flux or Argo CD, which other repositories may share.
    controller_namespaces: BTreeSet<String>,
    /// The roots for which Git does not name the Flux Kustomization or Argo CD Application. A
    /// preview has to find it through the labels of the live objects.
    unowned_roots: BTreeSet<String>,
    /// The `ApplicationSet` objects with an Application whose name Git does not show, and which the
    /// account therefore may not read.
    #[serde(skip)]
    sets_without_names: BTreeSet<String>,
    /// The custom kinds whose resource name and scope are guessed, because Git has no CRD for them.
    assumed_kinds: BTreeSet<String>,
}

/// The right to read one resource.
#[derive(Serialize)]
pub(crate) struct ReadRule<'a> {
    group: &'a str,
    resource: &'a str,
    /// `None` allows every name.
    names: Option<&'a BTreeSet<String>>,
    may_list: bool,
}

impl DeployedKinds {
    /// Adds an object, unless it is a Secret or has an invalid kind.
    pub(crate) fn add(&mut self, id: &ObjectId) {
        self.add_object(id, &ResourceCatalog::default());
    }

    /// Adds the built `objects` of a root, each in the namespace to which the root's owners apply
    /// it. Also adds the Flux or Argo CD objects that a preview reads for those owners.
    pub fn add_root(
        &mut self,
        root: &Root,
        objects: &[Object],
        catalog: &ResourceCatalog,
        deployers: &Deployers,
    ) {
        if root.owner.is_none() && !objects.is_empty() {
            // `add_unsettled_set` has the rights for an Application that Git does not settle.
            if deployers.owners(&root.path).is_empty() {
                self.add_unknown_controller(root);
            }
            // An unknown controller probably puts the other objects beside the database.
            let cluster = objects.iter().find(|object| object.is_cluster());
            let default_namespace = cluster.and_then(|cluster| cluster.id.namespace.clone());
            for object in objects {
                let mut id = object.id.clone();
                if id.namespace.is_none() && !catalog.is_assumed(&id) {
                    id.namespace.clone_from(&default_namespace);
                }
                self.add_object(&id, catalog);
            }
        }

        let scope = |id: &ObjectId| Some(catalog.scope(id));
        for owner in root.owners() {
            self.add_controller(root, owner);
            for object in resolve_namespaces(objects.to_vec(), Some(&owner.manifest), &scope) {
                self.add_object(&object.id, catalog);
            }
        }
    }

    /// Adds a database cluster, which no build contains if Helm installs it.
    pub fn add_cluster(&mut self, cluster: &Cluster) {
        if let Some(namespace) = &cluster.id.namespace {
            let name = &cluster.id.name;
            self.add(&ObjectId::namespaced(
                PXC_GROUP, "v1", PXC_KIND, namespace, name,
            ));
        }
        if let Some(release) = cluster.backup_source.release()
            && let Installer::Flux(id) | Installer::ArgoCd(id) = &release.installer
        {
            self.add(id);
        }
    }

    /// Adds an `ApplicationSet` whose Applications Git does not fully show, if they may deploy this
    /// repository. A preview then reads those Applications from the API server.
    pub fn add_unsettled_set(&mut self, set: &UnsettledSet) {
        let name = set.id().name;
        if !set.may_have_root || !is_object_name(&name) {
            return;
        }

        // Grant these rights cluster-wide. A Role would need the namespace of Argo CD, which not
        // every site has.
        let rights = &mut self.cluster_wide;
        insert(rights, ARGO_GROUP, "applicationsets", &name);
        insert(rights, "", "configmaps", "argocd-cm");
        for application in set.applications() {
            let project = application.and_then(|known| known.value["spec"]["project"].as_str());
            if let Some(project) = project.filter(|name| is_object_name(name)) {
                insert(rights, ARGO_GROUP, "appprojects", project);
            }
            match application.filter(|known| is_object_name(&known.id.name)) {
                Some(known) => insert(rights, ARGO_GROUP, "applications", &known.id.name),
                // An Application of another team can have passwords in its Helm values.
                None => self.sets_without_names.extend([name.clone()]),
            }
        }
    }

    /// Describes where the rights are wider than the repository, or may not suffice.
    pub fn notes(&self) -> Vec<String> {
        let list = |names: &BTreeSet<String>| {
            let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
            abbreviate_list(&quoted)
        };

        let mut notes = Vec::new();
        if !self.unowned_roots.is_empty() {
            notes.push(format!(
                "Git does not name the controller of {}, so the preview account may read every Kustomization, GitRepository, Application and AppProject on that site",
                list(&self.unowned_roots)
            ));
        } else if !self.sets_without_names.is_empty() {
            notes.push(format!(
                "Git does not name the Applications of {}, so the preview account may not read them: to compare their folders with the live objects, let it get them by name in a role of your own",
                list(&self.sets_without_names)
            ));
        }
        if !self.assumed_kinds.is_empty() {
            notes.push(format!(
                "Git has no CRD for {}, so the roles assume the usual resource name and scope",
                list(&self.assumed_kinds)
            ));
        }
        notes
    }

    pub(crate) fn cluster_rules(&self) -> Vec<ReadRule<'_>> {
        let mut rules = to_rules(&self.cluster_wide);
        if !self.unowned_roots.is_empty() {
            rules.extend(CONTROLLER_RESOURCES.map(|(group, resource)| ReadRule {
                group,
                resource,
                names: None,
                may_list: false,
            }));
        }
        rules
    }

    pub(crate) fn rules_by_namespace(&self) -> Vec<(&str, Vec<ReadRule<'_>>)> {
        let mut roles = Vec::new();
        for (namespace, objects) in &self.by_namespace {
            let mut rules = to_rules(objects);
            if self.is_own_namespace(namespace) {
                for rule in &mut rules {
                    rule.names = None;
                }
            }
            if rules
                .iter()
                .any(|rule| rule.group == PXC_GROUP && rule.resource == "perconaxtradbclusters")
            {
                rules.extend(BACKUP_RULES);
            }
            roles.push((namespace.as_str(), rules));
        }
        roles
    }

    fn is_own_namespace(&self, name: &str) -> bool {
        // These namespaces never count as the repository's own, even if it declares them, for
        // example to label them.
        let is_shared = ["default", "argocd", "flux-system"].contains(&name)
            || name.starts_with("kube-")
            || name.starts_with("openshift")
            || self.controller_namespaces.contains(name);
        self.claimed_namespaces.contains(name) && !is_shared
    }

    fn add_object(&mut self, id: &ObjectId, catalog: &ResourceCatalog) {
        let Some(resource) = catalog.resource(id) else {
            return;
        };
        if catalog.is_assumed(id) {
            self.assumed_kinds
                .insert(format!("{}.{}", id.kind, id.group));
        }
        match (id.group.as_str(), id.kind.as_str()) {
            ("", "Namespace") => self.claimed_namespaces.extend([id.name.clone()]),
            (PXC_GROUP, PXC_KIND) => self.claimed_namespaces.extend(id.namespace.clone()),
            _ => {}
        }

        let is_cluster_scoped = catalog.scope(id) == ResourceScope::Cluster
            || (id.namespace.is_none() && catalog.is_assumed(id));
        if is_cluster_scoped {
            insert(&mut self.cluster_wide, &id.group, &resource, &id.name);
        } else if let Some(namespace) = id.namespace.as_ref().filter(|name| is_dns_label(name)) {
            let objects = self.by_namespace.entry(namespace.clone()).or_default();
            insert(objects, &id.group, &resource, &id.name);
        }
    }

    fn add_controller(&mut self, root: &Root, owner: &Owner) {
        let owner_id = Object::new(owner.manifest.clone()).id;
        // The name may be a template that only the controller can expand.
        if !is_object_name(&owner_id.name) {
            // `add_unsettled_set` reports the Applications of a set.
            if owner_id.group != ARGO_GROUP {
                self.add_unknown_controller(root);
            }
            return;
        }

        let empty_root = RootChange {
            path: root.path.clone(),
            before: Vec::new(),
            after: Vec::new(),
            in_base: true,
            in_head: true,
        };
        let ids =
            controller_objects_to_read(&empty_root, Some(&owner.manifest), &LiveData::default());

        // A Role needs a namespace that is known, and that exists on this site.
        let has_local_namespace = owner_id.namespace.is_some() && !owner.deploys_remotely();
        for id in ids {
            if has_local_namespace {
                self.add(&id);
            } else if let Some(resource) = ResourceCatalog::default().resource(&id) {
                insert(&mut self.cluster_wide, &id.group, &resource, &id.name);
            }
        }
        self.controller_namespaces.extend(owner_id.namespace);
    }

    fn add_unknown_controller(&mut self, root: &Root) {
        self.unowned_roots.insert(root.path.to_string());
        insert(&mut self.cluster_wide, "", "configmaps", "argocd-cm");
    }
}

fn is_object_name(name: &str) -> bool {
    parse_object_name("name", name).is_ok()
}

fn insert(objects: &mut ObjectNames, group: &str, resource: &str, name: &str) {
    let resources = objects.entry(group.to_owned()).or_default();
    let names = resources.entry(resource.to_owned()).or_default();
    names.insert(name.to_owned());
}

fn to_rules(objects: &ObjectNames) -> Vec<ReadRule<'_>> {
    let mut rules = Vec::new();
    for (group, resources) in objects {
        rules.extend(resources.iter().map(|(resource, names)| ReadRule {
            group,
            resource,
            names: Some(names),
            may_list: false,
        }));
    }
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_object_grants_secrets_a_wildcard_or_a_subresource() {
        let mut kinds = DeployedKinds::default();
        for (group, kind) in [
            ("", "Secret"),
            ("*", "Secret"),
            ("", "*"),
            ("apps", "*"),
            ("apps", "deployments/statu"),
        ] {
            kinds.add(&ObjectId::namespaced(group, "v1", kind, "shop", "keys"));
        }

        assert_eq!(kinds, DeployedKinds::default());
    }
}
