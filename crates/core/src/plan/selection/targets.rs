//! Ranks the targets in `leeward.yaml` as the new destination of backups.

use std::collections::BTreeSet;

use crate::model::cluster::Cluster;
use crate::model::config::Config;
use crate::model::incident::Action;
use crate::model::server_id::ServerId;
use crate::model::target_entry::{TargetEntry, TargetType};

/// A target that every selected cluster has.
pub struct RankedTarget {
    pub name: String,
    pub description: String,
}

/// The targets in `leeward.yaml` that suit a recovery.
pub struct TargetRanking {
    /// With `targetOrder`, the best one comes first. Without it, they are equally good.
    pub preferred: Vec<RankedTarget>,
    /// These are never chosen automatically, only offered in a question.
    pub others: Vec<RankedTarget>,
}

impl TargetRanking {
    /// Follows `targetOrder`. Without it, prefers volumes only on request (action buffer), or if
    /// there is no S3 target.
    pub fn new(
        config: &Config,
        clusters: &[&Cluster],
        action: Option<Action>,
        failed_servers: &BTreeSet<ServerId>,
    ) -> Self {
        let s3 = suitable_targets(config, clusters, TargetType::S3, failed_servers);
        let volumes = suitable_targets(config, clusters, TargetType::Filesystem, failed_servers);
        let (preferred, others) = match action {
            Some(Action::Buffer) => (volumes, Vec::new()),
            Some(_) => (s3, Vec::new()),
            None if s3.is_empty() => (volumes, Vec::new()),
            None => (s3, volumes),
        };

        if !config.has_target_order() {
            return Self { preferred, others };
        }

        let position = |target: &RankedTarget| config.target_position(&target.name);
        let (mut preferred, others): (Vec<_>, Vec<_>) = preferred
            .into_iter()
            .chain(others)
            .partition(|target| position(target).is_some());
        preferred.sort_by_key(position);
        Self { preferred, others }
    }
}

/// Returns the targets of one type that are configured for every cluster and are not on a failed
/// server.
fn suitable_targets(
    config: &Config,
    clusters: &[&Cluster],
    target_type: TargetType,
    failed_servers: &BTreeSet<ServerId>,
) -> Vec<RankedTarget> {
    let cluster_targets = |cluster: &&Cluster| {
        config
            .cluster(&cluster.id)
            .map(|entry| entry.targets.keys())
    };

    let names: BTreeSet<&String> = config
        .targets
        .keys()
        .chain(clusters.iter().filter_map(cluster_targets).flatten())
        .collect();
    let is_suitable = |cluster: &Cluster, entry: &TargetEntry| {
        entry.r#type == target_type
            && entry
                .canonical_endpoint()
                .is_none_or(|endpoint| !failed_servers.contains(&cluster.server_at(&endpoint)))
    };

    let mut targets = Vec::new();
    for name in names {
        // This is `None` as soon as one cluster has no suitable target of that name.
        let entries: Option<Vec<&TargetEntry>> = clusters
            .iter()
            .map(|cluster| {
                config
                    .target(&cluster.id, name)
                    .filter(|entry| is_suitable(cluster, entry))
            })
            .collect();
        if let Some(entries) = entries {
            let description = entries
                .first()
                .map_or_default(|entry| describe_target(entry));
            targets.push(RankedTarget {
                name: name.clone(),
                description,
            });
        }
    }

    targets
}

fn describe_target(entry: &TargetEntry) -> String {
    match (entry.canonical_endpoint(), &entry.size) {
        (Some(endpoint), _) => endpoint,
        (None, Some(size)) => format!("a volume of {size} for each backup"),
        (None, None) => String::new(),
    }
}
