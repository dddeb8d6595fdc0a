//! Responds to backups or binlogs that fail or stop, by their diagnosis or by that of another cluster
//! on the same server.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::facts::is_bucket_fault;
use super::fleet::{KnownOutage, OutageEvidence, find_blamed_storage};
use super::observed::{WRITE_FAULTS, needs_write_probe};
use super::way_out::FailedStorage;
use super::{
    Diagnosed, DiagnosisRef, IncidentPlan, Interrupt, NewIncident, OpenIncident, Reconciler, Step,
};
use crate::advance::{
    AdvanceState, KeyState, Outage, Progress, Reason, Rescue, has_failed_last_backup, has_symptoms,
    needs_collector_restart,
};
use crate::diagnose::{Cause, Remedy};
use crate::integrity::OPERATOR_SELECTOR;
use crate::model::backup::Storage;
use crate::model::incident::Action;
use crate::model::observed::BackupState;
use crate::readiness::{ExpectedActivity, Health};
use crate::suggestion::SuggestedCommand;

/// The reason to diagnose a cluster.
enum Symptom<'a> {
    /// The cluster is in state `error`, or a Backup has failed.
    Failure,
    /// A test backup has failed on this storage.
    FailedTest(&'a Storage),
    /// Backups or binlogs have stopped without an error. The command shows what should produce them.
    Silence(String, SuggestedCommand),
    /// The probe of this storage fails, and so does the backup of another cluster.
    SharedFault(&'a Storage),
}

/// How far another cluster's outage is known to reach this one.
#[derive(PartialEq, Eq)]
enum Reach {
    Certain,
    /// Only a backup can tell, because this machine cannot judge the server.
    Possible,
}

impl<'a> Reconciler<'a> {
    /// `has_drift` rules out a test backup, which would not try the settings in Git.
    pub(super) fn respond_to_failure(
        &mut self,
        has_drift: bool,
    ) -> Result<Option<Step>, Interrupt> {
        let (storage, outage, reach) = match self.find_outage() {
            Some((storage, outage, reach)) => (Some(storage), Some(outage), Some(reach)),
            None => (None, None, None),
        };
        let is_certain = reach == Some(Reach::Certain);

        if let (Some(storage), Some(outage), true) = (storage, outage, self.cluster.is_managed)
            && let OutageEvidence::Diagnosis(reference, diagnosed) = &outage.evidence
        {
            return self.find_way_out(&FailedStorage {
                storage,
                action: outage.action,
                diagnosis: Some(reference.clone()),
                last_good_backup: diagnosed.last_good_backup,
            });
        }

        let symptom = match (self.find_symptom()?, storage) {
            (Some(symptom), _) => symptom,
            (None, Some(storage)) if is_certain => Symptom::SharedFault(storage),
            (None, Some(storage)) if self.may_retry(storage) && !has_drift => {
                let problem = format!(
                    "the server of {} has failed for another cluster",
                    storage.name
                );
                return Ok(Some(Step::Report(
                    self.retry_backup(&storage.name, &problem),
                )));
            }
            (None, _) => return Ok(None),
        };

        let subject = match symptom {
            Symptom::FailedTest(storage) | Symptom::SharedFault(storage) => {
                Some(storage.name.clone())
            }
            Symptom::Failure | Symptom::Silence(..) => None,
        };
        let diagnosed = self.diagnosis(subject.clone())?;
        let reference = DiagnosisRef {
            cluster: self.index,
            storage: subject,
        };

        // Without a good backup of its own, a cluster cannot tell an outage from a wrong address.
        let is_unusable =
            diagnosed.cause.remedy() == Remedy::Failover || is_bucket_fault(diagnosed.cause);
        let in_outage =
            storage.filter(|_| is_certain || (is_unusable && !diagnosed.is_refuted_by_probe));
        if !self.cluster.is_managed {
            let blamed = find_blamed_storage(self.cluster, diagnosed);
            let change = match (diagnosed.rescue(), blamed, in_outage) {
                (Rescue::Propose(action), Some(storage), _) => Some((action, storage)),
                (_, _, storage) => storage.map(|storage| (Action::Failover, storage)),
            };
            let step = change.map_or_else(
                || Step::Report(self.explain(&symptom, diagnosed)),
                |(action, storage)| new_incident(action, storage, reference, IncidentPlan::Manual),
            );
            return Ok(Some(step));
        }
        if let Some(storage) = in_outage {
            return self.find_way_out(&FailedStorage {
                storage,
                action: Action::Failover,
                diagnosis: None,
                last_good_backup: None,
            });
        }

        self.respond_in_place(&symptom, diagnosed, reference, has_drift)
    }

    /// Returns whether the cluster is in state `error`, or its newest Backup has failed.
    pub(super) fn has_failed_backup(&self) -> bool {
        self.find_failure().is_some()
    }

    fn find_failure(&self) -> Option<Symptom<'a>> {
        let (live, now, since) = (self.live, self.run.now, self.cluster.facts.merged_at());
        if has_symptoms(live.state, live.backups, self.cluster.declared, since, now) {
            return Some(Symptom::Failure);
        }

        let has_failed_test = |storage: &&Storage| {
            let backups = live.backups.iter();
            let there = backups
                .filter(|backup| backup.storage == storage.name && backup.meta.created_at >= since);
            !live.state.is_paused && has_failed_last_backup(there, now)
        };
        let mut storages = self.cluster.used_storages();
        storages.find(has_failed_test).map(Symptom::FailedTest)
    }

    fn find_symptom(&self) -> Result<Option<Symptom<'a>>, Interrupt> {
        let failure = self.find_failure();
        if failure.is_some() || !self.is_settled() || self.live.state.is_paused {
            return Ok(failure);
        }
        if let Some(storage) = self.find_shared_fault() {
            return Ok(Some(Symptom::SharedFault(storage)));
        }

        let site = self.cluster.commands.site_flags();
        let activity = ExpectedActivity {
            cluster: self.live.state,
            spec: self.live.spec,
            backups: self.live.backups,
            merged_at: self.cluster.facts.merged_at(),
            now: self.run.now,
        };
        if let Some(problem) = activity.find_missed_run() {
            // The operator may run in another namespace than the cluster.
            let pods = SuggestedCommand::kubectl("get")
                .operand("pods")
                .switch("--all-namespaces")
                .flag("--selector", OPERATOR_SELECTOR);
            return Ok(Some(Symptom::Silence(problem, pods.append(&site))));
        }

        // Binlogs cannot continue a backup that is gone.
        let stored = self.stored_data()?;
        let stored = stored.filter(|stored| stored.is_backup_gone != Ok(true));
        let problem = stored.and_then(|stored| stored.binlog_problem.clone().ok()?);
        Ok(problem.map(|problem| {
            let meta = &self.live.state.meta;
            let logs = SuggestedCommand::kubectl("logs")
                .operand(format!("deployment/{}-pitr", meta.name))
                .flag("--namespace", &meta.namespace);
            Symptom::Silence(problem, logs.append(&site))
        }))
    }

    /// Returns an outage of a storage in use. The cluster's own diagnosis comes first, then that of
    /// another cluster, and then an incident.
    fn find_outage(&self) -> Option<(&'a Storage, &'a KnownOutage<'a>, Reach)> {
        let mut best = None;
        let storages = self.cluster.scheduled_storages();
        for storage in storages.chain(self.cluster.used_storages()) {
            for outage in self.fleet.outages(&storage.endpoint()) {
                let is_diagnosis = matches!(outage.evidence, OutageEvidence::Diagnosis(..));
                let is_own = outage.cluster == self.index;
                if is_own && is_diagnosis {
                    return Some((outage.storage, outage, Reach::Certain));
                }

                let is_better =
                    best.as_ref()
                        .is_none_or(|(_, known, reach): &(_, &KnownOutage<'_>, _)| {
                            matches!(known.evidence, OutageEvidence::Incident(_))
                                && (is_diagnosis || *reach == Reach::Possible)
                        });
                if !is_own
                    && is_better
                    && let Some(reach) = self.find_reach(outage, storage)
                {
                    best = Some((storage, outage, reach));
                }
            }
        }
        best
    }

    /// Returns `None` if the outage of another cluster does not affect `storage`.
    fn find_reach(&self, outage: &KnownOutage<'_>, storage: &Storage) -> Option<Reach> {
        let health = self.trusted_health(&storage.name);
        let (started_at, is_confirmed_by_probe, is_write_fault) = match outage.evidence {
            OutageEvidence::Diagnosis(_, diagnosed) => (
                diagnosed.started_at,
                diagnosed.is_confirmed_by_probe,
                WRITE_FAULTS.contains(&diagnosed.cause),
            ),
            OutageEvidence::Incident(OpenIncident { incident, .. }) => {
                let diagnoses = self.cluster.facts.diagnoses.values().flatten();
                let mut causes = diagnoses.map(|own| own.cause).chain(health.fault());
                let has_same_fault = causes
                    .any(|cause| cause != Cause::DnsFailure && cause.name() == incident.cause.name);
                (
                    incident.opened_at.parse().ok(),
                    has_same_fault || health == Health::Fails(Cause::EndpointUnreachable),
                    needs_write_probe(incident),
                )
            }
        };
        // A full storage passes a probe that only reads.
        let may_fail = is_write_fault || !health.has_passed();

        let endpoint = storage.endpoint();
        let server = Outage {
            endpoint: &endpoint,
            seen_from: self.fleet.clusters[outage.cluster].location,
            started_at,
            is_confirmed_by_probe,
        };

        let is_other_bucket = outage.storage.bucket_and_prefix().0 != storage.bucket_and_prefix().0;
        if !server.is_same_server_from(self.cluster.location)
            || (outage.is_limited_to_bucket && is_other_bucket)
            || storage.is_volume()
        {
            return None;
        }

        // A backup that has succeeded since shows that the server works for this cluster.
        let is_affected = match self.last_success_on(&endpoint) {
            Some(success) => started_at.is_some_and(|start| success <= start),
            None => may_fail,
        };
        match (&outage.evidence, health) {
            _ if !is_affected => None,
            (OutageEvidence::Diagnosis(..), _) | (_, Health::Fails(_)) => Some(Reach::Certain),
            (OutageEvidence::Incident(_), _) => may_fail.then_some(Reach::Possible),
        }
    }

    /// Returns when the newest successful Backup on a server was created.
    pub(super) fn last_success_on(&self, endpoint: &str) -> Option<Timestamp> {
        let storages = self.cluster.declared.storages.values();
        let names: BTreeSet<&String> = storages
            .filter(|storage| storage.endpoint() == endpoint)
            .map(|storage| &storage.name)
            .collect();

        let backups = self.live.backups.iter();
        backups
            .filter(|backup| {
                backup.state == BackupState::Succeeded && names.contains(&backup.storage)
            })
            .filter_map(|backup| backup.meta.created_at)
            .max()
    }

    /// Returns whether a test backup on `storage` can run, and no stage is taking its own.
    fn may_retry(&self, storage: &Storage) -> bool {
        let mut schedules = self.cluster.declared.schedules_on(&storage.name);
        self.cluster.is_managed
            && self.live.state.is_ready()
            && !self.live.state.is_paused
            && self.is_settled()
            && schedules.next().is_some()
    }

    /// Responds to a failure that leaves the backups on their storage.
    fn respond_in_place(
        &mut self,
        symptom: &Symptom<'_>,
        diagnosed: &Diagnosed,
        reference: DiagnosisRef,
        has_drift: bool,
    ) -> Result<Option<Step>, Interrupt> {
        let main = &self.decision.entries[self.main_entry()];
        let open = self.incident_of(main);
        let needs_person = main.step.reason().map(Reason::state) == Some(AdvanceState::NeedsPerson);

        // A proposed repair or rotation answers the failure, and a stage repeats its own test backups.
        let is_answered = self.proposed_action(main).is_some_and(Action::is_in_place);
        let is_stage_test = matches!(symptom, Symptom::FailedTest(_)) && !self.is_settled();
        if is_answered || is_stage_test {
            return Ok(None);
        }

        let blamed = find_blamed_storage(self.cluster, diagnosed);
        // After a repair or rotation that has not helped, a person chooses the next attempt.
        let has_tried =
            open.is_some_and(|open| open.is_merged() && open.incident.action.is_in_place());
        if let Some(storage) = blamed.filter(|_| !has_tried)
            && let Some((action, plan)) = self.choose_change(storage, diagnosed)
        {
            let endpoint = storage.endpoint();
            let (rejection, earlier_ids) =
                self.find_rejection(&storage.name, &endpoint, diagnosed.last_good_backup)?;
            let plan = match rejection {
                Some(rejection) => IncidentPlan::Declined {
                    rejection,
                    needs_new_key: matches!(plan, IncidentPlan::NewKey),
                },
                None => plan,
            };

            let mut step = new_incident(action, storage, reference, plan);
            if let Step::OpenIncident(incident) = &mut step {
                incident.earlier_ids = earlier_ids;
            }
            return Ok(Some(step));
        }

        // The fault may be over, which only a backup can show. A test backup has no log if the fault kept
        // it from starting.
        let is_over = diagnosed.is_refuted_by_probe
            || match symptom {
                Symptom::FailedTest(_) => {
                    matches!(diagnosed.cause, Cause::Healthy | Cause::CannotTell)
                }
                Symptom::Failure | Symptom::SharedFault(_) => {
                    diagnosed.rescue() == Rescue::NotNeeded
                }
                Symptom::Silence(..) => false,
            };
        if is_over
            && !has_drift
            && let Some(storage) = self.find_storage_to_retry()
        {
            let problem = format!("a backup has failed, but {} passes its probe", storage.name);
            return Ok(Some(Step::Report(
                self.retry_backup(&storage.name, &problem),
            )));
        }

        // A failed check of the incident is more specific than the diagnosis, and so is a stage that
        // waits for its backup.
        let is_elsewhere = is_over || blamed.is_none();
        if needs_person || (open.is_some() && is_elsewhere && !self.is_settled()) {
            return Ok(None);
        }
        Ok(Some(Step::Report(self.explain(symptom, diagnosed))))
    }

    fn find_storage_to_retry(&self) -> Option<&'a Storage> {
        self.cluster.scheduled_storages().find(|storage| {
            let backups = self.live.backups.iter();
            let there = backups.filter(|backup| backup.storage == storage.name);
            self.may_retry(storage)
                && self.cluster.health(&storage.name).has_passed()
                && has_failed_last_backup(there, self.run.now)
        })
    }

    /// Returns the repair or rotation that the diagnosis justifies.
    fn choose_change(
        &self,
        storage: &Storage,
        diagnosed: &Diagnosed,
    ) -> Option<(Action, IncidentPlan)> {
        let key = diagnosed.key.filter(|_| self.run.reads_secrets);
        let needs_restart =
            || needs_collector_restart(self.cluster.declared, &storage.name, self.live.backups);

        match (key, diagnosed.rescue()) {
            (Some(KeyState::Refused), _) if self.run.config.create_keys => {
                Some((Action::Rotate, IncidentPlan::NewKey))
            }
            (Some(KeyState::Replaced), _) if needs_restart() => {
                Some((Action::Rotate, IncidentPlan::InPlace))
            }
            (None, Rescue::Propose(Action::Repair)) => {
                Some((Action::Repair, IncidentPlan::InPlace))
            }
            _ => None,
        }
    }

    /// Describes a failure that leeward cannot fix.
    fn explain(&self, symptom: &Symptom<'_>, diagnosed: &Diagnosed) -> Progress {
        let commands = self.cluster.commands;
        let cause = diagnosed.describe_cause();
        let mut message = format!("{cause}: {}", diagnosed.advice);

        match (symptom, diagnosed.rescue()) {
            (Symptom::Silence(problem, inspect), _)
                if matches!(diagnosed.remedy, Remedy::Nothing | Remedy::LookFurther) =>
            {
                let message = format!("{problem}; the diagnosis finds no cause");
                return Progress::new(Reason::Diagnosis, message).hint(inspect.clone());
            }
            (Symptom::Silence(problem, _), _) => message = format!("{problem}; {message}"),
            (_, Rescue::Wait) => {
                let progress = Progress::new(Reason::TemporaryFault, cause);
                return progress.waiting_for("a backup that succeeds");
            }
            (_, Rescue::NotNeeded) => {
                let message =
                    "the cluster or a backup has failed, but the diagnosis finds no fault now";
                return Progress::new(Reason::Diagnosis, message).hint(commands.diagnose());
            }
            (_, Rescue::Propose(_) | Rescue::AskPerson) => {}
        }

        // The commands that the diagnosis suggests need a cluster in Git.
        let hint = match (
            find_blamed_storage(self.cluster, diagnosed),
            &diagnosed.next,
        ) {
            _ if !self.cluster.is_managed => commands.diagnose().into(),
            (Some(storage), _) if diagnosed.remedy == Remedy::Rotate => {
                commands.replace_key(&storage.name).into()
            }
            (_, Some(next)) => next.clone(),
            (_, None) => commands.diagnose().into(),
        };
        Progress::new(Reason::Diagnosis, message).hint(hint)
    }
}

fn new_incident(
    action: Action,
    storage: &Storage,
    diagnosis: DiagnosisRef,
    plan: IncidentPlan,
) -> Step {
    Step::OpenIncident(Box::new(NewIncident {
        action,
        storage: storage.name.clone(),
        endpoint: storage.endpoint(),
        diagnosis: Some(diagnosis),
        earlier_ids: BTreeSet::new(),
        replaces: None,
        plan,
    }))
}
