//! Looks up the settings, targets and context that `leeward.yaml` gives to a cluster.

use std::collections::BTreeSet;

use super::{ClusterEntry, Config};
use crate::model::cluster_id::ClusterId;
use crate::model::target_entry::TargetEntry;

impl Config {
    /// Returns the settings of a cluster, from the most specific key that matches it.
    pub fn cluster(&self, id: &ClusterId) -> Option<&ClusterEntry> {
        // Skip entries that only set a context. Otherwise, adding `prod:db: {context: x}` would
        // hide the targets and the version under the less specific key `db`.
        self.most_specific(id, |entry| !entry.has_only_context())
    }

    /// Returns the target `name` for a cluster. The cluster's own targets take precedence over the
    /// shared ones.
    pub fn target(&self, id: &ClusterId, name: &str) -> Option<&TargetEntry> {
        self.cluster(id)
            .and_then(|entry| entry.targets.get(name))
            .or_else(|| self.targets.get(name))
    }

    /// Returns the kubeconfig context of a cluster in a run without `--context`.
    pub fn context(&self, id: &ClusterId) -> Option<&str> {
        self.resolve_context(id, None)
    }

    /// Returns the cluster's own context, else `flag` (the value of `--context`), else the default
    /// context.
    pub fn resolve_context<'a>(&'a self, id: &ClusterId, flag: Option<&'a str>) -> Option<&'a str> {
        self.own_context(id).or(flag).or(self.context.as_deref())
    }

    /// Returns the context from the most specific entry under `clusters` that sets one.
    pub fn own_context(&self, id: &ClusterId) -> Option<&str> {
        self.most_specific(id, |entry| entry.context.is_some())?
            .context
            .as_deref()
    }

    /// Returns the cluster's own context if it differs from the context `used`.
    pub fn conflicting_context(&self, id: &ClusterId, used: Option<&str>) -> Option<&str> {
        let configured = self.own_context(id)?;
        if used? == configured {
            None
        } else {
            Some(configured)
        }
    }

    /// Returns whether the file names any context.
    pub fn has_contexts(&self) -> bool {
        self.context.is_some() || self.has_own_contexts()
    }

    /// Returns every context that the file names.
    pub fn list_contexts(&self) -> BTreeSet<&str> {
        let own = self.clusters.values().map(|entry| &entry.context);
        let all = own.chain([&self.context]);
        all.filter_map(Option::as_deref).collect()
    }

    /// Returns whether any cluster has a context of its own.
    pub fn has_own_contexts(&self) -> bool {
        self.clusters.values().any(|entry| entry.context.is_some())
    }

    /// Returns the keys under `clusters` that set a context but match none of `ids`.
    pub fn unmatched_context_keys<'a>(
        &self,
        ids: impl IntoIterator<Item = &'a ClusterId>,
    ) -> impl Iterator<Item = &str> {
        let matched: BTreeSet<&str> = (ids.into_iter())
            .flat_map(|id| self.matching_keys(id))
            .map(String::as_str)
            .collect();
        (self.clusters.iter())
            .filter(move |(key, entry)| entry.context.is_some() && !matched.contains(key.as_str()))
            .map(|(key, _)| key.as_str())
    }

    /// Returns the most specific entry that matches the cluster and passes `accepts`. Keys have the
    /// form `[ROOT:][NAMESPACE/]NAME`, where `ROOT` is the folder of the deployed kustomization.
    fn most_specific(
        &self,
        id: &ClusterId,
        accepts: impl Fn(&ClusterEntry) -> bool,
    ) -> Option<&ClusterEntry> {
        let keys = self.matching_keys(id).into_iter();
        keys.filter_map(|key| self.clusters.get(key))
            .find(|entry| accepts(entry))
    }

    fn matching_keys(&self, id: &ClusterId) -> Vec<&String> {
        self.selectors.matching(id, self.former_ids.former_id(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::path::RepoPath;

    #[test]
    fn the_most_specific_cluster_key_wins() {
        let operator_version = |clusters: &str| {
            let id = ClusterId {
                root: RepoPath::parse("a/b").unwrap(),
                namespace: Some("n".into()),
                name: "c".into(),
            };
            let config = Config::parse(&format!("version: 1\nclusters: {clusters}\n")).unwrap();
            config
                .cluster(&id)
                .and_then(|entry| entry.operator_version.clone())
        };

        for key in ["a/b:n/c", "./a/b:n/c", "a/b/:c", "a//b:n/c", "n/c", "c"] {
            assert_eq!(
                operator_version(&format!("{{'{key}': {{operatorVersion: 1.19.0}}}}")).as_deref(),
                Some("1.19.0"),
                "{key}"
            );
        }

        let both = "{c: {operatorVersion: 1.17.0}, './a/b:c': {operatorVersion: 1.19.0}, n/c: {operatorVersion: 1.18.0}}";
        assert_eq!(operator_version(both).as_deref(), Some("1.19.0"));
        assert_eq!(
            operator_version("{'a:n/c': {operatorVersion: 1.19.0}}"),
            None
        );
    }

    #[test]
    fn the_flag_ranks_between_a_clusters_own_context_and_the_default() {
        let text = "version: 1\ncontext: default\nclusters: {'eu:db': {context: eu}}\n";
        let config = Config::parse(text).unwrap();
        let [eu, us] = ["eu", "us"].map(|root| ClusterId {
            root: RepoPath::parse(root).unwrap(),
            namespace: Some("shop".into()),
            name: "db".into(),
        });

        assert_eq!(config.resolve_context(&eu, Some("flag")), Some("eu"));
        assert_eq!(config.resolve_context(&us, Some("flag")), Some("flag"));
        assert_eq!(config.context(&us), Some("default"));
        assert_eq!(config.conflicting_context(&us, Some("flag")), None);
    }
}
