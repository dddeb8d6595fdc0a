//! Removes a kustomization that leeward created, or reports why it stays.
//!
//! A plain folder (manifests without a kustomization) gets one so that it can include an overlay,
//! the patch of an incident. When the last overlay is cleaned up, the folder can be plain again.

use std::collections::BTreeSet;

use leeward_adapters::builder::Extent;
use leeward_adapters::git::{ChangeStatus, Tree};
use leeward_core::discovery::kustomization::Kustomization;
use leeward_core::discovery::{CreatedKustomization, IndexedTree, Root};
use leeward_core::failure::refused;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::plan::Plan;
use leeward_core::redact;
use serde_json::Value;

use super::objects::PlainObjects;
use super::{is_refusal, list_paths};
use crate::state::changes::with_changes;
use crate::state::deployment::build_manifests;
use crate::workflow::recovery::ProvenChanges;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::plans_by_root::group_by_root;

/// Adds the removal of created kustomizations to `proven`, the checked file changes of a cleanup.
/// Returns a finding for each kustomization, removed or not.
pub(crate) fn remove_created_kustomizations(
    state: &PlanContext,
    tree: &Tree<'_>,
    plan: &Plan,
    proven: &mut ProvenChanges,
) -> anyhow::Result<Vec<Finding>> {
    let created = find_created(state, plan)?;
    if created.is_empty() {
        return Ok(Vec::new());
    }

    let files = with_changes(state.files, &proven.changes);
    let paths = list_paths(&files, &RepoPath::default())?;
    let cleaned_tree = IndexedTree::read(&files, &paths, &tree.remote_addresses()?)?;

    let mut findings = Vec::new();
    for file in created {
        let folder = file.parent();
        match check_removable(state, plan, &cleaned_tree, &file) {
            Ok(()) => {
                let message = format!(
                    "`{file}`, which leeward created, is removed: `{folder}` is a plain folder again"
                );
                findings.push(Finding::note(ids::KUSTOMIZATION_REMOVED, message));
                proven
                    .original_files
                    .insert(file.clone(), state.files.read(file.as_str())?.to_vec());
                proven.changes.insert(file, None);
            }
            Err(reason) if is_refusal(&reason) => {
                let message = format!(
                    "`{file}`, which leeward created, stays: {reason:#}; \
                     a new manifest in `{folder}` is deployed only if `resources` lists it"
                );
                findings.push(Finding::warn(
                    ids::KUSTOMIZATION_STAYS,
                    redact::redact_url_credentials(&message),
                ));
            }
            Err(error) => return Err(error),
        }
    }

    Ok(findings)
}

/// Returns the kustomizations of the plan's roots that leeward created.
fn find_created(state: &PlanContext, plan: &Plan) -> anyhow::Result<Vec<RepoPath>> {
    let mut files = Vec::new();
    for (folder, plans) in group_by_root(plan) {
        let mut created = CreatedKustomization::read(state.files, folder)?;

        // A created kustomization is recognized by leeward's comment. A formatter may have dropped
        // that comment, so also look at the commit that merged the incident.
        if created.is_none()
            && let Some(overlay) = plans
                .iter()
                .find_map(|(_, planned)| state.merged_overlay(&plan.incident, &planned.cluster.id))
        {
            created = read_when_added(state, plan, folder, &overlay.folder.join("incident.yaml")?)?;
        }

        if created.is_some() {
            files.extend(state.root(folder)?.root.kustomization.clone());
        }
    }

    Ok(files)
}

/// Reads the created kustomization of `folder` from the commit that added `file` to the base, if
/// the clone has that commit.
fn read_when_added(
    state: &PlanContext,
    plan: &Plan,
    folder: &RepoPath,
    file: &RepoPath,
) -> anyhow::Result<Option<CreatedKustomization>> {
    let any_content = |_: &[u8]| true;
    let status = state.repository.change_status(
        &state.base.commit,
        file.as_str(),
        plan.incident.as_str(),
        &any_content,
    )?;
    let ChangeStatus::Merged { commit, merge } = status else {
        return Ok(None);
    };
    let Some(commit) = merge.or(commit) else {
        return Ok(None);
    };

    CreatedKustomization::read(&state.repository.tree(&commit)?, folder)
}

/// Refuses unless the folder of `file` deploys the same objects without that kustomization.
fn check_removable(
    state: &PlanContext,
    plan: &Plan,
    cleaned_tree: &IndexedTree<'_>,
    file: &RepoPath,
) -> anyhow::Result<()> {
    let files = cleaned_tree.files();
    let folder = file.parent();
    let restrictor = state.root(&folder)?.root.restrictor;
    let root = Root {
        restrictor,
        ..cleaned_tree.list_plain_root(&folder)?
    };

    if let Some(restore) = root.find_restore_manifests(files).first() {
        let message =
            format!("without it, `{restore}` could be applied, which erases the cluster's data");
        return Err(refused(message).into());
    }

    if let Some(reader) = state
        .readers
        .find_readers([file])
        .into_iter()
        .find(|reader| *reader != folder)
    {
        return Err(refused(format!("the kustomization in `{reader}` includes it")).into());
    }

    if let Some(owner) = root.find_owner_requiring_kustomization() {
        return Err(refused(format!(
            "`{}` has `kustomize` settings, which require it",
            owner.display_name
        ))
        .into());
    }

    // These fields may activate the overlay of another incident or cluster.
    let settings = list_settings(&Kustomization::parse(file, &files.read(file.as_str())?)?);
    let settings_refusal = || refused(format!("it has `{}`", settings.join("`, `")));
    if settings
        .iter()
        .any(|field| field == "components" || field == "patches")
    {
        return Err(settings_refusal().into());
    }

    if let Some(reason) = &root.manifests_ambiguity {
        return Err(refused(format!(
            "leeward cannot tell what is applied without it, because {reason}"
        ))
        .into());
    }
    check_json_manifests(state, plan, &root, file)?;

    // Any other settings are acceptable only if the build is the same without them.
    let objects = PlainObjects::read(files, &root, state.builder)?;
    let built = state
        .builder
        .build(files, &folder, restrictor, Extent::Whole)?;
    if !settings.is_empty()
        && built
            != build_manifests(
                files,
                &root.with_only_owner(None),
                &root.manifests,
                state.builder,
            )?
    {
        return Err(settings_refusal().into());
    }

    match objects.compare(&built) {
        Some(difference) => Err(refused(difference.to_string()).into()),
        None => Ok(()),
    }
}

/// Returns the fields of a kustomization that do more than list resources.
fn list_settings(kustomization: &Kustomization) -> Vec<String> {
    let is_empty = |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
    kustomization
        .fields
        .iter()
        .filter(|(name, value)| {
            !matches!(name.as_str(), "apiVersion" | "kind" | "resources") && !is_empty(value)
        })
        .map(|(name, _)| name.clone())
        .collect()
}

/// Refuses if the controller is unknown and a JSON manifest was added to the kustomization after
/// its creation. Flux skips JSON files in a plain folder, so it would prune that file's objects.
fn check_json_manifests(
    state: &PlanContext,
    plan: &Plan,
    root: &Root,
    file: &RepoPath,
) -> anyhow::Result<()> {
    if root.owner.is_some() || root.find_json_manifests().next().is_none() {
        return Ok(());
    }

    let original_entries = read_when_added(state, plan, &root.path, file)?
        .map_or_else(BTreeSet::new, |created| created.includes);
    match root
        .find_json_manifests()
        .find(|json| !original_entries.contains(json))
    {
        Some(json) => Err(refused(format!(
            "the controller is unknown, and Flux would skip `{json}` without it"
        ))
        .into()),
        None => Ok(()),
    }
}
