//! The input of the rules that compare a cluster before and after a change.

use super::intent::Intent;
use super::stake::Stake;
use crate::model::cluster::Cluster;

/// A cluster that exists on both sides of a change.
pub(super) struct Edit<'a> {
    pub(super) before: &'a Cluster,
    pub(super) after: &'a Cluster,
    pub(super) intent: &'a Intent,
    pub(super) stake: Stake<'a>,
}
