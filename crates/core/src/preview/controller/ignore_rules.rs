//! Rules that tell a controller to ignore fields: `spec.ignore` in Flux, and `ignoreDifferences` in
//! an Argo CD Application or in `argocd-cm`. leeward does not evaluate jq expressions, and warns
//! about rules that use them.

use serde_json::Value;

use super::selector::{SelectorMatch, TargetSelector};
use super::settings::UnmodelledSetting;
use crate::model::json_fields::{items, string_list};
use crate::model::object::ObjectId;
use crate::model::yaml::parse_documents;
use crate::preview::diff::field_path::FieldPath;

/// One rule: the objects that it selects, and the fields to ignore in them.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct IgnoreRule {
    /// The location of the rule, such as `spec.ignoreDifferences[0]`.
    pub(crate) location: String,
    pub(crate) target: TargetSelector,
    pub(crate) paths: Vec<FieldPath>,
    /// Field managers whose fields are all ignored.
    pub(crate) managers: Vec<String>,
    /// Whether the rule has `jqPathExpressions`.
    pub(crate) has_expressions: bool,
    /// Whether the rule could not be parsed.
    is_malformed: bool,
}

impl IgnoreRule {
    /// Parses a rule. Flux and Argo CD list the JSON pointers under different keys, hence
    /// `paths_key`.
    fn parse(location: String, target: TargetSelector, entry: &Value, paths_key: &str) -> Self {
        Self {
            location,
            target,
            paths: string_list(&entry[paths_key])
                .iter()
                .map(|pointer| FieldPath::parse(pointer))
                .collect(),
            managers: string_list(&entry["managedFieldsManagers"]),
            has_expressions: !string_list(&entry["jqPathExpressions"]).is_empty(),
            is_malformed: entry.is_null(),
        }
    }

    pub(crate) fn may_apply_to(&self, id: &ObjectId) -> bool {
        self.target.matches(id) != SelectorMatch::No
    }

    /// Returns the rule as an unmodelled setting if leeward cannot fully evaluate it.
    pub(crate) fn as_unmodelled(&self) -> Option<UnmodelledSetting> {
        let is_modelled =
            !self.has_expressions && !self.is_malformed && self.target != TargetSelector::Unsure;
        if is_modelled {
            return None;
        }

        let location = if self.has_expressions {
            format!("{}.jqPathExpressions", self.location)
        } else {
            self.location.clone()
        };
        Some(UnmodelledSetting::new(location, self.target.clone()))
    }
}

/// Returns the entries of `spec.ignore` of Flux.
pub(crate) fn flux_ignore_rules(spec: &Value) -> Vec<IgnoreRule> {
    let parse_rule = |(index, entry): (usize, &Value)| {
        IgnoreRule::parse(
            format!("spec.ignore[{index}]"),
            TargetSelector::from_target(entry.get("target")),
            entry,
            "paths",
        )
    };
    items(&spec["ignore"])
        .iter()
        .enumerate()
        .map(parse_rule)
        .collect()
}

/// Returns the entries of `spec.ignoreDifferences` of Argo CD.
pub(crate) fn application_ignore_rules(spec: &Value) -> Vec<IgnoreRule> {
    let parse_rule = |(index, entry): (usize, &Value)| {
        IgnoreRule::parse(
            format!("spec.ignoreDifferences[{index}]"),
            TargetSelector::from_ignore_differences(entry),
            entry,
            "jsonPointers",
        )
    };

    items(&spec["ignoreDifferences"])
        .iter()
        .enumerate()
        .map(parse_rule)
        .collect()
}

/// Returns the rules in `argocd-cm`. Each key ends in `all` or in `<group>_<kind>`.
pub(crate) fn global_ignore_rules(config_map: Option<&Value>) -> Vec<IgnoreRule> {
    let data = config_map
        .and_then(|config_map| config_map.get("data"))
        .and_then(Value::as_object)
        .into_iter()
        .flatten();
    let parse_rule = |(key, text): (&String, &Value)| {
        let suffix = key.strip_prefix("resource.customizations.ignoreDifferences.")?;
        // A kind of the core group has no `<group>_` prefix.
        let (group, kind) = suffix.rsplit_once('_').unwrap_or(("", suffix));
        let target = match suffix {
            "all" => TargetSelector::All,
            _ => TargetSelector::from_ignore_differences(
                &serde_json::json!({"group": group, "kind": kind}),
            ),
        };

        // Invalid or empty YAML becomes null, which marks the rule as malformed.
        let entry = parse_documents(text.as_str()?)
            .ok()
            .and_then(|mut documents| documents.pop())
            .unwrap_or(Value::Null);
        Some(IgnoreRule::parse(
            format!("argocd-cm: {key}"),
            target,
            &entry,
            "jsonPointers",
        ))
    };

    data.filter_map(parse_rule).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::preview::argocd::settings::ArgoSettings;

    #[test]
    fn expressions_are_not_modelled_where_a_sync_respects_them() {
        let unmodelled_fields = |options: &[&str]| {
            let ignored = json!([{"group": "*", "kind": "*", "jqPathExpressions": [".spec.size"]}, {"kind": "Secret"}]);
            let spec =
                json!({"ignoreDifferences": ignored, "syncPolicy": {"syncOptions": options}});
            let settings = ArgoSettings::from_application(
                &json!({"metadata": {"name": "pxc"}, "spec": spec}),
                None,
            );

            settings
                .unmodelled_settings
                .into_iter()
                .map(|setting| setting.field)
                .collect::<Vec<_>>()
        };

        assert_eq!(unmodelled_fields(&[]), Vec::<String>::new());
        assert_eq!(
            unmodelled_fields(&["RespectIgnoreDifferences=true"]),
            ["spec.ignoreDifferences[0].jqPathExpressions"]
        );
    }

    #[test]
    fn reads_global_rules_from_the_config_map() {
        let key = |kind: &str| format!("resource.customizations.ignoreDifferences.{kind}");
        let map = json!({"data": {
            key("all"): "managedFieldsManagers:\n- scaler\n",
            key("pxc.percona.com_PerconaXtraDBCluster"): "jsonPointers:\n- /spec/pxc/size\n",
            key("apps_Deployment"): "jqPathExpressions: ['.spec']\n",
            "resource.exclusions": "- kinds: [a]",
        }});
        let spec = json!({"syncPolicy": {"syncOptions": ["RespectIgnoreDifferences=true"]}});
        let settings = ArgoSettings::from_application(
            &json!({"metadata": {"name": "pxc"}, "spec": spec}),
            Some(&map),
        );
        let id = |version: &str, kind: &str| {
            crate::model::object::Object::new(
                json!({"apiVersion": version, "kind": kind, "metadata": {"name": "x"}}),
            )
            .id
        };

        let matching_rules = |id: &ObjectId| {
            let matching_rules = settings
                .ignore_rules
                .iter()
                .filter(|rule| rule.may_apply_to(id));
            matching_rules
                .map(|rule| (rule.paths.len(), rule.managers.len(), rule.has_expressions))
                .collect::<Vec<_>>()
        };

        // Each rule as (number of paths, number of managers, has expressions).
        let for_all_kinds = (0, 1, false);
        let for_clusters = (1, 0, false);
        let for_deployments = (0, 0, true);
        assert_eq!(
            matching_rules(&id("pxc.percona.com/v1", "PerconaXtraDBCluster")),
            [for_all_kinds, for_clusters]
        );
        assert_eq!(
            matching_rules(&id("apps/v1", "Deployment")),
            [for_all_kinds, for_deployments]
        );
        assert_eq!(matching_rules(&id("v1", "Secret")), [for_all_kinds]);

        let fields: Vec<&str> = settings
            .unmodelled_settings
            .iter()
            .map(|setting| setting.field.as_str())
            .collect();
        assert_eq!(
            fields,
            [format!(
                "argocd-cm: {}.jqPathExpressions",
                key("apps_Deployment")
            )]
        );
    }
}
