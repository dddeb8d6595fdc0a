//! Finds the parent that deploys a Flux Kustomization or Argo CD Application, as in "app of apps".
//!
//! An installation is such an object (its `owner`) together with the site (API server) that it
//! deploys to. Its parent is the installation that applies the file in which the object is
//! declared.

use std::collections::HashMap;

use leeward_kustomize::files::Files;

use super::reconciler::Reconciler;
use crate::discovery::{self, Installation, Inventory, Root};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The installations of a repository, by the files that they apply.
pub struct Parents<'a> {
    by_file: HashMap<RepoPath, Vec<&'a Installation>>,
}

impl<'a> Parents<'a> {
    pub fn new(files: &dyn Files, roots: &[Root], inventory: &'a Inventory) -> Self {
        let mut by_file: HashMap<_, Vec<_>> = HashMap::new();

        for root in roots {
            // A root (deployed folder) that cannot be read must not block a recovery. Its children
            // then have no known parent, as if it were in another repository.
            let included = if root.kustomization.is_some() {
                discovery::list_local_inputs(files, &root.path).ok()
            } else {
                None
            };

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

    /// Returns the installations that apply a file.
    pub(super) fn applying(&self, file: &RepoPath) -> &[&'a Installation] {
        self.by_file.get(file).map_or(&[], Vec::as_slice)
    }

    /// Returns the object of an installation as it is deployed, together with its parent.
    pub(super) fn resolve(&self, child: &Installation) -> Reconciler<'a> {
        let mut candidates = self.applying(&child.owner.file).iter().copied();
        // An object can apply its own file, and one file can be applied on several sites. The
        // parent is another object whose copy of the child deploys to the child's site.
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
