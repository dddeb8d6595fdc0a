//! Checks that the controller follows the branch that the change is merged into.
//!
//! If it follows another branch, a tag, a commit or another repository, the merge has no effect on
//! the cluster.

use super::RootController;
use super::owner::read_error_finding;
use crate::model::argo::find_source;
use crate::model::finding::{Finding, ids};
use crate::model::flux::FluxObject;
use crate::model::git_address::GitAddress;
use crate::model::live::{Absence, ErrorReason, LiveData, ReadResult, RequestError};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::model::revision::{FollowedSource, Revision};
use crate::model::shell::is_safe_operand;
use crate::model::url::without_user;
use crate::preview::argocd::settings::HydratorBranches;
use crate::preview::{Basis, MergeTarget, ObjectAction, ObjectPreview};
use crate::suggestion::SuggestedCommand;

/// How the controller's Git source relates to the target of the merge.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum SourceCheck {
    /// No mismatch was found, so the predictions are kept. This includes a source that could not be
    /// compared because it is absent, unread or not Git. `caveat` reports that, or another
    /// obstacle such as a suspended source.
    NoMismatch { caveat: Option<Finding> },
    /// The controller follows another branch, a tag or a commit.
    OtherRevision(Finding),
    /// The source URL matches no remote. It could still be a mirror of this repository.
    OtherRepository(Finding),
}

/// Compares the controller's Git source with the target of the merge.
pub(crate) fn check_source(
    controller: &RootController,
    root: &RepoPath,
    live: &LiveData,
    merge_target: &MergeTarget,
) -> SourceCheck {
    let (followed, caveat) = if controller.method.is_flux() {
        let Some(source) = &controller.flux.source else {
            return SourceCheck::NoMismatch { caveat: None };
        };
        match read_flux_source(source, live) {
            Ok(followed_and_caveat) => followed_and_caveat,
            // There is nothing to compare, and the finding says why.
            Err(finding) => {
                return SourceCheck::NoMismatch {
                    caveat: Some(finding),
                };
            }
        }
    } else {
        let Some(source) = find_source(&controller.argo.sources, root.as_str()) else {
            return SourceCheck::NoMismatch { caveat: None };
        };
        let hydrator_branches = controller.argo.hydrator_branches.as_ref();
        (
            source.git.clone(),
            hydrator_branches.map(second_merge_finding),
        )
    };

    let owner = controller.describe_owner();
    if let Some(address) = followed
        .address
        .as_ref()
        .filter(|address| is_other_repository(address, &merge_target.remote_urls))
    {
        let url = without_user(address);
        let message = format!(
            "`{owner}` applies `{url}`, which is not a remote of this repository: unless both are the same, merging changes nothing there"
        );
        let hint = is_safe_operand(&url).then(|| {
            SuggestedCommand::git("remote")
                .operand("add")
                .operand("deployed")
                .operand(url)
        });

        let finding = Finding::warn(ids::OWNER_OF_OTHER_REPOSITORY, message);
        return SourceCheck::OtherRepository(finding.optional_hint(hint));
    }

    if !followed
        .revision
        .differs_from(merge_target.branch.as_deref(), merge_target.is_default)
    {
        return SourceCheck::NoMismatch { caveat };
    }

    let revision = followed.revision.describe();
    let branch = merge_target
        .branch
        .as_ref()
        .map_or_else(|| "a branch".to_owned(), |branch| format!("`{branch}`"));
    let message = format!(
        "`{owner}` follows {revision}: merging into {branch} changes nothing there until it \
         follows that"
    );

    SourceCheck::OtherRevision(Finding::warn(ids::OWNER_FOLLOWS_OTHER, message))
}

/// Warns that the output of Argo CD's source hydrator needs a second merge.
fn second_merge_finding(branches: &HydratorBranches) -> Finding {
    let HydratorBranches { staging, synced } = branches;
    let message = format!(
        "Argo CD writes the manifests to the branch `{staging}`: merging changes nothing until somebody merges that into `{synced}`"
    );
    Finding::warn(ids::NOT_AUTOMATED, message)
}

fn suspended_finding(source: &ObjectId) -> Finding {
    let hint = source.namespace.as_deref().and_then(|namespace| {
        SuggestedCommand::flux_resume_source(&source.kind, &source.name, namespace)
    });
    let message = format!("`{source}` is suspended: merging changes nothing until it is resumed");
    Finding::warn(ids::SUSPENDED, message).optional_hint(hint)
}

/// Returns the URL and revision of a Flux source, with a warning if it is suspended.
/// The error is a finding that explains why they are unknown.
fn read_flux_source(
    source: &ObjectId,
    live: &LiveData,
) -> Result<(FollowedSource, Option<Finding>), Finding> {
    if source.kind != "GitRepository" {
        let message = format!(
            "it is built from `{source}`: a merge takes effect only once that is updated from Git"
        );
        return Err(Finding::note(ids::SOURCE_NOT_GIT, message));
    }

    let unread_message = |why: &str| {
        format!("the revision that it follows is not known: `{source}` was not read ({why})")
    };
    match live.objects.get(source) {
        Some(ReadResult::Found(found)) => {
            let followed = FollowedSource {
                address: found["spec"]["url"].as_str().map(str::to_owned),
                revision: Revision::from_flux_ref(&found["spec"]["ref"]),
            };

            let is_suspended = FluxObject(found).is_suspended();
            Ok((followed, is_suspended.then(|| suspended_finding(source))))
        }
        Some(ReadResult::Absent(Absence::Kind)) => Err(Finding::note(
            ids::SOURCE_NOT_READ,
            unread_message("the API server does not know this kind"),
        )),
        Some(ReadResult::Absent(_)) => {
            let message =
                format!("`{source}` is not in the cluster: nothing is applied without it");
            Err(Finding::warn(ids::SOURCE_ABSENT, message))
        }
        Some(ReadResult::Unread(error)) => Err(read_error_finding(
            ids::SOURCE_NOT_READ,
            unread_message(&error.message),
            error,
        )),
        None => Err(Finding::note(
            ids::SOURCE_NOT_READ,
            unread_message("not requested"),
        )),
    }
}

/// Returns whether `address` differs from all `remote_urls`, judging by the repository paths.
/// Returns `false` if there is nothing to compare, as with local paths.
fn is_other_repository(address: &str, remote_urls: &[String]) -> bool {
    let Some(address) = GitAddress::parse(address) else {
        return false;
    };
    let remotes: Vec<GitAddress> = remote_urls
        .iter()
        .filter_map(|url| GitAddress::parse(url))
        .collect();
    let matches_a_remote = remotes
        .iter()
        .any(|remote| remote.may_be_same_repository(&address));
    !remotes.is_empty() && !matches_a_remote
}

/// Discards the predicted effects if the merge does not, or may not, reach the controller.
pub(crate) fn discard_unreached_effects(source: &SourceCheck, objects: &mut [ObjectPreview]) {
    let may_be_mirror = match source {
        SourceCheck::NoMismatch { .. } => return,
        SourceCheck::OtherRevision(_) => false,
        SourceCheck::OtherRepository(_) => true,
    };
    for object in objects {
        // An error is either a failed request to the API server or a limit of the prediction.
        let has_failed_request = object
            .error
            .as_ref()
            .is_some_and(|error| error.reason.is_failure());
        object.action = if may_be_mirror || has_failed_request {
            ObjectAction::CannotTell
        } else {
            ObjectAction::Unchanged
        };
        object.basis = Basis::NoPrediction;
        object.effective_changes.clear();
        object.findings.clear();
        if !may_be_mirror {
            // The cluster runs another revision, so differences from the base commit are not manual
            // changes.
            object.drift.clear();
            object.unsure_fields.clear();
        }

        // Keep the error of a failed request. Any other one concerned the discarded prediction.
        if !has_failed_request {
            let why = "whether it applies this repository is not known";
            object.error = may_be_mirror.then(|| RequestError::new(ErrorReason::Undecided, why));
        }
    }
}

#[cfg(test)]
mod tests;
