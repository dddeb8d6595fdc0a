//! The input and output of a build, shared by the built-in builder and the external program.

use leeward_core::discovery::{Controller, Root};
use leeward_core::model::object::Object;
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::Files;
use leeward_kustomize::restrict::Restrictor;

use super::Extent;

#[derive(Clone, Copy)]
pub(super) struct BuildTask<'a> {
    pub(super) files: &'a dyn Files,
    /// The folder of the kustomization to build.
    pub(super) root: &'a RepoPath,
    /// Limits the files that the kustomization may read.
    pub(super) restrictor: Restrictor,
    /// Whether `files` is the local file system instead of a Git tree.
    pub(super) is_local: bool,
    /// The phase after which the build stops.
    pub(super) extent: Extent,
}

/// One object in the output of a build.
#[derive(Debug, Clone, PartialEq)]
pub struct BuiltObject {
    pub object: Object,
    /// Its YAML document, without the line that separates documents.
    pub text: String,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct BuildOutput {
    /// The objects in the order they were printed.
    pub objects: Vec<BuiltObject>,
    /// The complete YAML stream.
    pub text: String,
}

impl BuildOutput {
    /// Makes the changes that Flux makes after a build: sets `spec.targetNamespace` and substitutes
    /// variables. The `text` fields are not updated.
    #[must_use]
    pub fn with_flux_changes(mut self, root: &Root) -> Self {
        // An owner is a Flux `Kustomization` or an Argo CD `Application` that deploys the folder.
        let Some(owner) = root
            .owners()
            .find(|owner| owner.controller == Controller::Flux)
        else {
            return self;
        };

        for BuiltObject { object, text } in &mut self.objects {
            // `owner.namespace` is the target namespace. An object without a namespace may be
            // cluster-scoped, so it does not get one.
            let namespace = if object.id.namespace.is_some() {
                owner.namespace.as_ref()
            } else {
                None
            };
            // Every reference to a variable starts with `$`.
            let variables = if text.contains('$') {
                owner.substitution.as_ref()
            } else {
                None
            };
            if namespace.is_none() && variables.is_none() {
                continue;
            }

            let mut value = std::mem::take(&mut object.value);
            if let Some(namespace) = namespace {
                value["metadata"]["namespace"] = namespace.as_str().into();
            }
            if let Some(variables) = variables {
                variables.apply(&mut value);
            }

            // Recreate the object, because its id is derived from the value.
            *object = Object::new(value);
        }

        self
    }
}
