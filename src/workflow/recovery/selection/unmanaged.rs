//! Messages about "unmanaged" clusters, which leeward cannot change, such as those that a Helm
//! chart renders. The advice describes the steps that leeward's own plan would take.

use std::collections::BTreeSet;

use crate::discovery::{ClusterOrigin, UnmanagedCluster};
use crate::failure::{Failure, refused};
use crate::model::incident::Action;
use crate::redact;
use crate::suggestion::quoted;
use crate::workflow::recovery::base::BaseState;

/// Returns the refusal for clusters that leeward cannot change, or `None` if there are none.
pub(crate) fn refuse_unmanaged(
    state: &BaseState,
    filter: impl Fn(&UnmanagedCluster) -> bool,
) -> Option<Failure> {
    let clusters: Vec<&UnmanagedCluster> = state
        .inventory
        .unmanaged
        .iter()
        .filter(|cluster| filter(cluster))
        .collect();
    if clusters.is_empty() {
        return None;
    }

    let action = state.request.incident.action.unwrap_or(Action::Failover);
    Some(
        refused(format!(
            "leeward cannot change {}",
            list_clusters(&clusters)
        ))
        .hint(manual_change_advice(&clusters, action)),
    )
}

/// Adds the clusters that leeward cannot change to a failure to select clusters: the user may mean
/// one of them.
pub(crate) fn mention_unmanaged(state: &BaseState, mut failure: Failure) -> Failure {
    if let Some(refusal) = refuse_unmanaged(state, |_| true) {
        failure.message = format!("{}; {}", failure.message, refusal.message);
        failure.hint = failure.hint.or(refusal.hint);
    }
    failure
}

/// Names each cluster with its files.
pub(crate) fn list_clusters(clusters: &[&UnmanagedCluster]) -> String {
    let descriptions: BTreeSet<String> = clusters
        .iter()
        .map(|cluster| redact::redact_url_credentials(&cluster.to_string()))
        .collect();
    Vec::from_iter(descriptions).join("; ")
}

/// Says how to carry out an action for clusters that leeward cannot change.
pub(crate) fn manual_change_advice(clusters: &[&UnmanagedCluster], action: Action) -> String {
    let mut advice = BTreeSet::new();
    for cluster in clusters {
        advice.insert(match &cluster.origin {
            ClusterOrigin::Component { field, root, .. } => format!(
                "in one commit, move `{field}` from `{}` to `components` of the kustomization \
                 in `{root}`, then run this again",
                cluster.file
            ),
            ClusterOrigin::Manifest => {
                let name = format!(
                    "{}:{}",
                    cluster.file.parent(),
                    cluster.name.as_deref().unwrap_or("NAME")
                );
                format!(
                    "if `{}` is deployed, select it with --cluster {}",
                    cluster.file,
                    quoted(&name)
                )
            }
            ClusterOrigin::Chart(_) | ClusterOrigin::Values | ClusterOrigin::Template(_) => {
                // Several clusters share one sentence, which therefore names no file.
                let location = match cluster.settings_files.last() {
                    Some(file) if clusters.len() == 1 => format!("`{file}`"),
                    _ => "the backup settings".to_owned(),
                };
                format!("in {location}, {}", manual_steps(action))
            }
        });
    }

    Vec::from_iter(advice).join("; ")
}

fn manual_steps(action: Action) -> &'static str {
    match action {
        Action::Failover => {
            "keep the old storages; add a storage with a prefix of its own for each cluster and schedule; point each \
             schedule at it under a new name, or retention deletes the old backups; turn point-in-time recovery off \
             (`backup.pitr.enabled: false`) until a full backup has succeeded there, then give it an empty folder"
        }
        Action::Buffer => {
            "keep the old storages; add a `filesystem` storage; point each schedule at it under a new name, or \
             retention deletes the old backups; turn point-in-time recovery off (`backup.pitr.enabled: false`) until \
             a full backup has succeeded on S3 again"
        }
        Action::Move => {
            "keep the old storages; add a storage with a prefix of its own for each cluster and schedule, and an empty \
             one for binlogs; after a full backup has succeeded there, switch the schedules and point-in-time recovery \
             in one commit; a schedule deletes its old backups one by one unless it gets a new name"
        }
        Action::Repair => {
            "change the setting in every storage on that server; if the cluster is not ready, also turn point-in-time \
             recovery off (`backup.pitr.enabled: false`) until a full backup has succeeded"
        }
        Action::Rotate => {
            "keep the name of the Secret, which existing backups need; put the new key into that Secret and restart \
             the binlog collector; revoke the old key only after a full backup has succeeded"
        }
    }
}
