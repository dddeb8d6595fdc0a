//! The `list` generator, whose outputs are written in the set.

use serde_json::Value;

use super::output::{Output, describe_rejection};
use super::parameters::Syntax;
use crate::model::json_fields::{items, non_empty};
use crate::model::yaml;

/// Returns an output for each entry of `elements`, and then for each of `elementsYaml`.
pub(super) fn evaluate(settings: &Value, syntax: Syntax) -> Vec<Output> {
    let mut outputs: Vec<Output> = items(&settings["elements"])
        .iter()
        .map(|element| convert_element(element, syntax))
        .collect();
    if let Some(text) = non_empty(&settings["elementsYaml"]) {
        outputs.extend(parse_elements(text));
    }
    outputs
}

fn convert_element(element: &Value, syntax: Syntax) -> Output {
    let Some(fields) = element.as_object() else {
        return Output::rejected("an element of its list is not a mapping");
    };

    let mut output = Output::exact(syntax.arrange(fields.clone()));
    if syntax == Syntax::FastTemplate {
        let invalid = fields.iter().find(|(name, value)| match value {
            Value::Object(values) if *name == "values" => !values.values().all(Value::is_string),
            _ => !value.is_string(),
        });
        output.add_doubt(
            invalid.map(|(name, _)| {
                describe_rejection(&format!("`{name}` in its list is not a string"))
            }),
        );
    }
    output
}

/// Parses `elementsYaml`. Argo CD does not flatten these elements in either syntax.
fn parse_elements(text: &str) -> Vec<Output> {
    if text.contains("{{") {
        return vec![Output::open_ended(
            "its `elementsYaml` needs an unknown value",
        )];
    }

    let invalid = || Output::rejected("its `elementsYaml` is not a list of mappings");
    let Ok(documents) = yaml::parse_helm_values(text) else {
        return vec![invalid()];
    };
    match documents.first() {
        None => Vec::new(),
        Some(Value::Array(elements)) => elements
            .iter()
            .map(|element| element.as_object().cloned())
            .map(|fields| fields.map_or_else(invalid, Output::exact))
            .collect(),
        Some(_) => vec![invalid()],
    }
}
