//! Finds the Helm releases that Flux and Argo CD install.
//!
//! A release is read once for every build that contains it, because each overlay can patch in
//! different values.

use std::collections::{BTreeMap, BTreeSet};

use super::flux::{HelmReleaseReader, ReleaseBuild};
use super::release::{Release, ValuesLayer};
use super::{CandidateFiles, argo};
use crate::discovery::application_set::generate_applications;
use crate::discovery::folder_sync::SyncSpec;
use crate::discovery::rendering::{
    BuildInput, ResourceIndex, SourceFiles, UNAPPLIED_PATCHES, parse_objects,
};
use crate::discovery::{IndexedTree, kustomization, list_build_inputs};
use crate::kustomize::Cache;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;

/// Returns the releases of all builds. `candidates` are the files that may have a release or
/// values.
pub(super) fn find_releases(
    tree: &IndexedTree<'_>,
    candidates: &CandidateFiles,
) -> anyhow::Result<Vec<Release>> {
    let objects_by_file = find_release_objects(tree, candidates);
    if objects_by_file.is_empty() {
        return Ok(Vec::new());
    }

    let scan = &tree.scan;
    let index = ResourceIndex::new(&tree.graph, objects_by_file.keys());
    let cache = Cache::default();
    let mut reader = HelmReleaseReader::new(scan, candidates);
    let mut releases = Vec::new();
    for PlannedBuild { input, sync_spec } in find_builds(tree, &index) {
        let rendered = index.render(scan.files, &input, &cache)?;
        let sources = SourceFiles::new(&objects_by_file, &input);
        let mut build = describe_build(tree, candidates, &input, sync_spec);
        for object in rendered
            .objects
            .iter()
            .filter(|object| object.id.kind == "ConfigMap")
        {
            build
                .config_maps
                .entry(&object.id.name)
                .or_default()
                .push(object);
        }

        let first_of_this_build = releases.len();
        for object in rendered
            .objects
            .iter()
            .filter(|object| can_install_chart(object))
        {
            let Some(file) = sources.find(object) else {
                continue;
            };

            match object.id.kind.as_str() {
                "HelmRelease" => releases.push(reader.read(object, file, &build)?),
                "Application" => releases.extend(argo::read_releases(scan, object, file)?),
                // `can_install_chart` leaves only `ApplicationSet`.
                _ => {
                    for application in generate_applications(object, scan)? {
                        releases.extend(argo::read_releases(scan, &application, file)?);
                    }
                }
            }
        }

        for release in &mut releases[first_of_this_build..] {
            if !rendered.is_exact {
                release.layers.push(ValuesLayer::unread(UNAPPLIED_PATCHES));
            }
            if let Some(substitution) =
                sync_spec.and_then(|sync_spec| sync_spec.owner.substitution.as_ref())
            {
                substitute_variables(release, substitution);
            }
        }
    }

    Ok(releases)
}

fn can_install_chart(object: &Object) -> bool {
    matches!(
        (object.id.group.as_str(), object.id.kind.as_str()),
        ("helm.toolkit.fluxcd.io", "HelmRelease")
            | ("argoproj.io", "Application" | "ApplicationSet")
    )
}

/// Returns the objects that can install a chart, as they are written in each file.
fn find_release_objects(
    tree: &IndexedTree<'_>,
    candidates: &CandidateFiles,
) -> BTreeMap<RepoPath, Vec<Object>> {
    let flux = candidates
        .iter()
        .filter(|(_, text)| text.contains("HelmRelease"));
    let argo = tree
        .scan
        .controller_candidates
        .iter()
        .filter(|file| file.text.contains("argoproj.io/"));

    let mut objects_by_file = BTreeMap::new();
    for (file, text) in flux.chain(argo.map(|file| (&file.path, &file.text))) {
        let objects: Vec<Object> = parse_objects(text)
            .into_iter()
            .filter(can_install_chart)
            .collect();
        if !objects.is_empty() {
            objects_by_file.insert(file.clone(), objects);
        }
    }

    objects_by_file
}

/// A build that has yet to be rendered.
struct PlannedBuild<'a> {
    input: BuildInput,
    /// The settings of the Flux Kustomization or Argo CD Application that deploys it, if any.
    sync_spec: Option<&'a SyncSpec>,
}

/// Returns the builds that contain indexed files, whether or not a controller deploys them.
fn find_builds<'a>(tree: &'a IndexedTree<'_>, index: &ResourceIndex<'_>) -> Vec<PlannedBuild<'a>> {
    let mut builds = Vec::new();
    let mut deployed = BTreeSet::new();
    for sync in tree.owners.all_syncs() {
        let input = index.sync_input(sync);
        if !input.files.is_empty() {
            deployed.extend(input.resources.iter().chain(&input.components).cloned());
            builds.push(PlannedBuild {
                input,
                sync_spec: Some(&sync.spec),
            });
        }
    }

    let undeployed = index
        .top_level_resources()
        .filter(|resource| !deployed.contains(*resource));
    builds.extend(undeployed.map(|resource| PlannedBuild {
        input: index.resource_input(resource),
        sync_spec: None,
    }));
    builds
}

/// Collects the files that a build reads, and those that may patch the backup values of a release.
fn describe_build<'a>(
    tree: &IndexedTree<'_>,
    candidates: &'a CandidateFiles,
    input: &BuildInput,
    sync_spec: Option<&SyncSpec>,
) -> ReleaseBuild<'a> {
    let mut files = input.files.clone();
    for folder in input.resources.iter().chain(&input.components) {
        // A kustomization that cannot be read makes the rendering inexact, which is reported.
        files.extend(list_build_inputs(tree.scan.files, folder).unwrap_or_default());
    }

    // Patches can be in a patch file, in a kustomization, or in the deploying object itself.
    let patching_owner = match sync_spec {
        Some(sync_spec) if input.settings.contains_key("patches") => Some(&sync_spec.owner.file),
        _ => None,
    };
    let patches = files
        .iter()
        .filter(|file| {
            tree.graph.is_patch(file)
                || kustomization::KUSTOMIZATION_FILE_NAMES.contains(&file.name())
        })
        .chain(patching_owner)
        .filter_map(|file| candidates.get_key_value(file))
        .filter(|(_, text)| text.contains("backup") && text.contains("values"))
        .map(|(file, text)| (file, text.as_str()))
        .collect();

    let entry_point = sync_spec
        .map(|sync_spec| sync_spec.site.entry_point.clone())
        .unwrap_or_default();
    ReleaseBuild {
        files,
        patches,
        entry_point,
        ..ReleaseBuild::default()
    }
}

fn substitute_variables(release: &mut Release, substitution: &Substitution) {
    release.name = release
        .name
        .as_deref()
        .map(|name| substitution.apply_to_str(name));
    for layer in &mut release.layers {
        substitution.apply(&mut layer.values);
    }
}
