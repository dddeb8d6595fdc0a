//! Matches the names that are stored for a cluster with the id that it has now.
//!
//! Up to version 0.4.0, leeward did not follow `ApplicationSet`s and artifacts, and built a root
//! without the settings of its owner. A cluster's *former id* is the one that it had then, such as
//! `apps/shop:-/db` for `apps/shop:shop/db`. Incident records, commit trailers, `leeward.yaml` and
//! scripts still contain such ids.
//!
//! So `-` is not a wildcard. It matches only the clusters that were once without a namespace.

use std::collections::BTreeMap;

use super::cluster::Cluster;
use super::cluster_id::ClusterId;
use super::incident::Incident;

/// The former id of each cluster whose id has changed, by its current id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FormerIds(BTreeMap<ClusterId, ClusterId>);

/// What an owner adds to the names of its objects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NameAffixes {
    pub(crate) prefix: String,
    pub(crate) suffix: String,
}

/// Returns whether a cluster of the former build may be one of the current build.
type PairingRule<'a> = &'a dyn Fn(&Cluster, &Cluster) -> bool;

impl FormerIds {
    /// Pairs the clusters of two builds of one root. A cluster is left out unless it has exactly one
    /// counterpart, or if another cluster has its former id now.
    pub fn from_builds(former: &[Cluster], current: &[Cluster], affixes: &NameAffixes) -> Self {
        let NameAffixes { prefix, suffix } = affixes;
        let has_name = |old: &Cluster, new: &Cluster| {
            new.id.name == format!("{prefix}{}{suffix}", old.id.name)
        };
        let has_id = |old: &Cluster, new: &Cluster| {
            has_name(old, new) && old.id.namespace == new.id.namespace
        };
        // An owner's name prefix replaces that of the kustomization, so the two names may be
        // unrelated. Fall back to comparing the backup settings.
        let has_settings = |old: &Cluster, new: &Cluster| old.backup.value == new.backup.value;
        let is_only_one = |_: &Cluster, _: &Cluster| former.len() == 1 && current.len() == 1;
        let rules: [PairingRule<'_>; 4] = [&has_id, &has_name, &has_settings, &is_only_one];

        let mut pairs: BTreeMap<ClusterId, ClusterId> = BTreeMap::new();
        for is_pair in rules {
            let mut candidates = Vec::new();
            for old in former {
                if pairs.values().any(|paired| *paired == old.id) {
                    continue;
                }
                let unpaired = current.iter().filter(|new| !pairs.contains_key(&new.id));
                let counterparts = unpaired.filter(|new| is_pair(old, new));
                candidates.extend(counterparts.map(|new| (&new.id, &old.id)));
            }

            for &(new, old) in &candidates {
                let rivals = candidates
                    .iter()
                    .filter(|(other_new, other_old)| *other_new == new || *other_old == old);
                if rivals.count() == 1 {
                    pairs.insert(new.clone(), old.clone());
                }
            }
        }

        pairs.retain(|_, old| current.iter().all(|cluster| cluster.id != *old));
        Self(pairs)
    }

    /// Adds the clusters of another root.
    pub fn merge(&mut self, other: &Self) {
        self.0.extend(other.0.clone());
    }

    /// Returns `None` if the cluster's id has not changed.
    pub fn former_id(&self, current: &ClusterId) -> Option<&ClusterId> {
        self.0.get(current)
    }

    /// Returns whether `selector` matches the cluster's current or former id.
    pub(super) fn matches_selector(&self, current: &ClusterId, selector: &str) -> bool {
        let mut ids = std::iter::once(current).chain(self.former_id(current));
        ids.any(|id| id.matches_selector(selector))
    }

    /// Returns the one cluster that `selector` matches only by its former id. `clusters` are all that
    /// it may match by their current id, which takes precedence.
    pub fn resolve(
        &self,
        selector: &str,
        clusters: impl FnOnce() -> Vec<ClusterId>,
    ) -> Option<&ClusterId> {
        let mut matching = self
            .0
            .iter()
            .filter(|(_, former)| former.matches_selector(selector));
        let (Some((current, _)), None) = (matching.next(), matching.next()) else {
            return None;
        };

        let has_exact_match = clusters().iter().any(|id| id.matches_selector(selector));
        (!has_exact_match).then_some(current)
    }

    /// Returns `incident` with the current id of its cluster, or `None` if it has that already.
    pub fn update(&self, incident: &Incident) -> Option<Incident> {
        let recorded = incident.cluster.id();
        let (current, _) = self.0.iter().find(|(_, former)| **former == recorded)?;
        Some(with_cluster_id(incident, current))
    }
}

impl Cluster {
    /// Returns the id under which the incident that is being planned stores its files and backups.
    pub fn stored_id(&self) -> &ClusterId {
        let written = self.backup_source.written_storages();
        written.former_id.as_ref().unwrap_or(&self.id)
    }

    /// Returns `incident` as it has to be written. A record keeps a former id, because any other change
    /// to it would invalidate the backups that prove its overlay.
    pub fn to_stored_record(&self, incident: &Incident) -> Incident {
        match &self.backup_source.written_storages().former_id {
            Some(former) => with_cluster_id(incident, former),
            None => incident.clone(),
        }
    }
}

fn with_cluster_id(incident: &Incident, id: &ClusterId) -> Incident {
    let mut incident = incident.clone();
    incident.cluster.namespace = id.namespace.clone().unwrap_or_default();
    incident.cluster.name.clone_from(&id.name);
    incident
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::config::Config;
    use crate::model::object::Object;
    use crate::model::path::RepoPath;

    /// `text` is `ROOT:NAMESPACE/NAME`.
    fn cluster(text: &str) -> Cluster {
        let (root, rest) = text.split_once(':').unwrap();
        let (namespace, name) = rest.split_once('/').unwrap();
        let object = Object::new(json!({"metadata": {"name": name}}));
        let namespace = Some(namespace).filter(|namespace| *namespace != "-");
        Cluster::from_partial_object(&RepoPath::parse(root).unwrap(), &object, namespace).unwrap()
    }

    fn pair(former: &[&str], current: &[&str], prefix: &str) -> FormerIds {
        let build = |ids: &[&str]| ids.iter().copied().map(cluster).collect::<Vec<_>>();
        let affixes = NameAffixes {
            prefix: prefix.to_owned(),
            suffix: String::new(),
        };
        FormerIds::from_builds(&build(former), &build(current), &affixes)
    }

    fn describe(ids: &FormerIds) -> Vec<String> {
        let pairs = ids.0.iter();
        pairs.map(|(new, old)| format!("{old} {new}")).collect()
    }

    #[test]
    fn a_namesake_with_its_own_namespace_has_no_former_id() {
        let ids = pair(&["a:-/db", "a:blog/db"], &["a:blog/db", "a:shop/db"], "");
        assert_eq!(describe(&ids), ["a:-/db a:shop/db"]);
    }

    #[test]
    fn a_former_id_that_another_cluster_has_now_is_dropped() {
        let ids = pair(
            &["a:x/db", "a:x/eu-db"],
            &["a:x/eu-db", "a:x/eu-eu-db"],
            "eu-",
        );
        assert_eq!(describe(&ids), ["a:x/db a:x/eu-db"]);
    }

    #[test]
    fn clusters_that_cannot_be_told_apart_are_not_paired() {
        let ids = pair(&["a:-/b-1", "a:-/b-2"], &["a:x/c-1", "a:x/c-2"], "c-");
        assert_eq!(ids, FormerIds::default());
    }

    #[test]
    fn a_flag_is_resolved_only_if_it_is_unambiguous() {
        let mut ids = pair(&["a:-/db"], &["a:shop/db"], "");
        let unchanged = cluster("c:-/db").id;
        assert_eq!(
            ids.resolve("-/db", Vec::new),
            Some(&cluster("a:shop/db").id)
        );
        assert_eq!(ids.resolve("-/db", || vec![unchanged]), None);

        ids.merge(&pair(&["b:-/db"], &["b:blog/db"], ""));
        assert_eq!(ids.resolve("-/db", Vec::new), None);
        assert_eq!(
            ids.resolve("b:-/db", Vec::new),
            Some(&cluster("b:blog/db").id)
        );
    }

    #[test]
    fn settings_follow_the_former_id_and_reach_no_namesake() {
        let text = "{version: 1, clusters: {'-/db': {context: old}}, \
                    drill: {namespace: drill, exclude: ['-/db']}}";
        let ids = pair(&["a:-/db"], &["a:shop/db"], "");
        let config = Config::parse(text).unwrap().with_former_ids(ids);
        let [renamed, namesake] = ["a:shop/db", "b:shop/db"].map(|text| cluster(text).id);

        assert_eq!(config.context(&renamed), Some("old"));
        assert_eq!(config.context(&namesake), None);
        assert_eq!(config.unmatched_context_keys([&renamed]).count(), 0);

        let drill = config.drill().unwrap();
        assert!(!drill.includes(&renamed));
        assert!(drill.includes(&namesake));
        assert!(drill.check_selectors(&[&renamed]).is_ok());
    }

    #[test]
    fn an_exact_key_takes_precedence_and_a_shorter_one_does_not() {
        let context = |keys: &str| {
            let text = format!("{{version: 1, clusters: {{'a:-/db': {{context: old}}, {keys}}}}}");
            let ids = pair(&["a:-/db"], &["a:shop/db"], "");
            let config = Config::parse(&text).unwrap().with_former_ids(ids);
            config.context(&cluster("a:shop/db").id).unwrap().to_owned()
        };

        assert_eq!(context("'a:shop/db': {context: new}"), "new");
        assert_eq!(context("'a:db': {context: new}"), "old");
        assert_eq!(context("shop/db: {context: new}"), "old");
    }
}
