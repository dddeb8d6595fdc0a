//! Finds the kustomizations that get a cluster from a remote.

use std::collections::{BTreeMap, BTreeSet};

use super::IndexedTree;
use super::remote::{
    RemoteFiles, RemoteReferences, RemoteSource, fetch_recursively, find_references,
};
use super::scan::{ClusterFile, defines_whole_cluster};
use crate::failure::Failure;
use crate::model::path::RepoPath;

impl IndexedTree<'_> {
    /// Fetches the remotes of all kustomizations that may be deployed. A kustomization with a remote
    /// cluster then counts as that cluster's manifest.
    pub fn add_remote_clusters(&mut self, source: &dyn RemoteSource) {
        let paths = self.scan.kustomizations.iter();
        let candidates: Vec<(RemoteReferences, Vec<RepoPath>)> =
            find_references(self.scan.files, paths.map(|file| file.path.as_str()))
                .into_iter()
                .map(|references| {
                    let roots = self.find_used_roots(&references.file.parent());
                    (references, roots)
                })
                .filter(|(_, roots)| !roots.is_empty())
                .collect();

        if candidates.is_empty() {
            return;
        }

        // Prefetch the required remotes first. The source may give up on optional ones sooner, and
        // a repository that is in both lists must get the full time.
        let likely_roots = self.find_likely_roots();
        let mut required = Vec::new();
        let mut optional = Vec::new();
        for (references, roots) in &candidates {
            let is_required = roots
                .iter()
                .any(|root| likely_roots.contains(root) || self.usage().has_incident(root));
            let addresses = if is_required {
                &mut required
            } else {
                &mut optional
            };
            addresses.extend_from_slice(&references.addresses);
        }
        source.prefetch(&required);
        source.prefetch_optional(&optional);

        for (references, roots) in candidates {
            match has_remote_cluster(&references, source) {
                Ok(false) => {}
                Ok(true) => self.add_cluster_kustomization(references.file),
                // An incident shows that the root had a cluster. Assume that it still has one, so
                // that its failed build is reported.
                Err(_) if roots.iter().any(|root| self.usage().has_incident(root)) => {
                    self.add_cluster_kustomization(references.file);
                }
                Err(failure) => {
                    for root in roots {
                        self.unread_remotes.insert(root, failure.clone());
                    }
                }
            }
        }
    }

    /// Returns the roots in which the repository's own files have or suggest a cluster.
    fn find_likely_roots(&self) -> BTreeSet<RepoPath> {
        let gaps = self.find_gaps(&[], BTreeMap::new());
        let manifests = self.scan.clusters.iter().map(|file| &file.path);
        manifests
            .chain(self.releases.keys())
            .flat_map(|path| self.find_roots_above(path))
            .chain(gaps.possible_roots)
            .chain(gaps.configured_roots)
            .collect()
    }

    /// Returns the roots that build `folder`, unless nothing deploys them.
    fn find_used_roots(&self, folder: &RepoPath) -> Vec<RepoPath> {
        let usage = self.usage();
        let mut roots = self.find_roots_above(folder);
        roots.retain(|root| {
            let may_be_deployed = self.owners.syncs.is_empty()
                || usage.is_deployed(root)
                || self.configured_roots.contains(root);
            may_be_deployed && !usage.is_excluded(root)
        });
        roots
    }

    fn add_cluster_kustomization(&mut self, file: RepoPath) {
        self.graph.add_include(&file.parent(), &file);
        self.scan.clusters.push(ClusterFile {
            path: file,
            error: None,
            is_partial: false,
        });
    }
}

/// Returns whether any of the remotes defines a cluster. Fails only if that depends on one that
/// cannot be fetched.
fn has_remote_cluster(
    references: &RemoteReferences,
    source: &dyn RemoteSource,
) -> Result<bool, Failure> {
    let has_cluster = |remote: &RemoteFiles| {
        let mut files = remote.contents.iter();
        files.any(|(path, content)| defines_whole_cluster(path, content))
    };

    let mut result = Ok(false);
    for address in &references.addresses {
        match fetch_recursively(source, address) {
            Ok(remotes) if remotes.iter().any(|remote| has_cluster(remote)) => return Ok(true),
            Ok(_) => {}
            Err(failure) => result = result.and(Err(failure)),
        }
    }
    result
}
