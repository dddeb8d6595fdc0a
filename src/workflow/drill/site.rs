//! Carries out the steps of the drill on one site, or describes them in a dry run.

use leeward_adapters::errors::to_failure;
use leeward_core::drill::{
    Action, DrillObjects, Queue, Removal, Step, build_check_job, decide, hide_in_restore,
};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::drill::{DrillFailure, DrillRecords, NAME, ProvenRestore};
use leeward_core::model::live::ErrorReason;
use leeward_core::model::observed::Meta;
use leeward_core::report::drill::{ClusterDrill, DrillError, DrillState, RunningDrill, SiteDrill};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use serde_json::Value;

use super::evidence::{DrilledCluster, StepError};
use super::namespace::{DrillNamespace, request_failure};
use super::scope::{Scope, Site};

/// The most steps in one round. This ends the round if something keeps undoing its writes.
const MAX_STEPS: usize = 20;

#[derive(Clone)]
pub(super) struct SiteRun<'a> {
    scope: &'a Scope<'a>,
    site: &'a Site,
    /// `None` until the namespace was read.
    queue: Option<Queue>,
    records: DrillRecords,
    report: SiteDrill,
    is_finished: bool,
}

impl<'a> SiteRun<'a> {
    pub(super) fn new(scope: &'a Scope<'a>, site: &'a Site) -> Self {
        let report = SiteDrill {
            context: site.access.context.clone(),
            namespace: scope.settings.namespace.clone(),
            ..SiteDrill::default()
        };
        Self {
            scope,
            site,
            queue: None,
            records: DrillRecords::default(),
            report,
            is_finished: false,
        }
    }

    pub(super) fn take_due_steps(mut self) -> Self {
        if !self.is_finished {
            self.report.running = None;
            if let Err(error) = self.run_round() {
                self.report.error = Some(to_failure(&error).into());
            }
            self.is_finished = self.report.running.is_none();
        }
        self
    }

    pub(super) fn awaited_event(&self) -> Option<String> {
        let drill = self.report.running.as_ref()?;
        let subject = self
            .report
            .qualify(drill.cluster.as_ref().unwrap_or(&self.report.namespace));
        Some(format!("{subject}: waiting for {}", drill.waiting_for))
    }

    fn run_round(&mut self) -> anyhow::Result<()> {
        let Scope {
            workspace,
            settings,
            clock,
            request,
            ..
        } = self.scope;
        let mut namespace =
            DrillNamespace::connect(workspace.sites(), &self.site.access, &settings.namespace)?;

        // On a site without drills, a denied read is only a warning, because the set-up creates no
        // account there.
        if self.site.clusters.is_empty() && namespace.is_denied() {
            self.report.warning = Some(format!(
                "access to namespace `{}` was denied, so it was not checked for a leftover copy",
                settings.namespace
            ));
            return Ok(());
        }

        for _ in 0..MAX_STEPS {
            let objects = match namespace.read()? {
                Some(objects) => objects,
                None if self.site.clusters.is_empty() => return Ok(()),
                None => return Err(self.refuse_missing_setup().into()),
            };
            self.records.clone_from(&objects.records);
            let queue = self.queue.clone().unwrap_or_else(|| self.create_queue());
            self.queue = Some(queue.clone());

            let step = decide(&objects, &queue, settings, clock.now())?;
            let is_last = matches!(
                step,
                Step::Idle | Step::Wait { .. } | Step::LeftBehind { .. }
            );
            self.take_step(&mut namespace, &objects, step)?;
            if is_last || request.is_dry_run {
                return Ok(());
            }
        }
        anyhow::bail!(
            "something keeps undoing the changes in namespace `{}`",
            settings.namespace
        )
    }

    fn take_step(
        &mut self,
        namespace: &mut DrillNamespace<'_>,
        objects: &DrillObjects,
        step: Step<'_>,
    ) -> Result<(), Failure> {
        match step {
            Step::Idle => {}
            Step::Wait { cluster, event } => self.wait(cluster, event),
            Step::LeftBehind { kind, name } => self.report_left_behind(&kind, &name),
            Step::CleanUp(removals) => self.clean_up(namespace, &removals)?,
            Step::Cancel(name, removals) => {
                self.report.steps.push(format!(
                    "cancel the drill of {name}, which is excluded or not in Git"
                ));
                self.clean_up(namespace, &removals)?;
            }
            Step::Act(name, action) => {
                let cluster = DrilledCluster {
                    scope: self.scope,
                    id: self
                        .site
                        .find(name)
                        .expect("the queue has only this site's clusters"),
                    objects,
                    name,
                };
                match self.act(namespace, &cluster, action) {
                    Ok(()) => {}
                    Err(StepError::Drill(failure)) => {
                        self.record(namespace, &cluster, Err(failure))?;
                    }
                    Err(StepError::Run(failure)) => return Err(failure),
                }
            }
        }
        Ok(())
    }

    fn act(
        &mut self,
        namespace: &mut DrillNamespace<'_>,
        cluster: &DrilledCluster<'_>,
        action: Action<'_>,
    ) -> Result<(), StepError> {
        let settings = self.scope.settings;
        let (description, manifests) = match action {
            Action::Record(result) => return Ok(self.record(namespace, cluster, result)?),
            Action::Diagnose { backup, symptom } => {
                return Err(cluster.diagnose(namespace, &backup, symptom).into());
            }
            Action::CreateCopy => {
                let plan = cluster.plan(namespace)?;
                let copy = &cluster.copy_for_manifests(&plan.source.copy)?;
                let job =
                    build_check_job(copy, &plan.expectation, &settings.checks_for(cluster.id));
                let description = format!(
                    "create a copy of {} in namespace `{}`",
                    cluster.name, settings.namespace
                );
                (
                    description,
                    vec![copy.clone(), plan.build_restore(copy), job],
                )
            }
            Action::CreateRestore { copy } => {
                let plan = cluster.plan(namespace)?;
                let description = format!(
                    "restore backup `{}` from `{}`",
                    plan.expectation.backup, plan.expectation.storage
                );
                let copy = cluster.copy_for_manifests(copy)?;
                (description, vec![plan.build_restore(&copy)])
            }
            Action::CreateCheck { copy, expectation } => {
                let copy = cluster.copy_for_manifests(copy)?;
                let job = build_check_job(&copy, &expectation, &settings.checks_for(cluster.id));
                ("check the restored data".to_owned(), vec![job])
            }
        };
        self.create_first(namespace, cluster.name, description, manifests)
    }

    /// Creates the first of `manifests`. A dry run shows those of the later steps too.
    fn create_first(
        &mut self,
        namespace: &mut DrillNamespace<'_>,
        cluster: &str,
        description: String,
        mut manifests: Vec<Value>,
    ) -> Result<(), StepError> {
        if self.scope.request.is_dry_run {
            manifests.iter_mut().for_each(hide_in_restore);
            self.report.manifests = manifests;
            self.report.steps.push(description);
            self.wait(Some(cluster), "a run without `--dry-run`".to_owned());
            return Ok(());
        }

        match namespace.create(manifests.swap_remove(0)) {
            Ok(true) => self.report.steps.push(description),
            Ok(false) => {}
            Err(error) if error.reason == ErrorReason::Rejected => {
                return Err(DrillFailure::rejected(&error.message).into());
            }
            Err(error) => return Err(request_failure(error).into()),
        }
        Ok(())
    }

    fn record(
        &mut self,
        namespace: &mut DrillNamespace<'_>,
        cluster: &DrilledCluster<'_>,
        result: Result<ProvenRestore, DrillFailure>,
    ) -> Result<(), Failure> {
        let copy_uid = cluster
            .objects
            .copy()
            .map(|copy| Meta::from_object(copy).uid);
        let record =
            self.records
                .after_attempt(cluster.name, copy_uid, result, self.scope.clock.now());
        if self.scope.request.is_dry_run || namespace.store(&self.records, cluster.name, &record)? {
            self.report
                .steps
                .push(format!("record the result for {}", cluster.name));
            self.records
                .clusters
                .insert(cluster.name.to_owned(), record);
        }
        Ok(())
    }

    fn clean_up(
        &mut self,
        namespace: &mut DrillNamespace<'_>,
        removals: &[Removal],
    ) -> Result<(), Failure> {
        if self.scope.request.is_dry_run {
            self.wait(None, "a run without `--dry-run`".to_owned());
        } else {
            removals
                .iter()
                .try_for_each(|removal| namespace.remove(removal))?;
        }
        self.report
            .steps
            .push("delete the copy and its volume".to_owned());
        self.report.steps.dedup();
        Ok(())
    }

    fn wait(&mut self, cluster: Option<&str>, waiting_for: String) {
        self.report.running = Some(RunningDrill {
            cluster: cluster.map(str::to_owned),
            waiting_for,
        });
    }

    fn selected_clusters(
        &self,
    ) -> impl Iterator<Item = (&'a ClusterId, &'a Option<Failure>)> + use<'a> {
        let requested = self.scope.requested.as_ref();
        self.site
            .clusters
            .iter()
            .filter(move |(id, _)| requested.is_none_or(|only| only == *id))
    }

    fn create_queue(&self) -> Queue {
        let readable = self
            .selected_clusters()
            .filter(|(_, error)| error.is_none());
        Queue {
            clusters: readable.map(|(id, _)| id.namespaced_name()).collect(),
            included: self
                .site
                .clusters
                .keys()
                .map(ClusterId::namespaced_name)
                .collect(),
            excluded: self.site.excluded.clone(),
            is_requested: self.scope.requested.is_some(),
            initial_records: self.records.clone(),
        }
    }

    fn refuse_missing_setup(&self) -> Failure {
        let namespace = &self.report.namespace;
        refused(format!("namespace `{namespace}` is not set up for drills: it has no ConfigMap `{NAME}`"))
            .hint("check `drill.namespace` in leeward.yaml, and follow the steps that your `init` command prints")
    }

    fn report_left_behind(&mut self, kind: &str, name: &str) {
        let describe = SuggestedCommand::kubectl("describe")
            .operand(kind.to_lowercase())
            .operand(name)
            .flag("--namespace", &self.report.namespace)
            .append(&self.site.access.to_flags());
        self.report.error = Some(DrillError {
            state: DrillState::Failed,
            message: format!(
                "{kind} `{name}` of the last drill still exists, so no drill can start"
            ),
            hint: Some(describe.into()),
        });
    }

    pub(super) fn into_report(mut self) -> SiteDrill {
        let is_unknown = self.site.clusters.is_empty()
            && self.site.excluded.is_empty()
            && self.scope.unread.is_empty();
        // A run that covers no cluster must not report that all is well, unless it has cleaned up.
        if is_unknown && self.report.steps.is_empty() && self.report.running.is_none() {
            let refusal = refused("no cluster that the repository declares runs on this site")
                .hint(Hint::flag(Flag::CONTEXT, placeholder("NAME")));
            self.report.error.get_or_insert(refusal.into());
        }
        let Some(queue) = &self.queue else {
            return self.report;
        };
        self.report.next_due_at = queue.next_due_at(&self.records, self.scope.settings.interval());
        for (id, error) in self.selected_clusters() {
            let cluster = id.namespaced_name();
            self.report.clusters.push(ClusterDrill {
                record: self.records.clusters.get(&cluster).cloned(),
                is_new: queue.has_new_result(&self.records, &cluster),
                error: error.clone().map(DrillError::from),
                cluster,
            });
        }

        let failed = self
            .report
            .settled_clusters()
            .find(|cluster| cluster.state() >= DrillState::Refused);
        let failed = failed.and_then(|failed| self.site.find(&failed.cluster));
        if self.report.error.is_none() && (failed.is_some() || self.report.running.is_some()) {
            let unfinished = self
                .scope
                .requested
                .as_ref()
                .filter(|id| !queue.has_new_result(&self.records, &id.namespaced_name()));
            let command = SuggestedCommand::drill()
                .optional_flag(
                    Flag::CLUSTER,
                    unfinished.or(failed).map(ToString::to_string),
                )
                .switch(Flag::WAIT)
                .append(&self.site.access.to_flags());
            self.report.next = Some(self.scope.request.repository.apply_to(command).into());
        }
        self.report
    }
}
