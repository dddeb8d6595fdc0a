//! Compares the preview of an object with the live object after the merge.
//!
//! Applying the preview's `effective` changes to the old object must give the new one, apart from
//! server-managed fields. Each change has a JSON `pointer` and, unless it removes the field, the
//! new value `after`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::scenario::FidelityScenario;

/// Longer values are truncated in messages.
const MAX_VALUE_LENGTH: usize = 160;

/// Live objects by namespace, kind and name.
pub(crate) type LiveObjectMap = BTreeMap<(String, String, String), Value>;

/// Whether a prediction was right.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Accuracy {
    Equal,
    /// The preview said that it cannot predict the result, for this reason.
    CannotTell(String),
    /// The object differs from the prediction at these paths.
    Differs(Vec<String>),
}

/// The result for one object of one scenario.
#[derive(Debug, Clone)]
pub(crate) struct ObjectComparison {
    /// The folder of the scenario.
    pub(crate) folder: String,
    /// Kind and name.
    pub(crate) object: String,
    /// The predicted action, such as `change` or `create`.
    pub(crate) action: String,
    /// The accuracy of a plain preview.
    pub(crate) without_dry_run: Accuracy,
    /// The accuracy with `--server-dry-run`.
    pub(crate) with_dry_run: Accuracy,
    /// Whether the object changed at all.
    pub(crate) has_changed: bool,
}

/// Returns a comparison for each object of the scenario, before or after the change.
///
/// `without_dry_run` and `with_dry_run` hold the preview of each folder.
pub(crate) fn compare_scenario(
    scenario: &FidelityScenario,
    without_dry_run: &BTreeMap<String, Value>,
    with_dry_run: &BTreeMap<String, Value>,
    before: &LiveObjectMap,
    after: &LiveObjectMap,
) -> Vec<ObjectComparison> {
    let kinds_and_names = if scenario.is_exact {
        list_deployed_objects(scenario, without_dry_run, [before, after])
    } else {
        let objects = scenario.before.values().chain(scenario.after.values());
        objects
            .map(|object| kind_and_name(object, &object["metadata"]))
            .collect()
    };

    let mut comparisons = Vec::new();
    for (kind, name) in kinds_and_names {
        let key = (scenario.namespace.clone(), kind.clone(), name.clone());
        let old = before.get(&key);
        let actual = after.get(&key);
        let prediction = find_prediction(without_dry_run, scenario, &kind, &name);
        comparisons.push(ObjectComparison {
            folder: scenario.folder.clone(),
            object: format!("{kind}/{name}"),
            action: prediction["action"]
                .as_str()
                .unwrap_or("not named")
                .to_owned(),
            without_dry_run: rate_prediction(prediction, old, actual),
            with_dry_run: rate_prediction(
                find_prediction(with_dry_run, scenario, &kind, &name),
                old,
                actual,
            ),
            has_changed: old.map(|old| strip_server_fields(old.clone()))
                != actual.map(|actual| strip_server_fields(actual.clone())),
        });
    }

    comparisons
}

/// Returns the objects that the controller has applied or the preview names. The settings of an owner
/// can rename, add and remove those in Git.
fn list_deployed_objects(
    scenario: &FidelityScenario,
    previews: &BTreeMap<String, Value>,
    states: [&LiveObjectMap; 2],
) -> BTreeSet<(String, String)> {
    let is_applied = |metadata: &Value| {
        metadata["labels"]["kustomize.toolkit.fluxcd.io/name"].is_string()
            || metadata["annotations"]["argocd.argoproj.io/tracking-id"].is_string()
    };
    let applied = (states.into_iter().flat_map(BTreeMap::values))
        .filter(|object| object["metadata"]["namespace"] == scenario.namespace)
        .filter(|object| is_applied(&object["metadata"]))
        .map(|object| kind_and_name(object, &object["metadata"]));

    let root = previews.get(&scenario.folder);
    let predictions = root.and_then(|root| root["objects"].as_array());
    let named = (predictions.into_iter().flatten())
        .map(|object| kind_and_name(&object["id"], &object["id"]));
    applied.chain(named).collect()
}

fn kind_and_name(with_kind: &Value, with_name: &Value) -> (String, String) {
    (
        with_kind["kind"].as_str().unwrap().to_owned(),
        with_name["name"].as_str().unwrap().to_owned(),
    )
}

/// Returns the preview's entry for an object, or null.
fn find_prediction<'a>(
    previews: &'a BTreeMap<String, Value>,
    scenario: &FidelityScenario,
    kind: &str,
    name: &str,
) -> &'a Value {
    let objects = previews
        .get(&scenario.folder)
        .and_then(|root| root["objects"].as_array());
    let is_match = |object: &&Value| object["id"]["kind"] == kind && object["id"]["name"] == name;
    objects
        .into_iter()
        .flatten()
        .find(is_match)
        .unwrap_or(&Value::Null)
}

/// Compares a prediction with the object before (`old`) and after (`actual`) the merge.
fn rate_prediction(prediction: &Value, old: Option<&Value>, actual: Option<&Value>) -> Accuracy {
    if prediction.is_null() {
        return Accuracy::Differs(vec!["the preview does not name the object".to_owned()]);
    }
    if prediction["action"] == "cannot-tell" {
        let reason = prediction["trouble"]["fact"].as_str().unwrap_or_default();
        return Accuracy::CannotTell(reason.to_owned());
    }
    let stays_absent = prediction["action"] == "unchanged" && old.is_none() && actual.is_none();
    if stays_absent {
        return Accuracy::Equal;
    }

    let mut differences = find_differences(prediction, old, actual);
    differences.extend(unchanged_masked_fields(prediction, old, actual));

    let (unsure, wrong): (Vec<String>, Vec<String>) = differences
        .into_iter()
        .partition(|difference| is_marked_unsure(prediction, difference));
    if !wrong.is_empty() {
        Accuracy::Differs(wrong)
    } else if !unsure.is_empty() {
        Accuracy::CannotTell(unsure.join(", "))
    } else {
        Accuracy::Equal
    }
}

/// Applies the prediction to `old`, and describes each difference from `actual`.
fn find_differences(
    prediction: &Value,
    old: Option<&Value>,
    actual: Option<&Value>,
) -> Vec<String> {
    let action = prediction["action"].as_str().unwrap_or_default();
    let predicted = match (action, old) {
        ("delete", _) => None,
        ("create", _) | (_, None) => Some(apply_changes(json!({}), prediction)),
        (_, Some(old)) => Some(apply_changes(old.clone(), prediction)),
    };
    let mut findings = prediction["findings"].as_array().into_iter().flatten();
    let is_new = action == "create" || findings.any(|finding| finding["id"] == "recreates-object");

    let mut differences = Vec::new();
    match (
        predicted.map(strip_server_fields),
        actual.cloned().map(strip_server_fields),
    ) {
        (None, None) => {}
        (Some(predicted), Some(actual)) => {
            collect_differences("", &predicted, &actual, is_new, &mut differences);
        }
        (Some(_), None) => differences.push("the object is gone".to_owned()),
        (None, Some(_)) => differences.push("the object is there".to_owned()),
    }
    differences
}

/// Returns whether a difference is within a field that the preview said it could not predict.
fn is_marked_unsure(prediction: &Value, difference: &str) -> bool {
    let unsure_fields = prediction["unsure"].as_array().into_iter().flatten();
    unsure_fields
        .filter_map(|field| field["pointer"].as_str())
        .any(|pointer| difference == pointer || difference.starts_with(&format!("{pointer}/")))
}

/// Returns the secret fields, shown as `***`, that were predicted to change but did not.
fn unchanged_masked_fields(
    prediction: &Value,
    old: Option<&Value>,
    actual: Option<&Value>,
) -> Vec<String> {
    let (Some(old), Some(actual)) = (old, actual) else {
        return Vec::new();
    };

    let changes = prediction["effective"].as_array().into_iter().flatten();
    let masked = changes.filter(|change| {
        change["after"]
            .as_str()
            .is_some_and(|text| text.starts_with("***"))
    });
    let pointers = masked.filter_map(|change| change["pointer"].as_str());

    pointers
        .filter(|pointer| old.pointer(pointer) == actual.pointer(pointer))
        .map(str::to_owned)
        .collect()
}

/// Applies the prediction's `effective` changes to an object.
fn apply_changes(mut object: Value, prediction: &Value) -> Value {
    for change in prediction["effective"].as_array().into_iter().flatten() {
        let pointer = change["pointer"].as_str().unwrap();
        set_pointer(&mut object, pointer, change.get("after"));
    }
    object
}

/// Sets or removes the value at a JSON pointer. Missing parents are created, also for a removal.
fn set_pointer(object: &mut Value, pointer: &str, after: Option<&Value>) {
    let unescaped = |part: &str| part.replace("~1", "/").replace("~0", "~");
    let parts: Vec<String> = pointer.split('/').skip(1).map(unescaped).collect();
    let Some((last, parents)) = parts.split_last() else {
        *object = after.cloned().unwrap_or_default();
        return;
    };

    let mut current = object;
    for part in parents {
        if !current.is_object() {
            *current = json!({});
        }
        current = current
            .as_object_mut()
            .unwrap()
            .entry(part.clone())
            .or_insert(json!({}));
    }

    if !current.is_object() {
        *current = json!({});
    }

    let fields = current.as_object_mut().unwrap();
    match after {
        Some(value) => drop(fields.insert(last.clone(), value.clone())),
        None => drop(fields.remove(last)),
    }
}

/// Removes the server-managed fields and the controllers' bookkeeping annotations.
fn strip_server_fields(mut object: Value) -> Value {
    let fields = object.as_object_mut().expect("objects are maps");
    fields.retain(|key, _| !matches!(key.as_str(), "status" | "apiVersion" | "kind"));
    if let Some(metadata) = fields.get_mut("metadata").and_then(Value::as_object_mut) {
        for key in [
            "managedFields",
            "resourceVersion",
            "generation",
            "uid",
            "creationTimestamp",
            "selfLink",
        ] {
            metadata.remove(key);
        }

        if let Some(annotations) = metadata
            .get_mut("annotations")
            .and_then(Value::as_object_mut)
        {
            annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
            annotations.remove("deployment.kubernetes.io/revision");
        }
    }

    remove_empty_metadata(object)
}

/// Removes empty values from `metadata`, as the API server does.
fn remove_empty_metadata(mut object: Value) -> Value {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|_, value| *value != json!({}) && *value != json!([]) && !value.is_null());
    }
    object
}

/// Appends the paths at which two values differ. A new object may have extra fields, because the
/// server adds defaults.
fn collect_differences(
    pointer: &str,
    predicted: &Value,
    actual: &Value,
    is_new: bool,
    differences: &mut Vec<String>,
) {
    match (predicted, actual) {
        (Value::Object(left), Value::Object(right)) => {
            let keys: BTreeSet<&String> = left.keys().chain(right.keys()).collect();
            for key in keys {
                let path = format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"));
                match (left.get(key), right.get(key)) {
                    (Some(left), Some(right)) => {
                        collect_differences(&path, left, right, is_new, differences);
                    }
                    (None, Some(_)) if is_new => {}
                    (left, right) => differences.push(format_difference(&path, left, right)),
                }
            }
        }
        (Value::Array(left), Value::Array(right)) if left.len() == right.len() && is_new => {
            for (number, (left, right)) in left.iter().zip(right).enumerate() {
                collect_differences(
                    &format!("{pointer}/{number}"),
                    left,
                    right,
                    is_new,
                    differences,
                );
            }
        }
        // The preview masks possible secrets, so their values cannot be compared.
        (Value::String(text), _) if text.starts_with("***") => {}
        (left, right) if left == right => {}
        (left, right) => differences.push(format_difference(pointer, Some(left), Some(right))),
    }
}

/// Formats a path with its predicted and its actual value.
fn format_difference(pointer: &str, prediction: Option<&Value>, actual: Option<&Value>) -> String {
    let text = |value: Option<&Value>| {
        let text = value.map_or_else(|| "none".to_owned(), Value::to_string);
        if text.len() > MAX_VALUE_LENGTH {
            format!(
                "{}…",
                text.chars().take(MAX_VALUE_LENGTH).collect::<String>()
            )
        } else {
            text
        }
    };

    format!(
        "{pointer} (predicted {}, actual {})",
        text(prediction),
        text(actual)
    )
}
