//! Behaviour of built-in Kubernetes kinds that their OpenAPI schemas do not describe, loaded from
//! `builtin.yaml`.
//!
//! This includes the API server's defaults and the empty structs that Go clients always serialize.
//! Defaults that depend on anything outside the object are not modelled.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::model::object::ObjectId;
use crate::preview::schema::KindSchema;

/// Default fields, keyed by `group/Kind` and then by the JSON pointer of their parent.
type DefaultsTable = BTreeMap<String, BTreeMap<String, Value>>;

/// Lists of fields, keyed by `group/Kind` or by JSON pointer.
pub(crate) type FieldLists = BTreeMap<String, Vec<String>>;

/// The contents of `builtin.yaml`, which explains each table.
#[derive(Deserialize)]
pub(crate) struct BuiltinTables {
    /// The API groups that Kubernetes itself serves.
    pub(crate) groups: Vec<String>,
    /// The field managers of Kubernetes components and of the Percona operator.
    #[serde(rename = "components")]
    pub(crate) component_managers: Vec<String>,
    /// Fields that comparisons ignore, keyed by the JSON pointer of their parent.
    pub(crate) generated: FieldLists,
    /// Fields that can never change.
    pub(crate) immutable: FieldLists,
    /// Exceptions inside the `immutable` fields.
    pub(crate) mutable: FieldLists,
    /// Fields that cannot change once the object has `immutable: true`.
    pub(crate) frozen: FieldLists,
    /// Fields that cannot change once they have a value.
    pub(crate) set_once: FieldLists,
    defaults: DefaultsTable,
    empty_structs: DefaultsTable,
    /// The JSON pointer to the pod template of each kind.
    #[serde(rename = "templates")]
    pod_template_pointers: BTreeMap<String, String>,
    /// The defaults of a pod spec.
    #[serde(rename = "pod")]
    pod_defaults: Value,
    /// The defaults of a container.
    #[serde(rename = "container")]
    container_defaults: Value,
}

pub(crate) static TABLES: LazyLock<BuiltinTables> = LazyLock::new(|| {
    serde_yaml::from_str(include_str!("builtin.yaml")).expect("the tables are YAML")
});

/// Applies the defaults of the schema, and then those that are only in the API server's code.
pub(crate) fn apply_defaults(id: &ObjectId, schema: &KindSchema, value: &mut Value) {
    schema.apply_defaults(value);
    insert_from_table(&TABLES.defaults, id, value);
    // These defaults depend on another field, which the table cannot express.
    match (id.group.as_str(), id.kind.as_str()) {
        ("apps", "Deployment") if value["spec"]["strategy"]["type"] == "RollingUpdate" => {
            let rolling = json!({"rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}});
            insert_missing(value.pointer_mut("/spec/strategy"), &rolling);
        }
        ("", "Service") if value["spec"]["type"] != "ExternalName" => {
            insert_missing(
                value.get_mut("spec"),
                &json!({"internalTrafficPolicy": "Cluster"}),
            );
        }
        _ => {}
    }

    if let Some(pod) =
        pod_template_pointer(id).and_then(|pointer| value.pointer_mut(&format!("{pointer}/spec")))
    {
        insert_missing(Some(&mut *pod), &TABLES.pod_defaults);
        insert_into_containers(pod, &TABLES.container_defaults);
    }
}

/// Adds the empty structs that appear when a Go program decodes an object and encodes it again.
pub(crate) fn add_empty_structs(id: &ObjectId, value: &mut Value) {
    insert_from_table(&TABLES.empty_structs, id, value);
    let Some(pointer) = pod_template_pointer(id) else {
        return;
    };
    insert_missing(value.pointer_mut(pointer), &json!({"metadata": {}}));
    if let Some(pod) = value.pointer_mut(&format!("{pointer}/spec")) {
        insert_into_containers(pod, &json!({"resources": {}}));
    }
}

/// Returns `group/Kind`.
pub(crate) fn table_key(id: &ObjectId) -> String {
    format!("{}/{}", id.group, id.kind)
}

/// Returns the JSON pointer to the pod template, if the kind has one.
pub(crate) fn pod_template_pointer(id: &ObjectId) -> Option<&'static str> {
    TABLES
        .pod_template_pointers
        .get(&table_key(id))
        .map(String::as_str)
}

fn insert_from_table(table: &DefaultsTable, id: &ObjectId, value: &mut Value) {
    for (pointer, fields) in table.get(&table_key(id)).into_iter().flatten() {
        insert_missing(value.pointer_mut(pointer), fields);
    }
}

fn insert_into_containers(pod: &mut Value, fields: &Value) {
    for list in ["containers", "initContainers"] {
        let containers = pod
            .get_mut(list)
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten();
        containers.for_each(|container| insert_missing(Some(container), fields));
    }
}

/// Recursively inserts the `fields` that are missing or null. Does nothing unless `target` is a
/// map.
fn insert_missing(target: Option<&mut Value>, fields: &Value) {
    let (Some(Value::Object(map)), Value::Object(fields)) = (target, fields) else {
        return;
    };
    for (name, default) in fields {
        let field = map.entry(name).or_insert(Value::Null);
        if field.is_null() {
            *field = default.clone();
        }
        insert_missing(Some(field), default);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::object::Object;

    fn with_defaults(mut value: Value) -> Value {
        apply_defaults(
            &Object::new(value.clone()).id,
            &KindSchema::unknown(),
            &mut value,
        );
        value
    }

    #[test]
    fn deployment_gets_server_defaults() {
        let object = |spec: Value| json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "x"}, "spec": spec});
        let limits =
            json!({"replicas": 1, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600});
        let mut rolling = limits.clone();
        rolling["strategy"] = json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}});
        assert_eq!(with_defaults(object(json!({}))), object(rolling));

        let mut recreated = limits;
        recreated["strategy"] = json!({"type": "Recreate"});
        assert_eq!(
            with_defaults(object(json!({"strategy": {"type": "Recreate"}}))),
            object(recreated)
        );
    }

    #[test]
    fn autoscaler_with_scale_down_behavior_gets_scale_up_defaults() {
        let object = |behavior: Value| {
            json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "x"},
                "spec": {"minReplicas": 1, "behavior": behavior}})
        };
        let pods = json!({"type": "Pods", "value": 4, "periodSeconds": 15});
        let percent = json!({"type": "Percent", "value": 100, "periodSeconds": 15});
        let up = json!({"policies": [pods, percent], "selectPolicy": "Max", "stabilizationWindowSeconds": 0});
        let down =
            json!({"policies": [percent], "selectPolicy": "Max", "stabilizationWindowSeconds": 60});
        let given = object(json!({"scaleDown": {"stabilizationWindowSeconds": 60}}));

        assert_eq!(
            with_defaults(given),
            object(json!({"scaleDown": down, "scaleUp": up}))
        );
        assert_eq!(with_defaults(object(Value::Null)), object(Value::Null));
    }

    #[test]
    fn a_custom_resource_of_the_same_name_gets_nothing() {
        let object = json!({"apiVersion": "example.test/v1", "kind": "Deployment", "metadata": {"name": "x"}, "spec": {}});
        assert_eq!(with_defaults(object.clone()), object);
    }

    #[test]
    fn a_go_program_writes_empty_structs() {
        let mut job = json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "x"},
            "spec": {"jobTemplate": {"spec": {"template": {"spec": {"containers": [{"name": "a"}]}}}}}});
        add_empty_structs(&Object::new(job.clone()).id, &mut job);
        let template =
            json!({"metadata": {}, "spec": {"containers": [{"name": "a", "resources": {}}]}});
        assert_eq!(
            job["spec"]["jobTemplate"],
            json!({"metadata": {}, "spec": {"template": template}})
        );
    }
}
