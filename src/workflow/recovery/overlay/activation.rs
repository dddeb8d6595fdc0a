//! Activates overlays (the patches of an incident, one per cluster) by adding an entry to the
//! kustomization of their root (deployed folder). A "merged" overlay is an earlier version that the
//! base branch already has.
//!
//! The entry can go into `components` or `patches`. Each method is tried in turn: the overlay is
//! rendered, the root is built, and the first result that matches the plan is kept.

mod rendering;

use anyhow::Context as _;
use leeward_adapters::builder::Extent;
use leeward_core::failure::{FailureKind, kind_of, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::render::overlay::{ActivationMethod, OVERLAY_FILES};
use leeward_core::render::proof::ProofMismatch;
use leeward_core::render::yaml_edit;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use leeward_kustomize::files::Files as _;

use super::editor::{PlannedOverlay, RebuiltCluster, RootEditor};
use super::overriding_field::explain_mismatch;
use super::owner_override::OwnerOverride;
use super::removal::{remove_overlay, remove_overlays};
use crate::state::changes::{FileChanges, read_with_changes, with_changes};

/// The reason why a method does not work.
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
    Accepted(Box<RebuiltCluster>, FileChanges),
    Rejected(Rejection),
}

impl AttemptOutcome {
    /// Turns a refusal into a rejection, so that the next attempt is made. Other errors are final.
    fn from_refusal(error: anyhow::Error) -> anyhow::Result<Self> {
        if kind_of(&error) != FailureKind::Refused {
            return Err(error);
        }
        let reason = error.root_cause().to_string();
        Ok(Self::Rejected(Rejection::Unrenderable(reason)))
    }
}

impl RootEditor<'_> {
    /// Activates the overlays in order, and returns their clusters and the changed files.
    pub(crate) fn activate(&self) -> anyhow::Result<(Vec<RebuiltCluster>, FileChanges)> {
        if self.root.in_base.root.is_values_file() {
            return self.edit_in_place();
        }

        let activated = self.activate_in_kustomization();
        // If activation is refused, check whether a setting of the Flux Kustomization or Argo CD
        // Application is the cause. Such a setting can make any step fail.
        let (rebuilt, changes) = match activated {
            Err(error)
                if kind_of(&error) == FailureKind::Refused && !error.is::<OwnerOverride>() =>
            {
                return Err(self
                    .find_owner_override(&FileChanges::new())?
                    .map_or(error, Into::into));
            }
            result => result?,
        };
        self.prove_for_other_owners(&changes)?;
        Ok((rebuilt, changes))
    }

    fn activate_in_kustomization(&self) -> anyhow::Result<(Vec<RebuiltCluster>, FileChanges)> {
        let overlays = &self.root.overlays;

        // Try a shortcut with fewer builds first. If it fails, the loop below finds the overlay
        // that needs another method, or reports the error.
        if overlays.len() > 1
            && let Ok(result) = self.activate_together()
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

    /// Activates all overlays with the preferred method, in two builds. Fails if it does
    /// not work for all of them.
    fn activate_together(&self) -> anyhow::Result<(Vec<RebuiltCluster>, FileChanges)> {
        let overlays = &self.root.overlays;
        let method = *self.methods.first().context("no activation method")?;

        let mut without_overlays = FileChanges::new();
        let merged: Vec<_> = overlays
            .iter()
            .filter_map(|overlay| overlay.merged_overlay)
            .collect();
        remove_overlays(&merged, &self.root.host, self.files, &mut without_overlays)?;
        let inputs = self.build_patch_inputs(method, &without_overlays)?;

        let mut changes = FileChanges::new();
        // The entries of new overlays are added in one edit, because each edit parses the kustomization.
        let mut new_entries = Vec::new();
        for overlay in overlays {
            let input = self.find_patch_input(&inputs, &overlay.plan.cluster)?;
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

            let without_overlay = self.vacate_folder(overlay, &changes)?;
            changes = self.replace_overlay(overlay, &input, method, &changes, without_overlay)?;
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
            return Err(refused("the build differs from the plan").into());
        }

        let rebuilt = overlays
            .iter()
            .map(|overlay| self.record_activation(overlay.plan, Some(method), &built));
        Ok((rebuilt.collect(), changes))
    }

    /// Activates the last of `overlays` with the first method that also keeps the earlier ones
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
                AttemptOutcome::Accepted(rebuilt, with_overlay) => {
                    *changes = with_overlay;
                    return Ok(RebuiltCluster {
                        fallback_reason: last_rejection.map(Rejection::into_fallback_reason),
                        ..*rebuilt
                    });
                }
                AttemptOutcome::Rejected(rejection) => last_rejection = Some(rejection),
            }
        }

        match last_rejection {
            Some(Rejection::Mismatch(mismatch, changes)) => {
                if let Some(cause) = self.find_owner_override(&changes)? {
                    return Err(cause.into());
                }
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
        changes: &FileChanges,
    ) -> anyhow::Result<AttemptOutcome> {
        let overlay = overlays.last().context("no cluster to activate")?;
        let without_overlay = self.vacate_folder(overlay, changes)?;
        let inputs = self.build_patch_inputs(method, &without_overlay)?;

        // Appending to the end of `patches` is the last resort, so its errors are final.
        let reject_or_fail = |error| match method {
            ActivationMethod::Component => AttemptOutcome::from_refusal(error),
            ActivationMethod::Append => Err(error),
        };
        let input = match self.find_patch_input(&inputs, &overlay.plan.cluster) {
            Ok(input) => input,
            Err(error) => return reject_or_fail(error),
        };
        let prove = |with_overlay| {
            let built = self
                .build(&with_overlay, Extent::Whole)
                .context("failed to build the result")?;
            Ok(match self.prove_build(overlays, &built) {
                Ok(()) => {
                    let rebuilt = self.record_activation(overlay.plan, Some(method), &built);
                    AttemptOutcome::Accepted(Box::new(rebuilt), with_overlay)
                }
                Err(mismatch) => {
                    AttemptOutcome::Rejected(Rejection::Mismatch(mismatch, with_overlay))
                }
            })
        };

        if overlay.merged_overlay.is_some() {
            let outcome = self
                .replace_overlay(overlay, &input, method, changes, without_overlay.clone())
                .and_then(prove)
                .or_else(AttemptOutcome::from_refusal)?;
            if matches!(outcome, AttemptOutcome::Accepted(..)) {
                return Ok(outcome);
            }
        }
        self.append_overlay(overlay, &input, method, without_overlay)
            .and_then(prove)
            .or_else(reject_or_fail)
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
