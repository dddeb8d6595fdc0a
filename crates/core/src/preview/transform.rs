//! Settings of the controller's object that change objects after the build and are not modelled: which objects they can
//! touch, and what to say of them. Must err on the side of "may touch it".

use serde_json::Value;

use super::controller::RootController;
use super::identity::is_built_in;
use super::schema::Node;
use super::selector::Match;
use super::sentences::CHANGES_AFTER_BUILD;
use super::settings::Transforming;
use crate::model::finding::Finding;
use crate::model::object::ObjectId;

/// Returns what the controller of a root does to objects after the build.
fn settings(controller: &RootController) -> &[Transforming] {
    if controller.method.is_flux() { &controller.flux.not_modelled } else { &controller.argo.not_modelled }
}

/// Returns the settings that may touch an object, for people.
pub(super) fn touching(id: &ObjectId, value: &Value, controller: &RootController) -> Option<String> {
    let touches = |one: &&Transforming| {
        let is_image = one.field.ends_with(".images");
        one.target.matches(id) != Match::No && (!is_image || has_containers(value))
    };
    let mut fields: Vec<String> =
        settings(controller).iter().filter(touches).map(|one| format!("`{}`", one.field)).collect();
    if controller.method.is_flux()
        && controller.flux.decryption.is_some()
        && value.get("sops").is_some_and(Value::is_object)
    {
        fields.push("`spec.decryption`".to_owned());
    }
    (!fields.is_empty()).then(|| fields.join(", "))
}

/// Returns why a sync that respects ignored differences may fail at an object. Seen on Argo CD 3.2.0: it patches custom
/// resources by the API server's schema, which it cannot follow into a map of objects.
pub(super) fn failing(id: &ObjectId, value: &Value, controller: &RootController, node: &Node) -> Option<String> {
    let is_respected = !controller.method.is_flux() && controller.argo.respects_ignored();
    let is_hit = is_respected && !is_built_in(id) && holds_map_of_objects(value, node);
    let why = "`RespectIgnoreDifferences=true` and a custom resource with a map of objects: Argo CD may fail the whole sync \
               (`expected kind, but got map`)";
    is_hit.then(|| why.to_owned())
}

/// Returns whether a map whose keys people choose holds objects, as `spec.backup.storages` does.
fn holds_map_of_objects(value: &Value, node: &Node) -> bool {
    let Value::Object(fields) = value else { return false };
    let is_free = node.values().is_some();
    fields.iter().any(|(key, below)| {
        (is_free && !node.names(key) && below.is_object()) || holds_map_of_objects(below, node.field(key))
    })
}

/// Returns whether an object has containers, whose images a build can change.
fn has_containers(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.iter().any(|(key, value)| {
            (matches!(key.as_str(), "containers" | "initContainers") && value.is_array()) || has_containers(value)
        }),
        Value::Array(items) => items.iter().any(has_containers),
        _ => false,
    }
}

/// Returns what the approver has to know of them.
pub(super) fn findings(controller: &RootController) -> Vec<Finding> {
    let finding = |one: &Transforming| {
        let fact = format!("`{}`{CHANGES_AFTER_BUILD}", one.field);
        Finding::warn("not-modelled", fact)
    };
    settings(controller).iter().map(finding).collect()
}

/// Returns whether settings change names, so that an inventory cannot be held against Git.
pub(super) fn renames(controller: &RootController) -> bool {
    settings(controller).iter().any(|one| !one.field.contains(".images"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::Reason;
    use crate::model::object::Object;
    use crate::preview::schema::Schema;
    use crate::preview::tests::{applied, kustomization, live, options, previewed, root};
    use crate::preview::{Action, ApplyMethod};

    #[test]
    fn what_flux_decrypts_cannot_be_told() {
        let thing = |size: u8, is_encrypted: bool| {
            let mut thing = json!({"apiVersion": "example.org/v1", "kind": "Thing",
                "metadata": {"name": "x", "namespace": "pxc"}, "spec": {"size": size}});
            if is_encrypted {
                thing["sops"] = json!({"mac": "ENC[a]"});
            }
            thing
        };
        for (decrypts, is_encrypted) in [(true, true), (true, false), (false, true)] {
            let mut owner = kustomization();
            if decrypts {
                owner["spec"]["decryption"] = json!({"provider": "sops"});
            }
            let before = thing(1, is_encrypted);
            let after = thing(2, is_encrypted);
            let live = live(&[applied(&before, ApplyMethod::Flux)], owner);
            let preview = previewed(&root(&[&before], &[&after]), &live, ApplyMethod::Flux, &options());
            let object = &preview.objects[0];
            let expected = if decrypts && is_encrypted {
                (Action::CannotTell, Some(Reason::NotModelled))
            } else {
                (Action::Change, None)
            };
            assert_eq!((object.action, object.trouble.as_ref().map(|trouble| trouble.reason)), expected);
        }
    }

    #[test]
    fn a_cluster_with_storages_holds_a_map_of_objects_and_one_without_does_not() {
        let cluster = |backup: Value| {
            json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
                "metadata": {"name": "db", "labels": {"a": "b"}}, "spec": {"backup": backup, "pxc": {"size": 3}}})
        };
        let id = Object::new(cluster(json!({}))).id;
        let schema = Schema::embedded(&id, Some("1.20.0")).unwrap();
        let holds = |backup: Value| holds_map_of_objects(&cluster(backup), &schema.root);
        assert!(holds(json!({"storages": {"a": {"type": "s3"}}})));
        assert!(!holds(json!({"storages": {}, "image": "x"})));
    }
}
