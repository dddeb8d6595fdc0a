//! Previews one object: decides whether it is created, updated, moved or pruned, and computes its
//! differences.
//!
//! An object that was not read is reported as unknown, never as unchanged.
//!
//! A root is a folder that a controller deploys. The differences are *intended* (base commit to
//! head commit), *drift* (base commit to live object) and *effective* (what the apply changes).

pub(super) mod create;
pub(super) mod ignored_fields;
pub(super) mod moved;
pub(super) mod prediction;
pub(super) mod update;

use serde_json::Value;

use self::moved::Direction;
use self::prediction::ApplyInput;
use self::update::preview_update;
use crate::model::finding::{Finding, ids};
use crate::model::json_fields::items;
use crate::model::live::{ErrorReason, ReadResult, RequestError};
use crate::model::object::ObjectId;
use crate::preview::api_server::{builtin, undeclared};
use crate::preview::context::RootContext;
use crate::preview::controller::desired::desired_object;
use crate::preview::controller::prune::{
    PruneOutcome, data_loss_warning, kept_by_settings, possible_data_loss_warning, predict_pruning,
};
use crate::preview::controller::{RootController, unmodelled};
use crate::preview::diff::drift::detect_drift;
use crate::preview::diff::field_path::is_within;
use crate::preview::diff::normalize::normalized;
use crate::preview::diff::{differences, existence_changes, identity_only, stored_differences};
use crate::preview::identity::{ManifestPair, find_read_result};
use crate::preview::origins::{Origins, restore_string_data};
use crate::preview::schema::KindSchema;
use crate::preview::shared::ControlledRoot;
use crate::preview::{Basis, FieldChange, ObjectAction, ObjectPreview, SecretReading, UnsureField};
use crate::suggestion::{Flag, Hint};

/// The inputs for the preview of one object.
struct ObjectPreviewer<'a> {
    pair: ManifestPair<'a>,
    schema: KindSchema,
    /// The root that the object moves from in the same change, if any.
    old_root: Option<ControlledRoot<'a>>,
    context: &'a RootContext<'a>,
}

/// Returns the redacted preview of one object.
pub(crate) fn preview_object(pair: ManifestPair<'_>, context: &RootContext<'_>) -> ObjectPreview {
    // An object that moves here is compared with its manifest in the old root.
    let (old_root, old_manifest) = moved::find_old_root(pair, context).unzip();
    let pair = ManifestPair {
        before: pair.before.or(old_manifest),
        ..pair
    };
    let previewer = ObjectPreviewer {
        pair,
        schema: context.shared.schema(pair.id),
        old_root,
        context,
    };

    let live = previewer.read_result().ok().and_then(ReadResult::found);
    let mut origins = previewer.origins(live);
    let mut preview = previewer.unknown_preview();
    preview.intended_changes = previewer.intended_changes();
    match previewer.read_result() {
        Err(error) => previewer.preview_unread(error, &mut preview),
        Ok(ReadResult::Unread(error)) => previewer.preview_unread(error.clone(), &mut preview),
        Ok(ReadResult::Absent(absence)) => {
            create::preview_creation(pair, *absence, &previewer.schema, context, &mut preview);
        }
        Ok(ReadResult::Found(live)) => previewer.preview_existing(live, &mut origins, &mut preview),
    }

    // Settings that leeward does not evaluate can change the manifest that the controller sends, so
    // the outcome is unknown. A deletion sends no manifest, and stays certain.
    if preview.action != ObjectAction::Delete
        && let Some(message) = previewer.unmodelled_reason()
    {
        preview
            .error
            .get_or_insert_with(|| RequestError::new(ErrorReason::NotModelled, message));
        preview.action = ObjectAction::CannotTell;
        preview.basis = Basis::NoPrediction;
        preview.effective_changes.clear();
    }

    if let Some(after) = pair.after {
        undeclared::mark_unknown_outcome(
            after,
            live,
            &previewer.schema,
            context.controller,
            &mut preview,
        );
    }

    context
        .shared
        .redactor
        .redact_object(&mut preview, &origins);
    preview
}

impl ObjectPreviewer<'_> {
    /// Returns the starting point: no differences, and `CannotTell` until a later step decides.
    fn unknown_preview(&self) -> ObjectPreview {
        ObjectPreview {
            id: self.pair.id.clone(),
            action: ObjectAction::CannotTell,
            error: None,
            basis: Basis::NoPrediction,
            intended_changes: Vec::new(),
            drift: Vec::new(),
            effective_changes: Vec::new(),
            unsure_fields: Vec::new(),
            findings: Vec::new(),
        }
    }

    /// Returns the result of reading the object. Without `--secrets`, a Secret counts as unread
    /// even if it is available.
    fn read_result(&self) -> Result<&ReadResult, RequestError> {
        let id = self.pair.id;
        if id.is_secret() && self.context.options.secrets == SecretReading::NotRead {
            let error = RequestError::new(
                ErrorReason::NotRequested,
                format!("`{id}` was not read: Secrets are read only with --secrets"),
            );
            return Err(error.hint(Hint::flag(Flag::SECRETS, "metadata")));
        }
        let not_read =
            || RequestError::new(ErrorReason::NotRequested, format!("`{id}` was not read"));
        find_read_result(self.context.live, id).ok_or_else(not_read)
    }

    /// Returns the differences between the base and head commits.
    fn intended_changes(&self) -> Vec<FieldChange> {
        let node = &self.schema.root;
        let declared = |manifest: Option<&Value>, controller: &RootController| {
            Some(normalized(&controller.in_git.apply(manifest?)))
        };
        let before = declared(self.pair.before, self.old_controller());
        let after = declared(self.pair.after, self.context.controller);

        match (&before, &after) {
            (Some(before), Some(after)) => stored_differences(self.pair.id, before, after, node),
            (before, after) => existence_changes(before.as_ref(), after.as_ref(), node),
        }
    }

    /// Explains which controller settings make the outcome for this object unpredictable, if any
    /// do.
    fn unmodelled_reason(&self) -> Option<String> {
        let value = self.pair.after.or(self.pair.before)?;
        let id = self.pair.id;
        let controller = self.context.controller;
        match unmodelled::settings_affecting(id, value, controller) {
            Some(settings) => Some(format!(
                "{settings} may change this object after the build, which leeward does not evaluate"
            )),
            None => unmodelled::possible_sync_failure(id, value, controller, &self.schema.root),
        }
    }

    fn current_root(&self) -> ControlledRoot<'_> {
        ControlledRoot {
            root: self.context.root,
            controller: self.context.controller,
        }
    }

    /// Returns the controller that has applied the base commit's manifest.
    fn old_controller(&self) -> &RootController {
        self.old_root
            .map_or(self.context.controller, |old_root| old_root.controller)
            .before_merge()
    }

    fn origins(&self, live: Option<&Value>) -> Origins {
        let controller = self.context.controller;
        let mut origins = Origins::new(controller, live);
        for (manifest, controller) in [
            (self.pair.before, self.old_controller()),
            (self.pair.after, controller),
        ] {
            if let Some(manifest) = manifest {
                origins.add_manifest(self.pair.id, manifest, &self.schema, controller);
            }
        }
        origins
    }

    /// Records why the object was not read. If it leaves this root, also reports what Git alone
    /// shows about its deletion or its move.
    fn preview_unread(&self, error: RequestError, preview: &mut ObjectPreview) {
        preview.error = Some(error);
        let (Some(manifest), None) = (self.pair.before, self.pair.after) else {
            return;
        };

        let id = self.pair.id;
        let Some(new_root) = moved::find_new_root(id, self.context) else {
            let reason_to_stay = kept_by_settings(manifest, self.context.controller);
            preview.findings.extend(match reason_to_stay {
                Some(reason) => Some(Finding::note(
                    ids::NOT_PRUNED,
                    format!("removed from Git, which says that it stays in the cluster: {reason}"),
                )),
                None => possible_data_loss_warning(
                    id,
                    manifest,
                    self.context.controller.method,
                    "leaves Git: if the controller deletes it",
                ),
            });
            return;
        };

        // The new root shows how the manifest changes.
        preview.intended_changes.clear();
        let finding = moved::describe_unread_move(id, manifest, self.current_root(), new_root);
        preview.findings.extend(finding);
    }

    fn preview_existing(&self, live: &Value, origins: &mut Origins, preview: &mut ObjectPreview) {
        let controller = self.context.controller;
        let id = self.pair.id;
        let old_controller = self.old_controller();

        // Where the controller has filled in a variable or decrypted a value, put the text from Git
        // back into the live object. Otherwise such a field would count as drift.
        let mut comparable = origins.restore_references(live);
        if let Some(manifest) = self.pair.before {
            restore_string_data(&mut comparable, manifest, old_controller);
        }
        // The API server applies defaults on every read, but an object loaded from a file may lack
        // them.
        builtin::apply_defaults(id, &self.schema, &mut comparable);
        let live = &comparable;

        let desired = |value: Option<&Value>, controller| {
            let mut desired = desired_object(value?, id, controller, Some(live));
            undeclared::remove_dropped_fields(&mut desired.value, &self.schema, controller);
            Some(desired)
        };
        let before = desired(self.pair.before, old_controller);
        let after = desired(self.pair.after, controller);

        if let Some(before) = &before {
            let detected =
                detect_drift(id, &before.value, live, &self.schema, old_controller.method);
            preview.drift = detected.changes;
            preview.unsure_fields = detected.unsure_fields;
        }

        // For an object that moves here: whether the old root prunes it before this root adopts it.
        let handover = self
            .old_root
            .map(|old_root| moved::predict_handover(id, live, old_root, self.current_root()));
        match (after, &handover) {
            // The action stays `CannotTell`.
            (Some(_), Some(PruneOutcome::Unsure(error))) => preview.error = Some(error.clone()),
            (Some(after), Some(PruneOutcome::Deleted)) if let Some(old_root) = self.old_root => {
                moved::preview_recreation(
                    after,
                    &self.schema,
                    old_root,
                    self.current_root(),
                    preview,
                );
            }
            (Some(after), _) => {
                let schema = &self.schema;
                let before = before.as_ref().map(|sent| &sent.value);
                preview.unsure_fields.extend(after.unsure_fields);
                preview_update(
                    &ApplyInput {
                        id,
                        before,
                        sent: &after.value,
                        live,
                        schema,
                        controller,
                    },
                    self.context,
                    origins,
                    preview,
                );
            }
            (None, _) => self.preview_removal(live, preview),
        }

        if let Some((old_root, handover)) = self.old_root.zip(handover) {
            preview.findings.push(moved::finding(
                Direction::Incoming,
                &old_root.root.path,
                &handover,
            ));
        }

        preview.findings.extend(terminating_finding(id, live));
        if id.is_secret() && self.context.options.secrets == SecretReading::Metadata {
            discard_secret_values(preview);
        }
    }

    /// Previews a live object that is no longer in this root after the merge.
    fn preview_removal(&self, live: &Value, preview: &mut ObjectPreview) {
        preview.basis = Basis::Predicted;
        let new_root = moved::find_new_root(self.pair.id, self.context);
        let outcome = match new_root {
            Some(new_root) => {
                let handover =
                    moved::predict_handover(self.pair.id, live, self.current_root(), new_root);
                preview.findings.push(moved::finding(
                    Direction::Outgoing,
                    &new_root.root.path,
                    &handover,
                ));
                handover
            }
            None => predict_pruning(self.pair.id, live, self.context.controller),
        };

        match outcome {
            PruneOutcome::Deleted => {
                let live = normalized(live);
                preview.action = ObjectAction::Delete;
                preview.effective_changes =
                    differences(&live, &identity_only(&live), &self.schema.root);
                preview.findings.extend(data_loss_warning(
                    self.pair.id,
                    &live,
                    self.context.controller.method,
                ));
            }
            // The finding about the move already explains why the object stays.
            PruneOutcome::Kept(_) if new_root.is_some() => preview.action = ObjectAction::Unchanged,
            PruneOutcome::Kept(why) => {
                preview.action = ObjectAction::Unchanged;
                preview.findings.push(Finding::warn(
                    ids::NOT_PRUNED,
                    format!("removed from Git, but stays in the cluster: {why}"),
                ));
            }
            PruneOutcome::Unsure(error) => {
                preview.error = Some(error);
                preview.basis = Basis::NoPrediction;
            }
        }
    }
}

/// Warns if the object is already being deleted and only waits for its finalizers.
fn terminating_finding(id: &ObjectId, live: &Value) -> Option<Finding> {
    let since = live.pointer("/metadata/deletionTimestamp")?.as_str()?;
    let finalizers = items(&live["metadata"]["finalizers"]).iter();
    let names: Vec<&str> = finalizers.filter_map(Value::as_str).collect();
    let message = format!(
        "`{id}` is being deleted since {since} and waits for `{}`: changes to it will be lost",
        names.join("`, `")
    );

    Some(Finding::warn(ids::BEING_DELETED, message))
}

/// Discards predictions about the values of a Secret when only its metadata was read.
fn discard_secret_values(preview: &mut ObjectPreview) {
    let is_value = |pointer: &str| !is_within(pointer, "/metadata");
    let values_differ = preview
        .effective_changes
        .iter()
        .chain(&preview.intended_changes)
        .any(|change| is_value(&change.pointer));
    preview.drift.retain(|change| !is_value(&change.pointer));
    preview
        .effective_changes
        .retain(|change| !is_value(&change.pointer));
    preview
        .unsure_fields
        .retain(|unsure| !is_value(&unsure.pointer));
    // These warnings came from a comparison with a live object that lacks its values.
    preview.findings.retain(|finding| {
        ![ids::INTENDED_VANISHES, ids::EFFECTIVE_BEYOND_INTENDED].contains(&finding.id)
    });
    if preview.action == ObjectAction::Delete || !values_differ {
        return;
    }

    preview.unsure_fields.push(UnsureField {
        pointer: "/data".into(),
        path: "data".into(),
        reason: "only the metadata was read".into(),
    });
    if preview.effective_changes.is_empty() {
        preview.action = ObjectAction::CannotTell;
        preview.basis = Basis::NoPrediction;
        preview.error.get_or_insert_with(|| {
            RequestError::new(ErrorReason::NotRequested, "the values were not read")
        });
    }
}
