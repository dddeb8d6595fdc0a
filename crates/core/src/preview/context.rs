//! The data that the previews of all objects in one root (deployed folder) share.

use super::controller::RootController;
use super::shared::SharedPreviewData;
use super::{PreviewOptions, RootChange};
use crate::model::live::LiveData;
use crate::model::object::ObjectId;

/// A root with its controller and the state of the cluster.
pub(crate) struct RootContext<'a> {
    pub(crate) root: &'a RootChange,
    pub(crate) controller: &'a RootController,
    pub(crate) live: &'a LiveData,
    pub(crate) options: &'a PreviewOptions,
    pub(crate) shared: &'a SharedPreviewData<'a>,
    /// The objects of the root after the change.
    pub(crate) head_object_ids: &'a [ObjectId],
}

impl RootContext<'_> {
    /// Returns whether the root creates the object's namespace, with a manifest or with
    /// `CreateNamespace=true`.
    pub(crate) fn creates_namespace(&self, id: &ObjectId) -> bool {
        let is_namespace = |other: &ObjectId| {
            other.kind == "Namespace" && Some(&other.name) == id.namespace.as_ref()
        };
        self.head_object_ids.iter().any(is_namespace)
            || self.controller.argo.has_option("CreateNamespace=true")
    }

    /// Returns whether the root contains a CRD of the object's API group. Controllers apply CRDs
    /// first.
    pub(crate) fn creates_kind(&self, id: &ObjectId) -> bool {
        let suffix = format!(".{}", id.group);
        self.head_object_ids
            .iter()
            .any(|other| other.kind == "CustomResourceDefinition" && other.name.ends_with(&suffix))
    }

    /// Returns whether the root creates the object's namespace or CRD. A dry run of the object
    /// alone would miss those.
    pub(crate) fn creates_prerequisite(&self, id: &ObjectId) -> bool {
        self.creates_namespace(id) || self.creates_kind(id)
    }
}
