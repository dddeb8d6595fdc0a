//! Tells a controller with which owners the base and the head were built.
//!
//! The live owner has the settings of the base, unless it has drifted. After the merge, it has those
//! of the head. So each side of a preview gets its own variables and common metadata.

use std::collections::BTreeMap;

use serde_json::Value;

use super::RootController;
use super::post_build::PostBuild;
use super::settings::UnmodelledSetting;
use crate::discovery::build_settings::{FLUX_BUILD_FIELDS, is_evaluated_argo_option};
use crate::model::substitution::Substitution;

impl RootController {
    /// Records that the objects of the base and the head were built with the settings of these
    /// owners.
    #[must_use]
    pub fn with_built_owners(mut self, before: Option<&Value>, after: Option<&Value>) -> Self {
        let (Some(before), Some(after)) = (before.or(after), after.or(before)) else {
            return self;
        };

        // A setting is no longer unmodelled if one of the two builds already shows its effect.
        let manifest = &self.manifest;
        let is_unbuilt = |setting: &UnmodelledSetting| {
            !is_built(&setting.field, manifest, before)
                && !is_built(&setting.field, manifest, after)
        };
        self.flux.unmodelled_settings.retain(is_unbuilt);
        self.argo.unmodelled_settings.retain(is_unbuilt);
        if !self.method.is_flux() {
            return self;
        }

        // `previous` gets the settings from before the merge: the live ones if the owner was read,
        // and otherwise those of the base. `self` gets the same settings plus the change in Git.
        let old = PostBuild::read(before);
        let new = PostBuild::read(after);
        let mut previous = self.clone();
        if self.is_live {
            previous.add_inlined_variables(&old);
        } else {
            previous.flux.substitution.clone_from(&old.substitution);
            previous.flux.labels.clone_from(&old.labels);
            previous.flux.annotations.clone_from(&old.annotations);
        }

        self.flux.substitution = change_variables(&previous, &old, &new);
        self.flux.labels = change_entries(&previous.flux.labels, &old.labels, &new.labels);
        self.flux.annotations = change_entries(
            &previous.flux.annotations,
            &old.annotations,
            &new.annotations,
        );

        previous.in_git = old;
        self.in_git = new;
        self.previous = Some(Box::new(previous));
        self
    }

    /// Adds the variables that Git has for the live owner's `substituteFrom`.
    fn add_inlined_variables(&mut self, in_git: &PostBuild) {
        let (Some(live), Some(declared)) = (&mut self.flux.substitution, &in_git.substitution)
        else {
            return;
        };
        if in_git.inlined_sources.is_empty() {
            return;
        }

        live.sources
            .retain(|source| !in_git.inlined_sources.contains(source));
        for (name, value) in &declared.variables {
            let entry = live.variables.entry(name.clone());
            entry.or_insert_with(|| value.clone());
        }
    }
}

/// Returns whether a build with the settings of `built` shows the effect of `field` of `owner`.
fn is_built(field: &str, owner: &Value, built: &Value) -> bool {
    let pointer = format!("/{}", field.replace(['.', '['], "/").replace(']', ""));
    let Some(value) = owner.pointer(&pointer) else {
        return false;
    };

    let first_name = |path: &str| path.split(['.', '[']).next().unwrap_or_default().to_owned();
    let is_evaluated = match field.split_once(".kustomize.") {
        Some((_, option)) => is_evaluated_argo_option(&first_name(option), value),
        None => (field.strip_prefix("spec."))
            .is_some_and(|name| FLUX_BUILD_FIELDS.contains(&first_name(name).as_str())),
    };
    is_evaluated && built.pointer(&pointer) == Some(value)
}

/// Returns the variables of `current` after Git has changed from `old` to `new`.
fn change_variables(
    current: &RootController,
    old: &PostBuild,
    new: &PostBuild,
) -> Option<Substitution> {
    let current = &current.flux.substitution;
    let (Some(current), Some(old), Some(new)) = (current, &old.substitution, &new.substitution)
    else {
        let is_changed = old.substitution != new.substitution;
        return if is_changed {
            &new.substitution
        } else {
            current
        }
        .clone();
    };

    let sources = if old.sources == new.sources {
        &current.sources
    } else {
        &new.sources
    };
    Some(Substitution {
        variables: change_entries(&current.variables, &old.variables, &new.variables),
        sources: sources.clone(),
    })
}

/// Returns `current` after Git has changed from `old` to `new`. The other entries stay.
fn change_entries(
    current: &BTreeMap<String, String>,
    old: &BTreeMap<String, String>,
    new: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let mut changed = current.clone();
    changed.retain(|key, _| new.contains_key(key) || !old.contains_key(key));
    for (key, value) in new {
        if old.get(key) != Some(value) {
            changed.insert(key.clone(), value.clone());
        }
    }
    changed
}
