//! The facts about a Git tree that are needed to read its Helm releases.

use std::collections::BTreeMap;

use crate::discovery::graph::IncludeGraph;
use crate::discovery::owners::Owners;
use crate::discovery::scan::TreeScan;
use crate::model::config::HelmValuesEntry;
use crate::model::path::RepoPath;

/// The files of a tree, and the kustomizations and controllers that apply them.
pub(in crate::discovery) struct HelmInputs<'a> {
    pub(in crate::discovery) scan: &'a TreeScan<'a>,
    pub(in crate::discovery) graph: &'a IncludeGraph,
    pub(in crate::discovery) owners: &'a Owners,
    /// `helmValues` of `leeward.yaml`.
    pub(in crate::discovery) declared_releases: &'a [HelmValuesEntry],
}

/// The text of each file that may have a release or values.
pub(super) type CandidateFiles = BTreeMap<RepoPath, String>;
