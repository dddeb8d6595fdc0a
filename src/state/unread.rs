//! The one list of what a run has not read, for `check`, `advance`, `backups --verify` and `plan`.
//!
//! A cluster that is known keeps the errors of its own reads. This list has the folders, files and
//! sites whose clusters are not known, so that no result passes by leaving them out.

use crate::discovery::UnmanagedCluster;
use crate::failure::Failure;
use crate::model::finding::{Finding, ids};
use crate::redact::redact_url_credentials;

#[derive(Clone)]
pub(crate) struct UnreadSource {
    /// A path, a key under `clusters` in `leeward.yaml`, or a site.
    pub name: String,
    pub reason: UnreadReason,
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
    /// The root does not build and uses `helmCharts`, which leeward does not render.
    HelmCharts(Failure),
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
            UnreadReason::HelmCharts(_) | UnreadReason::Unowned | UnreadReason::Unmanaged(_) => {
                None
            }
        }
    }

    /// Returns whether another tool creates its clusters, so that only the sites show their names.
    pub(crate) fn is_generated(&self) -> bool {
        matches!(
            self.reason,
            UnreadReason::HelmCharts(_) | UnreadReason::Unmanaged(_)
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
            UnreadReason::Unowned => Finding::warn(
                ids::CLUSTER_NOT_WATCHED,
                format!("`advance` does not watch the clusters of `{name}`, which nothing deploys"),
            ),
            UnreadReason::Unmanaged(cluster) => Finding::warn(
                ids::CLUSTER_NOT_WATCHED,
                format!("`advance` does not watch {cluster}"),
            ),
        };

        for text in finding.texts_mut() {
            *text = redact_url_credentials(text);
        }
        finding
    }
}
