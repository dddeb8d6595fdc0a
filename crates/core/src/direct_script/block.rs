//! The commands that suspend the controllers of one cluster and patch it.

use serde_json::{Value, json};

use super::{Kubectl, ScriptBlock, Suspender, patch_without_ownership, release};
use crate::discovery::Root;
use crate::failure::refused;
use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::object::child_pointer;
use crate::model::observed::Meta;
use crate::model::substitution::find_variable;
use crate::model::yaml;
use crate::plan::{ClusterPlan, POD_FIELDS};
use crate::redact::{Redactor, secret_values};
use crate::render::patch::render_backup_patch;
use crate::suggestion::{Flag, Hint};

/// Returns the steps for one cluster. `current` is the cluster as the base has it, and `live` its
/// metadata on the API server, if that was read.
pub(super) fn build_block(
    plan: &ClusterPlan,
    current: &Cluster,
    live: Option<&Meta>,
    root: &Root,
    kubectl: Kubectl<'_>,
    suspender: &Suspender<'_>,
) -> anyhow::Result<ScriptBlock> {
    let deployed = release::as_deployed(current)?;
    let mut object = deployed.backup_source.object.clone();
    object.namespace = object.namespace.or_else(|| current.id.namespace.clone());

    let mut block = ScriptBlock {
        cluster: current.id.to_string(),
        ..ScriptBlock::default()
    };
    block.notes.push(format!(
        "{}: if the cluster has the old values, stop the controller and patch the cluster.",
        current.id
    ));

    if kubectl.context.is_none() {
        block.notes.push(
            "These commands use the current context. To name one, plan with --context NAME."
                .to_owned(),
        );
    }

    if object.namespace.is_none() {
        block.notes.push(
            "Git names no namespace for this cluster, so that of the context is used.".to_owned(),
        );
    }

    let source = &current.backup_source;
    let patch = json_patch(plan, current, &deployed)?;
    if let Some(release) = source.release() {
        suspender.add_release_commands(&mut block, root, source, release, &object, kubectl)?;
        (block.commands).extend(patch_without_ownership(kubectl, &object, &patch)?);
    } else {
        suspender.add_commands(&mut block, root, &object, kubectl)?;
        // Patch with the default field manager of kubectl, so that Flux can take these fields over
        // after the merge.
        let arguments = ["--type", "json", "-p", &patch];
        (block.commands).push(kubectl.command("patch", &object, &arguments)?);
    }
    block.check_patch(kubectl, &object, live, &patch)?;
    Ok(block)
}

/// Returns the JSON patch of a cluster, which tests each old value before it replaces it.
fn json_patch(plan: &ClusterPlan, current: &Cluster, deployed: &Cluster) -> anyhow::Result<String> {
    let name = current.id.namespaced_name();
    let incident = plan
        .incident
        .as_ref()
        .ok_or_else(|| refused("the plan was refused"))?;
    if let Some(location) = plan.find_site_dependent_location() {
        let message = format!(
            "the new location `{location}` of `{name}` depends on the site, and kubectl fills in no variables"
        );
        return Err(refused(message).hint(Hint::omit(Flag::DIRECT)).into());
    }

    let rendered = render_backup_patch(incident, &plan.changes_on_merge, deployed, &name)?;
    let mut steps = yaml::parse_documents(&String::from_utf8_lossy(&rendered))?
        .pop()
        .unwrap_or_else(|| json!([]));
    if let Some(operations) = steps.as_array_mut() {
        release::adjust_pitr(operations, plan, current);
        copy_unprintable_fields(operations, current);
        operations.splice(..0, test_addresses(incident, deployed));
    }
    let text = steps.to_string();

    let redactor = Redactor::new(
        secret_values(&steps)
            .into_iter()
            .chain(secret_values(&plan.desired_spec.value)),
    );
    let contains_secret = redactor.redact(&text) != text;
    if contains_secret {
        let message = format!(
            "a value of the change of `{name}` may be a secret, which leeward does not print"
        );
        return Err(refused(message).hint(Hint::omit(Flag::DIRECT)).into());
    }

    Ok(text)
}

/// Returns the operations that test the address of each affected storage. Another site can have a
/// cluster with the same names, whose storage works.
fn test_addresses(incident: &Incident, deployed: &Cluster) -> Vec<Value> {
    let mut tests = Vec::new();
    for name in &incident.affected.storages {
        let Some(storage) = deployed.backup.storages.get(name) else {
            continue;
        };
        let pointer = child_pointer("/spec/backup/storages", name);
        for field in ["endpointUrl", "bucket"] {
            // Only the site knows the value of a variable, and a secret must not be printed.
            let value = &storage.value["s3"][field];
            if value.as_str().is_some_and(is_literal) {
                let path = format!("{pointer}/s3/{field}");
                tests.push(json!({"op": "test", "path": path, "value": value}));
            }
        }
    }
    tests
}

/// Returns whether a setting has neither a variable, a placeholder, ciphertext nor credentials.
fn is_literal(setting: &str) -> bool {
    !setting.contains(['$', '<', '[', '@', '*'])
}

/// Removes the pod settings that the script cannot print from each new storage: those with a
/// secret, or with a variable that only Flux would fill in. Appends `copy` operations instead, so
/// that the API server takes them from an existing storage. A setting that no existing storage has
/// stays in the patch.
fn copy_unprintable_fields(operations: &mut Vec<Value>, current: &Cluster) {
    let mut copies = Vec::new();
    for operation in operations.iter_mut().filter(|step| step["op"] == "add") {
        let path = operation["path"].as_str().unwrap_or_default().to_owned();
        let storages = path.rsplit_once('/').map_or("", |(parent, _)| parent);
        let Some(fields) = operation["value"].as_object_mut() else {
            continue;
        };

        fields.retain(|field, value| {
            let is_unprintable = POD_FIELDS.contains(&field.as_str())
                && (find_variable(value).is_some() || !secret_values(value).is_empty());
            let mut sources = current.backup.storages.values();
            let source = sources.find(|storage| is_unprintable && storage.value[field] == *value);
            if let Some(source) = source {
                let from = format!("{}/{field}", child_pointer(storages, &source.name));
                copies.push(json!({"op": "copy", "from": from, "path": format!("{path}/{field}")}));
            }
            source.is_none()
        });
    }
    operations.extend(copies);
}
