//! An object of the build → what the controller really sends: marked as its own, common metadata, variables filled in.
//! Used for Git before and Git after alike. Must never mark an object as a controller would not.

use serde_json::Value;

use super::controller::RootController;
use super::field::FieldPath;
use super::settings_flux::GROUP;
use super::strip::{annotation, fold_string_data, label};
use super::tracking::{INSTALLATION, TRACKING_ID, is_of};
use super::{ApplyMethod, Unsure, builtin};
use crate::model::object::ObjectId;

/// What a controller sends.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Sent {
    /// The object.
    pub(super) value: Value,
    /// What is not known of it.
    pub(super) unsure: Vec<Unsure>,
}

/// Returns what the controller sends for an object; `live` tells how it is marked, where nothing else does.
pub(super) fn sent(value: &Value, id: &ObjectId, controller: &RootController, live: Option<&Value>) -> Sent {
    let mut value = value.clone();
    if let Some(fields) = value.as_object_mut().filter(|_| id.kind != "CustomResourceDefinition") {
        fields.remove("status");
    }
    if let Some(metadata) = value.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("creationTimestamp");
    }
    let unsure = match controller.method {
        ApplyMethod::Flux => flux(&mut value, id, controller, live),
        ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => {
            argo(&mut value, id, controller, live);
            Vec::new()
        }
    };
    Sent { value, unsure }
}

/// Makes what Flux sends.
fn flux(value: &mut Value, id: &ObjectId, controller: &RootController, live: Option<&Value>) -> Vec<Unsure> {
    let settings = &controller.flux;
    let unfilled = settings.substitution.as_ref().map(|by| by.fill(value)).unwrap_or_default();
    let unsure = unfilled.into_iter().map(|one| {
        let path = FieldPath::parse(&one.pointer).shown();
        Unsure { pointer: one.pointer, path, why: one.why }
    });
    let unsure = unsure.collect();
    fold_string_data(value);
    builtin::written(id, value);
    if builtin::template(id).is_some() || (id.group.is_empty() && id.kind == "Service") {
        ports(value);
    }
    for (key, text) in &settings.labels {
        mark(value, "labels", key, text);
    }
    for (key, text) in &settings.annotations {
        mark(value, "annotations", key, text);
    }
    for key in &settings.build_metadata {
        if let Some(text) = live.and_then(|live| annotation(live, key)) {
            mark(value, "annotations", key, text);
        }
    }
    let name = format!("{GROUP}/name");
    let namespace = format!("{GROUP}/namespace");
    if let Some((own, place)) = &settings.named {
        mark(value, "labels", &name, own);
        mark(value, "labels", &namespace, place);
    } else if let Some(live) = live {
        for key in [name, namespace] {
            if let Some(text) = label(live, &key) {
                mark(value, "labels", &key, text);
            }
        }
    }
    unsure
}

/// Fills in the protocol of ports, as Flux does before it sends.
fn ports(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for port in fields.get_mut("ports").and_then(Value::as_array_mut).into_iter().flatten() {
                let is_port = port.get("containerPort").or(port.get("port")).is_some();
                if is_port && port.get("protocol").is_none() {
                    port["protocol"] = "TCP".into();
                }
            }
            fields.values_mut().for_each(ports);
        }
        Value::Array(items) => items.iter_mut().for_each(ports),
        _ => {}
    }
}

/// Makes what Argo CD sends. It does not mark definitions of kinds.
fn argo(value: &mut Value, id: &ObjectId, controller: &RootController, live: Option<&Value>) {
    if id.kind == "CustomResourceDefinition" {
        return;
    }
    // Which of several Argo CDs wrote it.
    if let Some(text) = live.and_then(|live| annotation(live, INSTALLATION)) {
        mark(value, "annotations", INSTALLATION, text);
    }
    let tracking = &controller.argo.tracking;
    let Some((name, _)) = &controller.argo.named else {
        if let Some(text) = live.and_then(|live| annotation(live, TRACKING_ID)) {
            mark(value, "annotations", TRACKING_ID, text);
        }
        return;
    };
    if tracking.by_annotation {
        let place = id.namespace.as_deref().or(controller.argo.namespace.as_deref()).unwrap_or_default();
        let text = format!("{name}:{}/{}:{place}/{}", id.group, id.kind, id.name);
        // What the live object says of itself is what Argo CD wrote there.
        let said = live.and_then(|live| annotation(live, TRACKING_ID)).filter(|said| is_of(said, name));
        mark(value, "annotations", TRACKING_ID, said.unwrap_or(&text));
    }
    if let Some(key) = &tracking.by_label {
        mark(value, "labels", key, name);
    }
}

/// Writes a label or an annotation.
fn mark(value: &mut Value, of: &str, key: &str, text: &str) {
    if value["metadata"][of].is_object() || value["metadata"][of].is_null() {
        value["metadata"][of][key] = text.into();
    }
}
