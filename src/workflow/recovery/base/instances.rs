//! Finds the running instances of a cluster that is declared once in Git.
//!
//! An installation is one Flux or Argo CD object (the owner) that applies a folder to one site (API
//! server). A folder with two installations creates each of its clusters twice. A template
//! installation, such as an `ApplicationSet`, stands for an unknown number of them.

use std::collections::BTreeMap;

use leeward_adapters::builder::{BuildOutput, BuiltObject};
use leeward_core::discovery::{Installation, Root};
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::object::Object;
use leeward_core::model::yaml;
use leeward_core::plan::ClusterInstance;

/// Returns the distinct instances of a cluster in `built`, if it runs or may run more than once.
/// Otherwise the list is empty.
pub(crate) fn find_multiple_instances(
    cluster: &Cluster,
    root: &Root,
    built: &BuildOutput,
    installations: &[Installation],
) -> Vec<ClusterInstance> {
    let has_template = installations
        .iter()
        .any(|installation| installation.is_template);
    let may_run_several_times = installations.len() > 1 || has_template;
    if !may_run_several_times {
        return Vec::new();
    }

    let Some(manifest) = built
        .objects
        .iter()
        .find(|built| built.object.id == cluster.backup_source.object)
    else {
        return Vec::new();
    };

    let mut distinct = BTreeMap::new();
    for installation in installations {
        let Installation { site, owner, .. } = installation;
        let source = apply_installation(manifest, installation);
        let object = predict_instance(cluster, root, &source, installation).unwrap_or(source);
        let backup = BackupSpec::from_value(&object.value["spec"]["backup"])
            .unwrap_or_else(|_| cluster.backup.clone());
        let argo_kustomize = &owner.manifest["spec"]["source"]["kustomize"];
        let namespace_override = argo_kustomize["namespace"].as_str().map(str::to_owned);
        let namespace = namespace_override
            .or(object.id.namespace)
            .or_else(|| owner.namespace.clone());

        // Two owners that apply the same object to the same site create one instance.
        let identity = (site, namespace, object.id.name, backup.value.to_string());
        let repetition = if installation.is_template {
            ", once for each generated destination"
        } else {
            ""
        };
        let description = format!("`{}` {site}{repetition}", owner.display_name);

        distinct.entry(identity).or_insert(ClusterInstance {
            description,
            backup,
            is_template: installation.is_template,
        });
    }

    let instances: Vec<ClusterInstance> = distinct.into_values().collect();
    if matches!(instances.as_slice(), [only] if !only.is_template) {
        Vec::new()
    } else {
        instances
    }
}

/// Returns the cluster object that Helm creates from `source` with the variables of an installation.
fn predict_instance(
    cluster: &Cluster,
    root: &Root,
    source: &Object,
    installation: &Installation,
) -> Option<Object> {
    let location = cluster.backup_source.location()?;
    let release = root
        .releases
        .iter()
        .find(|release| release.location == *location)?;
    let release = match &installation.owner.substitution {
        Some(substitution) => release.substituted(substitution),
        None => release.clone(),
    };

    let instance = Cluster::from_partial_release(&root.path, release, source, None).ok()?;
    instance.backup_source.predicted_object().cloned()
}

/// Returns an object with the namespace and variables of an installation.
fn apply_installation(manifest: &BuiltObject, installation: &Installation) -> Object {
    // Parse the text again: `manifest.object` already has the first owner's variables filled in.
    let value = yaml::parse_documents(&manifest.text)
        .ok()
        .and_then(|mut documents| documents.pop());
    let object = value.map_or_else(|| manifest.object.clone(), Object::new);

    // `with_flux_changes` works on a whole build, so wrap the object in one.
    let root = Root {
        owner: Some(installation.owner.clone()),
        ..Root::default()
    };
    let built = BuildOutput {
        objects: vec![BuiltObject {
            object,
            text: manifest.text.clone(),
        }],
        text: String::new(),
    };

    built.with_flux_changes(&root).objects.remove(0).object
}
