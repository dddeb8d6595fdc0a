//! Reads the Kubernetes objects that a diagnosis needs, with `get` and `list` only.
//!
//! Requests are sent in two parallel rounds. The results of the first round determine the requests
//! of the second. A request that fails is recorded in the snapshot as a *gap* in the evidence.

use std::collections::BTreeSet;

use leeward_adapters::kubernetes::{KubeClient, ListRequest, ReadDetail, ReadRequest};
use leeward_core::diagnose::{
    BACKUPS_LABEL, ClusterSnapshot, FailedRead, JOBS_LABEL, LEASE_LABEL, Observed, PodRole,
};
use leeward_core::failure::refused;
use leeward_core::integrity::OPERATOR_SELECTOR;
use leeward_core::model::backup::Storage;
use leeward_core::model::live::{Absence, ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP, PXC_KIND, RESTORE_KIND};
use leeward_core::model::observed::PodState;
use leeward_core::next_step::diagnose::diagnose_log_file;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde_json::Value;

use crate::state::sites::cluster_lookup;

/// The API group of pods, events and volume claims.
const CORE_GROUP: &str = "";

struct ListQuery {
    /// The name of the objects in reports.
    description: &'static str,
    listing: ListRequest,
    /// Selects the field of the snapshot that receives the objects.
    destination: fn(&mut ClusterSnapshot) -> &mut Vec<Value>,
}

/// Fills `snapshot` with the objects of the cluster that it names. Refuses a cluster that does not
/// exist.
pub(super) fn read(
    client: &KubeClient,
    mut snapshot: ClusterSnapshot,
) -> anyhow::Result<ClusterSnapshot> {
    let namespace = snapshot.namespace.clone();
    let name = snapshot.name.clone();
    let id = ObjectId::namespaced(PXC_GROUP, "v1", PXC_KIND, &namespace, &name);
    match read_round(
        client,
        &mut snapshot,
        Some(&id),
        initial_queries(&namespace, &name),
    ) {
        Some(ReadResult::Found(object)) => snapshot.cluster = Some(object),
        Some(ReadResult::Absent(Absence::Kind)) => {
            let message = format!("{} does not know {PXC_KIND}", client.describe());
            return Err(refused(message)
                .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")))
                .into());
        }
        Some(ReadResult::Absent(_)) => {
            return Err(cluster_lookup::not_found_error(client, &namespace, &name).into());
        }
        Some(ReadResult::Unread(error)) => {
            snapshot
                .failed_reads
                .insert(0, gap("the cluster itself", error));
        }
        None => {}
    }

    read_dependent_objects(client, &mut snapshot);
    Ok(snapshot)
}

/// Returns the queries of the first round.
///
/// The labels of backup Jobs and pods depend on `crVersion`, which is not known yet, so both sets
/// are queried.
fn initial_queries(namespace: &str, name: &str) -> Vec<ListQuery> {
    let all = |group, kind| ListRequest::in_namespace(group, "v1", kind, namespace);
    let labelled = |group, kind, selector: &str| ListRequest {
        label_selector: Some(selector.to_owned()),
        ..all(group, kind)
    };
    let backup_selectors = [
        format!("percona.com/cluster={name}"),
        format!("type=xtrabackup,cluster={name}"),
    ];
    let collector = format!("app.kubernetes.io/component=pitr,app.kubernetes.io/instance={name}");
    let warnings = ListRequest {
        field_selector: Some("type!=Normal".to_owned()),
        ..all(CORE_GROUP, "Event")
    };
    let mut queries = vec![
        ListQuery {
            description: BACKUPS_LABEL,
            listing: all(PXC_GROUP, BACKUP_KIND),
            destination: |snapshot| &mut snapshot.backups,
        },
        ListQuery {
            description: PodRole::Collector.pods_label(),
            listing: labelled(CORE_GROUP, "Pod", &collector),
            destination: |snapshot| &mut snapshot.collectors,
        },
        operator_query(labelled(CORE_GROUP, "Pod", OPERATOR_SELECTOR)),
        ListQuery {
            description: "events",
            listing: warnings,
            destination: |snapshot| &mut snapshot.events,
        },
    ];

    for labels in &backup_selectors {
        let jobs = labelled("batch", "Job", labels);
        let pods = labelled(CORE_GROUP, "Pod", labels);
        queries.push(ListQuery {
            description: JOBS_LABEL,
            listing: jobs,
            destination: |snapshot| &mut snapshot.jobs,
        });

        queries.push(ListQuery {
            description: PodRole::Backup.pods_label(),
            listing: pods,
            destination: |snapshot| &mut snapshot.pods,
        });
    }

    queries
}

fn operator_query(listing: ListRequest) -> ListQuery {
    ListQuery {
        description: PodRole::Operator.pods_label(),
        listing,
        destination: |snapshot| &mut snapshot.operators,
    }
}

/// Gets the object `id` and runs the queries in parallel. Records the lists, or their errors, in
/// the snapshot.
///
/// Returns the result for `id`, or `None` if no object was requested.
fn read_round(
    client: &KubeClient,
    snapshot: &mut ClusterSnapshot,
    id: Option<&ObjectId>,
    queries: Vec<ListQuery>,
) -> Option<ReadResult> {
    let wanted = id.map(|id| ReadRequest {
        id: id.clone(),
        detail: ReadDetail::Whole,
    });
    let listings: Vec<ListRequest> = queries.iter().map(|query| query.listing.clone()).collect();
    let (mut readings, lists) = client.read_and_list(wanted.as_slice(), &listings);

    for (query, list) in queries.into_iter().zip(lists) {
        match list {
            Ok(objects) => (query.destination)(snapshot).extend(objects),
            Err(error) => {
                let gap = gap(query.description, error);
                if !snapshot.failed_reads.contains(&gap) {
                    snapshot.failed_reads.push(gap);
                }
            }
        }
    }

    readings.remove(id?)
}

/// Runs the second round: volume claims, restores, the pods of in-cluster storages, an operator in
/// another namespace, and the backup Lease. Each is read only if it can matter.
fn read_dependent_objects(client: &KubeClient, snapshot: &mut ClusterSnapshot) {
    let observed = Observed::from_snapshot(snapshot);
    let mut queries = Vec::new();
    if waits_for_volumes(&observed) {
        let listing = ListRequest::in_namespace(
            CORE_GROUP,
            "v1",
            "PersistentVolumeClaim",
            &snapshot.namespace,
        );
        queries.push(ListQuery {
            description: "claims of volumes",
            listing,
            destination: |snapshot| &mut snapshot.claims,
        });
    }

    // List the Restores even if the cluster is ready, because it is also ready after a Restore has
    // failed to replay binlogs.
    if observed.cluster.is_some() {
        queries.push(ListQuery {
            description: "restores",
            listing: ListRequest::in_namespace(PXC_GROUP, "v1", RESTORE_KIND, &snapshot.namespace),
            destination: |snapshot| &mut snapshot.restores,
        });
    }

    for namespace in storage_namespaces(&observed) {
        let listing = ListRequest::in_namespace(CORE_GROUP, "v1", "Pod", &namespace);
        queries.push(ListQuery {
            description: "pods of the storage",
            listing,
            destination: |snapshot| &mut snapshot.storage_server_pods,
        });
    }

    queries.extend(widen_operator_search(snapshot));

    // Backups wait for a Lease unless they may run in parallel.
    let uses_lease = observed
        .backup_spec
        .as_ref()
        .is_some_and(|spec| !spec.allows_parallel());
    let lock = format!("pxc-{}-backup-lock", observed.name);
    let lease = ObjectId::namespaced(
        "coordination.k8s.io",
        "v1",
        "Lease",
        &observed.namespace,
        &lock,
    );

    match read_round(client, snapshot, uses_lease.then_some(&lease), queries) {
        Some(ReadResult::Found(object)) => snapshot.lease = Some(object),
        Some(ReadResult::Unread(error)) => snapshot.failed_reads.push(gap(LEASE_LABEL, error)),
        Some(ReadResult::Absent(_)) | None => {}
    }

    // Of a storage's pods, only those that cannot start help to explain a failure.
    let has_waiting_container = |pod: &Value| {
        PodState::from_value(pod)
            .containers
            .iter()
            .any(|container| container.waiting.is_some())
    };
    snapshot.storage_server_pods.retain(has_waiting_container);

    if snapshot.operators.is_empty() && !snapshot.failed_reads.iter().any(is_operator_gap) {
        let error = RequestError::new(
            ErrorReason::Absent,
            "no pod in the whole cluster has its labels",
        );
        snapshot.failed_reads.push(gap(
            PodRole::Operator.pods_label(),
            error.hint(diagnose_log_file()),
        ));
    }
}

/// Returns a query for the operator in all namespaces, if the cluster's namespace had none or was
/// forbidden. Removes the gap of that first search, because the new result replaces it.
fn widen_operator_search(snapshot: &mut ClusterSnapshot) -> Option<ListQuery> {
    let was_found = !snapshot.operators.is_empty();
    let failed_for_other_reason = snapshot
        .failed_reads
        .iter()
        .any(|gap| is_operator_gap(gap) && gap.error.reason != ErrorReason::Forbidden);
    if was_found || failed_for_other_reason {
        return None;
    }

    snapshot.failed_reads.retain(|gap| !is_operator_gap(gap));
    Some(operator_query(ListRequest {
        label_selector: Some(OPERATOR_SELECTOR.to_owned()),
        namespace: None,
        ..ListRequest::in_namespace(CORE_GROUP, "v1", "Pod", &snapshot.namespace)
    }))
}

fn is_operator_gap(gap: &FailedRead) -> bool {
    gap.label == PodRole::Operator.pods_label()
}

/// Returns the namespaces of the storages whose host may be a Service: `NAME`, `NAME.NAMESPACE` or
/// `NAME.NAMESPACE.svc`.
fn storage_namespaces(observed: &Observed) -> BTreeSet<String> {
    let storages = observed
        .backup_spec
        .iter()
        .flat_map(|spec| spec.storages.values());
    let namespace = |storage: &Storage| {
        let endpoint = storage.endpoint();
        let (host, _port) = endpoint.rsplit_once(':')?;
        let labels: Vec<&str> = host.split('.').collect();
        match labels.as_slice() {
            [_] => Some(observed.namespace.clone()),
            [_, namespace] | [_, namespace, "svc"] => Some((*namespace).to_owned()),
            _ => None,
        }
    };

    storages
        .filter(|storage| storage.kind() == "s3")
        .filter_map(namespace)
        .collect()
}

/// Returns whether a backup may wait for a volume.
fn waits_for_volumes(observed: &Observed) -> bool {
    let has_volumes = observed.backup_spec.as_ref().is_some_and(|spec| {
        spec.storages
            .values()
            .any(|storage| storage.kind() == "filesystem")
    });
    has_volumes
        || observed
            .pods
            .iter()
            .chain(&observed.collectors)
            .any(|pod| !pod.scheduling_error.is_empty())
}

/// Describes a part of the evidence that could not be read.
fn gap(description: &str, error: RequestError) -> FailedRead {
    FailedRead {
        label: description.to_owned(),
        error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_list_asks_for_secrets_or_for_other_namespaces() {
        for ListQuery { listing, .. } in initial_queries("pxc", "db") {
            assert!(
                listing.kind != "Secret" && listing.namespace.as_deref() == Some("pxc"),
                "{listing:?}"
            );
        }
    }
}
