//! What every object of a root is seen with: the root, who applies it, what was read, and what the head makes beside it. Made
//! once a root, before any of its objects is previewed.

use serde_json::Value;

use super::controller::RootController;
use super::shared::Shared;
use super::{Deployed, Options};
use crate::model::live::Live;
use crate::model::object::ObjectId;

/// What every object of a root is seen with.
pub(super) struct Context<'a> {
    pub(super) root: &'a Deployed,
    /// Who applies the root.
    pub(super) controller: &'a RootController,
    /// What was read.
    pub(super) live: &'a Live,
    /// What was asked for.
    pub(super) options: &'a Options,
    /// What all roots have in common.
    pub(super) shared: &'a Shared<'a>,
    /// What the head makes.
    pub(super) after: &'a [ObjectId],
}

impl Context<'_> {
    /// Returns whether the root makes the namespace of an object before the object, by itself or because an option asks for it.
    pub(super) fn makes_namespace(&self, id: &ObjectId) -> bool {
        let is_it = |other: &ObjectId| other.kind == "Namespace" && Some(&other.name) == id.namespace.as_ref();
        self.after.iter().any(is_it) || self.controller.argo.has(&Value::Null, "CreateNamespace=true")
    }

    /// Returns whether the root makes the kind of an object, or changes it, before the object.
    pub(super) fn makes_kind(&self, id: &ObjectId) -> bool {
        let ends = format!(".{}", id.group);
        self.after.iter().any(|other| other.kind == "CustomResourceDefinition" && other.name.ends_with(&ends))
    }

    /// Returns whether something that an object needs comes with the same root, so that a dry run cannot know it.
    pub(super) fn is_made_first(&self, id: &ObjectId) -> bool {
        self.makes_namespace(id) || self.makes_kind(id)
    }
}
