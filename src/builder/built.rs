//! What is to be built, and what a build gave, whoever builds.

use super::Extent;
use crate::discovery::{Controller, Root};
use crate::kustomize::files::Files;
use crate::kustomize::restrict::Restrictor;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// One build.
pub(super) struct Task<'a> {
    /// The tree.
    pub(super) files: &'a dyn Files,
    pub(super) root: &'a RepoPath,
    /// What it may read.
    pub(super) restrictor: Restrictor,
    /// Whether the tree is the machine's, not a repository's.
    pub(super) is_machine: bool,
    /// How far it goes.
    pub(super) extent: Extent,
}

/// An object of a build with the text it was printed as.
#[derive(Debug, Clone, PartialEq)]
pub struct BuiltObject {
    pub object: Object,
    /// Its YAML document, without the line that separates documents.
    pub text: String,
}

/// What a build gave.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Built {
    /// The objects in the order they were printed.
    pub objects: Vec<BuiltObject>,
    /// Everything that was printed.
    pub text: String,
}

impl Built {
    /// Returns the objects as the controller applies them: Flux puts them into `spec.targetNamespace` and fills in variables.
    /// Their texts stay as they were printed.
    #[must_use]
    pub fn applied(mut self, root: &Root) -> Self {
        let Some(owner) = root.owners().find(|owner| owner.controller == Controller::Flux) else { return self };
        for BuiltObject { object, text } in &mut self.objects {
            let namespace = owner.namespace.as_ref().filter(|_| object.id.namespace.is_some());
            let by = owner.substitutes.as_ref().filter(|_| text.contains('$'));
            if namespace.is_none() && by.is_none() {
                continue;
            }
            let mut value = std::mem::take(&mut object.value);
            if let Some(namespace) = namespace {
                value["metadata"]["namespace"] = namespace.as_str().into();
            }
            if let Some(by) = by {
                by.fill(&mut value);
            }
            *object = Object::new(value);
        }
        self
    }
}
