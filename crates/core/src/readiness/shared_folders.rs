//! Finds the clusters that already write to one folder.
//!
//! The planner's guard refuses any new location that may be shared. A daily check must raise no false
//! alarm, so it reports only a folder that is known to be shared, and only if that can lose data.

use std::collections::BTreeMap;

use super::{CheckKind, CheckResult};
use crate::model::backup::{Schedule, Storage};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::cron::can_coincide;
use crate::model::finding::{Finding, ids};
use crate::model::location_template::has_variable;
use crate::model::observed::ClusterState;
use crate::model::server_id::ServerId;

/// A server, a bucket and a folder in it.
type Folder = (ServerId, (String, String));

/// The writers of each folder, across the clusters of a repository.
#[doc(hidden)]
#[derive(Default)]
pub struct SharedFolders {
    collectors: BTreeMap<Folder, Vec<Writer>>,
    /// A backup is named after its cluster and its time, so the key has the cluster's name too.
    schedules: BTreeMap<(Folder, String), Vec<(Writer, Schedule)>>,
}

struct Writer {
    cluster: ClusterId,
    storage: String,
    is_live: bool,
}

/// The failed checks and the warnings of each cluster.
#[doc(hidden)]
pub type FolderConflicts = BTreeMap<ClusterId, (Vec<CheckResult>, Vec<Finding>)>;

impl SharedFolders {
    /// Adds the writers of the `live` object, or else those in Git.
    pub fn add(&mut self, cluster: &Cluster, live: Option<&ClusterState>) {
        if live.map_or(cluster.is_paused, |state| state.is_paused) {
            return;
        }

        let live_spec = live.and_then(|state| state.backup().ok());
        let spec = live_spec.as_ref().unwrap_or(&cluster.backup);
        let is_live = live_spec.is_some();
        let find_storage = |name: &str| {
            spec.storages.get(name).filter(|storage| {
                let is_resolved = storage
                    .resolved_location()
                    .is_some_and(|location| !has_variable(&location));
                // The Secret of an Azure storage selects its account.
                storage.kind() == "s3"
                    && is_resolved
                    && (is_live || !cluster.is_address_unknown(storage))
            })
        };
        let to_writer = |storage: &Storage| Writer {
            cluster: cluster.id.clone(),
            storage: storage.name.clone(),
            is_live,
        };

        if let Some(storage) = spec.active_pitr_storage().and_then(find_storage) {
            let folder = (cluster.server_of(storage), storage.binlog_folder());
            self.collectors
                .entry(folder)
                .or_default()
                .push(to_writer(storage));
        }
        for schedule in &spec.schedules {
            if let Some(storage) = find_storage(&schedule.storage) {
                let folder = (cluster.server_of(storage), storage.bucket_and_prefix());
                let writers = self.schedules.entry((folder, cluster.id.name.clone()));
                writers
                    .or_default()
                    .push((to_writer(storage), schedule.clone()));
            }
        }
    }

    /// Two live collectors in one folder fail the check. In Git they get a warning, because a controller
    /// can change a folder in ways that leeward does not see.
    pub fn find_conflicts(&self) -> FolderConflicts {
        let mut conflicts = FolderConflicts::new();
        for writers in self.collectors.values() {
            let live: Vec<&Writer> = writers.iter().filter(|writer| writer.is_live).collect();
            for writer in writers {
                let mut others = live.iter().copied().chain(writers);
                let Some(other) = others.find(|other| other.cluster != writer.cluster) else {
                    continue;
                };

                let finding = warn_mixed_binlogs(writer, other);
                let (results, warnings) = conflicts.entry(writer.cluster.clone()).or_default();
                if writer.is_live && other.is_live {
                    results.push(CheckKind::Binlogs.failed_by(&finding));
                } else {
                    warnings.push(finding);
                }
            }
        }

        for writers in self.schedules.values() {
            for (writer, schedule) in writers {
                let clash = writers.iter().find(|(other, other_schedule)| {
                    other.cluster != writer.cluster
                        && can_coincide(&schedule.cron, &other_schedule.cron)
                });
                if let Some((other, _)) = clash {
                    let (_, warnings) = conflicts.entry(writer.cluster.clone()).or_default();
                    warnings.push(warn_overwritten_backups(schedule, other));
                }
            }
        }
        conflicts
    }
}

fn warn_mixed_binlogs(writer: &Writer, other: &Writer) -> Finding {
    let message = format!(
        "`{}` writes binlogs to the folder of `{}` too, so a restore can mistake them for this cluster's",
        other.cluster, writer.storage
    );
    Finding::warn(ids::PLACE_SHARED, message).hint("give each cluster a new storage with its own folder in `bucket`, and then take a full backup")
}

fn warn_overwritten_backups(schedule: &Schedule, other: &Writer) -> Finding {
    let message = format!(
        "`{}` has the same name and backs up to the folder of `{}` at the time of schedule `{}`, so the backups can overwrite each other",
        other.cluster, schedule.storage, schedule.name
    );
    Finding::warn(ids::PLACE_SHARED, message)
        .hint("give each cluster its own folder in `bucket`, or another minute")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::object::Object;
    use crate::model::path::RepoPath;

    /// Returns the numbers of failed checks and of warnings for clusters in two namespaces.
    fn count_conflicts(
        host: &str,
        buckets: [&str; 2],
        names: [&str; 2],
        is_live: bool,
    ) -> (usize, usize) {
        let mut folders = SharedFolders::default();
        for (index, namespace) in ["prod", "staging"].into_iter().enumerate() {
            let s3 = json!({"endpointUrl": format!("http://{host}"), "bucket": buckets[index]});
            let value = json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBCluster",
                "metadata": {"name": names[index], "namespace": namespace},
                "spec": {"backup": {
                    "storages": {"main": {"type": "s3", "s3": s3}},
                    "pitr": {"enabled": true, "storageName": "main"},
                    "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "main"}],
                }},
            });
            let state = ClusterState::from_value(&value);
            let root = RepoPath::parse(namespace).unwrap();
            let cluster = Cluster::from_partial_object(&root, &Object::new(value), None).unwrap();
            folders.add(&cluster, is_live.then_some(&state));
        }

        let (results, warnings) = folders
            .find_conflicts()
            .into_values()
            .next()
            .unwrap_or_default();
        (results.len(), warnings.len())
    }

    #[test]
    fn only_live_collectors_in_one_folder_fail_the_check() {
        let count = |names, is_live| count_conflicts("s3.example.com", ["b", "b/"], names, is_live);
        assert_eq!(count(["db", "db"], true), (1, 1));
        assert_eq!(count(["db", "crm"], true), (1, 0));
        assert_eq!(count(["db", "db"], false), (0, 2));
    }

    #[test]
    fn folders_that_may_differ_are_no_conflict() {
        for (host, buckets) in [
            ("s3.example.com", ["b/prod", "b/staging"]),
            ("s3.example.com", ["b/${ENV}"; 2]),
            ("s3.${DOMAIN}", ["b"; 2]),
            ("minio", ["b"; 2]),
        ] {
            assert_eq!(
                count_conflicts(host, buckets, ["db"; 2], false),
                (0, 0),
                "{host} {buckets:?}"
            );
        }
    }
}
