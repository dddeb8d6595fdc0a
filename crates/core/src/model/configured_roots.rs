//! Reads what the keys of `leeward.yaml` say about a root, which matters if the root does not build.

use std::collections::BTreeSet;

use super::cluster_id::ClusterId;
use super::config::Config;
use super::selector::Selector;

impl Config {
    /// Returns the context that the keys `ROOT:…` give to the clusters of a root, if they all agree.
    /// It is known even if the root does not build.
    pub fn root_context(&self, root: &str) -> Option<&str> {
        let mut contexts = self
            .clusters
            .iter()
            .filter(|(key, _)| Selector::new(key).root == Some(root))
            .map(|(_, entry)| entry.context.as_deref());
        let first = contexts.next()??;
        contexts
            .all(|context| context == Some(first))
            .then_some(first)
    }

    /// Returns `NAMESPACE/NAME` for each key whose root has none of the `built` clusters. Such a
    /// cluster may exist although its root does not build, so its name is not unique.
    pub fn list_unbuilt_names<'a>(
        &self,
        built: impl Iterator<Item = &'a ClusterId>,
    ) -> BTreeSet<String> {
        let built_roots: BTreeSet<&str> = built.map(|id| id.root.as_str()).collect();
        self.clusters
            .keys()
            .map(|key| Selector::new(key))
            .filter(|key| key.root.is_some_and(|root| !built_roots.contains(root)))
            .map(|key| key.without_root.to_owned())
            .collect()
    }

    /// Returns whether a root belongs to another site than the context `used`.
    pub fn is_root_elsewhere(&self, root: &str, used: Option<&str>) -> bool {
        matches!((self.root_context(root), used), (Some(own), Some(used)) if own != used)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_root_has_a_context_only_if_its_keys_agree() {
        let config = Config::parse(
            "version: 1\nclusters:\n  'eu:shop/db': {context: eu}\n  'both:shop/a': {context: eu}\n  \
             'both:shop/b': {context: us}\n  'shop/c': {context: eu}\n",
        )
        .unwrap();

        assert!(config.is_root_elsewhere("eu", Some("us")));
        for (root, used) in [
            ("eu", Some("eu")),
            ("eu", None),
            ("both", Some("ap")),
            ("new", Some("us")),
        ] {
            assert!(!config.is_root_elsewhere(root, used), "{root} {used:?}");
        }
    }
}
