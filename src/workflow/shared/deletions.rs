//! Reads what the core needs to decide which Backups and binlogs of a cluster may be deleted.

use jiff::Timestamp;
use leeward_adapters::errors::to_failure;
use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ListRequest};
use leeward_adapters::threads::parallel;
use leeward_core::backups::{
    DeletionPlan, DeletionReview, IncidentFacts, LeftBinlogs, SiteRestores,
};
use leeward_core::failure::{Failure, external};
use leeward_core::integrity::{CheckedBackup, binlog_key_prefix};
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::object::{PXC_GROUP, PXC_KIND, RESTORE_KIND};
use leeward_core::model::observed::RestoreObject;

use super::integrity::BackupChecker;
use crate::state::sites::LiveCluster;
use crate::state::{Deployment, Sites};

/// A cluster, with a connection to its site.
pub(crate) struct DeletionReader<'a> {
    cluster: &'a LiveCluster,
    client: &'a KubeClient,
    incidents: IncidentFacts,
    restores: Result<Vec<RestoreObject>, RequestError>,
    foreign_restores: Vec<SiteRestores>,
    checker: BackupChecker,
    now: Timestamp,
}

/// The state of a folder to which an incident has sent binlogs.
pub(crate) enum BinlogFolder {
    Empty,
    Unread(RequestError),
    /// It has binlogs, with the reason to keep them if there is one.
    Filled(Option<String>),
}

impl<'a> DeletionReader<'a> {
    pub(crate) fn new(
        cluster: &'a LiveCluster,
        client: &'a KubeClient,
        incidents: IncidentFacts,
        checker: BackupChecker,
        now: Timestamp,
    ) -> Self {
        let restores = cluster.list_restores(client);
        Self {
            cluster,
            client,
            incidents,
            restores: restores.map(|list| list.iter().map(RestoreObject::from_value).collect()),
            foreign_restores: Vec::new(),
            checker,
            now,
        }
    }

    /// Reads the Restores of the site's other namespaces, and those of the sites with these `contexts`.
    /// The accounts of the scheduled jobs lack that right, so only `--delete-script` calls this.
    ///
    /// Returns the failures. The review then considers the Restores of the remaining sites.
    pub(crate) fn read_foreign_restores(
        &mut self,
        sites: &Sites,
        contexts: &[&str],
    ) -> Vec<Failure> {
        let own = read_site(self.client, None).map(|mut site| {
            let namespace = &self.cluster.namespace;
            site.restores
                .retain(|restore| restore.meta.namespace != *namespace);
            site
        });
        let access = &self.cluster.access;
        let others = parallel::map(contexts, |context| {
            let context = Some((*context).to_owned());
            let access = KubeOptions {
                context: context.clone(),
                ..access.clone()
            };
            let client = sites.connect(&access).map_err(|error| to_failure(&error))?;
            read_site(&client, context)
        });

        let mut failures = Vec::new();
        for result in [own].into_iter().chain(others) {
            match result {
                Ok(site) => self.foreign_restores.push(site),
                Err(failure) => failures.push(failure),
            }
        }
        failures
    }

    /// Returns the error if the Restores could not be listed. No Backup may be deleted in that
    /// case.
    pub(crate) fn restore_error(&self) -> Option<&RequestError> {
        self.restores.as_ref().err()
    }

    /// Decides which Backups may be deleted. Their buckets are read only if the result could allow
    /// another deletion. `given_up` has the values of `--delete-script`.
    ///
    /// # Errors
    /// Refuses a value of `given_up` that selects nothing.
    pub(crate) fn review_backups(
        &mut self,
        storages: &[String],
        given_up: &[String],
    ) -> anyhow::Result<DeletionPlan> {
        let review = self.review(storages, given_up);
        review.check_given_up()?;
        let plan = review.decide();
        if !plan.needs_checks() {
            return Ok(plan);
        }

        let cluster = self.cluster.storages(self.client);
        let checked = self.checker.check_all(cluster, &self.cluster.backups);
        let review = DeletionReview {
            checked: &checked,
            ..self.review(storages, given_up)
        };
        Ok(review.decide())
    }

    /// Decides which of the binlogs that incidents have left behind may be deleted, assuming that
    /// `plan` is carried out.
    ///
    /// # Errors
    /// Fails if the other clusters of the repository cannot be listed.
    pub(crate) fn review_binlogs(
        &mut self,
        storages: &[String],
        plan: &DeletionPlan,
        deployment: &Deployment,
        id: &ClusterId,
    ) -> anyhow::Result<Vec<(Storage, BinlogFolder)>> {
        let review = self.review(storages, &[]);
        let candidates: Vec<(Storage, Option<String>)> = review
            .binlog_storages()
            .map(|storage| (storage.clone(), review.hold_binlogs(storage, plan)))
            .collect();

        let mut folders = Vec::new();
        for (storage, hold) in candidates {
            let (bucket, folder) = storage.binlog_folder();
            let cluster = self.cluster.storages(self.client);
            let bucket = self.checker.open(cluster, &storage, &bucket);
            let state =
                match bucket.and_then(|found| found.has_objects(&binlog_key_prefix(&folder))) {
                    Err(error) => BinlogFolder::Unread(error),
                    Ok(false) => BinlogFolder::Empty,
                    Ok(true) if hold.is_some() => BinlogFolder::Filled(hold),
                    Ok(true) => {
                        let compared = self.compare_remaining(&storage, plan);
                        let binlogs = LeftBinlogs {
                            cluster: id,
                            storage: &storage,
                            left_storages: &self.incidents.left_storages,
                            backups: &compared,
                            clusters: &deployment.clusters()?.clusters,
                            has_unread_clusters: !deployment.unread_sources()?.is_empty(),
                        };
                        BinlogFolder::Filled(binlogs.find_hold())
                    }
                };
            folders.push((storage, state));
        }
        Ok(folders)
    }

    /// Compares each successful Backup that remains with the binlogs on `storage`.
    fn compare_remaining(&mut self, storage: &Storage, plan: &DeletionPlan) -> Vec<CheckedBackup> {
        let cluster = self.cluster.storages(self.client);
        self.cluster
            .backups
            .iter()
            .filter(|backup| backup.is_restorable() && !backup.is_on_volume())
            .filter(|backup| !plan.deletes(backup))
            .map(|backup| CheckedBackup {
                name: backup.meta.name.clone(),
                restorability: self.checker.check_with_former_binlogs(
                    cluster,
                    backup,
                    &[&storage.name],
                ),
            })
            .collect()
    }

    fn review<'b>(&'b self, storages: &'b [String], given_up: &'b [String]) -> DeletionReview<'b> {
        DeletionReview {
            namespace: &self.cluster.namespace,
            cluster: &self.cluster.name,
            backups: &self.cluster.backups,
            spec: &self.cluster.spec,
            is_stopped: self.cluster.state.is_stopped(),
            restores: self.restores.as_deref().ok(),
            foreign_restores: &self.foreign_restores,
            incidents: &self.incidents,
            checked: &[],
            storages,
            given_up,
            now: self.now,
        }
    }
}

/// Reads the Restores of all namespaces of a site, and the clusters whose storages they name.
fn read_site(client: &KubeClient, context: Option<String>) -> Result<SiteRestores, Failure> {
    let list = |kind| {
        client.list(&ListRequest {
            namespace: None,
            ..ListRequest::in_namespace(PXC_GROUP, "v1", kind, "")
        })
    };
    let restores = match list(RESTORE_KIND) {
        Ok(objects) => objects.iter().map(RestoreObject::from_value).collect(),
        // The site does not have the operator's CRDs.
        Err(error) if error.reason == ErrorReason::Absent => Vec::new(),
        Err(error) => {
            let message = format!("{}: {}", client.describe(), error.message);
            return Err(external(message).optional_hint(error.hint));
        }
    };

    let mut site = SiteRestores {
        context,
        restores,
        clusters: None,
    };
    if site.needs_clusters() {
        // Without the clusters, such a Restore keeps all binlogs from being deleted.
        site.clusters = list(PXC_KIND).ok();
    }
    Ok(site)
}
