//! Warns about changes to the Flux Kustomization or Argo CD Application that owns a root, a
//! deployed folder.
//!
//! Deleting an owner can delete everything it applied. An edit can change how the root is applied
//! in a way that the root's own objects do not show.
//!
//! An owner counts as deleted if a change takes it out of its site, and as new if a change puts it
//! in.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::OwnerPair;
use crate::discovery::build_settings::{FLUX_BUILD_FIELDS, is_evaluated_argo_option};
use crate::discovery::{Owner, Root, SiteOwner};
use crate::model::finding::{Finding, ids};
use crate::model::flux::FluxObject;
use crate::model::json_fields::strings;
use crate::model::path::RepoPath;

/// The fields of an owner that decide when it applies its objects, but not what it applies.
const TIMING_FIELDS: [&str; 7] = [
    "dependsOn",
    "healthCheckExprs",
    "healthChecks",
    "interval",
    "retryInterval",
    "timeout",
    "wait",
];

type RootsByPath = BTreeMap<RepoPath, Root>;

/// Reports the owners of the root at `path` that move, leave, or change in a way that no build
/// shows. `new_root` returns the root that an owner deploys instead.
pub fn check_owner_pairs(
    path: &RepoPath,
    pairs: &[OwnerPair<'_>],
    mut new_root: impl FnMut(&Owner) -> Option<RepoPath>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for pair in pairs {
        let Some(SiteOwner { owner: old, .. }) = pair.before else {
            continue;
        };
        // Skip the pair if Git fully resolves a generated owner on only one side of the change. Git
        // then does not show whether the owner keeps its name.
        let is_unsettled =
            |entry: Option<&SiteOwner>| entry.is_some_and(|entry| entry.doubt.is_some());
        if pair.after.is_some() && is_unsettled(pair.before) != is_unsettled(pair.after) {
            continue;
        }

        let finding = match pair.after.filter(|new| new.owner.is_same(old)) {
            Some(new) => changed_spec_warning(path, old, &new.owner),
            None => Some(match new_root(old) {
                Some(new_path) => moved_owner_note(path, old, &new_path),
                None => removed_owner_warning(path, old),
            }),
        };
        findings.extend(finding.filter(|finding| !findings.contains(finding)));
    }

    findings.extend(shared_root_note(path, pairs));
    findings
}

/// Returns the root that `owner` deploys in the head but not in the base.
///
/// If a root already had an owner of the same name in the base, the two are different objects on
/// different sites.
pub fn find_new_root(owner: &Owner, base: &RootsByPath, head: &RootsByPath) -> Option<RepoPath> {
    let gains_owner = |root: &&Root| {
        let in_base = base.get(&root.path);
        is_owned_by(root, owner) && !in_base.is_some_and(|old| is_owned_by(old, owner))
    };
    head.values()
        .find(gains_owner)
        .map(|root| root.path.clone())
}

fn shared_root_note(path: &RepoPath, pairs: &[OwnerPair<'_>]) -> Option<Finding> {
    let owners: Vec<&SiteOwner> = pairs.iter().filter_map(|pair| pair.after).collect();
    let describe = |entry: &&SiteOwner| {
        let name = &entry.owner.display_name;
        let namesakes = owners
            .iter()
            .filter(|other| other.owner.is_same(&entry.owner));
        if namesakes.count() > 1 {
            format!("`{name}` {}", entry.site)
        } else {
            format!("`{name}`")
        }
    };

    let names: Vec<String> = owners.iter().map(describe).collect();
    let message = format!(
        "several objects apply `{path}`, and it is previewed for each: {}",
        names.join(", ")
    );
    (names.len() > 1).then(|| Finding::note(ids::ROOT_SHARED, message))
}

fn is_owned_by(root: &Root, owner: &Owner) -> bool {
    root.owners().any(|other| other.is_same(owner))
}

fn moved_owner_note(path: &RepoPath, owner: &Owner, new_path: &RepoPath) -> Finding {
    let message = format!(
        "`{}` will apply `{new_path}` instead of `{path}`: objects that only `{path}` has are removed",
        owner.display_name
    );
    Finding::note(ids::OWNER_MOVES, message)
}

fn removed_owner_warning(path: &RepoPath, owner: &Owner) -> Finding {
    let message = format!(
        "`{}` no longer applies `{path}`: {}",
        owner.display_name,
        describe_deletion(&owner.manifest)
    );
    Finding::warn(ids::OWNER_LEAVES, message)
}

/// Returns whether deleting `manifest`, a Kustomization, Application or `ApplicationSet`, also
/// deletes the objects that it has applied.
pub(in crate::preview) fn deletes_its_objects(manifest: &Value) -> bool {
    let has_finalizer = |metadata: &Value| {
        strings(&metadata["finalizers"]).any(|name| name.contains("resources-finalizer"))
    };
    let spec = &manifest["spec"];
    match manifest["kind"].as_str() {
        Some("Kustomization") => FluxObject(manifest).prunes(),
        Some("Application") => has_finalizer(&manifest["metadata"]),
        Some("ApplicationSet") => {
            spec["syncPolicy"]["preserveResourcesOnDeletion"] != true
                || has_finalizer(&spec["template"]["metadata"])
        }
        _ => false,
    }
}

/// Says what happens to the objects of an owner or an `ApplicationSet` that is deleted.
pub(super) fn describe_deletion(manifest: &Value) -> &'static str {
    if !deletes_its_objects(manifest) {
        return "once it is deleted, the objects it applied stay in the cluster, but nothing manages them";
    }
    match manifest["kind"].as_str() {
        Some("Kustomization") => {
            "once it is deleted, Flux deletes everything it applied (`spec.prune: true`)"
        }
        Some("ApplicationSet") => {
            "once it is deleted, Argo CD deletes its Applications and everything they applied"
        }
        _ => "once it is deleted, Argo CD deletes everything it applied (because of its finalizer)",
    }
}

fn changed_spec_warning(path: &RepoPath, before: &Owner, after: &Owner) -> Option<Finding> {
    let old = unbuilt_fields(before);
    let new = unbuilt_fields(after);
    let changed_fields: BTreeSet<&String> = old
        .keys()
        .chain(new.keys())
        .filter(|name| old.get(*name) != new.get(*name))
        .collect();
    let names: Vec<String> = changed_fields
        .into_iter()
        .map(|name| format!("`spec.{name}`"))
        .collect();
    let message = format!(
        "the change also edits {} of `{}`, which applies `{path}`: the preview uses the current settings",
        names.join(", "),
        after.display_name
    );

    (!names.is_empty()).then(|| Finding::warn(ids::OWNER_CHANGES, message))
}

/// Returns the fields of `spec` whose effect the objects of a preview do not show.
fn unbuilt_fields(owner: &Owner) -> Map<String, Value> {
    let mut spec = owner.manifest["spec"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    for name in FLUX_BUILD_FIELDS
        .into_iter()
        .chain(["postBuild", "commonMetadata"])
        .chain(TIMING_FIELDS)
    {
        spec.remove(name);
    }

    for (name, value) in &mut spec {
        let sources = match (name.as_str(), value) {
            ("sources", Value::Array(sources)) => sources.as_mut_slice(),
            ("source", source) => std::slice::from_mut(source),
            _ => continue,
        };
        for source in sources.iter_mut().filter_map(Value::as_object_mut) {
            let options = source.remove("kustomize").unwrap_or_default();
            let unevaluated = (options.as_object().into_iter().flatten())
                .filter(|(option, value)| !is_evaluated_argo_option(option, value));
            source.extend(unevaluated.map(|(option, value)| (option.clone(), value.clone())));
        }
    }
    spec
}

#[cfg(test)]
mod tests {
    use std::slice::from_ref;

    use leeward_kustomize::restrict::Restrictor;
    use serde_json::json;

    use super::*;
    use crate::discovery::{Controller, Site};
    use crate::preview::changed_roots::pair_owners;

    /// Returns a root with owners of these names and manifests.
    fn root(owners: &[(&str, Value)]) -> Root {
        let path = RepoPath::parse("a").unwrap();
        let owner = |(name, manifest): &(&str, Value)| Owner {
            controller: Controller::Flux,
            display_name: (*name).to_owned(),
            file: path.clone(),
            manifest: manifest.clone(),
            namespace: None,
            substitution: None,
            transforms: Vec::new(),
            suspension_reason: None,
        };

        let mut owners = owners.iter().map(owner);
        Root {
            path: path.clone(),
            owner: owners.next(),
            other_owners: owners.collect(),
            restrictor: Restrictor::None,
            ..Root::default()
        }
    }

    /// Compares the owners of the root at `path`, which are all on one site.
    fn compare_owners(
        path: &RepoPath,
        base: &BTreeMap<RepoPath, Root>,
        head: &BTreeMap<RepoPath, Root>,
    ) -> Vec<Finding> {
        let on_site = |owner: &Owner| SiteOwner {
            site: Site::default(),
            owner: owner.clone(),
            doubt: None,
        };
        let [old, new] = [base, head].map(|roots| {
            let owners = roots.get(path).into_iter().flat_map(Root::owners);
            owners.map(on_site).collect::<Vec<_>>()
        });

        let pairs = pair_owners(&Vec::from_iter(&old), &Vec::from_iter(&new));
        check_owner_pairs(path, &pairs, |owner| find_new_root(owner, base, head))
    }

    #[test]
    fn reports_removed_moved_edited_and_multiple_owners() {
        let path = RepoPath::parse("a").unwrap();
        let compare = |before: &Root, after: &Root| -> Vec<(&str, String)> {
            let roots = |root: &Root| BTreeMap::from([(root.path.clone(), root.clone())]);
            compare_owners(&path, &roots(before), &roots(after))
                .into_iter()
                .map(|finding| (finding.id, finding.message))
                .collect()
        };

        let pruning = (
            "K ns/a",
            json!({"kind": "Kustomization", "spec": {"prune": true}}),
        );
        let edited = (
            "K ns/a",
            json!({"spec": {"prune": true, "targetNamespace": "other", "force": true}}),
        );
        assert_eq!(
            compare(&root(from_ref(&pruning)), &root(from_ref(&pruning))),
            []
        );

        let gone = "`K ns/a` no longer applies `a`: once it is deleted, Flux deletes everything it applied (`spec.prune: true`)";
        assert_eq!(
            compare(&root(from_ref(&pruning)), &root(&[])),
            [("owner-leaves", gone.to_owned())]
        );

        let mut other = root(from_ref(&pruning));
        other.path = RepoPath::parse("b").unwrap();
        let moved_owner_warning =
            "`K ns/a` will apply `b` instead of `a`: objects that only `a` has are removed";
        assert_eq!(
            compare(&root(from_ref(&pruning)), &other),
            [("owner-moves", moved_owner_warning.to_owned())]
        );

        let edits = "the change also edits `spec.force` of `K ns/a`, which applies `a`: the preview uses the current settings";
        assert_eq!(
            compare(&root(from_ref(&pruning)), &root(&[edited])),
            [("owner-changes", edits.to_owned())]
        );

        let shared = "several objects apply `a`, and it is previewed for each: `K ns/a`, `K ns/b`";
        let both = root(&[pruning.clone(), ("K ns/b", json!({}))]);
        assert_eq!(
            compare(&root(&[pruning]), &both),
            [("root-shared", shared.to_owned())]
        );
    }

    #[test]
    fn an_owner_of_the_same_name_on_another_cluster_takes_nothing_over() {
        let path = RepoPath::parse("a").unwrap();
        let apps = (
            "K ns/apps",
            json!({"kind": "Kustomization", "spec": {"prune": true}}),
        );
        let first = root(from_ref(&apps));
        let mut second = root(from_ref(&apps));
        second.path = RepoPath::parse("b").unwrap();
        let roots = |roots: &[&Root]| {
            roots
                .iter()
                .map(|root| (root.path.clone(), (*root).clone()))
                .collect::<RootsByPath>()
        };

        let ids = |old: &[&Root], new: &[&Root]| -> Vec<&str> {
            compare_owners(&path, &roots(old), &roots(new))
                .iter()
                .map(|finding| finding.id)
                .collect()
        };

        assert_eq!(ids(&[&first, &second], &[&second]), ["owner-leaves"]);
        assert_eq!(ids(&[&first], &[&second]), ["owner-moves"]);
    }
}
