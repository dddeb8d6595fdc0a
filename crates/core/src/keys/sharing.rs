//! Finds every storage that gets the new key because it shares a Secret, or the Secret's source,
//! with a selected one.
//!
//! The *source* is what defines the Secret in Git, such as a sealed Secret. One source can supply
//! the Secrets of several clusters.

use std::collections::{BTreeMap, BTreeSet};

use super::scoped_cluster::ScopedCluster;
use crate::discovery::{SecretLookup, SecretSources};
use crate::keys::delivery::source_id;
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};

/// A Secret as one cluster reads it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretRef {
    pub(crate) cluster: ClusterId,
    pub(crate) name: String,
}

/// A storage that reads a Secret.
pub struct SecretReader<'a> {
    pub cluster: &'a Cluster,
    pub storage: &'a Storage,
    pub secret: SecretRef,
    /// Identifies the Secret's source, if Git shows it.
    source: Option<String>,
}

/// Returns groups of storages that always have the same key. Each group has at least one of the
/// selected storages.
pub fn find_groups<'a>(
    sources: &SecretSources,
    declared: &'a [Cluster],
    selected: &'a [ScopedCluster],
) -> Vec<Vec<SecretReader<'a>>> {
    let mut readers = Vec::new();
    for ScopedCluster {
        cluster, storages, ..
    } in selected
    {
        readers.extend(
            storages
                .iter()
                .filter_map(|storage| SecretReader::new(sources, cluster, storage)),
        );
    }

    // The selected storages come first, because only they start a group.
    let selected_count = readers.len();
    for cluster in declared {
        readers.extend(
            cluster
                .backup
                .storages
                .values()
                .filter_map(|storage| SecretReader::new(sources, cluster, storage)),
        );
    }

    connected_groups(sources, readers, selected_count)
}

/// Returns the groups of linked readers that contain one of the first `selected_count` readers.
///
/// Two readers are linked if their Secrets have the same source, or may be the same object.
fn connected_groups<'a>(
    sources: &SecretSources,
    readers: Vec<SecretReader<'a>>,
    selected_count: usize,
) -> Vec<Vec<SecretReader<'a>>> {
    // Both maps hold indexes into `readers`.
    let mut by_source: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    let mut by_name: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for (index, reader) in readers.iter().enumerate() {
        by_name
            .entry(reader.qualified_name())
            .or_default()
            .insert(index);
        if let Some(source) = &reader.source {
            by_source.entry(source.clone()).or_default().push(index);
        }
    }

    // Search depth-first. An index leaves its map when it is followed, so it is not scanned again.
    let mut remaining: BTreeMap<usize, SecretReader<'_>> =
        readers.into_iter().enumerate().collect();
    let mut groups = Vec::new();
    for start in 0..selected_count {
        let mut group = Vec::new();
        let mut pending = vec![start];
        while let Some(index) = pending.pop() {
            let Some(reader) = remaining.remove(&index) else {
                continue;
            };

            if let Some(source) = &reader.source
                && let Some(same_source) = by_source.remove(source)
            {
                pending.extend(same_source);
            }

            // A reader that is no longer in `remaining` is grouped already, and is skipped above.
            let is_grouped_or_linked = |other_index: &usize| {
                remaining
                    .get(other_index)
                    .is_none_or(|other| reader.may_be_same_object(other, sources))
            };
            let same_name = by_name.entry(reader.qualified_name()).or_default();
            pending.extend(same_name.extract_if(.., is_grouped_or_linked));

            group.push(reader);
        }

        if !group.is_empty() {
            groups.push(group);
        }
    }

    groups
}

impl<'a> SecretReader<'a> {
    fn new(sources: &SecretSources, cluster: &'a Cluster, storage: &'a Storage) -> Option<Self> {
        if storage.kind() != "s3" {
            return None;
        }
        let name = storage.credentials_secret()?;
        let source = match sources.find(&cluster.id, name) {
            SecretLookup::Found(source) => Some(source_id(&source)),
            SecretLookup::Absent | SecretLookup::Ambiguous(_) => None,
        };

        Some(Self {
            cluster,
            storage,
            secret: SecretRef {
                cluster: cluster.id.clone(),
                name: name.to_owned(),
            },
            source,
        })
    }

    fn qualified_name(&self) -> String {
        format!(
            "{}/{}",
            self.cluster.id.namespace.as_deref().unwrap_or_default(),
            self.secret.name
        )
    }

    /// Returns whether two Secrets with the same namespace and name may be on the same API server.
    /// Returns `false` if both sources are known, because the caller links those by source alone.
    fn may_be_same_object(&self, other: &Self, sources: &SecretSources) -> bool {
        (self.source.is_none() || other.source.is_none())
            && sources.may_share_site(&self.cluster.id, &other.cluster.id)
    }
}
