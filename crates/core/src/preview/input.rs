//! The inputs of a preview, apart from the live objects.

use serde::Serialize;

use crate::model::object::Object;
use crate::model::path::RepoPath;

/// How a controller applies Git to the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum ApplyMethod {
    /// Argo CD with its default, client-side apply.
    #[default]
    #[serde(rename = "argocd")]
    #[value(name = "argocd")]
    ArgoCd,
    /// Argo CD with `ServerSideApply=true`.
    #[serde(rename = "argocd-ssa")]
    #[value(name = "argocd-ssa")]
    ArgoCdSsa,
    /// Flux.
    Flux,
}

impl ApplyMethod {
    pub(crate) fn is_flux(self) -> bool {
        self == Self::Flux
    }

    pub(crate) fn is_argo_cd(self) -> bool {
        matches!(self, Self::ArgoCd | Self::ArgoCdSsa)
    }

    /// Returns whether the API server merges the manifest into the live object. In a client-side
    /// apply, the controller computes the patch itself.
    pub(crate) fn is_server_side(self) -> bool {
        matches!(self, Self::Flux | Self::ArgoCdSsa)
    }

    /// Returns the controller's name in `metadata.managedFields`.
    pub const fn field_manager(self) -> &'static str {
        match self {
            Self::Flux => "kustomize-controller",
            Self::ArgoCd | Self::ArgoCdSsa => "argocd-controller",
        }
    }
}

/// The built objects of a root (a deployed folder), before and after the change.
#[derive(Debug, Clone, PartialEq)]
pub struct RootChange {
    pub path: RepoPath,
    /// The objects at the base commit. Empty if the root is new.
    pub before: Vec<Object>,
    /// The objects at the head commit. Empty if the root was removed.
    pub after: Vec<Object>,
    /// Whether the folder exists at the base commit, even if no controller deploys it.
    pub in_base: bool,
    /// Whether the folder exists at the head commit.
    pub in_head: bool,
}

/// How much of each live Secret was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretReading {
    NotRead,
    Metadata,
    /// Values too. Each is shown as a digest keyed with these bytes, which are new in each run.
    KeyedDigest(Vec<u8>),
}

/// Settings that apply to all roots of a preview.
#[derive(Debug, Clone, PartialEq)]
pub struct PreviewOptions {
    pub secrets: SecretReading,
    /// The operator version. Selects an embedded schema if the cluster's schema was not read.
    pub operator: Option<String>,
    pub merge_target: MergeTarget,
}

/// The branch and repository that the change will be merged into.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct MergeTarget {
    /// `None` if the base is not a branch.
    pub branch: Option<String>,
    /// Whether this is the remote's default branch, if known.
    pub is_default: Option<bool>,
    /// The URLs of the repository's remotes, without credentials.
    pub remote_urls: Vec<String>,
}
