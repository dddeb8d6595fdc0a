//! Finds the selectors that match a cluster without testing each of them.

use std::collections::BTreeMap;

use super::cluster_id::ClusterId;
use super::path::RepoPath;
use super::selector::Selector;

/// The root, the namespace and the name of a selector.
type SelectorParts = (Option<RepoPath>, Option<String>, String);

/// Selectors in the form `[ROOT:][NAMESPACE/]NAME`. One root has several spellings, such as `eu`
/// and `./eu`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct SelectorIndex(BTreeMap<SelectorParts, Vec<String>>);

impl SelectorIndex {
    pub(super) fn new<'a>(selectors: impl IntoIterator<Item = &'a String>) -> Self {
        let mut index = Self::default();
        for selector in selectors {
            let Selector {
                root,
                namespace,
                name,
                ..
            } = Selector::new(selector);
            // An invalid root matches no cluster.
            let Ok(root) = root.map(RepoPath::parse).transpose() else {
                continue;
            };
            let parts = (root, namespace.map(str::to_owned), name.to_owned());
            index.0.entry(parts).or_default().push(selector.clone());
        }
        index
    }

    /// Returns the selectors that match a cluster, the most specific first. A root is more specific
    /// than a namespace. Among equals, the one that was added last comes first. A selector of the `former`
    /// id follows the same form of the current one.
    pub(super) fn matching(&self, id: &ClusterId, former: Option<&ClusterId>) -> Vec<&String> {
        let ids = || std::iter::once(id).chain(former);
        let mut names = Vec::new();
        names.extend(ids().map(|id| (Some(id.namespace.as_deref().unwrap_or("-")), &id.name)));
        names.extend(ids().map(|id| (None, &id.name)));
        names.dedup();

        let mut selectors = Vec::new();
        for root in [Some(&id.root), None] {
            for &(namespace, name) in &names {
                let parts = (root.cloned(), namespace.map(str::to_owned), name.clone());
                selectors.extend(self.0.get(&parts).into_iter().flatten().rev());
            }
        }
        selectors
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_the_matching_selectors_from_the_most_specific_one() {
        let selectors = [
            "db",
            "crm/db",
            "shop/db",
            "./eu/:db",
            "eu:shop/db",
            "us:shop/db",
            "../eu:db",
        ]
        .map(str::to_owned);
        let id = ClusterId {
            root: RepoPath::parse("eu").unwrap(),
            namespace: Some("shop".to_owned()),
            name: "db".to_owned(),
        };

        let index = SelectorIndex::new(&selectors);
        let matching = index.matching(&id, None);

        assert_eq!(matching, ["eu:shop/db", "./eu/:db", "shop/db", "db"]);
        for selector in &selectors {
            assert_eq!(matching.contains(&selector), id.matches_selector(selector));
        }
    }
}
