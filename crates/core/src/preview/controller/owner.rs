//! Looks up the owner of a root (its Kustomization or Application) in the cluster, and falls back to Git.
//!
//! An owner that could not be read is reported differently from one that does not exist.

use serde_json::Value;

use crate::model::finding::Finding;
use crate::model::live::{Live, Reading, Reason, Trouble, Within};
use crate::model::object::ObjectId;

/// The best available manifest of an owner.
#[derive(Debug, Clone)]
pub(crate) struct ResolvedOwner {
    /// Has only a name and namespace if neither the cluster nor Git provided the object.
    pub(crate) manifest: Value,
    /// Why the live object was not read.
    pub(crate) trouble: Option<Trouble>,
    /// Where the manifest comes from, for display.
    pub(crate) source: &'static str,
    /// Set unless the manifest is the live one.
    pub(crate) finding: Option<Finding>,
}

impl ResolvedOwner {
    /// Returns the live owner if there is one, and otherwise the one in Git.
    // RENAME: resolve
    pub(crate) fn of(live: &Live, id: &ObjectId, in_git: Option<&Value>) -> Self {
        let name_only = || serde_json::json!({"metadata": {"name": id.name, "namespace": id.namespace}});
        let manifest = in_git.cloned().unwrap_or_else(name_only);
        let (source, finding, error) = match (read(live, id), in_git.is_some()) {
            (Ok(Some(found)), _) => {
                let source = "from the live object";
                return Self { manifest: found.clone(), trouble: None, source, finding: None };
            }
            (Ok(None), true) => {
                let source = "from Git: the cluster has no such object";
                (source, absent_finding(id, "assuming its settings from Git"), None)
            }
            (Ok(None), false) => {
                let source = "unknown: neither Git nor the cluster has the object";
                (source, absent_finding(id, "whether something still applies this root is not known"), None)
            }
            (Err(error), true) => {
                ("from Git: the live object was not read", unread_finding(id, &error, true), Some(error))
            }
            (Err(error), false) => ("unknown: the object was not read", unread_finding(id, &error, false), Some(error)),
        };
        Self { manifest, trouble: error, source, finding: Some(finding) }
    }
}

fn absent_finding(id: &ObjectId, consequence: &str) -> Finding {
    Finding::warn("owner-absent", format!("`{id}` is not in the cluster: {consequence}"))
}

fn unread_finding(id: &ObjectId, error: &Trouble, is_in_git: bool) -> Finding {
    let why = &error.fact;
    if !is_in_git {
        let message = format!("`{id}` was not read ({why}): pruning, suspension and options are not known");
        return Finding::warn("owner-not-read", message).hint("grant `get` on the controller's objects");
    }
    let message = format!("`{id}` was not read ({why}): assuming its settings from Git, the live ones may differ");
    remark("owner-not-read", message, error)
}

/// Reports an unread object: as a warning if the read failed, and as a note if it was not requested.
// RENAME: read_error_finding
pub(crate) fn remark(id: &'static str, message: String, error: &Trouble) -> Finding {
    let finding = if error.reason.is_failure() { Finding::warn } else { Finding::note };
    finding(id, message).optional_hint(error.hint.as_ref())
}

/// Returns whether two IDs can refer to the same owner. A missing namespace matches any namespace.
// RENAME: is_same_owner
pub(crate) fn same_object(id: &ObjectId, other: &ObjectId) -> bool {
    let have_namespaces = id.namespace.is_some() && other.namespace.is_some();
    (&id.group, &id.kind, &id.name) == (&other.group, &other.kind, &other.name)
        && (!have_namespaces || id.namespace == other.namespace)
}

/// Looks up a Flux or Argo CD object. Returns `Ok(None)` only if it is known not to exist.
// RENAME: find_live_object
pub(crate) fn read<'a>(live: &'a Live, id: &ObjectId) -> Result<Option<&'a Value>, Trouble> {
    // A missing namespace on either side matches any namespace.
    let candidates = match &id.namespace {
        Some(_) => {
            let without_namespace = ObjectId { namespace: None, ..id.clone() };
            [live.any_version(id, Within::Its), live.any_version(&without_namespace, Within::Its)].concat()
        }
        None => live.any_version(id, Within::Any),
    };
    let readings = || candidates.iter().map(|(_, reading)| *reading);
    let found = readings().find_map(Reading::found);
    let unread = readings().find_map(|reading| match reading {
        Reading::Unread(error) => Some(error.clone()),
        Reading::Found(_) | Reading::Absent(_) => None,
    });
    match (found, unread) {
        (Some(found), _) => Ok(Some(found)),
        (None, Some(error)) => Err(error),
        (None, None) if readings().next().is_some() => Ok(None),
        (None, None) => Err(Trouble::new(Reason::NotAsked, "not requested")),
    }
}
