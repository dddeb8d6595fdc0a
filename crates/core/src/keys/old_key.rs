//! Decides whether a running pod may have started with an old key, or a Restore may still need it.
//! The parameter `access` has the flags with which a suggested command reaches the cluster's API
//! server.

use jiff::Timestamp;
use serde_json::Value;

use crate::failure::{Failure, refused};
use crate::model::observed::{BackupObject, ClusterState, PodState, RestoreObject};
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

/// The container that collects binlogs.
const COLLECTOR_CONTAINER: &str = "pitr";

/// Refuses while a Backup is unfinished, because its pod may have started with the old key.
pub fn check_backups(
    cluster: &ClusterState,
    backups: &[BackupObject],
    access: &Arguments,
) -> Result<(), Failure> {
    let running = backups
        .iter()
        .find(|backup| !backup.state.is_finished() && backup.meta.deletion_requested_at.is_none());
    let Some(backup) = running else { return Ok(()) };
    let meta = &cluster.meta;

    let hint = SuggestedCommand::leeward(Subcommand::Backups)
        .flag(Flag::CLUSTER, format!("{}/{}", meta.namespace, meta.name))
        .append(access);

    let message = format!(
        "Backup `{}/{}` is not finished, and may use the old key",
        meta.namespace, backup.meta.name
    );
    Err(refused(message).hint(hint))
}

/// Refuses while a Restore of a namespace is unfinished, because its pod may have started with the
/// old key.
///
/// If `gets_new_key` is set for the namespace, also refuses for a failed Restore that no later one
/// has superseded. Its next attempt may read a folder that only the old key allows.
pub fn check_restores(restores: &[RestoreObject], gets_new_key: bool) -> Result<(), Failure> {
    let mut pending = RestoreObject::list_pending(restores);
    let Some(restore) = pending.find(|restore| gets_new_key || !restore.is_finished()) else {
        return Ok(());
    };

    let name = format!("{}/{}", restore.meta.namespace, restore.meta.name);
    Err(if restore.is_finished() {
        refused(format!(
            "Restore `{name}` has failed, and another attempt may need the old key"
        ))
        .hint("restore the cluster first, or delete that Restore if you no longer need it")
    } else {
        refused(format!(
            "Restore `{name}` is not finished, and may use the old key"
        ))
        .hint("wait until it has succeeded")
    })
}

/// Returns the Secrets that pending Restores name themselves, instead of through a Backup or a
/// storage.
pub fn list_restore_secrets(restores: &[RestoreObject]) -> impl Iterator<Item = &str> {
    RestoreObject::list_pending(restores)
        .flat_map(|restore| [&restore.spec, &restore.spec["pitr"]])
        .filter_map(|part| part["backupSource"]["s3"]["credentialsSecret"].as_str())
}

/// Refuses while the binlog collector is older than its Secret, which it reads only at its
/// start.
pub fn check_collector(
    cluster: &ClusterState,
    pods: &[Value],
    secret: &Value,
    access: &Arguments,
) -> Result<(), Failure> {
    let namespace = &cluster.meta.namespace;
    let name = &cluster.meta.name;
    let secret_changed_at = last_modified(secret);
    let is_outdated = pods
        .iter()
        .flat_map(|pod| PodState::from_value(pod).containers)
        .any(|container| {
            container.name == COLLECTOR_CONTAINER
                && container.is_running
                // An unknown start time is `None`, which counts as earlier than any change.
                && container.started_at < secret_changed_at
        });

    if !is_outdated {
        return Ok(());
    }

    let restart = SuggestedCommand::program("kubectl")
        .append(&access.or_any_context())
        .operand("rollout")
        .operand("restart")
        .flag("-n", namespace)
        .operand(format!("deployment/{name}-pitr"));

    let message = format!(
        "the binlog collector of {namespace}/{name} may use the old key: it started before its Secret changed"
    );
    Err(refused(message).hint(restart))
}

/// Returns the latest time in an object's `managedFields` and `creationTimestamp`.
fn last_modified(object: &Value) -> Option<Timestamp> {
    let meta = &object["metadata"];
    let writes = meta["managedFields"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|entry| &entry["time"]);
    writes
        .chain([&meta["creationTimestamp"]])
        .filter_map(|time| time.as_str()?.parse().ok())
        .max()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_failed_restore_in_another_namespace_counts_only_through_its_secrets() {
        let source = |secret: &str| json!({"s3": {"credentialsSecret": secret}});
        let restores = [RestoreObject::from_value(&json!({
            "spec": {"backupSource": source("full"), "pitr": {"backupSource": source("logs")}},
            "status": {"state": "Failed"},
        }))];

        assert!(check_restores(&restores, true).is_err());
        assert!(check_restores(&restores, false).is_ok());
        assert_eq!(
            list_restore_secrets(&restores).collect::<Vec<_>>(),
            ["full", "logs"]
        );
    }

    #[test]
    fn a_collector_must_have_started_after_the_last_write_of_any_manager() {
        let cluster =
            ClusterState::from_value(&json!({"metadata": {"name": "db", "namespace": "shop"}}));
        let secret = json!({"metadata": {
            "creationTimestamp": "2026-01-01T00:00:00Z",
            "managedFields": [
                {"manager": "helm", "time": "2026-01-01T00:00:00Z"},
                {"manager": "kubectl", "time": "2026-11-22T09:00:00Z"},
                {"manager": "reloader", "time": "2026-06-01T00:00:00Z"},
            ],
        }});

        for (started_at, is_allowed) in [
            ("2026-11-22T08:59:59Z", false),
            ("2026-11-22T09:00:01Z", true),
        ] {
            let pod = json!({"status": {"containerStatuses": [
                {"name": "pitr", "state": {"running": {"startedAt": started_at}}},
            ]}});

            let result = check_collector(&cluster, &[pod], &secret, &Arguments::default());

            assert_eq!(result.is_ok(), is_allowed, "{started_at}");
        }
    }
}
