//! Guards for the rest of the repository: missing Secrets, and Flux or Argo CD settings that
//! interfere with the change.
//!
//! "The build" is the output of kustomize. An owner is the Flux Kustomization or Argo CD
//! Application that deploys it.

use serde_json::Value;

use super::GuardContext;
use crate::discovery::{Owner, Transform, TransformEffect};
use crate::model::finding::{Finding, ids};
use crate::model::path::RepoPath;
use crate::model::substitution::find_variable;
use crate::model::target::Target;
use crate::plan::POD_FIELDS;
use crate::plan::changes::BackupChange;
use crate::redact::Resolved;

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let mut findings = check_secrets(context);
    findings.extend(check_transforms(context));
    findings.extend(check_variables(context));
    findings.extend(check_suspended(context));
    findings
}

/// Reports each newly referenced Secret that the build does not produce in the cluster's namespace.
fn check_secrets(context: &GuardContext) -> Vec<Finding> {
    let subject = context.subject;
    let mut names: Vec<String> = context
        .desired
        .changes
        .iter()
        .flat_map(referenced_secrets)
        .collect();

    // A storage that the cluster already lists is not among the changes, but its Secret is needed.
    if let Some(Target::Listed(_)) = subject.target {
        names.extend(
            context
                .target_storages()
                .filter_map(|storage| storage.credentials_secret().map(str::to_owned)),
        );
    }

    names.sort();
    names.dedup();
    let missing = names
        .into_iter()
        .filter(|name| !subject.secrets.contains(name));
    missing
        .map(|name| missing_secret_finding(context, &name))
        .collect()
}

fn missing_secret_finding(context: &GuardContext, name: &str) -> Finding {
    if let Some(renamed) = context
        .subject
        .renamed_secrets
        .iter()
        .find(|secret| secret.original_name == name)
    {
        let built_name = &renamed.built_name;
        let message = format!(
            "the build renames Secret `{}` to `{built_name}`, so the cluster would not find it",
            Resolved::new(name)
        );
        return Finding::refuse(ids::SECRET_RENAMED, message)
            .hint(format!("credentialsSecret: {built_name}"));
    }

    if let Some(foreign) = context
        .subject
        .foreign_secrets
        .iter()
        .find(|secret| secret.name == name)
    {
        let other_namespace = &foreign.namespace;
        let message = format!(
            "the build puts Secret `{}` into namespace `{other_namespace}`, not into the cluster's",
            Resolved::new(name)
        );
        return Finding::warn(ids::SECRET_ELSEWHERE, message)
            .hint(format!("namespace: {}", display_namespace(context)));
    }

    if matches!(context.subject.target, Some(Target::Listed(_))) {
        let message = format!(
            "Secret `{}` of this storage is neither in Git nor in leeward.yaml",
            Resolved::new(name)
        );
        return Finding::warn(ids::SECRET_UNKNOWN, message)
            .hint("add this storage as a target to leeward.yaml");
    }

    Finding::note(
        ids::SECRET_DECLARED,
        format!(
            "assuming that Secret `{}` exists: no access to the cluster to check it",
            Resolved::new(name)
        ),
    )
}

fn display_namespace<'a>(context: &'a GuardContext) -> &'a str {
    context
        .subject
        .without_overlay
        .id
        .namespace
        .as_deref()
        .unwrap_or("NAMESPACE")
}

fn referenced_secrets(change: &BackupChange) -> Vec<String> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    match change {
        BackupChange::AddStorage { value, .. } => {
            let pointers = [
                "/s3/credentialsSecret",
                "/s3/caBundle/name",
                "/azure/credentialsSecret",
            ];
            pointers
                .iter()
                .filter_map(|pointer| value.pointer(pointer).and_then(text))
                .collect()
        }
        BackupChange::SetStorageField { field, now, .. }
            if field[1..] == ["credentialsSecret"] || field[1..] == ["caBundle", "name"] =>
        {
            text(now).into_iter().collect()
        }
        _ => Vec::new(),
    }
}

/// Refuses a recovery in `root` because `setting` of its owner has undone the overlay in a build.
pub fn refuse_owner_override(owner: &Owner, setting: &str, root: &RepoPath) -> Finding {
    let message = format!(
        "{setting} of {} `{}` in `{}` would override the backup settings of the overlay",
        owner.controller, owner.display_name, owner.file
    );
    Finding::refuse(ids::CONTROLLER_TRANSFORM, message).hint(format!(
        "move that setting into the kustomization in `{root}`"
    ))
}

/// Reports the settings whose effect no build shows, because they can undo or break the recovery.
fn check_transforms(context: &GuardContext) -> Vec<Finding> {
    let mut findings = Vec::new();
    for owner in &context.subject.owners {
        for transform in &owner.transforms {
            findings.push(transform_finding(owner, transform));
        }
    }
    findings
}

fn transform_finding(owner: &Owner, transform: &Transform) -> Finding {
    let step = format!(
        "`{}` of {} `{}` in `{}`",
        transform.field, owner.controller, owner.display_name, owner.file
    );
    let id = ids::CONTROLLER_TRANSFORM;
    let unchecked =
        format!("{step} changes objects after the build: leeward checked only the build");
    match transform.effect {
        TransformEffect::BackupBlock => Finding::refuse(
            id,
            format!("{step} changes the backup settings after the build"),
        )
        .hint("move the patch into the repository"),
        // A plugin replaces the build, so Git does not show what it changes.
        TransformEffect::Other if transform.field.rsplit('.').next() == Some("plugin") => {
            Finding::warn(id, unchecked)
                .hint("make sure that the plugin keeps `spec.backup` as it is built")
        }
        TransformEffect::Other => Finding::note(id, unchecked),
    }
}

/// Warns if the controller will not apply the merged change automatically.
fn check_suspended(context: &GuardContext) -> Option<Finding> {
    let (owner, reason) = context
        .subject
        .owners
        .iter()
        .find_map(|owner| Some((owner, owner.suspension_reason.as_ref()?)))?;
    let message = format!(
        "{} `{}` will not apply a merged change by itself: {reason}",
        owner.controller, owner.display_name
    );
    Some(Finding::warn(ids::CONTROLLER_SUSPENDED, message))
}

/// Refuses a new value with a `${`, if Flux would substitute it
/// (docs/internals/conventions.md 2.1).
fn check_variables(context: &GuardContext) -> Option<Finding> {
    let owner = context
        .subject
        .owners
        .iter()
        .find(|owner| owner.substitution.is_some())?;
    let variable = context
        .desired
        .changes
        .iter()
        .flat_map(written_values)
        .find_map(|value| find_variable(&value))?;

    let message = format!(
        "a new value contains `{variable}`, which {} `{}` replaces",
        owner.controller, owner.display_name
    );
    Some(
        Finding::refuse(ids::SUBSTITUTION, message)
            .hint(format!("replace `{variable}` with its value")),
    )
}

/// Returns the values that a change writes, without those that its patch only tests.
fn written_values(change: &BackupChange) -> Vec<Value> {
    match change {
        BackupChange::RemoveStorage { .. } => Vec::new(),
        BackupChange::AddStorage { name, value, .. } => {
            // Leave out the bucket. leeward copies a variable there from the user's own location on
            // purpose.
            let mut value = value.clone();
            if let Some(bucket) = value.pointer_mut("/s3/bucket") {
                *bucket = Value::Null;
            }
            // Leave out the pod settings too, because they are copied from another storage.
            if let Some(fields) = value.as_object_mut() {
                fields.retain(|field, _| !POD_FIELDS.contains(&field.as_str()));
            }
            vec![Value::from(name.as_str()), value]
        }
        BackupChange::SetStorageField { now, .. } | BackupChange::SetPitr { now, .. } => {
            vec![now.clone()]
        }
        BackupChange::MoveSchedule { now, .. } => {
            vec![
                Value::from(now.name.as_str()),
                Value::from(now.storage.as_str()),
            ]
        }
    }
}
