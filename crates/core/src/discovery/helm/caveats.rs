//! The warnings about a release that leeward can change: what it assumes, and what a change entails.

use serde_json::Value;

use super::local_chart::NAME_TEMPLATE;
use crate::model::finding::{Finding, ids};
use crate::model::helm::{self, FileDocument, Installer};
use crate::model::object::Object;

pub(super) fn describe_renaming(release: &helm::Release, values: &Value) -> Finding {
    let message = format!(
        "the umbrella chart redefines `{NAME_TEMPLATE}`, so the cluster may not be named `{}`",
        release.chart().cluster_name(values)
    );
    let hint = "before the first merge of an incident, set `fullnameOverride` next to `backup` to the cluster's real name";
    Finding::warn(ids::HELM_RELEASE_ASSUMED, message).hint(hint)
}

/// Warns if the release has no inline values yet. leeward's patch then tests that they are missing
/// before it creates them, so the build fails if somebody adds values later.
pub(super) fn describe_missing_values(
    release: &helm::Release,
    document: &Object,
) -> Option<Finding> {
    let location = &release.location;
    if location.file.is_some() || !location.read(&document.value).ok()?.is_null() {
        return None;
    }

    let message = format!(
        "the patch creates `{}{}`: if you add values there, the folder does not build until you propose \
         stage protect again",
        location.pointer, location.key
    );
    Some(Finding::warn(ids::HELM_VALUES_CREATED, message))
}

/// Returns a finding for each fact about the release that Git does not show.
pub(super) fn describe_assumptions(release: &helm::Release) -> Vec<Finding> {
    let mut findings = Vec::new();

    if !release.unread.is_empty() {
        let message = format!(
            "not read: {}; the cluster's backup settings may differ from the plan",
            release.unread.join(", ")
        );
        findings.push(Finding::warn(ids::HELM_VALUES_UNREAD, message));
    }
    if !release.chart_version.is_exact {
        let message = format!(
            "Git does not pin the version of the chart: assuming {}. An older operator ignores newer settings",
            release.chart_version.version
        );
        // `helmValues` has no effect on a release that another file declares.
        let location = &release.location;
        let has_only_values = location.pointer.is_empty()
            && (location.file.as_ref()).is_some_and(|file| file.path == release.file);
        let hint = if has_only_values {
            "set `chartVersion` under `helmValues` in leeward.yaml"
        } else {
            "pin the version of the chart"
        };
        findings.push(Finding::warn(ids::HELM_VERSION_ASSUMED, message).hint(hint));
    }

    match &release.location.file {
        Some(FileDocument { path, .. }) if release.installer == Installer::Other => {
            let message = format!(
                "`{path}` is edited in place: deploy it after the merge. Values outside Git, \
                     such as those of a pipeline, may override it"
            );
            findings.push(Finding::warn(ids::HELM_VALUES_EDITED, message));
        }
        None if release.location.is_text => {
            let message = "the patch tests the whole `values` string: after any edit of that string, \
                           its folder does not build until you propose stage protect again";
            findings.push(Finding::warn(ids::HELM_VALUES_TEXT, message));
        }
        _ => {}
    }
    findings
}
