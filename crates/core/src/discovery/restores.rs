//! Keeps Restores out of the kustomizations that leeward creates or suggests.
//!
//! Applying a Restore erases the database. If no controller in Git deploys a plain folder, people may
//! apply its files one at a time, so a Restore there does not count as deployed.

use leeward_kustomize::files::Files;

use super::Root;
use super::rendering::{parse_objects, read_text};
use crate::model::object::RESTORE_KIND;
use crate::model::path::RepoPath;

impl Root {
    /// Returns the manifests that have only Restores, unless a known controller applies them.
    pub fn find_restore_manifests(&self, files: &dyn Files) -> Vec<RepoPath> {
        if self.owner.is_some() {
            return Vec::new();
        }

        let has_only_restores = |path: &&RepoPath| {
            // A subfolder or an unreadable file is left for the build.
            let text = read_text(files, path).unwrap_or_default();
            if !text.contains(RESTORE_KIND) {
                return false;
            }
            let objects = parse_objects(&text);
            !objects.is_empty() && objects.iter().all(|object| object.id.kind == RESTORE_KIND)
        };
        let manifests = self.manifests.iter().chain(&self.possible_manifests);
        manifests.filter(has_only_restores).cloned().collect()
    }

    /// Returns the root without the files of [`Self::find_restore_manifests`].
    #[must_use]
    pub fn without_restores(&self, files: &dyn Files) -> Self {
        let restores = self.find_restore_manifests(files);
        let mut root = self.clone();
        root.manifests.retain(|path| !restores.contains(path));
        root.possible_manifests
            .retain(|path| !restores.contains(path));
        root
    }
}
