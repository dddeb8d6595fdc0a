//! Checks the unknown fields and default values that leeward derives from its embedded CRD schemas.
//!
//! `leeward preview` uses them to predict what an API server stores for a manifest.

use std::collections::BTreeMap;
use std::path::Path;

use leeward_core::model::object::Object;
use leeward_core::preview::schema::{KindSchema, SchemaNode};
use serde_json::{Value, json};

use crate::versions::samples::{VERSIONS, upstream_crds, upstream_samples};

/// Reads the operator's custom resources from `folder` and its subfolder `backup`.
fn read_custom_resources(folder: &Path) -> Vec<Object> {
    let mut texts = Vec::new();
    for directory in [folder.to_owned(), folder.join("backup")] {
        let Ok(entries) = std::fs::read_dir(directory) else {
            continue;
        };
        for entry in entries {
            let path = entry.unwrap().path();
            if path.is_file() && !path.ends_with("crd.yaml") {
                texts.push(std::fs::read_to_string(path).unwrap());
            }
        }
    }

    let documents = texts.iter().flat_map(|text| text.split("\n---"));
    let values = documents.map(|document| serde_yaml::from_str::<Value>(document).unwrap());

    values
        .map(Object::new)
        .filter(|object| object.id.group == "pxc.percona.com")
        .collect()
}

/// Lists the fields that are new or different in `after`.
fn changed_fields(path: &str, before: &Value, after: &Value) -> Vec<String> {
    match (before, after) {
        (Value::Object(before), Value::Object(after)) => {
            let compare_field = |(name, value): (&String, &Value)| match before.get(name) {
                Some(before) => changed_fields(&format!("{path}.{name}"), before, value),
                None => vec![format!("{path}.{name} = {value}")],
            };
            after.iter().flat_map(compare_field).collect()
        }
        (Value::Array(before), Value::Array(after)) => {
            let items = before.iter().zip(after).enumerate();
            items
                .flat_map(|(index, (before, after))| {
                    changed_fields(&format!("{path}[{index}]"), before, after)
                })
                .collect()
        }
        _ if before == after => Vec::new(),
        _ => vec![format!("{path}: {before} -> {after}")],
    }
}

/// Collects the default values of a CRD's OpenAPI schema by field path.
fn collect_crd_defaults(path: &str, schema: &Value, defaults: &mut BTreeMap<String, Value>) {
    if let Some(default) = schema.get("default") {
        defaults.insert(path.to_owned(), default.clone());
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        collect_crd_defaults(&format!("{path}.{name}"), field, defaults);
    }

    for (keyword, suffix) in [("items", "[]"), ("additionalProperties", "{}")] {
        if schema[keyword].is_object() {
            collect_crd_defaults(&format!("{path}{suffix}"), &schema[keyword], defaults);
        }
    }
}

/// Collects the default values of leeward's parsed schema by field path. Skips `metadata`, which
/// CRDs do not describe.
fn collect_parsed_defaults(path: &str, node: &SchemaNode, defaults: &mut BTreeMap<String, Value>) {
    if let Some(default) = &node.default {
        defaults.insert(path.to_owned(), default.clone());
    }

    for (name, field) in node.fields() {
        if path.is_empty() && name == "metadata" {
            continue;
        }
        collect_parsed_defaults(&format!("{path}.{name}"), field, defaults);
    }

    for (suffix, inner) in [("[]", node.item()), ("{}", node.values())] {
        if let Some(inner) = inner {
            collect_parsed_defaults(&format!("{path}{suffix}"), inner, defaults);
        }
    }
}

#[test_with::path(../shared/data/pxc-operator)]
#[test]
fn the_embedded_schemas_know_keep_and_compare_every_field_of_the_samples() {
    for version in VERSIONS {
        let objects = read_custom_resources(&upstream_samples(version));
        for Object { id, value } in &objects {
            let schema = KindSchema::embedded(id, Some(version))
                .unwrap_or_else(|| panic!("no {id} of {version}"));
            assert_eq!(
                schema.undeclared_fields(value),
                Vec::<String>::new(),
                "{version} {id} by {}",
                schema.source
            );

            // Applying defaults must not change a value that the sample sets.
            let mut defaulted = value.clone();
            schema.apply_defaults(&mut defaulted);
            let overwritten = changed_fields("", &defaulted, value);
            assert!(overwritten.is_empty(), "{version} {id}: {overwritten:?}");

            // The schema-aware comparison ignores an added null, but no other added value.
            let mut extended = value.clone();
            extended["extra"] = Value::Null;
            assert!(
                schema.root.are_equivalent(value, &extended),
                "{version} {id}"
            );
            extended["extra"] = json!(1);
            assert!(
                !schema.root.are_equivalent(value, &extended),
                "{version} {id}"
            );
        }

        eprintln!("{version}: {} objects, no field unknown", objects.len());
    }
}

#[test_with::path(../shared/data/pxc-operator)]
#[test]
fn parsed_schemas_have_exactly_the_defaults_of_the_crds() {
    for version in VERSIONS {
        for crd in upstream_crds(version) {
            let schema = KindSchema::from_crd(crd, "v1").unwrap();
            let versions = crd["spec"]["versions"].as_array().unwrap();
            let v1 = versions.iter().find(|entry| entry["name"] == "v1").unwrap();

            let mut expected = BTreeMap::new();
            let mut actual = BTreeMap::new();
            collect_crd_defaults(
                "",
                v1.pointer("/schema/openAPIV3Schema").unwrap(),
                &mut expected,
            );
            collect_parsed_defaults("", &schema.root, &mut actual);

            assert_eq!(expected, actual);
            eprintln!(
                "{version} {}: {} defaults",
                crd["spec"]["names"]["kind"],
                expected.len()
            );
        }
    }
}

/// The expected value is from a dry run on an API server 1.34.4 with the CRDs of 1.20.0. The server
/// dropped unknown fields, dropped or defaulted nulls, and added defaults inside the objects that
/// exist.
#[test]
fn pruning_and_defaulting_match_a_real_api_server() {
    let manifest = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db"},
        "spec": {
            "extra": null,
            "passwordGenerationOptions": {},
            "logcollector": null,
            "backup": {
                "runningDeadlineSeconds": null,
                "unknown": {"x": 1},
                "schedule": [
                    {"name": "n", "retention": {"type": "count", "count": 3}},
                    {"name": "m", "keep": 3},
                ],
                "storages": {
                    "new": {
                        "type": "s3",
                        "s3": {"bucket": "b", "zz": 1, "prefix": null, "caBundle": {"key": "k"}},
                    },
                    "volume": {
                        "volume": {
                            "persistentVolumeClaim": {
                                "resources": {"requests": {"storage": "1024Mi"}},
                                "foo": null,
                            },
                        },
                    },
                },
            },
            "pxc": {
                "nodeSelector": null,
                "resources": {"requests": {"cpu": 1}},
                "sidecars": [
                    {"name": "a", "ports": [{"containerPort": 80}], "envFrom": [{"secretRef": {}}]},
                ],
            },
        },
        "unknown": {"a": null, "b": [1]},
    });

    let stored = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db"},
        "spec": {
            "passwordGenerationOptions": {
                "maxLength": 20,
                "minLength": 16,
                "symbols": "!#$%&()*+,-.<=>?@[]^_{}~",
            },
            "backup": {
                "runningDeadlineSeconds": 1200,
                "schedule": [
                    {
                        "name": "n",
                        "retention": {"type": "count", "count": 3, "deleteFromStorage": true},
                    },
                    {"name": "m", "keep": 3},
                ],
                "storages": {
                    "new": {
                        "type": "s3",
                        "s3": {"bucket": "b", "caBundle": {"key": "k", "name": ""}},
                    },
                    "volume": {
                        "volume": {
                            "persistentVolumeClaim": {
                                "resources": {"requests": {"storage": "1024Mi"}},
                            },
                        },
                    },
                },
            },
            "pxc": {
                "resources": {"requests": {"cpu": 1}},
                "sidecars": [
                    {
                        "name": "a",
                        "ports": [{"containerPort": 80, "protocol": "TCP"}],
                        "envFrom": [{"secretRef": {"name": ""}}],
                    },
                ],
            },
        },
        "unknown": {"a": null, "b": [1]},
    });

    let object = Object::new(manifest);
    let schema = KindSchema::embedded(&object.id, Some("1.20.0")).unwrap();
    let mut value = object.value;

    schema
        .undeclared_fields(&value)
        .iter()
        .for_each(|path| crate::support::fields::remove(&mut value, path));
    schema.apply_defaults(&mut value);

    assert_eq!(value, stored);
}
