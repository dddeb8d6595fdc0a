//! Builds clusters as one commit declares them.

use anyhow::Context as _;
use leeward_adapters::builder::Builder;
use leeward_core::discovery::Root;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::{Cluster, NAMESPACE_HINT};
use leeward_core::model::incident::IncidentCluster;
use leeward_core::model::live::ResourceScope;
use leeward_core::model::object::{Object, ObjectId};
use leeward_core::model::path::RepoPath;
use leeward_core::model::version::Version;
use leeward_core::preview::{self, RootChange};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use leeward_core::verify::DesiredCluster;

use super::BuildOverrides;
use crate::state::Deployment;
use crate::state::deployment::{apply_flux_changes, read_clusters};

pub(super) fn build_desired_cluster(
    deployment: &Deployment,
    recorded: &IncidentCluster,
    overrides: &BuildOverrides,
    builder: &Builder,
) -> anyhow::Result<DesiredCluster> {
    let config = deployment.config()?;
    let mut root = deployment.root_at(&RepoPath::parse(&recorded.root)?)?;
    root.restrictor = overrides.restrictor.unwrap_or(root.restrictor);

    let built = deployment.build_cluster_manifests(&root, builder)?;
    let objects = built.objects.iter().map(|built| built.object.clone());
    let (cluster, applied) = if let Some(object) = find_cluster_object(objects, &root, recorded) {
        (read_cluster(&object, &root)?, Some(object))
    } else {
        let clusters = read_clusters(&root, &apply_flux_changes(built, &root))?;
        let cluster = find_helm_cluster(clusters, &root, recorded)?;
        let installer = cluster.backup_source.installer_manifest();
        let installer = installer.map(|(id, manifest)| Object {
            id,
            value: manifest.clone(),
        });
        (cluster, installer)
    };

    let namespace = cluster.id.namespace.clone().ok_or_else(|| {
        refused(format!("the namespace of `{}` is not known", recorded.name)).hint(NAMESPACE_HINT)
    })?;

    let operator_version = overrides
        .operator_version
        .as_deref()
        .map(Version::parse)
        .transpose()?;
    let rules = deployment
        .operator_rules(operator_version, config, &cluster)
        .with_context(|| format!("failed to read `{}`", cluster.id.namespaced_name()))?;

    // The comparison with the live cluster reuses `preview`, which expects a change. Give it one
    // with the same object on both sides.
    let empty_change = RootChange {
        path: root.path.clone(),
        before: Vec::from_iter(applied.clone()),
        after: Vec::from_iter(applied),
        in_base: true,
        in_head: true,
    };

    Ok(DesiredCluster {
        root,
        empty_change,
        cluster,
        namespace,
        rules,
    })
}

fn read_cluster(object: &Object, root: &Root) -> anyhow::Result<Cluster> {
    let default_namespace = root.owners().find_map(|owner| owner.namespace.as_deref());
    // Read the settings with Flux's variables filled in, but keep the id that is already resolved.
    let substituted = Object {
        id: object.id.clone(),
        ..substitute_variables(object, root)
    };
    Cluster::from_object(&root.path, &substituted, default_namespace)?
        .context("it is not a cluster")
}

/// Finds a cluster that Helm installs. Prefers one in the namespace that the incident recorded.
fn find_helm_cluster(
    clusters: Vec<Cluster>,
    root: &Root,
    recorded: &IncidentCluster,
) -> Result<Cluster, Failure> {
    let candidates = clusters.into_iter().filter(|cluster| {
        cluster.backup_source.release().is_some() && cluster.id.name == recorded.name
    });

    let best = candidates.min_by_key(|cluster| !recorded.matches_id(&cluster.id));
    best.ok_or_else(|| {
        refused(format!(
            "`{}` no longer has `PerconaXtraDBCluster {}`",
            root.path, recorded.name
        ))
        .hint(Hint::flag(Flag::BASE, placeholder("REV")))
    })
}

/// Finds a cluster by name among built objects. Prefers one in the namespace that the incident
/// recorded. Returns `None` for a cluster that Helm installs.
fn find_cluster_object(
    objects: impl Iterator<Item = Object>,
    root: &Root,
    recorded: &IncidentCluster,
) -> Option<Object> {
    // Substitute variables only in the id. `preview` does it for the content later, and it must
    // not happen twice.
    let candidates: Vec<Object> = objects
        .filter(Object::is_cluster)
        .map(|object| Object {
            id: substitute_variables(&object, root).id,
            ..object
        })
        .filter(|object| object.id.name == recorded.name)
        .collect();

    let owner = root.owner.as_ref().map(|owner| &owner.manifest);
    let candidates = preview::resolve_namespaces(candidates, owner, &|_: &ObjectId| {
        Some(ResourceScope::Namespaced)
    });

    let in_namespace = candidates.iter().find(|object| {
        recorded.namespace.is_empty()
            || object
                .id
                .namespace
                .as_deref()
                .is_none_or(|namespace| namespace == recorded.namespace)
    });

    // Otherwise assume that the cluster has moved to another namespace, unless the root has Helm
    // releases. The recorded cluster may then come from Helm, and the manifest may only share its
    // name.
    let moved = candidates.first().filter(|_| root.releases.is_empty());
    in_namespace.or(moved).cloned()
}

/// Applies the `postBuild` variables of the root's Flux Kustomization.
fn substitute_variables(object: &Object, root: &Root) -> Object {
    let mut value = object.value.clone();
    if let Some(variables) = root.owners().find_map(|owner| owner.substitution.as_ref()) {
        variables.apply(&mut value);
    }

    Object::new(value)
}
