//! Reports controller settings that the builds do not reflect, such as a plugin, or a patch that only
//! the live Flux Kustomization has.
//!
//! The outcome is unknown for every object that such a setting may change. In doubt, an object
//! counts as affected.

use serde_json::Value;

use super::RootController;
use super::selector::SelectorMatch;
use super::settings::UnmodelledSetting;
use crate::model::finding::{Finding, Level, ids};
use crate::model::object::ObjectId;
use crate::preview::identity::{ManifestPair, is_built_in};
use crate::preview::schema::SchemaNode;

fn settings(controller: &RootController) -> &[UnmodelledSetting] {
    if controller.method.is_flux() {
        &controller.flux.unmodelled_settings
    } else {
        &controller.argo.unmodelled_settings
    }
}

fn may_change(setting: &UnmodelledSetting, id: &ObjectId, value: &Value) -> bool {
    setting.target.matches(id) != SelectorMatch::No
        && (!setting.only_images || has_containers(value))
}

/// Lists the settings that may change an object, for display.
pub(crate) fn settings_affecting(
    id: &ObjectId,
    value: &Value,
    controller: &RootController,
) -> Option<String> {
    let mut fields: Vec<String> = settings(controller)
        .iter()
        .filter(|setting| may_change(setting, id, value))
        .map(|setting| format!("`{}`", setting.field))
        .collect();

    // Flux decrypts objects that SOPS encrypted, so their values are unknown.
    if controller.method.is_flux()
        && controller.flux.decryption.is_some()
        && value.get("sops").is_some_and(Value::is_object)
    {
        fields.push("`spec.decryption`".to_owned());
    }

    (!fields.is_empty()).then(|| fields.join(", "))
}

/// Explains why `RespectIgnoreDifferences=true` may make the sync of this object fail.
///
/// Argo CD patches custom resources using their schema, and fails on a map of objects (observed on
/// 3.2.0).
pub(crate) fn possible_sync_failure(
    id: &ObjectId,
    value: &Value,
    controller: &RootController,
    node: &SchemaNode,
) -> Option<String> {
    let respects_ignore_rules =
        controller.method.is_argo_cd() && controller.argo.keeps_ignored_fields_on_sync();
    let is_affected =
        respects_ignore_rules && !is_built_in(id) && holds_map_of_objects(value, node);
    let why = "`RespectIgnoreDifferences=true` and a custom resource with a map of objects: Argo CD may fail the whole sync \
               (`expected kind, but got map`)";
    is_affected.then(|| why.to_owned())
}

/// Returns whether `value` contains a map from arbitrary keys to objects, such as
/// `spec.backup.storages`.
fn holds_map_of_objects(value: &Value, node: &SchemaNode) -> bool {
    let Value::Object(fields) = value else {
        return false;
    };
    let has_arbitrary_keys = node.values().is_some();
    fields.iter().any(|(key, child)| {
        (has_arbitrary_keys && !node.declares(key) && child.is_object())
            || holds_map_of_objects(child, node.child_or_any(key))
    })
}

/// Returns whether an object has containers, whose images a build can change.
fn has_containers(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.iter().any(|(key, value)| {
            (matches!(key.as_str(), "containers" | "initContainers") && value.is_array())
                || has_containers(value)
        }),
        Value::Array(items) => items.iter().any(has_containers),
        _ => false,
    }
}

/// Reports each unmodelled setting, with a warning if it may affect an object that the merge changes.
pub(crate) fn findings(controller: &RootController, pairs: &[ManifestPair<'_>]) -> Vec<Finding> {
    let finding = |setting: &UnmodelledSetting| {
        let affects_change = pairs.iter().any(|pair| {
            let manifest = pair.after.or(pair.before);
            pair.before != pair.after
                && manifest.is_some_and(|value| may_change(setting, pair.id, value))
        });
        let level = if affects_change {
            Level::Warn
        } else {
            Level::Note
        };
        let message = format!(
            "`{}` changes objects after the build, which leeward does not evaluate",
            setting.field
        );
        Finding::new(ids::NOT_MODELLED, level, message)
    };
    settings(controller).iter().map(finding).collect()
}

/// Returns whether a setting may change the names of objects.
pub(crate) fn may_rename_objects(controller: &RootController) -> bool {
    settings(controller)
        .iter()
        .any(|setting| !setting.only_images)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::live::ErrorReason;
    use crate::model::object::Object;
    use crate::preview::fixtures::{
        applied, changed_root, default_options, kustomization, live_state, run_preview,
    };
    use crate::preview::schema::KindSchema;
    use crate::preview::{ApplyMethod, ObjectAction};

    #[test]
    fn outcome_is_unknown_for_objects_that_flux_decrypts() {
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
            let live = live_state(&[applied(&before, ApplyMethod::Flux)], owner);
            let preview = run_preview(
                &changed_root(&[&before], &[&after]),
                &live,
                ApplyMethod::Flux,
                &default_options(),
            );

            let object = &preview.objects[0];
            let expected = if decrypts && is_encrypted {
                (ObjectAction::CannotTell, Some(ErrorReason::NotModelled))
            } else {
                (ObjectAction::Change, None)
            };

            assert_eq!(
                (
                    object.action,
                    object.error.as_ref().map(|error| error.reason)
                ),
                expected
            );
        }
    }

    #[test]
    fn a_cluster_with_storages_holds_a_map_of_objects_and_one_without_does_not() {
        let cluster = |backup: Value| {
            json!({"apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
                "metadata": {"name": "db", "labels": {"a": "b"}}, "spec": {"backup": backup, "pxc": {"size": 3}}})
        };
        let id = Object::new(cluster(json!({}))).id;
        let schema = KindSchema::embedded(&id, Some("1.20.0")).unwrap();
        let holds = |backup: Value| holds_map_of_objects(&cluster(backup), &schema.root);
        assert!(holds(json!({"storages": {"a": {"type": "s3"}}})));
        assert!(!holds(json!({"storages": {}, "image": "x"})));
    }
}
