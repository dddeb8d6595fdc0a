//! Finds the clusters that already write to one folder.
//!
//! The planner's guard refuses any new location that may be shared. A daily check must raise no false
//! alarm, so it reports only a folder that is known to be shared, and only if that can lose data.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::{CheckKind, CheckResult};
use crate::model::backup::{BackupSpec, Schedule, Storage};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::cron::can_coincide;
use crate::model::finding::{Finding, ids};
use crate::model::location_template::has_variable;
use crate::model::observed::{BackupObject, ClusterState};
use crate::model::server_id::ServerId;
use crate::redact::Resolved;

const SEPARATION_HINT: &str =
    "give each cluster a new storage with its own folder in `bucket`, and then take a full backup";

/// A server, a bucket and a folder in it.
type Folder = (ServerId, (String, String));

/// The writers of each folder, across the clusters of a repository.
#[derive(Default)]
pub struct SharedFolders {
    collectors: BTreeMap<Folder, Vec<Writer>>,
    /// A backup is named after its cluster and its time, so the key has the cluster's name too.
    schedules: BTreeMap<(Folder, String), Vec<(Writer, Schedule)>>,
    /// The clusters that have a successful Backup for each upload.
    uploads: BTreeMap<Upload, Vec<ClusterId>>,
    newest_uploads: BTreeMap<ClusterId, Upload>,
}

struct Writer {
    cluster: ClusterId,
    storage: String,
    is_live: bool,
}

/// Identifies the data of a backup.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Upload {
    /// The operator names a backup after this time. A Backup object that was copied to another site
    /// has the same destination, but a later time.
    created_at: Timestamp,
    destination: String,
    server: ServerId,
}

/// The backup settings of one cluster.
pub(crate) struct FolderUser<'a> {
    pub(crate) id: &'a ClusterId,
    pub(crate) spec: &'a BackupSpec,
    /// Whether `spec` comes from the live object.
    pub(crate) is_live: bool,
    pub(crate) backups: &'a [BackupObject],
}

/// The failed checks and the warnings of each cluster.
pub type FolderConflicts = BTreeMap<ClusterId, (Vec<CheckResult>, Vec<Finding>)>;

impl SharedFolders {
    /// Adds the writers of the `live` object, or else those in Git.
    pub fn add(
        &mut self,
        cluster: &Cluster,
        live: Option<&ClusterState>,
        backups: &[BackupObject],
    ) {
        if live.map_or(cluster.is_paused, |state| state.is_paused) {
            return;
        }

        let live_spec = live.and_then(|state| state.backup().ok());
        let user = FolderUser {
            id: &cluster.id,
            spec: live_spec.as_ref().unwrap_or(&cluster.backup),
            is_live: live_spec.is_some(),
            backups,
        };
        self.add_user(&user, |storage| {
            (user.is_live || !cluster.is_address_unknown(storage))
                .then(|| cluster.server_of(storage))
        });
    }

    /// `find_server` returns `None` for a storage whose address is unknown.
    pub(crate) fn add_user(
        &mut self,
        user: &FolderUser<'_>,
        find_server: impl Fn(&Storage) -> Option<ServerId>,
    ) {
        let find_storage = |name: &str| {
            let storage = user.spec.storages.get(name)?;
            let location = storage.resolved_location()?;
            // Skip a location that cannot be compared: one with a variable, or one outside S3. On
            // Azure, the account is in the storage's Secret.
            if storage.kind() != "s3" || has_variable(&location) {
                return None;
            }
            Some((storage, find_server(storage)?))
        };

        let to_writer = |storage: &Storage| Writer {
            cluster: user.id.clone(),
            storage: storage.name.clone(),
            is_live: user.is_live,
        };

        if let Some((storage, server)) = user.spec.active_pitr_storage().and_then(find_storage) {
            let folder = (server, storage.binlog_folder());
            self.collectors
                .entry(folder)
                .or_default()
                .push(to_writer(storage));
        }
        for schedule in &user.spec.schedules {
            if let Some((storage, server)) = find_storage(&schedule.storage) {
                let folder = (server, storage.bucket_and_prefix());
                let writers = self.schedules.entry((folder, user.id.name.clone()));
                writers
                    .or_default()
                    .push((to_writer(storage), schedule.clone()));
            }
        }
        for (storage, server) in user
            .spec
            .storages
            .keys()
            .filter_map(|name| find_storage(name))
        {
            self.add_uploads(user, storage, &server);
        }
    }

    fn add_uploads(&mut self, user: &FolderUser<'_>, storage: &Storage, server: &ServerId) {
        for backup in user.backups {
            let is_stored = backup.storage == storage.name && backup.is_restorable();
            let Some(created_at) = backup.meta.created_at.filter(|_| is_stored) else {
                continue;
            };
            let upload = Upload {
                created_at,
                destination: backup.destination.clone(),
                server: server.clone(),
            };

            if self.newest_uploads.get(user.id) < Some(&upload) {
                self.newest_uploads.insert(user.id.clone(), upload.clone());
            }
            self.uploads
                .entry(upload)
                .or_default()
                .push(user.id.clone());
        }
    }

    /// Returns the conflicts of each cluster. Two live collectors in one folder fail the check, and
    /// so does a newest backup that was overwritten. Schedules that can coincide get a warning. So
    /// do collectors that only Git shows, because a controller can change a folder in ways that
    /// leeward does not see.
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

        for (cluster, upload) in &self.newest_uploads {
            if let Some(other) = self.uploads[upload].iter().find(|other| *other != cluster) {
                let (results, _) = conflicts.entry(cluster.clone()).or_default();
                results.push(report_overwritten_backup(upload, other));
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
    Finding::warn(ids::PLACE_SHARED, message).hint(SEPARATION_HINT)
}

fn warn_overwritten_backups(schedule: &Schedule, other: &Writer) -> Finding {
    let message = format!(
        "`{}` has the same name and backs up to the folder of `{}` at the time of schedule `{}`, so the backups can overwrite each other",
        other.cluster, schedule.storage, schedule.name
    );
    Finding::warn(ids::PLACE_SHARED, message)
        .hint("give each cluster its own folder in `bucket`, or another minute")
}

fn report_overwritten_backup(upload: &Upload, other: &ClusterId) -> CheckResult {
    let message = format!(
        "`{other}` has written a backup over the newest one, `{}`, so that may have the data of either cluster",
        Resolved::new(&upload.destination)
    );
    let finding = Finding::warn(ids::PLACE_SHARED, message).hint(SEPARATION_HINT);
    CheckKind::Backup.failed_by(&finding)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::object::Object;
    use crate::model::path::RepoPath;
    use crate::model::placement::Placement;
    use crate::model::server_id::SiteId;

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
            folders.add(&cluster, is_live.then_some(&state), &[]);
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
    fn a_backup_counts_as_overwritten_once_both_clusters_have_its_destination() {
        let spec = BackupSpec::from_value(&json!({
            "storages": {"main": {"type": "s3", "s3": {"bucket": "b"}}},
        }))
        .unwrap();
        let list_failing = |times: [&[&str]; 2]| {
            let mut folders = SharedFolders::default();
            for (site, times) in ["eu", "us"].into_iter().zip(times) {
                let to_backup = |time: &&str| {
                    BackupObject::from_value(&json!({
                        "metadata": {"creationTimestamp": format!("2026-11-22T{time}Z")},
                        "spec": {"storageName": "main"},
                        "status": {"state": "Succeeded", "destination": format!("s3://b/db-{}", &time[..2])},
                    }))
                };
                let id = ClusterId {
                    root: RepoPath::parse(site).unwrap(),
                    namespace: Some("shop".to_owned()),
                    name: "db".to_owned(),
                };
                let user = FolderUser {
                    id: &id,
                    spec: &spec,
                    is_live: true,
                    backups: &times.iter().map(to_backup).collect::<Vec<_>>(),
                };
                let server =
                    Placement::new(SiteId::Context(None)).server_at("s3.example.com:443", None);
                folders.add_user(&user, |_| Some(server.clone()));
            }

            let conflicts = folders.find_conflicts().into_iter();
            conflicts
                .filter(|(_, (results, _))| !results.is_empty())
                .map(|(id, _)| id.root.to_string())
                .collect::<Vec<_>>()
        };

        assert_eq!(list_failing([&["03:00:00"], &["03:00:00"]]), ["eu", "us"]);
        assert_eq!(
            list_failing([&["03:00:00", "09:00:00"], &["03:00:00"]]),
            ["us"]
        );
        assert!(list_failing([&["03:00:00"], &["04:00:00"]]).is_empty());
        // The Backup object of the second site is a copy.
        assert!(list_failing([&["03:00:00"], &["03:30:00"]]).is_empty());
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
