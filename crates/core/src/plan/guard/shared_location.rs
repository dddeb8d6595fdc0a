//! Detects *writers* (schedules and binlog collectors) that share a location, across all clusters
//! of the repository.
//!
//! Backups that start in the same second overwrite each other (docs/internals/operator.md 12.2),
//! and the binlogs of two clusters get mixed up. A conflict that the plan introduces is refused.
//! One that already exists gets a warning.

use std::collections::{BTreeMap, BTreeSet};

use super::PlanFinding;
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::Action;
use crate::model::placement::Placement;
use crate::model::server_id::{ServerId, ServerMatch};
use crate::model::substitution::has_variable_or_placeholder;
use crate::model::{cron, service};
use crate::plan::{BackupChange, ClusterPlan};
use crate::redact::Resolved;

/// Limits how many clusters each cluster is compared with, because a whole fleet may share one
/// location.
const MAX_COMPARED: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct WriterId {
    /// The index of the cluster. Planned clusters come first, so for them it is also the index of
    /// the plan.
    cluster_index: usize,
    /// The position among the cluster's writers.
    position: usize,
}

/// A schedule or a binlog collector.
struct LocationWriter<'a> {
    id: WriterId,
    description: String,
    server: ServerId,
    /// For messages.
    location: String,
    /// `None` for the binlog collector.
    cron: Option<&'a str>,
}

/// A bucket and its folder, on a server as one site would see it. Writers on other sites share the key,
/// because leeward may not know whether they have another server.
type LocationKey = (ServerId, (String, String));

/// The writers to one location, by cluster index.
type WritersByCluster<'a> = BTreeMap<usize, Vec<LocationWriter<'a>>>;

/// The writers that one cluster has at one location, before and after the change.
struct ClusterWriters<'a> {
    cluster_index: usize,
    /// Whether the plan repairs the cluster. A clash between two repaired clusters never counts as
    /// new, because they shared their server before the repair too.
    is_repaired: bool,
    before: &'a [LocationWriter<'a>],
    after: &'a [LocationWriter<'a>],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ClashKind {
    /// The writers can overwrite each other's data.
    Overwrite,
    /// The backups and binlogs of one cluster appear in each other's listings.
    Mix,
}

struct Clash<'a> {
    first: &'a LocationWriter<'a>,
    second: &'a LocationWriter<'a>,
    kind: ClashKind,
}

/// A finding and the two writers that it is about, which decide its position in the report.
struct ClashFinding {
    writers: [WriterId; 2],
    finding: Finding,
}

/// Reports the conflicts that involve at least one planned cluster.
pub(super) fn check(plans: &[ClusterPlan], others: &[Cluster]) -> Vec<PlanFinding> {
    let before = writers_by_location(plans, others, |plan| {
        // The base has the address from an earlier stage of the repair already.
        if is_repair(plan) && !changes_address(plan) {
            return (&plan.desired_spec, planned_binlogs(plan));
        }
        (
            &plan.cluster.backup,
            plan.cluster.backup.active_pitr_storage(),
        )
    });
    let after = writers_by_location(plans, others, |plan| {
        (&plan.desired_spec, planned_binlogs(plan))
    });

    let mut findings = Vec::new();
    for (location, clusters) in &after {
        let mut sharers = Vec::new();
        for (&cluster, writers) in clusters {
            let previous = before
                .get(location)
                .and_then(|clusters| clusters.get(&cluster));
            sharers.push(ClusterWriters {
                cluster_index: cluster,
                is_repaired: plans.get(cluster).is_some_and(is_repair),
                before: previous.map_or_default(Vec::as_slice),
                after: writers,
            });
        }

        findings.extend(check_location(
            &Resolved::new(&sharers[0].after[0].location).to_string(),
            &sharers,
            plans.len(),
        ));
    }

    findings.sort_by_key(|clash| clash.writers);
    findings
        .into_iter()
        .map(|clash| PlanFinding {
            plan_index: clash.writers[0].cluster_index,
            finding: clash.finding,
        })
        .collect()
}

/// Reports the writers of one cluster that share a location with each other.
pub(super) fn check_own_writers(cluster: &Cluster) -> Vec<Finding> {
    let locations = writers_by_location(&[], std::slice::from_ref(cluster), |plan| {
        (&plan.desired_spec, planned_binlogs(plan))
    });

    let mut findings = Vec::new();
    for writers in locations.values().flat_map(BTreeMap::values) {
        let location = Resolved::new(&writers[0].location).to_string();
        let clashes = find_clashes(writers, writers);
        for clash in clashes
            .iter()
            .filter(|clash| clash.kind == ClashKind::Overwrite)
        {
            let finding = describe_clash(clash, &location, Level::Warn);
            findings.push(finding.hint(
                "run them in different minutes, or give each a storage with its own folder in `bucket`",
            ));
        }
    }
    findings
}

fn is_repair(plan: &ClusterPlan) -> bool {
    let incident = plan.incident.as_ref();
    incident.is_some_and(|incident| incident.action == Action::Repair)
}

/// Returns whether the merge can change the endpoint of a storage. On Amazon S3, a new region
/// changes the endpoint too.
fn changes_address(plan: &ClusterPlan) -> bool {
    plan.changes_on_merge.iter().any(|change| {
        matches!(change, BackupChange::SetStorageField { field, .. }
            if field[1..] == ["endpointUrl"] || field[1..] == ["region"])
    })
}

/// Compares each planned cluster in `sharers` with itself and with the clusters after it.
/// `sharers` are the clusters that write to `location`, with the planned ones first.
fn check_location(
    location: &str,
    sharers: &[ClusterWriters],
    plan_count: usize,
) -> Vec<ClashFinding> {
    let indices_with_new_writers: Vec<usize> = (0..sharers.len())
        .filter(|&index| sharers[index].after.len() > sharers[index].before.len())
        .collect();
    // A new writer clashes with any other cluster's writer of the same kind. Comparing it with the
    // last of each kind finds a clash if any later cluster has one.
    let last_with_schedule = sharers
        .iter()
        .rposition(|cluster| cluster.after.iter().any(|writer| writer.cron.is_some()));
    let last_with_collector = sharers
        .iter()
        .rposition(|cluster| cluster.after.iter().any(|writer| writer.cron.is_none()));

    let mut findings = Vec::new();
    for (index, current) in sharers
        .iter()
        .enumerate()
        .take_while(|(_, current)| current.cluster_index < plan_count)
    {
        // Comparing all pairs would take quadratic time, so use a window of the next few clusters.
        let window_end = sharers.len().min(index + 1 + MAX_COMPARED);

        // Only a new writer causes a refusal, so add a few clusters beyond the window that have
        // one.
        let first_beyond_window =
            indices_with_new_writers.partition_point(|&other| other < window_end);
        let beyond_window = &indices_with_new_writers[first_beyond_window..];
        let mut extra_indices: BTreeSet<usize> =
            beyond_window.iter().copied().take(MAX_COMPARED).collect();
        if current.after.len() > current.before.len() {
            let last_of_each_kind = last_with_schedule.into_iter().chain(last_with_collector);
            extra_indices.extend(last_of_each_kind.filter(|&other| other >= window_end));
        }

        for other in (index..window_end).chain(extra_indices.iter().copied()) {
            findings.extend(compare_clusters(location, current, &sharers[other]));
        }

        let skipped_count = sharers.len() - window_end - extra_indices.len();
        if skipped_count > 0 {
            let message =
                format!("{skipped_count} more clusters write to the same place `{location}`");
            let sorts_last = WriterId {
                cluster_index: current.cluster_index,
                position: usize::MAX,
            };
            findings.push(ClashFinding {
                writers: [sorts_last; 2],
                finding: Finding::warn(ids::PLACE_SHARED, message),
            });
        }
    }

    findings
}

fn compare_clusters(
    location: &str,
    first: &ClusterWriters,
    second: &ClusterWriters,
) -> Vec<ClashFinding> {
    let before = find_clashes(first.before, second.before);
    let after = find_clashes(first.after, second.after);
    let count = |clashes: &[Clash], kind| clashes.iter().filter(|clash| clash.kind == kind).count();

    let mut findings = Vec::new();
    for clash in &after {
        // The plan renames schedules, so compare the number of clashes instead of their writers.
        let is_new = count(&after, clash.kind) > count(&before, clash.kind)
            && !(first.is_repaired && second.is_repaired);
        let level = match clash.kind {
            _ if is_new => Level::Refuse,
            ClashKind::Overwrite => Level::Warn,
            // Many clusters already keep backups and binlogs together, so this is not worth a
            // warning.
            ClashKind::Mix => continue,
        };

        findings.push(ClashFinding {
            writers: [clash.first.id, clash.second.id],
            finding: describe_clash(clash, location, level),
        });
    }

    findings
}

/// Returns each conflicting pair once. The two lists can be the same.
fn find_clashes<'a>(
    left: &'a [LocationWriter<'a>],
    right: &'a [LocationWriter<'a>],
) -> Vec<Clash<'a>> {
    let mut clashes = Vec::new();
    for first in left {
        for second in right.iter().filter(|second| first.id < second.id) {
            if let Some(kind) = clash_kind(first, second) {
                clashes.push(Clash {
                    first,
                    second,
                    kind,
                });
            }
        }
    }

    clashes
}

fn clash_kind(first: &LocationWriter, second: &LocationWriter) -> Option<ClashKind> {
    if first.server.compare(&second.server) == ServerMatch::Different {
        return None;
    }

    let is_same_cluster = first.id.cluster_index == second.id.cluster_index;
    match (first.cron, second.cron) {
        // Two schedules. Within one cluster, they only clash if they can start together.
        (Some(first), Some(second)) if !is_same_cluster || cron::can_coincide(first, second) => {
            Some(ClashKind::Overwrite)
        }
        // Two binlog collectors.
        (None, None) if !is_same_cluster => Some(ClashKind::Overwrite),
        // A schedule and a binlog collector.
        (Some(_), None) | (None, Some(_)) if is_same_cluster => Some(ClashKind::Mix),
        _ => None,
    }
}

fn describe_clash(clash: &Clash, location: &str, level: Level) -> Finding {
    let Clash {
        first,
        second,
        kind,
    } = clash;
    let relation = match kind {
        _ if first.id.cluster_index != second.id.cluster_index => "of two clusters",
        ClashKind::Mix => "backups and binlogs",
        ClashKind::Overwrite => "whose crons can meet",
    };
    let condition = if has_variable_or_placeholder(location) {
        ", unless their variables have different values"
    } else {
        ""
    };
    let message = format!(
        "{} and {}, {relation}, write to the same place `{location}` and can overwrite each other{condition}",
        first.description, second.description
    );
    let hint = "add a target to leeward.yaml: there, each cluster gets its own prefix";

    Finding::new(ids::PLACE_SHARED, level, message).hint(hint)
}

/// Collects the writers of all clusters. `select` returns the backup spec and the binlog storage to
/// use for a plan.
fn writers_by_location<'a>(
    plans: &'a [ClusterPlan],
    others: &'a [Cluster],
    select: impl Fn(&'a ClusterPlan) -> (&'a BackupSpec, Option<&'a str>),
) -> BTreeMap<LocationKey, WritersByCluster<'a>> {
    let clusters: Vec<&Cluster> = plans
        .iter()
        .map(|plan| &plan.cluster)
        .chain(others)
        .collect();
    let mut name_counts: BTreeMap<String, usize> = BTreeMap::new();
    for cluster in &clusters {
        *name_counts.entry(cluster.id.namespaced_name()).or_default() += 1;
    }

    let mut locations: BTreeMap<LocationKey, WritersByCluster> = BTreeMap::new();
    for (index, cluster) in clusters.into_iter().enumerate() {
        let (backup, binlog_storage) = match plans.get(index) {
            Some(plan) => select(plan),
            None => (&cluster.backup, cluster.backup.active_pitr_storage()),
        };

        // Messages use `namespace/name`, unless that is ambiguous.
        let short_name = cluster.id.namespaced_name();
        let name = if name_counts[&short_name] > 1 {
            cluster.id.to_string()
        } else {
            short_name
        };

        let mut add_writer = |position, storage: &str, description, cron: Option<&'a str>| {
            if let Some(storage) = backup.storages.get(storage)
                && let Some(location) = storage.location()
            {
                let server = Placement::default()
                    .server_at(&storage.endpoint(), cluster.id.namespace.as_deref());
                let writer = LocationWriter {
                    id: WriterId {
                        cluster_index: index,
                        position,
                    },
                    description,
                    server: cluster.server_of(storage),
                    location: service::qualify(&location, cluster.id.namespace.as_deref()),
                    cron,
                };

                locations
                    .entry((server, storage.bucket_and_prefix()))
                    .or_default()
                    .entry(index)
                    .or_default()
                    .push(writer);
            }
        };

        for (position, schedule) in backup.schedules.iter().enumerate() {
            let description = format!("schedule `{}` of {name}", schedule.name);
            add_writer(
                position,
                &schedule.storage,
                description,
                Some(schedule.cron.as_str()),
            );
        }

        if let Some(storage) = binlog_storage {
            add_writer(
                backup.schedules.len(),
                storage,
                format!("binlogs of {name}"),
                None,
            );
        }
    }

    locations
}

/// Returns the storage that binlogs will go to, even if point-in-time recovery is still paused at
/// this stage.
fn planned_binlogs(plan: &ClusterPlan) -> Option<&str> {
    let planned = plan
        .incident
        .as_ref()
        .map(|incident| incident.destination.binlog_storage.as_str())
        .filter(|name| !name.is_empty());
    planned.or_else(|| plan.desired_spec.active_pitr_storage())
}
