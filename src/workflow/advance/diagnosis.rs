//! Runs `diagnose` for clusters, and reads from each report what a rescue depends on.

use std::sync::Arc;

use jiff::Timestamp;

use super::snapshot::Snapshot;
use crate::advance::{
    KeyState, Outage, Progress, Reason, Rescue, RescueEvidence, SiteLocation,
    needs_collector_restart,
};
use crate::diagnose::{Cause, ProbeSummary, Remedy};
use crate::kubernetes::KubeOptions;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::duration::format_time;
use crate::model::incident::Action;
use crate::model::observed::BackupObject;
use crate::report::{AdvanceStep, DiagnosisReport, StepKind};
use crate::workflow::diagnose::{ClusterDiagnosis, SharedReads};
use crate::workflow::shared::probes::{ProbeCache, RunClock, map_by_server};

/// Diagnoses clusters in parallel. They share the reads of Git, the probes of storages and the
/// connections to the sites.
pub(super) struct Diagnoser<'a> {
    snapshot: &'a Snapshot<'a>,
    shared: SharedReads<'a>,
    pub(super) probes: Arc<ProbeCache>,

    pub(super) clock: RunClock,
}

/// A cluster to diagnose. The snapshot must have read it.
#[derive(Clone)]
pub(super) struct DiagnosisJob<'a> {
    pub(super) cluster: &'a Cluster,
    /// `None` selects the storage that fails.
    pub(super) storage: Option<String>,
    pub(super) writes_test_object: bool,
}

impl<'a> Diagnoser<'a> {
    pub(super) fn new(snapshot: &'a Snapshot<'a>) -> Self {
        let probes = Arc::default();
        Self {
            snapshot,
            shared: SharedReads::for_several(snapshot.workspace, Arc::clone(&probes)),
            probes,
            clock: RunClock::start(snapshot.now),
        }
    }

    /// Returns a report for each job, from the cluster's objects, its logs and probes of its storages.
    pub(super) fn diagnose(
        &self,
        jobs: &[DiagnosisJob<'_>],
    ) -> Vec<anyhow::Result<DiagnosisReport>> {
        self.diagnose_on_sites(
            jobs.iter()
                .map(|job| (job.clone(), self.snapshot.access(job.cluster))),
        )
    }

    /// Like [`Self::diagnose`], for clusters whose site does not follow from Git.
    pub(super) fn diagnose_on_sites<'j>(
        &self,
        jobs: impl Iterator<Item = (DiagnosisJob<'j>, KubeOptions)>,
    ) -> Vec<anyhow::Result<DiagnosisReport>> {
        let Self {
            snapshot, shared, ..
        } = self;
        let now = snapshot.now;
        let diagnoses: Vec<ClusterDiagnosis<'_>> = jobs
            .map(|(job, access)| ClusterDiagnosis {
                cluster: job.cluster,
                access,
                storage: job.storage,
                reads_secrets: snapshot.reads_secrets(),
                writes_test_object: job.writes_test_object,
                timeout: snapshot.request.build.timeout,
                repository: &snapshot.fetched,
            })
            .collect();
        map_by_server(
            &diagnoses,
            |diagnosis| diagnosis.cluster.backup.storages.values(),
            |diagnosis| diagnosis.run(shared, now),
        )
    }
}

/// The diagnosis of a cluster that shows a failure.
pub(super) struct ClusterFailure<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    pub(super) cluster: &'a Cluster,
    pub(super) report: DiagnosisReport,
}

/// The step that `advance` takes for a refused key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyStep {
    Create,
    RestartCollector,
    TakeBackup,
}

impl ClusterFailure<'_> {
    pub(super) const NO_FAULT: &'static str =
        "the cluster or a backup has failed, but the diagnosis finds no fault now";

    pub(super) fn await_recovery(&self) -> Progress {
        Progress::new(Reason::TemporaryFault, self.describe_cause())
            .waiting_for("a backup that succeeds")
    }

    pub(super) fn key_step(&self) -> Option<KeyStep> {
        let Self {
            snapshot,
            cluster,
            report,
        } = self;
        let (true, Ok(live)) = (snapshot.reads_secrets(), snapshot.live(cluster)) else {
            return None;
        };
        let (storage, _) = self.failing_storage()?;
        let probe = report
            .probes
            .iter()
            .find(|probe| probe.storage.as_ref() == Some(&storage))?;
        let contradiction = report
            .contradiction
            .as_ref()
            .map(|found| &found.contradiction);

        match KeyState::find(report.remedy, probe, contradiction)? {
            KeyState::Refused => snapshot.config().create_keys.then_some(KeyStep::Create),
            KeyState::Replaced
                if needs_collector_restart(&cluster.backup, &storage, live.backups) =>
            {
                Some(KeyStep::RestartCollector)
            }
            KeyState::Replaced => Some(KeyStep::TakeBackup),
        }
    }

    pub(super) fn decide(&self) -> Rescue {
        if self.key_step().is_some() {
            return Rescue::Propose(Action::Rotate);
        }

        let report = &self.report;
        let evidence = RescueEvidence {
            remedy: report.remedy,
            confidence: report.leading_suspect.confidence,
            repair: report.repair.as_ref(),
            track_record: report.worked_before.as_ref().map(|record| record.answer),
            has_good_backup: self.last_good_backup().is_some(),
        };
        evidence.decide()
    }

    pub(super) fn last_good_backup(&self) -> Option<Timestamp> {
        let backup = self.report.site.as_ref()?.last_good_backup.as_ref()?;
        Some(backup.completed_at)
    }

    /// Returns the name and the endpoint of the diagnosed storage, if Git still sends backups or
    /// binlogs there.
    pub(super) fn failing_storage(&self) -> Option<(String, String)> {
        let spec = &self.cluster.backup;
        let name = (self.report.subject.storages.iter()).find(|name| spec.uses(name))?;
        Some((name.clone(), spec.storages.get(name)?.endpoint()))
    }

    pub(super) fn describe_cause(&self) -> String {
        let cause = self.report.leading_suspect.cause;
        let storage = self.report.subject.storages.first();
        let description = cause.description_for(storage.map_or("the storage", String::as_str));
        format!("{description} ({})", cause.name())
    }

    /// Hands the diagnosis over to a person.
    pub(super) fn to_progress(&self) -> Progress {
        let message = format!("{}: {}", self.describe_cause(), self.report.advice);
        let progress = Progress::new(Reason::Diagnosis, message);

        if self.report.remedy == Remedy::Rotate
            && let Some((storage, _)) = self.failing_storage()
        {
            return progress.hint(self.snapshot.new_key_command(self.cluster, &storage));
        }

        let next = self.report.next.clone();
        progress.hint(next.unwrap_or_else(|| self.snapshot.diagnose_command(self.cluster).into()))
    }

    pub(super) fn to_step(&self) -> AdvanceStep {
        let last_good = (self.last_good_backup())
            .map(|time| format!(" Its last good backup is from {}.", format_time(time)));
        let replaced = match self.key_step() {
            Some(KeyStep::RestartCollector | KeyStep::TakeBackup) => {
                " The key that its Secret has now works."
            }
            Some(KeyStep::Create) | None => "",
        };
        AdvanceStep {
            kind: StepKind::Diagnosis,
            message: format!(
                "Backups of {} fail: {}.{}{replaced}",
                self.snapshot.display_name(self.cluster),
                self.describe_cause(),
                last_good.unwrap_or_default()
            ),
            clusters: vec![self.cluster.id.to_string()],
        }
    }

    /// Returns whether the outage of `endpoint` calls for a rescue of another cluster too.
    pub(super) fn also_affects(&self, endpoint: &str, other: &Cluster) -> bool {
        let outage = Outage {
            endpoint,
            seen_from: self.snapshot.location(&self.cluster.id),
            started_at: (self.report.site.as_ref())
                .and_then(|site| Some(site.failure_period.as_ref()?.started_at)),
            is_confirmed_by_probe: self.is_confirmed_by_probe(),
        };
        self.snapshot.is_affected(other, &outage)
    }

    pub(super) fn is_confirmed_by_probe(&self) -> bool {
        let cause = self.report.leading_suspect.cause;
        let storages = &self.report.subject.storages;
        let confirms = |probe: &ProbeSummary| {
            probe.cause == cause
                && (probe.storage.as_ref()).is_some_and(|name| storages.contains(name))
        };
        // A name that does not resolve here may do so on the other site.
        cause != Cause::DnsFailure && self.report.probes.iter().any(confirms)
    }
}

impl Snapshot<'_> {
    pub(super) fn location<'a>(&'a self, id: &'a ClusterId) -> SiteLocation<'a> {
        SiteLocation {
            context: self
                .config()
                .resolve_context(id, self.request.access.context.as_deref()),
            namespace: id.namespace.as_deref(),
        }
    }

    /// Returns whether another cluster's outage calls for a rescue of `cluster` too.
    pub(super) fn is_affected(&self, cluster: &Cluster, outage: &Outage<'_>) -> bool {
        let spec = &cluster.backup;
        let is_on_endpoint = |name: &String| {
            spec.storages
                .get(name)
                .is_some_and(|storage| storage.endpoint() == outage.endpoint)
        };
        if !spec
            .storages
            .keys()
            .any(|name| spec.uses(name) && is_on_endpoint(name))
        {
            return false;
        }
        let Ok(live) = self.live(cluster) else {
            return false;
        };

        let is_there = |backup: &&BackupObject| is_on_endpoint(&backup.storage);
        outage.also_affects(
            self.location(&cluster.id),
            live.backups.iter().filter(is_there),
        )
    }
}
