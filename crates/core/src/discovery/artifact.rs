//! Finds the folder of the repository that a Flux Kustomization reads through an artifact.
//!
//! An `ArtifactGenerator` copies folders to new paths, and a pipeline can push one subfolder as an
//! OCI artifact or into a bucket. `spec.path` is then not a path in the repository.

use leeward_kustomize::files::{Entry, Files};
use serde_json::Value;

use super::config_objects::common_depth;
use super::deploy_source::DeploySource;
use super::documents::FileObject;
use super::folder_sync::SyncSpec;
use crate::model::flux::FluxObject;
use crate::model::json_fields::{items, strings};
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;

const GENERATOR_GROUP: &str = "source.extensions.fluxcd.io";

pub(super) fn is_generator(object: &Object) -> bool {
    object.id.group == GENERATOR_GROUP && object.id.kind == "ArtifactGenerator"
}

/// Replaces the path and the source of a Kustomization that reads an artifact with those in the
/// repository. Sets `obstacle` if the artifact's layout cannot be reproduced. `sources` include the
/// generators.
pub(super) fn follow(
    spec: &mut SyncSpec,
    sources: &[FileObject],
    files: &dyn Files,
) -> anyhow::Result<()> {
    let source = FluxObject(&spec.owner.manifest).source();
    let (Some(source), Ok(path)) = (source, RepoPath::parse_deployed(&spec.path)) else {
        return Ok(());
    };

    match source.kind.as_str() {
        "ExternalArtifact" => follow_copies(spec, &source, &path, sources),
        "OCIRepository" | "Bucket" => {
            if let Some(folder) = find_below_prefix(files, &spec.owner.file, &path)? {
                folder.as_str().clone_into(&mut spec.path);
            }
        }
        _ => {}
    }
    Ok(())
}

/// Searches the parent folders of `owner_file` for a subfolder at the relative `path`, and returns
/// that subfolder if there is exactly one. Returns `None` if `path` exists at the top of the
/// repository, because it then needs no prefix.
fn find_below_prefix(
    files: &dyn Files,
    owner_file: &RepoPath,
    path: &RepoPath,
) -> anyhow::Result<Option<RepoPath>> {
    if files.entry(path.as_str())?.is_some() {
        return Ok(None);
    }

    let mut found = Vec::new();
    for prefix in owner_file.ancestors() {
        let folder = prefix.join(path.as_str())?;
        if files.entry(folder.as_str())? == Some(Entry::Folder) {
            found.push(folder);
        }
    }
    Ok(found.pop().filter(|_| found.is_empty()))
}

fn follow_copies(spec: &mut SyncSpec, id: &ObjectId, path: &RepoPath, sources: &[FileObject]) {
    // Each site can have a generator of its own, so use the one whose file is nearest to the
    // owner's file.
    let nearest = sources
        .iter()
        .filter_map(|source| Some((source, find_artifact(&source.object, id)?)))
        .max_by_key(|(source, _)| common_depth(&source.file, &spec.owner.file));
    let Some((FileObject { object, .. }, artifact)) = nearest else {
        return;
    };

    let Some((alias, folder)) = find_origin(artifact, path) else {
        let generator = &object.id;
        spec.obstacle = Some(format!(
            "`{generator}` does not copy `{path}` as one whole folder"
        ));
        return;
    };

    let mut references = items(&object.value["spec"]["sources"]).iter();
    if let Some(reference) = references.find(|reference| reference["alias"] == alias) {
        spec.source = DeploySource::from_flux(reference, object.id.namespace.as_deref());
        folder.as_str().clone_into(&mut spec.path);
        let copies = items(&artifact["copy"])
            .iter()
            .filter_map(FolderCopy::parse);
        spec.copied_folders = copies.map(|copy| copy.from).collect();
    }
}

/// Returns the entry of `spec.artifacts` that creates the `ExternalArtifact` `id`.
fn find_artifact<'a>(generator: &'a Object, id: &ObjectId) -> Option<&'a Value> {
    let namespaces = generator.id.namespace.as_ref().zip(id.namespace.as_ref());
    if !is_generator(generator) || namespaces.is_some_and(|(own, wanted)| own != wanted) {
        return None;
    }
    let mut artifacts = items(&generator.value["spec"]["artifacts"]).iter();
    artifacts.find(|artifact| artifact["name"] == id.name.as_str())
}

/// Returns the alias of a source, and its folder that is copied to `path`.
///
/// leeward builds that folder where it is in the repository. So every copy must keep its position
/// relative to the others, or a reference such as `../base` would lead elsewhere.
fn find_origin<'a>(artifact: &'a Value, path: &RepoPath) -> Option<(&'a str, RepoPath)> {
    let copies: Vec<FolderCopy<'_>> = items(&artifact["copy"])
        .iter()
        .map(FolderCopy::parse)
        .collect::<Option<_>>()?;
    let own = copies.iter().rfind(|copy| path.is_in(&copy.to))?;

    let keeps_position = |other: &FolderCopy<'_>| {
        let expected = own.from.join(&relative_path(&own.to, &other.to));
        other.alias == own.alias && expected.is_ok_and(|expected| expected == other.from)
    };
    if !copies.iter().all(keeps_position) {
        return None;
    }
    Some((
        own.alias,
        own.from.join(&relative_path(&own.to, path)).ok()?,
    ))
}

/// Returns the path that leads from the folder `start` to `end`.
fn relative_path(start: &RepoPath, end: &RepoPath) -> String {
    let components = |path: &RepoPath| -> Vec<String> {
        let names = path.as_str().split('/').filter(|name| !name.is_empty());
        names.map(str::to_owned).collect()
    };
    let start = components(start);
    let end = components(end);
    let shared = start.iter().zip(&end).take_while(|(a, b)| a == b).count();

    let mut steps = vec![".".to_owned()];
    steps.extend(vec!["..".to_owned(); start.len() - shared]);
    steps.extend_from_slice(&end[shared..]);
    steps.join("/")
}

/// An entry of `copy` that copies a folder with all its manifests.
struct FolderCopy<'a> {
    alias: &'a str,
    from: RepoPath,
    to: RepoPath,
}

impl<'a> FolderCopy<'a> {
    fn parse(entry: &'a Value) -> Option<Self> {
        let overwrites = entry["strategy"].is_null() || entry["strategy"] == "Overwrite";
        let keeps_manifests =
            strings(&entry["exclude"]).all(|pattern| pattern.rsplit('.').next() == Some("md"));
        if !overwrites || !keeps_manifests {
            return None;
        }

        let (alias, pattern) = entry["from"].as_str()?.strip_prefix('@')?.split_once('/')?;
        let destination = entry["to"].as_str()?.strip_prefix("@artifact/")?;
        let contents = pattern.strip_suffix("**");
        let folder = contents.unwrap_or(pattern);
        let is_folder = folder.is_empty() || folder.ends_with('/');
        if !is_folder || folder.contains(['*', '?', '[', '{']) {
            return None;
        }

        let from = RepoPath::parse_deployed(folder).ok()?;
        let mut to = RepoPath::parse_deployed(destination).ok()?;
        // As with `cp -r`, the folder itself becomes a subfolder of the destination.
        if contents.is_none() && !folder.is_empty() {
            to = to.join(from.name()).ok()?;
        }
        Some(Self { alias, from, to })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn origin(copies: &[(&str, &str)], path: &str) -> Option<String> {
        let copy: Vec<Value> = copies
            .iter()
            .map(|(from, to)| json!({"from": from, "to": to}))
            .collect();
        let artifact = json!({"copy": copy});
        let (_, folder) = find_origin(&artifact, &RepoPath::parse(path).unwrap())?;
        Some(folder.as_str().to_owned())
    }

    #[test]
    fn a_path_in_an_artifact_leads_to_the_copied_folder() {
        let split = [
            ("@repo/apps/base/**", "@artifact/base/"),
            ("@repo/apps/prod/**", "@artifact/prod/"),
        ];
        assert_eq!(origin(&split, "prod/db").unwrap(), "apps/prod/db");
        assert_eq!(
            origin(&[("@repo/a/b/", "@artifact/c/")], "c/b").unwrap(),
            "a/b"
        );
        assert_eq!(origin(&[("@repo/a/**", "@artifact/")], "").unwrap(), "a");
    }

    #[test]
    fn an_artifact_that_rearranges_or_selects_files_is_not_followed() {
        let rearranged = [
            ("@repo/common/**", "@artifact/base/"),
            ("@repo/apps/prod/**", "@artifact/prod/"),
        ];
        assert_eq!(origin(&rearranged, "prod"), None);
        assert_eq!(origin(&[("@repo/a/*.yaml", "@artifact/a/")], "a"), None);
        assert_eq!(origin(&[("@repo/a/**", "@artifact/a/")], "b"), None);
    }
}
