//! Checks that a recovery does not change its neighbours: the other roots (deployed folders) that
//! read an edited file.
//!
//! For example, `staging` may include `prod`. Its cluster would inherit the recovery's patch for
//! `prod`, and both clusters would write to the same backup location.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::builder::{BuildOutput, Builder, Extent};
use leeward_core::discovery::Root;
use leeward_core::failure::refused;
use leeward_core::model::backup::BackupSpec;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::helm::Installer;
use leeward_core::model::object::ObjectId;
use leeward_core::model::path::RepoPath;
use leeward_core::plan::Plan;
use leeward_kustomize::files::Files;
use leeward_kustomize::restrict::Restrictor;

use crate::state::changes::FileChanges;
use crate::state::deployment::read_clusters;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::request::RecoveryRequest;

/// The roots that read a changed file and have no cluster of the plan.
#[derive(Default)]
pub(crate) struct Neighbours {
    /// The neighbours that build in the base.
    built: Vec<Neighbour>,
    /// A warning for each neighbour that does not build in the base, and so cannot be checked.
    pub(crate) findings: Vec<Finding>,
}

/// A root that reads a changed file.
struct Neighbour {
    root: Root,
    /// The build output in the base.
    before: BuildOutput,
}

/// The effect of the recovery on one neighbour.
struct UnintendedChange {
    clusters: Vec<ClusterId>,
    message: String,
}

impl Neighbours {
    /// Finds the neighbours and builds them in the base.
    pub(crate) fn find(state: &PlanContext, plan: &Plan, changes: &FileChanges) -> Self {
        let planned_roots: BTreeSet<&RepoPath> = plan
            .clusters
            .iter()
            .map(|plan| &plan.cluster.id.root)
            .collect();
        let mut neighbours = Self::default();

        for folder in state
            .readers
            .find_readers(changes.keys())
            .into_iter()
            .filter(|folder| !planned_roots.contains(folder))
        {
            let known_root = find_kustomized_root(state, &folder);
            // A folder that only other kustomizations include is checked as a part of those.
            if known_root.is_none() && state.readers.is_included(&folder) {
                continue;
            }
            if known_root.is_none() && is_excluded(state, &folder) {
                continue;
            }

            let root = Root {
                path: folder.clone(),
                restrictor: Restrictor::None,
                ..known_root.cloned().unwrap_or_default()
            };
            match state.builder.build_root(state.files, &root, Extent::Whole) {
                Ok(before) => neighbours.built.push(Neighbour {
                    before: before.with_flux_changes(&root),
                    root,
                }),
                Err(error) => {
                    let message = format!(
                        "`{folder}` reads a file that changes, but does not build; not checked: whether its clusters move too ({})",
                        error.root_cause()
                    );
                    neighbours
                        .findings
                        .push(Finding::warn(ids::NEIGHBOUR_UNBUILDABLE, message));
                }
            }
        }

        neighbours
    }

    /// Refuses if a neighbour's build changes with `files`, the files after the recovery. The hint
    /// adds the neighbour's clusters to the recovery, which gives them their own backup locations.
    pub(crate) fn check_unchanged(
        &self,
        files: &dyn Files,
        plan: &Plan,
        request: &RecoveryRequest,
        builder: &Builder,
    ) -> anyhow::Result<()> {
        // If the Helm values are written inside a `HelmRelease` or an Application, the recovery
        // edits that object. The change is intended, so ignore the object in every root that lists
        // it.
        let releases =
            (plan.clusters.iter()).filter_map(|plan| plan.cluster.backup_source.release());
        let edited_installers: BTreeSet<(&str, &str)> = releases
            .filter(|release| {
                release
                    .location
                    .file
                    .as_ref()
                    .is_some_and(|file| file.path == release.file)
            })
            .filter_map(|release| match &release.installer {
                Installer::Flux(id) | Installer::ArgoCd(id) => {
                    Some((id.kind.as_str(), id.name.as_str()))
                }
                Installer::Other => None,
            })
            .collect();

        let mut changes: Vec<UnintendedChange> = Vec::new();
        for neighbour in &self.built {
            changes.extend(neighbour.find_change(files, builder, &edited_installers)?);
        }
        let Some(first_change) = changes.first() else {
            return Ok(());
        };

        let more = if changes.len() > 1 {
            format!(" (and {} more)", changes.len() - 1)
        } else {
            String::new()
        };
        let failure = refused(format!("{}{more}", first_change.message));
        if changes.iter().all(|change| change.clusters.is_empty()) {
            return Err(failure.into());
        }

        let planned = plan.clusters.iter().map(|plan| &plan.cluster.id);
        let clusters = planned.chain(changes.iter().flat_map(|change| &change.clusters));
        Err(failure.hint(request.propose_command_for(clusters)).into())
    }
}

/// Returns whether `notClusters` in `leeward.yaml` excludes `folder` from the check. A folder is
/// still checked if it is, or includes, a root that has a cluster but no known owner.
fn is_excluded(state: &PlanContext, folder: &RepoPath) -> bool {
    let is_in_folder = |root: &Root| {
        root.path == *folder || state.readers.find_readers([&root.path]).contains(folder)
    };
    state.config.sources().is_excluded(folder)
        && !state.inventory.unowned_roots.iter().any(is_in_folder)
}

/// Returns the deployed or already built root at `folder`, if that root has a kustomization.
fn find_kustomized_root<'a>(state: &'a PlanContext, folder: &RepoPath) -> Option<&'a Root> {
    let position = state
        .deployed_roots
        .binary_search_by(|root| root.path.cmp(folder));
    let deployed = position.ok().map(|index| &state.deployed_roots[index]);
    let built = state.roots.get(folder).map(|built| &built.root);
    deployed
        .into_iter()
        .chain(built)
        .find(|root| root.kustomization.is_some())
}

impl Neighbour {
    /// Builds the neighbour from `files` and compares it with the base.
    fn find_change(
        &self,
        files: &dyn Files,
        builder: &Builder,
        edited_installers: &BTreeSet<(&str, &str)>,
    ) -> anyhow::Result<Option<UnintendedChange>> {
        let other_objects = |built: &BuildOutput| -> Vec<String> {
            let is_edited =
                |id: &ObjectId| edited_installers.contains(&(id.kind.as_str(), id.name.as_str()));
            let others = built
                .objects
                .iter()
                .filter(|built| !is_edited(&built.object.id));
            others.map(|built| built.text.clone()).collect()
        };

        let path = &self.root.path;
        let before = self.backup_specs(&self.before)?;
        let after = match builder.build_root(files, &self.root, Extent::Whole) {
            Ok(after) if other_objects(&after) == other_objects(&self.before) => return Ok(None),
            Ok(after) => self.backup_specs(&after.with_flux_changes(&self.root))?,
            Err(error) => {
                let cause = error.root_cause();
                let message =
                    format!("`{path}` shares an edited file and would no longer build: {cause}");
                return Ok(Some(UnintendedChange {
                    clusters: before.into_keys().collect(),
                    message,
                }));
            }
        };

        let changed_specs = before
            .into_iter()
            .filter(|(id, backup)| after.get(id) != Some(backup));
        let clusters: Vec<ClusterId> = changed_specs.map(|(id, _)| id).collect();
        let names: Vec<String> = clusters.iter().map(ToString::to_string).collect();
        let affected = if names.is_empty() {
            path.to_string()
        } else {
            names.join("`, `")
        };
        let message =
            format!("this would also change `{affected}`, because `{path}` shares an edited file");

        Ok(Some(UnintendedChange { clusters, message }))
    }

    fn backup_specs(&self, built: &BuildOutput) -> anyhow::Result<BTreeMap<ClusterId, BackupSpec>> {
        let namespace = self
            .root
            .owners()
            .find_map(|owner| owner.namespace.as_deref());

        let mut specs = BTreeMap::new();
        let objects = built.objects.iter().map(|built| &built.object);
        for object in objects.filter(|object| object.is_cluster()) {
            // The name is not validated, because it may contain a variable whose value is not in
            // Git.
            let cluster = Cluster::from_partial_object(&self.root.path, object, namespace)?;
            specs.insert(cluster.id, cluster.backup);
        }
        if !self.root.releases.is_empty() {
            let clusters = read_clusters(&self.root, built)?.into_iter();
            specs.extend(clusters.map(|cluster| (cluster.id, cluster.backup)));
        }

        Ok(specs)
    }
}
