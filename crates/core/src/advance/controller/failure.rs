//! Responds to backups or binlogs that fail or stop, by their diagnosis or by that of another cluster
//! on the same server.

use std::collections::BTreeSet;

use super::exposure::{Exposure, Reach};
use super::facts::is_outage;
use super::fleet::{OutageEvidence, find_blamed_storage};
use super::probe_backups::CATCH_UP_PURPOSE;
use super::reconciler::{Interrupt, Reconciler};
use super::symptoms::Symptom;
use super::way_out::FailedStorage;
use super::{Diagnosed, DiagnosisRef, Fact, IncidentPlan, NewIncident, ObservedCluster, Step};
use crate::advance::refused_key::needs_collector_restart;
use crate::advance::{AdvanceState, KeyState, Progress, Reason, Rescue};
use crate::diagnose::{Cause, Remedy};
use crate::model::backup::Storage;
use crate::model::incident::Action;
use crate::model::observed::{BackupObject, BackupState};
use crate::readiness::{Health, NextRun};
use crate::suggestion::SuggestedCommand;

impl<'a> Reconciler<'a> {
    /// Returns the step that responds to a failure of the backups or binlogs, if one is needed.
    /// `has_drift` says that the live settings differ from Git. That rules out a test backup, which
    /// would not try the settings in Git.
    pub(super) fn respond_to_failure(
        &mut self,
        has_drift: bool,
    ) -> Result<Option<Step>, Interrupt> {
        let exposure = self.find_exposure();
        if let Some(Exposure {
            storage,
            outage,
            reach: Reach::Certain,
        }) = exposure
            && let OutageEvidence::Diagnosis(reference, diagnosed) = &outage.evidence
            && self.cluster.is_managed
        {
            return self.find_way_out(&FailedStorage {
                storage,
                action: outage.action,
                diagnosis: Some(reference.clone()),
                last_good_backup: diagnosed.last_good_backup,
            });
        }

        // If this diagnosis finds an outage, the next pass takes the branch above.
        if self.cluster.is_managed
            && let Some(storage) = self.find_confirmed_fault()?
        {
            self.diagnosis(Some(storage.name.clone()))?;
        }

        let symptom = match (self.find_symptom()?, exposure) {
            (Some(symptom), _) => symptom,
            (
                None,
                Some(Exposure {
                    storage,
                    reach: Reach::Certain,
                    ..
                }),
            ) => Symptom::SharedFault(storage),
            (None, Some(Exposure { storage, .. })) if self.may_retry(storage) && !has_drift => {
                let name = &storage.name;
                let problem = format!("the server of {name} has failed for another cluster");
                return Ok(Some(Step::Report(self.retry_backup(name, &problem))));
            }
            (None, _) => return Ok(None),
        };

        // A missed run leaves no log, so a diagnosis could only repeat the doubtful probe.
        if let Symptom::MissedRun(run) = &symptom
            && let Health::CannotJudge(_) = self.trusted_health(&run.schedule.storage)
        {
            let catch_up = (!has_drift).then(|| self.replace_missed_run(run)).flatten();
            return Ok(Some(Step::Report(catch_up.unwrap_or_else(|| {
                Progress::new(Reason::Diagnosis, run.describe_miss()).hint(self.operator_command())
            }))));
        }

        let reference = DiagnosisRef {
            cluster: self.index,
            storage: symptom.storage().map(|storage| storage.name.clone()),
        };
        let diagnosed = self.diagnosis(reference.storage.clone())?;

        // Without a good backup of its own, a cluster cannot tell an outage from a wrong address.
        let fits_outage = !diagnosed.is_refuted_by_probe && is_outage(diagnosed.cause);
        let failed_storage = exposure
            .filter(|exposure| exposure.reach == Reach::Certain || fits_outage)
            .map(|exposure| exposure.storage)
            .or_else(|| {
                find_blamed_storage(self.cluster, diagnosed)
                    .filter(|storage| fits_outage && self.has_orphaned_outage(storage))
            });

        if !self.cluster.is_managed {
            return Ok(Some(self.advise_by_hand(
                &symptom,
                diagnosed,
                reference,
                failed_storage,
            )));
        }
        match failed_storage {
            Some(storage) => self.find_way_out(&FailedStorage {
                storage,
                action: Action::Failover,
                diagnosis: fits_outage.then_some(reference),
                last_good_backup: None,
            }),
            None => self.respond_in_place(&symptom, diagnosed, reference, has_drift),
        }
    }

    /// Returns the step for a cluster of another tool. `failed_storage` shares another cluster's outage.
    fn advise_by_hand(
        &self,
        symptom: &Symptom<'_>,
        diagnosed: &Diagnosed,
        reference: DiagnosisRef,
        failed_storage: Option<&Storage>,
    ) -> Step {
        let blamed = find_blamed_storage(self.cluster, diagnosed);
        let (action, storage) = match (diagnosed.rescue(), blamed, failed_storage) {
            (Rescue::Propose(action), Some(storage), _) => (action, storage),
            (_, _, Some(storage)) => (Action::Failover, storage),
            (_, _, None) => return Step::Report(self.explain(symptom, diagnosed)),
        };
        Step::OpenIncident(new_incident(
            self.cluster,
            action,
            storage,
            reference,
            IncidentPlan::Manual,
        ))
    }

    /// Returns whether a test backup on `storage` can run, and no stage is taking its own.
    pub(super) fn may_retry(&self, storage: &Storage) -> bool {
        let mut schedules = self.cluster.declared.schedules_on(&storage.name);
        self.cluster.is_managed
            && self.live.state.is_ready()
            && !self.live.state.is_paused
            && self.cluster_grace.is_none()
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
        let is_answered = self.proposed_action(main).is_some_and(Action::is_in_place)
            && diagnosed.remedy != Remedy::LookAtDatabase;
        let is_stage_test = matches!(symptom, Symptom::FailedTest(_)) && !self.is_settled();
        if is_answered || is_stage_test {
            return Ok(None);
        }

        // Check for a binlog collector with an outdated address first, because its log says nothing
        // about the present settings.
        if self.is_settled()
            && let Some(progress) = self.check_collector_address()?
        {
            return Ok(Some(Step::Report(progress)));
        }

        let blamed = find_blamed_storage(self.cluster, diagnosed);
        // After a repair or rotation that has not helped, a person chooses the next attempt.
        let has_tried =
            open.is_some_and(|open| open.is_merged() && open.incident.action.is_in_place());
        if let Some(storage) = blamed.filter(|_| !has_tried)
            && let Some((action, plan)) = self.choose_change(storage, diagnosed)
        {
            let server = self.cluster.server_of(storage);
            let (rejection, earlier_ids) =
                self.find_rejection(&storage.name, &server, diagnosed.last_good_backup)?;
            let plan = match rejection {
                Some(rejection) => IncidentPlan::Declined {
                    rejection,
                    needs_new_key: matches!(plan, IncidentPlan::NewKey),
                    target: None,
                },
                None => plan,
            };

            let mut incident = new_incident(self.cluster, action, storage, reference, plan);
            incident.earlier_ids = earlier_ids;
            return Ok(Some(Step::OpenIncident(incident)));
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
                Symptom::MissedRun(..) | Symptom::MissingBinlogs(..) => false,
            };
        if !has_drift && let Some(progress) = self.try_another_backup(symptom, diagnosed, is_over) {
            return Ok(Some(Step::Report(progress)));
        }

        // A failed check of the incident is more specific than the diagnosis, and so is a stage that
        // waits for its backup. A fault that a probe confirms is the cause of both.
        let is_elsewhere = is_over || blamed.is_none();
        let is_confirmed = diagnosed.is_confirmed_by_probe && !is_elsewhere && !has_tried;
        if (needs_person && !is_confirmed) || (open.is_some() && is_elsewhere && !self.is_settled())
        {
            return Ok(None);
        }
        Ok(Some(Step::Report(self.explain(symptom, diagnosed))))
    }

    /// Reports a failing binlog collector that lacks the address of its storage. The operator updates it
    /// only while the cluster is ready (docs/internals/operator.md 5), so no backup can ever start.
    fn check_collector_address(&self) -> Result<Option<Progress>, Fact> {
        let spec = self.live.spec;
        let storage = spec
            .active_pitr_storage()
            .and_then(|name| spec.storages.get(name));
        let Some(storage) = storage.filter(|_| self.live.state.is_in_error()) else {
            return Ok(None);
        };
        let known = self.cluster.facts.collector_endpoint.as_ref();
        let Ok(Some(url)) = known.ok_or(Fact::CollectorEndpoint)? else {
            return Ok(None);
        };
        if storage
            .string_field("endpointUrl")
            .is_none_or(|declared| declared == url)
        {
            return Ok(None);
        }

        let message = format!(
            "the binlog collector fails on an address that {} no longer has, and the operator does not update it while the cluster is in state `error`",
            storage.name
        );
        let hint = "turn point-in-time recovery off (`pitr.enabled: false`), and on again once the cluster is ready";
        Ok(Some(Progress::new(Reason::Diagnosis, message).hint(hint)))
    }

    /// Replaces a failed or missed backup, unless the diagnosis shows a fault that would stop the next one.
    fn try_another_backup(
        &mut self,
        symptom: &Symptom<'_>,
        diagnosed: &Diagnosed,
        is_over: bool,
    ) -> Option<Progress> {
        let may_pass = matches!(diagnosed.remedy, Remedy::Wait | Remedy::LookAtDatabase);
        if let Symptom::MissedRun(run) = symptom {
            let has_no_cause = matches!(diagnosed.remedy, Remedy::Nothing | Remedy::LookFurther);
            return (is_over || may_pass || has_no_cause)
                .then(|| self.replace_missed_run(run))
                .flatten();
        }
        if !is_over && !may_pass {
            // The cause is unknown, so retry the backup but still report the failure. The new pod
            // leaves a log to diagnose, and a success ends the alarm.
            if diagnosed.cause == Cause::CannotTell
                && let Some(failed) = self.find_backup_to_retry()
                && failed.state == BackupState::Failed
            {
                self.retry_backup(&failed.storage, &diagnosed.describe_cause());
            }
            return None;
        }
        if let Some(grace) = &self.cluster_grace {
            return Some(grace.to_progress(diagnosed.describe_cause()));
        }

        let failed = self.find_backup_to_retry()?;
        let storage = &failed.storage;
        if is_over && self.cluster.health(storage).has_passed() {
            let problem = format!("a backup has failed, but {storage} passes its probe");
            return Some(self.retry_backup(storage, &problem));
        }
        // A stuck Backup would block its replacement.
        if !may_pass || failed.state != BackupState::Failed {
            return None;
        }
        let progress = self.retry_backup(storage, &diagnosed.describe_cause());
        // After a second failure in a row the attempts continue, but a person has to look.
        (!self.follows_failure(failed)).then_some(progress)
    }

    /// Starts a backup where the schedule writes, unless the schedule itself is broken.
    fn replace_missed_run(&mut self, run: &NextRun<'_>) -> Option<Progress> {
        let storage = self
            .find_working_storage(&run.schedule.storage)
            .filter(|storage| self.may_retry(storage) && !self.has_broken_schedule(run))?;
        Some(self.attempt_backup(CATCH_UP_PURPOSE, &storage.name, &run.describe_miss()))
    }

    fn find_backup_to_retry(&self) -> Option<&'a BackupObject> {
        let storages = self.cluster.scheduled_storages();
        storages
            .filter(|storage| self.may_retry(storage))
            .filter(|storage| !matches!(self.trusted_health(&storage.name), Health::Fails(_)))
            .find_map(|storage| {
                let backups = self.live.backups_on(&storage.name);
                self.clock.find_failed_last_backup(backups)
            })
    }

    pub(super) fn follows_failure(&self, failed: &BackupObject) -> bool {
        let backups = self.live.backups_on(&failed.storage);
        let earlier = backups.filter(|backup| backup.meta.created_at < failed.meta.created_at);
        self.clock.has_failed_last_backup(earlier)
    }

    /// Returns whether the schedule has missed its previous run too, or has never run, and nothing shows
    /// that the cluster was not ready.
    fn has_broken_schedule(&self, run: &NextRun<'_>) -> bool {
        let history = self.schedule_history(self.before_failover_delay());
        let backups = history.list_backups_of(run.schedule);
        let successes = backups
            .iter()
            .copied()
            .filter(|backup| backup.is_restorable());
        let newest = successes.max_by_key(|backup| backup.ended_at());
        let has_missed_before = newest.is_none_or(|backup| {
            let tested = backup.tested_change.as_ref();
            tested.is_some_and(|tested| tested.incident == CATCH_UP_PURPOSE)
        });
        // A run that has failed, or has gone to another storage, shows that the operator starts them.
        let created_at = newest.and_then(|backup| backup.meta.created_at);
        let has_run_since = backups
            .iter()
            .any(|backup| backup.schedule.is_some() && backup.meta.created_at > created_at);

        (has_missed_before || history.has_missed_next_run_too(run))
            && !has_run_since
            && self.live.state.in_state_since(&["ready"]) <= newest.and_then(BackupObject::ended_at)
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

    pub(super) fn new_key_command(&self, storage: &str) -> SuggestedCommand {
        let clusters = self.fleet.clusters.iter().copied();
        self.cluster.new_key_command(clusters, storage)
    }

    /// Describes a failure that leeward cannot fix.
    fn explain(&self, symptom: &Symptom<'_>, diagnosed: &Diagnosed) -> Progress {
        let commands = self.cluster.commands;
        let cause = diagnosed.describe_cause();
        let mut message = format!("{cause}: {}", diagnosed.advice);

        let silence = match symptom {
            Symptom::MissedRun(run) => Some((run.describe_miss(), self.operator_command())),
            Symptom::MissingBinlogs(problem, logs) => Some((problem.clone(), logs.clone())),
            Symptom::Failure | Symptom::FailedTest(_) | Symptom::SharedFault(_) => None,
        };
        if let Some((problem, inspect)) = silence {
            if matches!(diagnosed.remedy, Remedy::Nothing | Remedy::LookFurther) {
                let message = format!("{problem}; the diagnosis finds no cause");
                return Progress::new(Reason::Diagnosis, message).hint(inspect);
            }
            message = format!("{problem}; {message}");
        } else if diagnosed.rescue() == Rescue::NotNeeded {
            let message =
                "the cluster or a backup has failed, but the diagnosis finds no fault now";
            return Progress::new(Reason::Diagnosis, message).hint(commands.diagnose());
        }

        // The commands that the diagnosis suggests need a cluster in Git.
        let hint = match (
            find_blamed_storage(self.cluster, diagnosed),
            &diagnosed.next,
        ) {
            _ if !self.cluster.is_managed => commands.diagnose().into(),
            (Some(storage), _) if diagnosed.remedy == Remedy::Rotate => {
                self.new_key_command(&storage.name).into()
            }
            (_, Some(next)) => next.clone(),
            (_, None) => commands.diagnose().into(),
        };
        Progress::new(Reason::Diagnosis, message).hint(hint)
    }
}

fn new_incident(
    cluster: &ObservedCluster<'_>,
    action: Action,
    storage: &Storage,
    diagnosis: DiagnosisRef,
    plan: IncidentPlan,
) -> Box<NewIncident> {
    Box::new(NewIncident {
        action,
        storage: storage.name.clone(),
        server: cluster.server_of(storage),
        diagnosis: Some(diagnosis),
        earlier_ids: BTreeSet::new(),
        replaces: None,
        plan,
    })
}
