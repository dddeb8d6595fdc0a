//! The result of a preview. These types are serialized as JSON output, so their field names must
//! stay stable.

use serde::ser::SerializeMap as _;
use serde::{Serialize, Serializer};
use serde_json::Value;

use super::input::ApplyMethod;
use crate::model::finding::Finding;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;

/// The effect of the merge on an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ObjectAction {
    Create,
    Change,
    Delete,
    Unchanged,
    /// The effect is unknown. The object's error has the reason, unless its root is Git-only.
    CannotTell,
}

/// The evidence for an object's effective changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Basis {
    /// Computed by leeward from the live object.
    Predicted,
    /// Confirmed or corrected by a dry run on the API server.
    ServerVerified,
    /// Computed from leeward's model of the Helm chart, which has only some fields.
    ChartModel,
    /// No prediction was possible.
    #[serde(rename = "nothing")]
    NoPrediction,
}

/// A field that differs. A list counts as one field, because its items have no stable path.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FieldChange {
    /// RFC 6901 pointer to the field.
    pub(crate) pointer: String,
    /// The path for display, such as `spec.backup.storages.minio-b`.
    pub(crate) path: String,
    /// The value before; `None` where there was none. Redacted where it could be a secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) before: Option<Value>,
    /// The value after; `None` where there is none. Redacted where it could be a secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) after: Option<Value>,
    /// For drift: who wrote the live value and when, from `managedFields`:
    /// `kubectl-edit, 2026-11-20`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(rename = "by")]
    pub(crate) changed_by: Option<String>,
}

/// A field whose outcome cannot be predicted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UnsureField {
    /// RFC 6901 pointer to the field.
    pub(crate) pointer: String,
    /// The path for display.
    pub(crate) path: String,
    #[serde(rename = "why")]
    pub(crate) reason: String,
}

/// The preview of one object. The base commit is Git before the change, the head commit after it.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ObjectPreview {
    /// The object's ID, with its namespace resolved.
    pub id: ObjectId,
    pub action: ObjectAction,
    /// Why the action is unknown, or an error that did not prevent the prediction, such as a failed
    /// dry run.
    #[serde(rename = "trouble")]
    pub error: Option<RequestError>,
    pub basis: Basis,
    /// Changes from the base commit to the head commit.
    #[serde(flatten, serialize_with = "serialize_intended")]
    pub intended_changes: Vec<FieldChange>,
    /// Changes from the base commit to the live object, except defaults and fields that operators
    /// add.
    pub drift: Vec<FieldChange>,
    /// Changes to the live object when the controller applies the head commit.
    #[serde(rename = "effective")]
    pub effective_changes: Vec<FieldChange>,
    #[serde(rename = "unsure")]
    pub unsure_fields: Vec<UnsureField>,
    /// Notes and warnings for the reviewer.
    pub findings: Vec<Finding>,
}

/// An object that enters or leaves Git has an intended change at this pointer. The change only
/// marks the creation or deletion (see `existence_changes`).
pub(crate) const NAME_POINTER: &str = "/metadata/name";

/// Writes the changes as `intended`, and the action that they amount to as `in_git`.
fn serialize_intended<S: Serializer>(
    changes: &[FieldChange],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let mut fields = serializer.serialize_map(Some(2))?;
    fields.serialize_entry("in_git", &action_in_git(changes))?;

    // The change of the name only marks a creation or deletion, which `in_git` already shows. So
    // list it only if there is no other change.
    let is_listed = |change: &&FieldChange| change.pointer != NAME_POINTER || changes.len() == 1;
    let listed: Vec<&FieldChange> = changes.iter().filter(is_listed).collect();
    fields.serialize_entry("intended", &listed)?;
    fields.end()
}

fn action_in_git(intended: &[FieldChange]) -> ObjectAction {
    match intended
        .iter()
        .find(|change| change.pointer == NAME_POINTER)
    {
        Some(FieldChange { before: None, .. }) => ObjectAction::Create,
        Some(FieldChange { after: None, .. }) => ObjectAction::Delete,
        _ if intended.is_empty() => ObjectAction::Unchanged,
        _ => ObjectAction::Change,
    }
}

impl FieldChange {
    /// Converts a change that may not happen.
    pub(crate) fn into_unsure(self, why: &str) -> UnsureField {
        UnsureField {
            pointer: self.pointer,
            path: self.path,
            reason: why.to_owned(),
        }
    }

    /// Returns the strings to redact, apart from the two values.
    pub(crate) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        [&mut self.pointer, &mut self.path]
            .into_iter()
            .chain(&mut self.changed_by)
    }
}

impl ObjectPreview {
    /// Returns what the change does to the object's manifest, whatever the cluster has.
    pub(crate) fn action_in_git(&self) -> ObjectAction {
        action_in_git(&self.intended_changes)
    }

    /// Returns the intended changes without the name, which only marks a created or deleted object.
    pub(crate) fn intended_fields(&self) -> impl Iterator<Item = &FieldChange> {
        (self.intended_changes.iter()).filter(|change| change.pointer != NAME_POINTER)
    }

    pub(crate) fn changes_mut(&mut self) -> impl Iterator<Item = &mut FieldChange> {
        self.intended_changes
            .iter_mut()
            .chain(&mut self.drift)
            .chain(&mut self.effective_changes)
    }

    /// Returns the messages to redact.
    pub(crate) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let unsure = self.unsure_fields.iter_mut().map(|field| &mut field.reason);
        let findings = self.findings.iter_mut().flat_map(Finding::texts_mut);
        self.error
            .iter_mut()
            .flat_map(RequestError::texts_mut)
            .chain(unsure)
            .chain(findings)
    }
}

/// The preview of one root: a folder that Flux or Argo CD deploys.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RootPreview {
    pub path: RepoPath,
    /// The kubeconfig context in which the live objects were read.
    #[serde(skip)]
    pub context: Option<String>,
    /// Whether the cluster was not read, so that `objects` has only those that Git changes.
    #[serde(rename = "git_only", skip_serializing_if = "std::ops::Not::not")]
    pub is_git_only: bool,
    /// How its controller applies it.
    #[serde(rename = "engine")]
    pub method: ApplyMethod,
    /// How the controller was identified, for display.
    #[serde(rename = "why")]
    pub detection_reason: String,
    /// The Kustomization or Application that deploys the root, such as
    /// `Kustomization flux-system/pxc`.
    pub owner: Option<String>,
    /// Why the live owner, or a related object such as its source or project, was not read.
    #[serde(rename = "trouble")]
    pub read_error: Option<RequestError>,
    /// Notes and warnings about the whole root, such as a suspended owner or settings that leeward
    /// does not evaluate.
    pub findings: Vec<Finding>,
    /// The objects of both commits, and those that remain only in the controller's inventory.
    pub objects: Vec<ObjectPreview>,
}

impl RootPreview {
    /// Returns whether a required read failed.
    pub(crate) fn has_failure(&self) -> bool {
        self.errors().any(|error| error.reason.is_failure())
    }

    /// Returns whether the API server refused a read for lack of rights.
    pub fn is_forbidden(&self) -> bool {
        (self.errors()).any(|error| error.reason == ErrorReason::Forbidden)
    }

    fn errors(&self) -> impl Iterator<Item = &RequestError> {
        let objects = self.objects.iter();
        let errors = objects.filter_map(|object| object.error.as_ref());
        errors.chain(&self.read_error)
    }
}
