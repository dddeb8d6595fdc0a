//! Reads the evidence for a Restore that a merge starts: its operator, the other Restores, and its
//! backup and binlogs in their buckets.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::kubernetes::{KubeClient, ListRequest};
use leeward_core::discovery::Root;
use leeward_core::integrity::{RestoreVersions, operator_image_version};
use leeward_core::model::backup::{BackupSpec, PitrSpec, Storage};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::live::{ErrorReason, LiveData, RequestError};
use leeward_core::model::object::{Object, ObjectId, PXC_GROUP, RESTORE_KIND};
use leeward_core::model::path::RepoPath;
use leeward_core::model::version::Version;
use leeward_core::preview::restore::{
    BackupLocation, BucketEvidence, DeclaredCluster, KnownCluster, PendingRestore, RestoreEvidence,
};
use leeward_core::suggestion::{Flag, Hint};
use leeward_core::version_check::Crds;

use super::source::LiveSource;
use super::{LiveOptions, SecretAccess};
use crate::state::sites::ClusterStorages;
use crate::state::{Deployment, ProbeCache};
use crate::workflow::shared::integrity::{
    BackupChecker, CheckOptions, StorageKeys, list_operator_pods,
};
use crate::workflow::shared::probes::{Prober, RunClock};

/// The time for the backup and the binlogs of one Restore.
const BUCKET_LIMIT: Duration = Duration::from_mins(10);

#[derive(Clone, Copy)]
pub(super) struct RestoreReader<'a> {
    pub(super) base: &'a Deployment,
    pub(super) head: &'a Deployment,
    /// Without the time, no request to a storage can be signed.
    pub(super) now: Option<Timestamp>,
}

impl RestoreReader<'_> {
    /// Adds the clusters in Git that the checks of a Restore need.
    pub(super) fn add_clusters(
        self,
        restore: &mut PendingRestore,
        root: &Root,
    ) -> anyhow::Result<()> {
        self.find_declared_cluster(restore, root)?;
        if !restore.has_pitr() {
            return Ok(());
        }

        let inventory = self.head.inventory_including(std::slice::from_ref(root))?;
        let clusters = self.head.clusters()?;
        for cluster in &clusters.clusters {
            let id = &cluster.id;
            restore.known_clusters.push(KnownCluster {
                name: id.name.clone(),
                display_name: clusters.display_name(id),
                is_neighbour: inventory.share_site(&root.path, &id.root)
                    && may_share_namespace(cluster, &restore.id),
                backup: cluster.backup.clone(),
            });
        }
        Ok(())
    }

    /// Looks for the cluster in the Helm releases and the other roots of the Restore's site.
    fn find_declared_cluster(
        self,
        restore: &mut PendingRestore,
        root: &Root,
    ) -> anyhow::Result<()> {
        let (None, Some(id)) = (&restore.declared_cluster, restore.cluster_id()) else {
            return Ok(());
        };
        let inventory = self.head.inventory_including(std::slice::from_ref(root))?;
        let (matching, others): (Vec<&Cluster>, Vec<&Cluster>) = self
            .head
            .clusters()?
            .clusters
            .iter()
            .filter(|cluster| inventory.share_site(&root.path, &cluster.id.root))
            .partition(|cluster| may_be(cluster, &id));

        match matching[..] {
            // A cluster that leeward cannot read may be the one that the Restore names.
            [] if !self.head.unread_sources()?.is_empty() || !inventory.unmanaged.is_empty() => {}
            [] => {
                restore.other_clusters = others
                    .iter()
                    .map(|cluster| format!("`{}`", cluster.id.namespaced_name()))
                    .collect();
            }
            [cluster] => {
                let root = self.head.root_at(&cluster.id.root)?;
                let built = self.head.build_as_applied(&root)?;
                let objects: Vec<&Object> =
                    built.objects.iter().map(|built| &built.object).collect();
                let earlier = self
                    .base
                    .clusters()?
                    .clusters
                    .iter()
                    .find(|earlier| earlier.id == cluster.id);
                restore.declared_cluster =
                    DeclaredCluster::from_cluster(cluster, &root, &objects, earlier);
            }
            // The root goes to several sites, so only the live cluster shows which one applies.
            _ => {}
        }
        Ok(())
    }

    pub(super) fn read(
        self,
        restore: &PendingRestore,
        root: &RepoPath,
        source: &LiveSource,
        options: &LiveOptions,
        live: &LiveData,
    ) -> RestoreEvidence {
        // The operator's version may remain unknown below. The checks then report it as not
        // checked.
        let root = restore
            .declared_cluster
            .as_ref()
            .map_or(root, |cluster| &cluster.root);
        let declared = self.head.declared_operator(root).unwrap_or_default();
        let requested = RestoreVersions::parse(options.operator_version.as_deref(), "").operator;
        let in_head = declared_version(self.head, restore, root);
        let in_base = declared_version(self.base, restore, root);
        let upgrade = in_head.filter(|_| in_head != in_base);
        let version = requested.or(in_head);
        let document = live.openapi_documents.get(&format!("{PXC_GROUP}/v1"));
        let mut evidence = RestoreEvidence {
            changes_versions: (in_base.is_some() && upgrade.is_some())
                || self.upgrades_cluster(restore, root),
            crds: document.map_or(declared.crds, Crds::from_openapi),
            now: self.now,
            ..RestoreEvidence::from_git(version)
        };
        let (LiveSource::Cluster(client), Some(namespace)) = (source, &restore.id.namespace) else {
            return evidence;
        };

        let running = list_operator_pods(client, namespace).and_then(|pods| {
            operator_image_version(&pods).ok_or_else(|| {
                RequestError::new(
                    ErrorReason::Undecided,
                    "its pods are missing or show no single version",
                )
            })
        });
        match running {
            Ok(running) => evidence.operator_version = upgrade.or(Some(running)),
            Err(error) => evidence.operator_error = Some(error),
        }
        evidence.restores = client.list(&ListRequest::in_namespace(
            PXC_GROUP,
            "v1",
            RESTORE_KIND,
            namespace,
        ));
        evidence.bucket = match (restore.locate(live), self.now) {
            (None, _) => Err(not_requested("that needs the live cluster and the Backup")),
            (Some(location), Some(now)) if options.secrets == SecretAccess::KeyedDigest => {
                let versions = restore.versions(live, evidence.operator_version);
                let storages = restore.storages_to_probe(live);
                read_bucket(client, namespace, &location, storages, versions, now)
            }
            (Some(_), _) => Err(not_requested("the storage was not read").hint(secrets_hint())),
        };
        evidence
    }

    fn upgrades_cluster(self, restore: &PendingRestore, root: &RepoPath) -> bool {
        let versions_in = |revision: &Deployment| {
            let id = restore.cluster_id()?;
            let mut clusters = revision.clusters().ok()?.clusters.iter();
            let cluster =
                clusters.find(|cluster| cluster.id.root == *root && may_be(cluster, &id))?;
            Some((
                cluster.cr_version.clone(),
                cluster.server.image.clone(),
                cluster.backup.value["image"].clone(),
            ))
        };
        versions_in(self.base)
            .zip(versions_in(self.head))
            .is_some_and(|(before, after)| before != after)
    }
}

fn may_be(cluster: &Cluster, id: &ObjectId) -> bool {
    cluster.id.name == id.name && may_share_namespace(cluster, id)
}

/// An object without a namespace in Git gets one when it is applied.
fn may_share_namespace(cluster: &Cluster, id: &ObjectId) -> bool {
    let namespaces = cluster.id.namespace.as_ref().zip(id.namespace.as_ref());
    namespaces.is_none_or(|(declared, wanted)| declared == wanted)
}

fn declared_version(
    revision: &Deployment,
    restore: &PendingRestore,
    root: &RepoPath,
) -> Option<Version> {
    let cluster = restore.cluster_id()?;
    let id = ClusterId {
        root: root.clone(),
        namespace: cluster.namespace,
        name: cluster.name,
    };
    revision.operator_version(&id)
}

fn read_bucket(
    client: &KubeClient,
    namespace: &str,
    location: &BackupLocation,
    storages_to_probe: Vec<Storage>,
    versions: RestoreVersions,
    now: Timestamp,
) -> Result<BucketEvidence, RequestError> {
    let storages = || location.binlogs.iter().chain([&location.storage]);
    if storages().any(|storage| storage.kind() == "s3" && !is_live(storage, location)) {
        return Err(not_requested(
            "leeward sends a key only to an endpoint where the live cluster uses it",
        ));
    }

    let spec = BackupSpec {
        value: serde_json::Value::Null,
        storages: location
            .binlogs
            .iter()
            .map(|storage| (storage.name.clone(), storage.clone()))
            .collect(),
        schedules: Vec::new(),
        pitr: PitrSpec::default(),
    };
    let cluster = ClusterStorages::detached(client, namespace, &spec, versions);
    // Give the Backup the connection settings that `is_live` has accepted above, so that the
    // checker cannot send the key anywhere else.
    let mut backup = location.backup.clone();
    backup.s3 = location.storage.value["s3"].clone();
    backup.verifies_tls = Some(location.storage.verifies_tls());

    let keys = StorageKeys::new(true, client.time_limit());
    let probes = Arc::new(ProbeCache::new(client.forwards()));
    let prober = Prober::new(keys.clone(), RunClock::start(now), probes);
    let mut checker =
        BackupChecker::new(keys, CheckOptions::quick(now)).until(Instant::now() + BUCKET_LIMIT);
    let binlog_storages: Vec<&str> = spec.storages.keys().map(String::as_str).collect();
    Ok(BucketEvidence {
        tls_probes: prober.probe_tls(cluster, storages_to_probe),
        restorability: checker.check_with_former_binlogs(cluster, &backup, &binlog_storages),
        format: checker.read_format(cluster, &backup),
    })
}

/// Returns whether a live storage has the same connection and Secret as `storage`. An unmerged
/// change must not direct a key to a server of its own choice.
fn is_live(storage: &Storage, location: &BackupLocation) -> bool {
    location.live_storages.iter().any(|live| {
        live.has_same_connection(storage)
            && live.credentials_secret() == storage.credentials_secret()
    })
}

fn not_requested(message: &str) -> RequestError {
    RequestError::new(ErrorReason::NotRequested, message)
}

fn secrets_hint() -> Hint {
    Hint::flag(Flag::SECRETS, "keyed-digest")
}
