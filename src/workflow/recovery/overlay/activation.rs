//! Activates overlays (the patches of an incident, one per cluster) by adding an entry to the
//! kustomization of their root (deployed folder). A "merged" overlay is an earlier version that the
//! base branch already has.
//!
//! The entry can go into `components` or `patches`. Each method is tried in turn: the overlay is
//! rendered, the root is built, and the first result that matches the plan is kept.

mod rendering;

use anyhow::Context as _;

use super::editor::{PlannedOverlay, RebuiltCluster, RootEditor};
use super::overriding_field::explain_mismatch;
use super::removal::remove_overlay;
use crate::builder::Extent;
use crate::failure::{FailureKind, kind_of, refused};
use crate::kustomize::files::Files as _;
use crate::model::cluster::Cluster;
use crate::model::path::RepoPath;
use crate::render::overlay::{ActivationMethod, OVERLAY_FILES};
use crate::render::proof::ProofMismatch;
use crate::render::yaml_edit;
use crate::state::changes::{FileChanges, read_with_changes, with_changes};
use crate::suggestion::{Flag, Hint, placeholder};

/// An activation method, and the position of the overlay's entry in its list.
#[derive(Clone, Copy)]
struct ActivationCandidate {
    method: ActivationMethod,
    /// Whether a merged entry stays ahead of entries that were added after it. Otherwise it goes
    /// last.
    keeps_position: bool,
}

/// The reason why a candidate does not work.
enum Rejection {
    /// The build with these changes differs from the plan.
    Mismatch(Box<ProofMismatch>, FileChanges),
    /// The patch cannot be rendered for this method, or does not build.
    Unrenderable(String),
}

impl Rejection {
    /// Explains, for the report, why a later method was used.
    fn into_fallback_reason(self) -> String {
        match self {
            Self::Mismatch(mismatch, _) => {
                let ProofMismatch {
                    object_name: object,
                    path,
                    ..
                } = *mismatch;
                format!("with a component, `{object}` would differ from the plan at `{path}`")
            }
            Self::Unrenderable(message) => message,
        }
    }
}

enum AttemptOutcome {
    /// The candidate keeps the position of an entry that the base does not have.
    NotApplicable,
    Accepted(RebuiltCluster),
    Rejected(Rejection),
}

impl RootEditor<'_> {
    /// Activates the overlays in order, and returns their clusters and the changed files.
    pub(crate) fn activate(&self) -> anyhow::Result<(Vec<RebuiltCluster>, FileChanges)> {
        let overlays = &self.root.overlays;

        if self.root.in_base.root.is_values_file() {
            return self.edit_in_place();
        }

        // Try a shortcut with fewer builds first. If it fails, the loop below finds the overlay
        // that needs another method, or reports the error.
        if overlays.len() > 1
            && let Ok(Some(result)) = self.activate_together()
        {
            return Ok(result);
        }

        let mut changes = FileChanges::new();
        let mut rebuilt = Vec::new();
        for count in 1..=overlays.len() {
            rebuilt.push(self.activate_last(&overlays[..count], &mut changes)?);
        }
        Ok((rebuilt, changes))
    }

    /// Activates all overlays with the preferred method, in two builds. Returns `None` if it does
    /// not work for all of them.
    fn activate_together(&self) -> anyhow::Result<Option<(Vec<RebuiltCluster>, FileChanges)>> {
        let overlays = &self.root.overlays;
        let method = *self.methods.first().context("no activation method")?;

        let mut without_overlays = FileChanges::new();
        for merged in overlays.iter().filter_map(|overlay| overlay.merged_overlay) {
            remove_overlay(merged, &self.root.host, self.files, &mut without_overlays)?;
        }
        let inputs = self.build_patch_inputs(method, &without_overlays)?;

        let mut changes = FileChanges::new();
        // The entries of new overlays are added in one edit, because each edit parses the kustomization.
        let mut new_entries = Vec::new();
        for overlay in overlays {
            let Ok(input) = self.find_patch_input(&inputs, &overlay.plan.cluster)? else {
                return Ok(None);
            };
            if overlay.merged_overlay.is_none() {
                self.refuse_occupied(&overlay.folder, &FileChanges::new())?;
                let rendered = self.render(overlay, &input, method, self.choose_target(&input))?;
                changes.extend(
                    rendered
                        .files
                        .into_iter()
                        .map(|(path, bytes)| (path, Some(bytes))),
                );
                new_entries.push(rendered.item);
                continue;
            }

            let candidate = ActivationCandidate {
                method,
                keeps_position: true,
            };
            let without_overlay = self.vacate_folder(overlay, &changes)?;
            match self.add_overlay(overlay, &input, candidate, &changes, without_overlay)? {
                Some(with_overlay) => changes = with_overlay,
                None => return Ok(None),
            }
        }

        if !new_entries.is_empty() {
            let file = self.root.host.kustomization()?;
            let bytes = read_with_changes(self.files, file, &changes)?;
            changes.insert(
                file.clone(),
                Some(yaml_edit::insert_items(&bytes, &new_entries)?),
            );
        }

        let built = self.build(&changes, Extent::Whole)?;
        if self.prove_build(overlays, &built).is_err() {
            return Ok(None);
        }

        let rebuilt = overlays
            .iter()
            .map(|overlay| self.record_activation(overlay.plan, Some(method), &built));
        Ok(Some((rebuilt.collect(), changes)))
    }

    /// Activates the last of `overlays` with the first candidate that also keeps the earlier ones
    /// in effect.
    fn activate_last(
        &self,
        overlays: &[PlannedOverlay],
        changes: &mut FileChanges,
    ) -> anyhow::Result<RebuiltCluster> {
        // Why the previous method failed. The report shows it if a later method works.
        let mut last_rejection = None;
        for &method in self.methods {
            match self.try_method(overlays, method, changes)? {
                AttemptOutcome::Accepted(rebuilt) => {
                    return Ok(RebuiltCluster {
                        fallback_reason: last_rejection.map(Rejection::into_fallback_reason),
                        ..rebuilt
                    });
                }
                AttemptOutcome::Rejected(rejection) => last_rejection = Some(rejection),
                AttemptOutcome::NotApplicable => {}
            }
        }

        match last_rejection {
            Some(Rejection::Mismatch(mismatch, changes)) => {
                Err(explain_mismatch(self, overlays, &changes, &mismatch)?.into())
            }
            Some(Rejection::Unrenderable(message)) => Err(refused(message)
                .hint(Hint::flag(Flag::ACTIVATION, "auto"))
                .into()),
            None => Err(refused("no activation was tried").into()),
        }
    }

    /// Tries a method for the last of `overlays`: first with the entry where it already is, then
    /// with the entry at the end. Only the second attempt can reject the method.
    fn try_method(
        &self,
        overlays: &[PlannedOverlay],
        method: ActivationMethod,
        changes: &mut FileChanges,
    ) -> anyhow::Result<AttemptOutcome> {
        let in_position = ActivationCandidate {
            method,
            keeps_position: true,
        };
        let outcome = self.try_candidate(overlays, in_position, changes)?;
        if matches!(outcome, AttemptOutcome::Accepted(_)) {
            return Ok(outcome);
        }

        let at_end = ActivationCandidate {
            method,
            keeps_position: false,
        };
        self.try_candidate(overlays, at_end, changes)
    }

    /// Tries a candidate for the last of `overlays`. Updates `changes` only if it is accepted.
    fn try_candidate(
        &self,
        overlays: &[PlannedOverlay],
        candidate: ActivationCandidate,
        changes: &mut FileChanges,
    ) -> anyhow::Result<AttemptOutcome> {
        let overlay = overlays.last().context("no cluster to activate")?;

        if candidate.keeps_position && overlay.merged_overlay.is_none() {
            return Ok(AttemptOutcome::NotApplicable);
        }

        let without_overlay = self.vacate_folder(overlay, changes)?;
        let patch_input = match self.build_patch_input(
            candidate.method,
            &overlay.plan.cluster,
            &without_overlay,
        )? {
            Ok(cluster) => cluster,
            Err(message) => return Ok(AttemptOutcome::Rejected(Rejection::Unrenderable(message))),
        };

        // Appending to the end of `patches` is the last resort, so its errors are final.
        let has_fallback =
            candidate.method == ActivationMethod::Component || candidate.keeps_position;
        let reject_or_fail = |error: anyhow::Error| {
            if has_fallback && kind_of(&error) == FailureKind::Refused {
                Ok(AttemptOutcome::Rejected(Rejection::Unrenderable(
                    error.root_cause().to_string(),
                )))
            } else {
                Err(error)
            }
        };

        let with_overlay =
            match self.add_overlay(overlay, &patch_input, candidate, changes, without_overlay) {
                Ok(Some(changes)) => changes,
                Ok(None) => return Ok(AttemptOutcome::NotApplicable),
                Err(error) => return reject_or_fail(error),
            };
        let built = match self.build(&with_overlay, Extent::Whole) {
            Ok(built) => built,
            Err(error) => return reject_or_fail(error.context("failed to build the result")),
        };

        if let Err(mismatch) = self.prove_build(overlays, &built) {
            return Ok(AttemptOutcome::Rejected(Rejection::Mismatch(
                mismatch,
                with_overlay,
            )));
        }

        *changes = with_overlay;
        Ok(AttemptOutcome::Accepted(self.record_activation(
            overlay.plan,
            Some(candidate.method),
            &built,
        )))
    }

    /// Renders an overlay and its entry, and returns all resulting changes. `without_overlay` is
    /// `changes` with the merged overlay removed. Returns `None` if the candidate keeps the
    /// position of an entry that does not exist.
    fn add_overlay(
        &self,
        planned: &PlannedOverlay,
        patch_input: &Cluster,
        candidate: ActivationCandidate,
        changes: &FileChanges,
        without_overlay: FileChanges,
    ) -> anyhow::Result<Option<FileChanges>> {
        let method = candidate.method;
        if candidate.keeps_position {
            self.replace_overlay(planned, patch_input, method, changes, without_overlay)
        } else {
            self.append_overlay(planned, patch_input, method, without_overlay)
                .map(Some)
        }
    }

    /// Returns `changes` with the merged version of an overlay removed, so that its folder is free.
    fn vacate_folder(
        &self,
        overlay: &PlannedOverlay,
        changes: &FileChanges,
    ) -> anyhow::Result<FileChanges> {
        let mut changes = changes.clone();
        if let Some(merged) = overlay.merged_overlay {
            remove_overlay(merged, &self.root.host, self.files, &mut changes)?;
        }

        self.refuse_occupied(&overlay.folder, &changes)?;
        Ok(changes)
    }

    /// Refuses to overwrite a file in the overlay's folder that leeward did not write.
    pub(super) fn refuse_occupied(
        &self,
        folder: &RepoPath,
        without_overlay: &FileChanges,
    ) -> anyhow::Result<()> {
        let files = with_changes(self.files, without_overlay);
        for name in OVERLAY_FILES {
            let path = folder.join(name)?;
            if files.entry(path.as_str())?.is_some() {
                let message = format!("`{path}` already exists, and leeward did not write it");
                return Err(refused(message)
                    .hint(Hint::flag(Flag::INCIDENT, placeholder("ID")))
                    .into());
            }
        }

        Ok(())
    }
}
