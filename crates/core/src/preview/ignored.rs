//! Fields that a controller leaves alone: `spec.ignore` of Flux, the ignored differences of an Argo CD Application and those
//! that `argocd-cm` ignores for every one. Must never drop an expression in silence: it is not modelled, and listed.

use serde_json::Value;

use super::case::Case;
use super::field::FieldPath;
use super::managers::managers;
use super::selector::{Match, Selector};
use super::settings::{Transforming, entries, strings};
use crate::model::finding::Finding;
use crate::model::object::ObjectId;
use crate::model::yaml::documents;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Ignored {
    /// The setting: `spec.ignoreDifferences[0]`.
    pub(super) field: String,
    /// Which objects.
    target: Selector,
    pub(super) paths: Vec<FieldPath>,
    /// The fields of which managers.
    pub(super) managers: Vec<String>,
    /// Whether it has expressions, which are not modelled.
    pub(super) has_expressions: bool,
    /// Whether the setting could not be read.
    is_unread: bool,
}

impl Ignored {
    /// Returns a setting; `paths` is the name of its list of fields.
    fn of(field: String, target: Selector, (entry, paths): (&Value, &str)) -> Self {
        Self {
            field,
            target,
            paths: strings(entry.get(paths)).iter().map(|pointer| FieldPath::parse(pointer)).collect(),
            managers: strings(entry.get("managedFieldsManagers")),
            has_expressions: !strings(entry.get("jqPathExpressions")).is_empty(),
            is_unread: entry.is_null(),
        }
    }

    pub(super) fn is_about(&self, id: &ObjectId) -> bool {
        self.target.matches(id) != Match::No
    }

    pub(super) fn not_modelled(&self) -> Option<Transforming> {
        let expressions = if self.has_expressions { ".jqPathExpressions" } else { "" };
        let is_modelled = !self.has_expressions && !self.is_unread && self.target != Selector::Unsure;
        let transforming =
            || Transforming { field: format!("{}{expressions}", self.field), target: self.target.clone() };
        (!is_modelled).then(transforming)
    }
}

/// Returns the entries of `spec.ignore` of Flux.
pub(super) fn ignored_by_flux(spec: &Value) -> Vec<Ignored> {
    let of = |(index, entry): (usize, &Value)| {
        Ignored::of(format!("spec.ignore[{index}]"), Selector::of(entry.get("target")), (entry, "paths"))
    };
    entries(spec, "ignore").map(of).collect()
}

/// Returns the entries of `spec.ignoreDifferences` of Argo CD.
pub(super) fn ignored_here(spec: &Value) -> Vec<Ignored> {
    let of = |(index, entry): (usize, &Value)| {
        Ignored::of(format!("spec.ignoreDifferences[{index}]"), Selector::of_ignored(entry), (entry, "jsonPointers"))
    };
    entries(spec, "ignoreDifferences").map(of).collect()
}

/// Returns the differences that `argocd-cm` ignores for every Application: of all kinds, or of `group_kind`.
pub(super) fn ignored_everywhere(map: Option<&Value>) -> Vec<Ignored> {
    let data = map.and_then(|map| map.get("data")).and_then(Value::as_object).into_iter().flatten();
    let of = |(key, text): (&String, &Value)| {
        let kind = key.strip_prefix("resource.customizations.ignoreDifferences.")?;
        let (group, name) = kind.rsplit_once('_').unwrap_or(("", kind));
        let target = match kind {
            "all" => Selector::All,
            _ => Selector::of_ignored(&serde_json::json!({"group": group, "kind": name})),
        };
        let entry = documents(text.as_str()?).ok().and_then(|mut all| all.pop()).unwrap_or(Value::Null);
        Some(Ignored::of(format!("argocd-cm: {key}"), target, (&entry, "jsonPointers")))
    };
    data.filter_map(of).collect()
}

/// Returns what is sent with the live values of ignored fields, what the controller leaves alone by that, and what the
/// approver has to know of it.
pub(super) fn without_ignored(case: &Case<'_>) -> (Value, Option<String>, Vec<Finding>) {
    let mut sent = case.sent.clone();
    let mut left = None;
    let mut findings = Vec::new();
    let is_flux = case.controller.method.is_flux();
    let argo = &case.controller.argo;
    let written = managers(case.live).unwrap_or_default();
    let ignored = if is_flux { &case.controller.flux.ignored } else { &argo.ignored };
    for one in ignored.iter().filter(|one| one.is_about(case.id)) {
        if one.has_expressions {
            let fact = format!("leeward does not evaluate `{}.jqPathExpressions`", one.field);
            findings.push(Finding::warn("not-modelled", fact));
        }
        if !is_flux && !argo.respects_ignored() {
            continue;
        }
        let theirs = written.iter().filter(|manager| one.managers.contains(&manager.name));
        let theirs = theirs.flat_map(|manager| manager.fields.leaves(&FieldPath::default()));
        for path in one.paths.iter().cloned().chain(theirs) {
            match path.get(case.live) {
                Some(value) => path.set(&mut sent, value.clone()),
                None => path.remove(&mut sent),
            }
            left = Some(format!("`{}` leaves `{}` alone", one.field, path.shown()));
        }
        if is_flux && one.target.matches(case.id) == Match::Unsure {
            let fact = format!("whether `{}` applies to this object is not known: assuming that it does", one.field);
            findings.push(Finding::warn("not-modelled", fact));
        }
    }
    (sent, left, findings)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::settings_argo::ArgoSettings;
    use super::*;

    #[test]
    fn expressions_are_not_modelled_where_a_sync_respects_them() {
        let of = |options: &[&str]| {
            let ignored = json!([{"group": "*", "kind": "*", "jqPathExpressions": [".spec.size"]}, {"kind": "Secret"}]);
            let spec = json!({"ignoreDifferences": ignored, "syncPolicy": {"syncOptions": options}});
            let settings = ArgoSettings::of(&json!({"metadata": {"name": "pxc"}, "spec": spec}), None);
            settings.not_modelled.into_iter().map(|one| one.field).collect::<Vec<_>>()
        };
        assert_eq!(of(&[]), Vec::<String>::new());
        assert_eq!(of(&["RespectIgnoreDifferences=true"]), ["spec.ignoreDifferences[0].jqPathExpressions"]);
    }

    #[test]
    fn differences_that_every_application_ignores_are_known() {
        let key = |of: &str| format!("resource.customizations.ignoreDifferences.{of}");
        let map = json!({"data": {
            key("all"): "managedFieldsManagers:\n- scaler\n",
            key("pxc.percona.com_PerconaXtraDBCluster"): "jsonPointers:\n- /spec/pxc/size\n",
            key("apps_Deployment"): "jqPathExpressions: ['.spec']\n",
            "resource.exclusions": "- kinds: [a]",
        }});
        let spec = json!({"syncPolicy": {"syncOptions": ["RespectIgnoreDifferences=true"]}});
        let settings = ArgoSettings::of(&json!({"metadata": {"name": "pxc"}, "spec": spec}), Some(&map));
        let id = |version: &str, kind: &str| {
            crate::model::object::Object::new(json!({"apiVersion": version, "kind": kind, "metadata": {"name": "x"}}))
                .id
        };
        let about = |id: &ObjectId| {
            let about = settings.ignored.iter().filter(|one| one.is_about(id));
            about.map(|one| (one.paths.len(), one.managers.len(), one.has_expressions)).collect::<Vec<_>>()
        };
        assert_eq!(about(&id("pxc.percona.com/v1", "PerconaXtraDBCluster")), [(0, 1, false), (1, 0, false)]);
        assert_eq!(about(&id("apps/v1", "Deployment")), [(0, 1, false), (0, 0, true)]);
        assert_eq!(about(&id("v1", "Secret")), [(0, 1, false)]);
        let fields: Vec<&str> = settings.not_modelled.iter().map(|one| one.field.as_str()).collect();
        assert_eq!(fields, [format!("argocd-cm: {}.jqPathExpressions", key("apps_Deployment"))]);
    }
}
