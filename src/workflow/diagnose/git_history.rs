//! Finds the commit that gave a storage its current settings.
//!
//! The search follows the first parents of the base, so a merged change has the date and the id of
//! its merge. It compares built clusters, because a setting can come from a base, a patch or a
//! variable. Only commits that touch an input of the build are built.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use leeward_adapters::builder::Builder;
use leeward_adapters::git::{Commit, Repository};
use leeward_adapters::threads::memo::Memo;
use leeward_core::diagnose::{
    Cause, CommitSummary, EarlierSettings, SettingsHistory, StorageSettings,
};
use leeward_core::discovery::{self, Root};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::{Entry, Files, ReadError};

use crate::state::deployment::load_root_clusters;

const MAX_COMMITS: usize = 2000;
const MAX_AGE_DAYS: i64 = 90;

/// A search in the history of one storage.
pub(super) struct HistorySearch<'a> {
    pub(super) repository: &'a Repository,
    pub(super) builder: &'a Builder,
    pub(super) cache: &'a HistoryCache,
    pub(super) cluster: &'a ClusterId,
    pub(super) storage: &'a str,
    /// The settings at the start of the search.
    pub(super) current: &'a StorageSettings,
    /// Only the settings that can explain this cause are compared.
    pub(super) cause: Cause,
    pub(super) now: Timestamp,
    pub(super) deadline: Instant,
}

/// The reads of earlier commits, which the searches for all clusters share. Keys are commit ids,
/// and `None` stands for a read that failed.
#[derive(Default)]
pub(super) struct HistoryCache {
    changed_paths: Memo<String, Option<Vec<String>>>,
    roots: Memo<String, Option<BTreeMap<RepoPath, Root>>>,
    builds: Memo<(String, RepoPath), Option<RootBuild>>,
}

/// The result of building a root at one commit.
struct RootBuild {
    clusters: BTreeMap<ClusterId, Cluster>,
    inputs: Arc<BuildInputs>,
}

/// The settings of a storage at one commit.
enum SettingsAtCommit {
    /// It has the current settings, which the build takes from these inputs.
    Same(Arc<BuildInputs>),
    Other(EarlierSettings),
}

/// The paths on which a build depends.
#[derive(Default)]
struct BuildInputs {
    paths: BTreeSet<String>,
    /// The folders whose listing was read.
    folders: BTreeSet<String>,
    /// Whether a file may use a variable of Flux, whose value can be anywhere in the repository.
    has_variables: bool,
}

/// Records the inputs of a build.
struct RecordingFiles<'a> {
    files: &'a dyn Files,
    inputs: RefCell<BuildInputs>,
}

impl HistorySearch<'_> {
    /// Searches backwards from `tip`.
    pub(super) fn run(&self, tip: &Commit) -> anyhow::Result<SettingsHistory> {
        let mut commit = tip.clone();
        let before = match self.walk(&mut commit) {
            Ok(before) => before,
            Err(_) => unchecked("its parent cannot be read or built"),
        };
        let committed_at = self.repository.commit_time(&commit)?;
        Ok(SettingsHistory {
            commit: CommitSummary::new(&commit.id, committed_at, &commit.summary),
            before,
        })
    }

    /// Moves `commit` back while its parent has the same settings.
    fn walk(&self, commit: &mut Commit) -> anyhow::Result<EarlierSettings> {
        let max_age = SignedDuration::from_hours(MAX_AGE_DAYS * 24);
        // The inputs are unknown until the first build.
        let mut inputs: Option<Arc<BuildInputs>> = None;

        for _ in 0..MAX_COMMITS {
            let age = (self.now).duration_since(self.repository.commit_time(commit)?);
            if age > max_age {
                return Ok(unchecked(&format!("it is over {MAX_AGE_DAYS} days old")));
            }
            let Some(parent) = self.repository.previous_commit(commit)? else {
                return Ok(if self.repository.is_shallow() {
                    unchecked("the clone is shallow, so run `git fetch --unshallow`")
                } else {
                    EarlierSettings::NoCluster
                });
            };
            if Instant::now() >= self.deadline {
                return Ok(unchecked("the search took too long"));
            }

            let changed = self.cache.changed_paths.get_or_init(commit.id.clone(), || {
                self.repository.changed_paths(&parent, commit).ok()
            });
            let changed = changed.as_deref().context("the diff failed")?;
            if (inputs.as_ref()).is_none_or(|inputs| inputs.include_any(changed)) {
                match self.build(&parent)? {
                    SettingsAtCommit::Same(parent_inputs) => inputs = Some(parent_inputs),
                    SettingsAtCommit::Other(before) => return Ok(before),
                }
            }
            *commit = parent;
        }

        Ok(unchecked(&format!(
            "the search ends after {MAX_COMMITS} commits"
        )))
    }

    fn build(&self, commit: &Commit) -> anyhow::Result<SettingsAtCommit> {
        let roots =
            (self.cache.roots).get_or_init(commit.id.clone(), || self.find_roots(commit).ok());
        let roots = Option::as_ref(&roots).context("the discovery failed")?;
        let Some(root) = roots.get(&self.cluster.root) else {
            return Ok(SettingsAtCommit::Other(EarlierSettings::NoCluster));
        };

        let key = (commit.id.clone(), root.path.clone());
        let build = (self.cache.builds).get_or_init(key, || self.build_root(commit, root).ok());
        let build = Option::as_ref(&build).context("the build failed")?;
        let Some(cluster) = build.clusters.get(self.cluster) else {
            return Ok(SettingsAtCommit::Other(EarlierSettings::NoCluster));
        };
        let Some(settings) = StorageSettings::from_spec(&cluster.backup, self.storage) else {
            return Ok(SettingsAtCommit::Other(EarlierSettings::NoStorage));
        };
        if !self.current.changes_since(&settings, self.cause).is_empty() {
            return Ok(SettingsAtCommit::Other(EarlierSettings::Different(
                settings,
            )));
        }

        Ok(SettingsAtCommit::Same(Arc::clone(&build.inputs)))
    }

    fn find_roots(&self, commit: &Commit) -> anyhow::Result<BTreeMap<RepoPath, Root>> {
        let tree = self.repository.tree(commit)?;
        let discovered = discovery::discover(&tree, &tree.walk()?, &tree.remote_addresses()?)?;
        let mut roots = BTreeMap::new();
        for root in discovered.roots {
            roots.entry(root.path.clone()).or_insert(root);
        }
        Ok(roots)
    }

    fn build_root(&self, commit: &Commit, root: &Root) -> anyhow::Result<RootBuild> {
        let tree = self.repository.tree(commit)?;
        let files = RecordingFiles {
            files: &tree,
            inputs: RefCell::default(),
        };
        let clusters = load_root_clusters(&files, root, &self.builder.fork())?;

        let mut inputs = files.inputs.into_inner();
        // Discovery reads the other layers of Helm values, so the build does not record them.
        for file in root
            .releases
            .iter()
            .flat_map(|release| &release.other_layers.files)
        {
            inputs.add_path(file.as_str());
        }
        match &root.owner {
            Some(owner) => inputs.add_path(owner.file.as_str()),
            None => inputs.has_variables = false,
        }
        Ok(RootBuild {
            clusters: (clusters.into_iter())
                .map(|cluster| (cluster.id.clone(), cluster))
                .collect(),
            inputs: Arc::new(inputs),
        })
    }
}

impl BuildInputs {
    fn add_path(&mut self, path: &str) {
        self.paths.insert(path.to_owned());
    }

    fn include_any(&self, changed_paths: &[String]) -> bool {
        let is_input = |path: &String| {
            let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
            self.has_variables || self.paths.contains(path) || self.folders.contains(folder)
        };
        changed_paths.iter().any(is_input)
    }
}

impl Files for RecordingFiles<'_> {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        self.inputs.borrow_mut().add_path(path);
        self.files.entry(path)
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        self.inputs.borrow_mut().add_path(path);
        let bytes = self.files.read(path)?;
        if bytes.windows(2).any(|pair| pair == b"${") {
            self.inputs.borrow_mut().has_variables = true;
        }
        Ok(bytes)
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        self.inputs.borrow_mut().folders.insert(path.to_owned());
        self.files.list(path)
    }

    fn size(&self, path: &str) -> Result<Option<u64>, ReadError> {
        self.files.size(path)
    }
}

fn unchecked(reason: &str) -> EarlierSettings {
    EarlierSettings::Unchecked(reason.to_owned())
}
