//! Fields that the API server refuses to change once an object is there, by kind. Asked after the prediction: an apply
//! that is refused changes nothing. Must only list what Kubernetes itself refuses for every cluster.

use serde_json::Value;

use super::builtin::{Lists, TABLES};
use super::difference::differences;
use super::field::within;
use super::schema::Schema;
use super::strip::comparable;
use super::{Change, builtin};
use crate::model::object::ObjectId;

/// Returns the paths of the changes that the API server refuses.
pub(super) fn refused(id: &ObjectId, live: &Value, predicted: &Value, schema: &Schema) -> Vec<String> {
    let changes = differences(&comparable(live), &comparable(predicted), &schema.root);
    let is_refused = |change: &&Change| is_refused(id, live, change);
    changes.iter().filter(is_refused).map(|change| change.path.clone()).collect()
}

fn is_refused(id: &ObjectId, live: &Value, change: &Change) -> bool {
    let kind = builtin::kind(id);
    let is_in = |lists: &Lists| lists.get(&kind).into_iter().flatten().any(|outer| within(&change.pointer, outer));
    (kind == "/PersistentVolumeClaim" && claim(live, change))
        || (is_in(&TABLES.immutable) && !is_in(&TABLES.mutable))
        || (is_in(&TABLES.frozen) && live.get("immutable") == Some(&Value::Bool(true)))
        || (is_in(&TABLES.set_once) && change.before.is_some())
}

/// Returns whether a change of a claim is refused: a bound one may grow and change its attributes class, and one without a
/// class may get one.
fn claim(live: &Value, change: &Change) -> bool {
    let is_bound = live.pointer("/status/phase").and_then(Value::as_str) == Some("Bound");
    let is_size = within(&change.pointer, "/spec/resources/requests");
    let annotation = "/metadata/annotations/volume.beta.kubernetes.io~1storage-class";
    let takes_class = change.pointer == "/spec/storageClassName"
        && change.before.is_none()
        && live.pointer(annotation).is_none_or(|class| Some(class) == change.after.as_ref());
    if takes_class {
        return false;
    }
    let may_change = is_size || within(&change.pointer, "/spec/volumeAttributesClassName");
    within(&change.pointer, "/spec") && (!may_change || !is_bound || (is_size && shrinks(change)))
}

/// Returns whether a size gets smaller.
fn shrinks(change: &Change) -> bool {
    let bytes = |value: &Option<Value>| {
        let text = value.as_ref()?.as_str()?;
        crate::model::quantity::Quantity::parse(text).ok().map(|quantity| quantity.bytes())
    };
    matches!((bytes(&change.before), bytes(&change.after)), (Some(before), Some(after)) if after < before)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::object::Object;
    use serde_json::json;

    fn claim_of(size: &str, class: &str, phase: &str) -> Value {
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "b"}, "status": {"phase": phase},
            "spec": {"storageClassName": class, "resources": {"requests": {"storage": size}}}})
    }

    #[test]
    fn a_bound_claim_may_grow_and_nothing_else() {
        let live = claim_of("1Gi", "fast", "Bound");
        let id = Object::new(live.clone()).id;
        let of = |live: &Value, new: &Value| refused(&id, live, new, &Schema::unknown());
        assert_eq!(of(&live, &claim_of("2Gi", "fast", "Bound")), [""; 0]);
        assert_eq!(of(&live, &claim_of("500Mi", "fast", "Bound")), ["spec.resources.requests.storage"]);
        assert_eq!(of(&live, &claim_of("1Gi", "slow", "Bound")), ["spec.storageClassName"]);
        let mut bare = live.clone();
        bare["spec"].as_object_mut().unwrap().remove("storageClassName");
        assert_eq!(of(&bare, &live), [""; 0]);
        let pending = claim_of("1Gi", "fast", "Pending");
        assert_eq!(of(&pending, &claim_of("2Gi", "fast", "Pending")), ["spec.resources.requests.storage"]);
    }
}
