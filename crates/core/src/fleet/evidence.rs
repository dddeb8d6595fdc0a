//! Works out which of two clusters in Git a live object is, when both have its namespace and name.
//!
//! Backup locations decide first: a bucket that only one of them has identifies it. If they do not,
//! the owner decides: the Flux Kustomization or Argo CD Application that applied the object.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::ServerFacts;
use crate::discovery::{Controller, Owner, Root};
use crate::model::backup::{BackupSpec, Storage};
use crate::model::cluster::Cluster;
use crate::model::live::ReadResult;
use crate::model::object::Object;
use crate::preview::is_different_owner;

/// The properties in Git that can distinguish two clusters with the same name.
#[derive(Debug, Default)]
pub(super) struct ClusterFingerprint {
    pub(super) locations: BTreeSet<String>,
    pub(super) owners: Vec<Owner>,
}

impl ClusterFingerprint {
    pub(super) fn new(root: &Root, cluster: &Cluster) -> Self {
        Self {
            locations: locations(&cluster.backup),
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
    locations: BTreeSet<String>,
}

impl<'a> IdentityEvidence<'a> {
    pub(super) fn new(facts: ServerFacts<'a>) -> Self {
        let locations = facts
            .cluster
            .backup()
            .as_ref()
            .map(locations)
            .unwrap_or_default();
        Self { facts, locations }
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

    /// Returns whether the live object has a location that `cluster` has and `other` lacks.
    fn has_distinctive_location(
        &self,
        cluster: &ClusterFingerprint,
        other: &ClusterFingerprint,
    ) -> bool {
        cluster
            .locations
            .difference(&other.locations)
            .any(|location| self.locations.contains(location))
    }

    fn ownership(&self, cluster: &ClusterFingerprint) -> Ownership {
        cluster
            .owners
            .iter()
            .map(|owner| self.ownership_by(owner))
            .max()
            .unwrap_or(Ownership::Unknown)
    }

    fn ownership_by(&self, owner: &Owner) -> Ownership {
        let id = Object::new(owner.manifest.clone()).id;
        let live_owner = self.facts.controllers.get(&id).and_then(ReadResult::found);

        // Different API servers often use one name for their owners. So a matching name only counts
        // if the live owner was found too, and deploys what Git says.
        match (self.tracked_by(owner.controller), live_owner) {
            (_, Some(live)) if is_different_owner(&owner.manifest, live) => Ownership::Refuted,
            (Some(name), _) if name != id.name => Ownership::Refuted,
            (Some(_), Some(_)) => Ownership::Confirmed,
            _ => Ownership::Unknown,
        }
    }

    /// Returns the name of the Kustomization or Application that the controller recorded in the
    /// live object.
    fn tracked_by(&self, controller: Controller) -> Option<&str> {
        let metadata = &self.facts.cluster.value["metadata"];
        match controller {
            Controller::Flux => metadata["labels"]["kustomize.toolkit.fluxcd.io/name"].as_str(),
            Controller::ArgoCd => {
                // The format is `[NAMESPACE_]APPLICATION:GROUP/KIND:NAMESPACE/NAME`.
                let tracking_id =
                    metadata["annotations"]["argocd.argoproj.io/tracking-id"].as_str()?;
                tracking_id.split(':').next()?.rsplit('_').next()
            }
        }
    }
}

/// Returns `ENDPOINT/BUCKET/PREFIX` of each storage, except those with an unresolved Flux variable.
fn locations(backup: &BackupSpec) -> BTreeSet<String> {
    backup
        .storages
        .values()
        .filter_map(Storage::resolved_location)
        .collect()
}
