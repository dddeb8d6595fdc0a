//! The running instances of a cluster: a root that is installed twice creates each of its clusters twice.

use std::collections::BTreeMap;

use crate::builder::{BuildOutput, BuiltObject};
use crate::discovery::{Installation, Root};
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::object::Object;
use crate::model::yaml;
use crate::plan::ClusterInstance;

/// Returns the distinct instances of a cluster in `built`, or nothing if only one is known.
pub(crate) fn find_instances(
    cluster: &Cluster,
    built: &BuildOutput,
    installations: &[Installation],
) -> Vec<ClusterInstance> {
    if installations.len() < 2
        && !installations
            .iter()
            .any(|installation| installation.is_template)
    {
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
        let object = apply_installation(manifest, installation);
        let backup = BackupSpec::from_value(&object.value["spec"]["backup"])
            .unwrap_or_else(|_| cluster.backup.clone());
        let kustomize = &owner.manifest["spec"]["source"]["kustomize"];
        let namespace = kustomize["namespace"].as_str().map(str::to_owned);
        let namespace = namespace
            .or(object.id.namespace)
            .or_else(|| owner.namespace.clone());

        // Two owners that apply the same object to the same site create one instance.
        let key = (site, namespace, object.id.name, backup.value.to_string());
        let repetition = if installation.is_template {
            ", once for each generated destination"
        } else {
            ""
        };
        let description = format!("`{}` {site}{repetition}", owner.object);

        distinct.entry(key).or_insert(ClusterInstance {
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

/// Returns an object with the namespace and variables of an installation.
fn apply_installation(manifest: &BuiltObject, installation: &Installation) -> Object {
    // The parsed object already has the variables of the root's first owner. The text does not.
    let value = yaml::parse_documents(&manifest.text)
        .ok()
        .and_then(|mut documents| documents.pop());
    let object = value.map_or_else(|| manifest.object.clone(), Object::new);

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
