//! Compares the backup settings that the chart should render with the live cluster.

use serde_json::Value;

use crate::model::backup_source::BackupSource;
use crate::model::substitution::find_variable;
use crate::preview::schema::KindSchema;

/// The settings that decide where backups go. They count even if they are the chart's defaults.
const ROUTING_FIELDS: [&str; 4] = ["storages", "schedule", "enabled", "storageName"];

#[derive(Debug, Default, PartialEq, Eq)]
pub(in crate::verify) struct PredictionDiff {
    /// The paths of the predicted fields that the live object lacks or sets otherwise.
    pub(in crate::verify) drifted: Vec<String>,
    /// The paths of the fields whose value has a Flux variable that Git does not define.
    pub(in crate::verify) with_variables: Vec<String>,
}

/// Returns `None` if the cluster does not come from a chart.
pub(in crate::verify) fn compare_prediction(
    source: &BackupSource,
    live: &Value,
    schema: &KindSchema,
) -> Option<PredictionDiff> {
    let predicted = &source.predicted_object()?.value;
    let values = source.release()?.merged_values(source.document()?).ok()?;

    // Leave the chart's defaults out of the comparison. They depend on the exact chart version, and
    // a layer of values that leeward cannot read may override them.
    let mut expected = predicted["spec"]["backup"].clone();
    if let Some(pitr) = expected.get_mut("pitr") {
        remove_defaults(pitr, &values["backup"]["pitr"]);
    }
    remove_defaults(&mut expected, &values["backup"]);

    let mut comparison = Comparison {
        undeclared: schema.undeclared_fields(predicted),
        diff: PredictionDiff::default(),
    };
    comparison.compare("spec.backup", &expected, &live["spec"]["backup"]);

    let mut diff = comparison.diff;
    diff.drifted.dedup();
    Some(diff)
}

fn remove_defaults(settings: &mut Value, values: &Value) {
    if let Some(fields) = settings.as_object_mut() {
        fields.retain(|name, _| {
            name == "pitr" || ROUTING_FIELDS.contains(&name.as_str()) || !values[name].is_null()
        });
    }
}

struct Comparison {
    /// The paths of the predicted fields that the CRD does not declare. The chart passes unknown
    /// fields of storages and schedules on, but the API server drops them, so they may be absent.
    undeclared: Vec<String>,
    diff: PredictionDiff,
}

impl Comparison {
    /// Compares `expected` with `live` recursively, and records the differences. Fields that only
    /// the live object has do not count: they are defaults, or come from a layer that leeward
    /// cannot read.
    fn compare(&mut self, path: &str, expected: &Value, live: &Value) {
        if live.is_null() && self.undeclared.iter().any(|field| field == path) {
            return;
        }

        let is_same = match (expected, live) {
            (Value::Null, _) => true,
            (Value::Object(fields), Value::Object(_)) => {
                for (name, value) in fields {
                    self.compare(&format!("{path}.{name}"), value, &live[name]);
                }
                true
            }
            (Value::Array(items), Value::Array(others)) if items.len() == others.len() => {
                for (item, other) in items.iter().zip(others) {
                    self.compare(&format!("{path}[]"), item, other);
                }
                true
            }
            (_, Value::Null) => is_empty(expected),
            (Value::Number(number), Value::Number(other)) => number.as_f64() == other.as_f64(),
            (Value::String(_), _) if expected != live && find_variable(expected).is_some() => {
                self.diff.with_variables.push(path.to_owned());
                true
            }
            // A template does not keep the type of a scalar: the text "60" becomes a number.
            (Value::String(text), Value::Number(number)) => *text == number.to_string(),
            _ => expected == live,
        };

        if !is_same {
            let list_or_field = path.split("[]").next().unwrap_or(path);
            self.diff.drifted.push(list_or_field.to_owned());
        }
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Object(fields) => fields.values().all(is_empty),
        Value::Array(items) => items.is_empty(),
        Value::String(text) => text.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}
