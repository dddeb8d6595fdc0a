//! Reads the database clusters from the output of a build.

use anyhow::Context as _;
use leeward_adapters::builder::{BuildOutput, BuiltObject};
use leeward_core::discovery::{Inventory, Root};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::helm::Release;
use leeward_core::model::object::Object;
use leeward_core::model::substitution::find_variable;
use leeward_core::redact::secret_filter;

/// Reads the clusters of a build, as the controller applies it.
pub(crate) fn read_clusters(root: &Root, built: &BuildOutput) -> anyhow::Result<Vec<Cluster>> {
    let clusters = parse_clusters(root, built)?;
    for cluster in &clusters {
        if root.owner.is_none() {
            secret_filter().declare(cluster, None);
        }
        for owner in root.owners() {
            secret_filter().declare_owned(cluster, &owner.manifest, owner.substitution.as_ref());
        }
    }
    Ok(clusters)
}

/// Tells the `SecretFilter` which settings Git shows for the clusters that no root builds, so that
/// it does not hide them.
pub(super) fn declare_unmanaged(inventory: &Inventory) {
    let clusters = inventory.unmanaged.iter();
    for backup in clusters.filter_map(|cluster| cluster.backup.as_ref()) {
        secret_filter().declare_settings(backup);
    }
}

/// Like [`read_clusters`], but does not declare the clusters to the `SecretFilter`. Use it for a
/// build that is not deployed, which does not show which live values are secret.
pub(super) fn parse_clusters(root: &Root, built: &BuildOutput) -> anyhow::Result<Vec<Cluster>> {
    let namespace = root.owners().find_map(|owner| owner.namespace.as_deref());

    let mut clusters = Vec::new();
    for BuiltObject { object, .. } in &built.objects {
        let cluster = Cluster::from_object(&root.path, object, namespace)
            .map_err(|failure| unresolved_variable_error(object).unwrap_or(failure))
            .with_context(|| format!("failed to read the objects of `{}`", root.path))?;
        clusters.extend(cluster);
    }

    for release in &root.releases {
        let cluster = read_release(root, release, built, namespace)
            .with_context(|| format!("failed to read the Helm values of `{}`", root.path))?;

        // Several owners of the root can each contribute the same release.
        let is_new = |new: &Cluster| clusters.iter().all(|known: &Cluster| known.id != new.id);
        let cluster = cluster.filter(is_new);
        clusters.extend(cluster);
    }
    Ok(clusters)
}

/// Predicts the cluster of a Helm release. Returns `None` if the build lacks its values.
fn read_release(
    root: &Root,
    release: &Release,
    built: &BuildOutput,
    default_namespace: Option<&str>,
) -> Result<Option<Cluster>, Failure> {
    let substitution = root.owners().find_map(|owner| owner.substitution.as_ref());
    let substitute = |text: &String| {
        substitution.map_or_else(|| text.clone(), |variables| variables.apply_to_str(text))
    };

    let id = &release.location.object;
    let name = substitute(&id.name);
    let namespace = id.namespace.as_ref().map(substitute);
    let objects = built.objects.iter().map(|built| &built.object);
    let source = objects
        .filter(|object| object.id.kind == id.kind && object.id.name == name)
        .max_by_key(|object| object.id.namespace == namespace);

    let release = substitution.map_or_else(
        || release.clone(),
        |variables| release.substituted(variables),
    );
    source
        .map(|source| Cluster::from_release(&root.path, release, source, default_namespace))
        .transpose()
}

/// Returns a refusal if the cluster's name, namespace or backup spec uses a variable whose value is
/// not in Git.
fn unresolved_variable_error(object: &Object) -> Option<Failure> {
    let pointers = ["/metadata/name", "/metadata/namespace", "/spec/backup"];
    let name = pointers
        .into_iter()
        .find_map(|pointer| find_variable(object.value.pointer(pointer)?))?;
    let message = format!(
        "the controller fills in `{name}` after the build, and Git does not have its value"
    );
    Some(refused(message).hint(format!("replace `{name}` with its value")))
}
