//! Works out what a commit changes, with `flux build`, kustomize and the ApplicationSet controller.
//!
//! Nothing here may use leeward's crates. A mistake that both share would go unnoticed.

mod application;
mod application_set;
mod artifact;
mod bootstrap;
mod builder;
mod cache;
mod declarations;
mod deployment;
mod difference;
pub(super) mod expectation;
mod flux;
mod inputs;
mod repository;
mod site;
mod snapshot;
mod tree;

use std::collections::BTreeSet;
use std::path::Path;

use self::application_set::Expander;
use self::builder::Builder;
use self::cache::{Cache, hash};
use self::difference::Pair;
use self::expectation::{Change, Expectation};
use self::repository::Repository;
use self::site::Built;
use self::snapshot::Snapshot;
use self::tree::{Tree, has_extension};
use crate::replay::commits::Commit;
use crate::testbed::{Testbed, program};

/// The code that an [`Expectation`] depends on. An edit starts a new cache of commits.
const SOURCES: [&str; 18] = [
    include_str!("../object.rs"),
    include_str!("application.rs"),
    include_str!("application_set.rs"),
    include_str!("artifact.rs"),
    include_str!("bootstrap.rs"),
    include_str!("builder.rs"),
    include_str!("cache.rs"),
    include_str!("declarations.rs"),
    include_str!("deployment.rs"),
    include_str!("difference.rs"),
    include_str!("expectation.rs"),
    include_str!("flux.rs"),
    include_str!("inputs.rs"),
    include_str!("mod.rs"),
    include_str!("repository.rs"),
    include_str!("site.rs"),
    include_str!("snapshot.rs"),
    include_str!("tree.rs"),
];

pub(super) struct Truth<'a> {
    repository: Repository,
    builder: Builder<'a>,
    expander: Expander<'a>,
    commits: Cache,
}

impl<'a> Truth<'a> {
    pub(super) fn new(testbed: &'a Testbed, clone: &Path, cache_folder: &Path) -> Self {
        let programs = format!("{:?}", ["argocd", "flux", "kustomize"].map(program::path));
        Self {
            repository: Repository::open(clone),
            builder: Builder::new(testbed, cache_folder),
            expander: Expander::new(testbed, cache_folder),
            commits: Cache::open(cache_folder, "commits", &[&hash(SOURCES), &programs]),
        }
    }

    pub(super) fn expectation(&self, commit: &Commit) -> Expectation {
        let repository = &self.repository;
        let key = hash([&commit.id, &repository.address, &repository.branch]);

        self.commits.get_or_compute(&key, || {
            let base = self.snapshot(&commit.parent);
            let head = self.snapshot(&commit.id);
            difference::compare(
                &bootstrap::sites(&base),
                &bootstrap::sites(&head),
                &changed_files(&base.tree, &head.tree),
            )
        })
    }

    /// Returns the changes that files without an owner cause: in the plain build of `folder`, and
    /// in the objects of each such file. The result is `None` if the folder cannot be built.
    pub(super) fn undeployed_changes(
        &self,
        commit: &Commit,
        folder: &str,
        files: &BTreeSet<String>,
    ) -> Option<Vec<Change>> {
        let snapshots = [self.snapshot(&commit.parent), self.snapshot(&commit.id)];
        let changes_of = |path: &str| {
            let [before, after] = snapshots.each_ref().map(|snapshot| {
                let deployment = snapshot.plain_deployment(path);
                let build = snapshot.build(&deployment);
                Built { deployment, build }
            });
            let pair = Pair {
                before: Some(&before),
                after: Some(&after),
            };

            let place = pair.place("", files);
            if place.changed_files.is_empty() {
                return Ok(Vec::new());
            }
            pair.changes(&place)
        };

        let mut changes = changes_of(&tree::join("", folder)).ok()?;
        for file in files {
            if has_extension(file, &["yaml", "yml", "json"]) {
                changes.extend(changes_of(file).unwrap_or_default());
            }
        }
        Some(changes)
    }

    fn snapshot(&self, commit: &str) -> Snapshot<'_> {
        Snapshot::read(&self.repository, &self.builder, &self.expander, commit)
    }
}

fn changed_files(base: &Tree, head: &Tree) -> BTreeSet<String> {
    let blob = |tree: &Tree, path: &String| tree.files.get(path).map(|file| file.blob);
    let paths = base.files.keys().chain(head.files.keys());
    paths
        .filter(|path| blob(base, path) != blob(head, path))
        .cloned()
        .collect()
}
