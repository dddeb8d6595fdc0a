//! The input of the rules that compare a cluster before and after a change.

use super::intent::Intent;
use super::stake::Stake;
use crate::model::cluster::Cluster;

/// A cluster that exists on both sides of a change.
pub(super) struct Edit<'a> {
    pub(super) before: &'a Cluster,
    pub(super) after: &'a Cluster,
    /// The effects that leeward itself intends with the change. They get no warning.
    pub(super) intent: &'a Intent,
    /// The cluster's live Backups, which the warnings name.
    pub(super) stake: Stake<'a>,
}
