//! Records which owners are applied by other owners, their *parents*.
//!
//! An owner without a parent counts as a site of its own, as if somebody applied it by hand. One
//! revision cannot tell such an owner from one that was removed from its site, or not yet added to
//! it. That takes a comparison with the other revision of a change.

use std::collections::{BTreeMap, BTreeSet};

use super::Site;
use super::folder_sync::FolderSync;
use crate::model::path::RepoPath;

#[derive(Debug, Clone, Default)]
pub(super) struct Parents {
    /// For each file with an owner that has a parent, the ways in which sites reach it.
    routes: BTreeMap<RepoPath, Vec<Route>>,
    /// For each entry point, the files of its owners that have no parent.
    top_files: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
}

/// The way from an entry point to an owner.
#[derive(Debug, Clone)]
struct Route {
    entry_point: RepoPath,
    /// The folder that each parent applies, starting with the outermost one.
    folders: Vec<RepoPath>,
}

impl Parents {
    pub(super) fn new(syncs: &[FolderSync]) -> Self {
        let mut parents = Self::default();
        for FolderSync { spec, .. } in syncs {
            let entry_point = spec.site.entry_point.clone();
            let file = spec.owner.file.clone();
            if spec.parent_folders.is_empty() {
                (parents.top_files.entry(entry_point).or_default()).insert(file);
            } else {
                parents.routes.entry(file).or_default().push(Route {
                    entry_point,
                    folders: spec.parent_folders.clone(),
                });
            }
        }
        parents
    }

    /// Returns whether `site` starts at an owner that has no parent here, but has one in `other`, on
    /// a site that also exists here.
    pub(super) fn is_detached(
        &self,
        site: &Site,
        entry_points: &BTreeSet<RepoPath>,
        other: &Self,
    ) -> bool {
        let files = self.top_files.get(&site.entry_point).into_iter().flatten();
        files
            .filter(|file| !self.routes.contains_key(*file))
            .flat_map(|file| other.routes_to(file))
            .any(|route| entry_points.contains(&route.entry_point))
    }

    /// Returns the folders that owners apply on the way to the owners in `file`.
    pub(super) fn folders(&self, file: &RepoPath) -> BTreeSet<&RepoPath> {
        let routes = self.routes_to(file).iter();
        routes.flat_map(|route| &route.folders).collect()
    }

    fn routes_to(&self, file: &RepoPath) -> &[Route] {
        self.routes.get(file).map_or(&[], Vec::as_slice)
    }
}
