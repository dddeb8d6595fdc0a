//! Translates a change that is due into a `propose` request, and into the equivalent command.

use super::snapshot::Snapshot;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, Stage};
use crate::plan::StorageScope;
use crate::render::overlay::ActivationMethod;
use crate::report::{DiagnosisReport, Report as _};
use crate::suggestion::{Arguments, Subcommand, SuggestedCommand};
use crate::workflow::propose::{
    self as propose_workflow, ProposeRequest, PullRequestOptions, PushOptions,
};
use crate::workflow::recovery::{
    IncidentOptions, KeyOptions, RecoveryFlags, RecoveryOutcome, RecoveryRequest, RepairOptions,
    SavedDiagnosis, SelectionOptions, TargetOptions, build_report, failure_if_refused, recover,
};

/// The change to propose, apart from its clusters.
pub(super) struct ProposalSpec<'a> {
    /// `None` lets `propose` find or name the incident.
    pub(super) incident: Option<String>,
    pub(super) stage: Stage,
    /// For stage protect: the action, the failed storage and the diagnosis.
    pub(super) rescue: Option<(Action, &'a str, &'a DiagnosisReport)>,
}

impl ProposalSpec<'_> {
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
            .switch("--pr")
    }

    fn flags<'a>(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: impl IntoIterator<Item = &'a Cluster>,
    ) -> RecoveryFlags {
        let mut settings = Arguments::new().optional_flag("--incident", self.incident.as_ref());
        if let Some((action, storage, diagnosis)) = self.rescue {
            settings = settings
                .flag("--action", action.as_str())
                .flag("--storage", storage);
            if let Some(repair) = diagnosis
                .repair
                .as_ref()
                .filter(|_| action == Action::Repair)
            {
                settings = settings.optional_flag(repair.field.flag().0, repair.value.as_ref());
            }
        }

        let later_stage = (self.stage != Stage::Protect).then(|| self.stage.as_str());
        RecoveryFlags {
            settings,
            clusters: (clusters.into_iter()).fold(Arguments::new(), |flags, cluster| {
                flags.flag("--cluster", &cluster.id)
            }),
            stage: Arguments::new()
                .optional_flag("--stage", later_stage)
                .append(&snapshot.access_flags()),
            ..RecoveryFlags::default()
        }
    }

    /// Plans the change and, unless this is a dry run, pushes it and opens its pull request.
    pub(super) fn run(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: &[&Cluster],
    ) -> anyhow::Result<RecoveryOutcome> {
        let Snapshot {
            request,
            repository,
            now,
            ..
        } = *snapshot;
        let mut recovery = self.to_request(snapshot, clusters)?;

        if request.is_dry_run {
            recovery.repository = snapshot.fetched.clone();
            let planned = recover(repository, &recovery, now)?;
            let failure = failure_if_refused(&planned, &recovery);
            return Ok(RecoveryOutcome::new(
                build_report(&planned, &recovery),
                failure,
            ));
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
        let proposal = ProposeRequest {
            recovery,
            signing: request.signing,
            push: Some(push),
        };
        propose_workflow::run(repository, proposal, now)
    }

    fn to_request(
        &self,
        snapshot: &Snapshot<'_>,
        clusters: &[&Cluster],
    ) -> anyhow::Result<RecoveryRequest> {
        let mut repair = RepairOptions::default();
        let mut diagnosis = None;
        if let Some((action, _, report)) = self.rescue {
            diagnosis = Some(SavedDiagnosis::parse(&report.json())?);
            if let Some(setting) = report.repair.as_ref().filter(|_| action == Action::Repair)
                && let Some(value) = &setting.value
            {
                repair.settings.insert(setting.field, value)?;
                repair.diagnosed = Some(setting.field);
            }
        }

        Ok(RecoveryRequest {
            repository: snapshot.request.repository.clone(),
            selection: SelectionOptions {
                clusters: clusters
                    .iter()
                    .map(|cluster| cluster.id.to_string())
                    .collect(),
                all: false,
                exclude: Vec::new(),
                // The diagnosis names the endpoint, which each cluster may know by another name.
                storage: None,
                scope: StorageScope::Endpoint,
            },
            target: TargetOptions::default(),
            repair,
            incident: IncidentOptions {
                id: self.incident.clone(),
                action: self.rescue.map(|(action, ..)| action),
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
                reads_secrets: snapshot.reads_secrets(),
                credentials: None,
                ca_file: None,
            },
            flags: self.flags(snapshot, clusters.iter().copied()),
        })
    }
}
