//! Finds and builds the roots whose files differ between the base and head revisions.
//!
//! A root is a deployed folder, and its owner is the Flux or Argo CD object that deploys it.
//!
//! A root that fails to build in either revision is left out with a warning. Otherwise it would
//! look as if all of its objects were created or deleted.

use std::collections::BTreeSet;
use std::sync::Arc;

use leeward_adapters::builder::Builder;
use leeward_adapters::errors::error_messages;
use leeward_adapters::git::Base;
use leeward_adapters::threads::parallel;
use leeward_core::backup_review::warn_about_unmanaged_clusters;
use leeward_core::discovery::{LiveApplications, Owner, Root, Stranding, UnsettledSet};
use leeward_core::failure::refused;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::LiveData;
use leeward_core::model::object::PXC_GROUP;
use leeward_core::model::path::RepoPath;
use leeward_core::preview::changed_roots::{
    ChangedRoot, SiteMarks, check_deleted_owners, check_generated_applications, check_owner_pairs,
    check_recreated_applications, check_unsettled_sets, find_new_root, is_touched,
    join_moved_releases, list_unread_files, parse_paths, undeployed_files_note,
};
use leeward_core::preview::{self, PredictedCluster, ReleaseChange, RootChange};
use leeward_kustomize::restrict::Restrictor;

use super::built::BuiltChanges;
use super::live_reader::Prefetch;
use super::revisions::{MergeObstacle, Revisions, check_newer_base, read_head_config};
use super::side::{RootBuild, Side};
use super::units::{Certainty, RootOwners, Unit, list_units};
use super::unowned::{UnownedChanges, warn_about_secret_variables};
use crate::state::Workspace;

/// The roots that change, before they are built.
pub(super) struct DiscoveredChanges {
    base: Side,
    head: Side,
    units: Vec<Unit>,
    /// The differences in files of Helm values, which need no build.
    values: Vec<ChangedRoot>,
    /// The roots whose owners name a folder that the head lacks, each with its error.
    missing_folders: Vec<(RepoPath, anyhow::Error)>,
    /// The names of the owners that stop deploying their root without moving to another one. They
    /// already have a warning.
    leaving_owners: BTreeSet<String>,
    /// Whether a changed file may be deployed by an owner for which leeward cannot tell what it
    /// deploys.
    has_unsure_file: bool,
    findings: Vec<Finding>,
}

impl DiscoveredChanges {
    /// `live_applications` are owners in both revisions, besides those that Git shows.
    pub(super) fn discover(
        workspace: &Workspace,
        revisions: &Revisions,
        restrictor: Option<Restrictor>,
        live_applications: &LiveApplications,
    ) -> anyhow::Result<Self> {
        let repository = workspace.repository()?;
        let head_tree = repository.tree(&revisions.head.commit)?;
        let (configured, config_warning) = read_head_config(repository, revisions, &head_tree)?;
        let restrictor = restrictor.or(configured);

        let discover_side = |revision: &Base| {
            let deployment = if live_applications.is_empty() {
                workspace.deployment(revision)
            } else {
                let separate = workspace.separate_deployment(revision);
                Arc::new(separate.with_live_applications(live_applications.clone()))
            };
            Side::discover(deployment, restrictor)
        };
        let (base, head) = parallel::join(
            || discover_side(&revisions.base),
            || discover_side(&revisions.head),
        );
        let mut base = base?;
        let mut head = head?;
        base.align_dormant_roots(&head);
        head.align_dormant_roots(&base);
        base.align_plain_roots(&head)?;
        head.align_plain_roots(&base)?;

        let changed_files =
            repository.changed_paths(&revisions.base.commit, &revisions.head.commit)?;
        let (changed_files, path_warning) = parse_paths(&changed_files);

        let mut changes = Self {
            base,
            head,
            units: Vec::new(),
            values: Vec::new(),
            missing_folders: Vec::new(),
            leaving_owners: BTreeSet::new(),
            has_unsure_file: false,
            findings: config_warning.into_iter().chain(path_warning).collect(),
        };
        let roots = changes.base.roots.keys().chain(changes.head.roots.keys());
        let builder = workspace.builder();
        let mut all_inputs = BTreeSet::new();
        for path in roots.cloned().collect::<BTreeSet<RepoPath>>() {
            all_inputs.extend(changes.add_root(&path, &changed_files, &builder)?);
        }

        let Self {
            base,
            head,
            leaving_owners,
            findings,
            ..
        } = &mut changes;
        let unread_files = list_unread_files(&changed_files, &all_inputs);
        let unowned = UnownedChanges::find(&unread_files, base, head)?;
        all_inputs.extend(unowned.explained);
        findings.extend(unowned.findings);
        let (old, new) = (&base.deployers, &head.deployers);
        findings.extend(check_unsettled_sets(old, new));
        findings.extend(check_generated_applications(old, new, leaving_owners));
        findings.extend(check_recreated_applications(old, new));
        findings.extend(warn_about_unmanaged_clusters(
            &base.unmanaged,
            &head.unmanaged,
            &changed_files,
        ));
        findings.extend(warn_about_secret_variables(&changed_files, head));
        findings.extend(undeployed_files_note(&changed_files, &all_inputs));

        if let Some(MergeObstacle::Unwritable { base_tip: tip }) = &revisions.obstacle {
            let owners = head.roots.values().flat_map(Root::owners);
            all_inputs.extend(owners.map(|owner| owner.file.clone()));
            findings.extend(check_newer_base(repository, revisions, tip, &all_inputs)?);
        }

        changes.units.extend(unowned.units);
        changes.values = unowned.values;
        changes.has_unsure_file = unowned.has_unsure_file;
        Ok(changes)
    }

    /// Returns the `ApplicationSet` objects whose live Applications may be the missing owners of the
    /// change. A set that the change affects is left out, because it may generate others afterwards.
    pub(super) fn list_unsettled_sets(&self) -> Vec<UnsettledSet> {
        let mut sets = Vec::new();
        if self.has_unsure_file || self.units.iter().any(Unit::lacks_owner) {
            for set in &self.base.deployers.unsettled_sets {
                let is_unchanged = self.head.deployers.unsettled_sets.contains(set);
                if set.may_have_root && is_unchanged && !sets.contains(set) {
                    sets.push(set.clone());
                }
            }
        }
        sets
    }

    /// Adds a unit for each owner with which the root at `path` changes. Returns the files that the
    /// root's builds read.
    fn add_root(
        &mut self,
        path: &RepoPath,
        changed_files: &BTreeSet<RepoPath>,
        builder: &Builder,
    ) -> anyhow::Result<BTreeSet<RepoPath>> {
        let Self { base, head, .. } = &*self;
        // If the files that a root reads are unknown, assume its folder and those that it has read.
        let (mut inputs, error) = match (base.inputs(path), head.inputs(path)) {
            (Ok(old), Ok(new)) => (old.union(new).cloned().collect(), None),
            (Ok(old), Err(error)) => (old.iter().chain([path]).cloned().collect(), Some(error)),
            (Err(error), _) => (BTreeSet::from([path.clone()]), Some(error)),
        };
        let is_root_touched = is_touched(&inputs, changed_files);
        let RootOwners { pairs, stranded } = RootOwners::pair(path, base, head, builder);

        let mut units = Vec::new();
        for unit in list_units(path, &pairs, base, head) {
            let added_inputs = unit.list_added_inputs(base, head)?;
            // The root is new or gone, or its owner or list of manifests differs.
            let has_changed_definition = unit.before != unit.after;
            if is_root_touched || has_changed_definition || is_touched(&added_inputs, changed_files)
            {
                units.push(unit);
            }
            inputs.extend(added_inputs);
        }

        let mut findings = Vec::from_iter(check_artifact(path, base, head));
        let mut leaving_owners = Vec::new();
        if !units.is_empty() {
            findings.extend(check_owner_pairs(path, &pairs, |owner| {
                let new_root = find_new_root(owner, &base.roots, &head.roots);
                if new_root.is_none() {
                    leaving_owners.push(owner.display_name.clone());
                }
                new_root
            }));
        } else if let Some(error) = error {
            findings.push(unknown_inputs_warning(path, error));
        }

        let mut missing_folders = Vec::new();
        for (owner, cause) in stranded {
            let name = &owner.display_name;
            match cause {
                Stranding::Unknown { reason } => {
                    let message = format!(
                        "`{path}` is not previewed: leeward cannot tell what `{name}` in `{}` deploys after the change ({reason})",
                        owner.file
                    );
                    findings.push(Finding::warn(ids::ROOT_UNSURE, message));
                }
                Stranding::MissingFolder { path: folder } => {
                    let message = format!("`{name}` applies `{folder}`, which does not exist");
                    let hint = format!("correct the path in {}, or remove that object", owner.file);
                    missing_folders.push((path.clone(), refused(message).hint(hint).into()));
                }
            }
        }

        self.leaving_owners.extend(leaving_owners);
        self.units.extend(units);
        self.findings.extend(findings);
        self.missing_folders.extend(missing_folders);
        Ok(inputs)
    }

    /// Returns the reads that can start before the roots are built: their Flux or Argo CD objects,
    /// and the operator's schemas if a root may contain a database cluster.
    ///
    /// Unless the run `previews_all_roots`, only the builds show which roots are selected, so no
    /// objects are read early.
    pub(super) fn prefetch(&self, previews_all_roots: bool) -> Prefetch {
        let mut prefetch = Prefetch::default();
        if previews_all_roots {
            let deployed = (self.units.iter()).filter(|unit| unit.certainty == Certainty::Deployed);
            for owner in deployed.filter_map(|unit| unit.root()?.owner.as_ref()) {
                // Nothing is built yet, so pass a placeholder. The owner's manifest is enough to
                // name the objects to read.
                let empty_root = RootChange {
                    path: owner.file.clone(),
                    before: Vec::new(),
                    after: Vec::new(),
                    in_base: true,
                    in_head: true,
                };

                prefetch.objects.extend(preview::controller_objects_to_read(
                    &empty_root,
                    Some(&owner.manifest),
                    &LiveData::default(),
                ));
            }
        }

        let paths = self.units.iter().map(|unit| &unit.path).collect();
        if self.head.mentions_cluster_kind(&paths) || self.base.mentions_cluster_kind(&paths) {
            prefetch.api_versions.push(format!("{PXC_GROUP}/v1"));
        }

        prefetch
    }

    /// Builds the changed roots of both revisions in parallel.
    pub(super) fn build(self, builder: &Builder) -> BuiltChanges {
        let Self {
            base, head, units, ..
        } = &self;

        // The revisions may have different versions of kustomize. The notes name that of the head.
        let base_builder = builder.fork();
        let (base_results, head_results) = parallel::join(
            || base.build(units.iter().map(|unit| unit.before.as_ref()), &base_builder),
            || head.build(units.iter().map(|unit| unit.after.as_ref()), builder),
        );
        builder.add_usage(&base_builder);

        // One owner can have several roots, and applies none of them while one does not build.
        let failing_owners: Vec<&Owner> = (units.iter().zip(&head_results))
            .filter(|(unit, result)| {
                (result.as_ref()).is_err_and(|error| head.is_mistake(&unit.path, error, builder))
            })
            .filter_map(|(unit, _)| unit.after.as_ref()?.owner.as_ref())
            .collect();

        let mut changes = BuiltChanges::default();
        let mut broken_roots = BTreeSet::new();
        for (unit, results) in (units.iter()).zip(base_results.into_iter().zip(head_results)) {
            let path = &unit.path;
            let owner = unit.root().and_then(|root| root.owner.as_ref());
            match results {
                (Ok(_), Ok(_)) if owner.is_some_and(|owner| failing_owners.contains(&owner)) => {}
                (Ok(before), Ok(after)) => {
                    let mut releases = ReleaseChange::pair(predict(&before), predict(&after));
                    changes.helm_clusters.extend(after.helm_clusters);
                    let built = RootChange {
                        path: path.clone(),
                        before: before.objects,
                        after: after.objects,
                        in_base: base.has_folder(path),
                        in_head: head.has_folder(path),
                    };
                    releases.retain(|release| {
                        !release.is_predicted_once(&built, &base.unmanaged, &head.unmanaged)
                    });
                    changes.add(unit, built, releases);

                    let old_owner = unit.before.as_ref().and_then(|root| root.owner.as_ref());
                    let marks =
                        old_owner.and_then(|owner| SiteMarks::find(&base.deployers, path, owner));
                    changes.site_marks.extend(marks);
                }
                (_, Err(error)) | (Err(error), _) if unit.certainty == Certainty::Unowned => {
                    changes.add_unknown_effect(path, &error);
                }
                (_, Err(error)) => {
                    if head.is_mistake(path, &error, builder) {
                        broken_roots.insert(path);
                    }
                    changes.add_build_error(path, &error);
                }
                (Err(error), Ok(_)) => {
                    changes.add_build_error(path, &error.context("only the base does not build"));
                }
            }
        }

        for (path, error) in &self.missing_folders {
            broken_roots.insert(path);
            changes.add_build_error(path, error);
        }

        changes.broken_root_count = broken_roots.len();
        join_moved_releases(&mut changes.changed);
        changes.remove_repeated_git_changes();
        let all_roots: Vec<_> = changes.changed.iter().chain(&changes.git_only).collect();
        let deletions = check_deleted_owners(&all_roots, &self.leaving_owners);
        changes.findings.extend(deletions);
        changes.git_only.extend(self.values);
        changes.findings.extend(self.findings);
        changes
    }
}

fn predict(build: &RootBuild) -> Vec<PredictedCluster> {
    (build.helm_clusters.iter())
        .filter_map(PredictedCluster::new)
        .collect()
}

/// Warns if the change makes a root read a file that its `ArtifactGenerator` does not copy.
fn check_artifact(path: &RepoPath, base: &Side, head: &Side) -> Option<Finding> {
    let find_uncopied = |side: &Side| {
        let inputs = side.inputs(path).ok()?;
        side.deployers.find_uncopied(path, inputs).cloned()
    };
    let file = find_uncopied(head).filter(|_| find_uncopied(base).is_none())?;

    let message = format!("Flux may fail to build `{path}`: its artifact does not have `{file}`");
    let hint = "add that folder to `copy` of the ArtifactGenerator";
    Some(Finding::warn(ids::ROOT_UNSURE, message).hint(hint))
}

fn unknown_inputs_warning(path: &RepoPath, error: &anyhow::Error) -> Finding {
    let message = format!(
        "`{path}` may change too, but is not previewed, because leeward cannot tell which files it reads: {}",
        error_messages(error).join(": ")
    );
    Finding::warn(ids::ROOT_UNSURE, message)
}
