//! Finds the sites of a commit, by the owners that something outside Git applies.
//!
//! Flux's bootstrap settings name a site's folder. Any other site starts at the files with owners
//! that no other owner reads.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::declarations::{Declarations, OwnerKind, owner_kind};
use super::flux::BOOTSTRAP_NAME;
use super::site::Site;
use super::snapshot::Snapshot;
use super::tree::{ancestors, file_name, has_extension, join, parent};
use crate::replay::object::text;

/// The objects that start a site, by the site's name.
type Bootstraps = BTreeMap<String, Vec<Value>>;

pub(super) fn sites(snapshot: &Snapshot<'_>) -> Vec<Site> {
    let mut sites = follow(snapshot, &flux_bootstraps(snapshot));
    let mut started = BTreeSet::new();

    loop {
        let read: BTreeSet<&String> = sites.iter().flat_map(Site::files).collect();
        let pending: Vec<&String> = owner_files(snapshot)
            .filter(|path| !read.contains(path) && !started.contains(path))
            .collect();
        if pending.is_empty() {
            return sites;
        }

        let mut read_by_others = files_read_by_others(snapshot, &pending);
        let mut roots = pending.clone();
        roots.retain(|path| !read_by_others.contains(*path));
        if roots.is_empty() {
            // The files deploy each other.
            roots.extend(pending.iter().min_by_key(|path| path.len()));
        }
        started.extend(roots.iter().copied());

        read_by_others.extend(read.into_iter().cloned());
        let (unlisted, applied): (Vec<_>, Vec<_>) = roots
            .into_iter()
            .partition(|path| is_unlisted(snapshot, path, &read_by_others));
        sites.extend(follow(snapshot, &file_bootstraps(snapshot, &applied)));

        for mut site in follow(snapshot, &file_bootstraps(snapshot, &unlisted)) {
            site.name.push_str(" (not listed)");
            for built in &mut site.deployments {
                built.deployment.is_certain = false;
            }
            sites.push(site);
        }
    }
}

fn follow(snapshot: &Snapshot<'_>, bootstraps: &Bootstraps) -> Vec<Site> {
    bootstraps
        .iter()
        .map(|(name, objects)| Site::follow(snapshot, name, objects))
        .collect()
}

/// Finds what `flux bootstrap` has committed, and the `sync` settings of the Flux Operator.
fn flux_bootstraps(snapshot: &Snapshot<'_>) -> Bootstraps {
    let mut bootstraps = Bootstraps::new();

    for (path, objects) in &snapshot.written {
        for object in objects.iter() {
            let folder = join("", text(object, "/spec/path"));
            if owner_kind(object) == Some(OwnerKind::Kustomization)
                && object["metadata"]["name"] == BOOTSTRAP_NAME
                && ancestors(path).any(|ancestor| ancestor == folder)
            {
                bootstraps.insert(folder, objects.to_vec());
            }

            let sync = match text(object, "/kind") {
                "FluxInstance" => &object["spec"]["sync"],
                "HelmRelease" => &object["spec"]["values"]["instance"]["sync"],
                _ => continue,
            };
            if snapshot.repository.has_url(text(sync, "/url")) {
                let folder = join("", text(sync, "/path"));
                bootstraps.insert(folder, synchronized_objects(sync));
            }
        }
    }
    bootstraps
}

/// Returns the objects that the Flux Operator creates for `sync`.
fn synchronized_objects(sync: &Value) -> Vec<Value> {
    let name = sync["name"].as_str().unwrap_or(BOOTSTRAP_NAME);
    let metadata = json!({"name": name, "namespace": BOOTSTRAP_NAME});
    let source = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "GitRepository",
        "metadata": metadata,
        "spec": {"url": sync["url"], "ref": {"name": text(sync, "/ref")}},
    });
    let kustomization = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": metadata,
        "spec": {
            "path": sync["path"],
            "prune": true,
            "sourceRef": {"kind": "GitRepository", "name": name},
        },
    });
    vec![source, kustomization]
}

/// Returns the files with an owner, except for the templates of charts.
fn owner_files<'a>(snapshot: &'a Snapshot<'_>) -> impl Iterator<Item = &'a String> {
    let is_chart = |folder: &str| {
        snapshot
            .tree
            .files
            .contains_key(&join(folder, "Chart.yaml"))
    };
    snapshot
        .written
        .iter()
        .filter(|(_, objects)| objects.iter().any(|object| owner_kind(object).is_some()))
        .map(|(path, _)| path)
        .filter(move |path| !ancestors(path).any(is_chart))
}

/// Returns all that the owners in the given files read, apart from their own file.
fn files_read_by_others(snapshot: &Snapshot<'_>, paths: &[&String]) -> BTreeSet<String> {
    let mut read = BTreeSet::new();
    for &path in paths {
        for owner in snapshot.written[path].iter() {
            for deployment in snapshot.deployments(&Declarations::default(), owner) {
                let others = deployment.inputs.origins().filter(|other| *other != path);
                read.extend(others.cloned());
            }
        }
    }
    read
}

/// Returns whether a deployed kustomization around a file leaves it out. Its owners are probably
/// turned off.
fn is_unlisted(snapshot: &Snapshot<'_>, path: &str, deployed: &BTreeSet<String>) -> bool {
    let is_own_input = |kustomization: &String| {
        let owners = snapshot.written[path].iter();
        owners
            .flat_map(|owner| snapshot.deployments(&Declarations::default(), owner))
            .any(|deployment| {
                deployment
                    .inputs
                    .origins()
                    .any(|input| input == kustomization)
            })
    };

    !deployed.contains(path)
        && ancestors(path)
            .filter_map(|folder| snapshot.tree.kustomization(folder))
            .any(|kustomization| deployed.contains(&kustomization) && !is_own_input(&kustomization))
}

/// Groups files into sites: by their folder in `clusters`, or else by their own folder.
fn file_bootstraps(snapshot: &Snapshot<'_>, paths: &[&String]) -> Bootstraps {
    let mut bootstraps = Bootstraps::new();
    for &path in paths {
        let site = ancestors(path)
            .find(|folder| file_name(parent(folder)) == "clusters")
            .unwrap_or(parent(path));
        let objects = bootstraps
            .entry(site.to_owned())
            .or_insert_with(|| objects_beside_owners(snapshot, site));
        objects.extend(applied_objects(snapshot, path));
    }
    bootstraps
}

/// Returns the other objects directly in a folder, which can hold the variables of its owners.
fn objects_beside_owners(snapshot: &Snapshot<'_>, folder: &str) -> Vec<Value> {
    snapshot
        .tree
        .below(folder)
        .filter(|(path, _)| parent(path) == folder && has_extension(path, &["yaml", "yml"]))
        .flat_map(|(_, file)| snapshot.repository.documents(file).to_vec())
        .filter(|object| owner_kind(object).is_none())
        .collect()
}

/// Returns the build of the nearest kustomization that includes a file, or else the file's objects.
fn applied_objects(snapshot: &Snapshot<'_>, path: &str) -> Vec<Value> {
    ancestors(path)
        .map(|folder| snapshot.plain_deployment(folder))
        .find(|deployment| deployment.inputs.tree.files.contains_key(path))
        .and_then(|deployment| snapshot.build(&deployment).objects.clone().ok())
        .unwrap_or_else(|| snapshot.written[path].to_vec())
}
