//! Finds what a merged patch affects besides the backup settings of its own cluster.

use std::collections::BTreeMap;

use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::{Finding, ids};
use crate::model::incident::Incident;
use crate::model::path::RepoPath;

/// Notes that the incident's patch tests the whole `helm.values` text of an Application.
pub fn check_values_text(incident: &Incident, cluster: &Cluster) -> Option<Finding> {
    let source = &cluster.backup_source;
    let location = source.location()?;

    (location.is_text && location.file.is_none()).then(|| {
        let message = format!(
            "until incident `{}` is cleaned up, any edit of `helm.values` in `{}` fails the build \
             of `{}`",
            incident.id, source.object, cluster.id.root
        );
        Finding::note(ids::VALUES_TEXT_GUARDED, message)
    })
}

/// Warns if another cluster writes to the same folder of a storage that the incident added.
///
/// This happens if the incident's patch selects its cluster by name, and a cluster with that name
/// is later added to another namespace of the same root (deployed folder).
pub fn check_shared_location(
    incident: &Incident,
    cluster: &Cluster,
    writers: &Writers<'_>,
) -> Option<Finding> {
    if !incident.writes_to_target() {
        return None;
    }

    let destination = &incident.destination;
    let new_storages = destination
        .storages
        .iter()
        .chain([&destination.binlog_storage]);
    let conflicting = new_storages
        .filter_map(|name| writers.0.get(&StorageKey::new(cluster, name)?))
        .flatten()
        .find(|other| ***other != cluster.id)?;

    let message = format!(
        "`{}` and `{}` write to the same folder of `{}` and can overwrite each other",
        cluster.id, conflicting, incident.destination.target
    );
    let hint = format!(
        "narrow the `target` of the patch of incident `{}` so that it selects one cluster",
        incident.id
    );
    Some(Finding::warn(ids::PLACE_SHARED, message).hint(hint))
}

/// The clusters that write to each storage.
pub struct Writers<'a>(BTreeMap<StorageKey<'a>, Vec<&'a ClusterId>>);

/// Identifies a storage across clusters. The key is equal for the storages that one patch has added
/// to clusters with the same root and name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct StorageKey<'a> {
    root: &'a RepoPath,
    cluster_name: &'a str,
    storage_name: &'a str,
    location: String,
}

impl<'a> StorageKey<'a> {
    /// Returns `None` if the cluster has no such storage with a known location.
    fn new(cluster: &'a Cluster, storage_name: &'a str) -> Option<Self> {
        Some(Self {
            root: &cluster.id.root,
            cluster_name: &cluster.id.name,
            storage_name,
            location: cluster.backup.storages.get(storage_name)?.location()?,
        })
    }
}

impl<'a> Writers<'a> {
    pub fn new(clusters: impl Iterator<Item = &'a Cluster>) -> Self {
        let mut writers: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for cluster in clusters {
            let names = cluster.backup.storages.keys();
            let in_use = names.filter(|name| cluster.backup.uses(name));
            for key in in_use.filter_map(|name| StorageKey::new(cluster, name)) {
                writers.entry(key).or_default().push(&cluster.id);
            }
        }
        Self(writers)
    }
}
