//! Reads the live `PerconaXtraDBCluster` and the Backup objects of each incident. Read errors are
//! kept per cluster. A cluster on another API server is not an error, because one repository can
//! deploy to many.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::diagnose::clock::LiveBackupState;
use leeward_core::failure::Failure;
use leeward_core::fleet::Fleet;
use leeward_core::integrity::{CheckedBackups, Expirations, RestoreVersions};
use leeward_core::lifecycle::first_in_chain;
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{Action, Incident};
use leeward_core::model::observed::{BackupObject, BackupState, ClusterState};
use leeward_core::model::version::Version;
use leeward_core::next_step::status::StageEvidence;
use leeward_core::plan::failback_proof_storages;
use leeward_core::report::{LiveBackup, LiveStatus};
use leeward_core::suggestion::{Arguments, Flag, placeholder};
use leeward_core::verify::{self, ProofCriteria};

use super::StatusRequest;
use super::incident_clusters::IncidentClusters;
use super::stored_backups::{BucketResults, ClusterToCheck, KeyOptions, check_clusters};
use crate::state::config::config_or_warning;
use crate::state::incidents::{BackupBounds, IncidentRecord};
use crate::state::sites::{Observation, Observations, Unobserved, access_for};
use crate::state::{Declared, Workspace};

const MAX_LISTED_BACKUPS: usize = 3;

#[derive(Default)]
pub(super) struct LiveClusters {
    /// A description of the API servers that were contacted.
    pub(super) servers: Option<String>,
    /// Set if `leeward.yaml` is invalid.
    pub(super) config_warning: Option<Finding>,
    access: KubeOptions,
    fleet: Fleet,
    operators: BTreeMap<ClusterId, Version>,
    clusters: BTreeMap<ClusterId, Observation>,
    buckets: BTreeMap<ClusterId, BucketResults>,
}

impl LiveClusters {
    /// Reads the clusters, if the request names an API server.
    ///
    /// # Errors
    /// Fails if the kubeconfig is unusable.
    pub(super) fn read(
        workspace: &Workspace,
        records: &[IncidentRecord],
        roots: &IncidentClusters,
        request: &StatusRequest,
    ) -> anyhow::Result<Self> {
        let Some(access) = request.access.clone() else {
            return Ok(Self::default());
        };

        let base = workspace.base()?;
        let (config, config_warning) = config_or_warning(&base.tree()?);
        let fleet = base.fleet_with_config(config)?;

        let incidents = records.iter().filter_map(|record| record.incident.as_ref());
        let ids: BTreeSet<ClusterId> = incidents
            .map(|incident| roots.cluster_id(incident))
            .collect();
        let Observations { servers, clusters } =
            workspace.sites().observe(&fleet, &ids, &access)?;

        Ok(Self {
            servers: Some(servers.join(", ")),
            config_warning,
            access,
            fleet,
            operators: ids
                .iter()
                .filter_map(|id| Some((id.clone(), base.operator_version(id)?)))
                .collect(),
            clusters,
            buckets: BTreeMap::new(),
        })
    }

    /// Checks the newest backups of each cluster that could be read.
    ///
    /// # Errors
    /// Fails if a file with keys or a CA cannot be read.
    pub(super) fn check_backups(
        &mut self,
        workspace: &Workspace,
        records: &[IncidentRecord],
        roots: &IncidentClusters,
        keys: &KeyOptions,
        now: Timestamp,
    ) -> anyhow::Result<()> {
        let mut incidents: BTreeMap<ClusterId, Vec<&Incident>> = BTreeMap::new();
        for incident in records.iter().filter_map(|record| record.incident.as_ref()) {
            let id = roots.cluster_id(incident);
            incidents.entry(id).or_default().push(incident);
        }

        let clusters: Vec<ClusterToCheck<'_>> = (self.clusters.iter())
            .filter_map(|(id, observation)| {
                let access = access_for(self.fleet.config(), id, &self.access);
                let live = workspace.observed_cluster(id, Declared::Named(id), access, observation);
                live.unchecked.is_empty().then(|| ClusterToCheck {
                    id,
                    live,
                    incidents: incidents.remove(id).unwrap_or_default(),
                })
            })
            .collect();

        self.buckets = check_clusters(workspace.sites(), &clusters, keys, now)?;
        Ok(())
    }

    pub(super) fn restore_versions(&self, id: &ClusterId, state: &ClusterState) -> RestoreVersions {
        RestoreVersions {
            operator: self.operators.get(id).copied(),
            cr_version: state.version(),
        }
    }

    /// Returns the Backups of a cluster, if they were read.
    pub(super) fn backups(&self, id: &ClusterId) -> Option<&[BackupObject]> {
        self.clusters.get(id)?.backups.as_deref().ok()
    }

    pub(super) fn checked_backups(&self, id: &ClusterId) -> CheckedBackups {
        self.buckets
            .get(id)
            .map_or_default(|results| results.backups.clone())
    }

    pub(super) fn expirations(&self, id: &ClusterId) -> Option<&Expirations> {
        Some(&self.buckets.get(id)?.expirations)
    }

    /// Returns the first read error that should fail the command.
    pub(super) fn failure(&self) -> Option<Failure> {
        let mut errors = self.clusters.values().flat_map(read_errors);
        let failure = &errors.find(|error| error.is_fatal)?.failure;
        Some(Failure {
            message: format!("failed to read the cluster: {}", failure.message),
            ..failure.clone()
        })
    }

    /// Returns `--context` and `--kubeconfig` for a suggested command about an incident's cluster.
    /// A context from `leeward.yaml` replaces the given one, and a context that led to another site
    /// becomes a placeholder.
    pub(super) fn access_flags(&self, incident: &Incident, roots: &IncidentClusters) -> Arguments {
        let id = roots.cluster_id(incident);
        let is_other_site = self
            .clusters
            .get(&id)
            .into_iter()
            .flat_map(read_errors)
            .any(|error| error.is_other_site);
        let context = self.access.context.as_deref().map(|given| {
            if is_other_site {
                placeholder("NAME")
            } else {
                self.fleet.config().own_context(&id).unwrap_or(given).into()
            }
        });

        Arguments::new()
            .optional_flag(Flag::CONTEXT, context)
            .append(&self.requested_flags().without(&[Flag::CONTEXT]))
    }

    /// Returns `--context` and `--kubeconfig` as the request has them.
    pub(super) fn requested_flags(&self) -> Arguments {
        Arguments::new()
            .optional_flag(Flag::CONTEXT, self.access.context.as_deref())
            .optional_flag(
                Flag::KUBECONFIG,
                self.access.kubeconfig.as_deref().map(Path::display),
            )
    }

    /// Describes the live state of an incident's cluster, and what its Backups show. Returns
    /// `None` if no read was attempted.
    pub(super) fn to_report(
        &self,
        incident: &Incident,
        merged_incidents: &[&Incident],
        roots: &IncidentClusters,
        bounds: &BackupBounds,
    ) -> Option<(LiveStatus, StageEvidence)> {
        let id = roots.cluster_id(incident);
        let observation = self.clusters.get(&id)?;
        let declared = roots.cluster(incident);
        let live = observation.state.as_ref().ok();
        let live_spec = live.and_then(|live| live.backup().ok());

        let mut backups: Vec<&BackupObject> = observation.backups.iter().flatten().collect();
        backups.sort_by_key(|backup| Reverse((backup.meta.created_at, &backup.meta.name)));

        // Old backups are those left on a storage that the live cluster has moved away from.
        let is_unused = |storage: &str| live_spec.as_ref().is_some_and(|spec| !spec.uses(storage));
        let old_backups = backups.iter().filter(|backup| {
            incident.affected.storages.contains(&backup.storage) && is_unused(&backup.storage)
        });

        // The live cluster can have the change before Git does, for example after `kubectl patch`.
        // Git also lacks the change of an incident that a later one has taken over.
        let has_change = |spec: &BackupSpec| verify::find_missing_change(incident, spec).is_none();
        let is_live = live_spec.as_ref().map(has_change);
        let is_in_git = declared.map(|cluster| has_change(&cluster.backup));
        let is_superseded = merged_incidents
            .iter()
            .any(|later| later.supersedes(incident));
        let is_ahead_of_git = is_live == Some(true) && is_in_git == Some(false) && !is_superseded;

        let mut errors: Vec<String> = read_errors(observation)
            .map(|error| error.failure.message.clone())
            .collect();
        errors.dedup();

        let on_site = declared.map(|cluster| cluster.on_site(live));
        let declared = on_site.as_ref();

        // Take only the newest confirming backup, even if it is unusable. Falling back to an older
        // one would hide the problem.
        let proof = declared
            .and_then(|cluster| find_confirming_backup(&backups, incident, cluster, bounds));
        let checked = self.checked_backups(&id);
        let is_proof_unusable = (proof.zip(live_spec.as_ref()))
            .is_some_and(|(backup, spec)| checked.replacement_reason(backup, spec).is_some());
        let newest_on_original = backups.iter().find(|backup| {
            backup.state == BackupState::Succeeded
                && incident.affected.storages.contains(&backup.storage)
        });
        let evidence = StageEvidence {
            confirmed_backup: proof
                .filter(|_| !is_proof_unusable)
                .map(|backup| backup.meta.name.clone()),
            has_unusable_backup: is_proof_unusable,
            is_behind_git: is_live == Some(false) && is_in_git == Some(true),
            damaged_original_storage: newest_on_original
                .filter(|backup| checked.is_damaged(&backup.meta.name))
                .map(|backup| backup.storage.clone()),
            has_backup_on_original_storage: declared.is_some_and(|cluster| {
                let first = first_in_chain(incident, merged_incidents);
                let storages = failback_proof_storages(first, &cluster.backup);
                let criteria = proof_criteria(incident, cluster, &storages, bounds);
                (backups.iter())
                    .any(|backup| criteria.is_met_by(backup) || criteria.is_met_on_volume(backup))
            }),
        };

        let status = LiveStatus {
            old_backups: old_backups.map(|backup| backup.meta.name.clone()).collect(),
            list_old_backups_command: None,
            state: live.map(|live| {
                if live.state.is_empty() {
                    "unknown".to_owned()
                } else {
                    live.state.clone()
                }
            }),
            is_ahead_of_git,
            is_observed: live.is_some_and(ClusterState::is_observed),
            confirmed_backup: evidence.confirmed_backup.clone(),
            backups: backups
                .iter()
                .copied()
                .take(MAX_LISTED_BACKUPS)
                .map(describe_backup)
                .collect(),
            read_errors: errors,
        };
        Some((status, evidence))
    }

    /// Returns the live inputs of the risk clock, which estimates the time until data is lost.
    /// Returns `None` unless both the cluster and its Backups could be read.
    pub(super) fn clock_inputs<'a>(
        &'a self,
        cluster: &'a Cluster,
        record: &IncidentRecord,
    ) -> Option<(&'a ClusterState, LiveBackupState<'a>)> {
        let observation = self.clusters.get(&cluster.id)?;
        let backups = observation.backups.as_ref().ok()?;
        let state = observation.state.as_ref().ok()?;
        let incident = record.incident.as_ref()?;

        // New schedules start to run with the merge. The opening time is only a fallback.
        let started_at = record.merged_at.or_else(|| incident.opening_time());
        let renamed_schedules = incident
            .schedules
            .iter()
            .filter(|schedule| schedule.new_name != schedule.original_name);
        let schedule_starts = renamed_schedules
            .filter_map(|schedule| Some((schedule.new_name.clone(), started_at?)))
            .collect();

        Some((
            state,
            LiveBackupState {
                cluster: &cluster.id.name,
                backups,
                schedule_starts,
                is_paused: state.is_paused,
            },
        ))
    }
}

fn read_errors(observation: &Observation) -> impl Iterator<Item = &Unobserved> {
    let cluster_error = observation.state.as_ref().err();
    let backups_error = observation.backups.as_ref().err();
    cluster_error.into_iter().chain(backups_error)
}

/// Returns the first Backup that succeeded on the incident's new storage, within
/// `bounds`. It confirms that this storage works.
fn find_confirming_backup<'a>(
    backups: &[&'a BackupObject],
    incident: &Incident,
    cluster: &Cluster,
    bounds: &BackupBounds,
) -> Option<&'a BackupObject> {
    let storages = incident.proof_storages(&cluster.backup);
    let criteria = proof_criteria(incident, cluster, &storages, bounds);

    let is_on_buffer = incident.action == Action::Buffer && incident.writes_to_target();
    backups
        .iter()
        .find(|backup| {
            criteria.is_met_by(backup) || (is_on_buffer && criteria.is_met_on_volume(backup))
        })
        .copied()
}

fn proof_criteria<'a>(
    incident: &'a Incident,
    cluster: &'a Cluster,
    storages: &'a [String],
    bounds: &'a BackupBounds,
) -> ProofCriteria<'a> {
    ProofCriteria {
        incident: &incident.id,
        cluster: &incident.cluster.name,
        storages,
        merged_at: bounds.merged_at,
        change_digest: &bounds.change_digest,
        spec: &cluster.backup,
        settings: incident.settings_in_use(),
    }
}

fn describe_backup(backup: &BackupObject) -> LiveBackup {
    LiveBackup {
        name: backup.meta.name.clone(),
        storage: backup.storage.clone(),
        state: backup.state.to_string(),
        created: backup.meta.created_at,
    }
}
