//! Tests each schema feature with a minimal schema.

use serde_json::{Value, json};

use super::node::MapMerge;
use super::{KindSchema, ListMerge, SchemaNode};
use crate::model::object::ObjectId;

/// Returns the schema of a CRD, given the schema of its `spec`.
pub(super) fn with_spec(spec: &Value) -> KindSchema {
    let schema = json!({"type": "object", "properties": {"spec": spec}});
    KindSchema::from_crd(&crd(&schema), "v1").unwrap()
}

/// Returns a CRD with one version.
fn crd(schema: &Value) -> Value {
    let version = json!({"name": "v1", "schema": {"openAPIV3Schema": schema}});
    json!({"metadata": {"name": "things.g"}, "spec": {"versions": [version]}})
}

fn id(group: &str, version: &str, kind: &str) -> ObjectId {
    let [group, version, kind] = [group, version, kind].map(str::to_owned);
    ObjectId {
        group,
        version,
        kind,
        namespace: None,
        name: "any".to_owned(),
    }
}

/// Returns `spec` with the defaults of `schema` applied.
fn defaulted(schema: &Value, spec: &Value) -> Value {
    let mut value = json!({ "spec": spec });
    with_spec(schema).apply_defaults(&mut value);
    value["spec"].take()
}

/// Parses the schema of a `spec`.
fn spec(schema: &Value) -> SchemaNode {
    with_spec(schema).root.child("spec").unwrap().clone()
}

#[test]
fn defaults_do_not_create_missing_parents() {
    let schema = json!({"type": "object", "properties": {
        "there": {"type": "object", "properties": {"deadline": {"type": "integer", "default": 1200}}},
        "made": {"type": "object", "default": {}, "properties": {"size": {"type": "integer", "default": 3}}},
    }});
    assert_eq!(defaulted(&schema, &json!({})), json!({"made": {"size": 3}}));
    let expected = json!({"there": {"deadline": 1200}, "made": {"size": 3}});
    assert_eq!(defaulted(&schema, &json!({"there": {}})), expected);
    let set = json!({"there": {"deadline": 1}, "made": {"size": 0}});
    assert_eq!(defaulted(&schema, &set), set);
}

#[test]
fn defaults_reach_into_lists_and_maps() {
    let item =
        json!({"type": "object", "properties": {"keep": {"type": "boolean", "default": true}}});
    let schema = json!({"type": "object", "properties": {
        "list": {"type": "array", "items": item}, "map": {"type": "object", "additionalProperties": item},
    }});
    let given = json!({"list": [{}, {"keep": false}], "map": {"a": {}}});
    let expected = json!({"list": [{"keep": true}, {"keep": false}], "map": {"a": {"keep": true}}});
    assert_eq!(defaulted(&schema, &given), expected);
}

#[test]
fn null_is_defaulted_or_dropped_unless_nullable() {
    let schema = json!({"type": "object", "properties": {
        "default": {"type": "string", "default": "x"},
        "either": {"type": "string", "default": "x", "nullable": true},
        "nullable": {"type": "string", "nullable": true},
        "plain": {"type": "string"},
        "list": {"type": "array", "items": {"type": "string"}},
        "map": {"type": "object", "additionalProperties": {"type": "string"}},
        "free": {"type": "object", "x-kubernetes-preserve-unknown-fields": true},
    }});

    let given = json!({"default": null, "either": null, "nullable": null, "plain": null, "list": [null],
        "map": {"a": null}, "free": {"a": null}});
    let expected = json!({"default": "x", "either": null, "nullable": null, "list": [null], "map": {}, "free": {"a": null}});
    assert_eq!(defaulted(&schema, &given), expected);
}

#[test]
fn lists_undeclared_fields() {
    let inner = json!({"type": "object", "properties": {"a": {"type": "string"}}});
    let schema = json!({"type": "object", "properties": {
        "list": {"type": "array", "items": inner}, "map": {"type": "object", "additionalProperties": inner},
        "open": {"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {"shut": inner}},
        "bare": {"type": "object"}, "text": {"type": "string"},
        "pod": {"type": "object", "x-kubernetes-embedded-resource": true},
    }});
    let spec = json!({"no": 1, "list": [{"a": "", "b": 1}], "map": {"x": {"a": "", "b": 1}},
        "open": {"b": {"c": 1}, "shut": {"a": "", "b": 1}}, "bare": {"b": 1}, "text": "t",
        "pod": {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "n"}, "spec": {}}});
    let object = json!({"apiVersion": "g/v1", "kind": "K", "metadata": {"any": 1}, "other": 1, "spec": spec});
    let mut found = with_spec(&schema).undeclared_fields(&object);
    found.sort();
    let below_spec = [
        "bare.b",
        "list[].b",
        "map.x.b",
        "no",
        "open.shut.b",
        "pod.spec",
    ]
    .map(|path| format!("spec.{path}"));

    assert_eq!(
        found,
        [vec!["other".to_owned()], below_spec.to_vec()].concat()
    );
}

#[test]
fn undeclared_fields_are_tolerated_only_below_an_open_object() {
    let closed = json!({"type": "object", "properties": {"a": {"type": "string"}}});
    let schema = with_spec(&json!({"type": "object", "properties": {
        "closed": closed,
        "open": {"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {
            "closed": closed, "list": {"type": "array", "items": closed},
        }},
    }}));
    let fields = json!({"a": "", "b": 1});
    let mut object = json!({"spec": {
        "closed": fields,
        "open": {"b": 1, "closed": fields, "list": [fields]},
    }});

    schema.remove_tolerated_fields(&mut object);

    let open = json!({"b": 1, "closed": {"a": ""}, "list": [{"a": ""}]});
    assert_eq!(object, json!({"spec": {"closed": fields, "open": open}}));
}

#[test]
fn only_declared_quantities_are_compared_numerically() {
    let pattern = r"^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$";
    let schema = json!({"type": "object", "properties": {
        "amount": {"anyOf": [{"type": "integer"}, {"type": "string"}], "pattern": pattern, "x-kubernetes-int-or-string": true},
        "port": {"anyOf": [{"type": "integer"}, {"type": "string"}], "x-kubernetes-int-or-string": true},
        "text": {"type": "string"},
    }});
    let is_same = |name: &str, first: Value, second: Value| {
        spec(&schema).are_equivalent(&json!({name: first}), &json!({name: second}))
    };

    assert!(is_same("amount", json!("1Gi"), json!("1024Mi")));
    assert!(is_same("amount", json!(0.5), json!("500m")));
    assert!(is_same("amount", json!(2), json!("2")));
    assert!(!is_same("amount", json!("1G"), json!("1Gi")));
    assert!(!is_same("amount", json!("many"), json!("1")));
    assert!(!is_same("port", json!(80), json!("80")));
    assert!(is_same("port", json!(80), json!(80.0)));
    assert!(!is_same("text", json!("1Gi"), json!("1024Mi")));
}

#[test]
fn null_equals_missing_unless_nullable() {
    let schema = json!({"type": "object", "properties": {"plain": {"type": "string"}, "null": {"type": "string", "nullable": true}}});
    assert!(spec(&schema).are_equivalent(&json!({"plain": null}), &json!({})));
    assert!(!spec(&schema).are_equivalent(&json!({"null": null}), &json!({})));
    assert!(!spec(&schema).are_equivalent(&json!({"plain": ""}), &json!({})));
    assert!(
        KindSchema::unknown()
            .root
            .are_equivalent(&json!({"a": {"b": null}}), &json!({"a": {}}))
    );
}

#[test]
fn lists_and_maps_merge_as_the_schema_says() {
    let object = json!({"type": "object"});
    let schema = json!({"type": "object", "properties": {
        "plain": {"type": "array", "items": object},
        "set": {"type": "array", "items": {"type": "string"}, "x-kubernetes-list-type": "set"},
        "map": {"type": "array", "items": object, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["a", "b"]},
        "whole": {"type": "object", "x-kubernetes-map-type": "atomic"},
    }});
    let spec = spec(&schema);
    let list = |name: &str| spec.child(name).unwrap().server_merge.clone();
    let keys = ["a", "b"].map(str::to_owned).to_vec();

    assert_eq!(
        [list("plain"), list("set"), list("map")],
        [ListMerge::Atomic, ListMerge::Set, ListMerge::Map(keys)]
    );
    assert_eq!(spec.child("whole").unwrap().shape.map, MapMerge::Atomic);
    assert_eq!(spec.shape.map, MapMerge::Granular);
}

#[test]
fn a_document_is_read_through_its_references() {
    let reference = |name: &str| json!({"$ref": format!("#/components/schemas/{name}")});
    let wrapped =
        |name: &str| json!({"allOf": [reference(name)], "default": {}, "description": "text"});
    let document = json!({"components": {"schemas": {
        "io.k8s.api.g.v1.Thing": {"type": "object", "properties": {
            "limits": {"type": "object", "additionalProperties": reference("io.k8s.apimachinery.pkg.api.resource.Quantity")},
            "list": {"type": "array", "items": wrapped("io.k8s.api.g.v1.Part"), "x-kubernetes-list-type": "map",
                "x-kubernetes-list-map-keys": ["name"], "x-kubernetes-patch-merge-key": "name", "x-kubernetes-patch-strategy": "merge,retainKeys"},
            "raw": wrapped("io.k8s.apimachinery.pkg.runtime.RawExtension"),
        }, "x-kubernetes-group-version-kind": [{"group": "g", "version": "v0", "kind": "Thing"}, {"group": "g", "version": "v1", "kind": "Thing"}]},
        "io.k8s.api.g.v1.Part": {"type": "object", "required": ["name"], "properties": {"name": {"type": "string", "default": ""},
            "protocol": {"type": "string", "default": "TCP"}, "part": reference("io.k8s.api.g.v1.Part")}},
        "io.k8s.apimachinery.pkg.api.resource.Quantity": {"oneOf": [{"type": "string"}, {"type": "number"}]},
        "io.k8s.apimachinery.pkg.runtime.RawExtension": {"type": "object"},
    }}});

    let schema = KindSchema::from_openapi(&document, &id("g", "v1", "Thing")).unwrap();
    let list = schema.root.child("list").unwrap();
    assert_eq!(list.client_merge, ListMerge::Map(vec!["name".to_owned()]));

    // Only `protocol` is filled in. The defaults `""` and `{}` are Go zero values and do not count.
    let mut value = json!({"list": [{"part": {"any": 1}}], "raw": {"kept": 1}});
    schema.apply_defaults(&mut value);
    assert_eq!(
        value,
        json!({"list": [{"protocol": "TCP", "part": {"any": 1}}], "raw": {"kept": 1}})
    );
    assert!(schema.root.are_equivalent(
        &json!({"limits": {"cpu": 1}}),
        &json!({"limits": {"cpu": "1000m"}})
    ));
    assert_eq!(
        KindSchema::from_openapi(&document, &id("g", "v2", "Thing")),
        None
    );
    assert_eq!(schema.source.to_string(), "the cluster's OpenAPI");
}

#[test]
fn unknown_kind_has_atomic_lists_and_no_defaults() {
    let schema = KindSchema::unknown();
    let mut value = json!({"apiVersion": "g/v1", "spec": {"any": [1, null, {"a": null}]}});
    let before = value.clone();
    schema.apply_defaults(&mut value);
    assert_eq!(
        (value, schema.source.to_string()),
        (before, "none".to_owned())
    );
    assert_eq!(
        (schema.root.server_merge.clone(), schema.root.shape.map),
        (ListMerge::Atomic, MapMerge::Granular)
    );
}

#[test]
fn embedded_tables_are_found_by_kind_and_operator() {
    let source = |group: &str, kind: &str, operator: Option<&str>| {
        KindSchema::embedded(&id(group, "v1", kind), operator)
            .map(|schema| schema.source.to_string())
    };
    let cluster = |operator| source("pxc.percona.com", "PerconaXtraDBCluster", operator);
    assert_eq!(
        cluster(Some("1.20.0")).unwrap(),
        "operator 1.20.0 (embedded)"
    );
    assert_eq!(
        cluster(Some("v1.17")).unwrap(),
        "operator 1.17.0 (embedded)"
    );

    for unknown in [None, Some("1.11.0"), Some("1.2.0"), Some("1"), Some("main")] {
        assert_eq!(cluster(unknown), None, "{unknown:?}");
    }

    assert_eq!(
        source("", "Secret", None).unwrap(),
        "Kubernetes 1.34 (embedded)"
    );
    assert_eq!(
        source("apps", "Deployment", Some("1.20.0")).unwrap(),
        "Kubernetes 1.34 (embedded)"
    );
    assert_eq!(source("example.com", "Deployment", None), None);

    let operator = KindSchema::embedded(
        &id("pxc.percona.com", "v1", "PerconaXtraDBCluster"),
        Some("1.20.0"),
    )
    .unwrap();
    assert_eq!(
        operator
            .root
            .child("metadata")
            .unwrap()
            .child("finalizers")
            .unwrap()
            .server_merge
            .clone(),
        ListMerge::Set
    );
}
