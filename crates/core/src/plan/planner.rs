//! Runs the steps of planning for each cluster, and then checks the clusters against each other.

use super::changes::BackupChange;
use super::cluster_plan::ClusterPlan;
use super::desired::DesiredState;
use super::guard::PlanFinding;
use super::live_controller::LiveController;
use super::request::{PlanSubject, StageRequest};
use super::stage_checks::check_cluster;
use super::{Plan, changes, failback_rehearsal, guard, stage};
use crate::lifecycle::{self, IncidentState};
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::finding::Level;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::target::Target;

/// Plans the requested stage for each subject. `others` are the repository's remaining clusters,
/// for conflict checks.
pub fn plan(request: &StageRequest, subjects: Vec<PlanSubject>, others: &[Cluster]) -> Plan {
    let targets: Vec<Option<Target>> = subjects
        .iter()
        .map(|subject| subject.target.clone())
        .collect();
    let mut clusters: Vec<ClusterPlan> = subjects
        .into_iter()
        .map(|subject| {
            let access = subject.access_flags.clone();
            let mut plan = plan_cluster(request, subject);
            for finding in &mut plan.findings {
                finding.hint = finding.hint.take().map(|hint| hint.on_site(&access));
            }
            plan
        })
        .collect();

    if matches!(request.stage, Stage::Protect | Stage::Resume) {
        // A conflict that refuses the plan is always reported. Other conflicts, such as those that
        // existed before the plan, are left out in two cases: for a cluster that could not be
        // planned, and in the first stage of a planned move, which only adds a storage.
        let only_adds_storage = request.action == Action::Move && request.stage == Stage::Protect;
        for PlanFinding {
            plan_index,
            finding,
        } in guard::check_conflicts(&clusters, &targets, others)
        {
            let cluster = &mut clusters[plan_index];
            let shows_warnings = !only_adds_storage && cluster.incident.is_some();
            if finding.level == Level::Refuse || shows_warnings {
                cluster.findings.push(finding);
            }
        }
    }

    guard::narrow_binlog_hints(&mut clusters);
    for cluster in &mut clusters {
        cluster.findings.sort_by_key(|finding| finding.level);
    }

    Plan {
        action: request.action,
        stage: request.stage,
        incident: request.incident.clone(),
        clusters,
    }
}

/// Plans one cluster. A refusal becomes a finding instead of an error, so that the other clusters
/// are still reported.
fn plan_cluster(request: &StageRequest, subject: PlanSubject) -> ClusterPlan {
    let mut desired = match stage::desired_state(request, &subject) {
        Ok(desired) => desired,
        Err(refusal) => return ClusterPlan::refused(subject, refusal),
    };

    // If the schedules come from a lower layer of Helm values, the overlay has to copy them in
    // order to move one. In that case, the incident records a digest of the inherited schedules.
    let source = &subject.without_overlay.backup_source;
    let copies_schedules =
        source.inherits_schedules() && BackupChange::any_moves_schedule(&desired.changes);
    desired.incident.inherited_schedules =
        (source.inherited_schedules_digest()).filter(|_| copies_schedules);

    let mut findings = check_cluster(request, &subject, &desired);
    if findings
        .iter()
        .all(|finding| finding.level != Level::Refuse)
    {
        findings.extend(failback_rehearsal::check(request, &subject, &desired));
    }
    let changes_on_merge = find_changes_on_merge(request.stage, &subject.current.backup, &desired);

    // The incident only pauses point-in-time recovery if the user's own manifests have it on.
    let is_pitr_paused =
        subject.without_overlay.backup.pitr.enabled && !desired.backup.pitr.enabled;
    let state = IncidentState::at_stage(&desired.incident, request.stage, !is_pitr_paused);

    let other_incidents: Vec<&Incident> = subject.other_incidents.iter().collect();
    let incident_to_undo = lifecycle::incident_to_undo(&desired.incident, &other_incidents)
        .id
        .clone();

    ClusterPlan {
        live_controller: LiveController::default(),
        cluster: subject.without_overlay,
        rules: subject.rules,
        incident: Some(desired.incident),
        state: Some(state),
        incident_to_undo: Some(incident_to_undo),
        changes: desired.changes,
        changes_on_merge,
        desired_spec: desired.backup,
        findings,
    }
}

/// Returns the changes from the `current` spec in the base to the desired one.
fn find_changes_on_merge(
    stage: Stage,
    current: &BackupSpec,
    desired: &DesiredState,
) -> Vec<BackupChange> {
    if let Ok(changes) = changes::diff_on_merge(current, &desired.backup, &desired.incident) {
        return changes;
    }

    // `diff_on_merge` fails if the desired spec removes something from the current one. In that
    // case, use the changes that the overlay makes. At stage cleanup, the base already contains all
    // of those changes except the removal of storages, so only the removals are kept.
    let mut changes = desired.changes.clone();
    if stage == Stage::Cleanup {
        changes.retain(|change| matches!(change, BackupChange::RemoveStorage { .. }));
    }
    changes
}
