//! Decides whether the preview of an object shows a value, depending on where the value comes from.
//!
//! A *reference* is text in Git that the controller replaces with a value that Git lacks: a Flux
//! variable, the placeholder of a plugin, or SOPS ciphertext.
//!
//! | Origin | Shown |
//! |---|---|
//! | Git, or a default in the schema | yes |
//! | a Flux variable that Git does not define, or SOPS | as Git has it |
//! | Helm values that leeward cannot read | no |
//! | only the live object or a dry run, with a public [`Source`] or from a person | numbers, booleans and the known fields |
//! | only the live object, with another source | no text |

use std::collections::HashSet;

use serde_json::Value;

use super::api_server::builtin;
use super::api_server::managed_fields::{FieldManager, field_managers};
use super::controller::desired::desired_object;
use super::diff::differences;
use super::diff::drift::has_manual_edit;
use super::diff::field_path::FieldPath;
use super::diff::normalize::encode_base64;
use super::schema::KindSchema;
use super::{ApplyMethod, RootController};
use crate::model::cluster::Cluster;
use crate::model::helm::UnreadValues;
use crate::model::object::ObjectId;
use crate::model::placeholder::has_placeholder;
use crate::model::substitution::{Substitution, split_at_references};
use crate::redact::known_fields::{is_known_text, scalar_text, visit_scalars};
use crate::redact::{Declaration, REDACTED, Redactor, Source, is_secret, secret_filter};

/// Determines where each value of one live object comes from, by comparing it with Git.
#[derive(Default)]
pub(crate) struct Origins {
    /// The object in the base and head commits.
    declarations: Vec<Declaration>,
    /// Each line of the strings and numbers in Git. These lines are safe to show.
    git_lines: HashSet<String>,
    /// Hides the live values of the references in `declarations`.
    filled_values: Redactor,
    /// Whether the values that Git lacks may come from a Secret. Unless the source is public, the
    /// controller may have taken such a value from a patch, or from a reference in an earlier
    /// commit.
    source: Source,
    managers: Option<Vec<FieldManager>>,
    method: ApplyMethod,
}

impl Origins {
    /// Starts with an object that is in neither commit.
    pub(crate) fn new(controller: &RootController, live: Option<&Value>) -> Self {
        Self {
            source: controller.source(live),
            managers: live.and_then(field_managers),
            method: controller.method,
            ..Self::default()
        }
    }

    /// Starts with the cluster of a Helm release. Only kubectl counts as a person there, because Helm
    /// has several field managers.
    pub(crate) fn for_release(live: &Value) -> Self {
        let mut managers = field_managers(live).unwrap_or_default();
        managers.retain(|manager| manager.name.starts_with("kubectl"));
        Self {
            // Limit the source to `Unknown`, because `Secret` would hide every number that Git
            // lacks. `add_prediction` records which numbers a Secret can set.
            source: secret_filter().source_of(live).min(Source::Unknown),
            managers: Some(managers),
            ..Self::default()
        }
    }

    /// Adds the object's manifest in one commit.
    pub(crate) fn add_manifest(
        &mut self,
        id: &ObjectId,
        manifest: &Value,
        schema: &KindSchema,
        controller: &RootController,
    ) {
        let mut sent = desired_object(manifest, id, controller, None).value;
        builtin::apply_defaults(id, schema, &mut sent);
        let has_live_text = |line: &String| {
            let mut live_text = controller.flux.live_text.iter();
            live_text.any(|text| line.contains(text))
        };
        let sent_lines = lines(sent).into_iter().filter(|line| !has_live_text(line));
        self.git_lines.extend(sent_lines);
        self.git_lines
            .extend(lines(controller.in_git.apply(manifest)));

        if manifest.get("sops").is_some() || has_placeholder(&manifest.to_string()) {
            self.source = Source::Secret;
        }

        // An owner that was not read may substitute any variable, so declare the manifest with
        // unknown variables. If the owner was read and substitutes nothing, declare it both ways. A
        // live value in the place of a variable then counts as a difference, but is of unknown
        // origin.
        let substitution = controller.flux.substitution.clone();
        let is_unknown = substitution.is_none();
        if !is_unknown || controller.has_settings() {
            self.add(manifest, substitution, UnreadValues::default());
        }
        if is_unknown {
            self.add(
                manifest,
                Some(Substitution::unknown()),
                UnreadValues::default(),
            );
        }
    }

    /// Adds the object as the model of the Helm chart predicts it for one commit.
    pub(crate) fn add_prediction(&mut self, predicted: &Value, unread_values: UnreadValues) {
        // The variables that Git defines are already substituted.
        self.add(predicted, Some(Substitution::default()), unread_values);
    }

    fn add(&mut self, manifest: &Value, variables: Option<Substitution>, unread: UnreadValues) {
        self.git_lines.extend(lines(manifest.clone()));
        (self.declarations).push(Declaration::new(manifest.clone(), variables, unread));
    }

    /// Returns `live` with the references of the first declaration in place of their values. A
    /// value that the controller has filled in then does not count as a difference from Git. A
    /// value that a person has overwritten stays.
    pub(crate) fn restore_references(&mut self, live: &Value) -> Value {
        let mut restored = live.clone();
        let Some(declaration) = self.declarations.first() else {
            return restored;
        };
        self.filled_values = Redactor::new(declaration.restore_references(&mut restored));

        for change in differences(&restored, live, &KindSchema::unknown().root) {
            let path = FieldPath::parse(&change.pointer);
            // Keep a value that a person has edited, unless it is a list. A list has one manager,
            // who need not have touched the item with the reference.
            if let Some(value) = change.after.filter(|value| !value.is_array())
                && change.before.is_some()
                && self.has_manual_edit(&path)
            {
                path.set(&mut restored, value);
            }
        }
        restored
    }

    /// Returns whether the live value at `pointer` may come from a Secret.
    pub(crate) fn is_secret_field(&self, pointer: &str) -> bool {
        (self.declarations.iter()).any(|declaration| declaration.is_secret_field(pointer))
    }

    /// Hides the parts of the `value` at `pointer` that must not be shown.
    pub(crate) fn hide(&self, value: &mut Value, pointer: &str) {
        let is_public = self.source.is_public() || self.has_manual_edit(&FieldPath::parse(pointer));
        // Apart from the fields that `is_secret_field` selects, a number is hidden only if a
        // controller that reads Secrets is known to have written it. Knowing that takes the field
        // managers, unless the object is in neither commit.
        let may_be_outdated = self.managers.is_some() || self.declarations.is_empty();
        let shows_numbers = is_public || self.source != Source::Secret || !may_be_outdated;

        visit_scalars(value, pointer, &mut |pointer, scalar| {
            let text = scalar_text(scalar);
            if text.lines().all(|line| self.git_lines.contains(line)) {
                return;
            }

            let is_shown = if scalar.is_number() {
                shows_numbers
            } else {
                is_public && is_known_text(pointer, &text)
            };
            if is_shown && !self.is_secret_field(pointer) {
                *scalar = self.filled_values.redact_json(scalar);
            } else {
                *scalar = self.keep_git_lines(&text).into();
            }
        });
    }

    fn keep_git_lines(&self, text: &str) -> String {
        let shown = text.split('\n').map(|line| {
            let is_in_git = line.is_empty() || self.git_lines.contains(line);
            if is_in_git { line } else { REDACTED }
        });
        shown.collect::<Vec<_>>().join("\n")
    }

    fn has_manual_edit(&self, path: &FieldPath) -> bool {
        (self.managers.as_ref())
            .is_some_and(|managers| has_manual_edit(managers, self.method, path))
    }
}

/// Returns the `live` cluster with only the values that a preview would show. `manifest` is that in
/// Git, unless Helm renders it, and `substitution` is that of its Flux Kustomization.
pub(crate) fn hide_live_values(
    live: &Value,
    declared: &Cluster,
    manifest: Option<&Value>,
    substitution: Option<&Substitution>,
) -> Value {
    let has_secret_variables = substitution.is_some_and(Substitution::may_have_secrets);
    let mut origins = Origins {
        source: if has_secret_variables {
            Source::Secret
        } else {
            secret_filter().source_of(live).min(Source::Unknown)
        },
        managers: Some(Vec::new()),
        ..Origins::default()
    };
    let source = &declared.backup_source;
    let predicted = source.predicted_object().map(|object| &object.value);
    if let Some(manifest) = predicted.or(manifest) {
        origins.add_prediction(manifest, UnreadValues::from_source(source));
    }

    let mut shown = origins.restore_references(live);
    origins.hide(&mut shown["spec"], "/spec");
    shown
}

/// Like [`Origins::restore_references`], for the `stringData` of a Secret, which the API server
/// stores in `data`.
pub(crate) fn restore_string_data(live: &mut Value, manifest: &Value, controller: &RootController) {
    let entries = manifest["stringData"].as_object().into_iter().flatten();
    for (key, text) in entries.filter(|_| is_secret(manifest)) {
        let text = text.as_str().unwrap_or_default();
        if split_at_references(text, controller.flux.substitution.as_ref()).len() > 1
            && let Some(value) = live.get_mut("data").and_then(|data| data.get_mut(key))
        {
            *value = encode_base64(text.as_bytes()).into();
        }
    }
}

fn lines(mut value: Value) -> Vec<String> {
    let mut lines = Vec::new();
    visit_scalars(&mut value, "", &mut |_, scalar| {
        lines.extend(scalar_text(scalar).lines().map(str::to_owned));
    });
    lines
}
