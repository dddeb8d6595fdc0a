//! One revision, surveyed: its roots, what each reads, and what it builds to. It holds no tree, so that it can be made on
//! another thread. Must never read a file that cannot be read as one that is not there.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;

use crate::builder::{Builder, Built};
use crate::cli::ChangeArgs;
use crate::discovery::kustomization::in_folder;
use crate::discovery::{self, Root, SurveyedTree};
use crate::git::{Base, Repository, Tree};
use crate::kustomize::files::Files as _;
use crate::model::object::{Object, PXC_KIND};
use crate::model::path::RepoPath;
use crate::workflow::recovery::build_manifests;
use crate::workflow::roots::{built, restrictor};

/// The files that a root reads, or why that is not known.
type Inputs = anyhow::Result<BTreeSet<RepoPath>>;

/// One revision, surveyed.
pub(super) struct Side {
    pub(super) roots: BTreeMap<RepoPath, Root>,
    /// The files that each reads.
    inputs: BTreeMap<RepoPath, Inputs>,
    /// Those of what is no root of this revision.
    nothing: BTreeSet<RepoPath>,
    /// Every file, in git's order, which is that of its bytes.
    files: Vec<String>,
    /// The plain roots that have a kustomization in the other revision.
    converted: BTreeSet<RepoPath>,
}

impl Side {
    /// Surveys a revision.
    pub(super) fn of(repository: &Repository, revision: &Base, args: &ChangeArgs) -> anyhow::Result<Self> {
        let tree = repository.tree(&revision.commit)?;
        let paths = tree.walk()?;
        let mut roots = BTreeMap::new();
        let mut inputs = BTreeMap::new();
        for mut root in discovery::deployed(&tree, &paths, &tree.remote_addresses()?)? {
            root.restrictor = args.load_restrictor.map_or(root.restrictor, restrictor);
            inputs.insert(root.path.clone(), read_by(&tree, &root));
            roots.insert(root.path.clone(), root);
        }
        let files = paths.into_iter().map(|(path, _)| path).collect();
        Ok(Self { roots, inputs, nothing: BTreeSet::new(), files, converted: BTreeSet::new() })
    }

    /// Makes the plain folders of this revision comparable with the roots of the other one.
    ///
    /// Adding or removing a kustomization changes which folders are roots. That must not look like objects that come or go.
    pub(super) fn align_plain_roots(&mut self, other: &Self, tree: &Tree<'_>) -> anyhow::Result<()> {
        self.add_unowned_plain_roots(other, tree)?;

        for path in other.roots.values().filter(|root| root.kustomization.is_some()).map(|root| &root.path) {
            let Some(plain) = self.roots.get(path).filter(|root| root.kustomization.is_none()).cloned() else {
                continue;
            };

            // In the other revision, the kustomizations in subfolders are part of this root.
            for subfolder in &plain.manifests {
                let Some(nested) = self.roots.remove(subfolder) else { continue };
                let mut others = nested.owners().filter(|owner| !plain.owners().any(|own| own == *owner)).cloned();
                if let Some(owner) = others.next() {
                    let root = Root { owner: Some(owner), other_owners: others.collect(), ..nested.clone() };
                    self.roots.insert(subfolder.clone(), root);
                }
            }

            // Any new file in the folder changes the result of the merge.
            if let Some(Ok(inputs)) = self.inputs.get_mut(path) {
                inputs.insert(path.clone());
            }
            self.converted.insert(path.clone());
        }
        Ok(())
    }

    /// Adds the plain folders without a known controller that only the other revision takes for roots.
    fn add_unowned_plain_roots(&mut self, other: &Self, tree: &Tree<'_>) -> anyhow::Result<()> {
        let is_missing = |root: &&Root| {
            root.owner.is_none()
                && !self.roots.contains_key(&root.path)
                && self.has(&root.path)
                && matches!(in_folder(tree, &root.path), Ok(None))
        };
        let missing: Vec<&Root> = other.roots.values().filter(is_missing).collect();
        if missing.is_empty() {
            return Ok(());
        }

        let paths = tree.walk()?;
        let surveyed = SurveyedTree::read(tree, &paths, &tree.remote_addresses()?)?;
        for counterpart in missing {
            let root = Root { restrictor: counterpart.restrictor, ..surveyed.list_plain_root(&counterpart.path)? };
            if !root.cluster_manifests.is_empty() {
                self.inputs.insert(root.path.clone(), read_by(tree, &root));
                self.roots.insert(root.path.clone(), root);
            }
        }
        Ok(())
    }

    /// Returns whether it has a folder, deployed or not.
    pub(super) fn has(&self, path: &RepoPath) -> bool {
        let below = format!("{path}/");
        let next = self.files.partition_point(|file| *file < below);
        path.as_str().is_empty() || self.files.get(next).is_some_and(|file| file.starts_with(&below))
    }

    /// Returns the files that a root reads.
    pub(super) fn inputs(&self, path: &RepoPath) -> Result<&BTreeSet<RepoPath>, &anyhow::Error> {
        self.inputs.get(path).map_or(Ok(&self.nothing), Result::as_ref)
    }

    /// Returns whether a file that one of some roots reads names the operator's kind.
    pub(super) fn names_cluster(&self, repository: &Repository, revision: &Base, paths: &[RepoPath]) -> bool {
        let Ok(tree) = repository.tree(&revision.commit) else { return false };
        let names = |file: &RepoPath| {
            let bytes = tree.read(file.as_str()).unwrap_or_default();
            memmem::find(&bytes, PXC_KIND.as_bytes()).is_some()
        };
        paths.iter().filter_map(|path| self.inputs(path).ok()).flatten().any(names)
    }

    /// Builds roots; those that this revision does not have build to nothing.
    ///
    /// # Errors
    /// Fails when the revision cannot be read any more.
    pub(super) fn build(
        &self,
        repository: &Repository,
        revision: &Base,
        paths: &[RepoPath],
        builder: &Builder,
    ) -> anyhow::Result<Vec<anyhow::Result<Vec<Object>>>> {
        // The folders that one root reads are read once for all.
        let tree = repository.tree(&revision.commit)?;
        let objects = |built: Built| built.objects.into_iter().map(|built| built.object).collect();
        let one = |path: &RepoPath| match self.roots.get(path) {
            Some(root) if self.converted.contains(path) => {
                let manifests = [&root.manifests[..], &root.possible_manifests[..]].concat();
                build_manifests(&tree, root, &manifests, builder).map(objects)
            }
            Some(root) => built(&tree, root, builder).map(objects),
            None => Ok(Vec::new()),
        };
        Ok(paths.iter().map(one).collect())
    }
}

/// Returns the files that a root reads.
fn read_by(tree: &Tree<'_>, root: &Root) -> Inputs {
    let owners = root.owners().map(|owner| owner.file.clone());
    let read = match &root.kustomization {
        Some(_) => discovery::closure(tree, &root.path)?,
        None => root.manifests.iter().cloned().collect(),
    };
    Ok(read.into_iter().chain(owners).collect())
}
