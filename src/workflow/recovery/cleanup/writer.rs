//! Writes the changes of a removed overlay (an incident's temporary patch) into files that stay:
//! the cluster's manifest, or a patch in its root (deployed folder).
//!
//! Each [`Strategy`] is tried until one passes the proof: the root builds and matches the plan.

use std::collections::BTreeSet;
use std::fmt;

use anyhow::Context as _;
use leeward_adapters::builder::Extent;
use leeward_core::failure::{FailureKind, kind_of, refused};
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::path::RepoPath;
use leeward_core::plan::{BackupChange, ClusterPlan};
use leeward_core::render::overlay::ActivationMethod;
use leeward_core::suggestion::{Subcommand, SuggestedCommand};

use super::patch::PendingPatch;
use crate::state::changes::FileChanges;
use crate::workflow::recovery::base::PlanContext;
use crate::workflow::recovery::overlay::editor::{RebuiltCluster, RootEditor};

/// Where the changes are written. A strategy that does not apply to a cluster falls back to a
/// patch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    Manifest,
    /// Edits the manifest, but removes storages with a patch, because other patches of the root
    /// still set their fields.
    ManifestAndPatch,
    /// Extends the patch of an earlier cleanup, so that the root has only one list of schedules.
    ExistingPatch,
    NewPatch,
    /// A JSON 6902 patch, because a strategic merge also drops empty fields elsewhere in the
    /// cluster.
    JsonPatch,
}

impl Strategy {
    /// Returns whether a change is written to the manifest, provided that the manifest can be
    /// edited.
    pub(super) fn writes_to_manifest(self, change: &BackupChange) -> bool {
        match self {
            Self::Manifest => true,
            Self::ManifestAndPatch => !matches!(change, BackupChange::RemoveStorage { .. }),
            Self::ExistingPatch | Self::NewPatch | Self::JsonPatch => false,
        }
    }
}

/// Marks an error that occurred while building and checking the written files, as opposed to one in
/// writing them. It is attached as `anyhow` context.
#[derive(Debug)]
pub(crate) struct ProofFailed;

impl fmt::Display for ProofFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("failed to check the result of the cleanup")
    }
}

/// A cluster whose permanent files passed the proof.
pub(crate) struct WrittenCluster {
    pub(crate) rebuilt: RebuiltCluster,
    pub(crate) findings: Vec<Finding>,
}

/// The edits that were made for one cluster.
#[derive(Default)]
pub(super) struct Edits {
    pub(crate) has_edited_manifest: bool,
    pub(crate) has_patch: bool,
    /// The patch that lists all schedules.
    pub(crate) schedule_file: Option<RepoPath>,
    pub(crate) replaced_variables: BTreeSet<String>,
}

/// Writes the permanent files of one root.
pub(crate) struct PermanentWriter<'a> {
    pub(crate) state: &'a PlanContext<'a>,
    pub(crate) editor: &'a RootEditor<'a>,
}

impl PermanentWriter<'_> {
    /// Applies the first strategy that passes the proof. `changes` has the overlays removed, and is
    /// untouched on failure.
    pub(crate) fn write(&self, changes: &mut FileChanges) -> anyhow::Result<Vec<WrittenCluster>> {
        for strategy in [
            Strategy::Manifest,
            Strategy::ManifestAndPatch,
            Strategy::ExistingPatch,
            Strategy::NewPatch,
        ] {
            match self.try_strategy(strategy, changes) {
                // This strategy does not fit the files. Try the next one.
                Err(error) if kind_of(&error) == FailureKind::Refused => {}
                result => return result,
            }
        }

        // The last strategy is outside the loop, so that its refusal is returned.
        self.try_strategy(Strategy::JsonPatch, changes)
    }

    fn try_strategy(
        &self,
        strategy: Strategy,
        changes: &mut FileChanges,
    ) -> anyhow::Result<Vec<WrittenCluster>> {
        let overlays = &self.editor.root.overlays;
        let mut candidate = changes.clone();
        let edits = self.write_clusters(strategy, &mut candidate)?;

        let built = self
            .editor
            .build(&candidate, Extent::Whole)
            .context(ProofFailed)?;
        self.editor
            .prove_build(overlays, &built)
            .map_err(|mismatch| {
                refused(format!(
                    "without the overlay, `{}` would differ at `{}`",
                    mismatch.object_name, mismatch.path
                ))
                .hint(SuggestedCommand::leeward(Subcommand::Status))
            })
            .context(ProofFailed)?;

        *changes = candidate;
        let written = overlays
            .iter()
            .zip(edits)
            .map(|(overlay, edits)| WrittenCluster {
                rebuilt: self.editor.record_activation(
                    overlay.plan,
                    edits.has_patch.then_some(ActivationMethod::Append),
                    &built,
                ),
                findings: edits.warnings(),
            });

        Ok(written.collect())
    }

    pub(super) fn no_edits(&self) -> Vec<Edits> {
        let overlays = self.editor.root.overlays.iter();
        overlays.map(|_| Edits::default()).collect()
    }

    /// Writes the changes of all clusters. Returns their edits in the order of the root's overlays.
    fn write_clusters(
        &self,
        strategy: Strategy,
        changes: &mut FileChanges,
    ) -> anyhow::Result<Vec<Edits>> {
        let overlays = &self.editor.root.overlays;
        let mut all_edits = if matches!(strategy, Strategy::Manifest | Strategy::ManifestAndPatch) {
            self.edit_manifests(strategy, changes)?
        } else {
            self.no_edits()
        };

        let mut pending = Vec::new();
        for (overlay, edits) in overlays.iter().zip(&mut all_edits) {
            let mut plan = overlay.plan.clone();
            if edits.has_edited_manifest {
                plan.changes
                    .retain(|change| !strategy.writes_to_manifest(change));
            }
            if changes_backup_spec(&plan) && !plan.changes.is_empty() {
                pending.push(PendingPatch { plan, edits });
            }
        }
        self.write_patches(pending, strategy, changes)?;

        Ok(all_edits)
    }

    /// Returns whether another root reads a file. A kustomization that nothing includes counts too:
    /// its controller may be configured elsewhere.
    pub(super) fn has_other_reader(&self, file: &RepoPath) -> bool {
        let PlanContext {
            readers,
            roots,
            deployed_roots,
            ..
        } = self.state;
        let is_root = |folder: &RepoPath| {
            !readers.is_included(folder)
                || roots.contains_key(folder)
                || deployed_roots.iter().any(|root| root.path == *folder)
        };

        readers
            .find_readers([file])
            .iter()
            .any(|folder| *folder != self.editor.root.in_base.root.path && is_root(folder))
    }
}

pub(super) fn changes_backup_spec(plan: &ClusterPlan) -> bool {
    plan.cluster.backup.value != plan.desired_spec.value
}

impl Edits {
    /// Returns a warning for each kind of later edit that will no longer reach the cluster.
    fn warnings(&self) -> Vec<Finding> {
        let schedules = self.schedule_file.iter().map(|file| {
            let message = format!(
                "`{file}` now lists all schedules of this cluster: edit them there, \
                 since changes to the schedules of its manifest no longer reach it"
            );
            Finding::warn(ids::SCHEDULES_OVERRIDDEN, message)
        });
        let variables = self.replaced_variables.iter().map(|name| {
            let message = format!(
                "a fixed value replaces the variable `{name}`: \
                 changing the variable no longer changes that backup setting"
            );
            Finding::warn(ids::VARIABLE_REPLACED, message)
        });
        schedules.chain(variables).collect()
    }
}
