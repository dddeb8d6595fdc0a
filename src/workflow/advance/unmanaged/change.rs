//! Plans the change that a person has to make in a failing cluster, as `plan --manual` does. The
//! target is probed and chosen as for a pull request.

use std::collections::BTreeMap;

use leeward_adapters::errors::to_failure;
use leeward_core::advance::controller::{Diagnosed, NewIncident, Targets};
use leeward_core::advance::{Progress, Reason, buffer_flags};
use leeward_core::failure::refused;
use leeward_core::model::backup::Storage;
use leeward_core::model::everest::everest_advice;
use leeward_core::model::finding::{Finding, Level, ids};
use leeward_core::plan::selection::TargetRanking;
use leeward_core::readiness::{
    OutageRehearsal, RehearsalError, TargetObstacle, check_target_choice, choose_target,
};
use leeward_core::report::{DiagnosisReport, FindingReport, ManualChange};
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

use crate::workflow::advance::observer::Observer;
use crate::workflow::advance::proposal_spec::{ProposalSpec, RescueSpec};
use crate::workflow::advance::run_log::RunLog;
use crate::workflow::advance::subject::Subject;
use crate::workflow::advance::targets::probe_targets;
use crate::workflow::recovery::{
    KeyOptions, RecoveryRequest, WatchedCluster, rehearse_manual_change,
};

pub(super) struct ChangePlanner<'a> {
    pub(super) observer: &'a Observer<'a>,
    pub(super) subject: &'a Subject<'a>,
    pub(super) watched: &'a WatchedCluster,
    pub(super) report: &'a DiagnosisReport,
    pub(super) incident: &'a NewIncident,
}

struct PlannedChange {
    change: ManualChange,
    findings: Vec<Finding>,
    /// `None` for a repair.
    target: Option<String>,
    /// The storage that would receive the backups.
    destination: Option<Storage>,
}

impl ChangePlanner<'_> {
    pub(super) fn run(&self, log: &mut RunLog) -> (Progress, Option<ManualChange>) {
        let watched = self.watched;
        let may_write = self.observer.snapshot.may_write_probe();
        let diagnosed =
            Diagnosed::from_report(self.report, &self.subject.cluster.backup, may_write);
        let cause = diagnosed.describe_cause();
        // Plan no change if a cluster on another site has the same name, because the planner would
        // give this cluster the folder of the other one.
        if watched.namesake.is_some() {
            let progress = Progress::new(Reason::Diagnosis, cause);
            return (progress.hints(watched.source_hint()), None);
        }

        let targets = self.list_targets();
        let (planned, message) = match self.choose(&targets) {
            Ok(planned) => (Some(planned), cause),
            Err(obstacle) => (None, format!("{cause}; {}", describe(obstacle))),
        };
        let progress = Progress::new(Reason::Diagnosis, message);

        let destination = planned
            .as_ref()
            .and_then(|planned| planned.destination.as_ref());
        if let Some(advice) = everest_advice(&watched.deployer, destination) {
            let advice = if self.incident.action.is_outage() {
                advice
            } else {
                format!(
                    "in BackupStorage `{}`: {}",
                    self.incident.storage, self.report.advice
                )
            };
            return (progress.hint(advice), None);
        }

        let progress = progress.hints(watched.source_hint());
        let Some(mut planned) = planned else {
            let mut commands: Vec<Hint> = targets
                .iter()
                .map(|target| self.command(target.as_ref()).into())
                .collect();
            if commands.is_empty() {
                commands.push(self.command(None).append(&buffer_flags()).into());
            }
            return (progress.hints(commands), None);
        };

        for finding in planned.findings {
            // This change has no pull request in which an approver would see the findings. So
            // report the warnings here, and treat a Secret that was not checked as a warning too.
            if finding.level == Level::Warn || finding.id == ids::SECRET_DECLARED {
                log.findings.push(FindingReport::new(&Finding {
                    level: Level::Warn,
                    message: format!("{}: {}", watched.display_name(), finding.message),
                    // Drop a hint that suggests flags of `plan`, which `advance` lacks.
                    hint: finding.hint.filter(|hint| !matches!(hint, Hint::Flags(_))),
                    ..finding
                }));
            }
        }
        planned.change.cluster = watched.display_name();
        planned.change.files.clone_from(&watched.files);
        (
            progress.hint(self.command(planned.target.as_ref())),
            Some(planned.change),
        )
    }

    /// Returns the target of each plan to try. A repair has one plan without a target.
    fn list_targets(&self) -> Vec<Option<String>> {
        if !self.incident.action.is_outage() {
            return vec![None];
        }
        let snapshot = self.observer.snapshot;
        let ranking = TargetRanking::new(
            snapshot.config(),
            &[self.subject.cluster],
            None,
            &[self.incident.server.clone()].into(),
        );
        ranking
            .preferred
            .into_iter()
            .map(|target| Some(target.name))
            .collect()
    }

    fn choose(&self, targets: &[Option<String>]) -> Result<PlannedChange, TargetObstacle> {
        let snapshot = self.observer.snapshot;
        if targets.is_empty() {
            let failure = refused("`leeward.yaml` has no target on another server");
            return Err(TargetObstacle::PlanFailed(failure));
        }

        let mut changes = BTreeMap::new();
        let mut outages = Vec::new();
        for target in targets {
            let name = target.clone().unwrap_or_default();
            let planned = self
                .to_request(target.as_ref())
                .map_err(|error| RehearsalError::Failed(to_failure(&error)))
                .and_then(|request| {
                    rehearse_manual_change(snapshot.workspace, &request, snapshot.now)
                });
            let outcome = planned.map(|(change, plan)| {
                changes.insert(name.clone(), (target, change, plan.findings.clone()));
                plan.into()
            });
            outages.push(OutageRehearsal {
                storage: self.incident.storage.clone(),
                target: name,
                outcome,
            });
        }
        if let Some(choice) = check_target_choice(snapshot.config(), &outages) {
            return Err(TargetObstacle::PlanFailed(refused(choice.message)));
        }

        let probed = if self.incident.action.is_outage() {
            outages.as_slice()
        } else {
            &[]
        };
        let probes = probe_targets(self.observer, &[(self.subject, probed)]).remove(0);
        let targets = Targets {
            rehearsals: outages,
            probes,
        };

        let choice = choose_target(&targets.candidates())?;
        let (target, change, findings) = changes
            .remove(&choice.rehearsal.target)
            .expect("the chosen target has a plan");
        Ok(PlannedChange {
            change,
            findings: [choice.findings, findings].concat(),
            target: target.clone(),
            destination: choice.recovery.storages.first().cloned(),
        })
    }

    fn to_spec(&self) -> ProposalSpec<'_> {
        ProposalSpec {
            rescue: Some(RescueSpec {
                action: self.incident.action,
                storage: &self.incident.storage,
                // Only a repair needs the diagnosis, which has the new value.
                diagnosis: self.incident.action.is_in_place().then_some(self.report),
                target: None,
            }),
            ..ProposalSpec::FIRST_STAGE
        }
    }

    fn to_request(&self, target: Option<&String>) -> anyhow::Result<RecoveryRequest> {
        let mut request = self.to_spec().to_request(self.observer.snapshot, &[])?;
        request.selection.clusters = vec![self.watched.id.namespaced_name()];
        request.access = Some(self.watched.live.access.clone());
        request.target.name = target.cloned();
        // Leave the action open for an outage, so that the planner derives it from the target: a
        // failover or a buffer.
        request.incident.action.take_if(|action| action.is_outage());
        request.flags.plan_only = Arguments::new().switch(Flag::MANUAL);
        // The probes test the keys, so the planner needs none.
        request.keys = KeyOptions::default();
        Ok(request)
    }

    fn command(&self, target: Option<&String>) -> SuggestedCommand {
        let snapshot = self.observer.snapshot;
        let command = snapshot
            .command(Subcommand::Plan)
            .switch(Flag::MANUAL)
            .append(&self.watched.to_flags())
            .append(&self.to_spec().flags(snapshot, []).settings)
            .optional_flag(Flag::TO, target);
        if self.incident.action.is_outage() {
            command.without(&[Flag::ACTION])
        } else {
            command
        }
    }
}

fn describe(obstacle: TargetObstacle) -> String {
    match obstacle {
        TargetObstacle::PlanFailed(failure) => failure.message,
        TargetObstacle::PlanRefused(findings) | TargetObstacle::TargetUnusable(findings) => {
            let messages: Vec<String> = findings
                .into_iter()
                .map(|finding| finding.message)
                .collect();
            messages.join("; ")
        }
    }
}
