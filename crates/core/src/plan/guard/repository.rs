//! Guards on the repository: Secrets that are not there under the name written, and controllers that change the build.

use serde_json::Value;

use super::Context;
use crate::discovery::{Owner, Transform, TransformEffect};
use crate::model::finding::Finding;
use crate::model::substitution::variable_in;
use crate::model::target::Target;
use crate::plan::changes::Change;

/// Returns what is wrong with what surrounds the cluster.
pub(super) fn check(context: &Context) -> Vec<Finding> {
    let mut findings = secrets(context);
    findings.extend(transforms(context));
    findings.extend(substitution(context));
    findings.extend(suspended(context));
    findings
}

/// Says of each Secret that is newly named whether it is produced, renamed or only declared.
fn secrets(context: &Context) -> Vec<Finding> {
    let subject = context.subject;
    let mut names: Vec<String> = context.desired.changes.iter().flat_map(secrets_of).collect();
    if let Some(Target::Listed(_)) = subject.target {
        names.extend(context.new_homes().filter_map(|home| home.credentials_secret().map(str::to_owned)));
    }
    names.sort();
    names.dedup();
    let unproduced = names.into_iter().filter(|name| !subject.secrets.contains(name));
    unproduced.map(|name| secret(context, &name)).collect()
}

/// Says what is known of a Secret that the build does not produce under its name.
fn secret(context: &Context, name: &str) -> Finding {
    if let Some((_, built)) = context.subject.renamed_secrets.iter().find(|(before, _)| before == name) {
        let fact = format!("the build renames Secret `{name}` to `{built}`, so the cluster would not find it");
        return Finding::refuse("secret-renamed", fact).hint(format!("credentialsSecret: {built}"));
    }
    if let Some((_, there)) = context.subject.foreign_secrets.iter().find(|(built, _)| built == name) {
        let fact = format!("the build puts Secret `{name}` into namespace `{there}`, not into the cluster's");
        return Finding::warn("secret-elsewhere", fact).hint(format!("namespace: {}", namespace(context)));
    }
    if matches!(context.subject.target, Some(Target::Listed(_))) {
        let fact = format!("Secret `{name}` of this storage is neither in Git nor in leeward.yaml");
        return Finding::warn("secret-unknown", fact).hint("add this storage as a target to leeward.yaml");
    }
    Finding::note(
        "secret-declared",
        format!("assuming that Secret `{name}` exists: no access to the cluster to check it"),
    )
}

/// Returns the cluster's namespace for people.
fn namespace<'a>(context: &'a Context) -> &'a str {
    context.subject.bare.id.namespace.as_deref().unwrap_or("NAMESPACE")
}

/// Returns the Secrets that a change names.
fn secrets_of(change: &Change) -> Vec<String> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    match change {
        Change::AddStorage { value, .. } => {
            let named = ["/s3/credentialsSecret", "/s3/caBundle/name", "/azure/credentialsSecret"];
            named.iter().filter_map(|pointer| value.pointer(pointer).and_then(text)).collect()
        }
        Change::SetStorageField { field, now, .. }
            if field.last().is_some_and(|field| field == "credentialsSecret") =>
        {
            text(now).into_iter().collect()
        }
        _ => Vec::new(),
    }
}

/// Returns what the controller does to the build that can undo or break the recovery.
fn transforms(context: &Context) -> Vec<Finding> {
    let owners = &context.subject.owners;
    owners
        .iter()
        .flat_map(|owner| owner.transforms.iter().map(move |transform| of_transform(owner, transform)))
        .collect()
}

/// Returns what one step after the build means.
fn of_transform(owner: &Owner, transform: &Transform) -> Finding {
    let what = format!("`{}` of {} `{}` in `{}`", transform.field, owner.controller, owner.object, owner.file);
    let id = "controller-transform";
    match transform.effect {
        TransformEffect::BackupBlock => {
            Finding::refuse(id, format!("{what} changes the backup settings after the build"))
                .hint("move the patch into the repository")
        }
        TransformEffect::Names => Finding::refuse(id, format!("{what} renames objects after the build"))
            .hint("move the prefix or suffix into the kustomization"),
        TransformEffect::Other => {
            Finding::warn(id, format!("{what} changes objects after the build: leeward checked only the build"))
        }
    }
}

/// Says what keeps the controller from applying a merged change.
fn suspended(context: &Context) -> Option<Finding> {
    let (owner, why) = context.subject.owners.iter().find_map(|owner| Some((owner, owner.suspended.as_ref()?)))?;
    let fact = format!("{} `{}` will not apply a merged change by itself: {why}", owner.controller, owner.object);
    Some(Finding::warn("controller-suspended", fact))
}

/// Refuses a `${` where the controller replaces it (docs/gitops.md 2.1).
fn substitution(context: &Context) -> Option<Finding> {
    let owner = context.subject.owners.iter().find(|owner| owner.substitutes.is_some())?;
    let text = context.desired.changes.iter().flat_map(written).find_map(|value| variable_in(&value))?;
    let fact = format!("a new value contains `{text}`, which {} `{}` replaces", owner.controller, owner.object);
    Some(Finding::refuse("substitution", fact).hint("kustomize.toolkit.fluxcd.io/substitute: disabled"))
}

/// Returns the values that a change writes; what is only tested is not.
fn written(change: &Change) -> Vec<Value> {
    match change {
        Change::RemoveStorage { .. } => Vec::new(),
        Change::AddStorage { name, value, .. } => vec![Value::from(name.as_str()), value.clone()],
        Change::SetStorageField { now, .. } | Change::SetPitr { now, .. } => vec![now.clone()],
        Change::MoveSchedule { now, .. } => vec![Value::from(now.name.as_str()), Value::from(now.storage.as_str())],
    }
}
