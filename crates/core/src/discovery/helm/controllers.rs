//! Finds the Helm releases that Flux and Argo CD install.
//!
//! A release is read once for every build that contains it, because each overlay can patch in
//! different values.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::Cache;

use super::argo;
use super::flux::{HelmReleaseReader, ReleaseBuild};
use super::inputs::{CandidateFiles, HelmInputs};
use super::installation::{Slot, overriding_field, patches_backup};
use super::layer::ValuesLayer;
use super::release::Release;
use crate::discovery::application_set::generate_applications;
use crate::discovery::folder_sync::{FolderSync, SyncSpec};
use crate::discovery::rendering::{
    BuildInput, ResourceIndex, SourceFiles, UNAPPLIED_PATCHES, parse_objects,
};
use crate::discovery::scan::TreeScan;
use crate::discovery::{kustomization, list_local_inputs};
use crate::model::json_fields::items;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// Returns the releases of all builds. `candidates` are the files that may have a release or
/// values.
pub(super) fn find_releases(
    tree: &HelmInputs<'_>,
    candidates: &CandidateFiles,
) -> anyhow::Result<Vec<Release>> {
    let objects_by_file = find_release_objects(tree, candidates);
    if objects_by_file.is_empty() {
        return Ok(Vec::new());
    }

    let scan = tree.scan;
    let index = ResourceIndex::new(tree.graph, objects_by_file.keys());
    let cache = Cache::default();
    let mut reader = HelmReleaseReader::new(scan, candidates);
    let mut releases = Vec::new();
    for PlannedBuild { input, sync } in find_builds(tree, &index) {
        let sync_spec = sync.map(|sync| &sync.spec);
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
                _ => releases.extend(read_generated_releases(scan, object, file)?),
            }
        }

        for release in &mut releases[first_of_this_build..] {
            if !rendered.is_exact {
                release.layers.push(ValuesLayer::unread(UNAPPLIED_PATCHES));
                release.installation.is_unbuilt = true;
            }
            release.installation.root = find_patchable_root(tree, &input, sync, &release.file);
            if let Some(sync_spec) = sync_spec {
                apply_owner(release, sync_spec, &input);
            }
        }
    }

    Ok(releases)
}

/// Reads the releases of an `ApplicationSet`. Its inline values can be changed only if it generates
/// a single Application.
fn read_generated_releases(
    scan: &TreeScan<'_>,
    set: &Object,
    file: &RepoPath,
) -> anyhow::Result<Vec<Release>> {
    let applications = generate_applications(set, scan)?;
    let generators = items(&set.value["spec"]["generators"]);
    let is_single = applications.len() == 1
        && generators
            .iter()
            .all(|generator| generator.get("list").is_some())
        && set.value["spec"].get("templatePatch").is_none();

    let mut releases = Vec::new();
    for application in applications {
        // An Application that still has a `{{...}}` expression represents any number of
        // Applications, so its release is read-only.
        let is_template = application.value["spec"].to_string().contains("{{");

        for mut release in argo::read_releases(scan, &application, file)? {
            for layer in &mut release.layers {
                if let Some(Slot::Object { pointer, .. }) = &mut layer.slot {
                    let in_set = format!("/spec/template{pointer}");
                    let is_literal =
                        set.value.pointer(&in_set) == application.value.pointer(pointer);
                    *pointer = in_set;
                    if !is_single || !is_literal {
                        layer.slot = None;
                    }
                }
            }

            release.installation.object = Some(set.clone());
            release.installation.is_read_only = is_template;
            releases.push(release);
        }
    }
    Ok(releases)
}

/// Returns the root whose kustomization can patch the objects of `file`. Returns `None` if the
/// controller ignores kustomizations, or adds the file itself.
fn find_patchable_root(
    tree: &HelmInputs<'_>,
    input: &BuildInput,
    sync: Option<&FolderSync>,
    file: &RepoPath,
) -> Option<RepoPath> {
    if sync.is_some_and(|sync| sync.spec.forced_plain_by.is_some()) {
        return None;
    }

    if input.resources.binary_search(file).is_ok() {
        return Some(sync.map_or_else(|| file.parent(), |sync| sync.folder.clone()));
    }
    let includers = tree.graph.includers(file);
    let mut folders = includers.into_iter();
    folders.find(|folder| input.resources.binary_search(folder).is_ok())
}

/// Records how the owner that deploys the release's object affects the release: through its
/// variables, a name prefix or suffix, or a patch of the backup settings.
fn apply_owner(release: &mut Release, sync_spec: &SyncSpec, input: &BuildInput) {
    let owner = &sync_spec.owner;
    let installation = &mut release.installation;
    installation.substitution.clone_from(&owner.substitution);

    if ["namePrefix", "nameSuffix"]
        .iter()
        .any(|field| input.settings.text(field).is_some())
    {
        installation.is_read_only = true;
    }

    // A release with a root gets an overlay, which leeward checks in a build that includes the
    // owner's patches. An edit of a values file gets no such check, so look for a patch that would
    // override it.
    if installation.root.is_some() {
        return;
    }
    let kind = (installation.object.as_ref()).map_or("", |object| object.id.kind.as_str());
    let for_object =
        (input.settings.patches()).filter(|entry| match entry["target"]["kind"].as_str() {
            Some(target) => target.contains(kind),
            None => entry["target"].is_object() || entry["patch"].to_string().contains(kind),
        });
    if patches_backup(&for_object.cloned().collect()) {
        let field = format!("a patch of `{}`", owner.display_name);
        installation
            .findings
            .push(overriding_field(&field, &owner.file));
    }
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
    tree: &HelmInputs<'_>,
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
    /// The Flux Kustomization or Argo CD Application that deploys it, if any.
    sync: Option<&'a FolderSync>,
}

/// Returns the builds that contain indexed files, whether or not a controller deploys them.
fn find_builds<'a>(tree: &'a HelmInputs<'_>, index: &ResourceIndex<'_>) -> Vec<PlannedBuild<'a>> {
    let mut builds = Vec::new();
    let mut deployed = BTreeSet::new();
    for sync in &tree.owners.syncs {
        let input = index.sync_input(sync);
        if !input.files.is_empty() {
            deployed.extend(input.resources.iter().chain(&input.components).cloned());
            builds.push(PlannedBuild {
                input,
                sync: Some(sync),
            });
        }
    }

    let undeployed = index
        .top_level_resources()
        .filter(|resource| !deployed.contains(*resource));
    builds.extend(undeployed.map(|resource| PlannedBuild {
        input: index.resource_input(resource),
        sync: None,
    }));
    builds
}

/// Collects the files that a build reads, and those that may patch the backup values of a release.
fn describe_build<'a>(
    tree: &HelmInputs<'_>,
    candidates: &'a CandidateFiles,
    input: &BuildInput,
    sync_spec: Option<&SyncSpec>,
) -> ReleaseBuild<'a> {
    let mut files = input.files.clone();
    for folder in input.resources.iter().chain(&input.components) {
        // Ignore the error of an unreadable kustomization here. It also makes the rendering
        // inexact, and that is reported.
        files.extend(list_local_inputs(tree.scan.files, folder).unwrap_or_default());
    }

    // Patches can be in a patch file, in a kustomization, or in the deploying object itself.
    let patching_owner = match sync_spec {
        Some(sync_spec) if input.settings.patches().next().is_some() => Some(&sync_spec.owner.file),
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

    let entry_point = sync_spec.map_or_default(|sync_spec| sync_spec.site.entry_point.clone());
    ReleaseBuild {
        files,
        patches,
        entry_point,
        ..ReleaseBuild::default()
    }
}
