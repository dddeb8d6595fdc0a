//! Reads what a finished plan needs from each site: the Secrets of its storages, running Backups
//! and Restores, the destination and its binlog folder.
//!
//! A read that fails is recorded as not checked, and does not end the run.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{KubeClient, ListRequest, ListResult, ReadDetail, ReadRequest};
use leeward_adapters::s3::S3Credentials;
use leeward_core::failure::Failure;
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::incident::Stage;
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::{Object, ObjectId, PXC_GROUP, RESTORE_KIND};
use leeward_core::model::observed::BackupObject;
use leeward_core::plan::{
    ClusterPlan, Plan, RequiredSecret, SecretContent, SecretState, SiteFacts,
};
use leeward_core::render::proof::produced_secrets;
use leeward_core::verify::warn_stopped_controller;
use serde_json::Value;

use super::destination::{DestinationEvidence, test_destinations};
use super::live_backups::LiveBackups;
use crate::state::sites::{ClusterStorages, Observation, access_for};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::shared::integrity::StorageKeys;

/// The clusters of one API server, each with its live state.
type SiteClusters<'a> = Vec<(&'a mut ClusterPlan, &'a Observation)>;

/// Adds the results of the checks to the findings of `plan`. Returns the time of the last
/// successful backup of each cluster for which it is known.
pub(crate) fn check_sites(
    state: &PlanContext,
    live: &LiveBackups,
    plan: &mut Plan,
    evidence: DestinationEvidence,
    now: Timestamp,
) -> anyhow::Result<BTreeMap<ClusterId, Timestamp>> {
    // A cleanup sends nothing to a new place.
    if plan.is_refused() || plan.stage == Stage::Cleanup {
        return Ok(BTreeMap::new());
    }

    // Probe the destinations first. A probe records a server that hangs, so that the later reads do
    // not wait for it again.
    let results = test_destinations(state, live, plan, evidence, now)?;

    let mut reader = SiteReader::new(state, plan, now);
    if evidence == DestinationEvidence::Rehearsal {
        reader.keys = None;
    }

    let mut by_context: BTreeMap<Option<String>, SiteClusters> = BTreeMap::new();
    let mut without_site = Vec::new();
    // An unusable kubeconfig or context fails the same way for every cluster.
    let mut access_error = None;
    for cluster in &mut plan.clusters {
        let observation = match &access_error {
            Some(failure) => Err(Failure::clone(failure)),
            None => live
                .observation(&cluster.cluster.id)
                .map_err(|error| access_error.insert(to_failure(&error)).clone()),
        };

        match observation {
            Ok(None) => {}
            Ok(Some(observation)) => match &observation.state {
                Ok(live_cluster) => {
                    if let Some(current) = state.cluster(&cluster.cluster.id) {
                        cluster.check_prediction(current, live_cluster);
                    }

                    let access = access_for(&state.config, &cluster.cluster.id, &state.access());
                    let clusters = by_context.entry(access.context).or_default();
                    clusters.push((cluster, observation));
                    continue;
                }
                Err(reason) => {
                    cluster.note_failed_read("the cluster", &reason.failure.message);
                }
            },
            Err(failure) => cluster.report_unusable_access(failure),
        }
        without_site.push(cluster);
    }

    let mut last_backups = BTreeMap::new();
    for mut clusters in by_context.into_values() {
        let access = access_for(&state.config, &clusters[0].0.cluster.id, &state.access());
        let mut client = state.workspace.sites().connect(&access)?;
        reader.check_objects(&client, access.context.as_deref(), &mut clusters)?;

        for (cluster, observation) in clusters {
            // Reading a bucket can outlast the API server's time limit.
            client.restart_time_limit();
            let found = live.cluster(&cluster.cluster, cluster.rules)?;
            let storages = found.as_ref().map(|found| found.storages(&client));
            let backups = observation.backups.as_deref().unwrap_or_default();
            reader.check_binlog_folder(storages, backups, cluster);

            let time = cluster.last_backup_at(backups);
            last_backups.extend(time.map(|time| (cluster.cluster.id.clone(), time)));
        }
    }
    for cluster in without_site {
        reader.check_binlog_folder(None, &[], cluster);
    }

    for (cluster, result) in plan.clusters.iter_mut().zip(results) {
        cluster.add_probe_findings(result.as_slice());
    }
    for cluster in &mut plan.clusters {
        cluster.findings.sort_by_key(|finding| finding.level);
    }
    Ok(last_backups)
}

struct SiteReader<'a> {
    state: &'a PlanContext<'a>,
    stage: Stage,
    /// `None` if no storage may be read.
    keys: Option<Result<StorageKeys, RequestError>>,
    /// The endpoints that did not answer, so that each is waited for only once.
    outages: BTreeMap<String, RequestError>,
    now: Timestamp,
}

impl<'a> SiteReader<'a> {
    fn new(state: &'a PlanContext<'a>, plan: &Plan, now: Timestamp) -> Self {
        let options = &state.request.keys;
        let storages: Vec<&Storage> = (plan.clusters.iter())
            .filter_map(ClusterPlan::binlog_storage_to_list)
            .collect();
        // The `--credentials` file holds the keys of one server, so use it only if all storages
        // have the same endpoint.
        let endpoints: BTreeSet<String> =
            storages.iter().map(|storage| storage.endpoint()).collect();
        let uses_key_file = options.credentials.is_some() && endpoints.len() == 1;

        let load_keys = || {
            StorageKeys::new(options.reads_secrets, state.request.build.timeout)
                .with_stalled_servers(state.probes.stalled.clone())
                .with_files(options.credentials.as_deref(), options.ca_file.as_deref())
                .map(|keys| keys.for_storages(storages.iter().copied().filter(|_| uses_key_file)))
                .map_err(|error| RequestError::new(ErrorReason::Rejected, format!("{error:#}")))
        };

        Self {
            state,
            stage: plan.stage,
            keys: (options.has_keys() && !storages.is_empty()).then(load_keys),
            outages: BTreeMap::new(),
            now,
        }
    }

    /// Reads the Secrets, Restores and dependent Flux objects of all `clusters` at once.
    fn check_objects(
        &self,
        client: &KubeClient,
        context: Option<&str>,
        clusters: &mut SiteClusters,
    ) -> anyhow::Result<()> {
        let mut details = BTreeMap::new();
        let mut namespaces = BTreeSet::new();
        for (cluster, observation) in clusters.iter() {
            for secret in self.required_secrets(cluster, observation) {
                let detail = details
                    .entry(secret_id(cluster, &secret))
                    .or_insert(ReadDetail::MetadataOnly);
                if self.reads_values(&secret) {
                    *detail = ReadDetail::Whole;
                }
            }
            for (id, _) in self.list_controllers(cluster) {
                details.insert(id, ReadDetail::Whole);
            }
            if cluster.needs_activity_check() {
                namespaces.insert(namespace(cluster).to_owned());
            }
        }

        let reads: Vec<ReadRequest> = details
            .into_iter()
            .map(|(id, detail)| ReadRequest { id, detail })
            .collect();
        let listings: Vec<ListRequest> = (namespaces.iter())
            .map(|name| ListRequest::in_namespace(PXC_GROUP, "v1", RESTORE_KIND, name))
            .collect();
        let (objects, restores) = client.read_and_list(&reads, &listings);
        let restores: BTreeMap<String, ListResult> = namespaces.into_iter().zip(restores).collect();

        for (cluster, observation) in clusters {
            let with_state = |secret: RequiredSecret| {
                let state = self.interpret_secret(&secret, &objects[&secret_id(cluster, &secret)]);
                (secret, state)
            };
            let secrets: Vec<_> = self
                .required_secrets(cluster, observation)
                .into_iter()
                .map(with_state)
                .collect();
            let has_missing_secret =
                (secrets.iter()).any(|(_, state)| *state == SecretState::Missing);

            let facts = SiteFacts {
                context,
                secrets,
                secrets_in_git: if has_missing_secret {
                    self.secrets_in_git(&cluster.cluster.id)?
                } else {
                    BTreeSet::new()
                },
                is_paused: (observation.state.as_ref()).is_ok_and(|live| live.is_paused),
                backups: (observation.backups.as_deref())
                    .map_err(|reason| reason.failure.message.as_str()),
                restores: match restores.get(namespace(cluster)) {
                    Some(list) => list.as_deref().map_err(|error| error.message.as_str()),
                    None => Err("they were not requested"),
                },
            };
            cluster.check_site(&facts);

            for (id, declared) in self.list_controllers(cluster) {
                match &objects[&id] {
                    ReadResult::Found(live) => {
                        if let Some(warning) = warn_stopped_controller(live, &declared, self.now) {
                            cluster.report_stopped_controller(warning);
                        }
                    }
                    ReadResult::Unread(error) => {
                        cluster.report_unread_controller(&format!("`{id}`"), &error.message);
                    }
                    // The object deploys the root to another site, or from a central controller.
                    ReadResult::Absent(_) => {}
                }
            }
        }

        Ok(())
    }

    fn required_secrets(
        &self,
        plan: &ClusterPlan,
        observation: &Observation,
    ) -> BTreeSet<RequiredSecret> {
        let state = observation.state.as_ref().ok();
        let live = state.and_then(|state| state.backup().ok());
        plan.required_secrets(self.stage, live.as_ref())
    }

    /// Returns the Flux and Argo CD objects that deploy a cluster, each with its manifest in Git.
    fn list_controllers(&self, plan: &ClusterPlan) -> Vec<(ObjectId, Value)> {
        let root = self.state.roots.get(&plan.cluster.id.root);
        let owners = root
            .into_iter()
            .flat_map(|built| built.root.owners())
            .map(|owner| (Object::new(owner.manifest.clone()).id, &owner.manifest));
        owners
            .chain(plan.cluster.backup_source.installer_manifest())
            .map(|(id, manifest)| (id, manifest.clone()))
            .collect()
    }

    fn reads_values(&self, secret: &RequiredSecret) -> bool {
        self.state.request.keys.reads_secrets && secret.content == SecretContent::S3Keys
    }

    fn interpret_secret(&self, secret: &RequiredSecret, result: &ReadResult) -> SecretState {
        match result {
            ReadResult::Found(object) if self.reads_values(secret) => {
                match S3Credentials::from_secret(object, secret.name.clone()) {
                    Ok(_) => SecretState::HasBothKeys,
                    Err(reason) => SecretState::Incomplete(reason),
                }
            }
            ReadResult::Found(_) => SecretState::Exists,
            ReadResult::Absent(_) => SecretState::Missing,
            ReadResult::Unread(error) => SecretState::Unread(error.message.clone()),
        }
    }

    fn secrets_in_git(&self, id: &ClusterId) -> anyhow::Result<BTreeSet<String>> {
        let built = &self.state.root(&id.root)?.built;
        let objects: Vec<&Object> = built.objects.iter().map(|built| &built.object).collect();
        Ok(produced_secrets(&objects, id.namespace.as_deref()))
    }

    /// Checks whether the folder that will receive the binlogs is empty, and adds the result to the
    /// plan of `cluster`. Without `storages`, only the keys from a file are used.
    fn check_binlog_folder(
        &mut self,
        storages: Option<ClusterStorages<'_>>,
        backups: &[BackupObject],
        cluster: &mut ClusterPlan,
    ) {
        let Some(storage) = cluster.binlog_storage_to_list() else {
            return;
        };
        // Skip a folder that is already in use: once the stage is merged, it has the cluster's own
        // binlogs.
        let is_in_use = (self.state.cluster(&cluster.cluster.id))
            .is_some_and(|current| current.backup.active_pitr_storage() == Some(&storage.name));
        let keys = match &self.keys {
            Some(Ok(keys)) if !is_in_use => keys,
            Some(Err(error)) => return cluster.check_binlog_folder(Err(error.clone())),
            _ => return,
        };
        let server = storage.qualified_endpoint(cluster.cluster.id.namespace.as_deref());
        if let Some(error) = self.outages.get(&server) {
            return cluster.check_binlog_folder(Err(error.clone()));
        }

        let (bucket_name, folder) = storage.binlog_folder();
        // An error needs no finding here: either there are no keys, or the check of the Secret has
        // already reported the problem.
        let Ok(bucket) = keys.open(storages, storage, &bucket_name, self.now) else {
            return;
        };

        // Do not count the cluster's own backups as content. If only the binlogs move, the backup
        // that tests their storage is in this folder.
        let bucket_url = format!("s3://{bucket_name}/");
        let own_backups: Vec<&str> = backups
            .iter()
            .filter(|backup| backup.storage == storage.name)
            .filter_map(|backup| backup.destination.strip_prefix(&bucket_url))
            .collect();
        let listing = bucket.has_children(&folder, &own_backups).map(usize::from);
        if let Err(error) = &listing
            && error.reason.is_outage()
        {
            self.outages.insert(server, error.clone());
        }
        cluster.check_binlog_folder(listing);
    }
}

/// A cluster that was found on an API server has a namespace.
fn namespace(cluster: &ClusterPlan) -> &str {
    cluster.cluster.id.namespace.as_deref().unwrap_or_default()
}

fn secret_id(cluster: &ClusterPlan, secret: &RequiredSecret) -> ObjectId {
    ObjectId::namespaced("", "v1", "Secret", namespace(cluster), &secret.name)
}
