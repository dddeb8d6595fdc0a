//! Narrows a preview to the database clusters that the user selected.
//!
//! If an object moves between two roots (deployed folders), both are previewed. One alone would
//! show a deletion that does not happen, or hide one that does.

use std::collections::BTreeSet;

use super::ChangedRoot;
use crate::failure::{Failure, refused};
use crate::model::cluster::ClusterId;
use crate::model::finding::{Finding, ids};
use crate::model::name::closest_cluster_name;
use crate::model::object::{Object, RESTORE_KIND};
use crate::suggestion::{Flag, Hint};

/// Keeps the roots of the clusters in `names` and those that they exchange objects with. No names
/// selects all roots.
///
/// # Errors
/// Fails if a name matches no cluster in a changed root.
pub fn select_clusters(
    changed: &mut Vec<ChangedRoot>,
    names: &[String],
) -> Result<Vec<Finding>, Failure> {
    if names.is_empty() {
        return Ok(Vec::new());
    }

    for name in names {
        if !changed.iter().any(|change| has_cluster(change, name)) {
            let clusters: Vec<ClusterId> = changed.iter().flat_map(cluster_ids).collect();
            return Err(unknown_cluster_error(name, &clusters));
        }
    }

    let is_selected: Vec<bool> = changed
        .iter()
        .map(|change| has_any_cluster(change, names))
        .collect();
    let is_kept = add_related_roots(changed, is_selected.clone());

    let mut related = Vec::new();
    let mut skipped = Vec::new();
    for (index, change) in std::mem::take(changed).into_iter().enumerate() {
        let path = format!("`{}`", change.built.path);
        if !is_kept[index] {
            skipped.push(path);
            continue;
        }
        if !is_selected[index] {
            related.push(path);
        }
        changed.push(change);
    }

    let mut findings = Vec::new();
    if !related.is_empty() {
        let message = format!(
            "also previewed, because objects move between them: {}",
            related.join(", ")
        );
        findings.push(Finding::note(ids::ROOTS_BESIDE, message));
    }

    if !skipped.is_empty() {
        let message = format!(
            "these roots change too, but are not previewed: {}",
            skipped.join(", ")
        );
        findings.push(Finding::note(ids::ROOTS_NOT_CHOSEN, message));
    }

    Ok(findings)
}

/// Also marks each root that exchanges objects with a kept root, directly or through other roots.
fn add_related_roots(changed: &[ChangedRoot], mut is_kept: Vec<bool>) -> Vec<bool> {
    let moves: Vec<ObjectMoves<'_>> = changed.iter().map(ObjectMoves::new).collect();
    let mut pending: Vec<usize> = (0..changed.len()).filter(|index| is_kept[*index]).collect();
    while let Some(kept) = pending.pop() {
        for other in 0..changed.len() {
            if !is_kept[other] && moves[kept].exchanges_with(&moves[other]) {
                is_kept[other] = true;
                pending.push(other);
            }
        }
    }

    is_kept
}

/// The group, kind and name of an object. The controller may change the namespace, so that is not
/// known yet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct MoveKey<'a> {
    group: &'a str,
    kind: &'a str,
    name: &'a str,
}

/// The objects that leave or enter one root.
struct ObjectMoves<'a> {
    removed: BTreeSet<MoveKey<'a>>,
    added: BTreeSet<MoveKey<'a>>,
}

impl<'a> ObjectMoves<'a> {
    fn new(change: &'a ChangedRoot) -> Self {
        let before = object_keys(&change.built.before);
        let after = object_keys(&change.built.after);
        Self {
            removed: before.difference(&after).copied().collect(),
            added: after.difference(&before).copied().collect(),
        }
    }

    fn exchanges_with(&self, other: &Self) -> bool {
        !self.removed.is_disjoint(&other.added) || !self.added.is_disjoint(&other.removed)
    }
}

fn object_keys(objects: &[Object]) -> BTreeSet<MoveKey<'_>> {
    objects
        .iter()
        .map(|object| &object.id)
        .map(|id| MoveKey {
            group: &id.group,
            kind: &id.kind,
            name: &id.name,
        })
        .collect()
}

fn unknown_cluster_error(name: &str, clusters: &[ClusterId]) -> Failure {
    let full_ids: BTreeSet<String> = clusters.iter().map(ToString::to_string).collect();
    let full_ids: Vec<&str> = full_ids.iter().map(String::as_str).collect();
    let Some(nearest) = closest_cluster_name(name, &full_ids) else {
        return refused("no root with a cluster changes").hint(Hint::omit(Flag::CLUSTER));
    };

    let short_names: BTreeSet<String> = clusters
        .iter()
        .map(|cluster| format!("`{}`", cluster.namespaced_name()))
        .collect();
    let short_names = short_names.into_iter().collect::<Vec<_>>().join(", ");
    refused(format!(
        "no cluster `{}` in a root that changes, only {short_names}",
        name.escape_debug()
    ))
    .hint(Hint::flag(Flag::CLUSTER, nearest))
}

fn has_any_cluster(changed: &ChangedRoot, names: &[String]) -> bool {
    names.iter().any(|name| has_cluster(changed, name))
}

fn has_cluster(changed: &ChangedRoot, name: &str) -> bool {
    let mut ids = cluster_ids(changed).chain(built_cluster_ids(changed));
    ids.any(|cluster| cluster.matches_selector(name))
}

/// Like [`built_cluster_ids`], with the owner's namespace where the build has none.
fn cluster_ids(changed: &ChangedRoot) -> impl Iterator<Item = ClusterId> {
    let namespace = changed
        .root
        .owners()
        .find_map(|owner| owner.namespace.as_ref());
    built_cluster_ids(changed).map(move |id| ClusterId {
        namespace: id.namespace.or_else(|| namespace.cloned()),
        ..id
    })
}

/// Returns the clusters that the root has or restores in either revision.
fn built_cluster_ids(changed: &ChangedRoot) -> impl Iterator<Item = ClusterId> {
    let objects = changed.built.before.iter().chain(&changed.built.after);
    let in_manifests = objects.filter_map(|object| {
        let name = match object.id.kind.as_str() {
            RESTORE_KIND => object.string_at("/spec/pxcCluster")?,
            _ if object.is_cluster() => &object.id.name,
            _ => return None,
        };
        Some((&object.id.namespace, name))
    });
    let in_releases = changed
        .releases
        .iter()
        .map(|release| (&release.id.namespace, release.id.name.as_str()));

    in_manifests
        .chain(in_releases)
        .map(|(namespace, name)| ClusterId {
            root: changed.built.path.clone(),
            namespace: namespace.clone(),
            name: name.to_owned(),
        })
}
