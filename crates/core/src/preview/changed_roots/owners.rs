//! Warns about changes to the Flux Kustomization or Argo CD Application that owns a root, a
//! deployed folder.
//!
//! Deleting an owner can delete everything it applied, and editing it changes how the root is
//! applied. Neither effect shows in the root's own objects.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::discovery::{Controller, Owner, Root};
use crate::model::finding::{Finding, ids};
use crate::model::flux::FluxObject;
use crate::model::json_fields::strings;
use crate::model::path::RepoPath;

type RootsByPath = BTreeMap<RepoPath, Root>;

/// Compares the owners of the root at `path` in the base and head revisions.
pub fn compare_owners(path: &RepoPath, base: &RootsByPath, head: &RootsByPath) -> Vec<Finding> {
    let base_owners: Vec<&Owner> = base.get(path).into_iter().flat_map(Root::owners).collect();
    let head_owners: Vec<&Owner> = head.get(path).into_iter().flat_map(Root::owners).collect();
    // An owner has moved to another root only if that root gains it. If that root already had an
    // owner of the same name in the base, the two are different objects on different clusters.
    let gains_owner = |root: &Root, owner: &Owner| {
        let had_owner = base
            .get(&root.path)
            .is_some_and(|in_base| is_owned_by(in_base, owner));
        is_owned_by(root, owner) && !had_owner
    };

    let mut findings = Vec::new();
    for owner in &base_owners {
        if let Some(new_version) = head_owners.iter().find(|other| other.is_same(owner)) {
            findings.extend(changed_spec_warning(path, owner, new_version));
        } else if let Some(new_root) = head.values().find(|root| gains_owner(root, owner)) {
            findings.push(moved_owner_warning(path, owner, &new_root.path));
        } else {
            findings.push(removed_owner_warning(path, owner));
        }
    }

    if head_owners.len() > 1 {
        let names: Vec<String> = head_owners
            .iter()
            .map(|owner| format!("`{}`", owner.display_name))
            .collect();
        let message = format!(
            "several objects apply `{path}`, and it is previewed for each: {}",
            names.join(", ")
        );
        findings.push(Finding::note(ids::ROOT_SHARED, message));
    }

    findings
}

fn is_owned_by(root: &Root, owner: &Owner) -> bool {
    root.owners().any(|other| other.is_same(owner))
}

fn moved_owner_warning(path: &RepoPath, owner: &Owner, new_path: &RepoPath) -> Finding {
    let message = format!(
        "`{}` will apply `{new_path}` instead of `{path}`: objects that only `{path}` has are removed",
        owner.display_name
    );
    Finding::warn(ids::OWNER_MOVES, message)
}

fn removed_owner_warning(path: &RepoPath, owner: &Owner) -> Finding {
    // With this finalizer, deleting an Application deletes its objects.
    let has_resources_finalizer = strings(&owner.manifest["metadata"]["finalizers"])
        .any(|finalizer| finalizer.contains("resources-finalizer"));
    let consequence = match owner.controller {
        Controller::Flux if FluxObject(&owner.manifest).prunes() => {
            "once it is deleted, Flux deletes everything it applied (`spec.prune: true`)"
        }
        Controller::ArgoCd if has_resources_finalizer => {
            "once it is deleted, Argo CD deletes everything it applied (because of its finalizer)"
        }
        _ => {
            "once it is deleted, the objects it applied stay in the cluster, but nothing manages them"
        }
    };

    let message = format!(
        "`{}` no longer applies `{path}`: {consequence}; the objects below do not show that",
        owner.display_name
    );
    Finding::warn(ids::OWNER_LEAVES, message)
}

fn changed_spec_warning(path: &RepoPath, before: &Owner, after: &Owner) -> Option<Finding> {
    let fields = |owner: &Owner| {
        owner
            .manifest
            .get("spec")
            .and_then(Value::as_object)
            .cloned()
            .unwrap_or_default()
    };

    let old = fields(before);
    let new = fields(after);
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kustomize::restrict::Restrictor;
    use serde_json::json;
    use std::slice::from_ref;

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

        let pruning = ("K ns/a", json!({"spec": {"prune": true}}));
        let edited = (
            "K ns/a",
            json!({"spec": {"prune": true, "targetNamespace": "other"}}),
        );
        assert_eq!(
            compare(&root(from_ref(&pruning)), &root(from_ref(&pruning))),
            []
        );

        let gone = "`K ns/a` no longer applies `a`: once it is deleted, Flux deletes everything it applied (`spec.prune: true`); the objects below do not show that";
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

        let edits = "the change also edits `spec.targetNamespace` of `K ns/a`, which applies `a`: the preview uses the current settings";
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
        let apps = ("K ns/apps", json!({"spec": {"prune": true}}));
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
