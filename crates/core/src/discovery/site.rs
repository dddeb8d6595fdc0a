//! Identifies sites: the Kubernetes clusters that a repository deploys to.
//!
//! Git rarely names them, so a site is identified by its entry point in the repository and any
//! remote destination.

use std::fmt;

use super::{Controller, Owner};
use crate::model::argo::Application;
use crate::model::flux::FluxObject;
use crate::model::json_fields::non_empty;
use crate::model::path::RepoPath;
use crate::model::url::without_user;

/// A Kubernetes cluster that objects are applied to.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Site {
    /// The file or kustomization that the site starts from. Nothing else in the repository applies
    /// it.
    pub(super) entry_point: RepoPath,
    pub(super) destination: Destination,
}

/// Where a controller applies objects.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Destination {
    /// The cluster that the entry point is applied to.
    #[default]
    Local,
    /// Another cluster, named by its Argo CD destination or Flux kubeconfig.
    Remote(String),
}

impl Site {
    /// Returns whether two sites are the same cluster. Between entry points, only the URL of an API
    /// server shows that: each controller can give a name its own meaning.
    pub(super) fn is_same_cluster(&self, other: &Self) -> bool {
        let has_url = matches!(
            &self.destination,
            Destination::Remote(name) if name.contains("://") && !name.contains("://kubernetes.default")
        );
        self == other || (has_url && self.destination == other.destination)
    }

    /// Returns the site that an owner on this site deploys to.
    #[must_use]
    pub(crate) fn destination_of(&self, owner: &Owner) -> Self {
        let Some(name) = remote_destination(&owner.manifest) else {
            return self.clone();
        };

        let remote = match (
            owner.controller,
            owner.manifest["metadata"]["namespace"].as_str(),
        ) {
            (Controller::Flux, Some(namespace)) => format!("{namespace}/{name}"),
            _ => without_user(name).into_owned(),
        };

        Self {
            entry_point: self.entry_point.clone(),
            destination: Destination::Remote(remote),
        }
    }
}

impl Owner {
    /// Returns whether the owner deploys to a Kubernetes cluster other than the one that its
    /// controller runs in.
    pub(crate) fn deploys_remotely(&self) -> bool {
        deploys_remotely(&self.manifest)
    }
}

/// Returns whether a Kustomization, `HelmRelease` or Application deploys to a Kubernetes cluster
/// other than the one that it is in.
pub(crate) fn deploys_remotely(manifest: &serde_json::Value) -> bool {
    remote_destination(manifest).is_some()
}

/// Returns the name of Flux's kubeconfig, or Argo CD's destination unless it is local.
fn remote_destination(manifest: &serde_json::Value) -> Option<&str> {
    let Some(config) = FluxObject(manifest).kube_config() else {
        return Application(manifest).remote_destination();
    };
    non_empty(&config["secretRef"]["name"]).or(non_empty(&config["configMapRef"]["name"]))
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "from `{}`", self.entry_point)?;
        match &self.destination {
            Destination::Remote(remote) => write!(f, " to `{remote}`"),
            Destination::Local => Ok(()),
        }
    }
}
