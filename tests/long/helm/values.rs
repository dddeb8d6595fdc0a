//! Compares leeward's merge of generated values with that of `helm template`. The chart of this test
//! only prints its values.

use std::fs;
use std::path::Path;

use leeward_core::model::helm::values::{apply_defaults, merge_release, parameter_layer};
use serde_json::{Map, Value, json};
use tempfile::TempDir;

use crate::support::helm_chart;
use crate::support::random::Random;
use crate::support::repo::env_number;

/// The keys that hold a mapping, and those that hold any other value. Helm rejects or ignores a
/// layer that confuses the two.
const MAPPING_KEYS: [&str; 2] = ["backup", "storages"];
const LEAF_KEYS: [&str; 3] = ["enabled", "schedule", "keep"];
const MAX_DEPTH: usize = 2;

const PARAMETER_TEXTS: [&str; 13] = [
    "true", "False", "null", "0", "7", "-3", "+3", "007", "1.5", "1e3", "", "minio-a", "a=b",
];

/// The inputs of one `helm template`.
#[derive(Debug)]
struct Case {
    /// The `values.yaml` of the chart.
    defaults: Value,
    /// The chart's name or alias, if it is a dependency of an umbrella chart.
    key: Option<&'static str>,
    /// The `values.yaml` of the umbrella chart.
    umbrella: Value,
    files: Vec<Value>,
    /// The name and the text of each `--set`, and whether it is a `--set-string`.
    parameters: Vec<(String, &'static str, bool)>,
}

fn generate_mapping(random: &mut Random, depth: usize, has_nulls: bool) -> Value {
    let leaves = [
        json!(true),
        json!(false),
        json!("false"),
        json!(""),
        json!(0),
        json!(5),
        json!([]),
        json!([{"name": "daily", "keep": 5}, {"name": "weekly"}]),
        json!([{"name": "daily", "storageName": "b"}]),
    ];

    let mut mapping = Map::new();
    for key in MAPPING_KEYS.into_iter().chain(LEAF_KEYS) {
        let is_mapping = MAPPING_KEYS.contains(&key);
        if random.one_in(2) || (is_mapping && depth == MAX_DEPTH) {
            continue;
        }

        let value = if has_nulls && random.one_in(5) {
            Value::Null
        } else if is_mapping {
            generate_mapping(random, depth + 1, has_nulls)
        } else {
            leaves[random.below(leaves.len())].clone()
        };
        mapping.insert(key.to_owned(), value);
    }
    Value::Object(mapping)
}

impl Case {
    /// Puts no null into a `values.yaml`, because its effect there depends on Helm's version.
    fn generate(random: &mut Random) -> Self {
        let key = random.pick(&[None, Some("pxc-db"), Some("mysql")]);
        let layer = |random: &mut Random, has_nulls| {
            let values = generate_mapping(random, 0, has_nulls);
            match key {
                // With an alias, the values below the chart's name have no effect.
                Some("mysql") => json!({"mysql": values, "pxc-db": {"keep": "ignored"}}),
                Some(key) => json!({key: values}),
                None => values,
            }
        };

        let defaults = generate_mapping(random, 0, false);
        let umbrella = key.map_or(Value::Null, |_| layer(random, false));
        let files: Vec<Value> = (0..random.below(4)).map(|_| layer(random, true)).collect();

        let mut parameters = Vec::new();
        for _ in 0..random.below(4) {
            let mut path: Vec<&str> = key.into_iter().collect();
            path.extend((0..random.below(MAX_DEPTH + 1)).map(|_| random.pick(&MAPPING_KEYS)));
            path.push(random.pick(&LEAF_KEYS));

            // `--set` fails below a null.
            let is_below_null = (1..path.len()).any(|length| {
                let pointer = format!("/{}", path[..length].join("/"));
                (files.iter()).any(|file| file.pointer(&pointer).is_some_and(Value::is_null))
            });
            if !is_below_null {
                let text = random.pick(&PARAMETER_TEXTS);
                parameters.push((path.join("."), text, random.one_in(3)));
            }
        }
        // Helm applies `--set-string` after every `--set`.
        parameters.sort_by_key(|(_, _, is_string)| *is_string);

        Self {
            defaults,
            key,
            umbrella,
            files,
            parameters,
        }
    }

    fn merge_with_leeward(&self) -> Value {
        let parameters: Vec<Value> = (self.parameters.iter())
            .map(|(name, text, is_string)| parameter_layer(name, text, *is_string).unwrap())
            .collect();
        let chart_part = |layer: &Value| self.key.map_or(layer, |key| &layer[key]).clone();
        let layers: Vec<Value> = self
            .files
            .iter()
            .chain(&parameters)
            .map(chart_part)
            .collect();

        let mut values = merge_release(&chart_part(&self.umbrella), &layers);
        apply_defaults(&mut values, &self.defaults);
        values
    }

    fn merge_with_helm(&self) -> Value {
        let home = TempDir::new().unwrap();
        let top = home.path().join("chart");
        let mut chart = top.clone();
        let metadata = |name: &str| json!({"apiVersion": "v2", "name": name, "version": "1.0.0"});

        if let Some(key) = self.key {
            let mut umbrella = metadata("shop");
            umbrella["dependencies"] = json!([{"name": "pxc-db", "version": "1.0.0"}]);
            if key != "pxc-db" {
                umbrella["dependencies"][0]["alias"] = json!(key);
            }
            write(&top.join("Chart.yaml"), &umbrella.to_string());
            write(&top.join("values.yaml"), &self.umbrella.to_string());
            chart.push("charts/pxc-db");
        }
        write(&chart.join("Chart.yaml"), &metadata("pxc-db").to_string());
        write(&chart.join("values.yaml"), &self.defaults.to_string());
        write(
            &chart.join("templates/values.yaml"),
            "values: {{ omit .Values \"global\" | toJson }}",
        );

        let mut helm = helm_chart::template_command(home.path(), "shop", &top);
        for (index, values) in self.files.iter().enumerate() {
            let file = home.path().join(format!("{index}.yaml"));
            write(&file, &serde_yaml::to_string(values).unwrap());
            helm.arg("--values").arg(file);
        }
        for (name, text, is_string) in &self.parameters {
            helm.arg(if *is_string { "--set-string" } else { "--set" });
            helm.arg(format!("{name}={text}"));
        }

        let objects = helm_chart::render(&mut helm);
        objects.unwrap_or_else(|error| panic!("{error}\n{self:?}"))[0]["values"].take()
    }
}

fn write(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

#[test_with::executable(helm)]
#[test]
fn generated_values_merge_as_in_helm() {
    let first_seed = env_number("LEEWARD_HELM_SEED").unwrap_or(0);
    let count = env_number("LEEWARD_HELM_CASES").unwrap_or(25);

    let differences: Vec<String> = (first_seed..first_seed + count)
        .filter_map(|seed| {
            let case = Case::generate(&mut Random::new(seed));
            let (helm, leeward) = (case.merge_with_helm(), case.merge_with_leeward());
            (helm != leeward).then(|| {
                format!(
                    "LEEWARD_HELM_SEED={seed}\n  helm:    {helm}\n  leeward: {leeward}\n  {case:?}"
                )
            })
        })
        .collect();

    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
