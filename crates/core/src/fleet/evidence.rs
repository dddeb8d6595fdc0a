//! Works out which of two clusters in Git a live object is, when both have its namespace and name.
//!
//! Backup locations decide first: a bucket that only one of them has identifies it. If they do not,
//! the owner decides: the Flux Kustomization or Argo CD Application that applied the object. For a
//! cluster from a Helm chart, that is its `HelmRelease` or Application, and then the owner of that.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use serde_json::Value;

use super::ServerFacts;
use crate::discovery::live_owner::LiveSync;
use crate::discovery::{Controller, Owner, Root, deploys_remotely};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::deployer::{self, Deployer};
use crate::model::live::ReadResult;
use crate::model::location_template::fill_from_live;
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::preview::is_different_owner;

/// The properties in Git that can distinguish two clusters with the same name.
#[derive(Debug, Default)]
pub(super) struct ClusterFingerprint {
    root: Option<RepoPath>,
    pub(super) locations: BTreeSet<String>,
    /// The backup settings, if one of their locations is encrypted or has a variable or a
    /// placeholder. Only a live object can show such a location.
    unresolved_spec: Option<BackupSpec>,
    pub(super) owners: Vec<Owner>,
    /// The `HelmRelease` or Application that installs the cluster.
    pub(super) installer: Option<Object>,
}

impl ClusterFingerprint {
    pub(super) fn new(root: &Root, cluster: &Cluster) -> Self {
        let installer = cluster.backup_source.installer_manifest();
        let mut storages = cluster.backup.storages.values();
        let is_unresolved =
            storages.any(|storage| storage.location() != storage.resolved_location());
        Self {
            installer: installer.map(|(id, manifest)| Object {
                id,
                value: manifest.clone(),
            }),
            root: Some(root.path.clone()),
            locations: locations(&cluster.backup),
            unresolved_spec: is_unresolved.then(|| cluster.backup.clone()),
            owners: root.owners().cloned().collect(),
        }
    }
}

/// Whether an owner from Git applies the live cluster. A greater value is a better match.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Ownership {
    Refuted,
    Unknown,
    Confirmed,
}

/// Which of two clusters in Git the live object resembles more.
pub(super) enum BetterMatch {
    First,
    Second,
    Tie,
}

/// The properties of the live object, to compare with a [`ClusterFingerprint`].
pub(super) struct IdentityEvidence<'a> {
    facts: ServerFacts<'a>,
    spec: Option<BackupSpec>,
    locations: BTreeSet<String>,
}

impl<'a> IdentityEvidence<'a> {
    pub(super) fn new(facts: ServerFacts<'a>) -> Self {
        let spec = facts.cluster.backup().ok();
        let locations = spec.as_ref().map_or_default(locations);
        Self {
            facts,
            spec,
            locations,
        }
    }

    /// Compares the live object with two clusters: by backup locations, then by owners.
    pub(super) fn compare(
        &self,
        first: &ClusterFingerprint,
        second: &ClusterFingerprint,
    ) -> BetterMatch {
        let points_to_first = self.has_distinctive_location(first, second);
        let points_to_second = self.has_distinctive_location(second, first);
        match (points_to_first, points_to_second) {
            (true, false) => BetterMatch::First,
            (false, true) => BetterMatch::Second,
            _ => match self.ownership(first).cmp(&self.ownership(second)) {
                Ordering::Greater => BetterMatch::First,
                Ordering::Less => BetterMatch::Second,
                Ordering::Equal => BetterMatch::Tie,
            },
        }
    }

    pub(super) fn has_all_locations(&self, cluster: &ClusterFingerprint) -> bool {
        cluster.locations.is_subset(&self.locations)
    }

    pub(super) fn is_applied_from(&self, cluster: &ClusterFingerprint) -> bool {
        self.ownership(cluster) == Ownership::Confirmed
    }

    /// Returns whether the live object has a location that `cluster` has and `other` cannot have,
    /// whatever the values of its variables.
    fn has_distinctive_location(
        &self,
        cluster: &ClusterFingerprint,
        other: &ClusterFingerprint,
    ) -> bool {
        let possible = match (&other.unresolved_spec, &self.spec) {
            (Some(template), Some(live)) => locations(&fill_from_live(template, live)),
            _ => BTreeSet::new(),
        };
        cluster
            .locations
            .difference(&other.locations)
            .any(|location| self.locations.contains(location) && !possible.contains(location))
    }

    fn ownership(&self, cluster: &ClusterFingerprint) -> Ownership {
        let live_cluster = &self.facts.cluster.value;
        let Some(installer) = &cluster.installer else {
            if cluster.owners.is_empty() && self.live_owner_applies(cluster) {
                return Ownership::Confirmed;
            }
            return self.ownership_of(live_cluster, &cluster.owners);
        };

        if names_other_installer(live_cluster, &installer.id) {
            return Ownership::Refuted;
        }

        // The owner of the root applies the installer, and Helm creates the cluster. So look for
        // the owner's tracking labels on the installer, not on the cluster.
        match self.find_live(&installer.id) {
            Some(live) if !is_different_owner(&installer.value, live) => {
                match self.ownership_of(live, &cluster.owners) {
                    // The live cluster does not name this installer. So the installer may exist
                    // here, and yet create a different cluster with the same name.
                    Ownership::Confirmed
                        if tracked_installer(live_cluster, &installer.id).is_none() =>
                    {
                        Ownership::Unknown
                    }
                    ownership => ownership,
                }
            }
            // The live object differs from the installer in Git, which rules out this cluster. The
            // exception is an installer that deploys remotely: it runs on another site, so the
            // object here may only share its name.
            Some(_) if !deploys_remotely(&installer.value) => Ownership::Refuted,
            Some(_) | None => Ownership::Unknown,
        }
    }

    /// Returns whether the owner that the live cluster names has the root of `cluster` as its path.
    fn live_owner_applies(&self, cluster: &ClusterFingerprint) -> bool {
        let id = Deployer::from_object(&self.facts.cluster.value).controller_id();
        let Some(owner) = id.and_then(|id| self.find_live(&id)) else {
            return false;
        };
        LiveSync::from_owner(owner)
            .iter()
            .flat_map(LiveSync::folder)
            .any(|folder| Some(folder) == cluster.root)
    }

    /// Returns whether one of `owners` applies the live `object`.
    fn ownership_of(&self, object: &Value, owners: &[Owner]) -> Ownership {
        let by_owner = owners.iter().map(|owner| self.ownership_by(object, owner));
        by_owner.max().unwrap_or(Ownership::Unknown)
    }

    fn ownership_by(&self, object: &Value, owner: &Owner) -> Ownership {
        let id = Object::new(owner.manifest.clone()).id;

        // Different API servers often use one name for their owners. So a matching name only counts
        // if the live owner was found too, and deploys what Git says.
        match (tracked_by(object, owner.controller), self.find_live(&id)) {
            (_, Some(live)) if is_different_owner(&owner.manifest, live) => Ownership::Refuted,
            (Some(name), _) if name != id.name => Ownership::Refuted,
            (Some(_), Some(_)) => Ownership::Confirmed,
            _ => Ownership::Unknown,
        }
    }

    fn find_live(&self, id: &ObjectId) -> Option<&Value> {
        self.facts.controllers.get(id).and_then(ReadResult::found)
    }
}

/// Returns the name of the Kustomization or Application that the controller recorded in a live
/// object.
fn tracked_by(object: &Value, controller: Controller) -> Option<String> {
    let reference = match controller {
        Controller::Flux => deployer::flux_kustomization(object),
        Controller::ArgoCd => deployer::application(object),
    };
    Some(reference?.name)
}

/// Returns the name of the installer that a live cluster records, if it is of the kind of `id`.
fn tracked_installer(cluster: &Value, id: &ObjectId) -> Option<String> {
    if id.kind == "Application" {
        tracked_by(cluster, Controller::ArgoCd)
    } else {
        Some(deployer::flux_helm_release(cluster)?.name)
    }
}

fn names_other_installer(cluster: &Value, id: &ObjectId) -> bool {
    let namespace = deployer::flux_helm_release(cluster).and_then(|release| release.namespace);
    let has_other_namespace = namespace.is_some() && namespace != id.namespace;

    has_other_namespace || tracked_installer(cluster, id).is_some_and(|name| name != id.name)
}

/// Returns `ENDPOINT/BUCKET/PREFIX` of each storage, except those with an unresolved Flux variable.
fn locations(backup: &BackupSpec) -> BTreeSet<String> {
    backup
        .storages
        .values()
        .filter_map(Storage::resolved_location)
        .collect()
}
