//! From clusters to roots: the kustomizations above a cluster that a controller deploys, else those that no other
//! includes. What cannot be read is left out and named, so that it blocks no other root.

use std::collections::{BTreeMap, BTreeSet};

use super::graph::IncludeGraph;
use super::owners::{Deployment, Owners};
use super::plain::FolderLister;
use super::resolve::{PathKind, Resolved, resolve};
use super::scan::TreeScan;
use super::source_ignore::SourceIgnore;
use super::{Controller, CreatedKustomization, Root, Survey, incidents, kustomization, plain};
use crate::failure::{Failure, refused};
use crate::kustomize::files::{Entry, Files};
use crate::kustomize::restrict::Restrictor;
use crate::model::finding::Finding;
use crate::model::path::RepoPath;

/// A tree of files, read once.
pub struct SurveyedTree<'a> {
    paths: &'a [(String, Entry)],
    pub(super) scan: TreeScan<'a>,
    pub(super) graph: IncludeGraph,
    pub(super) owners: Owners,
    ignore: SourceIgnore,
    /// The files that contain a cluster, or seem to.
    cluster_files: BTreeSet<RepoPath>,
}

/// The roots chosen so far.
struct RootSelection<'a> {
    tree: &'a SurveyedTree<'a>,
    /// Whether roots that cannot be read are taken too.
    takes_unreadable: bool,
    roots: BTreeMap<RepoPath, Root>,
    /// Roots that cannot be read, and why.
    unreadable: BTreeMap<RepoPath, Failure>,
    /// Clusters in files that nothing includes or deploys.
    unreached: Vec<RepoPath>,
    /// Kustomizations that no other includes, above a cluster that a controller deploys from elsewhere.
    left_out: BTreeSet<RepoPath>,
    /// What was assumed of the sources of owners.
    assumptions: BTreeSet<String>,
    /// The plain folders that were listed.
    plain: BTreeSet<RepoPath>,
}

impl<'a> SurveyedTree<'a> {
    /// Reads a tree; `remotes` are the addresses of its repository.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn read(files: &'a dyn Files, paths: &'a [(String, Entry)], remotes: &[String]) -> anyhow::Result<Self> {
        let scan = TreeScan::of(files, paths)?;
        let graph = IncludeGraph::of(&scan)?;
        let owners = super::owners::find(&scan, remotes, &graph)?;
        let ignore = SourceIgnore::read(&scan)?;
        let cluster_files = scan.clusters.iter().map(|(file, _)| file.clone()).collect();
        Ok(Self { paths, scan, graph, owners, ignore, cluster_files })
    }

    /// Returns the files of the tree.
    pub fn files(&self) -> &'a dyn Files {
        self.scan.files
    }

    /// Returns a folder as its controllers read it if it has no kustomization, whether or not it has one now.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn list_plain_root(&self, folder: &RepoPath) -> anyhow::Result<Root> {
        let only_folder = BTreeSet::from([folder.clone()]);
        let mut deployments = self.owners.around(folder, &BTreeSet::new());
        deployments.retain(|one| one.folder == *folder || !self.built_by(one, &only_folder).is_empty());
        // A refusal because of `fixed_by` names the first owner.
        deployments.sort_by_key(|one| one.claim.fixed_by.is_none());

        let lister = FolderLister {
            scan: &self.scan,
            graph: &self.graph,
            ignore: &self.ignore,
            cluster_files: &self.cluster_files,
        };
        let mut root = lister.list_root(folder, &deployments)?;
        for deployment in deployments {
            root.adopt(deployment.owner(self.scan.files)?);
        }

        self.loosen(&mut root);
        Ok(root)
    }

    /// Chooses the roots that reach a cluster, and says what there is to say about them.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn survey(&self) -> anyhow::Result<Survey> {
        let (roots, mut findings) = self.reaching(false)?.finish()?;
        if roots.is_empty() || roots.iter().any(|root| root.owner.is_none()) {
            findings.extend(self.owners.findings());
        }
        Ok(Survey { roots, findings, incidents: incidents(self.scan.files, self.paths)? })
    }

    /// Chooses every root that a controller deploys, whether it reaches a cluster or not, beside those that reach one. One
    /// that cannot be read is among them: it must not look like one that is gone.
    ///
    /// # Errors
    /// Fails when a file cannot be read.
    pub fn deployed(&self) -> anyhow::Result<Vec<Root>> {
        let mut selection = self.reaching(true)?;
        let all = self.graph.nodes.keys().cloned().collect();
        for deployment in &self.owners.deployments {
            for folder in self.built_by(deployment, &all) {
                selection.adopt(&folder, deployment)?;
            }
            if self.is_plain(deployment) {
                selection.add_plain(deployment)?;
            }
        }
        Ok(selection.finish()?.0)
    }

    /// Returns the root at a path that a person or an incident names, with those who deploy it, whether it can be read or not.
    ///
    /// # Errors
    /// Refuses a path that is not a folder, a folder with two kustomization files, and one without a kustomization or cluster.
    pub fn named_root(&self, path: &RepoPath) -> anyhow::Result<Root> {
        let files = self.scan.files;
        let Some(Resolved { real, kind: PathKind::Folder, .. }) = resolve(files, path)? else {
            return Err(refused(format!("no folder `{path}` in the tree"))
                .hint("--cluster ROOT:NAMESPACE/NAME")
                .into());
        };
        let kustomization = kustomization::in_folder(files, &real)?;
        let mut root = Root::new(real, kustomization);
        for deployment in self.owners.around(&root.path, &BTreeSet::new()) {
            if deployment.folder == root.path && self.is_plain(deployment) {
                return self.list_plain_root(&root.path);
            }
            if !self.built_by(deployment, &BTreeSet::from([root.path.clone()])).is_empty() {
                root.adopt(deployment.owner(self.scan.files)?);
            }
        }
        if root.kustomization.is_none() && root.owner.is_none() {
            root = self.list_plain_root(&root.path)?;
            let is_here = |file: &&RepoPath| file.is_in(&root.path) && self.graph.above(file).is_empty();
            root.cluster_manifests = self.cluster_files.iter().filter(is_here).cloned().collect();
            if root.cluster_manifests.is_empty() {
                let fact = format!("`{}` has neither a kustomization nor a manifest of a cluster", root.path);
                return Err(refused(fact).hint("--cluster ROOT:NAMESPACE/NAME").into());
            }
        }
        self.loosen(&mut root);
        Ok(root)
    }

    /// Lets a root read what Argo CD lets it read.
    fn loosen(&self, root: &mut Root) {
        if self.owners.is_loose {
            root.restrictor = Restrictor::None;
        }
    }

    /// Chooses the roots above every cluster.
    fn reaching(&self, takes_unreadable: bool) -> anyhow::Result<RootSelection<'_>> {
        let mut selection = RootSelection {
            tree: self,
            takes_unreadable,
            roots: BTreeMap::new(),
            unreadable: BTreeMap::new(),
            unreached: Vec::new(),
            left_out: BTreeSet::new(),
            assumptions: BTreeSet::new(),
            plain: BTreeSet::new(),
        };
        for (file, failure) in &self.scan.clusters {
            selection.add(file, failure.is_some())?;
        }
        Ok(selection)
    }

    /// Returns which of some kustomizations a deployment builds.
    pub(super) fn built_by(&self, deployment: &Deployment, among: &BTreeSet<RepoPath>) -> Vec<RepoPath> {
        let top = &deployment.folder;
        if deployment.is_built(&self.graph) {
            return among.get(top).cloned().into_iter().collect();
        }
        if deployment.claim.owner.controller != Controller::Flux {
            return Vec::new();
        }
        let is_topmost = |folder: &&RepoPath| {
            folder.is_in(top) && plain::topmost(folder, top, &self.graph).as_ref() == Some(*folder)
        };
        let near = among.range::<RepoPath, _>(top..).take_while(|folder| folder.as_str().starts_with(top.as_str()));
        near.filter(is_topmost).cloned().collect()
    }

    /// Returns whether the controller reads the folder as plain manifests.
    fn is_plain(&self, deployment: &Deployment) -> bool {
        let is_chart = deployment.claim.owner.controller == Controller::ArgoCd
            && deployment.folder.join("Chart.yaml").is_ok_and(|file| self.scan.entries.contains_key(file.as_str()));
        !deployment.is_built(&self.graph) && !is_chart
    }

    /// Returns the deployable kustomizations that no other includes.
    fn tops(&self, above: &BTreeSet<RepoPath>) -> Vec<RepoPath> {
        let deployable = |folder: &&RepoPath| self.graph.nodes.get(folder).is_some_and(|node| !node.is_component);
        above.iter().filter(|folder| !self.graph.is_included(folder)).filter(deployable).cloned().collect()
    }
}

impl RootSelection<'_> {
    /// Adds the roots above one file that holds a cluster, or seems to.
    fn add(&mut self, file: &RepoPath, is_broken: bool) -> anyhow::Result<()> {
        let above = self.tree.graph.above(file);
        let tops = self.tree.tops(&above);
        if self.add_owned(file, &above)? {
            for folder in tops.into_iter().filter(|folder| !self.roots.contains_key(folder)) {
                match self.tree.graph.obstacle(&folder) {
                    Some(failure) => drop(self.unreadable.insert(folder, failure)),
                    None => drop(self.left_out.insert(folder)),
                }
            }
        } else if !tops.is_empty() {
            for folder in tops {
                self.root(&folder);
            }
        } else if let Some(folder) = above.iter().find(|folder| self.tree.graph.above(folder).contains(*folder)) {
            // Each includes the others: the first names the circle.
            self.root(folder);
        } else if !is_broken && !self.tree.is_rendered_elsewhere(file) {
            self.unreached.push(file.clone());
        }
        Ok(())
    }

    /// Adds the roots that a controller deploys; returns whether there are any.
    fn add_owned(&mut self, file: &RepoPath, above: &BTreeSet<RepoPath>) -> anyhow::Result<bool> {
        let tree = self.tree;
        let mut is_owned = false;
        for deployment in tree.owners.around(file, above) {
            for folder in tree.built_by(deployment, above) {
                self.adopt(&folder, deployment)?;
                is_owned = true;
            }
            if tree.is_plain(deployment) && plain::applies(deployment, file, &tree.graph) {
                self.add_plain(deployment)?;
                is_owned = true;
            }
        }
        Ok(is_owned)
    }

    /// Adds a kustomization that a controller deploys.
    fn adopt(&mut self, folder: &RepoPath, deployment: &Deployment) -> anyhow::Result<()> {
        let owner = deployment.owner(self.tree.scan.files)?;
        if let Some(root) = self.root(folder) {
            root.adopt(owner);
            self.assumptions.extend(deployment.assumption());
        }
        Ok(())
    }

    /// Adds a folder of plain manifests that a controller deploys.
    fn add_plain(&mut self, deployment: &Deployment) -> anyhow::Result<()> {
        let folder = &deployment.folder;
        if self.plain.insert(folder.clone()) {
            let root = self.tree.list_plain_root(folder)?;
            let fault = root.manifests.iter().find_map(|file| self.tree.graph.broken.get(file));
            if let Some(failure) = fault.filter(|_| !self.takes_unreadable) {
                self.unreadable.insert(folder.clone(), failure.clone());
            } else {
                self.roots.insert(folder.clone(), root);
            }
        }

        if self.roots.contains_key(folder) {
            self.assumptions.extend(deployment.assumption());
        }
        Ok(())
    }

    /// Adds the folders of clusters that nothing in the tree deploys, unless the tree has roots of another kind.
    ///
    /// A kustomization that leeward created does not count: an incident in one plain folder must not hide the others.
    fn add_unowned_plain(&mut self) -> anyhow::Result<()> {
        for root in self.roots.values() {
            if root.owner.is_some() || CreatedKustomization::read(self.tree.files(), &root.path)?.is_none() {
                return Ok(());
            }
        }

        let folders: BTreeSet<RepoPath> = self.unreached.iter().map(RepoPath::parent).collect();
        for folder in folders {
            if self.tree.graph.nodes.contains_key(&folder) {
                self.root(&folder);
            } else {
                self.roots.insert(folder.clone(), self.tree.list_plain_root(&folder)?);
            }
        }
        Ok(())
    }

    /// Returns the root at a folder, made when it is new; `None` if it cannot be read.
    fn root(&mut self, folder: &RepoPath) -> Option<&mut Root> {
        if !self.roots.contains_key(folder) {
            let obstacle = self.tree.graph.obstacle(folder).filter(|_| !self.takes_unreadable);
            if let Some(failure) = obstacle {
                self.unreadable.insert(folder.clone(), failure);
                return None;
            }
            let kustomization = self.tree.graph.nodes.get(folder).and_then(|node| node.files.first()).cloned();
            self.roots.insert(folder.clone(), Root::new(folder.clone(), kustomization));
        }
        self.roots.get_mut(folder)
    }

    /// Says what there is to say about the roots, and hands them on.
    fn finish(mut self) -> anyhow::Result<(Vec<Root>, Vec<Finding>)> {
        let graph = &self.tree.graph;
        // Whether they reach a cluster is not known.
        let deployed = self.tree.owners.deployments.iter().map(|deployment| deployment.folder.clone());
        for folder in deployed.chain(self.unreached.iter().map(RepoPath::parent)) {
            if let Some(failure) = graph.broken.get(&folder) {
                self.unreadable.entry(folder).or_insert_with(|| failure.clone());
            }
        }
        self.unreached.retain(|file| !self.unreadable.contains_key(&file.parent()));
        self.add_unowned_plain()?;
        self.roots.values_mut().for_each(|root| self.tree.loosen(root));
        let mut findings: Vec<Finding> = self.roots.values().filter_map(remark).collect();
        if self.tree.owners.has_choice {
            findings.extend(self.assumptions.into_iter().map(|fact| Finding::note("source-assumed", fact)));
        }
        findings.extend(self.unreadable.iter().map(|(folder, failure)| {
            let fact = format!("`{folder}` is left out: {}", failure.fact);
            let finding = Finding::warn("kustomization-unreadable", fact);
            failure.hint.iter().fold(finding, Finding::hint)
        }));
        let is_known = |folder: &&RepoPath| self.roots.contains_key(*folder) || self.unreadable.contains_key(*folder);
        findings.extend(self.left_out.iter().filter(|folder| !is_known(folder)).map(|folder| {
            let fact = format!(
                "`{folder}` has a cluster, but is left out: no Flux Kustomization or Argo CD Application in this repository deploys it"
            );
            Finding::warn("root-left-out", fact).hint(format!("--cluster {folder}:NAMESPACE/NAME"))
        }));
        findings.extend(self.unreached.iter().map(|file| {
            let fact = format!("`{file}` has a cluster that is not deployed: nothing includes the file");
            Finding::note("cluster-unreached", fact)
        }));
        Ok((self.roots.into_values().collect(), findings))
    }
}

/// Returns what there is to say about who deploys a root.
fn remark(root: &Root) -> Option<Finding> {
    let path = &root.path;
    if root.owner.is_none() {
        root.kustomization.as_ref()?;
        let fact = format!(
            "no Flux Kustomization or Argo CD Application deploys `{path}`: assuming that something else does, since no kustomization includes it"
        );
        return Some(Finding::note("root-unowned", fact));
    }
    if root.other_owners.is_empty() {
        return None;
    }
    let names: Vec<String> = root.owners().map(|owner| format!("{} `{}`", owner.controller, owner.object)).collect();
    let fact =
        format!("`{path}` is deployed by several objects, so a change affects all of them: {}", names.join(", "));
    Some(Finding::warn("root-shared", fact))
}
