//! The commit message of a proposal. Later runs recognize leeward's commits by its trailers.

use leeward_core::model::incident::{Action, Stage};
use leeward_core::plan::{Plan, is_obstacle};
use leeward_core::redact::Resolved;

use crate::workflow::recovery::{Recovery, RecoveryRequest, build_report};

pub(super) fn commit_message(recovery: &Recovery, request: &RecoveryRequest) -> String {
    let plan = &recovery.plan;
    let cluster_ids: Vec<String> = plan
        .clusters
        .iter()
        .map(|planned| planned.cluster.id.to_string())
        .collect();

    let creator = (recovery.key_creator.as_ref())
        .map_or_default(|digest| format!("Leeward-Key-Creator: {digest}\n"));
    let mut findings = plan.clusters.iter().flat_map(|planned| &planned.findings);
    let obstacle = findings
        .find(|finding| is_obstacle(finding))
        .map_or_default(|finding| format!("Leeward-Obstacle: {}\n", finding.id));

    format!(
        "{subject}\n\n\
         {reason}\n\n\
         Clusters: {names}.\n\
         leeward built the result, and nothing else changes in Git.\n\n\
         Leeward-Incident: {incident}\n\
         Leeward-Stage: {stage}\n\
         Leeward-Clusters: {ids}\n\
         Leeward-Base: {base}\n\
         Leeward-Version: {version}\n\
         {creator}{obstacle}",
        subject = build_report(recovery, request).title(),
        reason = describe_reason(plan).replace(char::is_control, " "),
        names = recovery.cluster_names.join(", "),
        incident = plan.incident,
        stage = plan.stage.as_str(),
        ids = cluster_ids.join(" "),
        base = recovery.base.commit.id,
        version = env!("CARGO_PKG_VERSION"),
    )
}

fn describe_reason(plan: &Plan) -> String {
    // All clusters share the cause and the endpoint, so any incident record will do.
    let planned = plan
        .clusters
        .iter()
        .find_map(|planned| Some((&planned.cluster, planned.incident.as_ref()?)));
    let recorded_reason = planned.map_or("", |(_, incident)| &incident.cause.reason);
    let endpoint = planned
        .and_then(|(cluster, incident)| {
            let storage = incident.affected.storages.first().cloned();
            let endpoint = cluster.known_endpoint(incident).map(Resolved::new);
            endpoint.map(|endpoint| endpoint.to_string()).or(storage)
        })
        .unwrap_or_default();

    match (plan.stage, plan.action) {
        (Stage::Cleanup, _) => "Backups keep going to the same storages.".to_owned(),
        (Stage::Failback, Action::Rotate | Action::Move | Action::Repair) => {
            format!("This undoes incident {}.", plan.incident)
        }
        (Stage::Failback, _) => format!("{endpoint} works again."),
        (Stage::Resume, Action::Failover | Action::Rotate | Action::Repair) => {
            format!("Incident {} paused point-in-time recovery.", plan.incident)
        }
        _ if !recorded_reason.is_empty() => recorded_reason.to_owned(),
        (_, Action::Repair) => format!("Backups stay on {endpoint}, with other settings."),
        (_, Action::Rotate) => format!("Backups stay on {endpoint}, with other keys."),
        (_, Action::Buffer | Action::Failover | Action::Move) => {
            format!("Backups leave {endpoint}.")
        }
    }
}
