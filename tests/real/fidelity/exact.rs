//! Checks the scenarios without drift, in which the live effect must equal the change in Git.
//!
//! `compare` has shown that the controller then has that effect.

use std::collections::BTreeMap;

use serde_json::Value;

use super::compare::{Accuracy, ObjectComparison};
use super::scenario::FidelityScenario;

/// Asserts that the preview of each exact scenario is certain, complete and free of false warnings.
pub(crate) fn assert_exact(
    scenarios: &[FidelityScenario],
    previews: &BTreeMap<String, Value>,
    comparisons: &[ObjectComparison],
) {
    let mut failures = Vec::new();
    for scenario in scenarios.iter().filter(|scenario| scenario.is_exact) {
        let root = previews.get(&scenario.folder).unwrap_or(&Value::Null);
        let compared: Vec<&ObjectComparison> = comparisons
            .iter()
            .filter(|comparison| comparison.folder == scenario.folder)
            .collect();

        let faults = find_faults(scenario, root, &compared);
        if !faults.is_empty() {
            failures.push(format!("{}: {}\n{root}", scenario.name, faults.join("; ")));
        }
    }

    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

fn find_faults(
    scenario: &FidelityScenario,
    root: &Value,
    comparisons: &[&ObjectComparison],
) -> Vec<String> {
    let mut faults = Vec::new();
    let warnings = list_warnings(root);
    if warnings != scenario.warnings {
        faults.push(format!("the warnings are {warnings:?}"));
    }
    if !comparisons.iter().any(|comparison| comparison.has_changed) {
        faults.push("the controller has changed nothing".to_owned());
    }
    for comparison in comparisons {
        if [&comparison.without_dry_run, &comparison.with_dry_run] != [&Accuracy::Equal; 2] {
            faults.push(format!("{} is not predicted", comparison.object));
        }
    }

    for object in items(&root["objects"]) {
        let name = &object["id"]["name"];
        for list in ["drift", "unsure"] {
            if !items(&object[list]).is_empty() {
                faults.push(format!("{name} has entries in `{list}`"));
            }
        }
        if !has_intended_effect(object) {
            faults.push(format!("the effect on {name} is not the change in Git"));
        }
    }
    faults
}

/// Returns whether the same fields change in Git and in the cluster, between the same values. A live
/// value also has the defaults of the API server, and a whole object has the controller's marks.
fn has_intended_effect(object: &Value) -> bool {
    let intended = items(&object["intended"]);
    let effective = items(&object["effective"]);
    let is_whole = object["action"] == "create" || object["action"] == "delete";
    let is_effective = |change: &Value| effective.iter().any(|effect| is_subset(change, effect));

    intended.iter().all(is_effective) && (is_whole || intended.len() == effective.len())
}

/// Returns whether `whole` equals `part`, apart from further keys in its mappings.
fn is_subset(part: &Value, whole: &Value) -> bool {
    match (part, whole) {
        (Value::Object(part), Value::Object(whole)) => part
            .iter()
            .all(|(key, value)| whole.get(key).is_some_and(|other| is_subset(value, other))),
        (Value::Array(part), Value::Array(whole)) => {
            part.len() == whole.len() && part.iter().zip(whole).all(|(a, b)| is_subset(a, b))
        }
        _ => part == whole,
    }
}

/// Returns the ids of the warnings on a root and on its objects.
fn list_warnings(root: &Value) -> Vec<Value> {
    std::iter::once(root)
        .chain(items(&root["objects"]))
        .flat_map(|entry| items(&entry["findings"]))
        .filter(|finding| finding["level"] != "note")
        .map(|finding| finding["id"].clone())
        .collect()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
