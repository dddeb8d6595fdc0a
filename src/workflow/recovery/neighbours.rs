//! The roots that must not change. A root that reads an edited file has to build to the same result as before. Else its
//! clusters would move too, to the storage of the cluster that the run is for.

use std::collections::{BTreeMap, BTreeSet};

use super::base::{BaseState, Changes};
use super::request::RecoveryRequest;
use crate::builder::{Builder, Built, Extent};
use crate::discovery::Root;
use crate::failure::refused;
use crate::kustomize::files::Files;
use crate::kustomize::restrict::Restrictor;
use crate::model::backup::Backup;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::path::RepoPath;
use crate::plan::Plan;

/// The roots that read a changed file and have no cluster of the plan.
#[derive(Default)]
pub(super) struct Neighbours {
    /// Those that the base builds.
    built: Vec<Neighbour>,
    /// Those that do not build in the base, so leeward cannot tell whether they change.
    pub findings: Vec<Finding>,
}

/// A root that reads a changed file.
struct Neighbour {
    /// The root, with those who deploy it as far as that is known.
    root: Root,
    /// What the base builds to.
    before: Built,
}

/// A root that would change by accident.
struct Changed {
    /// Its clusters that would change.
    clusters: Vec<ClusterId>,
    /// What would become of it.
    fact: String,
}

impl Neighbours {
    /// Finds and builds them.
    pub(super) fn find(state: &BaseState, plan: &Plan, changes: &Changes) -> Self {
        let planned: BTreeSet<&RepoPath> = plan.clusters.iter().map(|plan| &plan.cluster.id.root).collect();
        let mut neighbours = Self::default();
        for folder in state.readers.above(changes.keys()).into_iter().filter(|folder| !planned.contains(folder)) {
            let deployed = state.deployed.binary_search_by(|root| root.path.cmp(&folder)).ok();
            let deployed = deployed.map(|index| &state.deployed[index]);
            let known = deployed.into_iter().chain(state.roots.get(&folder).map(|built| &built.root));
            let known = known.into_iter().find(|root| root.kustomization.is_some());
            if known.is_none() && state.readers.is_part(&folder) {
                continue;
            }
            let root = known.cloned().unwrap_or_else(|| Root { path: folder.clone(), ..Root::default() });
            match state.builder.build(state.files, &folder, Restrictor::None, Extent::Whole) {
                Ok(before) => neighbours.built.push(Neighbour { before: before.applied(&root), root }),
                Err(error) => {
                    let fact = format!(
                        "`{folder}` reads a file that changes, but does not build; not checked: whether its clusters move too ({})",
                        error.root_cause()
                    );
                    neighbours.findings.push(Finding::warn("neighbour-unbuildable", fact));
                }
            }
        }
        neighbours
    }

    /// Refuses a tree in which one of them is not as it was, with the command that recovers it at a location of its own.
    pub(super) fn unchanged(
        &self,
        files: &dyn Files,
        plan: &Plan,
        (request, builder): (&RecoveryRequest, &Builder),
    ) -> anyhow::Result<()> {
        let changed = self.built.iter().filter_map(|neighbour| neighbour.changed(files, builder).transpose());
        let changed: Vec<Changed> = changed.collect::<anyhow::Result<_>>()?;
        let Some(first) = changed.first() else { return Ok(()) };
        let more = if changed.len() > 1 { format!(" (and {} more)", changed.len() - 1) } else { String::new() };
        let failure = refused(format!("{}{more}", first.fact));
        if changed.iter().all(|changed| changed.clusters.is_empty()) {
            return Err(failure.into());
        }
        let planned = plan.clusters.iter().map(|plan| &plan.cluster.id);
        let clusters = planned.chain(changed.iter().flat_map(|changed| &changed.clusters));
        Err(failure.hint(request.command_for(clusters)).into())
    }
}

impl Neighbour {
    /// Returns how it would change; `None` if it stays the same.
    fn changed(&self, files: &dyn Files, builder: &Builder) -> anyhow::Result<Option<Changed>> {
        let path = &self.root.path;
        let before = self.clusters(&self.before)?;
        let after = match builder.build(files, path, Restrictor::None, Extent::Whole) {
            Ok(after) if after.text == self.before.text => return Ok(None),
            Ok(after) => self.clusters(&after.applied(&self.root))?,
            Err(error) => {
                let cause = error.root_cause();
                let fact = format!("`{path}` shares an edited file and would no longer build: {cause}");
                return Ok(Some(Changed { clusters: before.into_keys().collect(), fact }));
            }
        };
        let moved = before.into_iter().filter(|(id, backup)| after.get(id) != Some(backup));
        let clusters: Vec<ClusterId> = moved.map(|(id, _)| id).collect();
        let names: Vec<String> = clusters.iter().map(ToString::to_string).collect();
        let who = if names.is_empty() { path.to_string() } else { names.join("`, `") };
        let fact = format!("this would also change `{who}`, because `{path}` shares an edited file");
        Ok(Some(Changed { clusters, fact }))
    }

    /// Returns the backup blocks of the clusters of a build.
    fn clusters(&self, built: &Built) -> anyhow::Result<BTreeMap<ClusterId, Backup>> {
        let namespace = self.root.owners().find_map(|owner| owner.namespace.as_deref());
        let clusters = built.objects.iter().filter(|built| built.object.is_cluster());
        // Its name may have a variable that Git does not know.
        let clusters = clusters.map(|built| Cluster::unnamed(&self.root.path, &built.object, namespace));
        Ok(clusters.map(|cluster| cluster.map(|cluster| (cluster.id, cluster.backup))).collect::<Result<_, _>>()?)
    }
}

/// Refuses a root inside a folder of plain manifests that a controller applies file by file: those of the recovery too.
pub(super) fn refuse_applied(state: &BaseState, plan: &Plan) -> anyhow::Result<()> {
    let ids = || plan.clusters.iter().map(|plan| &plan.cluster.id);
    let roots: BTreeSet<&RepoPath> = ids().map(|id| &id.root).collect();
    let held = |around: &Root| -> BTreeSet<RepoPath> {
        let above = around.manifests.iter().flat_map(RepoPath::folders);
        above.filter(|folder| *folder != around.path && roots.contains(folder)).collect()
    };
    let applied = state.deployed.iter().filter(|root| root.kustomization.is_none());
    let mut held = applied.map(|around| (around, held(around))).filter(|(_, held)| !held.is_empty());
    let Some((around, held)) = held.next() else { return Ok(()) };
    let owner = around.owner.as_ref().map(|owner| format!("{} `{}`", owner.controller, owner.object));
    let owner = owner.unwrap_or_else(|| "a controller".to_owned());
    let fact = format!(
        "{owner} applies every file in `{}` directly, so it would apply the files of the recovery too",
        around.path
    );
    let inside = |id: &ClusterId| ClusterId { root: around.path.clone(), ..id.clone() };
    let clusters: Vec<ClusterId> =
        ids().map(|id| if held.contains(&id.root) { inside(id) } else { id.clone() }).collect();
    let create = if state.request.repository.create_kustomization { "" } else { " --create-kustomization" };
    Err(refused(fact).hint(format!("{}{create}", state.request.command_for(&clusters))).into())
}
