//! Reads the location that a stage is about to send binlogs to, as the binlog collector would, and
//! the events that make its GTID cache stale.

use jiff::Timestamp;
use leeward_adapters::kubernetes::{ListRequest, ReadDetail, ReadRequest};
use leeward_adapters::s3::Bucket;
use leeward_core::model::backup::Storage;
use leeward_core::model::incident::Stage;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::object::{ObjectId, PXC_GROUP, RESTORE_KIND};
use leeward_core::model::observed::Meta;
use leeward_core::model::version::Quirk;
use leeward_core::plan::{
    BinlogCache, BinlogEvidence, CacheFile, ClusterHistory, FinishedRestore, LocationState,
    PlanSubject, cache_key,
};

use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::StorageKeys;

/// The size limit for reading the collector's GTID cache. A cache grows by about 70 bytes a minute,
/// and is never pruned.
const MAX_CACHE_BYTES: usize = 256 << 20;

pub(super) struct LocationReader<'a> {
    /// `None` without access to the cluster.
    pub(super) cluster: Option<ClusterStorages<'a>>,
    /// Only the keys from the storages' Secrets, which the collector uses too.
    pub(super) secret_keys: &'a StorageKeys,
    /// All keys that the user has allowed.
    pub(super) keys: &'a StorageKeys,
    pub(super) now: Timestamp,
}

impl LocationReader<'_> {
    /// Returns the subject's evidence, with the results of reading `storage`.
    pub(super) fn read(
        &self,
        stage: Stage,
        subject: &PlanSubject,
        storage: &Storage,
    ) -> BinlogEvidence {
        let location = self.read_location(storage);
        let cache = location.cache();

        // Without keys, a failback assumes that the original folder still has its cache.
        let may_have_cache = match &location {
            LocationState::Read { .. } => cache.is_some(),
            _ => stage == Stage::Failback,
        };
        let history = self
            .cluster
            .filter(|_| may_have_cache && subject.rules.has_quirk(Quirk::CachesGtidSets))
            .map(|cluster| read_history(cluster, &subject.current.id.name, cache));

        BinlogEvidence {
            cache_in_use: cache.and_then(|_| self.read_cache_in_use(subject)),
            history: history.unwrap_or_default(),
            location,
            ..subject.binlogs.clone()
        }
    }

    fn read_location(&self, storage: &Storage) -> LocationState {
        let used_own_secret = match self.secret_keys.credentials(self.cluster, storage) {
            Ok(_) => true,
            Err(error) => match error.reason {
                ErrorReason::Absent => return LocationState::SecretMissing,
                // Only an S3 Secret counts as incomplete. The Secret of an Azure storage has other
                // entries.
                ErrorReason::Rejected if storage.kind() == "s3" => {
                    return LocationState::SecretIncomplete(error.message);
                }
                _ => false,
            },
        };
        let keys = if used_own_secret {
            self.secret_keys
        } else {
            self.keys
        };

        let bucket = match self.open(keys, storage) {
            Ok(bucket) => bucket,
            Err(error) => return LocationState::Unread(error),
        };
        let read = |cache| LocationState::Read {
            cache,
            used_own_secret,
        };

        let key = cache_key(storage);
        match bucket.read(&key, MAX_CACHE_BYTES) {
            Ok(bytes) => read(CacheFile::parse(&bytes)),
            // Blame the key only if the server rejects the one that the collector would use. Any
            // other 403 may be due to this machine: its address, its clock or a proxy.
            Err(error) if error.reason == ErrorReason::Unauthorized && used_own_secret => {
                LocationState::KeyRefused(error.message)
            }
            // A listing tells a missing bucket from a missing object.
            Err(error) if error.reason == ErrorReason::Absent => match bucket.list(&key) {
                Ok(_) => read(CacheFile::Absent),
                Err(error) if error.reason == ErrorReason::Absent => LocationState::BucketMissing,
                Err(error) => LocationState::Unread(error),
            },
            Err(error) => LocationState::Unread(error),
        }
    }

    fn read_cache_in_use(&self, subject: &PlanSubject) -> Option<BinlogCache> {
        let spec = &subject.current.backup;
        let storage = spec.storages.get(spec.active_pitr_storage()?)?;
        let bucket = self.open(self.keys, storage).ok()?;

        match CacheFile::parse(&bucket.read(&cache_key(storage), MAX_CACHE_BYTES).ok()?) {
            CacheFile::Present(cache) => Some(cache),
            CacheFile::Absent | CacheFile::Invalid => None,
        }
    }

    fn open(&self, keys: &StorageKeys, storage: &Storage) -> Result<Bucket, RequestError> {
        let (bucket_name, _) = storage.binlog_folder();
        keys.open(self.cluster, storage, &bucket_name, self.now)
    }
}

/// Reads the cluster's Restores, and the volume claims of the nodes in `cache`. Objects that cannot
/// be read are left out: the absence of an event never counts as evidence.
fn read_history(
    cluster: ClusterStorages<'_>,
    cluster_name: &str,
    cache: Option<&BinlogCache>,
) -> ClusterHistory {
    let namespace = cluster.namespace;
    let claims: Vec<ReadRequest> = cache
        .into_iter()
        .flat_map(BinlogCache::claim_names)
        .map(|name| ReadRequest {
            id: ObjectId::namespaced("", "v1", "PersistentVolumeClaim", namespace, &name),
            detail: ReadDetail::MetadataOnly,
        })
        .collect();
    let restores = ListRequest::in_namespace(PXC_GROUP, "v1", RESTORE_KIND, namespace);

    let (claims, restores) = cluster.client.read_and_list(&claims, &[restores]);
    ClusterHistory {
        restores: restores
            .iter()
            .flatten()
            .flatten()
            .filter_map(|object| FinishedRestore::from_value(object, cluster_name))
            .collect(),
        claims: claims
            .values()
            .filter_map(|result| {
                let meta = Meta::from_object(result.found()?);
                Some((meta.name, meta.created_at?))
            })
            .collect(),
    }
}
