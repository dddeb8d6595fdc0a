//! Reads a cluster and its bucket with the drill's key, to plan a restore or to explain its failure.

use std::time::{Duration, Instant};

use leeward_adapters::errors::to_failure;
use leeward_core::drill::{
    BackupAfterFailure, DeclaredSource, DrillObjects, DrillPlan, DrillSource, diagnose_restore,
};
use leeward_core::failure::Failure;
use leeward_core::integrity::CheckedBackup;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::drill::DrillFailure;
use leeward_core::model::observed::{BackupObject, ClusterState};
use serde_json::Value;

use super::namespace::{DrillNamespace, request_failure};
use super::scope::Scope;
use crate::state::deployment::{read_clusters, select_one_cluster};
use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::{BackupChecker, CheckOptions, StorageKeys};
use crate::workflow::shared::probes::list_storage_classes;

/// The time for reading one backup and its binlogs.
const VERIFICATION_LIMIT: Duration = Duration::from_mins(15);

/// The reason why a step was not taken.
pub(super) enum StepError {
    /// The drill ends with this result.
    Drill(DrillFailure),
    /// This run ends, and the next one tries again.
    Run(Failure),
}

impl From<DrillFailure> for StepError {
    fn from(failure: DrillFailure) -> Self {
        Self::Drill(failure)
    }
}

impl From<Failure> for StepError {
    fn from(failure: Failure) -> Self {
        Self::Run(failure)
    }
}

/// The cluster whose backup a drill restores.
pub(super) struct DrilledCluster<'a> {
    pub(super) scope: &'a Scope<'a>,
    pub(super) id: &'a ClusterId,
    pub(super) objects: &'a DrillObjects,
    /// `NAMESPACE/NAME`.
    pub(super) name: &'a str,
}

impl DrilledCluster<'_> {
    pub(super) fn plan(&self, namespace: &mut DrillNamespace<'_>) -> Result<DrillPlan, StepError> {
        let (state, backups) = self.observe()?;
        let source = self.select(&state, &backups)?;

        let mut missing_secrets = Vec::new();
        for name in source.secrets() {
            if !namespace.has_secret(name)? {
                missing_secrets.push(name.to_owned());
            }
        }
        let classes = list_storage_classes(namespace.client()).map_err(request_failure)?;
        source.check_site(&missing_secrets, &classes, self.scope.settings)?;

        let mut checker = self.new_checker();
        let evidence = checker.collect_evidence(self.storages(namespace, &source), &source.backup);
        let plan = DrillPlan::new(source, &evidence)?;

        // Test `HeadBucket` only after the listings. The response to a HEAD request has no body, so
        // only a listing can explain an error.
        let storages = self.storages(namespace, &plan.source);
        plan.check_buckets(|storage, name| {
            let bucket = checker.open(storages, storage, name);
            bucket.is_ok_and(|bucket| bucket.denies_head())
        })?;
        Ok(plan)
    }

    /// Returns the copy from which a step builds its manifests. A dry run prints them, so its copy
    /// lacks the values from Secrets.
    pub(super) fn copy_for_manifests(&self, copy: &Value) -> Result<Value, StepError> {
        if !self.scope.request.is_dry_run {
            return Ok(copy.clone());
        }

        let read_root = || {
            let root = self.scope.deployment.root_at(&self.id.root)?;
            let built = self.scope.deployment.build_as_applied(&root)?;
            let clusters = read_clusters(&root, &built)?;
            let cluster = select_one_cluster(&clusters, Some(&self.id.to_string()))?.clone();
            anyhow::Ok((root, built, cluster))
        };
        let (root, built, cluster) = read_root().map_err(|error| to_failure(&error))?;
        let mut objects = built.objects.iter().map(|built| &built.object);
        let manifest = objects.find(|object| {
            let namespace = object.id.namespace.as_deref();
            object.is_cluster()
                && object.id.name == self.id.name
                && namespace.is_none_or(|namespace| self.id.may_be_in(namespace))
        });

        let declared = DeclaredSource {
            cluster: &cluster,
            manifest: manifest.map(|object| &object.value),
            substitution: root.owners().find_map(|owner| owner.substitution.as_ref()),
        };
        let (live, _) = self.observe()?;
        Ok(declared.hide_in_copy(copy, &live, self.scope.settings)?)
    }

    /// Finds the cause of a failed restore. This never returns an error, because a read that keeps
    /// failing must not keep the restored copy from being deleted.
    pub(super) fn diagnose(
        &self,
        namespace: &mut DrillNamespace<'_>,
        backup: &str,
        symptom: DrillFailure,
    ) -> DrillFailure {
        let logs = namespace.read_failure_logs(self.objects);
        let state = self
            .check_again(namespace, backup)
            .unwrap_or(BackupAfterFailure::Unread);
        diagnose_restore(symptom, self.objects, &state, &logs)
    }

    fn check_again(
        &self,
        namespace: &mut DrillNamespace<'_>,
        name: &str,
    ) -> Result<BackupAfterFailure, StepError> {
        let (state, mut backups) = self.observe()?;
        backups.retain(|backup| backup.meta.name == name && backup.is_restorable());
        if backups.is_empty() {
            return Ok(BackupAfterFailure::Deleted);
        }

        let source = self.select(&state, &backups)?;
        let storages = self.storages(namespace, &source);
        let evidence = self
            .new_checker()
            .collect_evidence(storages, &source.backup);
        Ok(BackupAfterFailure::Checked(CheckedBackup {
            name: name.to_owned(),
            restorability: evidence.restorability,
        }))
    }

    /// Reads the cluster anew, because a run that waits can be hours old.
    fn observe(&self) -> Result<(ClusterState, Vec<BackupObject>), StepError> {
        let Scope {
            workspace,
            deployment,
            request,
            ..
        } = self.scope;
        let id = self.id;
        let mut observations = deployment
            .fleet()
            .and_then(|fleet| {
                workspace
                    .sites()
                    .observe(fleet, &[id.clone()].into(), &request.access)
            })
            .map_err(|error| to_failure(&error))?;
        let observation = observations
            .clusters
            .remove(id)
            .expect("each requested cluster has an entry");
        Ok((
            observation.state.map_err(|error| error.failure)?,
            observation.backups.map_err(|error| error.failure)?,
        ))
    }

    fn select(
        &self,
        state: &ClusterState,
        backups: &[BackupObject],
    ) -> Result<DrillSource, DrillFailure> {
        let declared = self.scope.deployment.operator_version(self.id);
        // A declared version below the live `crVersion` is outdated.
        let declared = declared.filter(|version| Some(*version) >= state.version());
        let operator = self.objects.operator_version().or(declared);
        DrillSource::select(state, backups, operator, self.scope.settings)
    }

    fn new_checker(&self) -> BackupChecker {
        // The key exists only for drills, so it does not depend on `readSecrets`.
        let keys = StorageKeys::new(true, self.scope.request.build.timeout);
        BackupChecker::new(keys, CheckOptions::quick(self.scope.clock.now()))
            .until(Instant::now() + VERIFICATION_LIMIT)
    }

    fn storages<'a>(
        &'a self,
        namespace: &'a mut DrillNamespace<'_>,
        source: &'a DrillSource,
    ) -> ClusterStorages<'a> {
        ClusterStorages::detached(
            namespace.client(),
            &self.scope.settings.namespace,
            &source.spec,
            source.versions,
        )
    }
}
