//! What is known of Kubernetes itself, as tables, and what its own Go types do to objects of their kinds and no document names:
//! the defaults that the API server fills in, and the empty structs that a Go program always writes. Must never touch a custom
//! resource, nor fill in what depends on more than the object itself.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Value, json};

use super::schema::Schema;
use crate::model::object::ObjectId;

/// Fields by group and kind, and by the place where they stand.
type Fields = BTreeMap<String, BTreeMap<String, Value>>;

/// Lists by group and kind, or by place in an object.
pub(super) type Lists = BTreeMap<String, Vec<String>>;

/// The tables of `builtin.yaml`.
#[derive(Deserialize)]
pub(super) struct Tables {
    pub(super) groups: Vec<String>,
    pub(super) components: Vec<String>,
    pub(super) made: Lists,
    pub(super) immutable: Lists,
    pub(super) mutable: Lists,
    pub(super) frozen: Lists,
    pub(super) set_once: Lists,
    defaults: Fields,
    written: Fields,
    /// Where pods stand in a kind.
    templates: BTreeMap<String, String>,
    pod: Value,
    container: Value,
}

pub(super) static TABLES: LazyLock<Tables> =
    LazyLock::new(|| serde_yaml::from_str(include_str!("builtin.yaml")).expect("the tables are YAML"));

/// Fills in what the API server fills in: what the schema says, and what it keeps to itself.
pub(super) fn defaulted(id: &ObjectId, schema: &Schema, value: &mut Value) {
    schema.defaulted(value);
    fill_all(&TABLES.defaults, id, value);
    match (id.group.as_str(), id.kind.as_str()) {
        ("apps", "Deployment") if value["spec"]["strategy"]["type"] == "RollingUpdate" => {
            let rolling = json!({"rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}});
            fill(value.pointer_mut("/spec/strategy"), &rolling);
        }
        ("", "Service") if value["spec"]["type"] != "ExternalName" => {
            fill(value.get_mut("spec"), &json!({"internalTrafficPolicy": "Cluster"}));
        }
        _ => {}
    }
    if let Some(pod) = template(id).and_then(|at| value.pointer_mut(&format!("{at}/spec"))) {
        fill(Some(&mut *pod), &TABLES.pod);
        each_container(pod, &TABLES.container);
    }
}

/// Writes the empty structs that a Go program writes when it reads an object and writes it back.
pub(super) fn written(id: &ObjectId, value: &mut Value) {
    fill_all(&TABLES.written, id, value);
    let Some(at) = template(id) else { return };
    fill(value.pointer_mut(at), &json!({"metadata": {}}));
    if let Some(pod) = value.pointer_mut(&format!("{at}/spec")) {
        each_container(pod, &json!({"resources": {}}));
    }
}

/// Returns a kind as the tables name it.
pub(super) fn kind(id: &ObjectId) -> String {
    format!("{}/{}", id.group, id.kind)
}

/// Returns where the pods of a kind stand.
pub(super) fn template(id: &ObjectId) -> Option<&'static str> {
    TABLES.templates.get(&kind(id)).map(String::as_str)
}

/// Fills in what a table has for the kind of an object.
fn fill_all(table: &Fields, id: &ObjectId, value: &mut Value) {
    for (place, fields) in table.get(&kind(id)).into_iter().flatten() {
        fill(value.pointer_mut(place), fields);
    }
}

/// Fills in the containers of a pod.
fn each_container(pod: &mut Value, fields: &Value) {
    for list in ["containers", "initContainers"] {
        let containers = pod.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten();
        containers.for_each(|container| fill(Some(container), fields));
    }
}

/// Writes the fields that are missing from a map that is there, and from those in it.
fn fill(place: Option<&mut Value>, fields: &Value) {
    let (Some(Value::Object(map)), Value::Object(fields)) = (place, fields) else { return };
    for (name, default) in fields {
        let field = map.entry(name).or_insert(Value::Null);
        if field.is_null() {
            *field = default.clone();
        }
        fill(Some(field), default);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::object::Object;

    /// Returns an object with the defaults that the API server keeps to itself.
    fn filled(mut value: Value) -> Value {
        defaulted(&Object::new(value.clone()).id, &Schema::unknown(), &mut value);
        value
    }

    #[test]
    fn a_deployment_gets_what_the_api_server_fills_in() {
        let object = |spec: Value| json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "x"}, "spec": spec});
        let limits = json!({"replicas": 1, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600});
        let mut rolling = limits.clone();
        rolling["strategy"] =
            json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}});
        assert_eq!(filled(object(json!({}))), object(rolling));
        let mut recreated = limits;
        recreated["strategy"] = json!({"type": "Recreate"});
        assert_eq!(filled(object(json!({"strategy": {"type": "Recreate"}}))), object(recreated));
    }

    #[test]
    fn an_autoscaler_that_behaves_in_one_way_is_told_the_other() {
        let object = |behavior: Value| {
            json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "x"},
                "spec": {"minReplicas": 1, "behavior": behavior}})
        };
        let pods = json!({"type": "Pods", "value": 4, "periodSeconds": 15});
        let all = json!({"type": "Percent", "value": 100, "periodSeconds": 15});
        let up = json!({"policies": [pods, all], "selectPolicy": "Max", "stabilizationWindowSeconds": 0});
        let down = json!({"policies": [all], "selectPolicy": "Max", "stabilizationWindowSeconds": 60});
        let given = object(json!({"scaleDown": {"stabilizationWindowSeconds": 60}}));
        assert_eq!(filled(given), object(json!({"scaleDown": down, "scaleUp": up})));
        assert_eq!(filled(object(Value::Null)), object(Value::Null));
    }

    #[test]
    fn a_custom_resource_of_the_same_name_gets_nothing() {
        let object =
            json!({"apiVersion": "example.test/v1", "kind": "Deployment", "metadata": {"name": "x"}, "spec": {}});
        assert_eq!(filled(object.clone()), object);
    }

    #[test]
    fn a_go_program_writes_empty_structs() {
        let mut job = json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "x"},
            "spec": {"jobTemplate": {"spec": {"template": {"spec": {"containers": [{"name": "a"}]}}}}}});
        written(&Object::new(job.clone()).id, &mut job);
        let template = json!({"metadata": {}, "spec": {"containers": [{"name": "a", "resources": {}}]}});
        assert_eq!(job["spec"]["jobTemplate"], json!({"metadata": {}, "spec": {"template": template}}));
    }
}
