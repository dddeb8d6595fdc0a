//! Finds, from manifests alone, a Restore that takes its backup from one cluster and its binlogs
//! from another.

use super::known_cluster::KnownCluster;
use super::pending::backup_spec;
use super::review::Review;
use crate::integrity::cluster_in_name;
use crate::model::backup::Storage;
use crate::model::backup_destination::BackupDestination;
use crate::model::finding::ids;
use crate::model::location::canonical_endpoint;

/// The cluster that made a backup.
struct BackupOrigin<'a> {
    name: &'a str,
    /// The known clusters that it may be.
    candidates: Vec<&'a KnownCluster>,
    /// Whether the cluster was only guessed from the name of the Backup.
    is_assumed: bool,
}

impl<'a> Review<'a> {
    /// Returns whether the Restore reads the binlogs of another cluster than that of its backup, and
    /// warns if so.
    pub(super) fn check_binlog_owner(&mut self) -> bool {
        let clusters = self.list_clusters();
        let storage = self.restore.binlog_storage(self.live);
        let location = storage.and_then(|storage| storage.binlog_location());
        let (Some(origin), Some(location)) = (self.find_backup_origin(&clusters), location) else {
            return false;
        };

        let is_there = |storage: &Storage| storage.binlog_location().as_ref() == Some(&location);
        let writer = clusters
            .iter()
            .find(|cluster| cluster.binlog_storage().is_some_and(is_there));
        let Some(writer) = writer else {
            return false;
        };
        let may_be_origin = match &origin.candidates[..] {
            [] => writer.name == origin.name,
            candidates => candidates
                .iter()
                .any(|cluster| cluster.binlog_storage().is_some_and(is_there)),
        };
        if may_be_origin {
            return false;
        }

        let own = origin.candidates.first();
        let source = own
            .map_or(origin.name, |own| &own.display_name)
            .escape_debug();
        let evidence = if origin.is_assumed {
            "by its name, "
        } else {
            ""
        };
        let message = format!(
            "`pitr.backupSource` has the binlogs of cluster `{}`, but {evidence}the backup is from `{source}`, so they do not continue it",
            writer.display_name.escape_debug()
        );
        let storage = own.and_then(|own| own.binlog_storage()).map_or_else(
            || "the binlog storage".to_owned(),
            |storage| format!("storage `{}`", storage.name),
        );
        let hint = format!(
            "make the `s3` block of {storage} of cluster `{source}` the only field of `pitr.backupSource`"
        );
        self.warn(ids::RESTORE_TARGET_MISSED, message, hint);
        true
    }

    fn find_backup_origin<'b>(&self, clusters: &'b [KnownCluster]) -> Option<BackupOrigin<'b>>
    where
        'a: 'b,
    {
        let Some(backup_name) = self.restore.text("/backupName") else {
            let endpoint = self
                .restore
                .text("/backupSource/s3/endpointUrl")
                .map(canonical_endpoint);
            let destination = self.restore.text("/backupSource/destination")?;
            return find_writer(destination, endpoint.as_deref(), clusters);
        };

        let neighbours = || clusters.iter().filter(|cluster| cluster.is_neighbour);
        let recorded = self
            .restore
            .backup(self.live)
            .map(|backup| backup.cluster)
            .or_else(|| self.restore.declared_backups.get(backup_name).cloned());
        let is_origin = |cluster: &&KnownCluster| match &recorded {
            Some(name) => cluster.name == *name,
            // The operator names a scheduled Backup `cron-CLUSTER-…`.
            None => backup_name
                .trim_start_matches("cron-")
                .starts_with(&format!("{}-", cluster.name)),
        };
        let name = &neighbours()
            .filter(is_origin)
            .max_by_key(|cluster| cluster.name.len())?
            .name;
        Some(BackupOrigin {
            name,
            candidates: neighbours()
                .filter(|cluster| cluster.name == *name)
                .collect(),
            is_assumed: recorded.is_none(),
        })
    }

    /// Returns the Restore's own cluster, which Git need not have, and those in Git.
    fn list_clusters(&self) -> Vec<KnownCluster> {
        let name = self.restore.text("/pxcCluster");
        let spec = self.restore.cluster(self.live).and_then(backup_spec);
        let own = name.zip(spec).map(|(name, backup)| KnownCluster {
            name: name.to_owned(),
            display_name: name.to_owned(),
            is_neighbour: true,
            backup,
        });
        let in_git = self.restore.known_clusters.iter().cloned();
        in_git.chain(own).collect()
    }
}

/// Returns the cluster that wrote the backup at `destination`. A destination ends with the name of
/// its cluster and a time. Its server and folder tell clusters of the same name apart.
fn find_writer<'a>(
    destination: &'a str,
    endpoint: Option<&str>,
    clusters: &'a [KnownCluster],
) -> Option<BackupOrigin<'a>> {
    let folder = destination.trim_end_matches('/').rsplit('/').next()?;
    let name = Some(cluster_in_name(folder)).filter(|name| *name != folder)?;
    let destination = BackupDestination::parse(destination)?;

    let (owners, namesakes): (Vec<_>, Vec<_>) = clusters
        .iter()
        .filter(|cluster| cluster.name == name)
        .partition(|cluster| cluster.has_storage_for(&destination, endpoint));
    Some(BackupOrigin {
        name,
        candidates: if owners.is_empty() { namesakes } else { owners },
        is_assumed: false,
    })
}
