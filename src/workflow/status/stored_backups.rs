//! Checks the newest backups of each incident's cluster in their buckets, if the request has keys.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::s3::S3Credentials;
use leeward_adapters::threads::parallel;
use leeward_core::failure::{Failure, refused};
use leeward_core::integrity::{CheckedBackups, Expirations};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::Incident;
use leeward_core::next_step::Keys;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use crate::state::credentials_file::{CredentialsFile, find_key_file};
use crate::state::sites::LiveCluster;
use crate::state::{Sites, files};
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};

/// The time limit for a response. It is short, because a storage that hangs is normal during an
/// incident.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
const PARALLEL_CLUSTERS: usize = 8;

/// The sources of access keys that the user has allowed.
#[derive(Debug, Clone, Default)]
pub(crate) struct KeyOptions {
    pub(crate) reads_secrets: bool,
    /// The values of `--credentials`. A file that names no storage is for the storages that the
    /// incident has moved backups to.
    pub(crate) credentials: Vec<CredentialsFile>,
    pub(crate) ca_file: Option<PathBuf>,
}

impl KeyOptions {
    pub(crate) fn has_keys(&self) -> bool {
        self.reads_secrets || !self.credentials.is_empty()
    }

    pub(super) fn for_current_storages(&self, incident: &Incident) -> Keys<'_> {
        Keys {
            reads_secrets: self.reads_secrets,
            credentials: find_key_file(&self.credentials, &incident.destination_storages()),
            ca_file: self.ca_file.as_deref(),
        }
    }

    pub(super) fn for_original_storages(&self, incident: &Incident) -> Keys<'_> {
        // Use only the files that name a storage. Any other file has the keys of the incident's
        // destination, which is another server.
        let files = self.credentials.iter();
        let named = files.filter(|file| file.storage.is_some());
        Keys {
            credentials: find_key_file(named, &incident.affected.storages),
            ..self.for_current_storages(incident)
        }
    }
}

/// A cluster that was read and identified on its API server.
pub(super) struct ClusterToCheck<'a> {
    pub(super) id: &'a ClusterId,
    pub(super) live: LiveCluster,
    /// Its incidents, oldest first.
    pub(super) incidents: Vec<&'a Incident>,
}

/// The results from the buckets of one cluster.
#[derive(Default)]
pub(super) struct BucketResults {
    pub(super) backups: CheckedBackups,
    pub(super) expirations: Expirations,
}

/// Checks the clusters in parallel, each within the time limit of its API server.
///
/// # Errors
/// Fails if a file with keys or a CA cannot be read, or if it is unclear which server a key is for.
pub(super) fn check_clusters(
    sites: &Sites,
    clusters: &[ClusterToCheck<'_>],
    options: &KeyOptions,
    now: Timestamp,
) -> anyhow::Result<BTreeMap<ClusterId, BucketResults>> {
    let secret_keys = StorageKeys::new(options.reads_secrets, RESPONSE_TIMEOUT)
        .with_files(None, options.ca_file.as_deref())?;
    if options
        .credentials
        .iter()
        .any(|file| file.storage.is_none())
    {
        ensure_one_destination(clusters)?;
    }
    let mut file_keys = Vec::new();
    for file in &options.credentials {
        file_keys.push((file.storage.as_deref(), files::read_keys(&file.path)?));
    }

    let results = parallel::map_on_threads(PARALLEL_CLUSTERS, clusters, |cluster| {
        let keys = secret_keys
            .clone()
            .with_storage_keys(cluster.assign_keys(&file_keys));
        Ok((cluster.id.clone(), cluster.check(sites, keys, now)?))
    });
    results.into_iter().collect()
}

/// Refuses to send the keys of one file to several servers.
fn ensure_one_destination(clusters: &[ClusterToCheck<'_>]) -> Result<(), Failure> {
    let mut endpoints = BTreeSet::new();
    for cluster in clusters {
        let names = cluster.destination_storages();
        let storages = names
            .iter()
            .filter_map(|name| cluster.live.spec.storages.get(name));
        endpoints.extend(
            storages
                .filter(|storage| !storage.is_volume())
                .map(Storage::endpoint),
        );
    }
    if endpoints.len() <= 1 {
        return Ok(());
    }

    let message = format!(
        "cannot tell which server the given keys belong to: `{}`",
        Vec::from_iter(endpoints).join("`, `")
    );
    // A hint that named one of the clusters could send the keys to the wrong server.
    Err(refused(message).hint(Hint::flag(Flag::CLUSTER, placeholder("CLUSTER"))))
}

impl ClusterToCheck<'_> {
    /// Returns the storages that the latest incident has moved backups to.
    fn destination_storages(&self) -> Vec<String> {
        let latest = self.incidents.last();
        latest.map_or_else(Vec::new, |incident| incident.destination_storages())
    }

    fn check(
        &self,
        sites: &Sites,
        keys: StorageKeys,
        now: Timestamp,
    ) -> anyhow::Result<BucketResults> {
        let deadline = Instant::now() + self.live.access.time_limit;
        let client = sites.connect(&self.live.access)?;
        let binlog_storages: Vec<&str> = (self.incidents.iter())
            .flat_map(|incident| {
                [
                    incident.pitr.original_storage.as_str(),
                    incident.destination.binlog_storage.as_str(),
                ]
            })
            .collect();

        let storages = self.live.storages(&client);
        let mut checker = BackupChecker::new(keys, CheckOptions::quick(now)).until(deadline);
        let backups = checker.check_newest(storages, &self.live.backups, &binlog_storages);

        let replays = backups
            .iter()
            .filter_map(|(_, result)| result.longest_replay());
        let replayed_storages = replays.map(|(binlogs, _)| binlogs.storage.as_str());
        let expirations = checker.read_expirations(storages, &self.live.backups, replayed_storages);
        Ok(BucketResults {
            backups,
            expirations,
        })
    }

    /// Gives each storage the keys of the file that names it. Otherwise it gets those of a storage
    /// with the same server and Secret.
    fn assign_keys(
        &self,
        file_keys: &[(Option<&str>, S3Credentials)],
    ) -> Vec<(&Storage, S3Credentials)> {
        let current = self.destination_storages();
        let shares_keys = |storage: &Storage, other: &str| {
            self.live.spec.storages.get(other).is_some_and(|other| {
                other.endpoint() == storage.endpoint()
                    && other.credentials_secret() == storage.credentials_secret()
            })
        };

        let keys_of = |storage: &Storage| {
            let own = (file_keys.iter()).find(|(name, _)| *name == Some(storage.name.as_str()));
            let shared = file_keys.iter().find(|(name, _)| match name {
                Some(name) => shares_keys(storage, name),
                None => current.iter().any(|name| shares_keys(storage, name)),
            });
            own.or(shared).map(|(_, keys)| keys.clone())
        };
        (self.live.spec.storages.values())
            .filter_map(|storage| Some((storage, keys_of(storage)?)))
            .collect()
    }
}
