//! The questions about objects: one round for all that is known to be needed, a second for what the first one shows to be.
//! Must never ask for more than `get` and `list`.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::diagnose::{BACKUPS, Observed, Role, Snapshot, Unseen};
use crate::failure::refused;
use crate::kubernetes::{Cluster, How, Listing, Wanted};
use crate::model::backup::Storage;
use crate::model::live::{Absence, Reading, Reason, Trouble};
use crate::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP, PXC_KIND};
use crate::model::observed::PodState;
use crate::workflow::cluster_lookup as subject;

/// The labels of the operator's pods, by its manifests and by its chart.
const OPERATOR: &str =
    "app.kubernetes.io/component=operator,app.kubernetes.io/name in (percona-xtradb-cluster-operator,pxc-operator)";

/// A list that is asked for.
struct Question {
    /// What reports call it.
    what: &'static str,
    listing: Listing,
    /// Where its objects are kept.
    kept: fn(&mut Snapshot) -> &mut Vec<Value>,
}

/// Reads the objects of a cluster.
///
/// # Errors
/// Refuses a cluster that is not there.
pub(super) fn objects(cluster: &Cluster, mut snapshot: Snapshot) -> anyhow::Result<Snapshot> {
    let namespace = snapshot.namespace.clone();
    let name = snapshot.name.clone();
    let id = ObjectId::within((PXC_GROUP, "v1", PXC_KIND), (&namespace, &name));
    match read(cluster, &mut snapshot, Some(&id), first(&namespace, &name)) {
        Some(Reading::Found(object)) => snapshot.cluster = Some(object),
        Some(Reading::Absent(Absence::Kind)) => {
            let fact = format!("{} does not know {PXC_KIND}", cluster.describe());
            return Err(refused(fact).hint("--context NAME").into());
        }
        Some(Reading::Absent(_)) => return Err(subject::absent(cluster, &namespace, &name).into()),
        Some(Reading::Unread(trouble)) => snapshot.unseen.insert(0, unseen("the cluster itself", trouble)),
        None => {}
    }
    more(cluster, &mut snapshot);
    Ok(snapshot)
}

/// Returns the lists of the first round. Labels differ between versions of `crVersion`, which nobody knows yet.
fn first(namespace: &str, name: &str) -> Vec<Question> {
    let list = |group, kind, selector: &str| Listing {
        selector: Some(selector.to_owned()).filter(|selector| !selector.is_empty()),
        ..Listing::within((group, "v1", kind), namespace)
    };
    let of_backups = [format!("percona.com/cluster={name}"), format!("type=xtrabackup,cluster={name}")];
    let collector = format!("app.kubernetes.io/component=pitr,app.kubernetes.io/instance={name}");
    let warnings = Listing { fields: Some("type!=Normal".to_owned()), ..list("", "Event", "") };
    let mut all = vec![
        Question { what: BACKUPS, listing: list(PXC_GROUP, BACKUP_KIND, ""), kept: |seen| &mut seen.backups },
        Question {
            what: Role::Collector.pods(),
            listing: list("", "Pod", &collector),
            kept: |seen| &mut seen.collectors,
        },
        operators(list("", "Pod", OPERATOR)),
        Question { what: "events", listing: warnings, kept: |seen| &mut seen.events },
    ];
    for labels in &of_backups {
        let jobs = list("batch", "Job", labels);
        let pods = list("", "Pod", labels);
        all.push(Question { what: "Jobs of backups", listing: jobs, kept: |seen| &mut seen.jobs });
        all.push(Question { what: Role::Backup.pods(), listing: pods, kept: |seen| &mut seen.pods });
    }
    all
}

/// Returns the question for the operator's pods.
fn operators(listing: Listing) -> Question {
    Question { what: Role::Operator.pods(), listing, kept: |seen| &mut seen.operators }
}

/// Asks for an object and lists at the same time: keeps what the lists hold, or says that it could not be seen.
fn read(
    cluster: &Cluster,
    snapshot: &mut Snapshot,
    id: Option<&ObjectId>,
    questions: Vec<Question>,
) -> Option<Reading> {
    let wanted = id.map(|id| Wanted { id: id.clone(), how: How::Whole });
    let listings: Vec<Listing> = questions.iter().map(|question| question.listing.clone()).collect();
    let (mut read, lists) = cluster.read_and_list(wanted.as_slice(), &listings);
    for (question, list) in questions.into_iter().zip(lists) {
        match list {
            Ok(objects) => (question.kept)(snapshot).extend(objects),
            Err(trouble) => {
                let unseen = unseen(question.what, trouble);
                if !snapshot.unseen.contains(&unseen) {
                    snapshot.unseen.push(unseen);
                }
            }
        }
    }
    read.remove(id?)
}

/// Reads what the first round shows to be needed: the lease where backups wait for each other, claims where a volume is
/// waited for, the operator where it lives elsewhere.
fn more(cluster: &Cluster, snapshot: &mut Snapshot) {
    let observed = Observed::read(snapshot);
    let mut questions = Vec::new();
    if waits_for_volumes(&observed) {
        let listing = Listing::within(("", "v1", "PersistentVolumeClaim"), &snapshot.namespace);
        questions.push(Question { what: "claims of volumes", listing, kept: |seen| &mut seen.claims });
    }
    for namespace in servers(&observed) {
        let listing = Listing::within(("", "v1", "Pod"), &namespace);
        questions.push(Question { what: "pods of the storage", listing, kept: |seen| &mut seen.servers });
    }
    let is_dark = |unseen: &Unseen| unseen.what == Role::Operator.pods() && unseen.trouble.reason != Reason::Forbidden;
    if snapshot.operators.is_empty() && !snapshot.unseen.iter().any(is_dark) {
        snapshot.unseen.retain(|unseen| unseen.what != Role::Operator.pods());
        let selector = Some(OPERATOR.to_owned());
        questions.push(operators(Listing { selector, namespace: None, ..Listing::within(("", "v1", "Pod"), "") }));
    }
    // Backups wait for a lease unless they may run side by side.
    let waits = observed.block.as_ref().is_some_and(|block| !block.allows_parallel());
    let lock = format!("pxc-{}-backup-lock", observed.name);
    let lease = ObjectId::within(("coordination.k8s.io", "v1", "Lease"), (&observed.namespace, &lock));
    match read(cluster, snapshot, Some(&lease).filter(|_| waits), questions) {
        Some(Reading::Found(object)) => snapshot.lease = Some(object),
        Some(Reading::Unread(trouble)) => snapshot.unseen.push(unseen("the lock of backups", trouble)),
        Some(Reading::Absent(_)) | None => {}
    }
    let waits = |pod: &Value| PodState::read(pod).containers.iter().any(|container| container.waiting.is_some());
    snapshot.servers.retain(waits);
    if snapshot.operators.is_empty() && !snapshot.unseen.iter().any(|unseen| unseen.what == Role::Operator.pods()) {
        let trouble = Trouble::new(Reason::Absent, "no pod in the whole cluster has its labels");
        snapshot.unseen.push(unseen(Role::Operator.pods(), trouble.hint("leeward diagnose --log FILE")));
    }
}

/// Returns the namespaces of this cluster in which storages can have a Service: `minio`, `minio.NAMESPACE` or
/// `minio.NAMESPACE.svc`.
fn servers(observed: &Observed) -> BTreeSet<String> {
    let storages = observed.block.iter().flat_map(|block| block.storages.values());
    let namespace = |storage: &Storage| {
        let endpoint = storage.endpoint();
        let labels: Vec<&str> = endpoint.rsplit_once(':')?.0.split('.').collect();
        match labels.as_slice() {
            [_] => Some(observed.namespace.clone()),
            [_, namespace] | [_, namespace, "svc"] => Some((*namespace).to_owned()),
            _ => None,
        }
    };
    storages.filter(|storage| storage.kind() == "s3").filter_map(namespace).collect()
}

/// Returns whether a backup may wait for a volume.
fn waits_for_volumes(observed: &Observed) -> bool {
    let has_volumes = observed
        .block
        .as_ref()
        .is_some_and(|block| block.storages.values().any(|storage| storage.kind() == "filesystem"));
    has_volumes || observed.pods.iter().chain(&observed.collectors).any(|pod| !pod.unscheduled.is_empty())
}

/// Returns that something could not be seen.
fn unseen(what: &str, trouble: Trouble) -> Unseen {
    Unseen { what: what.to_owned(), trouble }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_list_asks_for_secrets_or_for_other_namespaces() {
        for Question { listing, .. } in first("pxc", "db") {
            assert!(listing.kind != "Secret" && listing.namespace.as_deref() == Some("pxc"), "{listing:?}");
        }
    }
}
