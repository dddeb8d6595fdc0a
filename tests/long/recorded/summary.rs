//! Reduces a JSON report to the values that a script decides on.

use std::fmt::Write as _;

use serde_json::Value;

/// The fields that say what an object is about.
const SUBJECT_FIELDS: &[&str] = &[
    "cluster",
    "check",
    "name",
    "path",
    "incident",
    "stage",
    "storage",
    "target",
    "operation",
];

/// The fields that hold a result. An object without any of them gets no line.
const RESULT_FIELDS: &[&str] = &[
    "kind",
    "id",
    "level",
    "action",
    "state",
    "standing",
    "verdict",
    "outcome",
    "reason",
    "problem",
    "cause",
    "confidence",
    "calls_for",
    "basis",
    "is_refused",
    "works",
];

/// Returns a line for each object with a result, and the leeward command that the report suggests.
pub(super) fn summarize(report: &Value) -> String {
    let mut text = String::new();
    write_results(&mut text, "report", report, 0);

    if let Some(next) = report["next"].as_str()
        && next.starts_with("leeward ")
    {
        writeln!(text, "next: {next}").unwrap();
    }
    text
}

fn write_results(text: &mut String, name: &str, value: &Value, depth: usize) {
    match value {
        Value::Array(items) => {
            for item in items {
                write_results(text, name, item, depth);
            }
        }
        Value::Object(fields) => {
            let results = format_fields(value, RESULT_FIELDS);
            let mut nested = String::new();
            for (name, field) in fields {
                write_results(&mut nested, name, field, depth + 1);
            }

            if !results.is_empty() || !nested.is_empty() {
                let indent = "  ".repeat(depth);
                let subject = format_fields(value, SUBJECT_FIELDS);
                write!(text, "{indent}{name}:{subject}{results}\n{nested}").unwrap();
            }
        }
        _ => {}
    }
}

/// Returns ` NAME=VALUE` for each of these fields that is a boolean or a single word. In some
/// reports, a field of the same name holds a sentence.
fn format_fields(object: &Value, names: &[&str]) -> String {
    let mut text = String::new();
    for name in names {
        match &object[name] {
            Value::Bool(value) => write!(text, " {name}={value}").unwrap(),
            Value::String(value) if !value.is_empty() && !value.contains(' ') => {
                write!(text, " {name}={value}").unwrap();
            }
            _ => {}
        }
    }
    text
}
