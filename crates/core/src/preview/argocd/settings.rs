//! Reads the settings that affect a sync from an Argo CD `Application` and from `argocd-cm`.
//!
//! Settings that can change objects but that leeward does not evaluate are listed in
//! `unmodelled_settings`.

use serde_json::Value;

use super::tracking::Tracking;
use crate::model::argo::{ARGO_GROUP, Application, FolderSource, argo_sources};
use crate::model::json_fields::{items, text_field};
use crate::model::object::ObjectId;
use crate::preview::controller::ignore_rules::{
    IgnoreRule, application_ignore_rules, global_ignore_rules,
};
use crate::preview::controller::selector::TargetSelector;
use crate::preview::controller::settings::{OwnerName, Pruning, UnmodelledSetting};
use crate::preview::diff::field_path::is_empty;
use crate::preview::diff::normalize::annotation;

/// The annotation that sets sync options for one object.
pub(crate) const SYNC_OPTIONS: &str = "argocd.argoproj.io/sync-options";
/// Fields of `source.kustomize` that affect how the build runs, but not its output.
const BUILD_ONLY_FIELDS: [&str; 5] = [
    "version",
    "kubeVersion",
    "apiVersions",
    "ignoreMissingComponents",
    "commonAnnotationsEnvsubst",
];

/// The branches of a source hydrator that does not push directly to the synced branch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HydratorBranches {
    /// Receives the rendered manifests, and has to be merged into `synced`.
    pub(crate) staging: String,
    pub(crate) synced: String,
}

/// The settings of an `Application`.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct ArgoSettings {
    pub(crate) identity: Option<OwnerName>,
    /// Whether automated sync is on, if known.
    pub(crate) automated: Option<bool>,
    /// Pruning is on only if automated sync is on too.
    pub(crate) prune: Pruning,
    /// Whether automated sync refuses to prune all objects, because `allowEmpty` is off.
    pub(crate) forbids_empty: bool,
    /// Whether automated sync reverts changes and deletions in the cluster.
    pub(crate) self_heal: bool,
    /// Why the Application does not sync automatically, for display.
    pub(crate) pause_reason: Option<String>,
    pub(crate) sources: Vec<FolderSource>,
    pub(crate) hydrator_branches: Option<HydratorBranches>,
    /// `spec.project`.
    pub(crate) project: String,
    /// `spec.destination.name` and `spec.destination.server`.
    pub(crate) destination_clusters: Vec<String>,
    /// The name of the `ApplicationSet` that generates the Application.
    pub(crate) application_set: Option<String>,
    /// `spec.destination.namespace`.
    pub(crate) namespace: Option<String>,
    /// `spec.syncPolicy.syncOptions`.
    pub(crate) sync_options: Vec<String>,
    /// The rules of `argocd-cm`, followed by `spec.ignoreDifferences`.
    pub(crate) ignore_rules: Vec<IgnoreRule>,
    pub(crate) tracking: Tracking,
    pub(crate) unmodelled_settings: Vec<UnmodelledSetting>,
}

impl ArgoSettings {
    /// Reads an `Application`, and `argocd-cm` if it is available.
    pub(crate) fn from_application(owner: &Value, config_map: Option<&Value>) -> Self {
        let application = Application(owner);
        let spec = &owner["spec"];
        let global_rules = global_ignore_rules(config_map);
        let application_rules = application_ignore_rules(spec);
        let options = application.sync_options();
        let keeps_ignored_fields = options
            .iter()
            .any(|option| option == "RespectIgnoreDifferences=true");
        let ignore_rules = [global_rules, application_rules].concat();
        let mut unmodelled = unmodelled_settings(spec);
        // Without that option, ignore rules only affect the diff that Argo CD shows.
        if keeps_ignored_fields {
            unmodelled.extend(ignore_rules.iter().filter_map(IgnoreRule::as_unmodelled));
        }

        Self {
            identity: OwnerName::parse(&owner["metadata"], "argocd"),
            automated: Some(application.is_automated()),
            prune: if application.automates("prune") {
                Pruning::On
            } else {
                Pruning::Off
            },
            forbids_empty: application.is_automated() && !application.automates("allowEmpty"),
            self_heal: application.automates("selfHeal"),
            pause_reason: application.pause_reason(),
            sources: application.folder_sources(),
            hydrator_branches: application.hydrator_branches().map(|(staging, synced)| {
                HydratorBranches {
                    staging: staging.to_owned(),
                    synced: synced.to_owned(),
                }
            }),
            project: application.project().to_owned(),
            destination_clusters: ["name", "server"]
                .iter()
                .filter_map(|field| text_field(&spec["destination"], field))
                .collect(),
            application_set: application_set_name(owner),
            namespace: application.default_namespace().map(str::to_owned),
            sync_options: options,
            ignore_rules,
            tracking: Tracking::from_config_map(config_map),
            unmodelled_settings: unmodelled,
        }
    }

    /// Returns the name of the Application, if known.
    pub(crate) fn name(&self) -> Option<&str> {
        self.identity
            .as_ref()
            .map(|application| application.name.as_str())
    }

    /// Returns the project of the Application.
    pub(crate) fn project_id(&self) -> ObjectId {
        let namespace = self
            .identity
            .as_ref()
            .map_or("argocd", |application| application.namespace.as_str());
        ObjectId::namespaced(
            ARGO_GROUP,
            "v1alpha1",
            "AppProject",
            namespace,
            &self.project,
        )
    }

    /// Returns whether the sync leaves ignored differences alone.
    pub(crate) fn keeps_ignored_fields_on_sync(&self) -> bool {
        self.has_option("RespectIgnoreDifferences=true")
    }

    /// Returns whether the Application sets a sync option, such as `Replace=true`.
    pub(crate) fn has_option(&self, option: &str) -> bool {
        let object_without_options = Value::Null;
        self.has_option_for(&object_without_options, option)
    }

    /// Returns whether a sync option is in effect for `object`, whose annotation overrides the
    /// Application.
    pub(crate) fn has_option_for(&self, object: &Value, option: &str) -> bool {
        let key = option.split('=').next();
        let object_options = annotation(object, SYNC_OPTIONS)
            .unwrap_or_default()
            .split(',');
        let mut options = object_options
            .chain(self.sync_options.iter().map(String::as_str))
            .map(str::trim);

        // The first option with the same key decides, and those of the object come first.
        options.find(|candidate| candidate.split('=').next() == key) == Some(option)
    }
}

fn application_set_name(owner: &Value) -> Option<String> {
    let mut references = items(&owner["metadata"]["ownerReferences"]).iter();
    let set = references.find(|reference| reference["kind"] == "ApplicationSet")?;
    text_field(set, "name")
}

fn unmodelled_settings(spec: &Value) -> Vec<UnmodelledSetting> {
    let mut settings = Vec::new();
    if !spec["syncPolicy"]["managedNamespaceMetadata"].is_null() {
        let field = "spec.syncPolicy.managedNamespaceMetadata".to_owned();
        let target = TargetSelector::from_ignore_differences(
            &serde_json::json!({"group": "", "kind": "Namespace"}),
        );
        settings.push(UnmodelledSetting::new(field, target));
    }

    for (field, source) in argo_sources(spec) {
        for (name, value) in source["kustomize"].as_object().into_iter().flatten() {
            settings.extend(unmodelled_kustomize_settings(
                &format!("{field}.kustomize"),
                name,
                value,
            ));
        }

        for name in ["plugin", "helm"] {
            if source.get(name).is_some() {
                settings.push(UnmodelledSetting::new(
                    format!("{field}.{name}"),
                    TargetSelector::Unsure,
                ));
            }
        }
    }

    settings
}

/// Returns the unmodelled settings in the field `name` of `source.kustomize`, whose own location is
/// `prefix`.
fn unmodelled_kustomize_settings(
    prefix: &str,
    name: &str,
    value: &Value,
) -> Vec<UnmodelledSetting> {
    if is_empty(value) || BUILD_ONLY_FIELDS.contains(&name) {
        return Vec::new();
    }
    // Fields such as `forceCommonLabels` only modify another option, which is reported itself.
    if name.starts_with("force") {
        return Vec::new();
    }

    match (name, value.as_array()) {
        ("patches", Some(entries)) => {
            let patch_setting = |(index, entry)| {
                let field = format!("{prefix}.patches[{index}]");
                UnmodelledSetting::new(field, TargetSelector::from_patch(entry))
            };
            entries.iter().enumerate().map(patch_setting).collect()
        }
        _ => vec![UnmodelledSetting::kustomize_option(prefix, name)],
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_option_of_the_object_wins_over_the_applications() {
        let settings = ArgoSettings::from_application(
            &json!({"metadata": {"name": "pxc"}, "spec": {"syncPolicy": {"syncOptions": ["ServerSideApply=true"]}}}),
            None,
        );
        let object = json!({"metadata": {"annotations": {SYNC_OPTIONS: "Prune=false, ServerSideApply=false"}}});
        assert!(settings.has_option_for(&json!({}), "ServerSideApply=true"));
        assert!(
            !settings.has_option_for(&object, "ServerSideApply=true")
                && settings.has_option_for(&object, "Prune=false")
        );
        assert_eq!(
            (settings.automated, settings.prune),
            (Some(false), Pruning::Off)
        );
    }

    #[test]
    fn reads_the_application_set_and_managed_namespace_metadata() {
        let owner = json!({
            "metadata": {"name": "pxc", "ownerReferences": [{"kind": "ApplicationSet", "name": "fleet"}]},
            "spec": {"syncPolicy": {"managedNamespaceMetadata": {"labels": {"a": "b"}}}},
        });
        let settings = ArgoSettings::from_application(&owner, None);
        let fields: Vec<&str> = settings
            .unmodelled_settings
            .iter()
            .map(|setting| setting.field.as_str())
            .collect();

        assert_eq!(fields, ["spec.syncPolicy.managedNamespaceMetadata"]);
        assert_eq!(
            (
                settings.application_set.as_deref(),
                settings.project.as_str()
            ),
            (Some("fleet"), "default")
        );
    }
}
