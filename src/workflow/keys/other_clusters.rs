//! Clusters that can depend on a key although leeward cannot select them: those from Helm or templates, those in folders
//! without a known controller, and further installations of a root.

use crate::builder::Builder;
use crate::discovery::{Inventory, Root};
use crate::kustomize::files::Files;
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::path::RepoPath;
use crate::workflow::roots::load_root_clusters;

pub(super) struct OtherCluster {
    pub(super) description: String,
    /// The backup settings, if they can be read.
    pub(super) backup: Option<BackupSpec>,
    /// Whether an input that leeward cannot read, such as Helm values in a Secret, may change `backup`.
    pub(super) has_unread_input: bool,
    pub(super) reach: SecretReach,
}

/// The selectable clusters with which an [`OtherCluster`] may share a Secret.
pub(super) enum SecretReach {
    /// The clusters of the root of which it is a further installation. `--revoke` can find it through them.
    Root(RepoPath),
    /// The clusters in this namespace, or all clusters if the namespace is unknown.
    Namespace(Option<String>),
}

impl SecretReach {
    pub(super) fn includes(&self, cluster: &Cluster) -> bool {
        match self {
            Self::Root(root) => cluster.id.root == *root,
            Self::Namespace(namespace) => namespace
                .as_deref()
                .is_none_or(|name| cluster.id.may_be_in(name)),
        }
    }
}

pub(super) fn find_other_clusters(
    files: &dyn Files,
    inventory: &Inventory,
    builder: &Builder,
) -> Vec<OtherCluster> {
    let mut other_clusters = Vec::new();
    let mut add_root = |root: &Root, reach: fn(&Cluster) -> SecretReach| match load_root_clusters(
        files, root, builder,
    ) {
        Ok(clusters) => other_clusters.extend(clusters.into_iter().map(|cluster| OtherCluster {
            description: format!("`{}`", cluster.id),
            reach: reach(&cluster),
            backup: Some(cluster.backup),
            has_unread_input: false,
        })),
        Err(_) => other_clusters.push(OtherCluster {
            description: format!("the cluster in `{}`", root.path),
            reach: SecretReach::Namespace(None),
            backup: None,
            has_unread_input: true,
        }),
    };

    for root in &inventory.unowned {
        add_root(root, |cluster| {
            SecretReach::Namespace(cluster.id.namespace.clone())
        });
    }

    for root in &inventory.discovery.roots {
        for owner in &root.other_owners {
            let installed = Root {
                owner: Some(owner.clone()),
                other_owners: Vec::new(),
                ..root.clone()
            };
            add_root(&installed, |cluster| {
                SecretReach::Root(cluster.id.root.clone())
            });
        }
    }

    for cluster in &inventory.unmanaged {
        let namespace = cluster
            .name
            .as_deref()
            .and_then(|name| Some(name.split_once('/')?.0.to_owned()));
        other_clusters.push(OtherCluster {
            description: cluster.to_string(),
            backup: cluster.backup.clone(),
            has_unread_input: !cluster.unread.is_empty(),
            reach: SecretReach::Namespace(namespace),
        });
    }

    other_clusters
}
