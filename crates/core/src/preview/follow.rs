//! Whether what applies a root follows the branch that merging moves: another branch, a tag, a commit or another repository
//! gets nothing of it. Comes after the objects of a root. Must never show effects that merging does not have.

use serde_json::Value;

use super::controller::RootController;
use super::origin::{Origin, Revision};
use super::owner::remark;
use super::sentences::{MERGING_INTO, SUSPENDED, UNTIL_FOLLOWED};
use super::{Action, ApplyMethod, Basis, Merged, ObjectPreview};
use crate::model::finding::Finding;
use crate::model::git_address::GitAddress;
use crate::model::live::{Absence, Live, Reading, Reason, Trouble};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::model::shell::operand;
use crate::model::url::without_user;

/// Whether merging reaches the controller.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Following {
    /// It does, or nothing says otherwise.
    Yes(Option<Finding>),
    /// Another revision is followed.
    Other(Finding),
    /// It may be another repository.
    Elsewhere(Finding),
}

/// Returns whether what applies a root follows what merging moves.
pub(super) fn following(controller: &RootController, root: &RepoPath, live: &Live, merged: &Merged) -> Following {
    let (origin, suspended) = match controller.method {
        ApplyMethod::Flux => match controller.flux.source.as_ref().map(|source| of_flux(source, live)) {
            Some(Ok((origin, suspended))) => (Some(origin), suspended),
            Some(Err(finding)) => return Following::Yes(Some(finding)),
            None => (None, None),
        },
        ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => {
            (controller.argo.origin(root), controller.argo.staging.as_ref().map(staged))
        }
    };
    let Some(origin) = origin else { return Following::Yes(None) };
    let owner = controller.owner.as_deref().unwrap_or("the controller's object");
    if let Some(address) = origin.address.as_ref().filter(|address| is_other(address, &merged.addresses)) {
        let fact = format!(
            "`{owner}` applies `{}`, which is not a remote of this repository: unless both are the same, merging changes nothing there",
            without_user(address)
        );
        let hint = operand(&without_user(address)).map(|address| format!("git remote add deployed {address}"));
        let finding = Finding::warn("owner-of-other-repository", fact);
        return Following::Elsewhere(hint.into_iter().fold(finding, Finding::hint));
    }
    if !origin.revision.differs_from(merged.branch.as_deref(), merged.is_default) {
        return Following::Yes(suspended);
    }
    let what = origin.revision.words();
    let branch = merged.branch.as_ref().map_or_else(|| "a branch".to_owned(), |branch| format!("`{branch}`"));
    let fact = format!("`{owner}` follows {what}{MERGING_INTO}{branch}{UNTIL_FOLLOWED}");
    Following::Other(Finding::warn("owner-follows-other", fact))
}

/// Says that a hydrator's manifests need a second merge.
fn staged((from, to): &(String, String)) -> Finding {
    let fact = format!(
        "Argo CD writes the manifests to the branch `{from}`: merging changes nothing until somebody merges that into `{to}`"
    );
    Finding::warn("not-automated", fact)
}

fn suspended(source: &ObjectId) -> Finding {
    let names = operand(&source.name).zip(source.namespace.as_deref().and_then(operand));
    let hint = names.map(|(name, namespace)| format!("flux resume source git {name} --namespace {namespace}"));
    hint.into_iter().fold(Finding::warn("suspended", format!("`{source}`{SUSPENDED}")), Finding::hint)
}

/// Returns what Flux makes a root from, and what is to say of it, or why that is not known.
fn of_flux(source: &ObjectId, live: &Live) -> Result<(Origin, Option<Finding>), Finding> {
    if source.kind != "GitRepository" {
        let fact = format!("it is built from `{source}`: a merge takes effect only once that is updated from Git");
        return Err(Finding::note("source-not-git", fact));
    }
    let unread = |why: &str| format!("the revision that it follows is not known: `{source}` was not read ({why})");
    match live.objects.get(source) {
        Some(Reading::Found(found)) => {
            let origin = Origin {
                address: found.pointer("/spec/url").and_then(Value::as_str).map(str::to_owned),
                revision: Revision::from_flux_ref(found.pointer("/spec/ref").unwrap_or(&Value::Null)),
            };
            let is_suspended = found.pointer("/spec/suspend") == Some(&Value::Bool(true));
            Ok((origin, is_suspended.then(|| suspended(source))))
        }
        Some(Reading::Absent(Absence::Kind)) => {
            Err(Finding::note("source-not-read", unread("the API server does not know this kind")))
        }
        Some(Reading::Absent(_)) => {
            let fact = format!("`{source}` is not in the cluster: nothing is applied without it");
            Err(Finding::warn("source-absent", fact))
        }
        Some(Reading::Unread(trouble)) => Err(remark("source-not-read", unread(&trouble.fact), trouble)),
        None => Err(Finding::note("source-not-read", unread("not requested"))),
    }
}

/// Returns whether an address names another repository than all of these, as far as their paths tell.
fn is_other(address: &str, known: &[String]) -> bool {
    let known: Vec<GitAddress> = known.iter().filter_map(|address| GitAddress::parse(address)).collect();
    let address = GitAddress::parse(address).filter(|_| !known.is_empty());
    address.is_some_and(|address| !known.iter().any(|other| other.may_be_same_repository(&address)))
}

/// Takes away what is said of effects that merging does not have, or may not have.
pub(super) fn settle(following: &Following, objects: &mut [ObjectPreview]) {
    let is_elsewhere = match following {
        Following::Yes(_) => return,
        Following::Other(_) => false,
        Following::Elsewhere(_) => true,
    };
    for object in objects {
        let has_failed = object.trouble.as_ref().is_some_and(|trouble| trouble.reason.is_failure());
        object.action = if is_elsewhere || has_failed { Action::CannotTell } else { Action::Unchanged };
        object.basis = Basis::Nothing;
        object.effective.clear();
        object.findings.clear();
        if !is_elsewhere {
            // What differs from the base is what the other revision says, no work of somebody's hands.
            object.drift.clear();
            object.unsure.clear();
        }
        if !has_failed {
            let why = "whether it applies this repository is not known";
            object.trouble = is_elsewhere.then(|| Trouble::new(Reason::Undecided, why));
        }
    }
}

#[cfg(test)]
mod tests;
