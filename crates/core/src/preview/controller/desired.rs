//! Turns a built manifest into the object that the controller sends to the API server.
//!
//! Both controllers add tracking metadata. Flux also substitutes variables and adds
//! `spec.commonMetadata`.

use serde_json::Value;

use super::RootController;
use crate::model::flux::FLUX_GROUP;
use crate::model::object::ObjectId;
use crate::preview::api_server::builtin;
use crate::preview::argocd::tracking::{INSTALLATION_ID, TRACKING_ID, names_application};
use crate::preview::diff::field_path::FieldPath;
use crate::preview::diff::normalize::{annotation, fold_string_data, label, set_metadata};
use crate::preview::{ApplyMethod, UnsureField};

/// An object as the controller sends it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct DesiredObject {
    pub(crate) value: Value,
    /// Fields whose value is unknown because a variable could not be substituted.
    pub(crate) unsure_fields: Vec<UnsureField>,
}

/// Returns the object that the controller sends. Metadata that the settings do not determine is
/// copied from `live`.
pub(crate) fn desired_object(
    value: &Value,
    id: &ObjectId,
    controller: &RootController,
    live: Option<&Value>,
) -> DesiredObject {
    let mut value = value.clone();
    // Fields that the API server writes are dropped. Only a CRD keeps the `status` from Git.
    if id.kind != "CustomResourceDefinition"
        && let Some(fields) = value.as_object_mut()
    {
        fields.remove("status");
    }

    if let Some(metadata) = value.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("creationTimestamp");
    }

    // Decryption removes the field `sops`. Assume that the object is decrypted if the Kustomization
    // has `spec.decryption`, or if the live object lacks that field.
    let is_decrypted =
        controller.flux.decryption.is_some() || live.is_some_and(|live| live.get("sops").is_none());
    if is_decrypted
        && value["sops"].get("mac").is_some()
        && let Some(fields) = value.as_object_mut()
    {
        fields.remove("sops");
    }

    let unsure_fields = match controller.method {
        ApplyMethod::Flux => prepare_for_flux(&mut value, id, controller, live),
        ApplyMethod::ArgoCd | ApplyMethod::ArgoCdSsa => {
            prepare_for_argo(&mut value, id, controller, live);
            Vec::new()
        }
    };

    DesiredObject {
        value,
        unsure_fields,
    }
}

/// Edits `value` as Flux does, and returns the fields with unresolved variables.
fn prepare_for_flux(
    value: &mut Value,
    id: &ObjectId,
    controller: &RootController,
    live: Option<&Value>,
) -> Vec<UnsureField> {
    let settings = &controller.flux;
    let unresolved = settings
        .substitution
        .as_ref()
        .map_or_default(|substitution| substitution.apply(value));
    let unsure = unresolved
        .into_iter()
        .map(|field| UnsureField {
            path: FieldPath::parse(&field.pointer).dotted(),
            pointer: field.pointer,
            reason: field.reason,
        })
        .collect();

    // Flux normalizes built-in kinds before it sends them.
    fold_string_data(value);
    builtin::add_empty_structs(id, value);
    let is_service = id.group.is_empty() && id.kind == "Service";
    if is_service || builtin::pod_template_pointer(id).is_some() {
        default_port_protocols(value);
    }

    for (key, text) in &settings.labels {
        set_metadata(value, "labels", key, text);
    }
    for (key, text) in &settings.annotations {
        set_metadata(value, "annotations", key, text);
    }

    // leeward's build does not produce these annotations, so assume that they keep their values.
    for key in &settings.build_metadata {
        if let Some(text) = live.and_then(|live| annotation(live, key)) {
            set_metadata(value, "annotations", key, text);
        }
    }

    // The tracking labels name the Kustomization. If that is unknown, keep the live labels.
    let name_label = format!("{FLUX_GROUP}/name");
    let namespace_label = format!("{FLUX_GROUP}/namespace");
    if let Some(owner) = &settings.identity {
        set_metadata(value, "labels", &name_label, &owner.name);
        set_metadata(value, "labels", &namespace_label, &owner.namespace);
    } else if let Some(live) = live {
        for key in [name_label, namespace_label] {
            if let Some(text) = label(live, &key) {
                set_metadata(value, "labels", &key, text);
            }
        }
    }

    unsure
}

/// Fills in the protocol of ports, as Flux does before it sends.
fn default_port_protocols(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for port in fields
                .get_mut("ports")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten()
            {
                let is_port = port.get("containerPort").or(port.get("port")).is_some();
                if is_port && port.get("protocol").is_none() {
                    port["protocol"] = "TCP".into();
                }
            }

            fields.values_mut().for_each(default_port_protocols);
        }
        Value::Array(items) => items.iter_mut().for_each(default_port_protocols),
        _ => {}
    }
}

/// Adds Argo CD's tracking metadata, which CRDs do not get.
fn prepare_for_argo(
    value: &mut Value,
    id: &ObjectId,
    controller: &RootController,
    live: Option<&Value>,
) {
    if id.kind == "CustomResourceDefinition" {
        return;
    }

    // The installation ID distinguishes several Argo CD instances on one cluster.
    if let Some(text) = live.and_then(|live| annotation(live, INSTALLATION_ID)) {
        set_metadata(value, "annotations", INSTALLATION_ID, text);
    }

    let tracking = &controller.argo.tracking;
    let Some(name) = controller.argo.name() else {
        // The Application is unknown, so keep the live tracking ID.
        if let Some(text) = live.and_then(|live| annotation(live, TRACKING_ID)) {
            set_metadata(value, "annotations", TRACKING_ID, text);
        }
        return;
    };

    if tracking.by_annotation {
        let namespace = id
            .namespace
            .as_deref()
            .or(controller.argo.namespace.as_deref())
            .unwrap_or_default();
        let new_id = format!("{name}:{}/{}:{namespace}/{}", id.group, id.kind, id.name);

        // If the live object already has a tracking ID of this Application, Argo CD wrote it, so
        // keep it.
        let live_id = live
            .and_then(|live| annotation(live, TRACKING_ID))
            .filter(|live_id| names_application(live_id, name));
        set_metadata(
            value,
            "annotations",
            TRACKING_ID,
            live_id.unwrap_or(&new_id),
        );
    }

    if let Some(key) = &tracking.label_key {
        set_metadata(value, "labels", key, name);
    }
}
