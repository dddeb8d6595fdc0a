//! The one list of what a run has not read, for `check`, `advance`, `backups --verify` and `plan`.
//!
//! A cluster that is known keeps the errors of its own reads. This list has the folders, files and
//! sites whose clusters are not known, so that no result passes by leaving them out.

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::discovery::UnmanagedCluster;
use leeward_core::failure::Failure;
use leeward_core::model::config::Config;
use leeward_core::model::finding::{Finding, Level, ids};
use leeward_core::model::selector::Selector;
use leeward_core::redact::redact_url_credentials;

#[derive(Clone)]
pub(crate) struct UnreadSource {
    /// A path, a key under `clusters` in `leeward.yaml`, or a site.
    pub(crate) name: String,
    pub(crate) reason: UnreadReason,
}

#[derive(Clone)]
pub(crate) enum UnreadReason {
    /// The root does not build, or the file does not parse.
    Unbuildable(Failure),
    /// A values file does not exist.
    MissingValues(Failure),
    /// `leeward.yaml` has a context for a cluster that no root builds.
    MissingCluster(Failure),
    /// The base or its `leeward.yaml` could not be read.
    Repository(Failure),
    /// The clusters of a site could not be listed.
    Site(Failure),
    /// The root uses `helmCharts`. Without them, it has no cluster or does not build.
    HelmCharts(Failure),
    /// Nothing suggests that the root has a cluster, but one of its remotes could not be fetched.
    Remote(Failure),
    /// No Flux or Argo CD object of the repository deploys the root.
    Unowned,
    /// leeward cannot change the input of the tool that creates the cluster.
    Unmanaged(Box<UnmanagedCluster>),
}

impl UnreadSource {
    /// Returns the error of a failed read, with which no unattended run may pass. Returns `None`
    /// for a source that leeward leaves out by design.
    pub(crate) fn failure(&self) -> Option<&Failure> {
        match &self.reason {
            UnreadReason::Unbuildable(failure)
            | UnreadReason::MissingValues(failure)
            | UnreadReason::MissingCluster(failure)
            | UnreadReason::Repository(failure)
            | UnreadReason::Site(failure) => Some(failure),
            UnreadReason::HelmCharts(_)
            | UnreadReason::Remote(_)
            | UnreadReason::Unowned
            | UnreadReason::Unmanaged(_) => None,
        }
    }

    /// Returns whether the source may have clusters, but its build or its read has failed.
    pub(crate) fn is_unbuilt(&self) -> bool {
        self.failure().is_some()
            || matches!(
                self.reason,
                UnreadReason::HelmCharts(_) | UnreadReason::Remote(_)
            )
    }

    /// Returns whether another tool creates its clusters, so that only the sites show their names.
    pub(crate) fn is_generated(&self) -> bool {
        matches!(
            self.reason,
            UnreadReason::HelmCharts(_) | UnreadReason::Unmanaged(_)
        )
    }

    /// Returns whether this is a key `NAMESPACE/NAME` of `leeward.yaml`, which needs no source in Git.
    pub(crate) fn may_name_live_cluster(&self, config: &Config) -> bool {
        matches!(self.reason, UnreadReason::MissingCluster(_))
            && config.clusters.contains_key(&self.name)
            && is_live_key(Selector::new(&self.name))
    }

    /// Returns whether this source is a key of `leeward.yaml` that needs no report, because it
    /// names one of the `live` clusters, or a cluster on a site that `flags` leave out.
    pub(crate) fn is_resolved_key<'a>(
        &self,
        config: &Config,
        flags: &KubeOptions,
        mut live: impl Iterator<Item = (&'a KubeOptions, String)>,
    ) -> bool {
        if !self.may_name_live_cluster(config) {
            return false;
        }
        let context = &config.clusters[&self.name].context;
        let is_elsewhere = flags.context.is_some() && flags.context != *context;
        is_elsewhere || live.any(|(access, name)| access.context == *context && name == self.name)
    }

    /// Returns the advice for a source whose cluster is on none of the listed sites.
    pub(crate) fn undeployed_hint(&self) -> String {
        // A JSON string is also a quoted YAML string.
        let path = serde_json::Value::from(self.name.as_str());
        format!(
            "in leeward.yaml, add `notClusters: [{path}]` if nothing deploys it, or else the \
             cluster's context under `clusters`"
        )
    }

    /// Returns a warning that names the source and the reason.
    pub(crate) fn to_finding(&self) -> Finding {
        let name = &self.name;
        let mut finding = match &self.reason {
            UnreadReason::Unbuildable(failure) | UnreadReason::HelmCharts(failure) => {
                let message = format!("`{name}` is left out: {}", failure.message);
                Finding::warn(ids::ROOT_UNBUILDABLE, message).optional_hint(failure.hint.as_ref())
            }
            UnreadReason::Remote(failure) => {
                let message = format!(
                    "`{name}` was not searched for clusters: {}",
                    failure.message
                );
                Finding::warn(ids::ROOT_UNBUILDABLE, message).optional_hint(failure.hint.as_ref())
            }
            UnreadReason::MissingValues(failure) => {
                Finding::warn(ids::HELM_VALUES_MISSING, &failure.message)
                    .optional_hint(failure.hint.as_ref())
            }
            UnreadReason::MissingCluster(failure) => {
                Finding::warn(ids::CONTEXT_IGNORED, &failure.message)
                    .optional_hint(failure.hint.as_ref())
            }
            UnreadReason::Repository(failure) => {
                let message = format!(
                    "only one context is read, because Git was not: {}",
                    failure.message
                );
                Finding::warn(ids::CONTEXT_UNREAD, message).optional_hint(failure.hint.as_ref())
            }
            UnreadReason::Site(failure) => {
                let message = format!("clusters of {name} may be missing: {}", failure.message);
                Finding::warn(ids::CONTEXT_UNREAD, message).optional_hint(failure.hint.as_ref())
            }
            UnreadReason::Unowned => self.warn_unwatched(&format!("the clusters of `{name}`")),
            UnreadReason::Unmanaged(cluster) => self.warn_unwatched(&cluster.to_string()),
        };

        for text in finding.texts_mut() {
            *text = redact_url_credentials(text);
        }
        finding
    }

    /// Like [`Self::to_finding`], but only a note if nothing suggests that the source has a cluster.
    pub(crate) fn to_plan_finding(&self) -> Finding {
        let mut finding = self.to_finding();
        if matches!(self.reason, UnreadReason::Remote(_)) {
            finding.level = Level::Note;
        }
        finding
    }

    fn warn_unwatched(&self, subject: &str) -> Finding {
        let message =
            format!("`advance` does not watch {subject}, which it has not found on a site");
        Finding::warn(ids::CLUSTER_NOT_WATCHED, message).hint(self.undeployed_hint())
    }
}

/// Returns the keys under `clusters` that may name a cluster outside Git, with their contexts.
pub(crate) fn live_cluster_keys(config: &Config) -> impl Iterator<Item = (Selector<'_>, &str)> {
    config
        .clusters
        .iter()
        .filter_map(|(key, entry)| Some((Selector::new(key), entry.context.as_deref()?)))
        .filter(|(key, _)| is_live_key(*key))
}

fn is_live_key(key: Selector<'_>) -> bool {
    key.root.is_none() && key.namespace.is_some_and(|namespace| namespace != "-")
}
