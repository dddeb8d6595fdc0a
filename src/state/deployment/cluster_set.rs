//! The clusters that a commit declares, with their targets and merged incidents.

use std::collections::{BTreeMap, BTreeSet};

use leeward_core::failure::{Failure, refused, usage};
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::config::Config;
use leeward_core::model::incident::Incident;
use leeward_core::model::name::closest_cluster_name;
use leeward_core::model::selector::Selector;
use leeward_core::model::target_entry::TargetEntry;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, placeholder};

use super::BrokenRoot;

/// The clusters, configuration and incidents at one revision.
#[derive(Clone)]
pub(crate) struct ClusterSet {
    pub(crate) clusters: Vec<Cluster>,
    /// The indices into `clusters` for each `NAMESPACE/NAME`.
    pub(super) by_name: BTreeMap<String, Vec<usize>>,
    /// The `NAMESPACE/NAME` of each cluster in `leeward.yaml` whose root has none of `clusters`.
    /// Such a cluster may still exist, so its name is not unique.
    pub(super) unbuilt_names: BTreeSet<String>,
    /// `leeward.yaml`.
    pub(super) config: Config,
    /// The incidents that are open.
    pub(crate) incidents: Vec<Incident>,
    pub(crate) broken_roots: Vec<BrokenRoot>,
}

impl ClusterSet {
    /// Returns the named cluster, or the only cluster if `names` is empty. Refuses anything but
    /// exactly one match.
    pub(crate) fn select_one(&self, names: &[String]) -> Result<&Cluster, Failure> {
        if let [only] = self.select(names).as_slice()
            && names.len() <= 1
        {
            return Ok(*only);
        }
        match names {
            [] | [_] => select_one_cluster(&self.clusters, names.first().map(String::as_str)),
            [first, ..] => Err(usage("only one cluster can be probed at a time")
                .hint(Hint::flag(Flag::CLUSTER, first))),
        }
    }

    /// Returns the clusters that match any of `names`, or all clusters if `names` is empty.
    pub(crate) fn select(&self, names: &[String]) -> Vec<&Cluster> {
        let is_selected = |cluster: &&Cluster| {
            names.is_empty() || names.iter().any(|name| cluster.id.matches_selector(name))
        };
        if let [name] = names {
            let without_root = Selector::new(name).without_root;
            if without_root.contains('/') {
                return self.namesakes(without_root).filter(is_selected).collect();
            }
        }
        self.clusters.iter().filter(is_selected).collect()
    }

    fn namesakes(&self, namespaced_name: &str) -> impl Iterator<Item = &Cluster> + use<'_> {
        let indices = self.by_name.get(namespaced_name).into_iter().flatten();
        indices.map(|&index| &self.clusters[index])
    }

    /// Returns `NAMESPACE/NAME`, with the root in front if that is ambiguous.
    pub(crate) fn display_name(&self, id: &ClusterId) -> String {
        let is_unique = self.namesakes(&id.namespaced_name()).take(2).count() == 1
            && !self.unbuilt_names.contains(&id.namespaced_name());
        if is_unique {
            id.namespaced_name()
        } else {
            id.to_string()
        }
    }

    /// Like [`Self::display_name`], but also allows for a namesake in a root that does not build.
    pub(crate) fn selector(&self, id: &ClusterId) -> String {
        if self.broken_roots.is_empty() {
            self.display_name(id)
        } else {
            id.to_string()
        }
    }

    /// Returns the operator's version that `leeward.yaml` gives for a cluster.
    pub(crate) fn operator_version(&self, cluster: &Cluster) -> Option<&str> {
        self.config
            .cluster(&cluster.id)?
            .operator_version
            .as_deref()
    }

    /// Returns the targets of a cluster in `leeward.yaml`: its own, then the global ones that it
    /// does not override. A target is a named destination that backups can be moved to.
    pub(crate) fn targets(&self, cluster: &Cluster) -> Vec<(&str, &TargetEntry)> {
        let cluster_targets = self
            .config
            .cluster(&cluster.id)
            .into_iter()
            .flat_map(|entry| &entry.targets);

        let mut targets: Vec<(&str, &TargetEntry)> = Vec::new();
        for (name, entry) in cluster_targets.chain(&self.config.targets) {
            if !targets.iter().any(|(listed, _)| listed == name) {
                targets.push((name, entry));
            }
        }
        targets
    }
}

/// Returns the cluster called `name`, or the only cluster if there is no name.
///
/// # Errors
/// Refuses unless exactly one cluster matches, and lists the candidates.
pub(crate) fn select_one_cluster<'a>(
    clusters: &'a [Cluster],
    name: Option<&str>,
) -> Result<&'a Cluster, Failure> {
    if clusters.is_empty() {
        return Err(refused("no `PerconaXtraDBCluster` in any root of the base")
            .hint(Hint::flag(Flag::BASE, placeholder("REV"))));
    }

    let matching: Vec<&Cluster> = clusters
        .iter()
        .filter(|cluster| name.is_none_or(|name| cluster.id.matches_selector(name)))
        .collect();
    let problem = match (matching.as_slice(), name) {
        ([only], _) => return Ok(only),
        ([], Some(name)) => format!("no cluster `{}`", name.escape_debug()),
        (_, Some(name)) => format!("`{}` names several clusters", name.escape_debug()),
        (_, None) => "no cluster is named".to_owned(),
    };

    let is_unknown = matching.is_empty();
    let candidates = if is_unknown {
        clusters.iter().collect()
    } else {
        matching
    };
    let ids: Vec<String> = candidates
        .iter()
        .map(|cluster| cluster.id.to_string())
        .collect();
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    // Suggesting one of several matches, or an unrelated name, could direct a change to a healthy cluster.
    let suggested = match name {
        Some(name) if is_unknown => closest_cluster_name(name, &ids),
        Some(_) => None,
        None => Some(ids[0]),
    };
    let suggested = ArgumentValue::known_or(suggested, "ROOT:NAMESPACE/NAME");

    Err(
        refused(format!("{problem}: there are `{}`", ids.join("`, `")))
            .hint(Hint::flag(Flag::CLUSTER, suggested)),
    )
}
