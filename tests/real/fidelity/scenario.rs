//! Loads `scenarios.yaml`. A scenario has the objects in Git before a change, edits of the live
//! cluster, and the change.

use std::collections::BTreeMap;

use leeward_core::model::yaml;
use serde_json::{Value, json};

use super::ControllerMode;
use crate::support::json::merge_patch;

/// The objects that scenarios start from.
const BASES: &str = include_str!("bases.yaml");
const SCENARIOS: &str = include_str!("scenarios.yaml");
/// The classes of scenarios. The default run has exactly one scenario of each.
const CLASSES: [&str; 16] = [
    "a Secret",
    "a change of the owner's settings",
    "a key of Git edited by hand",
    "a key that Git lacks",
    "a list of schedules edited",
    "a storage added by hand",
    "an annotation added",
    "an object removed",
    "another manager",
    "defaults",
    "last-applied is missing",
    "the controller's settings",
    "the operator's own writes",
    "the owner's patches",
    "two managers",
    "what cannot be changed",
];
/// The additional classes for server-side apply. With client-side apply, `preview` does not predict
/// their outcome.
const SERVER_SIDE_CLASSES: [&str; 1] = ["an undeclared field"];
/// The additional classes for Flux.
const FLUX_CLASSES: [&str; 1] = ["a change of variables"];
/// The word in a scenario that stands for its namespace.
const NAMESPACE_PLACEHOLDER: &str = "NAMESPACE";

/// One entry of `scenarios.yaml`, placed in its own namespace.
#[derive(Debug, Clone)]
pub(crate) struct FidelityScenario {
    pub(crate) name: String,
    /// The folder in Git.
    pub(crate) folder: String,
    pub(crate) namespace: String,
    /// The objects in Git before the change, by their key in `bases.yaml`.
    pub(crate) before: BTreeMap<String, Value>,
    /// The objects in Git after the change.
    pub(crate) after: BTreeMap<String, Value>,
    /// The edits of the live cluster.
    pub(crate) live_edits: Vec<Value>,
    /// The owner before the change. That is the `Kustomization` or `Application` that deploys the
    /// folder.
    pub(crate) owner_before: OwnerSettings,
    pub(crate) owner_after: OwnerSettings,
    /// Further kustomizations, and further fields of the folder's own, by path in the folder.
    pub(crate) kustomizations: Value,
    /// Whether the live effect must equal the change in Git.
    pub(crate) is_exact: bool,
    /// The ids of all warnings that an exact scenario has.
    pub(crate) warnings: Vec<Value>,
}

/// What a scenario sets for its owner in one commit.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct OwnerSettings {
    /// The patches for its `spec`, in order.
    pub(crate) spec_patches: Vec<Value>,
    /// The data of a ConfigMap beside the owner, which is named after the scenario's namespace.
    pub(crate) variables: Option<Value>,
}

/// Returns the scenarios to run with a controller.
pub(crate) fn scenarios(controller: ControllerMode) -> Vec<FidelityScenario> {
    let bases = yaml::parse_documents(BASES).unwrap().remove(0);
    let entries = yaml::parse_documents(SCENARIOS).unwrap().remove(0);
    let entries = entries.as_array().unwrap().iter().enumerate();
    // `only` limits a scenario to the listed controllers.
    let applies = |(_, entry): &(usize, &Value)| match entry.get("only").and_then(Value::as_array) {
        Some(only) => only.iter().any(|id| id == controller.controller_id()),
        None => true,
    };
    let entries: Vec<(usize, &Value)> = entries.filter(applies).collect();

    // Only the scenario that represents a class in the default run has the field `class`.
    let mut classes: Vec<&str> = entries
        .iter()
        .filter_map(|(_, entry)| entry.get("class")?.as_str())
        .collect();
    classes.sort_unstable();
    assert_eq!(
        classes,
        required_classes(controller),
        "a class of the table has no scenario for {}, or several",
        controller.name()
    );

    let is_selected = |entry: &Value| is_full_run() || entry.get("class").is_some();
    let selected = entries.into_iter().filter(|(_, entry)| is_selected(entry));
    selected
        .map(|(number, entry)| parse_scenario(controller, number, entry, &bases))
        .collect()
}

/// Returns the classes that must have a scenario for a controller, in sorted order.
fn required_classes(controller: ControllerMode) -> Vec<&'static str> {
    let mut classes = CLASSES.to_vec();
    if matches!(
        controller,
        ControllerMode::Flux | ControllerMode::ArgoServerSide
    ) {
        classes.extend(SERVER_SIDE_CLASSES);
    }
    if controller == ControllerMode::Flux {
        classes.extend(FLUX_CLASSES);
    }

    classes.sort_unstable();
    classes
}

/// Returns whether `LEEWARD_FIDELITY=all` is set.
#[expect(
    clippy::disallowed_methods,
    reason = "the environment selects a long run"
)]
pub(crate) fn is_full_run() -> bool {
    std::env::var_os("LEEWARD_FIDELITY").is_some_and(|value| value == "all")
}

fn parse_scenario(
    controller: ControllerMode,
    number: usize,
    entry: &Value,
    bases: &Value,
) -> FidelityScenario {
    let namespace = format!("{}-{number:02}", controller.name());
    let entry = entry.to_string().replace(NAMESPACE_PLACEHOLDER, &namespace);
    let entry: Value = serde_json::from_str(&entry).unwrap();

    let in_namespace = |mut object: Value| {
        object["metadata"]["namespace"] = json!(entry["namespace"].as_str().unwrap_or(&namespace));
        object
    };
    let names = entry["objects"]
        .as_array()
        .unwrap()
        .iter()
        .map(|name| name.as_str().unwrap());
    let before: BTreeMap<String, Value> = names
        .map(|name| (name.to_owned(), in_namespace(bases[name].clone())))
        .collect();
    let mut after = before.clone();

    // `git` is the change: null deletes an object, a known name patches one, a new name adds one.
    for (name, change) in entry["git"].as_object().unwrap() {
        match (after.get_mut(name), change) {
            (_, Value::Null) => drop(after.remove(name)),
            (Some(object), change) => merge_patch(object, change),
            (None, change) => drop(after.insert(name.clone(), in_namespace(change.clone()))),
        }
    }

    FidelityScenario {
        name: entry["name"].as_str().unwrap().to_owned(),
        folder: format!("s{number:02}"),
        namespace,
        before,
        after,
        live_edits: entry["live"].as_array().cloned().unwrap_or_default(),
        owner_before: parse_owner(controller, &[&entry]),
        owner_after: parse_owner(controller, &[&entry, &entry["then"]]),
        kustomizations: entry["kustomizations"].clone(),
        is_exact: entry["exact"] == true,
        warnings: entry["warnings"].as_array().cloned().unwrap_or_default(),
    }
}

/// Reads the settings of an owner. Each of `layers` overrides those before it.
fn parse_owner(controller: ControllerMode, layers: &[&Value]) -> OwnerSettings {
    let patch_key = if controller == ControllerMode::Flux {
        "flux"
    } else {
        "argocd"
    };
    let values = |key| {
        layers
            .iter()
            .filter_map(move |layer| layer.get(key).cloned())
    };

    OwnerSettings {
        spec_patches: values(patch_key).collect(),
        variables: values("variables").next_back(),
    }
}
