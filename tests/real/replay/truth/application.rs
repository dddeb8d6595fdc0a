//! Finds the files that an Argo CD Application builds from.

use serde_json::Value;

use super::deployment::{Deployment, Recipe};
use super::inputs::InputFinder;
use super::snapshot::Snapshot;
use super::tree::{glob, has_extension, join, relative};
use crate::replay::object::{ObjectId, entries, items, text};

pub(super) const OWN_CLUSTER_URL: &str = "https://kubernetes.default.svc";

/// Returns a deployment for each folder and values file that is in this repository.
pub(super) fn deployments(snapshot: &Snapshot<'_>, application: &Value) -> Vec<Deployment> {
    let owner = ObjectId::of(application).to_string();
    let sources = match items(application, "/spec/sources") {
        [] => std::slice::from_ref(&application["spec"]["source"]),
        sources => sources,
    };

    let mut deployments = Vec::new();
    for source in sources {
        if !snapshot.repository.has_url(text(source, "/repoURL")) {
            continue;
        }

        let mut found = values_files(snapshot, &owner, source, sources);
        if source["path"].is_string() {
            let name = text(application, "/metadata/name");
            found.push(folder(snapshot, &owner, name, source));
        }
        for deployment in &mut found {
            let revision = text(source, "/targetRevision");
            deployment.is_certain = snapshot.repository.is_followed_by(revision);
        }
        deployments.extend(found);
    }

    let destination = &application["spec"]["destination"];
    let cluster = [text(destination, "/name"), text(destination, "/server")].concat();
    for deployment in &mut deployments {
        if !["in-cluster", OWN_CLUSTER_URL].contains(&cluster.as_str()) {
            deployment.cluster.clone_from(&cluster);
        }
        text(destination, "/namespace").clone_into(&mut deployment.default_namespace);
        deployment.deletes_with_owner = !items(application, "/metadata/finalizers").is_empty();
    }
    deployments
}

/// Returns the files that the charts among `sources` read as `$REF/PATH` from `source`.
fn values_files(
    snapshot: &Snapshot<'_>,
    owner: &str,
    source: &Value,
    sources: &[Value],
) -> Vec<Deployment> {
    let prefix = format!("${}/", text(source, "/ref"));
    let paths = sources
        .iter()
        .flat_map(|chart| items(chart, "/helm/valueFiles"))
        .filter_map(|file| file.as_str()?.strip_prefix(&prefix));

    let deployment = |path: &str| {
        let path = join("", path);
        let mut finder = InputFinder::new(snapshot.repository, &snapshot.tree);
        finder.add_file(&path);
        Deployment::new(owner.to_owned(), &path, finder.finish(), Recipe::Values)
    };
    paths.map(deployment).collect()
}

/// Chooses the tool as Argo CD does. A plugin is assumed to run the same tool.
fn folder(snapshot: &Snapshot<'_>, owner: &str, name: &str, source: &Value) -> Deployment {
    let tree = &snapshot.tree;
    let folder = join("", text(source, "/path"));
    let mut finder = InputFinder::new(snapshot.repository, tree);
    let mut recipe = Recipe::Manifests;

    if tree.kustomization(&folder).is_some() {
        finder.add_kustomization(&folder);
        let mut settings = source["kustomize"].clone();
        for file in [
            ".argocd-source.yaml",
            &format!(".argocd-source-{name}.yaml"),
        ] {
            let path = join(&folder, file);
            finder.add_file(&path);
            override_settings(snapshot, &path, &mut settings);
        }
        finder.add_references(&folder, &settings);
        recipe = Recipe::Kustomize(settings);
    } else if tree.files.contains_key(&join(&folder, "Chart.yaml")) {
        finder.needs("a chart");
        finder.add_all_below(&folder);
        for file in items(source, "/helm/valueFiles") {
            finder.add_file(&join(&folder, file.as_str().unwrap_or_default()));
        }
    } else {
        let is_selected = directory_filter(&source["directory"]);
        for (path, _) in tree.below(&folder) {
            if !is_selected(relative(path, &folder)) {
                continue;
            }
            if has_extension(path, &["jsonnet"]) {
                finder.needs("Jsonnet");
                finder.add_all_below(&folder);
            } else if has_extension(path, &["yaml", "yml", "json"]) {
                finder.add_file(path);
            }
        }
    }

    Deployment::new(owner.to_owned(), &folder, finder.finish(), recipe)
}

/// Replaces the options of `source.kustomize` that the file at `path` has, if it exists.
fn override_settings(snapshot: &Snapshot<'_>, path: &str, settings: &mut Value) {
    let Some(file) = snapshot.tree.files.get(path) else {
        return;
    };
    for document in snapshot.repository.documents(file).iter() {
        for (option, value) in entries(document, "/kustomize") {
            settings[option] = value.clone();
        }
    }
}

/// Returns a function that says whether `source.directory` selects a file.
fn directory_filter(directory: &Value) -> impl Fn(&str) -> bool {
    // In these patterns, `*` also matches a slash.
    let pattern = |field: &str| {
        let pattern = directory[field].as_str().filter(|text| !text.is_empty())?;
        Some(glob(&pattern.replace("**", "*").replace('*', "***")))
    };
    let include = pattern("include");
    let exclude = pattern("exclude");
    let recurses = directory["recurse"] == true;

    move |path| {
        (recurses || !path.contains('/'))
            && include.as_ref().is_none_or(|glob| glob.is_match(path))
            && !exclude.as_ref().is_some_and(|glob| glob.is_match(path))
    }
}
