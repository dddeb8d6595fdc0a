//! Chooses the guards that apply to a stage, and runs them on one cluster's desired state.

use super::binlog_switch::BinlogSwitch;
use super::desired::DesiredState;
use super::drift::check_added_schedules;
use super::guard::GuardContext;
use super::request::{PlanSubject, StageRequest};
use super::{guard, stage};
use crate::model::finding::Finding;
use crate::model::incident::Stage;

pub(super) fn check_cluster(
    request: &StageRequest,
    subject: &PlanSubject,
    desired: &DesiredState,
) -> Vec<Finding> {
    let context = GuardContext {
        request,
        subject,
        desired,
    };
    let mut findings = guard::check_repair(&context);
    findings.extend(match request.stage {
        Stage::Protect | Stage::Resume => guard::check(&context),
        Stage::Failback => {
            let mut findings = stage::failback::check(subject, desired);
            findings.extend(guard::check_failback(&context));
            findings
        }
        Stage::Cleanup => stage::cleanup::check(request, subject, desired),
    });

    findings.extend(guard::release::check(&context));
    findings.extend(guard::integrity::check(&context));
    if let Some(switch) = BinlogSwitch::find(request.stage, subject) {
        findings.extend(switch.check());
    }

    // Since the first stage was merged, someone may have added a schedule on the old storage.
    if subject.incident_in_base.is_some() && matches!(request.stage, Stage::Resume | Stage::Cleanup)
    {
        findings.extend(check_schedules_left_behind(subject, desired));
    }

    guard::missing_location::require_locations(
        &desired.backup,
        |storage| subject.without_overlay.is_location_missing(storage),
        &mut findings,
    );
    findings
}

/// Warns about the schedules that still write to a storage that this incident, or an earlier one
/// that it builds on, has left.
fn check_schedules_left_behind(subject: &PlanSubject, desired: &DesiredState) -> Vec<Finding> {
    let mut cluster_incidents = subject.other_incidents.clone();
    cluster_incidents.push(desired.incident.clone());

    subject
        .underlying_incidents
        .iter()
        .chain([&desired.incident])
        .flat_map(|incident| check_added_schedules(incident, &desired.backup, &cluster_incidents))
        .collect()
}
