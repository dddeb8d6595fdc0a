//! Where backups go if no flag says it: where the open incident moves them, else the only target of `leeward.yaml` that
//! fits.

use std::collections::BTreeSet;

use super::base::BaseState;
use super::clusters::Choice;
use super::incident::{endpoint, known_action};
use super::undecided::Question;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, Incident, Stage};
use crate::model::shell::quoted;
use crate::model::target_entry::{TargetEntry, TargetType};

/// The question for a target.
const TO: Question = Question {
    flag: "--to",
    set: |args, target| args.target.to = Some(target),
    text: "Where should the backups go?",
    options: Vec::new(),
    fact: String::new(),
    example: String::new(),
};

/// Returns the name of the target; none if the run needs none, or if flags describe it.
///
/// # Errors
/// Returns the question if no target fits, or several do.
pub(super) fn find(state: &BaseState, chosen: &[Choice]) -> Result<Option<String>, Question> {
    let request = state.request;
    let action = known_action(state, chosen);
    let needs_none = request.incident.stage != Stage::Protect || action == Some(Action::Rotate);
    if needs_none || request.target.to.is_some() || request.inline_target.is_some() {
        return Ok(request.target.to.clone());
    }
    let failed = endpoint(state, chosen).unwrap_or_default();
    if let Some(name) = continued(state, chosen, (action, &failed)) {
        return Ok(Some(name));
    }
    let of_type = |wanted: TargetType| fitting(state, chosen, (wanted, &failed));
    let s3 = of_type(TargetType::S3);
    let volumes = of_type(TargetType::Filesystem);
    // A buffer is for those who ask for one, or have nothing else.
    let (likely, others) = match action {
        Some(Action::Buffer) => (volumes, Vec::new()),
        Some(_) => (s3, Vec::new()),
        None if s3.is_empty() => (volumes, Vec::new()),
        None => (s3, volumes),
    };
    match likely.as_slice() {
        [(only, _)] => Ok(Some(only.clone())),
        [] => Err(without_target(action)),
        [(first, _), ..] => {
            let example = format!("--to {}", quoted(first));
            let options: Vec<(String, String)> = likely.iter().chain(&others).cloned().collect();
            let names: Vec<&str> = options.iter().map(|(name, _)| name.as_str()).collect();
            let fact = format!("`leeward.yaml` has the targets `{}`", names.join("`, `"));
            Err(Question { options, fact, example, ..TO })
        }
    }
}

/// Returns the question of a run for which `leeward.yaml` has no target.
fn without_target(action: Option<Action>) -> Question {
    let (flag, fact, example) = match action {
        Some(Action::Buffer) => ("--size", "the size of one volume, which has to hold one backup", "--size 200Gi"),
        _ => (
            "--to",
            "`leeward.yaml` has no target that fits, so describe one with flags",
            "--endpoint URL --bucket NAME --credentials-secret NAME",
        ),
    };
    Question { flag, fact: fact.to_owned(), example: example.to_owned(), ..TO }
}

/// Returns the target of the open incident that this run continues, if it is still there.
fn continued(state: &BaseState, chosen: &[Choice], (action, failed): (Option<Action>, &str)) -> Option<String> {
    let asked = state.request.incident.incident.as_deref();
    let is_continued = |incident: &&Incident| {
        let is_it = asked.map_or(incident.from.endpoint == failed, |id| incident.id == id);
        is_it && incident.action != Action::Rotate && action.is_none_or(|action| incident.action == action)
    };
    let newest = state.known_incidents().filter(is_continued).max_by(|a, b| a.opened_at.cmp(&b.opened_at))?;
    let name = &newest.to.target;
    let cluster = state.cluster(&chosen.first()?.cluster)?;
    let is_in_base = state.incidents_in_base().any(|incident| incident.id == newest.id);
    let is_there = is_in_base || cluster.backup.storages.contains_key(name) || entry(state, cluster, name).is_some();
    is_there.then(|| name.clone())
}

/// Returns the targets of a type that every cluster has and that are not on the endpoint that failed, each with what it is.
fn fitting(state: &BaseState, chosen: &[Choice], (wanted, failed): (TargetType, &str)) -> Vec<(String, String)> {
    let clusters: Vec<&Cluster> = chosen.iter().filter_map(|choice| state.cluster(&choice.cluster)).collect();
    let own = |cluster: &&Cluster| state.config.cluster(&cluster.id).map(|entry| entry.targets.keys());
    let names: BTreeSet<&String> =
        state.config.targets.keys().chain(clusters.iter().filter_map(own).flatten()).collect();
    let fits =
        |entry: &&TargetEntry| entry.r#type == wanted && entry.location().is_none_or(|endpoint| endpoint != failed);
    let shown = |name: &String| {
        let entries = clusters.iter().map(|cluster| entry(state, cluster, name).filter(fits));
        let entries: Vec<&TargetEntry> = entries.collect::<Option<_>>()?;
        Some((name.clone(), entries.first().map(|entry| about(entry)).unwrap_or_default()))
    };
    names.into_iter().filter_map(shown).collect()
}

/// Returns what `leeward.yaml` has under a name for a cluster.
fn entry<'a>(state: &'a BaseState, cluster: &Cluster, name: &str) -> Option<&'a TargetEntry> {
    let own = state.config.cluster(&cluster.id).and_then(|entry| entry.targets.get(name));
    own.or_else(|| state.config.targets.get(name))
}

/// Returns what a person picks by.
fn about(entry: &TargetEntry) -> String {
    match (entry.location(), &entry.size) {
        (Some(endpoint), _) => endpoint,
        (None, Some(size)) => format!("a volume of {size} for each backup"),
        (None, None) => String::new(),
    }
}
