//! Detects drift: differences between Git before the change (the base commit) and the live object,
//! typically manual edits.
//!
//! Defaults are not drift. Neither are fields added by the GitOps controller, an operator or
//! Kubernetes itself.

use serde_json::Value;

use super::field_path::FieldPath;
use super::normalize::{last_applied, normalized};
use super::subset::is_subset;
use super::{change_at, differences};
use crate::model::object::ObjectId;
use crate::preview::api_server::builtin;
use crate::preview::api_server::builtin::TABLES;
use crate::preview::api_server::managed_fields::{Endpoint, FieldManager, field_managers};
use crate::preview::schema::{KindSchema, SchemaSource};
use crate::preview::{ApplyMethod, FieldChange, UnsureField};

/// The field that scaling an object writes.
const REPLICAS: &str = "/spec/replicas";

/// The drift of one object.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Drift {
    pub(crate) changes: Vec<FieldChange>,
    /// Fields that could be either a default or a manual change.
    pub(crate) unsure_fields: Vec<UnsureField>,
}

/// Attributes the fields of a live object to their managers.
#[derive(Clone, Copy)]
struct Attribution<'a> {
    managers: &'a [FieldManager],
    /// The field manager name of the GitOps controller.
    controller_name: &'a str,
}

/// Returns the drift of one object. `before` is the manifest that the controller sent for the base
/// commit.
pub(crate) fn detect_drift(
    id: &ObjectId,
    before: &Value,
    live: &Value,
    schema: &KindSchema,
    method: ApplyMethod,
) -> Drift {
    let mut expected = before.clone();
    builtin::apply_defaults(id, schema, &mut expected);
    let all_differences = differences(&normalized(&expected), &normalized(live), &schema.root);
    let managers = field_managers(live);
    let attribution = Attribution {
        managers: managers.as_deref().unwrap_or_default(),
        controller_name: method.field_manager(),
    };
    let are_managers_known = managers.is_some();
    let mut drift = Drift::default();

    for difference in all_differences {
        let path = FieldPath::parse(&difference.pointer);
        match &difference.before {
            // Only the live object has the field.
            None if are_managers_known => {
                let value = difference.after.unwrap_or(Value::Null);
                attribution.collect_additions(&path, &value, &mut drift.changes);
            }
            None => classify_without_managers(difference, live, schema, &mut drift),
            // A live list has everything from Git, and more. The rest is defaults or automation,
            // unless the list was edited manually.
            Some(in_git)
                if are_managers_known
                    && in_git.is_array()
                    && is_live_superset(in_git, &difference, schema) =>
            {
                if attribution.has_manual_edit(&path) {
                    drift.changes.push(FieldChange {
                        changed_by: attribution.last_writer(&path),
                        ..difference
                    });
                }
            }
            // Git sets the field, and the live object has another value or none.
            Some(_) => {
                drift.changes.push(FieldChange {
                    changed_by: attribution.last_writer(&path),
                    ..difference
                });
            }
        }
    }

    drift
}

/// Returns whether a person has written the field at `path`, or a part of it.
pub(crate) fn has_manual_edit(
    managers: &[FieldManager],
    method: ApplyMethod,
    path: &FieldPath,
) -> bool {
    let attribution = Attribution {
        managers,
        controller_name: method.field_manager(),
    };
    attribution.has_manual_edit(path)
}

/// Returns whether the live value contains everything that Git specifies.
fn is_live_superset(before: &Value, difference: &FieldChange, schema: &KindSchema) -> bool {
    let path = FieldPath::parse(&difference.pointer);
    let node = schema.root.descendant(path.steps());
    difference
        .after
        .as_ref()
        .is_some_and(|after| is_subset(before, after, node))
}

impl Attribution<'_> {
    fn has_manual_edit(self, path: &FieldPath) -> bool {
        self.managers.iter().any(|manager| {
            self.is_manual_editor(manager, path) && manager.fields.touches(path.steps())
        })
    }

    /// Returns whether a manager is neither the GitOps controller, a Kubernetes component nor other
    /// automation.
    ///
    /// A manager that writes `status` counts as an operator. One that writes `scale` counts as an
    /// autoscaler, for `spec.replicas` only. kubectl always counts as manual.
    fn is_manual_editor(self, manager: &FieldManager, path: &FieldPath) -> bool {
        let shows_automation = |other: &FieldManager| {
            let is_automated = match other.endpoint {
                Endpoint::Status => true,
                Endpoint::Scale => path.pointer() == REPLICAS,
                Endpoint::MainResource | Endpoint::OtherSubresource => false,
            };
            is_automated && other.name == manager.name
        };

        let is_automated =
            !manager.name.starts_with("kubectl") && self.managers.iter().any(shows_automation);
        manager.name != self.controller_name
            && !is_automated
            && !TABLES.component_managers.contains(&manager.name)
    }

    /// Describes the last write to a field that was not the controller's, such as
    /// `kubectl-edit, 2026-11-20`.
    fn last_writer(self, path: &FieldPath) -> Option<String> {
        let wrote = |manager: &&FieldManager| {
            manager.name != self.controller_name && manager.fields.touches(path.steps())
        };
        // Among writes at the same time, prefer kubectl.
        let last = self
            .managers
            .iter()
            .filter(wrote)
            .max_by_key(|manager| (&manager.time, manager.name.starts_with("kubectl")))?;
        let day = last
            .time
            .as_deref()
            .and_then(|time| time.get(.."YYYY-MM-DD".len()));
        Some(day.map_or_else(|| last.name.clone(), |day| format!("{}, {day}", last.name)))
    }

    /// Collects manual additions at a `path` that Git lacks. A subtree with only manual edits is
    /// one change.
    fn collect_additions(self, path: &FieldPath, value: &Value, changes: &mut Vec<FieldChange>) {
        let (editors, automated): (Vec<&FieldManager>, Vec<&FieldManager>) = self
            .managers
            .iter()
            .filter(|manager| manager.fields.touches(path.steps()))
            .partition(|manager| self.is_manual_editor(manager, path));
        if editors.is_empty() {
            return;
        }

        // If automation also writes into a map, check each entry. An empty map has no entries, so
        // it is reported itself if an editor owns it.
        let is_manual_empty_map = value.as_object().is_some_and(serde_json::Map::is_empty)
            && editors
                .iter()
                .any(|editor| editor.fields.contains(path.steps()));
        let is_shared = !automated.is_empty();
        match value {
            Value::Object(fields) if is_shared && !is_manual_empty_map => {
                for (key, child) in fields {
                    self.collect_additions(&path.child(key), child, changes);
                }
            }
            _ => changes.push(FieldChange {
                changed_by: self.last_writer(path),
                ..change_at(path, None, Some(value.clone()))
            }),
        }
    }
}

/// Classifies a field that only the live object has, when `managedFields` is not available.
fn classify_without_managers(
    difference: FieldChange,
    live: &Value,
    schema: &KindSchema,
    drift: &mut Drift,
) {
    let path = FieldPath::parse(&difference.pointer);

    match last_applied(live) {
        // The controller itself sent the field.
        Some(last_sent) if path.get(&last_sent).is_some() => {}
        // The controller did not send it, and the schema would have explained a default.
        Some(_) if schema.source != SchemaSource::Unknown => drift.changes.push(difference),
        _ => drift.unsure_fields.push(UnsureField {
            pointer: difference.pointer,
            path: difference.path,
            reason: "only the cluster has it: a default or a manual change (`metadata.managedFields` would show which)"
                .to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::object::Object;

    fn id() -> ObjectId {
        Object::new(
            json!({"apiVersion": "example.test/v1", "kind": "Thing", "metadata": {"name": "x"}}),
        )
        .id
    }

    #[test]
    fn manual_additions_are_drift_but_operator_and_unowned_fields_are_not() {
        let before = json!({"spec": {"size": 3, "storages": {"a": {"x": 1}}}});
        let live = json!({"spec": {"size": 5, "storages": {"a": {"x": 1}, "b": {"y": 1}}, "port": 1, "made": 2},
        "metadata": {"managedFields": [
            {"manager": "kubectl-edit", "operation": "Update", "time": "2026-11-20T08:00:00Z",
                "fieldsV1": {"f:spec": {"f:size": {}, "f:storages": {"f:b": {".": {}, "f:y": {}}}}}},
            {"manager": "manager", "operation": "Update", "fieldsV1": {"f:spec": {"f:made": {}}}},
            {"manager": "manager", "operation": "Update", "subresource": "status", "fieldsV1": {"f:status": {}}},
        ]}});

        let drift = detect_drift(
            &id(),
            &before,
            &live,
            &KindSchema::unknown(),
            ApplyMethod::Flux,
        );
        let summary: Vec<(&str, Option<&str>)> = drift
            .changes
            .iter()
            .map(|difference| (difference.path.as_str(), difference.changed_by.as_deref()))
            .collect();
        let by = Some("kubectl-edit, 2026-11-20");

        assert_eq!(summary, [("spec.size", by), ("spec.storages.b", by)]);
        assert_eq!(drift.unsure_fields, []);
    }

    #[test]
    fn status_writer_counts_as_an_operator_unless_it_is_kubectl() {
        let drift_with = |name: &str, subresource: &str| {
            let live = json!({"spec": {"made": 2}, "metadata": {"managedFields": [
                {"manager": name, "operation": "Update", "fieldsV1": {"f:spec": {"f:made": {}}}},
                {"manager": name, "operation": "Update", "subresource": subresource, "fieldsV1": {}},
            ]}});
            detect_drift(
                &id(),
                &json!({"spec": {}}),
                &live,
                &KindSchema::unknown(),
                ApplyMethod::Flux,
            )
            .changes
            .len()
        };

        // The number of drifted fields if the manager also writes `status`, `scale`, or neither.
        let counts = |name| {
            [
                drift_with(name, "status"),
                drift_with(name, "scale"),
                drift_with(name, ""),
            ]
        };

        assert_eq!(counts("some-operator"), [0, 1, 1]);
        assert_eq!(counts("controller"), [0, 1, 1]);
        assert_eq!(counts("kubectl-edit"), [1, 1, 1]);
        assert_eq!(counts("kube-controller-manager"), [0, 0, 0]);
    }

    #[test]
    fn scale_writer_counts_as_automation_only_for_replicas() {
        let drift_with = |subresource: &str| {
            let live = json!({"spec": {"replicas": 5, "paused": true}, "metadata": {"managedFields": [
                {"manager": "k9s", "operation": "Update", "subresource": subresource,
                    "fieldsV1": {"f:spec": {"f:replicas": {}}}},
                {"manager": "k9s", "operation": "Update", "fieldsV1": {"f:spec": {"f:paused": {}}}},
                {"manager": "kustomize-controller", "operation": "Apply", "fieldsV1": {"f:spec": {}}},
            ]}});
            let drift = detect_drift(
                &id(),
                &json!({"spec": {"x": null}}),
                &live,
                &KindSchema::unknown(),
                ApplyMethod::Flux,
            );

            drift
                .changes
                .into_iter()
                .map(|difference| difference.path)
                .collect::<Vec<_>>()
        };

        assert_eq!(drift_with("scale"), ["spec.paused"]);
        assert_eq!(drift_with(""), ["spec.paused", "spec.replicas"]);
        assert_eq!(drift_with("status"), Vec::<String>::new());
    }

    #[test]
    fn without_managers_an_added_field_is_unsure_and_a_changed_one_is_drift() {
        let before = json!({"spec": {"a": 1}});
        let live = json!({"spec": {"a": 2, "b": 3}});
        let drift = detect_drift(
            &id(),
            &before,
            &live,
            &KindSchema::unknown(),
            ApplyMethod::Flux,
        );

        assert_eq!(
            drift
                .changes
                .iter()
                .map(|difference| difference.path.as_str())
                .collect::<Vec<_>>(),
            ["spec.a"]
        );
        assert_eq!(
            drift
                .unsure_fields
                .iter()
                .map(|difference| difference.path.as_str())
                .collect::<Vec<_>>(),
            ["spec.b"]
        );
    }
}
