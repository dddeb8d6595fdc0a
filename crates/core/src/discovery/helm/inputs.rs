//! The facts about a Git tree that are needed to read its Helm releases.

use std::collections::{BTreeMap, BTreeSet};

use super::release::Release;
use crate::discovery::graph::IncludeGraph;
use crate::discovery::owners::Owners;
use crate::discovery::scan::TreeScan;
use crate::discovery::usage::Usage;
use crate::model::config::HelmValuesEntry;
use crate::model::path::RepoPath;

/// The files of a tree, and the kustomizations and controllers that apply them.
pub(in crate::discovery) struct HelmInputs<'a> {
    pub(in crate::discovery) scan: &'a TreeScan<'a>,
    pub(in crate::discovery) graph: &'a IncludeGraph,
    pub(in crate::discovery) owners: &'a Owners,
    /// `helmValues` of `leeward.yaml`.
    pub(in crate::discovery) declared_releases: &'a [HelmValuesEntry],
    pub(in crate::discovery) usage: Usage<'a>,
    pub(in crate::discovery) assumed_names: &'a AssumedNames,
}

impl HelmInputs<'_> {
    /// Returns whether `notClusters` removes a release.
    pub(super) fn is_excluded(&self, release: &Release) -> bool {
        let usage = self.usage;
        let installation = &release.installation;
        let files = || release.layers.iter().flat_map(|layer| &layer.files);

        let is_named = match &installation.root {
            Some(root) => usage.is_excluded_from(&release.file, root),
            None => usage.is_excluded(&release.file),
        };
        let has_excluded_values = installation.object.is_none()
            && files()
                .next_back()
                .is_some_and(|file| usage.is_excluded(file));
        (is_named || has_excluded_values)
            && !release.is_declared
            && !files()
                .next_back()
                .is_some_and(|file| usage.has_incident(file))
            && !(installation.name.is_some() && files().any(|file| usage.has_incident(file)))
    }
}

/// The files that are read as the values of an unknown release, whatever scripts say about them.
pub(in crate::discovery) enum AssumedNames {
    All,
    Files(BTreeSet<RepoPath>),
}

impl AssumedNames {
    pub(in crate::discovery) fn covers(&self, file: &RepoPath) -> bool {
        match self {
            Self::All => true,
            Self::Files(files) => files.contains(file),
        }
    }
}

/// The text of each file that may have a release or values.
pub(super) type CandidateFiles = BTreeMap<RepoPath, String>;
