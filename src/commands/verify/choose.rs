//! Which of the proposals that Git knows is followed: as flags name it, else the only one. Must never choose between two.

use std::collections::{BTreeMap, BTreeSet};

use super::next::on;
use super::proposal::Branch;
use crate::cli::ProposalArgs;
use crate::failure::{Failure, refused};
use crate::model::config::Config;
use crate::model::incident::{FoundIncident, Incident, Stage};
use crate::model::name::{IncidentId, nearest, nearest_cluster};
use crate::model::shell::quoted;
use crate::workflow::recovery::Branches;

/// Returns the incident that is followed: as named, else the only one that no other moved on from; `has_had` says whether the
/// base had an incident once.
pub(super) fn chosen(
    args: &ProposalArgs,
    in_base: &[FoundIncident],
    branches: &Branches,
    has_had: &dyn Fn(&str) -> anyhow::Result<bool>,
) -> anyhow::Result<String> {
    let later = superseded(in_base);
    let on_branches = branches.open.iter().map(|(_, incident)| incident.id.as_str());
    let open = in_base.iter().map(|one| one.incident.id.as_str()).chain(on_branches);
    let open: BTreeSet<&str> = open.filter(|id| !later.contains_key(*id)).collect();
    let names = |ids: &BTreeSet<&str>| ids.iter().map(|id| format!("`{id}`")).collect::<Vec<_>>().join(", ");
    let nowhere = "is in the base or on a branch of leeward";
    let failure = match (&args.incident, open.first()) {
        (Some(id), _) if let Some(later) = later.get(id) => {
            let fact = format!("incident `{id}` is superseded: `{later}` moved the backups again");
            refused(fact).hint(format!("--incident {later}"))
        }
        (Some(id), _) if open.contains(id.as_str()) || branches.taken.contains(id) || has_had(id)? => {
            return Ok(id.clone());
        }
        (Some(id), Some(first)) => {
            let nearest = nearest(id, open.iter().copied()).unwrap_or(first);
            refused(format!("no incident `{id}` {nowhere}, only {}", names(&open)))
                .hint(format!("--incident {nearest}"))
        }
        (Some(id), None) => {
            refused(format!("no incident `{id}` {nowhere}, as of the last fetch")).hint(on("status", args).line())
        }
        (None, Some(only)) if open.len() == 1 => return Ok((*only).to_owned()),
        (None, Some(first)) => {
            refused(format!("several incidents are open: {}", names(&open))).hint(format!("--incident {first}"))
        }
        (None, None) => {
            let merged = branches.merged.keys().filter_map(|name| name.split('/').nth(1));
            let merged: BTreeSet<&str> = merged.filter(|id| IncidentId::parse(id).is_ok()).collect();
            match merged.last() {
                Some(last) => {
                    refused(format!("no incident {nowhere}; these were merged and removed again: {}", names(&merged)))
                        .hint(format!("--incident {last}"))
                }
                None => refused(format!("no incident {nowhere}, as of the last fetch")).hint(on("status", args).line()),
            }
        }
    };
    Err(failure.into())
}

/// Returns the incidents that a later one moved on from in every cluster of theirs, each with that one.
fn superseded(in_base: &[FoundIncident]) -> BTreeMap<String, String> {
    let later = |own: &Incident| in_base.iter().map(|one| &one.incident).find(|later| later.moved_on_from(own));
    let mut found: BTreeMap<String, Option<String>> = BTreeMap::new();
    for FoundIncident { incident, .. } in in_base {
        let later = later(incident).map(|later| later.id.clone());
        found.entry(incident.id.clone()).and_modify(|known| *known = known.take().and(later.clone())).or_insert(later);
    }
    found.into_iter().filter_map(|(id, later)| Some((id, later?))).collect()
}

/// Narrows the selection to the clusters that `leeward.yaml` does not assign to another context, if there are any.
pub(super) fn in_context<'a>(
    all: Vec<&'a FoundIncident>,
    args: &ProposalArgs,
    config: &Config,
    context: Option<&str>,
) -> Vec<&'a FoundIncident> {
    let fits = |found: &&FoundIncident| {
        let cluster = &found.incident.cluster;
        config.conflicting_context(&cluster.id(), context).is_none()
            && args.cluster.as_deref().is_none_or(|name| cluster.is_named(name))
    };

    let fitting: Vec<_> = all.iter().copied().filter(fits).collect();
    if fitting.is_empty() { all } else { fitting }
}

/// Returns the one cluster that is followed, by its long name.
pub(super) fn one_cluster(all: &[&FoundIncident], args: &ProposalArgs) -> Result<String, Failure> {
    let names: BTreeMap<String, &Incident> =
        all.iter().map(|one| (one.incident.cluster.shown(), &one.incident)).collect();
    let is_meant = |incident: &Incident| args.cluster.as_deref().is_none_or(|text| incident.cluster.is_named(text));
    let fitting: Vec<&String> = names.iter().filter(|(_, incident)| is_meant(incident)).map(|(name, _)| name).collect();
    let listed = names.keys().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    let meant = args.cluster.as_deref().unwrap_or_default();
    let meant = nearest_cluster(meant, &names.keys().map(String::as_str).collect::<Vec<_>>()).unwrap_or("NAME");
    let hint = || format!("--cluster {}", quoted(meant));
    match (fitting.as_slice(), &args.cluster) {
        ([only], _) => Ok((*only).clone()),
        ([], Some(text)) => {
            Err(refused(format!("no cluster `{}` in the incident, only {listed}", text.escape_debug())).hint(hint()))
        }
        ([], None) => Err(refused("the incident names no cluster").hint("git log -- '*/recovery/*'")),
        _ => {
            Err(refused(format!("the incident has several clusters, but only one can be verified at a time: {listed}"))
                .hint(hint()))
        }
    }
}

/// Returns the stage that is verified: as named, else that of the base, else the newest proposed one.
pub(super) fn stage(args: &ProposalArgs, standing: Option<&FoundIncident>, proposed: &[Branch]) -> Stage {
    let standing = standing.map(|standing| standing.incident.stage);
    let newest = || proposed.iter().map(|branch| branch.stage).max();
    args.stage.or(standing).or_else(newest).unwrap_or(Stage::Protect)
}

/// The refusal of an incident that has nothing of a cluster.
pub(super) fn unknown(args: &ProposalArgs, id: &str, stage: Stage) -> Failure {
    refused(format!("incident `{id}` has no stage {}", stage.word())).hint(on("status", args).line())
}

/// The refusal of a stage that nobody proposed.
pub(super) fn unproposed(args: &ProposalArgs, incident: &Incident, stage: Stage) -> Failure {
    let fact = format!(
        "incident `{}` is at stage {}, and {} is not proposed",
        incident.id,
        incident.stage.word(),
        stage.word()
    );
    let mut propose = on("propose", args);
    refused(fact).hint(propose.flag("--incident", Some(&incident.id)).flag("--stage", Some(stage.word())).line())
}
