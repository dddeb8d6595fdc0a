//! Looks up the *owner* of a deployed folder (its Flux Kustomization or Argo CD Application) in the
//! cluster, and falls back to Git.
//!
//! An owner that could not be read is reported differently from one that does not exist.

use serde_json::Value;

use crate::model::finding::{Finding, ids};
use crate::model::live::{ErrorReason, LiveData, NamespaceSearch, ReadResult, RequestError};
use crate::model::object::ObjectId;

/// The best available manifest of an owner.
#[derive(Debug, Clone)]
pub(crate) struct ResolvedOwner {
    /// Has only a name and namespace if neither the cluster nor Git provided the object.
    pub(crate) manifest: Value,
    /// Why the live object was not read.
    pub(crate) read_error: Option<RequestError>,
    /// Where the manifest comes from, for display.
    pub(crate) source: &'static str,
    /// Set unless the manifest is the live one.
    pub(crate) finding: Option<Finding>,
}

impl ResolvedOwner {
    /// Returns the live owner if there is one, and otherwise the one in Git.
    pub(crate) fn resolve(live: &LiveData, id: &ObjectId, in_git: Option<&Value>) -> Self {
        let name_only =
            || serde_json::json!({"metadata": {"name": id.name, "namespace": id.namespace}});
        let manifest = in_git.cloned().unwrap_or_else(name_only);

        match find_live_object(live, id) {
            Ok(Some(found)) => Self {
                manifest: found.clone(),
                read_error: None,
                source: "from the live object",
                finding: None,
            },
            Ok(None) if in_git.is_some() => Self {
                manifest,
                read_error: None,
                source: "from Git: the cluster has no such object",
                finding: Some(absent_finding(id, "assuming its settings from Git")),
            },
            Ok(None) => Self {
                manifest,
                read_error: None,
                source: "unknown: neither Git nor the cluster has the object",
                finding: Some(absent_finding(
                    id,
                    "whether something still applies this root is not known",
                )),
            },
            Err(error) if in_git.is_some() => Self {
                manifest,
                source: "from Git: the live object was not read",
                finding: Some(assumed_settings_finding(id, &error)),
                read_error: Some(error),
            },
            Err(error) => Self {
                manifest,
                source: "unknown: the object was not read",
                finding: Some(unknown_settings_finding(id, &error)),
                read_error: Some(error),
            },
        }
    }
}

fn absent_finding(id: &ObjectId, consequence: &str) -> Finding {
    Finding::warn(
        ids::OWNER_ABSENT,
        format!("`{id}` is not in the cluster: {consequence}"),
    )
}

/// Reports an unread owner that Git does not have either.
fn unknown_settings_finding(id: &ObjectId, error: &RequestError) -> Finding {
    let why = &error.message;
    let message =
        format!("`{id}` was not read ({why}): pruning, suspension and options are not known");
    Finding::warn(ids::OWNER_NOT_READ, message).hint("grant `get` on the controller's objects")
}

/// Reports an unread owner whose manifest in Git is used instead.
fn assumed_settings_finding(id: &ObjectId, error: &RequestError) -> Finding {
    let why = &error.message;
    let message = format!(
        "`{id}` was not read ({why}): assuming its settings from Git, the live ones may differ"
    );
    read_error_finding(ids::OWNER_NOT_READ, message, error)
}

/// Reports an unread object: as a warning if the read failed, and as a note if it was not
/// requested.
pub(crate) fn read_error_finding(
    id: &'static str,
    message: String,
    error: &RequestError,
) -> Finding {
    let finding = if error.reason.is_failure() {
        Finding::warn
    } else {
        Finding::note
    };
    finding(id, message).optional_hint(error.hint.as_ref())
}

/// Returns whether two IDs can refer to the same owner. A missing namespace matches any namespace.
pub(crate) fn is_same_owner(id: &ObjectId, other: &ObjectId) -> bool {
    let have_namespaces = id.namespace.is_some() && other.namespace.is_some();
    (&id.group, &id.kind, &id.name) == (&other.group, &other.kind, &other.name)
        && (!have_namespaces || id.namespace == other.namespace)
}

/// Looks up a Flux or Argo CD object. Returns `Ok(None)` only if it is known not to exist.
pub(crate) fn find_live_object<'a>(
    live: &'a LiveData,
    id: &ObjectId,
) -> Result<Option<&'a Value>, RequestError> {
    // A missing namespace on either side matches any namespace.
    let candidates = match &id.namespace {
        Some(_) => {
            let without_namespace = ObjectId {
                namespace: None,
                ..id.clone()
            };
            [
                live.find_in_any_version(id, NamespaceSearch::Exact),
                live.find_in_any_version(&without_namespace, NamespaceSearch::Exact),
            ]
            .concat()
        }
        None => live.find_in_any_version(id, NamespaceSearch::Any),
    };

    let read_results = || candidates.iter().map(|(_, result)| *result);
    let found = read_results().find_map(ReadResult::found);
    let read_error = read_results().find_map(|result| match result {
        ReadResult::Unread(error) => Some(error.clone()),
        ReadResult::Found(_) | ReadResult::Absent(_) => None,
    });

    match (found, read_error) {
        (Some(found), _) => Ok(Some(found)),
        (None, Some(error)) => Err(error),
        // Every read found the object absent.
        (None, None) if !candidates.is_empty() => Ok(None),
        (None, None) => Err(RequestError::new(
            ErrorReason::NotRequested,
            "not requested",
        )),
    }
}
