//! What a recovery came to, as reports show it. Must never hand on a value that could be a secret.

use super::activation::Activated;
use super::incident::one_line;
use super::{Proven, Recovery, RecoveryRequest};
use crate::failure::{Failure, refused};
use crate::lifecycle::IncidentState;
use crate::model::backup::Schedule;
use crate::model::finding::{Finding, Level};
use crate::model::path::RepoPath;
use crate::plan::ClusterPlan;
use crate::redact::{self, Redactor, secret_values};
use crate::render::overlay::ActivationMethod;
use crate::render::proof::CONDITIONS;
use crate::report::{self, BaseLine, ClusterReport, FileLine, PlanReport, Proof};

/// Returns the report of a run.
pub fn summary(recovery: &Recovery, request: &RecoveryRequest) -> PlanReport {
    let clusters =
        recovery.plan.clusters.iter().enumerate().map(|(index, plan)| cluster(recovery, index, plan)).collect();
    let incident = recovery.plan.clusters.iter().find_map(|plan| plan.incident.as_ref());
    let reason = incident
        .map(|incident| incident.cause.reason.clone())
        .or_else(|| request.incident.reason.as_deref().map(one_line));
    let (files, proof) = match &recovery.proven {
        Some(proven) => {
            (files(proven), Proof::Holds { conditions: CONDITIONS.len(), unbuilt: recovery.neighbours.findings.len() })
        }
        None => (Vec::new(), Proof::NotTried),
    };
    let mut report = PlanReport {
        incident: recovery.plan.incident.to_string(),
        action: recovery.plan.action,
        stage: recovery.plan.stage,
        storage: recovery.storage.clone(),
        target: recovery.target.clone(),
        reason: redact::text(&reason.unwrap_or_default()),
        base: BaseLine { name: recovery.base.name.clone(), commit: recovery.base.commit.id.clone() },
        builder: recovery.builder.describe(),
        clusters,
        clock: recovery.clock.clone(),
        findings: recovery.findings.iter().cloned().chain(foreign(recovery)).collect(),
        files,
        proof,
        proposal: None,
        next: None,
        direct: Vec::new(),
        refusal: None,
    };
    let own = report.clusters.iter_mut().flat_map(|cluster| &mut cluster.findings);
    for hint in own.chain(&mut report.findings).filter_map(|finding| finding.hint.as_mut()) {
        *hint = hint.clone().in_repository(&request.repository.repo, request.repository.base.as_deref());
    }
    report
}

/// Says that a program built whose output leeward does not know.
fn foreign(recovery: &Recovery) -> Option<Finding> {
    let program = recovery.builder.foreign()?;
    Some(Finding::warn("builder-version", format!("built by {program}")).hint("install `kustomize` 5.8.1"))
}

/// Returns the part of one cluster.
fn cluster(recovery: &Recovery, index: usize, plan: &ClusterPlan) -> ClusterReport {
    let redactor = redactor(recovery, index, plan);
    let shown = recovery.shown[index].clone();
    let proven = recovery.proven.as_ref();
    let activated = proven.map(|proven| &proven.clusters[index]);
    let diff = activated.map(|one| report::unified(&redactor.yaml(&one.before), &redactor.yaml(&one.after), &shown));
    let unplanned = IncidentState { action: recovery.plan.action, stage: recovery.plan.stage, is_pitr_paused: false };
    ClusterReport {
        stage_number: plan.state.unwrap_or(unplanned).step_and_total(),
        from: plan.incident.as_ref().map(|incident| incident.from.storages.clone()).unwrap_or_default(),
        changes: plan.effect.iter().map(|change| change.with_texts(&|text| redactor.text(text))).collect(),
        unchanged_schedules: {
            let stays = |was: &&Schedule| plan.desired.schedule(&was.name) == Some(*was);
            plan.cluster.backup.schedules.iter().filter(stays).map(|schedule| schedule.name.clone()).collect()
        },
        is_refused: plan.is_refused(),
        findings: findings(&plan.findings, &redactor),
        activation: activated.map(activation),
        diff: redactor.text(&diff.unwrap_or_default()),
        cluster: shown,
    }
}

/// Knows what could be a secret in the object that is shown, as it was and as it will be.
fn redactor(recovery: &Recovery, index: usize, plan: &ClusterPlan) -> Redactor {
    let activated = recovery.proven.as_ref().map(|proven| &proven.clusters[index]);
    let built = activated.into_iter().flat_map(|one| one.secrets.iter().cloned());
    let blocks = [&plan.cluster.backup.value, &plan.desired.value];
    Redactor::new(built.chain(blocks.into_iter().flat_map(secret_values)))
}

/// Returns findings whose facts are without secrets.
fn findings(findings: &[Finding], redactor: &Redactor) -> Vec<Finding> {
    findings.iter().map(|finding| Finding { fact: redactor.text(&finding.fact), ..finding.clone() }).collect()
}

/// Returns how an overlay takes effect, for people.
fn activation(Activated { method, why, .. }: &Activated) -> String {
    let what = match method {
        None => "the cluster's own manifest",
        Some(ActivationMethod::Component) => "a line in the root's `components`",
        Some(ActivationMethod::Append) => "the patch at the end of the root's `patches`",
    };
    match why {
        Some(why) => format!("{what}, since {why}"),
        None => what.to_owned(),
    }
}

/// Returns a line for each changed file.
fn files(proven: &Proven) -> Vec<FileLine> {
    let line = |(path, bytes): (&RepoPath, &Option<Vec<u8>>)| {
        let what = match (proven.before.get(path), bytes) {
            (_, None) => "removed".to_owned(),
            (None, Some(_)) => "new".to_owned(),
            (Some(before), Some(after)) => report::changed_lines(before, after),
        };
        FileLine { path: path.to_string(), what }
    };
    proven.changes.iter().map(line).collect()
}

/// Returns the refusal of a set: which clusters, and the command that leaves them out.
pub fn refusal(recovery: &Recovery, request: &RecoveryRequest) -> Failure {
    let clusters = recovery.plan.clusters.iter().zip(&recovery.shown);
    let (refused_ones, others): (Vec<_>, Vec<_>) = clusters.partition(|(plan, _)| plan.is_refused());
    let names: Vec<String> = refused_ones.iter().map(|(_, shown)| format!("`{shown}`")).collect();
    let first = refused_ones[0].0.findings.iter().find(|finding| finding.level == Level::Refuse);
    let why = first.map(|finding| format!("{}: {}", finding.id, finding.fact)).unwrap_or_default();
    let failure = refused(format!("the recovery of {} is refused: {why}", report::few(&names)));
    if others.is_empty() {
        return match first.and_then(|finding| finding.hint.clone()) {
            Some(hint) => failure.hint(hint),
            None => failure,
        };
    }
    failure.hint(request.command_for(others.iter().map(|(plan, _)| &plan.cluster.id)))
}
