//! Previews a whole root: each of its objects, and then the conditions that affect all of them.
//! A root is a folder that a Flux Kustomization or an Argo CD Application (its owner) deploys.

use serde_json::Value;

use super::argocd::project;
use super::context::RootContext;
use super::controller::apply_order::stop_after_refusal;
use super::controller::desired::desired_object;
use super::controller::source_check::{SourceCheck, check_source};
use super::controller::{RootController, related, source_check, unmodelled};
use super::flux::{inventory, variables};
use super::identity::{ManifestPair, find_read_result, pair_manifests};
use super::object::preview_object;
use super::shared::SharedPreviewData;
use super::{
    ApplyMethod, ObjectAction, ObjectPreview, PreviewOptions, RootChange, RootPreview, argocd, flux,
};
use crate::model::finding::{Finding, ids};
use crate::model::live::{LiveData, ReadResult, RequestError};
use crate::model::object::{Object, ObjectId};
use crate::suggestion::SuggestedCommand;

/// Previews each object of a single root on its own. Unlike [`preview_root`], this keeps the drift even
/// if the controller follows a tag, a commit or another branch than the target of the merge.
pub(crate) fn preview_each_object(
    root_change: &RootChange,
    controller: &RootController,
    live: &LiveData,
    options: &PreviewOptions,
) -> Vec<ObjectPreview> {
    let shared = SharedPreviewData::new(&[(root_change, controller)], live, options);
    let pairs = pair_manifests(root_change);
    preview_pairs(&pairs, root_change, controller, live, options, &shared)
}

/// Previews one of several roots. `shared` lets it detect objects that move between them.
pub fn preview_root(
    root_change: &RootChange,
    controller: &RootController,
    live: &LiveData,
    options: &PreviewOptions,
    shared: &SharedPreviewData<'_>,
) -> RootPreview {
    let mut pairs = pair_manifests(root_change);
    let in_git: Vec<ObjectId> = pairs.iter().map(|pair| pair.id.clone()).collect();
    // Flux may also prune objects that it once applied and that neither commit contains.
    pairs.extend(
        inventory::stale_objects(&in_git, root_change, controller).map(|id| ManifestPair {
            id,
            before: None,
            after: None,
        }),
    );
    let mut objects = preview_pairs(&pairs, root_change, controller, live, options, shared);

    // So far, each object was previewed on its own. Two steps now correct `objects` in place.
    // First, if the API server would refuse one object, the objects that it blocks do not change.
    let api_refusal_warning = stop_after_refusal(controller, &pairs, &mut objects);
    // Second, the predictions do not hold if the owner follows another revision or repository.
    let source = check_source(controller, &root_change.path, live, &options.merge_target);
    source_check::discard_unreached_effects(&source, &mut objects);

    let mut findings = root_findings(root_change, controller, &pairs, &objects);
    // A failed read of a related object, such as the `GitRepository` or `AppProject`, only matters
    // if the merge reaches the controller.
    let mut related_failure = None;
    match source {
        SourceCheck::NoMismatch { caveat } => {
            related_failure = related::find_read_failure(controller, live);
            findings.extend(caveat);
            findings.extend(project::findings(controller, live));
            findings.extend(api_refusal_warning);
            if let Some(substitution) = &controller.flux.substitution {
                // This also marks unchanged objects as `CannotTell` if a variable has no value.
                findings.extend(variables::warn_and_mark_variable_errors(
                    controller.before_merge().flux.substitution.as_ref(),
                    substitution,
                    &pairs,
                    &mut objects,
                ));
            }

            findings.extend(inventory::omitted_objects_finding(
                &in_git,
                root_change,
                controller,
            ));
        }
        SourceCheck::OtherRevision(finding) | SourceCheck::OtherRepository(finding) => {
            // This comes first, because it makes the other findings moot.
            findings.insert(0, finding);
        }
    }

    shared.redactor.redact_findings(&mut findings);
    let mut read_error = most_relevant_error(controller.read_error.clone(), related_failure);
    if let Some(error) = &mut read_error {
        shared.redactor.redact_messages(error.texts_mut());
    }

    RootPreview {
        context: None,
        is_git_only: false,
        path: root_change.path.clone(),
        method: controller.method,
        detection_reason: controller.detection_reason.clone(),
        owner: controller.owner.clone(),
        read_error,
        findings,
        objects,
    }
}

/// Picks the one read error to report. A failed read matters more than one that was not requested.
/// Otherwise, the owner matters more than a related object.
fn most_relevant_error(
    owner_error: Option<RequestError>,
    related_failure: Option<RequestError>,
) -> Option<RequestError> {
    match owner_error {
        Some(error) if error.reason.is_failure() => Some(error),
        _ => related_failure.or(owner_error),
    }
}

fn preview_pairs(
    pairs: &[ManifestPair<'_>],
    root_change: &RootChange,
    controller: &RootController,
    live: &LiveData,
    options: &PreviewOptions,
    shared: &SharedPreviewData<'_>,
) -> Vec<ObjectPreview> {
    let head_object_ids: Vec<ObjectId> = pairs
        .iter()
        .filter(|pair| pair.after.is_some())
        .map(|pair| pair.id.clone())
        .collect();
    let context = RootContext {
        root: root_change,
        controller,
        live,
        options,
        shared,
        head_object_ids: &head_object_ids,
    };

    pairs
        .iter()
        .map(|pair| preview_object(*pair, &context))
        .collect()
}

/// Returns the objects to read for a preview: those in Git, and those that remain only in Flux's
/// inventory.
pub fn objects_to_read(root_change: &RootChange, controller: &RootController) -> Vec<ObjectId> {
    let in_git: Vec<ObjectId> = pair_manifests(root_change)
        .iter()
        .map(|pair| pair.id.clone())
        .collect();
    let stale_objects: Vec<ObjectId> = inventory::stale_objects(&in_git, root_change, controller)
        .cloned()
        .collect();
    in_git.into_iter().chain(stale_objects).collect()
}

/// Returns the objects that the controller sends for the head commit, without hooks and excluded
/// objects.
pub fn objects_to_dry_run(
    root_change: &RootChange,
    controller: &RootController,
    live: &LiveData,
) -> Vec<Object> {
    let is_skipped = |value: &Value| {
        if controller.method.is_flux() {
            flux::is_excluded(value)
        } else {
            argocd::hook_type(value).is_some()
        }
    };
    let mut objects = Vec::new();

    for pair in pair_manifests(root_change) {
        let Some(manifest) = pair.after else { continue };
        let live_object = find_read_result(live, pair.id).and_then(ReadResult::found);
        let value = desired_object(manifest, pair.id, controller, live_object).value;
        if !is_skipped(&value) && !live_object.is_some_and(is_skipped) {
            objects.push(Object {
                id: pair.id.clone(),
                value,
            });
        }
    }

    objects
}

/// Returns findings about the controller's settings and the number of deletions.
fn root_findings(
    root_change: &RootChange,
    controller: &RootController,
    pairs: &[ManifestPair<'_>],
    objects: &[ObjectPreview],
) -> Vec<Finding> {
    let mut findings = controller.findings.clone();
    findings.extend(paused_finding(root_change, controller));
    findings.extend(unmodelled::findings(controller, pairs));

    let count = objects
        .iter()
        .filter(|object| object.action == ObjectAction::Delete)
        .count();
    if count > 0 {
        let noun = if count == 1 { "object" } else { "objects" };
        findings.push(Finding::warn(
            ids::DELETES_OBJECTS,
            format!("merging this deletes {count} {noun}"),
        ));
    }

    findings
}

/// Warns if the controller will not apply the merge automatically.
fn paused_finding(root_change: &RootChange, controller: &RootController) -> Option<Finding> {
    let owner = controller.describe_owner();
    // If the live owner was not read, its settings come from Git.
    let caveat = if controller.read_error.is_some() {
        "as Git has it, "
    } else {
        ""
    };

    match controller.method {
        ApplyMethod::Flux if controller.flux.is_suspended => {
            let message = format!(
                "{caveat}`{owner}` is suspended: merging changes nothing until it is resumed; resume it only after the merge"
            );
            if controller.flux.is_ignored {
                let hint = "after the merge, `leeward verify` prints the command that resumes it";
                return Some(Finding::warn(ids::SUSPENDED, message).hint(hint));
            }
            let hint = controller.flux.identity.as_ref().and_then(|identity| {
                SuggestedCommand::flux_resume_kustomization(&identity.name, &identity.namespace)
            });

            Some(Finding::warn(ids::SUSPENDED, message).optional_hint(hint))
        }
        ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => {
            let is_empty_folder = root_change.after.is_empty() && !controller.target.is_leaving();
            let why = match &controller.argo.pause_reason {
                Some(reason) => &format!("automated sync is off ({reason})"),
                None if is_empty_folder && controller.argo.forbids_empty => {
                    "nothing is left in Git, and `spec.syncPolicy.automated.allowEmpty` is off"
                }
                None => return None,
            };
            Some(Finding::warn(
                ids::NOT_AUTOMATED,
                format!("{caveat}{why}: merging changes nothing until somebody syncs `{owner}`"),
            ))
        }
        ApplyMethod::Flux => None,
    }
}
