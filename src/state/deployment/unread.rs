//! Lists the folders, files and settings of a revision whose clusters were not read.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::builder::{Builder, Extent};
use leeward_adapters::errors::to_failure;
use leeward_core::discovery::{Inventory, UnreadableFile};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::config::Config;
use leeward_core::model::name::closest_cluster_name;
use leeward_core::model::path::RepoPath;
use leeward_core::model::selector::Selector;
use leeward_kustomize::files::{Entry, Files};
use leeward_kustomize::restrict::Restrictor;

use super::{BrokenRoot, Deployment, uses_helm_charts};
use crate::state::unread::{UnreadReason, UnreadSource};

/// The results of discovering and building the roots of a revision.
pub(crate) struct RootResults<'a> {
    pub(crate) config: &'a Config,
    pub(crate) inventory: &'a Inventory,
    pub(crate) broken_roots: &'a [BrokenRoot],
    /// `None` if only some roots were built.
    pub(crate) clusters: Option<Vec<&'a ClusterId>>,
}

impl Deployment {
    /// Returns everything in the commit whose clusters `results` lacks.
    pub(crate) fn list_unread(
        &self,
        results: RootResults<'_>,
    ) -> anyhow::Result<Vec<UnreadSource>> {
        let search = UnreadSearch {
            files: &self.tree()?,
            paths: self.paths()?,
            builder: &self.builder,
            results,
        };
        Ok(search.run())
    }
}

struct UnreadSearch<'a> {
    files: &'a dyn Files,
    paths: &'a [(String, Entry)],
    builder: &'a Builder,
    results: RootResults<'a>,
}

impl UnreadSearch<'_> {
    fn run(&self) -> Vec<UnreadSource> {
        let mut sources = Vec::new();
        let mut record = |path: &RepoPath, reason| {
            let name = path.to_string();
            sources.push(UnreadSource { name, reason });
        };

        for (path, reason) in self.list_errors() {
            record(path, reason);
        }
        for root in &self.results.inventory.unowned_roots {
            record(&root.path, UnreadReason::Unowned);
        }
        for cluster in &self.results.inventory.unmanaged {
            if !cluster.is_unreferenced() && !cluster.is_unreadable {
                record(
                    &cluster.file,
                    UnreadReason::Unmanaged(Box::new(cluster.clone())),
                );
            }
        }

        sources.extend(self.list_missing_clusters(&sources));
        sources.extend(self.list_empty_roots(&sources));
        sources
    }

    /// Returns the first error of each root and file.
    fn list_errors(&self) -> BTreeMap<&RepoPath, UnreadReason> {
        let mut errors = BTreeMap::new();
        for (path, failure) in &self.results.inventory.discovery.unreadable_roots {
            errors.insert(path, UnreadReason::Unbuildable(failure.clone()));
        }
        for broken in self.results.broken_roots {
            let path = &broken.root.path;
            errors.insert(path, self.explain_build(path, broken.failure()));
        }
        for (path, file) in &self.results.inventory.gaps.files {
            errors.entry(path).or_insert_with(|| explain_file(file));
        }
        for path in &self.results.inventory.gaps.possible_roots {
            if !errors.contains_key(path)
                && let Some(failure) = self.find_build_error(path)
            {
                errors.insert(path, self.explain_build(path, failure));
            }
        }
        for (path, failure) in &self.results.inventory.gaps.unread_remotes {
            let reason = || UnreadReason::Remote(failure.clone());
            errors.entry(path).or_insert_with(reason);
        }
        errors
    }

    fn find_build_error(&self, root: &RepoPath) -> Option<Failure> {
        let error = self
            .builder
            .build(self.files, root, Restrictor::None, Extent::Whole)
            .err()?;
        Some(to_failure(&error))
    }

    fn explain_build(&self, root: &RepoPath, failure: Failure) -> UnreadReason {
        if uses_helm_charts(self.files, self.paths, root) {
            UnreadReason::HelmCharts(failure)
        } else {
            UnreadReason::Unbuildable(failure)
        }
    }

    /// Returns the keys of `leeward.yaml` that match neither a cluster nor one of `sources`.
    fn list_missing_clusters(&self, sources: &[UnreadSource]) -> Vec<UnreadSource> {
        let Some(ids) = &self.results.clusters else {
            return Vec::new();
        };

        let mut unread_roots: BTreeSet<String> =
            sources.iter().map(|source| source.name.clone()).collect();
        for file in self.results.inventory.gaps.files.values() {
            unread_roots.insert(file.values_root().to_owned());
            unread_roots.insert(file.path.parent().to_string());
        }
        let configured_roots = self.results.inventory.gaps.configured_roots.iter();
        let build_errors: BTreeMap<&RepoPath, Failure> = configured_roots
            .filter(|root| !unread_roots.contains(&root.to_string()))
            .filter_map(|root| Some((root, self.find_build_error(root)?)))
            .collect();

        let mut missing = Vec::new();
        for key in self
            .results
            .config
            .unmatched_context_keys(ids.iter().copied())
        {
            let build_error = match Selector::new(key).root.map(RepoPath::parse) {
                Some(Ok(root)) if unread_roots.contains(&root.to_string()) => continue,
                Some(Ok(root)) => build_errors.get(&root),
                None if !sources.is_empty() => continue,
                _ => None,
            };

            let message = format!(
                "`{}` in leeward.yaml matches no cluster",
                key.escape_debug()
            );
            let mut failure =
                refused(message).hint("repair its files, or correct the key under `clusters`");
            if let Some(cause) = build_error {
                failure.message = format!("{}: {}", failure.message, cause.message);
            } else if missing.is_empty() {
                // Each suggestion compares all names, so only the first key gets one.
                failure = failure.optional_hint(self.suggest_key(key, ids));
            }

            missing.push(UnreadSource {
                name: key.to_owned(),
                reason: UnreadReason::MissingCluster(failure),
            });
        }
        missing
    }

    /// Returns the entries of `deployedRoots` that have neither a cluster nor one of `sources`.
    fn list_empty_roots(&self, sources: &[UnreadSource]) -> Vec<UnreadSource> {
        let Some(ids) = &self.results.clusters else {
            return Vec::new();
        };

        let mut roots = self.results.inventory.gaps.deployed_roots.clone();
        for id in ids {
            roots.remove(&id.root);
        }
        for path in sources
            .iter()
            .flat_map(|source| RepoPath::parse(&source.name))
        {
            roots.remove(&path);
        }

        let describe = |root: RepoPath| {
            let failure = refused(format!(
                "`{root}` in leeward.yaml has no cluster that leeward can change"
            ))
            .hint("repair its files, or correct the entry under `deployedRoots`");
            UnreadSource {
                name: root.to_string(),
                reason: UnreadReason::MissingCluster(failure),
            }
        };
        roots.into_iter().map(describe).collect()
    }

    fn suggest_key(&self, key: &str, ids: &[&ClusterId]) -> Option<String> {
        let without_context: Vec<String> = ids
            .iter()
            .filter(|id| self.results.config.own_context(id).is_none())
            .map(ToString::to_string)
            .collect();
        let candidates: Vec<&str> = without_context.iter().map(String::as_str).collect();
        closest_cluster_name(key, &candidates).map(|name| format!("write `{name}`"))
    }
}

fn explain_file(file: &UnreadableFile) -> UnreadReason {
    let mut failure = file.failure.clone();
    if failure.hint.is_none() {
        failure = failure.hint(format!("correct `{}`", file.path));
    }

    if file.is_missing {
        UnreadReason::MissingValues(failure)
    } else {
        UnreadReason::Unbuildable(failure)
    }
}
