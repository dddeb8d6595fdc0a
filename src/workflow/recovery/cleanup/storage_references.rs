//! Explains why a cleanup cannot remove an old storage from a cluster.
//!
//! The storage would be gone once kustomize has applied `patches`. A later build step, such as
//! `replacements`, may still refer to it. This module finds the files with such references.

use leeward_core::discovery::kustomization::Kustomization;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{BackupChange, ClusterPlan};
use leeward_core::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};
use serde_json::Value;

use crate::workflow::recovery::base::PlanContext;

/// The fields of a kustomization that run after `patches` and can read or write any field.
const LATE_FIELDS: [&str; 4] = ["patchesJson6902", "replacements", "transformers", "vars"];

/// Returns the warning for keeping the storages that a plan removes, or `None` if it removes none.
pub(crate) fn explain_kept_storages(
    state: &PlanContext,
    plan: &ClusterPlan,
) -> anyhow::Result<Option<Finding>> {
    let removed = plan.changes.iter().filter_map(|change| match change {
        BackupChange::RemoveStorage { name } => Some(name.as_str()),
        _ => None,
    });
    let storages: Vec<&str> = removed.collect();
    let Some(first) = storages.first() else {
        return Ok(None);
    };

    let id = &plan.cluster.id;
    let source = &plan.cluster.backup_source;
    let files = match source.release() {
        Some(release) if storages.iter().any(|name| source.inherits_storage(name)) => release
            .other_layers
            .backup_files
            .iter()
            .map(ToString::to_string)
            .collect(),
        _ => find_references(state, &id.root, &storages)?,
    };
    let message = format!(
        "the build of `{}` depends on an old storage, so `{}` cannot be removed yet: first remove the reference from `{}`",
        id.root,
        storages.join("`, `"),
        files.join("`, `")
    );

    let hint = SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::STAGE, "cleanup")
        .flag(Flag::CLUSTER, id)
        .flag(Flag::STORAGE, first)
        .flag(Flag::CONTEXT, placeholder("NAME"));
    Ok(Some(
        Finding::warn(ids::STORAGE_REFERENCED, message).hint(hint),
    ))
}

/// Returns the files of late build steps that mention one of the storages, or else the root's
/// kustomization.
fn find_references(
    state: &PlanContext,
    root: &RepoPath,
    storages: &[&str],
) -> anyhow::Result<Vec<String>> {
    let path = state.overlay_host(root)?.file()?.clone();
    let mut files = Vec::new();

    // A plain folder has no kustomization in the base.
    if let Ok(text) = state.files.read(path.as_str()) {
        let kustomization = Kustomization::parse(&path, &text)?;
        for step in LATE_FIELDS
            .iter()
            .filter_map(|field| kustomization.field(field).and_then(Value::as_array))
            .flatten()
        {
            // A step is a file name, an object with a `path`, or written inline in the
            // kustomization.
            let file = step
                .as_str()
                .or(step["path"].as_str())
                .and_then(|file| root.join(file).ok());
            let content = file
                .as_ref()
                .and_then(|file| state.files.read(file.as_str()).ok());
            let (file, text) = match file.zip(content) {
                Some((file, content)) => (file, String::from_utf8_lossy(&content).into_owned()),
                None => (path.clone(), step.to_string()),
            };

            let mut words = text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_'));
            if text.contains("storages") && words.any(|word| storages.contains(&word)) {
                files.push(file.to_string());
            }
        }
    }

    files.sort();
    files.dedup();
    Ok(if files.is_empty() {
        vec![path.to_string()]
    } else {
        files
    })
}
