//! Finds the clusters that can depend on an S3 key although `--cluster` cannot select them.
//!
//! A *root* is a kustomization that is deployed by itself, and its *owner* is the Argo CD
//! Application or Flux Kustomization that deploys it. This module covers the clusters in roots
//! without an owner, those that a second owner installs again, and those from Helm or templates.

use leeward_adapters::builder::Builder;
use leeward_core::discovery::{Inventory, Root};
use leeward_core::keys::{OtherCluster, SecretReach};
use leeward_core::model::cluster::Cluster;

use crate::state::Deployment;

pub(super) fn find_other_clusters(
    base: &Deployment,
    inventory: &Inventory,
    builder: &Builder,
) -> Vec<OtherCluster> {
    let mut other_clusters = Vec::new();

    for root in &inventory.unowned_roots {
        other_clusters.extend(clusters_in_root(base, root, builder, |cluster| {
            SecretReach::Namespace(cluster.id.namespace.clone())
        }));
    }

    for root in &inventory.discovery.roots {
        for owner in &root.other_owners {
            // Build the root as this owner deploys it, for example into another namespace.
            let installed = root.with_only_owner(Some(owner));
            other_clusters.extend(clusters_in_root(base, &installed, builder, |cluster| {
                SecretReach::Root(cluster.id.root.clone())
            }));
        }
    }

    // These come from Helm or templates.
    for cluster in &inventory.unmanaged {
        let namespace = cluster
            .name
            .as_deref()
            .and_then(|name| name.split_once('/'))
            .map(|(namespace, _)| namespace.to_owned());
        other_clusters.push(OtherCluster {
            description: cluster.to_string(),
            backup: cluster.backup.clone(),
            has_unread_input: !cluster.unread_inputs.is_empty(),
            reach: SecretReach::Namespace(namespace),
        });
    }

    other_clusters
}

/// Returns the clusters of a root. A root that cannot be built gives one with unknown settings.
fn clusters_in_root(
    base: &Deployment,
    root: &Root,
    builder: &Builder,
    reach: fn(&Cluster) -> SecretReach,
) -> Vec<OtherCluster> {
    let Ok(clusters) = base.load_clusters(root, builder) else {
        return vec![OtherCluster {
            description: format!("the cluster in `{}`", root.path),
            reach: SecretReach::Namespace(None),
            backup: None,
            has_unread_input: true,
        }];
    };

    clusters
        .into_iter()
        .map(|cluster| OtherCluster {
            description: format!("`{}`", cluster.id),
            reach: reach(&cluster),
            backup: Some(cluster.backup),
            has_unread_input: false,
        })
        .collect()
}
