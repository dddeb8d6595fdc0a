//! Builds each root of a commit, as it is committed, at most once.
//!
//! The methods take the builder of the caller's report, and add the build to its notes even if the
//! output comes from the cache.

use std::sync::Arc;

use leeward_adapters::builder::{BuildOutput, Builder};
use leeward_adapters::errors::{borrow_result, with_hint};
use leeward_core::discovery::{BuildSettings, Controller, Root};
use leeward_core::failure::{FailureKind, hint_of, kind_of};
use leeward_core::model::cluster::Cluster;
use leeward_core::redact::secret_filter;
use leeward_kustomize::restrict::Restrictor;

use super::build_cache::{BuildKey, CachedBuild};
use super::roots::{build_cluster_manifests, build_deployed_root};
use super::{Deployment, read_clusters};

impl Deployment {
    /// Builds as much of a root as its clusters depend on.
    pub(crate) fn build_cluster_manifests(
        &self,
        root: &Root,
        builder: &Builder,
    ) -> anyhow::Result<Arc<BuildOutput>> {
        let key = BuildKey::new(root, &root.cluster_manifests);
        self.build_once(root, key, builder, |builder| {
            build_cluster_manifests(&self.tree()?, root, builder)
        })
    }

    /// Builds all objects that the controller applies from a root.
    pub(crate) fn build_all_objects(
        &self,
        root: &Root,
        builder: &Builder,
    ) -> anyhow::Result<Arc<BuildOutput>> {
        let key = BuildKey::new(root, &root.manifests);
        self.build_once(root, key, builder, |builder| {
            build_deployed_root(&self.tree()?, root, builder)
        })
    }

    /// Builds all objects of a root, with the changes that Flux makes after the build.
    pub(crate) fn build_as_applied(&self, root: &Root) -> anyhow::Result<Arc<BuildOutput>> {
        Ok(apply_flux_changes(
            self.build_all_objects(root, &self.builder)?,
            root,
        ))
    }

    /// Returns the database clusters that a root deploys.
    pub(crate) fn load_clusters(
        &self,
        root: &Root,
        builder: &Builder,
    ) -> anyhow::Result<Vec<Cluster>> {
        let clusters = match self.build_cluster_manifests(root, builder) {
            Ok(built) => read_clusters(root, &apply_flux_changes(built, root)),
            Err(error) if self.needs_outside_files(root, &error, builder) => {
                let hint =
                    "if its controller allows that, set `loadRestrictor: none` in leeward.yaml";
                Err(with_hint(&error, hint))
            }
            // Without a hint, commands suggest `leeward build`, which needs a kustomization.
            Err(error) if root.is_plain() && is_refusal_without_hint(&error) => {
                let hint = format!("correct the manifests in `{}`", root.path);
                Err(with_hint(&error, hint))
            }
            Err(error) => Err(error),
        };
        clusters.inspect_err(|_| secret_filter().declare_unread_root())
    }

    /// Like [`Self::load_clusters`], but misses no cluster because of the load restrictor. No report
    /// lists this build.
    pub(crate) fn load_clusters_unrestricted(&self, root: &Root) -> anyhow::Result<Vec<Cluster>> {
        // Try the root's own restrictor first, because other callers share that cached build. If it
        // succeeds, its output is the same as without the restrictor.
        match self.load_clusters(root, &self.builder) {
            Err(error) if may_be_restricted(root.restrictor, &error) => {
                self.load_clusters(&without_restrictor(root), &self.builder)
            }
            result => result,
        }
    }

    /// Returns whether a root that has failed with `error` builds without its load restrictor.
    pub(crate) fn needs_outside_files(
        &self,
        root: &Root,
        error: &anyhow::Error,
        builder: &Builder,
    ) -> bool {
        may_be_restricted(root.restrictor, error)
            && self
                .build_cluster_manifests(&without_restrictor(root), builder)
                .is_ok()
    }

    fn build_once(
        &self,
        root: &Root,
        key: BuildKey,
        report_builder: &Builder,
        build: impl FnOnce(&Builder) -> anyhow::Result<BuildOutput>,
    ) -> anyhow::Result<Arc<BuildOutput>> {
        let settings = BuildSettings::of_root(&self.tree()?, root)?;
        let cached = self.builds.get_or_init((key, settings.cache_key()), || {
            let builder = self.builder.fork_for_same_commit();
            CachedBuild {
                output: build(&builder).map(Arc::new),
                builder,
            }
        });
        report_builder.add_usage(&cached.builder);
        borrow_result(&cached.output).cloned()
    }
}

fn is_refusal_without_hint(error: &anyhow::Error) -> bool {
    kind_of(error) == FailureKind::Refused && hint_of(error).is_none()
}

/// Returns whether the load restrictor may have caused `error`, so that a build without it is worth
/// trying. That is not so for a timeout, which would only happen again.
pub(crate) fn may_be_restricted(restrictor: Restrictor, error: &anyhow::Error) -> bool {
    restrictor != Restrictor::None && kind_of(error) == FailureKind::Refused
}

pub(super) fn without_restrictor(root: &Root) -> Root {
    Root {
        restrictor: Restrictor::None,
        ..root.clone()
    }
}

/// Like [`BuildOutput::with_flux_changes`], but copies a shared build only if Flux may change it.
pub(crate) fn apply_flux_changes(built: Arc<BuildOutput>, root: &Root) -> Arc<BuildOutput> {
    let may_change = root.owners().any(|owner| {
        owner.controller == Controller::Flux
            && (owner.namespace.is_some() || owner.substitution.is_some())
    });
    if may_change {
        Arc::new(Arc::unwrap_or_clone(built).with_flux_changes(root))
    } else {
        built
    }
}
