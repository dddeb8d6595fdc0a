//! Finds the database clusters of the changed roots, each as it is before and after the change.

use std::collections::{BTreeMap, BTreeSet};

use super::intent::Intent;
use super::place::Place;
use crate::failure::Failure;
use crate::model::cluster::Cluster;
use crate::model::incident::Incident;
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::preview::RootController;
use crate::preview::changed_roots::ChangedRoot;
use crate::preview::identity::pair_manifests;

/// A cluster of a changed root. Its own settings may be unchanged.
pub struct ClusterChange {
    pub id: ObjectId,
    /// The position of its root among the changed ones.
    pub(super) root_index: usize,
    /// The file of the Flux or Argo CD object that deploys it.
    pub(super) owner_file: Option<RepoPath>,
    /// `None` if the cluster is new.
    pub before: Option<Cluster>,
    /// `None` if the cluster leaves Git.
    pub after: Option<Cluster>,
    /// The cluster that this one replaces. Set if exactly one cluster leaves the root, and this is
    /// the only new one there.
    pub(super) replaced: Option<ObjectId>,
    /// Why the changed backup settings cannot be read.
    pub(super) error: Option<Failure>,
}

impl ClusterChange {
    /// Returns the clusters of the changed roots. Both slices have one entry for each root.
    pub fn find_all(changed: &[ChangedRoot], controllers: &[RootController]) -> Vec<Self> {
        let mut changes = Vec::new();
        for (root_index, (root, controller)) in changed.iter().zip(controllers).enumerate() {
            changes.extend(Self::from_manifests(root_index, root, controller));
            changes.extend(root.releases.iter().map(|release| Self {
                before: release.before.as_ref().map(|side| side.cluster.clone()),
                after: release.after.as_ref().map(|side| side.cluster.clone()),
                ..Self::new(&release.id, root_index, root)
            }));
        }

        let mut changes = join_moved_clusters(changes);
        for same_root in changes.chunk_by_mut(|left, right| left.root_index == right.root_index) {
            mark_replacement(same_root);
        }
        changes
    }

    /// Returns whether the change affects a setting that backups depend on.
    pub fn changes_settings(&self) -> bool {
        let (Some(before), Some(after)) = (&self.before, &self.after) else {
            return true;
        };
        before.backup != after.backup
            || before.cr_version != after.cr_version
            || before.is_paused != after.is_paused
            || before.server != after.server
    }

    /// Returns whether the review needs the cluster's live Backups. It does if the change removes
    /// the cluster or edits its backup settings, unless leeward has proposed the change.
    pub fn needs_backups(&self, incidents: &[Incident]) -> bool {
        let Some(before) = &self.before else {
            return false;
        };
        let is_changed = (self.after.as_ref()).is_none_or(|after| after.backup != before.backup);
        is_changed && Intent::new(incidents, before).is_empty()
    }

    /// Returns whether the cluster may start to write where another one does.
    pub fn needs_neighbours(&self, incidents: &[Incident]) -> bool {
        let Some(after) = &self.after else {
            return false;
        };
        let intent = Intent::new(incidents, after);
        let list_writers = |cluster: &Cluster| -> BTreeSet<(Option<String>, Place)> {
            let backup = &cluster.backup;
            let schedules = (backup.schedules.iter())
                .map(|schedule| (Some(schedule.cron.clone()), schedule.storage.as_str()));
            let collector = backup.active_pitr_storage().map(|name| (None, name));
            (schedules.chain(collector))
                .filter(|(_, name)| !cluster.is_paused && !intent.covers(name))
                .filter_map(|(cron, name)| {
                    Some((cron, Place::of_backups(cluster, backup.storages.get(name)?)))
                })
                .collect()
        };

        let before = self.before.as_ref().map_or_default(list_writers);
        !list_writers(after).is_subset(&before)
    }

    fn new(id: &ObjectId, root_index: usize, root: &ChangedRoot) -> Self {
        Self {
            id: id.clone(),
            root_index,
            owner_file: root.root.owner.as_ref().map(|owner| owner.file.clone()),
            before: None,
            after: None,
            replaced: None,
            error: None,
        }
    }

    fn from_manifests(
        root_index: usize,
        root: &ChangedRoot,
        controller: &RootController,
    ) -> Vec<Self> {
        if !root.has_cluster() {
            return Vec::new();
        }

        let mut changes = Vec::new();
        for pair in pair_manifests(&root.built) {
            let parse = |manifest, controller: &RootController| {
                let object = Object {
                    id: pair.id.clone(),
                    value: controller.in_git.apply(manifest?),
                };
                (object.is_cluster())
                    .then(|| Cluster::from_partial_object(&root.built.path, &object, None))
            };
            let before = parse(pair.before, controller.before_merge());
            let after = parse(pair.after, controller);

            let change = Self::new(pair.id, root_index, root);
            match (before.transpose(), after.transpose()) {
                (Ok(None), Ok(None)) => {}
                (Ok(before), Ok(after)) => changes.push(Self {
                    before,
                    after,
                    ..change
                }),
                // The old settings are invalid, so the API server has rejected them. Review the
                // cluster as a new one.
                (Err(_), Ok(after)) => changes.push(Self { after, ..change }),
                (_, Err(_)) if pair.before == pair.after => {}
                (_, Err(failure)) => changes.push(Self {
                    error: Some(failure),
                    ..change
                }),
            }
        }
        changes
    }

    fn is_new(&self) -> bool {
        self.before.is_none() && self.after.is_some()
    }

    fn is_leaving(&self) -> bool {
        self.before.is_some() && self.after.is_none()
    }
}

/// Turns a cluster that leaves one root or release, and enters another, into one change.
fn join_moved_clusters(mut changes: Vec<ClusterChange>) -> Vec<ClusterChange> {
    let name_of = |change: &ClusterChange| (change.id.namespace.clone(), change.id.name.clone());
    let mut leaving: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (index, change) in changes.iter().enumerate().rev() {
        if change.is_leaving() {
            leaving.entry(name_of(change)).or_default().push(index);
        }
    }

    for index in 0..changes.len() {
        if changes[index].is_new()
            && let Some(old) = (leaving.get_mut(&name_of(&changes[index]))).and_then(Vec::pop)
        {
            changes[index].before = changes[old].before.take();
        }
    }
    changes.retain(|change| {
        change.before.is_some() || change.after.is_some() || change.error.is_some()
    });
    changes
}

/// Records a new name, if exactly one cluster leaves a root and one enters it.
fn mark_replacement(same_root: &mut [ClusterChange]) {
    let leaving: Vec<ObjectId> = (same_root.iter())
        .filter(|change| change.is_leaving())
        .map(|change| change.id.clone())
        .collect();
    let mut new: Vec<&mut ClusterChange> = (same_root.iter_mut())
        .filter(|change| change.is_new())
        .collect();

    // The same name without a namespace is not a rename. The cluster has only lost the owner that
    // set its namespace.
    if let ([old], [new]) = (&leaving[..], &mut new[..])
        && (new.id.namespace.is_some() || new.id.name != old.name)
    {
        new.replaced = Some(old.clone());
    }
}

/// One value for each side of a change.
#[derive(Debug, Clone, Default)]
pub struct BeforeAndAfter<T> {
    pub before: T,
    pub after: T,
}
