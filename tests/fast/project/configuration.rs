//! Generates the tables of `docs/reference/configuration.md` from the JSON Schema of
//! `leeward.yaml`, and checks the example on that page.

use leeward_core::model::config::Config;
use serde_json::Value;

use super::generated_page::{assert_generated, read_page, table};

const PAGE: &str = "configuration.md";

/// The title of each section, and the JSON pointer to its object in the schema.
const SECTIONS: [(&str, &str); 10] = [
    ("Top-level fields", ""),
    ("Targets", "/$defs/TargetEntry"),
    ("CA certificate", "/$defs/CaEntry"),
    ("Clusters", "/$defs/ClusterEntry"),
    ("Helm values", "/$defs/HelmValuesEntry"),
    ("Drills", "/$defs/DrillSettings"),
    ("Drill copy", "/$defs/CopyOverrides"),
    ("Resources", "/$defs/CopyResources"),
    ("Tolerations", "/$defs/Toleration"),
    ("SQL checks", "/$defs/SqlCheck"),
];

fn config_schema() -> Value {
    schemars::schema_for!(Config).to_value()
}

fn section(schema: &Value, title: &str, pointer: &str) -> String {
    let object = schema.pointer(pointer).unwrap();
    let required = object["required"].as_array().cloned().unwrap_or_default();

    let fields = object["properties"].as_object().unwrap();
    let rows = fields.iter().map(|(name, field)| {
        let label = if required.iter().any(|other| other == name) {
            format!("`{name}` (required)")
        } else {
            format!("`{name}`")
        };
        [label, describe_type(schema, field), description(field)]
    });

    let table = table(["Field", "Type", "Description"], rows);
    format!("## {title}\n\n{}\n\n{table}", description(object))
}

fn description(item: &Value) -> String {
    item["description"].as_str().unwrap().to_owned()
}

fn describe_type(schema: &Value, field: &Value) -> String {
    // An optional field lists its own type first, and then `null`.
    let field = field["anyOf"].get(0).unwrap_or(field);
    let type_name = field["type"].get(0).unwrap_or(&field["type"]);

    if let Some(reference) = field["$ref"].as_str() {
        return describe_definition(schema, reference.trim_start_matches('#'));
    }
    match type_name.as_str().unwrap() {
        "array" => format!("list of {}", describe_type(schema, &field["items"])),
        "object" => format!(
            "map of {}",
            describe_type(schema, &field["additionalProperties"])
        ),
        scalar => scalar.to_owned(),
    }
}

/// Returns a link to the section of an object, or the values of an enum.
fn describe_definition(schema: &Value, pointer: &str) -> String {
    if let Some((title, _)) = SECTIONS.iter().find(|(_, other)| *other == pointer) {
        let anchor = title.to_lowercase().replace(' ', "-");
        return format!("[{title}](#{anchor})");
    }

    // An enum has `oneOf` if its variants have doc comments.
    let definition = schema.pointer(pointer).unwrap();
    let variants = definition["oneOf"]
        .as_array()
        .or(definition["enum"].as_array())
        .expect("every object is listed in `SECTIONS`");
    let values: Vec<String> = variants
        .iter()
        .map(|variant| variant.get("const").unwrap_or(variant))
        .map(|value| format!("`{}`", value.as_str().unwrap()))
        .collect();
    values.join(", ")
}

#[test]
fn the_page_of_settings_is_up_to_date() {
    let schema = config_schema();
    let sections = SECTIONS.map(|(title, pointer)| section(&schema, title, pointer));

    assert_generated(PAGE, &sections.join("\n"));
}

#[test]
fn the_documented_configuration_is_valid_and_shows_every_field() {
    let page = read_page(PAGE);
    let (_, rest) = page
        .split_once("```yaml\n# leeward.yaml\n")
        .expect("the page shows a leeward.yaml");
    let (example, _) = rest.split_once("```").unwrap();
    Config::parse(example).unwrap();

    let schema = config_schema();
    let keys: Vec<&str> = example
        .split_whitespace()
        .filter_map(|word| word.strip_suffix(':'))
        .collect();
    for (_, pointer) in SECTIONS {
        let object = schema.pointer(pointer).unwrap();
        for field in object["properties"].as_object().unwrap().keys() {
            assert!(
                keys.contains(&field.as_str()),
                "the example does not show `{field}`"
            );
        }
    }
}
