//! Finds the parent that deploys a Kustomization or Application.

use std::collections::HashMap;

use super::reconciler::Reconciler;
use crate::discovery::{self, Installation, Inventory, Root};
use crate::kustomize::files::Files;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The installations of a repository, by the files that they apply.
pub(super) struct Parents<'a> {
    by_file: HashMap<RepoPath, Vec<&'a Installation>>,
}

impl<'a> Parents<'a> {
    pub(super) fn new(files: &dyn Files, deployed: &[Root], inventory: &'a Inventory) -> Self {
        let mut by_file: HashMap<_, Vec<_>> = HashMap::new();

        for root in deployed {
            // A root that cannot be read must not block a recovery. It counts like a parent in another repository.
            let included = root
                .kustomization
                .as_ref()
                .and_then(|_| discovery::list_build_inputs(files, &root.path).ok());

            for file in included
                .into_iter()
                .flatten()
                .chain(root.manifests.iter().cloned())
            {
                by_file
                    .entry(file)
                    .or_default()
                    .extend(inventory.installations(&root.path));
            }
        }

        Self { by_file }
    }

    /// Returns the reconciler of an installation, with its parent on the same site.
    pub(super) fn resolve(&self, child: &Installation) -> Reconciler<'a> {
        let mut candidates = self
            .by_file
            .get(&child.owner.file)
            .into_iter()
            .flatten()
            .copied();
        let parent = candidates.find(|parent| {
            parent.owner != child.owner && parent.site.destination_of(&child.owner) == child.site
        });

        let mut object = Object::new(child.owner.manifest.clone());
        object.id.namespace = object
            .id
            .namespace
            .or_else(|| parent?.owner.namespace.clone());

        Reconciler {
            controller: child.owner.controller,
            object,
            parent,
        }
    }
}
