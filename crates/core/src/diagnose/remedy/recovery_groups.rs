//! Combines the recoveries of several clusters into as few commands as possible.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::suggestion::{Arguments, Flag};

/// The recovery that the diagnosis of one cluster calls for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryNeed {
    /// The value of `--cluster` that selects the cluster.
    pub cluster: String,
    /// The endpoint that fails: host and port.
    pub endpoint: Option<String>,
    /// The cluster's storages on that endpoint, the failing one first.
    pub storages: Vec<String>,
    /// The flags that choose the action and its target or setting.
    pub action_flags: Arguments,
}

/// The storages that Git declares for all clusters.
#[derive(Debug, Default)]
pub struct DeclaredEndpoints {
    /// The clusters that write to each endpoint.
    clusters: BTreeMap<String, BTreeSet<String>>,
    /// The endpoints that each storage name stands for.
    endpoints: BTreeMap<String, BTreeSet<String>>,
}

/// The clusters that one command recovers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoveryGroup {
    pub clusters: Vec<String>,
    pub endpoint: Option<String>,
    /// The flags of `plan` and `propose`.
    pub flags: Arguments,
    /// The clusters that write to the same endpoint and that no group recovers.
    pub left_out: Vec<String>,
}

impl DeclaredEndpoints {
    /// Records a storage of a cluster.
    pub fn add(&mut self, cluster: &str, storage: &str, endpoint: &str, is_in_use: bool) {
        let endpoints = self.endpoints.entry(storage.to_owned()).or_default();
        endpoints.insert(endpoint.to_owned());
        if is_in_use {
            let clusters = self.clusters.entry(endpoint.to_owned()).or_default();
            clusters.insert(cluster.to_owned());
        }
    }

    fn clusters_on(&self, endpoint: Option<&str>) -> impl Iterator<Item = &String> {
        let clusters = endpoint.and_then(|endpoint| self.clusters.get(endpoint));
        clusters.into_iter().flatten()
    }

    /// Returns a storage name that selects exactly `members` without `--cluster`.
    fn find_selecting_storage<'a>(&self, members: &[&'a RecoveryNeed]) -> Option<&'a String> {
        let endpoint = members.first()?.endpoint.as_ref()?;
        let users = self.clusters.get(endpoint)?;
        if users.len() != members.len() || !members.iter().all(|need| users.contains(&need.cluster))
        {
            return None;
        }

        let mut names = members.iter().flat_map(|need| &need.storages);
        names.find(|name| {
            (self.endpoints.get(*name)).is_some_and(|all| all.len() == 1 && all.contains(endpoint))
        })
    }
}

/// Groups the clusters that need the same action on the same endpoint. The largest group is first.
pub fn group_recoveries(
    needs: &[RecoveryNeed],
    declared: &DeclaredEndpoints,
) -> Vec<RecoveryGroup> {
    let mut by_action: BTreeMap<_, Vec<&RecoveryNeed>> = BTreeMap::new();
    for need in needs.iter().filter(|need| !need.storages.is_empty()) {
        let key = (&need.endpoint, &need.action_flags);
        by_action.entry(key).or_default().push(need);
    }

    let mut groups = Vec::new();
    for members in by_action.into_values() {
        if let Some(storage) = declared.find_selecting_storage(&members) {
            groups.push(new_group(&members, Arguments::new(), storage));
            continue;
        }
        for (storage, members) in split_by_storage(&members) {
            let clusters = (members.iter()).fold(Arguments::new(), |flags, need| {
                flags.flag(Flag::CLUSTER, &need.cluster)
            });
            groups.push(new_group(&members, clusters, storage));
        }
    }
    groups.sort_by_key(|group| Reverse(group.clusters.len()));

    // List the clusters that no command recovers. Each is listed only once, in the largest group on
    // its endpoint.
    let recovered: BTreeSet<&String> = needs.iter().map(|need| &need.cluster).collect();
    let mut seen_endpoints = BTreeSet::new();
    for group in &mut groups {
        if seen_endpoints.insert(group.endpoint.clone()) {
            let users = declared.clusters_on(group.endpoint.as_deref());
            group.left_out = (users.filter(|name| !recovered.contains(name)).cloned()).collect();
        }
    }
    groups
}

/// Splits clusters so that each part has a storage name in common, as `--cluster` requires.
fn split_by_storage<'a>(
    members: &[&'a RecoveryNeed],
) -> BTreeMap<&'a String, Vec<&'a RecoveryNeed>> {
    let is_shared = |name: &&String| members.iter().all(|need| need.storages.contains(name));
    let shared = members[0].storages.iter().find(is_shared);

    let mut parts: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for &need in members {
        let storage = shared.unwrap_or(&need.storages[0]);
        parts.entry(storage).or_default().push(need);
    }
    parts
}

fn new_group(members: &[&RecoveryNeed], cluster_flags: Arguments, storage: &str) -> RecoveryGroup {
    RecoveryGroup {
        clusters: members.iter().map(|need| need.cluster.clone()).collect(),
        endpoint: members[0].endpoint.clone(),
        flags: (cluster_flags.flag(Flag::STORAGE, storage)).append(&members[0].action_flags),
        left_out: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the flags and the clusters left out for each group. A cluster is (name, storage,
    /// endpoint, whether it fails).
    fn group(clusters: &[(&str, &str, &str, bool)]) -> Vec<(String, String)> {
        let mut declared = DeclaredEndpoints::default();
        let mut needs = Vec::new();
        for &(cluster, storage, endpoint, fails) in clusters {
            declared.add(cluster, storage, endpoint, true);
            needs.extend(fails.then(|| RecoveryNeed {
                cluster: cluster.to_owned(),
                endpoint: Some(endpoint.to_owned()),
                storages: vec![storage.to_owned()],
                action_flags: Arguments::new().flag("--to", "new"),
            }));
        }
        let groups = group_recoveries(&needs, &declared).into_iter();
        groups
            .map(|group| (group.flags.to_string(), group.left_out.join(" ")))
            .collect()
    }

    fn expected(flags: &str, left_out: &str) -> (String, String) {
        (format!("{flags} --to new"), left_out.to_owned())
    }

    #[test]
    fn the_storage_selects_the_clusters_if_all_on_its_endpoint_fail() {
        let clusters = [("a", "s", "x:1", true), ("b", "t", "x:1", true)];
        assert_eq!(group(&clusters), [expected("--storage s", "")]);
    }

    #[test]
    fn clusters_are_named_if_another_one_on_the_endpoint_does_not_fail() {
        let clusters = [
            ("a", "t", "x:1", true),
            ("b", "s", "x:1", true),
            ("c", "s", "x:1", true),
            ("d", "s", "x:1", false),
        ];
        assert_eq!(
            group(&clusters),
            [
                expected("--cluster b --cluster c --storage s", "d"),
                expected("--cluster a --storage t", ""),
            ]
        );
    }

    #[test]
    fn clusters_are_named_if_the_storage_name_has_several_endpoints() {
        let clusters = [("a", "s", "x:1", true), ("b", "s", "y:1", false)];
        assert_eq!(group(&clusters), [expected("--cluster a --storage s", "")]);
    }
}
