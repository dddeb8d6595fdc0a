//! The inputs of the decision: a source in Git, and what was read from its site.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::Files;

use crate::discovery::{Inventory, Owner, Root};
use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::finding::{Finding, ids};
use crate::model::git_address::GitAddress;
use crate::model::helm::Release;
use crate::model::live::ReadResult;
use crate::model::object::ObjectId;
use crate::model::observed::ClusterState;
use crate::model::path::RepoPath;

/// The facts that all sources of one commit share.
pub struct RepositoryFacts<'a> {
    pub config: &'a Config,
    pub(super) files: &'a dyn Files,
    pub(super) inventory: &'a Inventory,
    pub(super) remotes: Vec<GitAddress>,
    /// The name of the base branch, if the base is one.
    pub branch: Option<String>,
    pub is_default_branch: Option<bool>,
    /// The files under `helmValues`.
    pub(super) declared_values: BTreeSet<RepoPath>,
    /// Whether a Flux or Argo CD object in Git deploys any cluster.
    pub(super) has_owned_root: bool,
}

impl<'a> RepositoryFacts<'a> {
    pub fn new(
        files: &'a dyn Files,
        inventory: &'a Inventory,
        config: &'a Config,
        remotes: &[String],
    ) -> Self {
        Self {
            config,
            files,
            inventory,
            remotes: remotes
                .iter()
                .filter_map(|url| GitAddress::parse(url))
                .collect(),
            branch: None,
            is_default_branch: None,
            declared_values: config
                .helm_values
                .iter()
                .flat_map(|entry| RepoPath::parse(&entry.file))
                .collect(),
            has_owned_root: inventory
                .discovery
                .roots
                .iter()
                .any(|root| root.owner.is_some()),
        }
    }
}

/// A root, and one of the clusters that it builds.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    pub repository: &'a RepositoryFacts<'a>,
    pub root: &'a Root,
    pub cluster: &'a Cluster,
    /// Whether an incident explains why the live storages may differ from those in Git.
    pub expects_drift: bool,
}

/// The result of looking for a source's cluster on its site.
pub enum LiveView<'a> {
    NotRead,
    /// The site does not run this cluster. Holds the message that says so.
    Absent(&'a str),
    /// The search has failed, or the cluster may run on another site. Holds the reason.
    Inconclusive(&'a str),
    Found(FoundObjects<'a>),
    /// The clusters that have the storages of a source that does not show its cluster's name.
    Candidates(Vec<&'a ClusterState>),
}

/// A live cluster, with the objects that [`Source::next_read`] has asked for.
#[derive(Clone, Copy)]
pub struct FoundObjects<'a> {
    pub state: &'a ClusterState,
    pub objects: &'a BTreeMap<ObjectId, ReadResult>,
}

impl<'a> Source<'a> {
    /// Returns the values file, or else the folder.
    pub fn path(&self) -> &'a RepoPath {
        let file = self
            .release()
            .and_then(|release| release.location.file.as_ref());
        file.map_or(&self.root.path, |file| &file.path)
    }

    /// Returns whether the folder has no kustomization in Git. The planner adds one in memory.
    pub(crate) fn is_plain(&self) -> bool {
        self.root.is_plain() || !self.root.manifests.is_empty()
    }

    /// Looks among all clusters of a site for those with the storages of this source.
    pub fn search<'l>(&self, clusters: &'l [ClusterState]) -> LiveView<'l> {
        let candidates: Vec<&ClusterState> = clusters
            .iter()
            .filter(|live| self.shares_storage_with(live))
            .collect();
        if candidates.is_empty() {
            return LiveView::Absent("no live cluster has its storages");
        }
        LiveView::Candidates(candidates)
    }

    pub(super) fn release(&self) -> Option<&'a Release> {
        self.cluster.backup_source.release()
    }

    /// Returns the Flux and Argo CD objects in Git that deploy the root, including generated ones.
    pub(super) fn owners(&self) -> impl Iterator<Item = &'a Owner> + use<'a> {
        let installations = self.repository.inventory.installations(&self.root.path);
        self.root
            .owners()
            .chain(installations.iter().map(|installation| &installation.owner))
    }

    /// Returns a script that applies the cluster without kustomize, unless a controller deploys it.
    pub fn applying_script(&self) -> Option<&'a RepoPath> {
        self.root
            .applying_script
            .as_ref()
            .filter(|_| self.owners().next().is_none())
    }

    pub(super) fn is_declared_root(&self) -> bool {
        self.repository
            .config
            .sources()
            .deployed_roots
            .contains(&self.root.path)
    }

    /// Returns whether the live cluster has any of the locations that the source writes to.
    pub(super) fn shares_storage_with(&self, live: &ClusterState) -> bool {
        let spec = &self.cluster.backup;
        let mut in_use = spec
            .storages
            .values()
            .filter(|storage| spec.uses(&storage.name))
            .peekable();
        let (Some(_), Ok(live_spec)) = (in_use.peek(), live.backup()) else {
            // There is nothing to compare.
            return true;
        };
        in_use.any(|storage| {
            live_spec
                .storages
                .values()
                .any(|other| storage.matches_live(other))
        })
    }

    pub(super) fn refusal(&self, reason: &str) -> Finding {
        let message = format!(
            "leeward's commit for `{}` would move no backup: {reason}",
            self.path()
        );
        Finding::refuse(ids::SOURCE_CONTRADICTED, message)
    }
}
