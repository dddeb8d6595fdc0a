//! The base without the overlays of one incident: what every stage of it is rendered on, so that a stage never builds on
//! what an earlier stage of itself wrote.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;

use super::base::{BaseState, BuiltRoot, Changes, ReadRoot, bytes, clusters, patched};
use crate::builder::Extent;
use crate::discovery::Root;
use crate::failure::{Kind, kind_of, refused};
use crate::kustomize::files::{Entry, Files};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::{ClusterName, FoundIncident, Stage};
use crate::model::name::IncidentId;
use crate::model::path::RepoPath;
use crate::render::edit;
use crate::render::overlay::FILES;

/// The base without the overlays that one incident has for the chosen clusters.
pub(super) struct BaseWithoutIncident<'a> {
    /// The base.
    state: &'a BaseState<'a>,
    /// The clusters of the roots that had any.
    rebuilt: BTreeMap<RepoPath, Vec<Cluster>>,
    /// The overlays of earlier incidents that went too.
    below: Vec<&'a FoundIncident>,
}

impl BaseWithoutIncident<'_> {
    /// Returns the clusters of a root.
    pub(super) fn clusters_of(&self, root: &RepoPath) -> &[Cluster] {
        self.rebuilt.get(root).map_or_else(|| self.state.clusters_of(root), Vec::as_slice)
    }

    /// Returns the overlays of earlier incidents that a cluster is without, too.
    pub(super) fn below(&self, cluster: &ClusterId) -> impl Iterator<Item = &FoundIncident> {
        self.below.iter().copied().filter(|standing| standing.incident.cluster.names(cluster))
    }

    /// Returns the folder of an overlay. Each cluster has its own if the root has several.
    pub(super) fn folder(&self, cluster: &ClusterId, incident: &IncidentId) -> anyhow::Result<RepoPath> {
        let ClusterId { root, namespace, name } = cluster;
        let folder = root.join("recovery")?.join(incident.as_str())?;
        let names = || self.clusters_of(root).iter().map(|cluster| &cluster.id.name);
        Ok(match (names().count(), names().filter(|other| *other == name).count()) {
            (1, _) => folder,
            (_, 1) => folder.join(name)?,
            // Clusters of one name in several namespaces. The operator makes host names of a name: it has no dot.
            _ => folder.join(&format!("{}.{name}", namespace.as_deref().unwrap_or("-")))?,
        })
    }
}

impl BaseState<'_> {
    /// Reads a root whose overlays no longer fit its manifests: this run renders them again. `None` if the root does not
    /// build without them either, or if this stage needs their effect and that cannot be told.
    pub(super) fn without_overlays(&mut self, root: &Root) -> Option<ReadRoot> {
        let mut own = self.incidents.iter().filter(|one| one.incident.cluster.root == root.path.as_str()).peekable();
        own.peek()?;
        let kustomization = self.kustomization(&root.path).ok()?;
        let mut changes = Changes::new();
        own.try_for_each(|standing| take_back(standing, &kustomization, self.files, &mut changes)).ok()?;
        let read = self.read_stale_root(root, &changes)?;
        let fact = format!(
            "`{}` does not build since its manifests changed below leeward's overlay: merging this mends it",
            root.path
        );
        self.findings.push(Finding::warn("root-unbuildable", fact));
        Some(read)
    }

    /// Returns the base without the overlays that an incident has for the chosen clusters, built where it had any. Stage
    /// protect starts from a cluster that did not move: those of the bases that its root shares go too.
    pub(super) fn without(
        &self,
        (id, stage): (&IncidentId, Stage),
        chosen: &BTreeSet<ClusterId>,
    ) -> anyhow::Result<BaseWithoutIncident<'_>> {
        let roots: BTreeSet<&RepoPath> = chosen.iter().map(|cluster| &cluster.root).collect();
        let recorded_ids: BTreeSet<ClusterId> = chosen.iter().flat_map(ClusterName::matching_ids).collect();
        let mut changes = self.created.clone();
        for standing in self.incidents.iter().filter(|standing| standing.incident.id == id.as_str()) {
            let patch = standing.folder.join(FILES[0])?;
            let is_chosen = recorded_ids.contains(&standing.incident.cluster.id());
            let is_below = |root: &RepoPath| root.as_str() != standing.incident.cluster.root && roots.contains(root);
            if is_chosen || stage == Stage::Protect && self.readers.above([&patch]).iter().any(is_below) {
                let kustomization = self.kustomization(&RepoPath::parse(&standing.incident.cluster.root)?)?;
                take_back(standing, &kustomization, self.files, &mut changes)?;
            }
        }
        let mut below = Vec::new();
        match stage {
            Stage::Failback => self.take_later(id, chosen, &mut changes)?,
            Stage::Cleanup => below = self.take_below(id, chosen, &mut changes)?,
            Stage::Protect | Stage::Resume => {}
        }
        let files = patched(self.files, &changes);
        let taken: Vec<&RepoPath> = changes.keys().filter(|path| !self.created.contains_key(path)).collect();
        let mut rebuilt = BTreeMap::new();
        for path in self.readers.above(taken).into_iter().filter(|path| roots.contains(path)) {
            let Some(BuiltRoot { root, .. }) = self.roots.get(&path) else { continue };
            let built = self.builder.build(&files, &path, root.restrictor, Extent::Whole);
            let built = built.map_err(|error| self.stacked(id, root, error))?.applied(root);
            rebuilt.insert(path, clusters(root, &built)?);
        }
        Ok(BaseWithoutIncident { state: self, rebuilt, below })
    }

    /// Takes out the overlays that a cluster had before an incident if that one does not build without them: they could not go
    /// once the manifests say what it said. Returns them.
    fn take_below(
        &self,
        id: &IncidentId,
        chosen: &BTreeSet<ClusterId>,
        changes: &mut Changes,
    ) -> anyhow::Result<Vec<&FoundIncident>> {
        let mut below = Vec::new();
        for cluster in chosen {
            let Some(last) = self.standing(id, cluster).map(|standing| &standing.incident) else { continue };
            let mut earlier = self.incidents_of(cluster);
            earlier.retain(|one| one.incident.id != last.id && one.incident.opened_at <= last.opened_at);
            if earlier.is_empty() || last.stage == Stage::Failback {
                continue;
            }
            let root = &self.root(&cluster.root)?.root;
            let kustomization = self.kustomization(&cluster.root)?;
            let take = |changes: &mut Changes| {
                earlier.iter().try_for_each(|one| take_back(one, &kustomization, self.files, changes))
            };
            let mut alone = self.created.clone();
            take(&mut alone)?;
            let files = patched(self.files, &alone);
            let built = self.builder.build(&files, &root.path, root.restrictor, Extent::Whole);
            if built.is_err_and(|error| kind_of(&error) == Kind::Refused) {
                take(changes)?;
                below.extend(earlier);
            }
        }
        Ok(below)
    }

    /// Takes out the overlays by which backups moved on since an incident: on their way home, they pass over later storages
    /// too. An incident of other storages stays.
    pub(super) fn take_later(
        &self,
        id: &IncidentId,
        chosen: &BTreeSet<ClusterId>,
        changes: &mut Changes,
    ) -> anyhow::Result<()> {
        for cluster in chosen {
            let Some(standing) = self.standing(id, cluster) else { continue };
            let mut others = self.incidents_of(cluster);
            others.retain(|other| other.incident.opened_at > standing.incident.opened_at);
            others.sort_by_key(|other| &other.incident.opened_at);
            let mut passed = vec![&standing.incident];
            for later in others {
                if passed.iter().any(|earlier| later.incident.starts_at(earlier)) {
                    take_back(later, &self.kustomization(&cluster.root)?, self.files, changes)?;
                    passed.push(&later.incident);
                }
            }
        }
        Ok(())
    }

    /// Returns the overlay that an incident has for a cluster in the base.
    pub(super) fn standing(&self, id: &IncidentId, cluster: &ClusterId) -> Option<&FoundIncident> {
        self.incidents_of(cluster).into_iter().find(|standing| standing.incident.id == id.as_str())
    }

    /// Returns why a root does not build without an incident: a later one rests on it, else as the builder says.
    fn stacked(&self, id: &IncidentId, root: &Root, error: anyhow::Error) -> anyhow::Error {
        let others = self.incidents.iter().map(|standing| &standing.incident);
        let others = others.filter(|other| other.id != id.as_str() && other.cluster.root == root.path.as_str());
        let later = others.max_by(|a, b| a.opened_at.cmp(&b.opened_at));
        let Some(later) = later.filter(|_| kind_of(&error) == Kind::Refused) else { return error };
        let fact = format!("incident `{}` builds on incident `{id}`, which therefore cannot change", later.id);
        refused(fact).hint(format!("--incident {}", later.id)).into()
    }
}

/// Takes one overlay out of files with changes: its own files, and what activates it in the kustomization of its root.
pub(super) fn take_back(
    standing: &FoundIncident,
    kustomization: &RepoPath,
    files: &dyn Files,
    changes: &mut Changes,
) -> anyhow::Result<()> {
    deactivate_overlay(standing, kustomization, files, changes)?;
    for name in FILES {
        let path = standing.folder.join(name)?;
        if let Some(Entry::File { .. }) = files.entry(path.as_str())? {
            changes.insert(path, None);
        }
    }
    Ok(())
}

/// Removes the entry of an overlay from the kustomization of its root. Returns whether there was one.
pub(super) fn deactivate_overlay(
    overlay: &FoundIncident,
    kustomization: &RepoPath,
    files: &dyn Files,
    changes: &mut Changes,
) -> anyhow::Result<bool> {
    let mut text = bytes(files, kustomization, changes)?;
    let mut was_active = false;
    for item in overlay.items() {
        let edited = edit::take_back(&text, &item)
            .with_context(|| format!("failed to take `{item}` out of `{kustomization}`"))?;
        was_active |= edited.is_some();
        text = edited.unwrap_or(text);
    }

    changes.insert(kustomization.clone(), Some(text));
    Ok(was_active)
}
