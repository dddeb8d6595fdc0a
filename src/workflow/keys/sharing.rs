//! Finds every storage that gets the new key because it shares a Secret, or the Secret's source, with a selected one.

use std::collections::{BTreeMap, BTreeSet};

use super::git_state::GitState;
use super::scope::ScopedCluster;
use crate::discovery::SecretLookup;
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::publish::source_id;

/// A Secret as one cluster reads it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SecretRef {
    pub(super) cluster: ClusterId,
    pub(super) name: String,
}

/// A storage that reads a Secret.
pub(super) struct SecretReader<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) storage: &'a Storage,
    pub(super) secret: SecretRef,
    /// Identifies the Secret's source, if Git shows it.
    source: Option<String>,
}

/// Returns groups of storages that always have the same key. Each group has at least one of the selected storages.
pub(super) fn find_groups<'a>(
    git: &'a GitState,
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
                .filter_map(|storage| SecretReader::new(git, cluster, storage)),
        );
    }

    let selected_count = readers.len();
    for cluster in &git.declared.clusters {
        readers.extend(
            cluster
                .backup
                .storages
                .values()
                .filter_map(|storage| SecretReader::new(git, cluster, storage)),
        );
    }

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

    // Two readers are linked by a common source or a common Secret. Each connected component is a group.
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
            pending.extend(
                reader
                    .source
                    .as_ref()
                    .and_then(|source| by_source.remove(source))
                    .unwrap_or_default(),
            );

            let is_linked = |other: &usize| {
                remaining
                    .get(other)
                    .is_none_or(|other| reader.may_share(other, git))
            };
            pending.extend(
                by_name
                    .entry(reader.qualified_name())
                    .or_default()
                    .extract_if(.., is_linked),
            );

            group.push(reader);
        }

        if !group.is_empty() {
            groups.push(group);
        }
    }

    groups
}

impl<'a> SecretReader<'a> {
    fn new(git: &GitState, cluster: &'a Cluster, storage: &'a Storage) -> Option<Self> {
        let name = storage
            .credentials_secret()
            .filter(|_| storage.kind() == "s3")?;
        let source = match git.sources.find(&cluster.id, name) {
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

    /// Returns whether two Secrets with the same namespace and name may be one object. If both sources are known, only
    /// those are compared.
    fn may_share(&self, other: &Self, git: &GitState) -> bool {
        (self.source.is_none() || other.source.is_none())
            && git
                .sources
                .may_share_site(&self.cluster.id, &other.cluster.id)
    }
}
