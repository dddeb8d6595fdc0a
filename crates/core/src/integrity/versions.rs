//! Decides from a cluster's two versions whether a restore replays binlogs at all.

use super::{Continuity, Recoverer, ReplayObstacle, Unchecked};
use crate::model::live::ErrorReason;
use crate::model::observed::PodState;
use crate::model::server::split_image;
use crate::model::version::{NEWEST_KNOWN, Version, VersionRules, VersionSource};

/// Matches the operator's pods, whether they come from its manifests or from its Helm chart.
pub const OPERATOR_SELECTOR: &str = "app.kubernetes.io/component=operator,app.kubernetes.io/name in (percona-xtradb-cluster-operator,pxc-operator)";

/// The versions that decide what a restore does.
///
/// Unlike in [`VersionRules`], the operator is never assumed to match `crVersion`: an upgrade of
/// the operator leaves `crVersion` as it was.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RestoreVersions {
    pub operator: Option<Version>,
    pub cr_version: Option<Version>,
}

impl RestoreVersions {
    /// Parses both versions. An empty or invalid version counts as unknown. That is safe, because
    /// no check claims more for an unknown version than for a known one.
    pub fn parse(operator: Option<&str>, cr_version: &str) -> Self {
        Self {
            operator: operator.and_then(|text| Version::parse(text).ok()),
            cr_version: Version::parse(cr_version).ok(),
        }
    }

    pub fn from_rules(rules: VersionRules) -> Self {
        Self {
            operator: (rules.operator_source == VersionSource::Given).then_some(rules.operator),
            cr_version: (rules.cr_version_source == VersionSource::Given)
                .then_some(rules.cr_version),
        }
    }

    /// Prefers the version of the running operator, because a configured one can be outdated.
    #[must_use]
    pub fn with_operator_pods(self, pods: &[PodState]) -> Self {
        Self {
            operator: operator_image_version(pods).or(self.operator),
            ..self
        }
    }

    /// Returns whether the operator is newer than the newest one that leeward knows. It is at least as
    /// new as `crVersion`.
    pub(crate) fn is_newer_than_known(self) -> bool {
        self.operator.or(self.cr_version).is_some_and(|version| {
            (version.major, version.minor) > (NEWEST_KNOWN.major, NEWEST_KNOWN.minor)
        })
    }

    pub fn recoverer(self) -> Recoverer {
        self.cr_version
            .map_or(Recoverer::Unknown, Recoverer::of_version)
    }

    /// Returns whether the operator's version decides if binlogs are replayed.
    ///
    /// Operator 1.20 starts the replay from the state `Preparing Cluster`, which a restore enters
    /// only from `crVersion` 1.18 on.
    pub fn depends_on_operator(self) -> bool {
        self.cr_version.is_some_and(|version| version.minor <= 17)
    }

    /// Returns the result that applies to all binlogs if a restore skips the replay, or may skip
    /// it. Returns `None` if the versions do not restrict the replay.
    pub fn replay_restriction(self) -> Option<Continuity> {
        if !self.depends_on_operator() {
            return None;
        }

        let cause = ReplayObstacle::ReplaySkipped;
        if let Some(operator) = self.operator {
            return (operator.minor >= 20).then(|| Continuity::unusable(cause));
        }

        let message = format!(
            "the operator's version is not known, and {cause}, or set the cluster's `operatorVersion` in leeward.yaml"
        );
        Some(Continuity::NotChecked(Unchecked::new(
            ErrorReason::Undecided,
            message,
        )))
    }
}

/// Returns the version in the image tag of the operator's pods, if they all have the same.
pub fn operator_image_version(pods: &[PodState]) -> Option<Version> {
    let containers = pods.iter().flat_map(|pod| &pod.containers);
    let mut versions = containers.filter_map(|container| parse_operator_image(&container.image));
    let first = versions.next()?;
    versions.all(|other| other == first).then_some(first)
}

/// Returns the version in the tag of an image, if that is the operator's.
pub(crate) fn parse_operator_image(image: &str) -> Option<Version> {
    let (name, tag) = split_image(image)?;
    let version = Version::parse(tag).ok()?;
    name.ends_with("percona-xtradb-cluster-operator")
        .then_some(version)
}
