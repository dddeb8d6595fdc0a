//! Finds a cluster that starts to write into the folder of another one, with the rule of `check`.

use std::collections::BTreeMap;

use super::{BeforeAndAfter, ClusterChange};
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, mark_new_problems};
use crate::model::path::RepoPath;
use crate::model::placement::Placement;
use crate::model::server_id::SiteId;
use crate::readiness::{FolderConflicts, SharedFolders};

/// All clusters of one revision, and the folders that they share.
pub struct Neighbours {
    by_root: BTreeMap<RepoPath, Vec<Cluster>>,
    conflicts: FolderConflicts,
}

impl Neighbours {
    pub fn new(clusters: &[Cluster]) -> Self {
        let mut by_root: BTreeMap<RepoPath, Vec<Cluster>> = BTreeMap::new();
        for cluster in clusters {
            let same_root = by_root.entry(cluster.id.root.clone()).or_default();
            same_root.push(cluster.clone());
        }

        Self {
            by_root,
            conflicts: find_conflicts(clusters),
        }
    }

    /// Finds the entry for a cluster of a preview, which has the namespace of its controller.
    fn find(&self, cluster: &Cluster) -> Option<&Cluster> {
        let namespace = cluster.id.namespace.as_deref();
        self.by_root.get(&cluster.id.root)?.iter().find(|other| {
            other.id.name == cluster.id.name
                && namespace.is_none_or(|namespace| other.id.may_be_in(namespace))
        })
    }

    fn warnings_of(&self, cluster: Option<&Cluster>) -> Vec<Finding> {
        let entry = cluster.and_then(|cluster| self.conflicts.get(&self.find(cluster)?.id));
        entry.map_or_default(|(_, warnings)| warnings.clone())
    }
}

pub(super) fn check(
    change: &ClusterChange,
    neighbours: &BeforeAndAfter<Neighbours>,
) -> Vec<Finding> {
    let before = neighbours.before.warnings_of(change.before.as_ref());
    let mut after = neighbours.after.warnings_of(change.after.as_ref());
    after.extend(check_further_site(change, &neighbours.before).unwrap_or_default());
    mark_new_problems(&before, after)
}

/// Checks a cluster that a new owner deploys from a root that already deploys it to another site.
///
/// `Neighbours` has only one entry for both clusters, so it cannot show that they share a folder.
/// To compare them, this gives the new cluster its own root and site, named after its owner's file.
fn check_further_site(change: &ClusterChange, before: &Neighbours) -> Option<Vec<Finding>> {
    let mut added = change.after.clone().filter(|_| change.before.is_none())?;
    let existing = before.find(&added)?.clone();

    added.id.root = change.owner_file.clone()?;
    added.set_placement(Placement::new(SiteId::Root(added.id.root.clone())));
    let id = added.id.clone();
    let (_, warnings) = find_conflicts(&[added, existing]).remove(&id)?;
    Some(warnings)
}

fn find_conflicts(clusters: &[Cluster]) -> FolderConflicts {
    let mut folders = SharedFolders::default();
    for cluster in clusters {
        folders.add(cluster, None, &[]);
    }
    folders.find_conflicts()
}
