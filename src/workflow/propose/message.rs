//! The commit message of a proposal. Later runs recognize leeward's commits by its trailers.

use crate::model::incident::{Action, Stage};
use crate::plan::Plan;
use crate::report::describe_repair;
use crate::workflow::recovery::Recovery;

pub(super) fn commit_message(recovery: &Recovery) -> String {
    let plan = &recovery.plan;
    let cluster_ids: Vec<String> = plan
        .clusters
        .iter()
        .map(|planned| planned.cluster.id.to_string())
        .collect();

    format!(
        "backup: {subject}\n\n\
         {reason}\n\n\
         Clusters: {names}.\n\
         leeward built the result, and every check passed.\n\n\
         Leeward-Incident: {incident}\n\
         Leeward-Stage: {stage}\n\
         Leeward-Clusters: {ids}\n\
         Leeward-Base: {base}\n\
         Leeward-Version: {version}\n",
        subject = subject_line(recovery),
        reason = describe_reason(plan).replace(char::is_control, " "),
        names = recovery.cluster_names.join(", "),
        incident = plan.incident,
        stage = plan.stage.as_str(),
        ids = cluster_ids.join(" "),
        base = recovery.base.commit.id,
        version = env!("CARGO_PKG_VERSION"),
    )
}

fn subject_line(recovery: &Recovery) -> String {
    let Recovery {
        plan,
        storage,
        target,
        ..
    } = recovery;
    let clusters = match recovery.cluster_names.as_slice() {
        [only] => only.clone(),
        several => format!("{} clusters", several.len()),
    };

    match (plan.stage, plan.action) {
        (Stage::Cleanup, _) => format!("clean up after {} for {clusters}", plan.incident),
        (Stage::Failback, Action::Rotate) => {
            format!("take back the new keys of {storage} for {clusters}")
        }
        (Stage::Failback, Action::Repair) => {
            let subject = describe_repair(&recovery.repaired_settings(), storage);
            format!("undo the repair of {subject} for {clusters}")
        }
        (stage, Action::Repair) => format!(
            "repair of {} for {clusters}, stage {}",
            describe_repair(&recovery.repaired_settings(), storage),
            stage.as_str()
        ),
        (Stage::Failback, _) => format!("bring {clusters} back to {storage}"),
        (Stage::Protect | Stage::Resume, action) => {
            let to_target = if target.is_empty() {
                String::new()
            } else {
                format!(" to {target}")
            };
            format!(
                "{} of {clusters} from {storage}{to_target}, stage {}",
                action.as_str(),
                plan.stage.as_str()
            )
        }
    }
}

fn describe_reason(plan: &Plan) -> String {
    // All clusters share the cause and the endpoint, so any incident record will do.
    let incident = plan
        .clusters
        .iter()
        .find_map(|cluster| cluster.incident.as_ref());
    let recorded_reason = incident.map_or("", |incident| &incident.cause.reason);
    let endpoint = incident.map_or("", |incident| &incident.affected.endpoint);

    match (plan.stage, plan.action) {
        (Stage::Cleanup, _) => {
            "The manifests say it themselves now. What is in use stays as it is.".to_owned()
        }
        (Stage::Failback, Action::Rotate | Action::Move | Action::Repair) => {
            format!("This takes back incident {}.", plan.incident)
        }
        (Stage::Failback, _) => format!("{endpoint} works again."),
        _ if !recorded_reason.is_empty() => recorded_reason.to_owned(),
        (_, Action::Move) => format!("Backups leave {endpoint}."),
        (_, Action::Repair) => format!("Backups stay on {endpoint}, with other settings."),
        _ => format!("Backups to {endpoint} fail."),
    }
}
