//! Translates a change that is due into a `propose` request, and into the equivalent command.

use leeward_core::model::cluster::Cluster;
use leeward_core::model::incident::{Action, Stage};
use leeward_core::plan::{Delivery, StorageScope};
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::report::{DiagnosisFilter, DiagnosisReport};
use leeward_core::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};

use super::snapshot::Snapshot;
use crate::workflow::propose::{PullRequestOptions, PushOptions, publish};
use crate::workflow::recovery::{
    ClusterFindings, IncidentOptions, KeyOptions, RecoveryFlags, RecoveryOutcome, RecoveryRequest,
    RepairOptions, SavedDiagnosis, SelectionOptions, TargetOptions, build_report,
    failure_if_refused, plan_recovery,
};

/// The change to propose, apart from its clusters.
pub(super) struct ProposalSpec<'a> {
    /// `None` lets `propose` find or name the incident.
    pub(super) incident: Option<String>,
    pub(super) stage: Stage,
    /// Set for stage protect.
    pub(super) rescue: Option<RescueSpec<'a>>,
}

/// The first stage of an incident.
#[derive(Clone, Copy)]
pub(super) struct RescueSpec<'a> {
    pub(super) action: Action,
    /// The name of the failed storage.
    pub(super) storage: &'a str,
    /// `None` if backups leave a storage that has not failed.
    pub(super) diagnosis: Option<&'a DiagnosisReport>,
    /// `None` for a repair, and until the target is chosen.
    pub(super) target: Option<&'a ProbedTarget>,
}

pub(super) struct ProbedTarget {
    pub(super) name: String,
    /// The warnings and notes of its probes.
    pub(super) findings: ClusterFindings,
    /// Whether a probe of the target has timed out. The planner then gets no keys, because it would
    /// wait for the same timeout if it read the target.
    pub(super) has_timed_out: bool,
}

impl ProposalSpec<'_> {
    pub(super) const FIRST_STAGE: Self = Self {
        incident: None,
        stage: Stage::Protect,
        rescue: None,
    };

    /// Returns the `propose` command that does the same.
    pub(super) fn command<'a>(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: impl IntoIterator<Item = &'a Cluster>,
    ) -> SuggestedCommand {
        let flags = self.flags(snapshot, clusters);
        (snapshot.command(Subcommand::Propose))
            .append(&flags.settings)
            .append(&flags.clusters)
            .append(&flags.stage)
            .switch(Flag::PR)
            .append(&snapshot.forge_flags())
    }

    /// Returns the command that prints the same change as a script, which needs neither Git nor the forge.
    pub(super) fn direct_command<'a>(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: impl IntoIterator<Item = &'a Cluster>,
    ) -> SuggestedCommand {
        let flags = self.flags(snapshot, clusters);
        snapshot
            .command(Subcommand::Plan)
            .append(&flags.settings)
            .append(&flags.clusters)
            .append(&flags.stage)
            .switch(Flag::DIRECT)
    }

    pub(super) fn flags<'a>(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: impl IntoIterator<Item = &'a Cluster>,
    ) -> RecoveryFlags {
        let mut settings = Arguments::new().optional_flag(Flag::INCIDENT, self.incident.as_ref());
        if let Some(RescueSpec {
            action,
            storage,
            diagnosis,
            target,
        }) = self.rescue
        {
            settings = settings
                .flag(Flag::ACTION, action.as_str())
                .flag(Flag::STORAGE, storage)
                .optional_flag(Flag::TO, target.map(|target| &target.name));
            if let Some(repair) = diagnosis
                .and_then(|diagnosis| diagnosis.repair.as_ref())
                .filter(|_| action == Action::Repair)
            {
                settings = settings.optional_flag(repair.field.flag().0, repair.value.as_ref());
            }
        }

        let later_stage = (self.stage != Stage::Protect).then(|| self.stage.as_str());
        RecoveryFlags {
            settings,
            clusters: (clusters.into_iter()).fold(Arguments::new(), |flags, cluster| {
                flags.flag(Flag::CLUSTER, &cluster.id)
            }),
            stage: Arguments::new()
                .optional_flag(Flag::STAGE, later_stage)
                .append(&snapshot.access_flags()),
            ..RecoveryFlags::default()
        }
    }

    fn target(&self) -> Option<&ProbedTarget> {
        self.rescue?.target
    }

    /// Plans the change, and writes nothing.
    pub(super) fn plan(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: &[&Cluster],
    ) -> anyhow::Result<RecoveryOutcome> {
        let mut request = self.to_request(snapshot, clusters)?;
        request.repository = snapshot.fetched.clone();
        let mut planned = plan_recovery(snapshot.workspace, &request, snapshot.now)?;
        if let Some(target) = self.target() {
            planned.add_findings(&target.findings);
        }

        let failure = failure_if_refused(&planned, &request);
        Ok(RecoveryOutcome::new(
            build_report(&planned, &request),
            failure,
        ))
    }

    /// Plans the change and, unless this is a dry run, pushes it and opens its pull request.
    pub(super) fn run(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: &[&Cluster],
    ) -> anyhow::Result<RecoveryOutcome> {
        let request = snapshot.request;
        if request.is_dry_run {
            return self.plan(snapshot, clusters);
        }

        let reviewers = if request.reviewers.is_empty() {
            &snapshot.config().reviewers
        } else {
            &request.reviewers
        };
        let push = PushOptions {
            remote: request.remote.clone(),
            direct_branch: None,
            timeout: request.build.timeout,
            pull_request: Some(PullRequestOptions {
                forge: snapshot.forge_kind,
                labels: Vec::new(),
                reviewers: reviewers.clone(),
                is_draft: false,
                reopen: false,
            }),
            live_files: Vec::new(),
        };
        let no_findings = ClusterFindings::new();
        publish(
            snapshot.workspace,
            self.to_request(snapshot, clusters)?,
            &push,
            request.signing,
            self.target()
                .map_or(&no_findings, |target| &target.findings),
            snapshot.now,
        )
    }

    pub(super) fn to_request(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: &[&Cluster],
    ) -> anyhow::Result<RecoveryRequest> {
        let mut repair = RepairOptions::default();
        let mut diagnosis = None;
        if let Some(RescueSpec {
            action,
            diagnosis: Some(report),
            ..
        }) = self.rescue
        {
            diagnosis = Some(SavedDiagnosis::from_reports(
                [report],
                DiagnosisFilter::default(),
            )?);
            if let Some(setting) = report.repair.as_ref().filter(|_| action == Action::Repair)
                && let Some(value) = &setting.value
            {
                repair.settings.insert(setting.field, value)?;
                repair.diagnosed = Some(setting.field);
            }
        }

        let undiagnosed = self.rescue.filter(|rescue| rescue.diagnosis.is_none());
        Ok(RecoveryRequest {
            repository: snapshot.request.repository.clone(),
            selection: SelectionOptions {
                clusters: clusters
                    .iter()
                    .map(|cluster| cluster.id.to_string())
                    .collect(),
                all: false,
                exclude: Vec::new(),
                // Pass the storage's name only if there is no diagnosis. A diagnosis identifies the
                // storage by its endpoint, for which each cluster may use another name.
                storage: undiagnosed.map(|rescue| rescue.storage.to_owned()),
                scope: StorageScope::Endpoint,
            },
            target: TargetOptions {
                name: self.target().map(|target| target.name.clone()),
                ..TargetOptions::default()
            },
            repair,
            incident: IncidentOptions {
                id: self.incident.clone(),
                action: self.rescue.map(|rescue| rescue.action),
                stage: self.stage,
                reason: None,
                confirmed_backup: None,
            },
            config: None,
            build: snapshot.request.build,
            restrictor: None,
            create_kustomization: false,
            methods: &[ActivationMethod::Component, ActivationMethod::Append],
            operator_version: None,
            diagnosis,
            verdicts: Vec::new(),
            access: Some(snapshot.request.access.clone()),
            keys: KeyOptions {
                reads_secrets: snapshot.reads_secrets()
                    && self.target().is_none_or(|target| !target.has_timed_out),
                credentials: None,
                ca_file: None,
            },
            delivery: Delivery::Reviewed,
            accepted_risks: None,
            flags: self.flags(snapshot, clusters.iter().copied()),
        })
    }
}
