//! The live Backups of the clusters in a recovery. API servers are contacted only when a stage
//! needs them.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::Context as _;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::observed::{BackupObject, ClusterState, Meta};
use leeward_core::model::version::VersionRules;
use leeward_core::plan::{PlanSubject, has_storages_of_git};
use leeward_core::suggestion::{Flag, Hint, placeholder};

use crate::state::Declared;
use crate::state::sites::{LiveCluster, Observation, Observations, Unobserved, access_for};
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::base::instances::find_multiple_instances;
use crate::workflow::recovery::request::SavedVerdict;

/// The result of looking for the Backups of one cluster.
pub(crate) enum BackupLookup<'a> {
    /// Neither a flag nor `leeward.yaml` selects an API server.
    NotRequested,
    /// The Backups are not known, for a reason that does not end the run.
    Unknown(Failure),
    Found(&'a [BackupObject]),
}

pub(crate) struct LiveBackups<'a> {
    state: &'a PlanContext<'a>,
    /// The clusters for which an API server is selected.
    requested: BTreeSet<ClusterId>,
    observations: OnceCell<Arc<Observations>>,
}

impl<'a> LiveBackups<'a> {
    pub(crate) fn new(state: &'a PlanContext<'a>, ids: &BTreeSet<ClusterId>) -> Self {
        let mut requested = ids.clone();
        requested.retain(|id| state.may_observe(id));

        let is_observed = |id| state.observations.clusters.contains_key(id);
        if !requested.is_empty() && requested.iter().all(is_observed) {
            return Self::from_observations(state, &requested, Arc::clone(&state.observations));
        }
        Self {
            state,
            requested,
            observations: OnceCell::new(),
        }
    }

    /// Uses the results of an earlier read. A cluster that they lack is not read.
    pub(crate) fn from_observations(
        state: &'a PlanContext<'a>,
        ids: &BTreeSet<ClusterId>,
        observations: Arc<Observations>,
    ) -> Self {
        Self {
            state,
            requested: ids.clone(),
            observations: OnceCell::from(observations),
        }
    }

    /// Returns the Backups that are known to belong to a cluster.
    ///
    /// # Errors
    /// Fails if the API server that the flags select cannot be read.
    pub(crate) fn find(&self, id: &ClusterId) -> anyhow::Result<BackupLookup<'_>> {
        match self
            .observation(id)?
            .map(|observation| &observation.backups)
        {
            None => Ok(BackupLookup::NotRequested),
            Some(Ok(backups)) => Ok(BackupLookup::Found(backups)),
            Some(Err(reason)) => self.handle_unobserved(id, reason),
        }
    }

    /// Returns the observations, or `None` if no site has been read yet.
    pub(super) fn observations(&self) -> Option<&Observations> {
        self.observations.get().map(Arc::as_ref)
    }

    /// Returns the live cluster object, if it was read.
    pub(crate) fn find_cluster(&self, id: &ClusterId) -> anyhow::Result<Option<&ClusterState>> {
        let observation = self.observation(id)?;
        Ok(observation.and_then(|observation| observation.state.as_ref().ok()))
    }

    /// Returns a cluster as its API server shows it, or `None` if nothing of it was read.
    pub(crate) fn cluster(
        &self,
        declared: &Cluster,
        rules: VersionRules,
    ) -> anyhow::Result<Option<LiveCluster>> {
        let id = &declared.id;
        let observation = self.observation(id)?;
        let Some(observation) =
            observation.filter(|found| found.state.is_ok() || found.backups.is_ok())
        else {
            return Ok(None);
        };

        let access = access_for(&self.state.config, id, &self.state.access());
        let declared = Declared::Planned(declared, rules);
        let workspace = self.state.workspace;
        Ok(Some(workspace.observed_cluster(
            id,
            declared,
            access,
            observation,
        )))
    }

    /// Records in each subject the flags that select its API server. Another site can have objects
    /// with the same names, so a suggested command never relies on the current context. If this run
    /// uses the current context, the flags name that context explicitly.
    pub(crate) fn name_sites(&self, subjects: &mut [PlanSubject]) {
        let flags = self.state.access();
        let named = OnceCell::new();
        for subject in subjects {
            let id = &subject.current.id;
            let mut access = access_for(&self.state.config, id, &flags);
            if access.context.is_none() && self.requested.contains(id) {
                access.clone_from(named.get_or_init(|| flags.with_named_context()));
            }
            subject.access_flags = access.to_flags();
        }
    }

    /// Returns the metadata of the live clusters that this run has read so far.
    pub(crate) fn list_metadata(&self) -> BTreeMap<ClusterId, Meta> {
        let clusters = self
            .observations()
            .into_iter()
            .flat_map(|all| &all.clusters);
        clusters
            .filter_map(|(id, found)| Some((id.clone(), found.state.as_ref().ok()?.meta.clone())))
            .collect()
    }

    /// Records in each subject (the planner's input for one cluster) the Backups on each
    /// storage. Only a failback and a cleanup need that, because they give up a storage.
    pub(crate) fn count_by_storage(
        &self,
        subjects: &mut [PlanSubject],
        stage: Stage,
    ) -> anyhow::Result<()> {
        for subject in subjects {
            let lookup = match stage {
                Stage::Protect | Stage::Resume => BackupLookup::NotRequested,
                Stage::Failback => self.find(&subject.current.id)?,
                Stage::Cleanup => self.find_complete_list(&subject.current)?,
            };

            match lookup {
                BackupLookup::NotRequested => {}
                BackupLookup::Unknown(failure) => subject.backup_count_error = Some(failure),
                BackupLookup::Found(backups) => record_backups(subject, backups),
            }
        }

        Ok(())
    }

    /// Like [`Self::find`], but makes sure that no Backup is missed, as a cleanup removes storages
    /// that have none. The wrong API server would also return an empty list, so the live cluster
    /// has to exist and match Git.
    fn find_complete_list(&self, cluster: &Cluster) -> anyhow::Result<BackupLookup<'_>> {
        let id = &cluster.id;
        let root = self.state.root(&id.root)?;
        let installations = self.state.inventory.installations(&id.root);
        if !find_multiple_instances(cluster, &root.root, &root.built, installations).is_empty() {
            let message = format!(
                "`{}` is deployed several times, and leeward can read only one of these clusters",
                id.root
            );
            let hint = "remove the storages, or their overlay, by hand once no Backup on any site names them";
            return Ok(BackupLookup::Unknown(refused(message).hint(hint)));
        }

        match self.observation(id)?.map(|observation| &observation.state) {
            Some(Err(reason)) => self.handle_unobserved(id, reason),
            Some(Ok(live)) if !is_in_sync(cluster, &live.backup()?) => {
                let message = format!(
                    "the live `{}` does not back up where Git says",
                    id.namespaced_name()
                );
                Ok(BackupLookup::Unknown(refused(message).hint(
                    "check the context, and that the controller has applied the base",
                )))
            }
            _ => self.find(id),
        }
    }

    /// Returns [`BackupLookup::Unknown`] for a cluster that could not be read.
    ///
    /// # Errors
    /// Fails instead if a request failed on the API server that the flags select.
    fn handle_unobserved(
        &self,
        id: &ClusterId,
        reason: &Unobserved,
    ) -> anyhow::Result<BackupLookup<'_>> {
        let mut failure = reason.failure.clone();
        if !reason.is_fatal {
            return Ok(BackupLookup::Unknown(failure));
        }

        let request = self.state.request;
        failure.hint = failure.hint.or_else(|| {
            if request.incident.action == Some(Action::Repair)
                && request.incident.stage == Stage::Protect
            {
                return Some("leave out --context and --kubeconfig".into());
            }
            offline_hint(request.incident.stage, &request.verdicts)
        });
        Err(failure).with_context(|| {
            format!(
                "failed to look for a backup of `{}`",
                self.state.display_name(id)
            )
        })
    }

    /// Returns the live state of a cluster, or `None` if no API server is selected for it. The
    /// first call reads all clusters.
    pub(super) fn observation(&self, id: &ClusterId) -> anyhow::Result<Option<&Observation>> {
        if !self.requested.contains(id) {
            return Ok(None);
        }
        if let Some(observations) = self.observations.get() {
            return Ok(observations.clusters.get(id));
        }

        let observations = self.state.observe(&self.requested, &self.state.access())?;

        Ok(self
            .observations
            .get_or_init(|| Arc::new(observations))
            .clusters
            .get(id))
    }
}

/// Returns whether the `live` settings write to the storages of `cluster`.
fn is_in_sync(cluster: &Cluster, live: &BackupSpec) -> bool {
    has_storages_of_git(live, &cluster.backup_on_site(live))
}

/// Returns the advice for running a stage without the API server that the flags select. A verdict
/// is a saved report of `leeward verify`.
fn offline_hint(stage: Stage, verdicts: &[SavedVerdict]) -> Option<Hint> {
    match stage {
        // A verdict cannot replace the list of all Backups.
        Stage::Cleanup => None,
        _ if !verdicts.is_empty() => Some("leave out --context and --kubeconfig".into()),
        // Even with a verdict, a failback counts the Backups if the flags select an API server.
        Stage::Failback => Some("replace --context and --kubeconfig with --verdict FILE".into()),
        Stage::Protect | Stage::Resume => Some(Hint::flag(Flag::VERDICT, placeholder("FILE"))),
    }
}

/// Records the Backups, and those that are being deleted from a failed storage.
fn record_backups(subject: &mut PlanSubject, backups: &[BackupObject]) {
    let failed_storages = subject
        .incident_in_base
        .as_ref()
        .map_or_default(|incident| incident.affected.storages.as_slice());

    for backup in backups {
        if backup.meta.deletion_requested_at.is_some() && failed_storages.contains(&backup.storage)
        {
            subject.terminating_backups.push(backup.meta.name.clone());
        }
    }

    subject.live_backups = Some(backups.to_vec());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_offline_hint_of_a_failback_drops_the_flags_for_the_api_server() {
        let hint = |stage| offline_hint(stage, &[]).map(|hint| hint.to_string());

        assert_eq!(hint(Stage::Resume).as_deref(), Some("--verdict FILE"));
        assert_eq!(
            hint(Stage::Failback).as_deref(),
            Some("replace --context and --kubeconfig with --verdict FILE")
        );
        assert_eq!(hint(Stage::Cleanup), None);
    }
}
