//! Keeps an apply from changing the fields that its controller's rules ignore.

use serde_json::Value;

use super::prediction::ApplyInput;
use crate::model::finding::{Finding, ids};
use crate::preview::api_server::managed_fields::field_managers;
use crate::preview::controller::selector::SelectorMatch;
use crate::preview::diff::field_path::FieldPath;

/// A manifest after the ignore rules were applied.
pub(crate) struct FilteredManifest {
    pub(crate) sent: Value,
    /// Names the last ignored field and its rule.
    pub(crate) skip_reason: Option<String>,
    /// Warnings about rules that could not be evaluated.
    pub(crate) findings: Vec<Finding>,
}

/// Replaces the ignored fields of the manifest with their live values, so that the apply does not
/// change them.
pub(crate) fn apply_ignore_rules(input: &ApplyInput<'_>) -> FilteredManifest {
    let mut sent = input.sent.clone();
    let mut skip_reason = None;
    let mut findings = Vec::new();
    let is_flux = input.controller.method.is_flux();
    let argo = &input.controller.argo;
    let live_managers = field_managers(input.live).unwrap_or_default();
    let rules = if is_flux {
        &input.controller.flux.ignore_rules
    } else {
        &argo.ignore_rules
    };

    for rule in rules.iter().filter(|rule| rule.may_apply_to(input.id)) {
        if rule.has_expressions {
            let message = format!(
                "leeward does not evaluate `{}.jqPathExpressions`",
                rule.location
            );
            findings.push(Finding::warn(ids::NOT_MODELLED, message));
        }

        // Argo CD overwrites ignored fields unless `RespectIgnoreDifferences=true` is set.
        if !is_flux && !argo.keeps_ignored_fields_on_sync() {
            continue;
        }

        let fields_of_ignored_managers = live_managers
            .iter()
            .filter(|manager| rule.managers.contains(&manager.name))
            .flat_map(|manager| manager.fields.leaves(&FieldPath::default()));
        for path in rule.paths.iter().cloned().chain(fields_of_ignored_managers) {
            match path.get(input.live) {
                Some(value) => path.set(&mut sent, value.clone()),
                None => path.remove(&mut sent),
            }
            skip_reason = Some(format!(
                "`{}` leaves `{}` alone",
                rule.location,
                path.dotted()
            ));
        }

        if is_flux && rule.target.matches(input.id) == SelectorMatch::Unsure {
            let message = format!(
                "whether `{}` applies to this object is not known: assuming that it does",
                rule.location
            );
            findings.push(Finding::warn(ids::NOT_MODELLED, message));
        }
    }

    FilteredManifest {
        sent,
        skip_reason,
        findings,
    }
}
