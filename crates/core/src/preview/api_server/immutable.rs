//! Detects changes to immutable fields, which make the whole apply fail.
//! Only the rules that Kubernetes enforces on every cluster are modelled.

use serde_json::Value;

use super::builtin;
use super::builtin::{FieldLists, TABLES};
use crate::model::object::ObjectId;
use crate::model::quantity::Quantity;
use crate::preview::FieldChange;
use crate::preview::diff::differences;
use crate::preview::diff::field_path::is_within;
use crate::preview::diff::normalize::normalized;
use crate::preview::schema::KindSchema;

/// Returns the paths of the changes that the API server refuses.
pub(crate) fn changed_fields(
    id: &ObjectId,
    live: &Value,
    predicted: &Value,
    schema: &KindSchema,
) -> Vec<String> {
    let changes = differences(&normalized(live), &normalized(predicted), &schema.root);
    changes
        .into_iter()
        .filter(|change| is_refused(id, live, change))
        .map(|change| change.path)
        .collect()
}

fn is_refused(id: &ObjectId, live: &Value, change: &FieldChange) -> bool {
    let kind = builtin::table_key(id);
    let is_listed_in = |lists: &FieldLists| {
        lists
            .get(&kind)
            .into_iter()
            .flatten()
            .any(|outer| is_within(&change.pointer, outer))
    };

    let is_always_immutable = is_listed_in(&TABLES.immutable) && !is_listed_in(&TABLES.mutable);
    let is_marked_immutable =
        is_listed_in(&TABLES.frozen) && live.get("immutable") == Some(&Value::Bool(true));
    let is_already_set = is_listed_in(&TABLES.set_once) && change.before.is_some();
    let is_claim = id.group.is_empty() && id.kind == "PersistentVolumeClaim";

    is_always_immutable
        || is_marked_immutable
        || is_already_set
        || (is_claim && is_claim_change_refused(live, change))
}

/// The spec of a PVC is immutable, except that a bound claim may grow or change its volume
/// attributes class, and a claim without a storage class may get one.
fn is_claim_change_refused(live: &Value, change: &FieldChange) -> bool {
    let is_bound = live.pointer("/status/phase").and_then(Value::as_str) == Some("Bound");
    // If this older annotation names a class, the field can only be set to the same one.
    let class_annotation = "/metadata/annotations/volume.beta.kubernetes.io~1storage-class";
    let sets_missing_storage_class = change.pointer == "/spec/storageClassName"
        && change.before.is_none()
        && live
            .pointer(class_annotation)
            .is_none_or(|class| Some(class) == change.after.as_ref());
    if sets_missing_storage_class {
        return false;
    }

    let grows = is_within(&change.pointer, "/spec/resources/requests") && !shrinks(change);
    let is_attributes_class = is_within(&change.pointer, "/spec/volumeAttributesClassName");
    let is_allowed = is_bound && (grows || is_attributes_class);
    is_within(&change.pointer, "/spec") && !is_allowed
}

/// Returns whether a size gets smaller.
fn shrinks(change: &FieldChange) -> bool {
    let bytes = |value: &Option<Value>| {
        let text = value.as_ref()?.as_str()?;
        Quantity::parse(text).ok().map(|quantity| quantity.bytes())
    };
    match (bytes(&change.before), bytes(&change.after)) {
        (Some(before), Some(after)) => after < before,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::object::Object;

    const NO_FIELDS: [&str; 0] = [];

    fn claim(size: &str, class: &str, phase: &str) -> Value {
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "b"}, "status": {"phase": phase},
            "spec": {"storageClassName": class, "resources": {"requests": {"storage": size}}}})
    }

    #[test]
    fn a_claim_may_only_grow_while_bound_or_get_its_first_storage_class() {
        let live = claim("1Gi", "fast", "Bound");
        let id = Object::new(live.clone()).id;
        let refused_fields =
            |live: &Value, new: &Value| changed_fields(&id, live, new, &KindSchema::unknown());
        assert_eq!(
            refused_fields(&live, &claim("2Gi", "fast", "Bound")),
            NO_FIELDS
        );
        assert_eq!(
            refused_fields(&live, &claim("500Mi", "fast", "Bound")),
            ["spec.resources.requests.storage"]
        );
        assert_eq!(
            refused_fields(&live, &claim("1Gi", "slow", "Bound")),
            ["spec.storageClassName"]
        );

        let mut without_class = live.clone();
        without_class["spec"]
            .as_object_mut()
            .unwrap()
            .remove("storageClassName");
        assert_eq!(refused_fields(&without_class, &live), NO_FIELDS);

        let pending = claim("1Gi", "fast", "Pending");
        assert_eq!(
            refused_fields(&pending, &claim("2Gi", "fast", "Pending")),
            ["spec.resources.requests.storage"]
        );
    }
}
