//! Compares what the sites deploy before and after a commit.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;

use super::deployment::Recipe;
use super::expectation::{Change, Detail, Expectation, Place, Unbuilt};
use super::site::{Built, Site};
use crate::replay::object::{ObjectId, entries};

/// The Base64 of `**SOPS**`, which `flux build` prints in place of an encrypted value.
const ENCRYPTED_VALUE: &str = "KipTT1BTKio=";

/// Identifies a deployment across commits.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key<'a> {
    site: String,
    owner: &'a str,
    path: &'a str,
}

/// The deployments of one commit.
struct Side<'a> {
    deployments: BTreeMap<Key<'a>, &'a Built>,
}

impl<'a> Side<'a> {
    fn new(sites: &'a [Site]) -> Self {
        let mut deployments = BTreeMap::new();
        for site in sites {
            for built in &site.deployments {
                let deployment = &built.deployment;
                let key = Key {
                    site: match deployment.cluster.as_str() {
                        "" => site.name.clone(),
                        cluster => cluster.to_owned(),
                    },
                    owner: &deployment.owner,
                    path: &deployment.path,
                };
                deployments.insert(key, built);
            }
        }
        Self { deployments }
    }

    fn has_owner(&self, key: &Key<'_>) -> bool {
        let mut keys = self.deployments.keys();
        keys.any(|other| other.site == key.site && other.owner == key.owner)
    }

    /// Finds an object in any deployment of a site.
    fn find(&self, site: &str, id: &ObjectId) -> Option<&'a Value> {
        self.deployments
            .iter()
            .filter(|(key, built)| key.site == site && built.deployment.is_certain)
            .find_map(|(_, built)| {
                let mut objects = built.build.objects.iter().flatten();
                objects.find(|object| {
                    object["metadata"]["name"] == id.name.as_str()
                        && applied_id(built, object) == *id
                })
            })
    }
}

pub(super) fn compare(
    base_sites: &[Site],
    head_sites: &[Site],
    changed_files: &BTreeSet<String>,
) -> Expectation {
    let base = Side::new(base_sites);
    let head = Side::new(head_sites);
    let mut expectation = Expectation {
        undeployed_files: changed_files.clone(),
        ..Expectation::default()
    };
    for site in base_sites.iter().chain(head_sites) {
        let owners = site.foreign_owners.iter().cloned();
        expectation.foreign_owners.extend(owners);
    }

    let keys = base.deployments.keys().chain(head.deployments.keys());
    for key in keys.collect::<BTreeSet<_>>() {
        let pair = Pair {
            before: base.deployments.get(key).copied(),
            after: head.deployments.get(key).copied(),
        };
        let place = pair.place(&key.site, changed_files);

        expectation.foreign_owners.remove(key.owner);
        expectation.deployed_paths.insert(key.path.to_owned());
        if pair.is_certain() {
            let undeployed = &mut expectation.undeployed_files;
            undeployed.retain(|path| !place.changed_files.contains(path));
        }
        if pair.is_unchanged() {
            continue;
        }

        for built in pair.sides() {
            match built.deployment.recipe {
                Recipe::Flux { .. } => expectation.flux_seconds += built.build.cpu_seconds,
                _ => expectation.kustomize_seconds += built.build.cpu_seconds,
            }
        }

        match pair.changes(&place) {
            Ok(changes) => {
                let keeps_objects = pair.before.is_some_and(|built| {
                    !built.deployment.deletes_with_owner && !head.has_owner(key)
                });
                for mut change in changes {
                    account_for_move(&mut change, &base, &head);
                    change.is_required &= !keeps_objects;
                    expectation.changes.push(change);
                }
            }
            Err(reason) => expectation.unbuilt.push(Unbuilt { place, reason }),
        }
    }

    expectation
}

/// An object that one owner gains or loses is not created or deleted if another owner has it.
fn account_for_move(change: &mut Change, base: &Side<'_>, head: &Side<'_>) {
    let site = &change.place.site;
    let (own, other) = match (&change.before, &change.after) {
        (Some(before), None) => (before, head.find(site, &change.id)),
        (None, Some(after)) => (after, base.find(site, &change.id)),
        _ => return,
    };

    if let Some(other) = other {
        change.is_required &= own != other;
        change.detail = Detail::Object;
    }
}

/// One deployment before and after a commit. It exists on at least one side.
pub(super) struct Pair<'a> {
    pub(super) before: Option<&'a Built>,
    pub(super) after: Option<&'a Built>,
}

impl<'a> Pair<'a> {
    fn sides(&self) -> impl Iterator<Item = &'a Built> {
        self.before.into_iter().chain(self.after)
    }

    fn latest(&self) -> &'a Built {
        self.sides().last().unwrap()
    }

    fn is_certain(&self) -> bool {
        self.sides().all(|built| built.deployment.is_certain)
    }

    fn is_unchanged(&self) -> bool {
        self.before.zip(self.after).is_some_and(|(before, after)| {
            Rc::ptr_eq(&before.build, &after.build)
                && before.deployment.default_namespace == after.deployment.default_namespace
        })
    }

    pub(super) fn place(&self, site: &str, changed_files: &BTreeSet<String>) -> Place {
        let inputs: BTreeSet<&String> = self
            .sides()
            .flat_map(|built| built.deployment.inputs.origins())
            .filter(|path| changed_files.contains(*path))
            .collect();

        let deployment = &self.latest().deployment;
        Place {
            site: site.to_owned(),
            owner: deployment.owner.clone(),
            path: deployment.path.clone(),
            changed_files: inputs.into_iter().cloned().collect(),
        }
    }

    /// Fails if one side cannot be built.
    pub(super) fn changes(&self, place: &Place) -> Result<Vec<Change>, String> {
        let before = objects_by_id(self.before)?;
        let after = objects_by_id(self.after)?;
        let detail = match self.latest().deployment.recipe {
            Recipe::Values => Detail::Values,
            Recipe::Generated(_) => Detail::Object,
            _ => Detail::Fields,
        };

        let mut changes = Vec::new();
        for id in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let before = before.get(id).copied();
            let after = after.get(id).copied();
            let is_encrypted = after.is_some_and(is_encrypted);
            if before != after || is_encrypted {
                changes.push(Change {
                    place: place.clone(),
                    id: id.clone(),
                    before: before.cloned(),
                    after: after.cloned(),
                    detail: if is_encrypted { Detail::Object } else { detail },
                    is_required: self.is_certain() && before != after,
                });
            }
        }
        Ok(changes)
    }
}

fn objects_by_id(side: Option<&Built>) -> Result<BTreeMap<ObjectId, &Value>, String> {
    let Some(built) = side else {
        return Ok(BTreeMap::new());
    };
    let objects = built.build.objects.as_ref()?;
    Ok(objects
        .iter()
        .map(|object| (applied_id(built, object), object))
        .collect())
}

/// Returns the id that an object has in the cluster.
fn applied_id(built: &Built, object: &Value) -> ObjectId {
    let mut id = ObjectId::of(object);
    if id.is_cluster_scoped() {
        id.namespace.clear();
    } else if id.namespace.is_empty() {
        id.namespace.clone_from(&built.deployment.default_namespace);
    }
    id
}

fn is_encrypted(object: &Value) -> bool {
    entries(object, "/data").any(|(_, value)| value == ENCRYPTED_VALUE)
        || entries(object, "/stringData").any(|(_, value)| value == "**SOPS**")
}
