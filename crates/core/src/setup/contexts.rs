//! Chooses a kubeconfig context for each database cluster of a repository.
//!
//! A live object is the best evidence. Without a decisive one, a context is chosen only if it has
//! the name of a folder in the cluster's root, and the choice is marked as a guess.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::model::cluster::ClusterId;

/// The result of looking for a cluster in one context. There is none if the cluster is not there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sighting {
    /// The context has this cluster. Contexts for one API server show the same `uid`.
    Confirmed { uid: String },
    /// The context was not read, or its object could also be a same-named cluster of another root.
    Possible,
}

/// The reason for a cluster's context.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ContextSource {
    /// An existing `leeward.yaml` names it.
    Configured,
    /// The cluster runs there.
    Live,
    /// It is named like a folder of the cluster's root.
    Name,
    /// No context was chosen.
    Unknown,
}

/// A cluster and its context.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ContextChoice {
    /// `ROOT:NAMESPACE/NAME`.
    pub cluster: String,
    pub context: Option<String>,
    pub source: ContextSource,
}

/// Returns a choice for each cluster. Its sightings are pairs of a context and a result, with the
/// preferred context first.
pub fn choose_contexts(
    sightings: &BTreeMap<&ClusterId, Vec<(&str, Sighting)>>,
) -> Vec<ContextChoice> {
    let candidates: Vec<_> = (sightings.iter())
        .map(|(id, sightings)| (*id, find_candidate(id, sightings)))
        .collect();

    // One API server cannot run two clusters with the same namespace and name.
    let mut claims: BTreeMap<(String, &str), usize> = BTreeMap::new();
    for (id, candidate) in &candidates {
        if let Some((context, _)) = candidate {
            *claims.entry((id.namespaced_name(), context)).or_default() += 1;
        }
    }

    let to_choice = |(id, candidate): (&ClusterId, Option<(&str, ContextSource)>)| {
        let candidate = candidate.filter(|&(context, source)| {
            source == ContextSource::Live || claims[&(id.namespaced_name(), context)] == 1
        });
        ContextChoice {
            cluster: id.to_string(),
            context: candidate.map(|(context, _)| context.to_owned()),
            source: candidate.map_or(ContextSource::Unknown, |(_, source)| source),
        }
    };
    candidates.into_iter().map(to_choice).collect()
}

fn find_candidate<'a>(
    id: &ClusterId,
    sightings: &[(&'a str, Sighting)],
) -> Option<(&'a str, ContextSource)> {
    let confirmed: Vec<(&str, &String)> = (sightings.iter())
        .filter_map(|(context, sighting)| match sighting {
            Sighting::Confirmed { uid } => Some((*context, uid)),
            Sighting::Possible => None,
        })
        .collect();
    let uids: BTreeSet<&String> = confirmed.iter().map(|(_, uid)| *uid).collect();
    if uids.len() == 1 {
        return Some((confirmed[0].0, ContextSource::Live));
    }

    let mut namesakes = (sightings.iter().map(|(context, _)| *context))
        .filter(|context| id.root.as_str().split('/').any(|folder| folder == *context));
    match (namesakes.next(), namesakes.next()) {
        (Some(only), None) => Some((only, ContextSource::Name)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::ContextSource::{Live, Name, Unknown};
    use super::Sighting::Possible;
    use super::*;
    use crate::model::path::RepoPath;

    fn confirmed(uid: &str) -> Sighting {
        Sighting::Confirmed { uid: uid.into() }
    }

    /// Chooses the contexts of the clusters `shop/db` in `roots`, which all have these sightings.
    fn choose(roots: &[&str], sightings: &[(&str, Sighting)]) -> Vec<(String, ContextSource)> {
        let to_id = |root: &&str| ClusterId {
            root: RepoPath::parse(root).unwrap(),
            namespace: Some("shop".into()),
            name: "db".into(),
        };
        let ids: Vec<ClusterId> = roots.iter().map(to_id).collect();
        let by_cluster = ids.iter().map(|id| (id, sightings.to_vec())).collect();

        (choose_contexts(&by_cluster).into_iter())
            .map(|choice| (choice.context.unwrap_or_default(), choice.source))
            .collect()
    }

    #[test]
    fn a_live_object_outranks_a_name() {
        let sightings = [("eu", Possible), ("prod", confirmed("1"))];
        assert_eq!(choose(&["eu"], &sightings), [("prod".into(), Live)]);
    }

    #[test]
    fn two_contexts_for_one_server_give_the_preferred_one() {
        let sightings = [("admin", confirmed("1")), ("viewer", confirmed("1"))];
        assert_eq!(choose(&["db"], &sightings), [("admin".into(), Live)]);
    }

    #[test]
    fn two_servers_with_the_cluster_give_no_context() {
        let sightings = [("eu", confirmed("1")), ("us", confirmed("2"))];
        assert_eq!(choose(&["db"], &sightings), [(String::new(), Unknown)]);
    }

    #[test]
    fn names_tell_identical_clusters_apart() {
        let sightings = [("eu", Possible), ("us", Possible)];
        assert_eq!(
            choose(&["sites/eu", "sites/us"], &sightings),
            [("eu".into(), Name), ("us".into(), Name)]
        );
    }

    #[test]
    fn a_name_that_fits_two_namesakes_is_not_used() {
        assert_eq!(
            choose(&["prod/eu", "prod/us"], &[("prod", Possible)]),
            [(String::new(), Unknown), (String::new(), Unknown)]
        );
    }
}
