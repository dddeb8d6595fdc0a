//! Finds the files and folders that may hide a cluster from discovery.
//!
//! Discovery starts from the files that it can parse. This module looks for the traces of a cluster
//! in the others. A broken file without such a trace is not reported.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use leeward_kustomize::encoding;
use regex::Regex;

use super::application_set::find_broken_files;
use super::classify::helm_markers;
use super::config_objects::mentioned_names;
use super::read_error::{UnreadableFile, decode, is_template};
use super::rendering::{parse_objects, read_text};
use super::{IndexedTree, Root, documents, helm, plain, scan};
use crate::failure::Failure;
use crate::model::object::PXC_KIND;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// Matches a field with which a Flux or Argo CD object names a folder.
static FOLDER_FIELD: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?:path|chart)["']? *: *["']?([^ \t\r\n"',}]+)"#)
        .expect("the pattern is constant")
});

/// The places where discovery may have missed a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Gaps {
    /// The unreadable files, by the root that includes them, or else by their own path.
    pub files: BTreeMap<RepoPath, UnreadableFile>,
    /// The kustomizations in which no cluster was found, but which have signs of one, such as a
    /// patch for it. If one of them does not build, it may hide a cluster.
    pub possible_roots: BTreeSet<RepoPath>,
    /// The kustomizations that show no cluster, although `leeward.yaml` names one in them.
    pub configured_roots: BTreeSet<RepoPath>,
    /// `deployedRoots` of `leeward.yaml`, each of which should have a cluster.
    pub deployed_roots: BTreeSet<RepoPath>,
    /// The kustomizations that show no cluster, and have a remote that could not be fetched.
    pub unread_remotes: BTreeMap<RepoPath, Failure>,
}

impl IndexedTree<'_> {
    /// Returns the unreadable files that may concern a cluster. `roots` are those with a cluster.
    pub(super) fn find_unreadable_files(
        &self,
        roots: &[&Root],
    ) -> anyhow::Result<BTreeMap<RepoPath, UnreadableFile>> {
        let mut found = BTreeMap::new();
        let mut files = self.helm_errors.files.clone();
        files.extend(self.find_broken_manifests(roots)?);
        files.extend(self.find_broken_generator_files(roots)?);
        files.extend(self.find_broken_variable_files(roots)?);
        for file in files {
            found.entry(file.path.clone()).or_insert(file);
        }

        let cluster_folders = self.list_cluster_folders(roots);
        let controller_files = self
            .scan
            .controller_candidates
            .iter()
            .map(|file| &file.path);
        let candidates: BTreeSet<_> = controller_files.chain(&self.scan.helm_candidates).collect();
        for path in candidates {
            let is_reported = found.contains_key(path) || self.graph.read_errors.contains_key(path);
            if is_reported
                || self.usage().is_excluded(path)
                || helm::chart_of_template(&self.scan, path).is_some()
            {
                continue;
            }

            let bytes = self.scan.files.read(path.as_str())?;
            if let Some(cause) = find_error(&bytes, &cluster_folders, self.is_applied(path)) {
                found.insert(path.clone(), UnreadableFile::new(path, cause));
            }
        }
        Ok(found)
    }

    /// Returns the broken manifests whose folders would be roots if they could be read.
    fn find_broken_manifests(&self, roots: &[&Root]) -> anyhow::Result<Vec<UnreadableFile>> {
        let has_only_loose_roots = roots
            .iter()
            .all(|root| root.owner.is_none() && root.kustomization.is_none());

        let mut found = Vec::new();
        for file in &self.scan.clusters {
            let path = &file.path;
            if let Some(cause) = &file.error
                && (has_only_loose_roots
                    || self.configured_roots.contains(&path.parent())
                    || self.is_declared_plain(&path.parent()))
                && !self.is_applied(path)
                && !self.graph.is_patch(path)
                && !self.is_rendered_elsewhere(path)
                && !is_template(&read_text(self.scan.files, path)?)
            {
                found.push(UnreadableFile::new(path, cause.clone()));
            }
        }
        Ok(found)
    }

    /// Returns the broken files from which an `ApplicationSet` would generate releases of clusters.
    fn find_broken_generator_files(&self, roots: &[&Root]) -> anyhow::Result<Vec<UnreadableFile>> {
        let releases = roots.iter().flat_map(|root| &root.releases);
        let release_files: BTreeSet<&RepoPath> = releases.map(|release| &release.file).collect();

        let mut found = Vec::new();
        for file in &self.scan.controller_candidates {
            if file.text.contains("ApplicationSet")
                && !self.usage().is_excluded(&file.path)
                && (release_files.contains(&file.path)
                    || helm_markers::may_describe_cluster(&file.text))
            {
                for set in parse_objects(&file.text) {
                    found.extend(find_broken_files(&set.value["spec"], &self.scan)?);
                }
            }
        }
        Ok(found)
    }

    /// Returns the broken files that may define a source of a root's Flux variables.
    fn find_broken_variable_files(&self, roots: &[&Root]) -> anyhow::Result<Vec<UnreadableFile>> {
        let unresolved: BTreeSet<(&str, &str)> = roots
            .iter()
            .flat_map(|root| root.owners())
            .flat_map(|owner| &owner.substitution)
            .flat_map(|substitution| &substitution.sources)
            .filter_map(|source| source.split_once('/'))
            .collect();
        if unresolved.is_empty() {
            return Ok(Vec::new());
        }

        // Skip documents with a `spec`. A `ConfigMap` or Secret has none, so such a document only
        // refers to the source.
        let may_define_source = |document: &str| {
            let has_name =
                |kind| mentioned_names(document).any(|name| unresolved.contains(&(kind, name)));
            !document.lines().any(|line| line.starts_with("spec:"))
                && ["ConfigMap", "Secret"]
                    .into_iter()
                    .any(|kind| document.contains(kind) && has_name(kind))
        };
        let mut found = Vec::new();
        for path in &self.scan.config_candidates {
            let text = read_text(self.scan.files, path)?;
            if let Some(cause) = documents::parse_matching(&text, may_define_source).error
                && !self.usage().is_excluded(path)
                && (self.is_applied(path) || !is_template(&text))
            {
                found.push(UnreadableFile::new(path, cause));
            }
        }
        Ok(found)
    }

    /// Returns whether kustomize or a controller reads a file as it is, so it cannot be a template.
    fn is_applied(&self, file: &RepoPath) -> bool {
        let syncs = self.owners.syncs_reaching(file, &BTreeSet::new());
        self.graph.is_included(file)
            || syncs
                .iter()
                .any(|sync| plain::applies_plain_file(sync, file, &self.scan, &self.graph))
    }

    /// Returns the folders that have a cluster in or below them.
    fn list_cluster_folders(&self, roots: &[&Root]) -> BTreeSet<RepoPath> {
        let mut paths: BTreeSet<RepoPath> = roots.iter().map(|root| root.path.clone()).collect();
        paths.extend(self.releases.keys().cloned());
        for file in &self.scan.clusters {
            paths.insert(file.path.parent());
            paths.extend(self.graph.includers(&file.path));
        }

        let parents: Vec<RepoPath> = paths.iter().flat_map(RepoPath::ancestors).collect();
        paths.extend(parents);
        paths
    }

    pub(super) fn find_gaps(
        &self,
        roots: &[&Root],
        unreadable: BTreeMap<RepoPath, UnreadableFile>,
    ) -> Gaps {
        let mut gaps = Gaps::default();
        for (path, file) in unreadable {
            let mut names = self.find_roots_above(&path);
            if names.is_empty() {
                names.push(path);
            }
            names.retain(|name| *name == file.path || !self.usage().is_excluded(name));
            for name in names {
                gaps.files.entry(name).or_insert_with(|| file.clone());
            }
        }

        // Collect the signs of a cluster. If a root's reference to the cluster manifest is mistyped
        // or remote, the root still has patches for the cluster, or is next to the manifest.
        let mut signs = Vec::new();
        for file in &self.scan.kustomizations {
            if file.text.contains(PXC_KIND) {
                signs.push(file.path.parent());
            }
        }
        for file in &self.scan.clusters {
            if file.error.is_none() && !self.graph.is_included(&file.path) {
                signs.push(file.path.parent());
            }
        }
        signs.extend(self.fragments.iter().map(RepoPath::parent));
        signs.extend(self.helm_errors.unbuilt_roots.iter().cloned());

        gaps.possible_roots = signs
            .iter()
            .flat_map(|path| self.find_roots_above(path))
            .filter(|folder| self.owners.syncs.is_empty() || self.is_deployed(folder))
            .filter(|folder| !self.usage().is_excluded(folder))
            .collect();
        gaps.deployed_roots.clone_from(&self.sources.deployed_roots);
        let declared = gaps
            .deployed_roots
            .iter()
            .filter(|folder| !self.is_declared_plain(folder));
        gaps.possible_roots.extend(declared.cloned());
        gaps.configured_roots.clone_from(&self.configured_roots);
        gaps.configured_roots
            .retain(|folder| self.graph.kustomizations.contains_key(folder));
        gaps.unread_remotes.clone_from(&self.unread_remotes);
        // A cluster that `leeward.yaml` names is probably in the remote.
        let configured = gaps
            .configured_roots
            .iter()
            .filter(|folder| self.unread_remotes.contains_key(folder));
        gaps.possible_roots.extend(configured.cloned());
        for root in roots {
            gaps.unread_remotes.remove(&root.path);
            gaps.configured_roots.remove(&root.path);
            gaps.possible_roots.remove(&root.path);
        }
        gaps
    }

    /// Returns the deployed kustomizations that are or include `path`, or else the top-level ones.
    pub(super) fn find_roots_above(&self, path: &RepoPath) -> Vec<RepoPath> {
        let mut folders = self.graph.includers(path);
        if self.graph.kustomizations.contains_key(path) {
            folders.insert(path.clone());
        }

        let deployed: Vec<RepoPath> = folders
            .iter()
            .filter(|folder| self.is_deployed(folder))
            .cloned()
            .collect();
        if deployed.is_empty() {
            self.top_level_kustomizations(&folders)
        } else {
            deployed
        }
    }

    fn is_deployed(&self, folder: &RepoPath) -> bool {
        let syncs = self.owners.syncs_reaching(folder, &BTreeSet::new());
        syncs
            .iter()
            .any(|sync| self.builds_kustomization(sync, folder))
    }
}

/// Returns the first error among the documents of a file that may concern a cluster.
fn find_error(
    bytes: &[u8],
    cluster_folders: &BTreeSet<RepoPath>,
    is_applied: bool,
) -> Option<Failure> {
    let concerns_cluster = |document: &str| {
        helm_markers::may_describe_cluster(document) || deploys_any(document, cluster_folders)
    };
    let text = encoding::lossy_text(bytes);
    if !documents::split(&text).any(concerns_cluster) {
        return None;
    }
    if let Err(failure) = decode(bytes) {
        return Some(failure);
    }

    let failure = if helm_markers::may_be_values(&text) {
        yaml::parse_helm_values(&text).err()
    } else {
        documents::parse_matching(&text, concerns_cluster).error
    };
    failure.filter(|_| is_applied || !is_template(&text))
}

/// Returns whether a document looks like a Flux or Argo CD object that deploys one of `folders`.
fn deploys_any(document: &str, folders: &BTreeSet<RepoPath>) -> bool {
    let is_controller_object =
        scan::mentions_controller(document.as_bytes()) || document.contains("HelmRelease");
    is_controller_object
        && FOLDER_FIELD
            .captures_iter(document)
            .flat_map(|captures| RepoPath::parse(&captures[1]))
            .any(|folder| folders.contains(&folder))
}
