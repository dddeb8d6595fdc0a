//! Applies the decisions of one run to the model, as the workflow and the planner would.

use std::collections::BTreeMap;

use leeward_core::advance::controller::{
    Entry, IncidentChoice, IncidentPlan, NewIncident, NextStage, OpenIncident, PullRequests, Step,
    await_approval,
};
use leeward_core::advance::{AdvanceState, Progress, Reason};
use leeward_core::diagnose::Cause;
use leeward_core::model::incident::{
    Action, AffectedStorages, Incident, IncidentCause, IncidentCluster, IncidentTarget,
    MovedSchedule, PitrBefore, Stage,
};
use leeward_core::model::observed::{STORAGE_FAILED_ANNOTATION, TestedChange};
use serde_json::Value;

use super::cluster::{Overlay, Settings};
use super::observe::Decided;
use super::world::{Place, Pull, PullState, World};

/// The result of a run for one cluster and incident.
pub(crate) struct Outcome {
    pub(crate) cluster: usize,
    pub(crate) progress: Progress,
    /// The number of the pull request that it names.
    pub(crate) pull: Option<usize>,
    /// The Backups whose deletion it prints.
    pub(crate) deletions: Vec<String>,
}

impl World {
    /// Runs `advance` once. A killed run creates its Backups, but no pull request.
    pub(crate) fn advance(&mut self, is_killed: bool) -> Vec<Outcome> {
        let (decided, pulls) = self.decide();
        let ids = self.assign_ids(&pulls);
        let mut members = 0..;
        let mut outcomes = Vec::new();

        for (index, cluster) in decided.iter().enumerate() {
            self.write_backups(index, cluster);
            for (entry, member) in cluster.decision.entries.iter().zip(&mut members) {
                if is_killed
                    && entry.step.reason().is_none()
                    && !matches!(entry.step, Step::TestStage(_))
                {
                    continue;
                }
                outcomes.push(self.take_step(index, entry, &decided, ids.get(&member)));
            }
        }
        if !is_killed {
            for &member in pulls.obsolete.iter().flatten() {
                // Nothing remains of it that a later run could take for a person's decision.
                let pull = &mut self.pulls[outcomes[member].pull.take().unwrap()];
                pull.changes.clear();
                pull.state = PullState::Merged;
                outcomes[member].progress = Progress::new(Reason::NoFailure, "closed");
            }
        }
        add_alarms(&decided, &mut outcomes);
        outcomes
    }

    /// Returns the incident of each member of a new rescue.
    fn assign_ids(&self, pulls: &PullRequests) -> BTreeMap<usize, String> {
        let mut ids = BTreeMap::new();
        for (position, group) in pulls.rescues.iter().enumerate() {
            let id = match &group.id {
                IncidentChoice::Existing(id) => id.clone(),
                IncidentChoice::New | IncidentChoice::Default => {
                    format!("{}-{}-{position}", group.incident.storage, self.pulls.len())
                }
            };
            ids.extend(group.members.iter().map(|&member| (member, id.clone())));
        }
        ids
    }

    fn write_backups(&mut self, index: usize, decided: &Decided) {
        let cluster = &mut self.clusters[index];
        for record in &decided.decision.records {
            let mut backups = cluster.backups.iter_mut();
            let backup = backups
                .find(|backup| backup.meta.name == record.backup)
                .unwrap();
            if record.annotation == STORAGE_FAILED_ANNOTATION {
                backup.storage_failed_at = record.times.first().copied();
            } else {
                backup.storage_passed_at.clone_from(&record.times);
            }
        }

        for record in &decided.decision.deadline.records {
            match record.times.first() {
                Some(time) => cluster.records.insert(record.backup.clone(), *time),
                None => cluster.records.remove(&record.backup),
            };
        }

        if let Some(backup) = &decided.decision.backup {
            let tested = TestedChange {
                incident: backup.purpose.clone(),
                digest: backup.digest.clone(),
            };
            cluster.create_backup(backup.name.clone(), &backup.storage, Some(tested), self.now);
        }
    }

    fn take_step(
        &mut self,
        index: usize,
        entry: &Entry,
        decided: &[Decided],
        new_id: Option<&String>,
    ) -> Outcome {
        let open = entry
            .incident
            .map(|position| &decided[index].incidents[position]);
        let pull = open.and_then(OpenIncident::pull_request);
        let mut outcome = Outcome {
            cluster: index,
            progress: Progress::new(Reason::Backup, "a test backup is starting"),
            pull: pull.map(|pull| usize::try_from(pull.number).unwrap()),
            deletions: Vec::new(),
        };

        let proposed = match &entry.step {
            Step::Report(progress) => Err(progress.clone()),
            Step::TestStage(storage) => {
                self.test_stage(index, &open.unwrap().incident.id, storage.as_deref());
                return outcome;
            }
            Step::Declined(_, rejection) => {
                outcome.pull = rejection
                    .pull_request
                    .as_ref()
                    .map(|pull| usize::try_from(pull.number).unwrap());
                Err(Progress::new(Reason::Declined, "").hint("--reopen"))
            }
            Step::Propose(next) if next.stage == Stage::Cleanup => {
                let planned = self.plan_cleanup(index, &next.incident, &mut outcome.deletions);
                planned.map(|overlay| self.propose(index, Stage::Cleanup, overlay))
            }
            Step::Propose(next) => {
                let overlay = self.plan_later_stage(index, next);
                overlay.map(|overlay| self.propose(index, next.stage, overlay))
            }
            Step::OpenIncident(new) => match &new.plan {
                IncidentPlan::Move(target) => {
                    let cause = new
                        .diagnosis
                        .as_ref()
                        .map(|found| decided[found.cluster].causes[&found.storage]);
                    let to = Place::from_name(&target.name);
                    let overlay = self.plan_protect(index, new, to, cause, new_id.unwrap());
                    Ok(self.propose(index, Stage::Protect, overlay))
                }
                IncidentPlan::Declined { rejection, .. } => {
                    outcome.pull = rejection
                        .pull_request
                        .as_ref()
                        .map(|pull| usize::try_from(pull.number).unwrap());
                    Err(Progress::new(Reason::Declined, "").hint("--reopen"))
                }
                IncidentPlan::Blocked(_) => {
                    Err(Progress::new(Reason::Refused, "no target").hint("--action buffer"))
                }
                // The model's collectors read their Secret again by themselves.
                IncidentPlan::InPlace | IncidentPlan::NewKey | IncidentPlan::Manual => {
                    Err(Progress::new(Reason::Diagnosis, "a rotation is due").hint("leeward key"))
                }
            },
        };

        outcome.progress = match proposed {
            Ok(number) => {
                outcome.pull = Some(number);
                await_approval("proposed", &self.to_status(number))
            }
            Err(progress) => progress,
        };
        outcome
    }

    fn test_stage(&mut self, index: usize, id: &str, storage: Option<&str>) {
        let cluster = &mut self.clusters[index];
        let tested = TestedChange {
            incident: id.to_owned(),
            digest: cluster.overlay(id).unwrap().change_digest(),
        };
        let storage = storage.unwrap_or(cluster.git().backups.name());
        let name = format!("leeward-{id}-{}", self.now.as_second());
        cluster.create_backup(name, storage, Some(tested), self.now);
    }

    /// Adds a change to the open pull request of its stage, or opens one. Returns its number.
    fn propose(&mut self, index: usize, stage: Stage, overlay: Overlay) -> usize {
        let incident = overlay.incident.id.clone();
        let existing = self.pulls.iter().position(|pull| {
            pull.state == PullState::Open && pull.incident == incident && pull.stage == stage
        });
        let number = existing.unwrap_or_else(|| {
            self.pulls.push(Pull {
                incident,
                stage,
                state: PullState::Open,
                changes: [].into(),
            });
            self.pulls.len() - 1
        });
        self.pulls[number].changes.insert(index, overlay);
        number
    }

    fn plan_protect(
        &self,
        index: usize,
        new: &NewIncident,
        to: Place,
        cause: Option<Cause>,
        id: &str,
    ) -> Overlay {
        let cluster = &self.clusters[index];
        let from = Place::from_name(&new.storage);

        // A new plan for an open pull request continues its incident.
        let pulls = self.pulls.iter().filter(|pull| pull.incident == id);
        let continued = pulls.flat_map(|pull| pull.changes.values()).next();
        let opened_at = continued.map_or(self.now.to_string(), |earlier| {
            earlier.incident.opened_at.clone()
        });

        let has_binlogs = self.setup.has_pitr;
        let mut affected = vec![from.name().to_owned()];
        affected.extend(
            cluster
                .git()
                .binlogs
                .filter(|place| *place == from)
                .map(Place::binlog_name),
        );
        let incident = Incident {
            api_version: "leeward/v1".to_owned(),
            kind: "Incident".to_owned(),
            id: id.to_owned(),
            stage: Stage::Protect,
            action: if to == Place::Buffer {
                Action::Buffer
            } else {
                Action::Failover
            },
            cause: IncidentCause {
                name: cause.map_or("", Cause::name).to_owned(),
                ..IncidentCause::default()
            },
            opened_at,
            cluster: IncidentCluster {
                root: cluster.site.to_owned(),
                namespace: "shop".to_owned(),
                name: cluster.id.name.clone(),
                cr_version: String::new(),
            },
            affected: AffectedStorages {
                storages: affected,
                endpoint: cluster.git().spec().storages[&new.storage].endpoint(),
            },
            destination: IncidentTarget {
                target: to.name().to_owned(),
                storages: vec![to.name().to_owned()],
                binlog_storage: if has_binlogs && to != Place::Buffer {
                    to.binlog_name()
                } else {
                    String::new()
                },
            },
            schedules: vec![MovedSchedule {
                original_name: cluster.manifest.schedule(),
                new_name: format!("to-{}", to.name()),
                original_storage: from.name().to_owned(),
                original_retention: Value::from(super::world::RETENTION),
            }],
            pitr: PitrBefore {
                was_enabled: has_binlogs,
                original_storage: from.binlog_name(),
            },
            settings: Vec::new(),
            confirmed_backup: None,
            binlogs_remain_on: None,
            needs_full_backup: false,
            inherited_schedules: None,
        };

        Overlay {
            incident,
            from,
            to,
            settings: Settings {
                backups: to,
                binlogs: None,
            },
            merged_at: self.now,
            left_at: self.now,
        }
    }

    /// Plans stage resume or failback, with the guards that ask for a backup.
    fn plan_later_stage(&self, index: usize, next: &NextStage) -> Result<Overlay, Progress> {
        let cluster = &self.clusters[index];
        let mut overlay = cluster.overlay(&next.incident).unwrap().clone();
        let is_first_failback =
            next.stage == Stage::Failback && overlay.incident.stage != Stage::Failback;
        let is_stranded =
            is_first_failback && cluster.is_in_error && cluster.git().binlogs.is_some();
        let place = if next.stage == Stage::Failback {
            overlay.from
        } else {
            overlay.to
        };

        let mut backups = cluster.backups_on(place);
        let has_proof = backups.any(|backup| {
            backup.is_restorable() && backup.meta.created_at >= Some(overlay.left_at)
        });
        if !has_proof && !is_stranded {
            return Err(Progress::new(Reason::Refused, "no backup proves the stage"));
        }

        let had_volumes = cluster
            .overlays
            .iter()
            .any(|other| other.to == Place::Buffer);
        let is_paused =
            is_stranded || (is_first_failback && had_volumes && cluster.git().binlogs.is_none());
        overlay.incident.stage = next.stage;
        overlay.incident.needs_full_backup = is_stranded;
        overlay.settings = Settings {
            backups: place,
            binlogs: (self.setup.has_pitr && !is_paused).then_some(place),
        };
        Ok(overlay)
    }
}

/// Adds the result of each missed deadline, unless a step fails the run for its cluster.
fn add_alarms(decided: &[Decided], outcomes: &mut Vec<Outcome>) {
    for (cluster, Decided { decision, .. }) in decided.iter().enumerate() {
        let mut own = outcomes.iter().filter(|outcome| outcome.cluster == cluster);
        if let Some(alarm) = &decision.deadline.alarm
            && own.all(|outcome| outcome.progress.reason.state() <= AdvanceState::Waiting)
        {
            outcomes.push(Outcome {
                cluster,
                progress: alarm.clone(),
                pull: None,
                deletions: Vec::new(),
            });
        }
    }
}
