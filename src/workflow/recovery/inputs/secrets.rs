//! Finds Secrets that the build contains, but not under the namespace or name that the cluster
//! needs.

use std::collections::BTreeSet;

use leeward_core::model::object::Object;
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::setting::Setting;
use leeward_core::model::target::{SecretKeyRef, Target};
use leeward_core::plan::{ForeignSecret, RenamedSecret};
use leeward_core::render::proof::produced_secrets;

/// Returns the Secrets that the build produces outside the cluster's namespace.
pub(super) fn secrets_in_other_namespaces(
    objects: &[&Object],
    cluster_namespace: Option<&str>,
) -> Vec<ForeignSecret> {
    let Some(cluster_namespace) = cluster_namespace else {
        return Vec::new();
    };

    let mut secrets = Vec::new();
    for &object in objects {
        if let Some(namespace) = object.id.namespace.as_deref()
            && namespace != cluster_namespace
        {
            let names = produced_secrets(&[object], Some(namespace));
            secrets.extend(names.into_iter().map(|name| ForeignSecret {
                name,
                namespace: namespace.to_owned(),
            }));
        }
    }
    secrets
}

/// Returns the original and the built name of each Secret of the target or the repair that gets a
/// prefix or suffix. kustomize does not update the references to it in a cluster
/// (docs/internals/operator.md 8).
pub(super) fn find_renamed_secrets(
    produced: &BTreeSet<String>,
    target: Option<&Target>,
    settings: &RepairSettings,
) -> Vec<RenamedSecret> {
    let target = match target {
        Some(Target::S3(target)) => Some(target),
        _ => None,
    };
    let repaired_ca = settings
        .get(Setting::CaBundle)
        .and_then(|reference| SecretKeyRef::parse(reference).ok());
    let names = [
        target.map(|target| &target.credentials_secret),
        target.and_then(|target| Some(&target.ca.as_ref()?.secret)),
        repaired_ca.as_ref().map(|ca| &ca.secret),
    ];

    let mut renamed = Vec::new();
    for name in names
        .into_iter()
        .flatten()
        .filter(|name| !produced.contains(*name))
    {
        let is_renamed = |built: &&String| {
            built.starts_with(&format!("{name}-")) || built.ends_with(&format!("-{name}"))
        };
        if let Some(built) = produced.iter().find(is_renamed) {
            renamed.push(RenamedSecret {
                original_name: name.clone(),
                built_name: built.clone(),
            });
        }
    }

    renamed
}
