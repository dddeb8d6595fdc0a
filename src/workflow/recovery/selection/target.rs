//! Chooses the target, the new destination of backups, if the request has none: that of the open
//! incident, else the first or only suitable one in `leeward.yaml`.

use std::collections::BTreeSet;

use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::incident::{Action, Incident, Stage};
use leeward_core::model::server_id::ServerId;
use leeward_core::model::target_entry::TargetEntry;
use leeward_core::plan::selection::TargetRanking;
use leeward_core::redact::secret_filter;
use leeward_core::suggestion::{Arguments, Flag, placeholder};

use super::incident::{find_failed_servers, known_action};
use super::selected::SelectedCluster;
use super::undecided::{MissingOption, PossibleAnswer, Question, Undecided};
use crate::workflow::recovery::base::PlanContext;

/// Returns the name of the target, or `None` if the stage needs no target or the request defines an
/// unnamed one.
///
/// # Errors
/// Returns a question for the user unless `leeward.yaml` leads to one target.
fn infer_target_name(
    state: &PlanContext,
    selected: &[SelectedCluster],
) -> Result<Option<String>, Question> {
    let request = state.request;
    let action = known_action(state, selected);
    let needs_no_target =
        request.incident.stage != Stage::Protect || action.is_some_and(Action::is_in_place);
    if needs_no_target || request.target.name.is_some() || request.target.inline.is_some() {
        return Ok(request.target.name.clone());
    }

    let failed_servers = find_failed_servers(state, selected).unwrap_or_default();
    if let Some(name) = target_of_open_incident(state, selected, action, &failed_servers) {
        return Ok(Some(name));
    }

    let ids: Vec<ClusterId> = selected.iter().map(|cluster| cluster.id.clone()).collect();
    let TargetRanking { preferred, others } = rank_targets(state, &ids, action, &failed_servers);
    match (preferred.as_slice(), others.as_slice()) {
        ([only], _) => Ok(Some(only.name.clone())),
        ([first, ..], _) if state.config.has_target_order() => Ok(Some(first.name.clone())),
        ([], []) => find_alias_of_failed_server(state, &selected[0], action)
            .map(Some)
            .ok_or_else(|| missing_target_question(action)),
        ([first, ..], _) | ([], [first, ..]) => {
            let example = Arguments::new().flag(Flag::TO, &first.name);
            let answers: Vec<PossibleAnswer> = preferred
                .iter()
                .chain(&others)
                .map(PossibleAnswer::from_target)
                .collect();
            let names: Vec<&str> = answers.iter().map(|answer| answer.value.as_str()).collect();
            let reason = format!("`leeward.yaml` has the targets `{}`", names.join("`, `"));
            Err(Question {
                option: MissingOption::Target,
                answers,
                reason,
                example,
            })
        }
    }
}

/// Returns a target that is the failed server under another endpoint. The user may not know that, so
/// the planner's refusal helps more than a question.
fn find_alias_of_failed_server(
    state: &PlanContext,
    selected: &SelectedCluster,
    action: Option<Action>,
) -> Option<String> {
    let cluster = state.cluster(&selected.id)?;
    let failed = cluster.backup.storages.get(&selected.storage)?;
    let is_alias = |name: &String| {
        let entry = state.config.target(&cluster.id, name);
        entry
            .and_then(TargetEntry::canonical_endpoint)
            .is_some_and(|endpoint| {
                endpoint != failed.endpoint()
                    && cluster.server_at(&endpoint) == cluster.server_of(failed)
            })
    };

    let all = TargetRanking::new(&state.config, &[cluster], action, &BTreeSet::new());
    all.preferred
        .into_iter()
        .map(|target| target.name)
        .find(is_alias)
}

/// Ranks the targets of `leeward.yaml` for those of `ids` that the base has.
pub(crate) fn rank_targets(
    state: &PlanContext,
    ids: &[ClusterId],
    action: Option<Action>,
    failed_servers: &BTreeSet<ServerId>,
) -> TargetRanking {
    let clusters: Vec<&Cluster> = ids.iter().filter_map(|id| state.cluster(id)).collect();
    TargetRanking::new(&state.config, &clusters, action, failed_servers)
}

/// Asks the user to define a target with flags, because `leeward.yaml` has no suitable one.
fn missing_target_question(action: Option<Action>) -> Question {
    if action == Some(Action::Buffer) {
        return Question {
            option: MissingOption::VolumeSize,
            answers: Vec::new(),
            reason: "the size of one volume, which has to hold one backup".to_owned(),
            example: Arguments::new().flag(Flag::SIZE, "200Gi"),
        };
    }

    Question {
        option: MissingOption::Target,
        answers: Vec::new(),
        reason: "`leeward.yaml` has no target that fits and is on another server, so describe one with flags".to_owned(),
        example: Arguments::new()
            .flag(Flag::ENDPOINT, placeholder("URL"))
            .flag(Flag::BUCKET, placeholder("NAME"))
            .flag(Flag::CREDENTIALS_SECRET, placeholder("NAME")),
    }
}

/// Returns the target of the open incident that this run continues, if that target is still
/// defined.
fn target_of_open_incident(
    state: &PlanContext,
    selected: &[SelectedCluster],
    action: Option<Action>,
    failed_servers: &BTreeSet<ServerId>,
) -> Option<String> {
    let requested_id = state.requested.id.as_deref();
    let is_continued = |incident: &&Incident| {
        let is_same_outage = match requested_id {
            Some(id) => incident.id == id,
            None => failed_servers.contains(&state.failed_server(incident)),
        };
        is_same_outage
            && !incident.action.is_in_place()
            && action.is_none_or(|action| incident.action == action)
    };

    let newest = state
        .known_incidents()
        .filter(is_continued)
        .max_by(|a, b| a.opened_at.cmp(&b.opened_at))?;

    let name = &newest.destination.target;
    let cluster = state.cluster(&selected.first()?.id)?;
    // The target of a merged incident can be read back from its patch.
    let is_in_base = state
        .incidents_in_base()
        .any(|incident| incident.id == newest.id);
    let is_defined = is_in_base
        || cluster.backup.storages.contains_key(name)
        || state.config.target(&cluster.id, name).is_some();
    is_defined.then(|| name.clone())
}

/// Returns the target's name, or an error with every question for the user. `storage_question` is
/// set if it is also unclear which storage failed.
pub(crate) fn choose_target(
    state: &PlanContext,
    selected: &[SelectedCluster],
    storage_question: Option<Question>,
) -> anyhow::Result<Option<String>> {
    if let Some(target) = &state.request.target.inline {
        secret_filter().declare_target(target);
    }

    let mut questions = Vec::from_iter(storage_question);
    match infer_target_name(state, selected) {
        Ok(name) if questions.is_empty() => return Ok(name),
        Ok(_) => {}
        Err(target_question) => questions.push(target_question),
    }

    Err(Undecided::new(state.request, questions).into())
}
