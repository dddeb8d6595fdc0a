//! Builds the report of a recovery, with every value that could be a secret redacted.

use leeward_core::failure::{Failure, refused};
use leeward_core::lifecycle::IncidentState;
use leeward_core::model::backup::Schedule;
use leeward_core::model::finding::{Finding, Level, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::plan::ClusterPlan;
use leeward_core::redact::{self, Redactor, sanitize_line, secret_values};
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::render::proof::CONDITIONS;
use leeward_core::report::{
    self, BuildProof, ChangedFileReport, ClusterOutcome, ClusterReport, NamedCommit, PlanReport,
    RefusalReport,
};
use leeward_core::suggestion::Flag;

use super::follow_up::carry_flags;
use super::overlay::editor::RebuiltCluster;
use super::request::RecoveryRequest;
use super::{ProvenChanges, Recovery};

/// The result of the `plan` and `propose` workflows.
pub(crate) struct RecoveryOutcome {
    pub(crate) report: PlanReport,
    /// Set if the plan is refused, or if the push or the pull request failed.
    pub(crate) failure: Option<Failure>,
    /// Messages to show beside the report.
    pub(crate) notes: Vec<String>,
}

impl RecoveryOutcome {
    pub(crate) fn success(report: PlanReport) -> Self {
        Self {
            report,
            failure: None,
            notes: Vec::new(),
        }
    }

    /// Returns an outcome whose report also records the failure, if there is one.
    pub(crate) fn new(mut report: PlanReport, failure: Option<Failure>) -> Self {
        report.refusal = failure.as_ref().map(|failure| RefusalReport {
            error: redact::redact_url_credentials(&failure.message),
            hint: failure
                .hint
                .clone()
                .map(|hint| hint.redacted(redact::redact_url_credentials)),
        });

        Self {
            report,
            failure,
            notes: Vec::new(),
        }
    }
}

/// Returns the report, without the proposal and the next command.
pub(crate) fn build_report(recovery: &Recovery, request: &RecoveryRequest) -> PlanReport {
    let clusters = recovery
        .plan
        .clusters
        .iter()
        .enumerate()
        .map(|(index, plan)| build_cluster_report(recovery, request, index, plan))
        .collect();
    let incident = recovery
        .plan
        .clusters
        .iter()
        .find_map(|plan| plan.incident.as_ref());
    let reason = incident
        .map(|incident| incident.cause.reason.clone())
        .or_else(|| request.incident.reason.as_deref().map(sanitize_line));
    let (files, proof) = match &recovery.proven {
        Some(proven) => (
            describe_files(proven),
            BuildProof::Holds {
                conditions: CONDITIONS.len(),
                // There is one finding for each other affected folder that could not be built.
                unbuilt: recovery.neighbours.findings.len(),
            },
        ),
        None => (Vec::new(), BuildProof::NotTried),
    };

    let mut report = PlanReport {
        incident: recovery.plan.incident.to_string(),
        action: recovery.plan.action,
        stage: recovery.plan.stage,
        storage: recovery.storage.clone(),
        target: recovery.target.clone(),
        settings: recovery.repaired_settings(),
        reason: redact::redact_url_credentials(&reason.unwrap_or_default()),
        base: NamedCommit {
            name: recovery.base.name.clone(),
            commit: recovery.base.commit.id.clone(),
        },
        builder: recovery.builder.describe(),
        clusters,
        clock: recovery.clock.clone(),
        findings: recovery
            .findings
            .iter()
            .cloned()
            .chain(untested_builder_warning(recovery))
            .collect(),
        live_warnings: Vec::new(),
        files,
        proof,
        proposal: None,
        next: None,
        direct_script: Vec::new(),
        manual: Vec::new(),
        refusal: None,
    };

    for (cluster, plan) in report.clusters.iter_mut().zip(&recovery.plan.clusters) {
        for hint in cluster
            .findings
            .iter_mut()
            .filter_map(|finding| finding.hint.as_mut())
        {
            carry_flags(hint, recovery, request, &plan.cluster.id);
        }
    }

    // Make every suggested command point at the repository of this run.
    let cluster_findings = report
        .clusters
        .iter_mut()
        .flat_map(|cluster| &mut cluster.findings);
    for hint in cluster_findings
        .chain(&mut report.findings)
        .filter_map(|finding| finding.hint.as_mut())
    {
        *hint = request.repository.apply_to_hint(hint.clone());
    }

    report
}

/// Warns if the build used a version of kustomize that leeward was not tested with.
fn untested_builder_warning(recovery: &Recovery) -> Option<Finding> {
    let program = recovery.builder.untested_program()?;
    Some(
        Finding::warn(ids::BUILDER_VERSION, format!("built by {program}"))
            .hint("install `kustomize` 5.8.1"),
    )
}

/// `index` is the position of `plan` among the clusters of the recovery.
fn build_cluster_report(
    recovery: &Recovery,
    request: &RecoveryRequest,
    index: usize,
    plan: &ClusterPlan,
) -> ClusterReport {
    let name = recovery.cluster_names[index].clone();
    // The cluster as it builds with the new files. A refused plan has no such build.
    let rebuilt = recovery
        .proven
        .as_ref()
        .map(|proven| &proven.clusters[index]);
    let redactor = create_redactor(plan, rebuilt);
    let yaml = rebuilt.map(|rebuilt| {
        (
            redactor.redact_yaml(&rebuilt.yaml_before),
            redactor.redact_yaml(&rebuilt.yaml_after),
        )
    });
    let diff = (yaml.as_ref()).map(|(before, after)| report::unified_diff(before, after, &name));
    let parse = |yaml: &str| Some(redactor.redact_json(&serde_yaml::from_str(yaml).ok()?));
    // With `--context`, report only the cluster's own context from `leeward.yaml`, because the flag
    // overrides the default context there.
    let context = match request
        .access
        .as_ref()
        .and_then(|access| access.context.as_ref())
    {
        Some(_) => recovery.config.own_context(&plan.cluster.id),
        None => recovery.config.context(&plan.cluster.id),
    };
    let outcome = ClusterOutcome {
        context: context.map(str::to_owned),
        last_backup_at: recovery.last_backups.get(&plan.cluster.id).copied(),
        // Parse the original YAML and redact the result. The redacted text cannot be parsed,
        // because `***` reads as a YAML alias.
        manifests: rebuilt
            .and_then(|rebuilt| parse(&rebuilt.yaml_before).zip(parse(&rebuilt.yaml_after))),
        ..ClusterOutcome::from_plan(plan, &redactor)
    };

    // If the planner recorded no state for the cluster, number its stage from the plan as a whole.
    let fallback_state =
        IncidentState::without_binlog_work(recovery.plan.action, recovery.plan.stage);
    ClusterReport {
        stage_number: plan.state.unwrap_or(fallback_state).stage_number(),
        failed_storages: plan
            .incident
            .as_ref()
            .map_or_default(|incident| incident.affected.storages.clone()),
        changes: plan
            .changes_on_merge
            .iter()
            .map(|change| change.map_strings(&|text| redactor.redact(text)))
            .collect(),
        unchanged_schedules: unchanged_schedule_names(plan),
        is_refused: plan.is_refused(),
        findings: plan
            .findings
            .iter()
            .map(|finding| redact_finding(finding, &redactor))
            .collect(),
        activation: rebuilt.map(describe_activation),
        diff: redactor.redact(&diff.unwrap_or_default()),
        cluster: name,
        outcome,
    }
}

fn unchanged_schedule_names(plan: &ClusterPlan) -> Vec<String> {
    let is_unchanged =
        |schedule: &&Schedule| plan.desired_spec.schedule(&schedule.name) == Some(*schedule);
    let schedules = plan.cluster.backup.schedules.iter();
    schedules
        .filter(is_unchanged)
        .map(|schedule| schedule.name.clone())
        .collect()
}

/// Returns a redactor for the secrets in a cluster before and after the change.
fn create_redactor(plan: &ClusterPlan, rebuilt: Option<&RebuiltCluster>) -> Redactor {
    let built_secrets = rebuilt
        .into_iter()
        .flat_map(|rebuilt| rebuilt.secret_values.iter().cloned());
    let backup_specs = [&plan.cluster.backup.value, &plan.desired_spec.value];
    Redactor::new(built_secrets.chain(backup_specs.into_iter().flat_map(secret_values)))
}

fn redact_finding(finding: &Finding, redactor: &Redactor) -> Finding {
    let redact = |text: &str| redactor.redact(text);
    Finding {
        message: redact(&finding.message),
        hint: finding.hint.clone().map(|hint| hint.redacted(redact)),
        ..finding.clone()
    }
}

/// Names the edit that makes kustomize apply the change to a cluster.
fn describe_activation(rebuilt: &RebuiltCluster) -> String {
    let description = match rebuilt.method {
        None => "an edit of the file that has the backup settings",
        Some(ActivationMethod::Component) => "a line in the root's `components`",
        Some(ActivationMethod::Append) => "the patch at the end of the root's `patches`",
    };
    match &rebuilt.fallback_reason {
        Some(reason) => format!("{description}, since {reason}"),
        None => description.to_owned(),
    }
}

fn describe_files(proven: &ProvenChanges) -> Vec<ChangedFileReport> {
    let describe_file = |(path, bytes): (&RepoPath, &Option<Vec<u8>>)| {
        let description = match (proven.original_files.get(path), bytes) {
            (_, None) => "removed".to_owned(),
            (None, Some(_)) => "new".to_owned(),
            (Some(before), Some(after)) => report::changed_lines(before, after),
        };
        ChangedFileReport {
            path: path.to_string(),
            change_summary: description,
        }
    };

    proven.changes.iter().map(describe_file).collect()
}

/// Returns the failure for a refused plan. If only some clusters are refused, the hint proposes the
/// others.
pub(crate) fn failure_if_refused(
    recovery: &Recovery,
    request: &RecoveryRequest,
) -> Option<Failure> {
    let plans = &recovery.plan.clusters;
    let first_refused = plans.iter().find(|plan| plan.is_refused())?;
    let finding = first_refused
        .findings
        .iter()
        .find(|finding| finding.level == Level::Refuse)
        .map(|finding| redact_finding(finding, &create_redactor(first_refused, None)));

    let mut refused_names = Vec::new();
    let mut accepted = Vec::new();
    for (plan, name) in plans.iter().zip(&recovery.cluster_names) {
        if plan.is_refused() {
            refused_names.push(format!("`{name}`"));
        } else {
            accepted.push(&plan.cluster.id);
        }
    }

    let reason = finding
        .as_ref()
        .map_or_default(|finding| format!("{}: {}", finding.id, finding.message));
    let message = format!(
        "the recovery of {} is refused: {reason}",
        report::abbreviate_list(&refused_names)
    );
    let hint = if accepted.is_empty() {
        finding.and_then(|finding| finding.hint).map(|mut hint| {
            carry_flags(&mut hint, recovery, request, &first_refused.cluster.id);
            request.repository.apply_to_hint(hint)
        })
    } else {
        let command = request.propose_command_for(accepted);
        Some(command.switch_if(Flag::PR, recovery.is_on_forge).into())
    };

    Some(Failure {
        hint,
        ..refused(message)
    })
}
