//! The part of the `collector` check that is specific to a repair: does the binlog collector's
//! Deployment have the repaired settings?
//!
//! A collector with the old settings can run well enough to pass the rest of the check.

use serde_json::Value;

use super::verdict::{Check, CheckName};
use crate::model::backup::Storage;
use crate::model::incident::{Incident, Stage};
use crate::model::json_fields::items;
use crate::model::repair::RepairedSetting;
use crate::model::setting::{Setting, ValueType};
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};

/// Returns a waiting check if the Deployment `name`, which uploads to `storage`, lacks a setting.
pub fn check_collector_settings(
    name: &str,
    incident: &Incident,
    storage: &Storage,
    deployment: &Value,
) -> Option<Check> {
    let pod = &deployment["spec"]["template"]["spec"];
    let outdated = incident
        .settings_in_use()
        .iter()
        .filter(|setting| {
            setting.field.is_of_collector() || setting.storages.contains(&storage.name)
        })
        .find(|setting| !has_setting(pod, setting))?;

    let message = format!(
        "`{name}` lacks `{}: {}`: the operator updates it only while the cluster is ready",
        outdated.field.as_str(),
        outdated.value
    );
    // Suggest proposing the repair again. If the cluster is in `error`, the new proposal pauses
    // point-in-time recovery, which removes the outdated collector.
    let propose_again = SuggestedCommand::leeward(Subcommand::Propose)
        .flag(Flag::INCIDENT, &incident.id)
        .flag(Flag::CLUSTER, incident.cluster.to_selector())
        .flag(Flag::CONTEXT, placeholder("NAME"));
    let hint = (incident.stage == Stage::Protect).then_some(propose_again);
    Some(Check::waiting(CheckName::Collector, message).optional_hint(hint))
}

/// Compares a setting with the pod template, in the form that the operator gives it.
fn has_setting(pod: &Value, setting: &RepairedSetting) -> bool {
    let value = setting.value.as_str();
    let definition = setting.field.definition();
    let variable = definition.collector_variable.and_then(|name| {
        let mut variables = items(&pod["containers"])
            .iter()
            .flat_map(|container| items(&container["env"]));
        variables.find(|variable| variable["name"] == name)?["value"].as_str()
    });

    match definition.value_type {
        ValueType::Region | ValueType::OneOf(_) => variable == Some(value),
        ValueType::Url => variable.map(|url| url.trim_end_matches('/')) == Some(value),
        // Older operators do not pass these settings, so there may be nothing to wait for.
        ValueType::Seconds { .. } => {
            variable.is_none_or(|seconds| seconds.strip_suffix(".00").unwrap_or(seconds) == value)
        }
        ValueType::Bool if setting.field == Setting::VerifyTls => {
            variable.is_none_or(|verifies| verifies == value)
        }
        ValueType::Bool => variable.unwrap_or("false") == value,
        ValueType::SecretKey => items(&pod["volumes"]).iter().any(|volume| {
            let secret = &volume["secret"];
            let reference = secret["secretName"]
                .as_str()
                .zip(secret["items"][0]["key"].as_str());
            reference == value.split_once('/')
        }),
    }
}
