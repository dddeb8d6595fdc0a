//! Combines the data from Git, the builds, the forge and the cluster into one entry of the status
//! report.

use std::collections::BTreeSet;

use jiff::Timestamp;
use leeward_adapters::git::{Base, Repository};
use leeward_core::diagnose::clock::{self, ClockFacts, ReplacedSchedule};
use leeward_core::lifecycle::{first_in_chain, has_resume_stage};
use leeward_core::model::backup::{BackupSpec, Schedule};
use leeward_core::model::binlog::BinlogExpiry;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{Action, Incident, Stage};
use leeward_core::model::repair::RepairSettings;
use leeward_core::next_step::status::{IncidentProgress, StageEvidence, StatusRow, list_commands};
use leeward_core::next_step::{Invocation, Step};
use leeward_core::redact;
use leeward_core::report::{ClockReport, IncidentGitState, IncidentStatus, LiveStatus};
use leeward_core::suggestion::Hint;

use super::StatusRequest;
use super::incident_clusters::IncidentClusters;
use super::live::LiveClusters;
use super::pull_requests::PullRequests;
use super::rollout::rollout;
use crate::state::incidents::{
    IncidentRecord, IncidentsByCluster, branch_name, file_history_command, find_backup_bounds,
};

/// Everything that `status` has read.
pub(super) struct StatusSources<'a> {
    pub(super) request: &'a StatusRequest,
    pub(super) now: Timestamp,
    pub(super) repository: &'a Repository,
    pub(super) base: Base,
    /// The ids of the incidents that have several clusters.
    pub(super) multi_cluster_ids: BTreeSet<String>,
    /// All incidents of the base, including those that the request filters out.
    pub(super) merged_incidents: IncidentsByCluster,
    pub(super) roots: IncidentClusters,
    pub(super) pull_requests: PullRequests,
    pub(super) live: LiveClusters,
}

impl StatusSources<'_> {
    /// Returns the entry for the report, and the input for [`Self::list_next_commands`]. Also adds
    /// the warning about paused point-in-time recovery to `findings`, unless it is there already.
    pub(super) fn incident_status<'r>(
        &'r self,
        record: &'r IncidentRecord,
        findings: &mut Vec<Finding>,
    ) -> anyhow::Result<(IncidentStatus, StatusRow<'r>)> {
        let (live, evidence) = self.live_status(record)?.unzip();
        let mut status = IncidentStatus {
            clock: self.risk_clock(record),
            live,
            ..self.git_status(record)?
        };

        let mut step = None;
        if let Some(progress) = self.progress(record, &status, evidence.unwrap_or_default()) {
            status.set_next(&progress, &self.invocation(progress.incident));
            if record.state == IncidentGitState::InBase {
                let warning = progress.warn_paused_pitr();
                findings.extend(warning.filter(|warning| !findings.contains(warning)));
            }
            step = progress
                .next_step()
                .filter(|_| status.waiting_for.is_none());
        } else {
            let history = file_history_command(&record.incident_file());
            status.next = Some(self.request.repository.apply_to(history).into());
        }

        let incident = record.incident.as_ref();
        let row = StatusRow {
            incident: &record.id,
            cluster: incident.map(|incident| self.roots.cluster_id(incident).to_string()),
            branch: match &step {
                Some(Step::Propose(next)) => Some(branch_name(next.incident, next.stage)),
                _ => record.proposed.as_ref().map(|open| open.name.clone()),
            },
            step,
            command: match (&status.next, &status.waiting_for) {
                (Some(Hint::Command(command)), None) => Some(command.as_ref().clone()),
                _ => None,
            },
        };
        Ok((status, row))
    }

    pub(super) fn list_next_commands(&self, rows: &[StatusRow<'_>]) -> Vec<Hint> {
        let mut invocation = self.request.repository.invocation();
        invocation.access = self.live.requested_flags();
        list_commands(rows, self.merged_incidents.iter(), &invocation)
    }

    fn invocation(&self, incident: &Incident) -> Invocation<'_> {
        let invocation = self.request.repository.invocation();
        invocation.with_access(self.live.access_flags(incident, &self.roots))
    }

    /// Returns `None` if the incident file is unreadable.
    fn progress<'r>(
        &'r self,
        record: &'r IncidentRecord,
        status: &IncidentStatus,
        mut evidence: StageEvidence,
    ) -> Option<IncidentProgress<'r>> {
        let incident = record.incident.as_ref()?;
        let clock = status.clock.as_ref();
        evidence.has_unusable_backup |=
            clock.is_some_and(|report| report.clock.unusable_backup.is_some());

        // A failback can name an earlier incident, which may have more clusters than this one.
        let first_incident = first_in_chain(incident, &self.merged_incidents.of(&incident.cluster));
        let has_several_clusters = self.multi_cluster_ids.contains(&record.id)
            || self.multi_cluster_ids.contains(&first_incident.id);

        Some(IncidentProgress {
            incident,
            first_incident,
            state: self.roots.lifecycle_state(incident),
            rollout: rollout(record, evidence.summarize())?,
            cluster: has_several_clusters.then(|| self.cluster_selector(incident)),
            proposed_revision: record.proposed.as_ref().map(|open| open.revision.as_str()),
            superseded_by: record.superseded_by.as_deref(),
            is_live: status.live.is_some(),
            evidence,
            current_keys: self.request.keys.for_current_storages(incident),
            original_keys: self.request.keys.for_original_storages(incident),
        })
    }

    /// Returns the fields that come from Git and the forge.
    fn git_status(&self, record: &IncidentRecord) -> anyhow::Result<IncidentStatus> {
        let incident = record.incident.as_ref();
        let opened_at = incident.and_then(Incident::opening_time);

        Ok(IncidentStatus {
            incident: record.id.clone(),
            cluster: incident.map(|incident| self.roots.cluster_display_name(incident)),
            qualified_cluster: incident.and_then(|incident| self.roots.qualified_name(incident)),
            action: incident.map(|incident| incident.action),
            git_state: record.state,
            state_description: redact::redact_url_credentials(&record.message),
            stage: incident.map(|incident| incident.stage),
            // The number of stages: `protect`, and for some incidents `resume`.
            stage_count: if incident.is_some_and(has_resume_stage) {
                2
            } else {
                1
            },
            cause: redact::redact_url_credentials(&incident.map_or_default(describe_cause)),
            opened_at: incident.map(|incident| incident.opened_at.clone()),
            age_seconds: opened_at
                .map(|opened_at| self.now.duration_since(opened_at).as_secs().max(0)),
            failed_storages: incident.map_or_default(|incident| incident.affected.storages.clone()),
            endpoint: incident.map_or_default(|incident| incident.affected.endpoint.clone()),
            target: incident.map_or_default(|incident| incident.destination.target.clone()),
            settings: incident.map_or_default(repaired_fields),
            proposed: record
                .proposed
                .as_ref()
                .map(|branch| self.pull_requests.proposal_status(self.repository, branch))
                .transpose()?,
            pull_request: self.pull_requests.to_report(&record.branch()),
            superseded_by: record.superseded_by.clone(),
            clock: None,
            next: None,
            live: None,
            waiting_for: None,
            notes: Vec::new(),
        })
    }

    /// Returns a value for `--cluster` that selects only the incident's cluster.
    fn cluster_selector(&self, incident: &Incident) -> String {
        // The display name is unique only among the clusters of this report, and `--cluster` may
        // have left out another one with the same name.
        let cluster = &incident.cluster;
        let has_same_name = |other: &Incident| {
            other.cluster.root != cluster.root
                && other.cluster.name == cluster.name
                && other.cluster.namespace == cluster.namespace
        };
        let is_filtered = !self.request.clusters.is_empty();

        if is_filtered && self.merged_incidents.iter().any(has_same_name) {
            self.roots.cluster_id(incident).to_string()
        } else {
            self.roots.cluster_display_name(incident)
        }
    }

    fn live_status(
        &self,
        record: &IncidentRecord,
    ) -> anyhow::Result<Option<(LiveStatus, StageEvidence)>> {
        let Some(incident) = &record.incident else {
            return Ok(None);
        };
        if self.request.access.is_none() {
            return Ok(None);
        }

        let bounds =
            find_backup_bounds(self.repository, &self.base.commit, &record.folder, incident)?;
        let merged = self.merged_incidents.of(&incident.cluster);
        let Some((mut status, evidence)) =
            self.live.to_report(incident, &merged, &self.roots, &bounds)
        else {
            return Ok(None);
        };

        if !status.old_backups.is_empty() {
            let cluster = self.cluster_selector(incident);
            let command = self
                .invocation(incident)
                .command(&Step::ListBackups { cluster });
            status.list_old_backups_command = Some(command.to_string());
        }

        Ok(Some((status, evidence)))
    }

    /// Computes the time left until backups or binlogs are lost. Live settings take precedence over
    /// those in Git. Returns `None` if the base does not have the cluster.
    fn risk_clock(&self, record: &IncidentRecord) -> Option<ClockReport> {
        let incident = record.incident.as_ref()?;
        let cluster = self.roots.cluster(incident)?;
        let (live_cluster, live_backups) = self.live.clock_inputs(cluster, record).unzip();

        let spec = live_cluster
            .and_then(|live| live.backup().ok())
            .map_or_else(
                || cluster.backup.clone(),
                |live| live.with_paused_binlog_storage(&cluster.backup),
            );
        let configured_expiry = live_cluster.map_or(cluster.binlog_expiry, |live| {
            BinlogExpiry::from_cluster(&live.value)
        });
        let binlog_expiry = self.request.binlog_expiry.unwrap_or(configured_expiry);
        // A move is planned, a repair keeps its storage, and a failback returns to one that works.
        let original_storage_works = matches!(incident.action, Action::Move | Action::Repair)
            || incident.stage == Stage::Failback;

        let facts = ClockFacts {
            failed_storages: if original_storage_works {
                &[]
            } else {
                &incident.affected.storages
            },
            bucket_rules: self.request.bucket_rules,
            replaced_schedules: record
                .merged_at
                .map_or_default(|time| self.replaced_schedules(incident, &spec, time)),
            is_paused: cluster.is_paused,
            live: live_backups,
            checked_backups: self.live.checked_backups(&cluster.id),
            ..ClockFacts::from_git(self.now, &spec, binlog_expiry)
        };

        let versions = live_cluster.map(|live| self.live.restore_versions(&cluster.id, live));
        let mut clock = clock::compute_for_versions(&facts, versions.unwrap_or_default());
        if let Some(expirations) = self.live.expirations(&cluster.id) {
            clock.apply_expirations(expirations);
        }
        Some(ClockReport::new(
            &clock,
            &self.roots.cluster_display_name(incident),
        ))
    }

    /// Returns the schedules that the incident replaced when it was merged.
    fn replaced_schedules(
        &self,
        incident: &Incident,
        spec: &BackupSpec,
        merged_at: Timestamp,
    ) -> Vec<ReplacedSchedule> {
        if incident.action.is_in_place() {
            return Vec::new();
        }

        let mut replaced = Vec::new();
        for moved_schedule in &incident.schedules {
            let Some(current) = spec.schedule(&moved_schedule.new_name) else {
                continue;
            };

            // After two failovers in a row, the replaced schedule had its name from the first one.
            let name = self
                .earlier_rename(incident, &moved_schedule.original_name)
                .unwrap_or(&moved_schedule.original_name);

            let was_replaced = spec.schedule(name).is_none();
            if was_replaced {
                let original = Schedule {
                    name: name.to_owned(),
                    storage: moved_schedule.original_storage.clone(),
                    ..current.clone()
                };
                replaced.push(ReplacedSchedule {
                    original,
                    replacement: moved_schedule.new_name.clone(),
                    replaced_at: merged_at,
                });
            }
        }

        replaced
    }

    /// Returns the name that the cluster's previous incident gave to a schedule.
    fn earlier_rename(&self, incident: &Incident, schedule: &str) -> Option<&str> {
        let previous = self
            .merged_incidents
            .of(&incident.cluster)
            .into_iter()
            .filter(|other| other.opened_at < incident.opened_at)
            .max_by_key(|other| &other.opened_at)?;

        previous
            .schedules
            .iter()
            .find(|moved| moved.original_name == schedule)
            .map(|moved| moved.new_name.as_str())
    }
}

fn repaired_fields(incident: &Incident) -> Vec<String> {
    let settings = RepairSettings::from_recorded(&incident.settings);
    let fields = settings.iter().map(|(field, _)| field.as_str().to_owned());
    fields.collect()
}

fn describe_cause(incident: &Incident) -> String {
    let name = incident.cause.name.as_str();
    let reason = incident.cause.reason.as_str();

    // This also covers an incident without a diagnosis, whose `name` is empty.
    if reason.contains(name) {
        reason.to_owned()
    } else if reason.is_empty() {
        name.to_owned()
    } else {
        format!("{name}: {reason}")
    }
}
