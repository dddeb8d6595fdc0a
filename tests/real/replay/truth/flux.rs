//! Finds the files and variables that a Flux Kustomization builds from.

use std::borrow::Cow;
use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};

use super::artifact;
use super::declarations::{Declarations, find};
use super::deployment::{Deployment, Recipe};
use super::inputs::InputFinder;
use super::snapshot::Snapshot;
use super::tree::{Tree, join, relative};
use crate::replay::object::{ObjectId, entries, items, text, unquoted};

/// The name of the namespace, the source and the Kustomization that a bootstrap creates.
pub(super) const BOOTSTRAP_NAME: &str = "flux-system";

/// The content of a source.
struct Source<'a> {
    tree: Cow<'a, Tree>,
    follows_branch: bool,
}

/// Returns `None` if the source is not made from this repository.
pub(super) fn deployment(
    snapshot: &Snapshot<'_>,
    site: &Declarations,
    kustomization: &Value,
) -> Option<Deployment> {
    let mut id = ObjectId::of(kustomization);
    if id.namespace.is_empty() {
        BOOTSTRAP_NAME.clone_into(&mut id.namespace);
    }
    let spec = kustomization.get("spec").filter(|spec| spec.is_object())?;
    let source = find_source(snapshot, site, &spec["sourceRef"], &id.namespace)?;

    let folder = join("", text(spec, "/path"));
    let mut finder = InputFinder::new(snapshot.repository, &source.tree);
    finder.add_flux_folder(&folder);
    finder.add_references(&folder, &json!({"components": spec["components"]}));

    let recipe = recipe(site, &id, spec);
    Some(Deployment {
        path: folder_in_repository(&snapshot.tree, &source.tree, &folder),
        is_certain: source.follows_branch,
        deletes_with_owner: spec["prune"] == true && spec["deletionPolicy"] != "Orphan",
        ..Deployment::new(id.to_string(), &folder, finder.finish(), recipe)
    })
}

fn find_source<'a>(
    snapshot: &'a Snapshot<'_>,
    site: &Declarations,
    reference: &Value,
    owner_namespace: &str,
) -> Option<Source<'a>> {
    let namespace = reference["namespace"].as_str().unwrap_or(owner_namespace);
    // Something outside Git may apply a source that the site's folders do not have.
    let mut sources = site.all().chain(snapshot.written_objects());

    match text(reference, "/kind") {
        "GitRepository" => match find(sources, reference, namespace) {
            Some(source) => git_source(snapshot, &source["spec"]),
            None => (reference["name"] == BOOTSTRAP_NAME).then_some(Source {
                tree: Cow::Borrowed(&snapshot.tree),
                follows_branch: true,
            }),
        },
        "ExternalArtifact" => sources.find_map(|generator| {
            let artifacts = items(generator, "/spec/artifacts");
            let artifact = artifacts
                .iter()
                .find(|artifact| artifact["name"] == reference["name"])?;
            generated_source(snapshot, site, generator, artifact)
        }),
        _ => Some(Source {
            tree: Cow::Owned(artifact::pushed_folder(snapshot, reference)?),
            follows_branch: true,
        }),
    }
}

fn git_source<'a>(snapshot: &'a Snapshot<'_>, spec: &Value) -> Option<Source<'a>> {
    let repository = snapshot.repository;
    repository.has_url(text(spec, "/url")).then(|| Source {
        tree: Cow::Borrowed(&snapshot.tree),
        follows_branch: entries(spec, "/ref")
            .all(|(_, revision)| repository.is_followed_by(&unquoted(revision))),
    })
}

/// Runs the copies of an `ArtifactGenerator`. Returns `None` if it copies from another repository.
fn generated_source<'a>(
    snapshot: &'a Snapshot<'_>,
    site: &Declarations,
    generator: &Value,
    artifact: &Value,
) -> Option<Source<'a>> {
    let namespace = text(generator, "/metadata/namespace");
    let mut tree = Tree::default();
    let mut follows_branch = true;

    for copy in items(artifact, "/copy") {
        let (alias, pattern) = text(copy, "/from").strip_prefix('@')?.split_once('/')?;
        let reference = items(generator, "/spec/sources")
            .iter()
            .find(|source| source["alias"] == alias && source["kind"] != "ExternalArtifact")?;
        let source = find_source(snapshot, site, reference, namespace)?;

        follows_branch &= source.follows_branch;
        artifact::copy(&source.tree, pattern, copy, &mut tree);
    }

    Some(Source {
        tree: Cow::Owned(tree),
        follows_branch,
    })
}

/// Returns the folder of the repository from which a folder of a source comes.
fn folder_in_repository(repository: &Tree, source: &Tree, folder: &str) -> String {
    let mut origins = source
        .below(folder)
        .filter_map(|(path, file)| file.origin.strip_suffix(relative(path, folder)));
    let origin = join("", origins.next().unwrap_or(folder));

    // If only one subfolder was copied, the owner deploys that, and not the folder around it.
    let paths: Vec<&str> = source
        .below(folder)
        .map(|(path, _)| relative(path, folder))
        .collect();
    let subfolders: BTreeSet<Option<&str>> = (paths.iter())
        .map(|path| path.split_once('/').map(|(name, _)| name))
        .collect();
    match Vec::from_iter(subfolders)[..] {
        [Some(only)] if repository.below(&origin).count() > paths.len() => join(&origin, only),
        _ => origin,
    }
}

/// Moves the variables of `substituteFrom` into `substitute`, because a dry run skips the former.
fn recipe(site: &Declarations, id: &ObjectId, spec: &Value) -> Recipe {
    let mut variables = Map::new();
    let mut has_unknown_variables = false;
    for reference in items(spec, "/postBuild/substituteFrom") {
        match find(site.all(), reference, &id.namespace).and_then(readable_data) {
            Some(data) => variables.extend(data),
            None => has_unknown_variables = true,
        }
    }
    for (name, value) in entries(spec, "/postBuild/substitute") {
        variables.insert(name.clone(), json!(unquoted(value)));
    }

    let mut spec = spec.clone();
    if spec.get("postBuild").is_some() {
        spec["postBuild"] = json!({"substitute": variables});
    }
    Recipe::Flux {
        kustomization: json!({
            "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
            "kind": "Kustomization",
            "metadata": {"name": id.name, "namespace": id.namespace},
            "spec": spec,
        }),
        has_unknown_variables,
    }
}

/// Returns the data of a ConfigMap or Secret, unless it is encrypted.
fn readable_data(object: &Value) -> Option<Map<String, Value>> {
    let mut data = Map::new();
    for (name, value) in entries(object, "/data") {
        let mut value = unquoted(value);
        if object["kind"] == "Secret" {
            value = String::from_utf8(STANDARD.decode(value).ok()?).ok()?;
        }
        data.insert(name.clone(), json!(value));
    }
    for (name, value) in entries(object, "/stringData") {
        data.insert(name.clone(), json!(unquoted(value)));
    }

    let is_encrypted =
        object.get("sops").is_some() || data.values().any(|value| value == "**SOPS**");
    (!is_encrypted).then_some(data)
}
