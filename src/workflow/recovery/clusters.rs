//! Which clusters: those that are named, else those of the incident, else all that back up to the storage that failed.

use std::collections::BTreeSet;

use super::base::BaseState;
use super::manual_change::{mention_unmanaged, refuse_unmanaged};
use super::outage::{Outage, meant};
use super::undecided::Question;
use crate::failure::{Failure, refused};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::Stage;
use crate::model::name::nearest_cluster;
use crate::model::shell::quoted;

/// A chosen cluster and its storage that failed.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Choice {
    /// The cluster.
    pub cluster: ClusterId,
    /// The storage that failed.
    pub storage: String,
}

/// The clusters of a run.
pub(super) struct Selection {
    /// The clusters, in the order of the repository; at least one.
    pub chosen: Vec<Choice>,
    /// Which storage failed, if that is open. `chosen` then goes by the most likely one.
    pub question: Option<Question>,
    /// Which clusters are left out, since their folders have no kustomization.
    pub findings: Vec<Finding>,
    /// The clusters that `findings` name.
    pub left_out: Vec<ClusterId>,
}

/// Selects the clusters of the run.
pub(super) fn select(state: &BaseState) -> anyhow::Result<Selection> {
    if state.clusters.is_empty() {
        let fact = format!("no `PerconaXtraDBCluster` in any root of the base{}", unseen(state));
        return Err(refuse_unmanaged(state, |_| true).unwrap_or_else(|| refused(fact).hint("--base REV")).into());
    }
    let flags = &state.request.selection;
    let (named, mut clusters) = match named(state)? {
        Some(named) => (true, named),
        None => (false, state.clusters.iter().collect()),
    };
    for text in &flags.exclude {
        let excluded = one(state, text)?;
        clusters.retain(|cluster| cluster.id != excluded.id);
    }
    let with_unmanaged = |failure| mention_unmanaged(state, failure);
    let none_left = || refused("no cluster is left").hint("leave out --exclude");
    if clusters.is_empty() {
        return Err(none_left().into());
    }
    let (outage, question) = match flags.storage.as_ref().map(|name| meant(state, name)) {
        // A guard says which of the named clusters lack this storage.
        Some(storage) if named => (Outage { storage, endpoint: None }, None),
        Some(storage) => (Outage::named(state, &storage).map_err(with_unmanaged)?, None),
        None => Outage::find(state, &clusters)?,
    };
    let choice = |cluster: &&Cluster| {
        let storage = outage.of_cluster(state, cluster).or_else(|| named.then(|| outage.storage.clone()))?;
        Some(Choice { cluster: cluster.id.clone(), storage })
    };
    let mut chosen: Vec<Choice> = clusters.iter().filter_map(choice).collect();
    let lacks = |choice: &Choice| state.lacks_kustomization(&choice.cluster.root);
    let is_left_to_none = named || chosen.iter().all(|choice| lacks(choice).is_some());
    let mut findings = Vec::new();
    let mut left_out = Vec::new();
    for choice in &chosen {
        let Some(lack) = lacks(choice) else { continue };
        if is_left_to_none {
            let base = &state.base.name;
            return Err(
                anyhow::Error::from(with_unmanaged(lack)).context(format!("failed to read the clusters of {base}"))
            );
        }
        let fact = format!("`{}` is left out: {}", choice.cluster, lack.fact);
        left_out.push(choice.cluster.clone());
        findings.push(Finding { hint: lack.hint, ..Finding::warn("cluster-left-out", fact) });
    }
    chosen.retain(|choice| lacks(choice).is_none());
    match chosen.as_slice() {
        [] if flags.exclude.is_empty() => {
            Err(with_unmanaged(refused(format!("no cluster backs up to `{}`", outage.storage))).into())
        }
        [] => Err(none_left().into()),
        _ => Ok(Selection { chosen, question, findings, left_out }),
    }
}

/// Returns the clusters that flags name, one by one or by their incident, or the only one of the repository. `None` means
/// every cluster on the storage that failed.
fn named<'a>(state: &'a BaseState) -> Result<Option<Vec<&'a Cluster>>, Failure> {
    let flags = &state.request.selection;
    let mut named: Vec<&Cluster> = Vec::new();
    let mut known = BTreeSet::new();
    for text in &flags.cluster {
        let cluster = one(state, text)?;
        if known.insert(&cluster.id) {
            named.push(cluster);
        }
    }
    let incident = &state.request.incident;
    // `--all --storage` adds clusters to an incident.
    let goes_by_incident = incident.incident.is_some() || incident.stage != Stage::Protect && flags.storage.is_none();
    if named.is_empty() && goes_by_incident && !(flags.all && flags.storage.is_some()) {
        let asked: BTreeSet<&ClusterId> = state
            .asked_incidents()
            .into_iter()
            .filter_map(|incident| Some(&state.find_cluster(incident)?.id))
            .collect();
        named = state.clusters.iter().filter(|cluster| asked.contains(&cluster.id)).collect();
    }
    if named.is_empty() && !flags.all && state.clusters.len() == 1 {
        named = state.clusters.iter().collect();
    }
    Ok(Some(named).filter(|named| !named.is_empty()))
}

/// Returns the one cluster that a text names; says what may keep it from being seen.
fn one<'a>(state: &'a BaseState, text: &str) -> Result<&'a Cluster, Failure> {
    let found = one_cluster(&state.clusters, Some(text));
    if state.clusters.iter().any(|cluster| cluster.id.is_named(text)) {
        return found;
    }
    if let Some(refusal) = refuse_unmanaged(state, |cluster| cluster.is_named(text)) {
        return Err(refusal);
    }
    if let Some(broken) = state.broken_with(text) {
        let failure = broken.failure();
        let fact = format!("cluster `{}` cannot be read: {}", text.escape_debug(), failure.fact);
        return Err(Failure { fact, ..failure });
    }
    found.map_err(|failure| mention_unmanaged(state, Failure { fact: failure.fact + &unseen(state), ..failure }))
}

/// Returns the one cluster that a text names, else the only one there is.
///
/// # Errors
/// Refuses what names none, or several, with those that there are.
pub fn one_cluster<'a>(clusters: &'a [Cluster], text: Option<&str>) -> Result<&'a Cluster, Failure> {
    let is_meant = |cluster: &&Cluster| text.is_none_or(|text| cluster.id.is_named(text));
    let fitting: Vec<&Cluster> = clusters.iter().filter(is_meant).collect();
    let names = |clusters: &[&Cluster]| clusters.iter().map(|cluster| cluster.id.to_string()).collect::<Vec<_>>();
    let (fact, names) = match (fitting.as_slice(), text) {
        ([one], _) => return Ok(one),
        _ if clusters.is_empty() => {
            return Err(refused("no `PerconaXtraDBCluster` in any root of the base").hint("--base REV"));
        }
        ([], text) => (
            format!("no cluster `{}`", text.unwrap_or_default().escape_debug()),
            names(&clusters.iter().collect::<Vec<_>>()),
        ),
        (several, Some(text)) => (format!("`{}` names several clusters", text.escape_debug()), names(several)),
        (several, None) => ("no cluster is named".to_owned(), names(several)),
    };
    let listed: Vec<&str> = names.iter().map(String::as_str).collect();
    let nearest = text.filter(|_| fitting.is_empty()).and_then(|text| nearest_cluster(text, &listed));
    Err(refused(format!("{fact}: there are `{}`", names.join("`, `")))
        .hint(format!("--cluster {}", quoted(nearest.unwrap_or(listed[0])))))
}

/// Returns what keeps clusters from being seen, to be added to a fact.
fn unseen(state: &BaseState) -> String {
    let unreadable = state.findings.iter().filter(|finding| finding.id == "kustomization-unreadable");
    unreadable.flat_map(|finding| ["; ", &finding.fact]).collect()
}
