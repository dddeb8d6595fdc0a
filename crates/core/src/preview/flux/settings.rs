//! Reads the settings that affect an apply from a Flux `Kustomization`.
//!
//! Settings that can change objects but that leeward does not evaluate are listed in
//! `unmodelled_settings`.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::model::flux::{FluxObject, PATCH_FIELDS};
use crate::model::json_fields::{indexed_entries, items, non_empty, strings, text_field};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::model::substitution::{Substitution, may_have_reference};
use crate::preview::controller::ignore_rules::{IgnoreRule, flux_ignore_rules};
use crate::preview::controller::selector::TargetSelector;
use crate::preview::controller::settings::{OwnerName, Pruning, UnmodelledSetting, string_map};

/// `status.inventory`: the objects that Flux has applied.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Inventory {
    #[default]
    Missing,
    /// An entry cannot be parsed. It could be any object, so the whole list is unusable.
    Unparsable,
    Listed(Vec<ObjectId>),
}

impl Inventory {
    fn from_kustomization(owner: &Value) -> Self {
        let Some(Value::Array(entries)) = owner.pointer("/status/inventory/entries") else {
            return Self::Missing;
        };
        let objects: Option<Vec<ObjectId>> = entries.iter().map(parse_inventory_entry).collect();
        objects.map_or(Self::Unparsable, Self::Listed)
    }

    /// Returns the applied objects, if they are known.
    pub(crate) fn objects(&self) -> Option<&[ObjectId]> {
        match self {
            Self::Listed(objects) => Some(objects.as_slice()),
            Self::Missing | Self::Unparsable => None,
        }
    }
}

/// The settings of a `Kustomization`.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct FluxSettings {
    /// Flux adds this name and namespace to every object as labels.
    pub(crate) identity: Option<OwnerName>,
    pub(crate) is_suspended: bool,
    /// Whether an annotation keeps Flux from updating the `Kustomization` itself, as after a
    /// failover that was applied without Git (`plan --direct`).
    pub(crate) is_ignored: bool,
    /// `spec.prune`.
    pub(crate) prune: Pruning,
    /// `spec.force`: whether objects are recreated when an immutable field changes.
    pub(crate) force: bool,
    /// `spec.commonMetadata.labels`.
    pub(crate) labels: BTreeMap<String, String>,
    /// `spec.commonMetadata.annotations`.
    pub(crate) annotations: BTreeMap<String, String>,
    /// `spec.ignore`.
    pub(crate) ignore_rules: Vec<IgnoreRule>,
    /// `spec.postBuild`, where set.
    pub(crate) substitution: Option<Substitution>,
    /// The values of variables, labels and annotations that only the live `Kustomization` has.
    pub(crate) live_text: Vec<String>,
    /// The annotations that Flux adds during its build because of `spec.buildMetadata`.
    pub(crate) build_metadata: Vec<&'static str>,
    pub(crate) unmodelled_settings: Vec<UnmodelledSetting>,
    /// `spec.decryption.provider`.
    pub(crate) decryption: Option<String>,
    /// `spec.path`, without the dots and slashes around it.
    pub(crate) path: Option<RepoPath>,
    pub(crate) inventory: Inventory,
    /// `spec.sourceRef`.
    pub(crate) source: Option<ObjectId>,
    /// `spec.dependsOn`.
    pub(crate) depends_on: Vec<OwnerName>,
}

impl FluxSettings {
    /// Returns the source if it is a `GitRepository`.
    pub(crate) fn git_source(&self) -> Option<&ObjectId> {
        self.source
            .as_ref()
            .filter(|source| source.kind == "GitRepository")
    }

    /// Records in `live_text` the variables, labels and annotations whose live values differ from
    /// those of the `Kustomization` in Git.
    ///
    /// If Git defines a variable by a reference, such as another variable or ciphertext, the live
    /// value may come from a Secret. The text from Git then replaces that value.
    pub(crate) fn compare_with_git(&mut self, in_git: &Value) {
        let variables = self.substitution.as_mut().map(|known| &mut known.variables);
        let sections = [
            ("/spec/postBuild/substitute", variables),
            ("/spec/commonMetadata/labels", Some(&mut self.labels)),
            (
                "/spec/commonMetadata/annotations",
                Some(&mut self.annotations),
            ),
        ];

        for (pointer, values) in sections {
            let declared = string_map(in_git.pointer(pointer));
            for (name, value) in values.into_iter().flatten() {
                match declared.get(name) {
                    Some(text) if text == value => {}
                    Some(text) if may_have_reference(text) && pointer.ends_with("substitute") => {
                        value.clone_from(text);
                    }
                    _ => self.live_text.push(value.clone()),
                }
            }
        }
    }

    pub(crate) fn from_kustomization(owner: &Value) -> Self {
        let spec = owner.get("spec").unwrap_or(&Value::Null);
        let flux = FluxObject(owner);
        let namespace = non_empty(&owner["metadata"]["namespace"]).unwrap_or("default");

        Self {
            source: flux.source().map(|mut source| {
                source.namespace.get_or_insert_with(|| namespace.to_owned());
                source
            }),
            depends_on: items(&spec["dependsOn"])
                .iter()
                .filter_map(|reference| OwnerName::parse(reference, namespace))
                .collect(),
            identity: OwnerName::parse(&owner["metadata"], namespace),
            is_suspended: flux.is_suspended(),
            is_ignored: flux.is_ignored(),
            prune: if flux.prunes() {
                Pruning::On
            } else {
                Pruning::Off
            },
            force: spec.get("force") == Some(&Value::Bool(true)),
            labels: string_map(spec.pointer("/commonMetadata/labels")),
            annotations: string_map(spec.pointer("/commonMetadata/annotations")),
            ignore_rules: flux_ignore_rules(spec),
            substitution: flux.substitution(),
            live_text: Vec::new(),
            build_metadata: strings(&spec["buildMetadata"])
                .filter_map(build_annotation)
                .collect(),
            unmodelled_settings: unmodelled_settings(owner),
            decryption: text_field(&spec["decryption"], "provider"),
            path: flux.folder(),
            inventory: Inventory::from_kustomization(owner),
        }
    }
}

/// Returns the annotation that an entry of `spec.buildMetadata` asks for.
fn build_annotation(option: &str) -> Option<&'static str> {
    match option {
        "originAnnotations" => Some("config.kubernetes.io/origin"),
        "transformerAnnotations" => Some("alpha.config.kubernetes.io/transformations"),
        _ => None,
    }
}

fn unmodelled_settings(owner: &Value) -> Vec<UnmodelledSetting> {
    let spec = &owner["spec"];
    let mut settings = Vec::new();
    for name in PATCH_FIELDS {
        for (field, entry) in indexed_entries(spec, "spec", name) {
            let target = TargetSelector::from_patch(entry);
            settings.push(UnmodelledSetting::new(field, target));
        }
    }

    for name in ["images", "namePrefix", "nameSuffix", "components"] {
        let is_given = spec.get(name).is_some_and(|value| match value {
            Value::Array(items) => !items.is_empty(),
            Value::String(text) => !text.is_empty(),
            _ => false,
        });
        if is_given {
            settings.push(UnmodelledSetting::kustomize_option("spec", name));
        }
    }

    // The objects go to another cluster than the one that holds the Kustomization.
    if FluxObject(owner).kube_config().is_some() {
        settings.push(UnmodelledSetting::new(
            "spec.kubeConfig".to_owned(),
            TargetSelector::Unsure,
        ));
    }

    settings
}

/// Parses an entry whose ID has the form `<namespace>_<name>_<group>_<kind>`.
fn parse_inventory_entry(entry: &Value) -> Option<ObjectId> {
    let (namespace, rest) = entry.get("id")?.as_str()?.split_once('_')?;
    let (rest, kind) = rest.rsplit_once('_')?;
    let (name, group) = rest.rsplit_once('_')?;

    Some(ObjectId {
        group: group.to_owned(),
        version: entry
            .get("v")
            .and_then(Value::as_str)
            .unwrap_or_default()
            .to_owned(),
        kind: kind.to_owned(),
        namespace: Some(namespace.to_owned()).filter(|namespace| !namespace.is_empty()),
        // Flux encodes a colon, which RBAC names may contain, as two underscores.
        name: name.replace("__", ":"),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reads_inventory_entries_with_and_without_namespace_and_colon() {
        let parse = |id: &str| parse_inventory_entry(&json!({"id": id, "v": "v1"})).unwrap();
        let id = parse("pxc_cluster1_pxc.percona.com_PerconaXtraDBCluster");
        assert_eq!(
            (id.to_string(), id.group.as_str()),
            (
                "PerconaXtraDBCluster pxc/cluster1".into(),
                "pxc.percona.com"
            )
        );
        assert_eq!(parse("_pxc__Namespace").to_string(), "Namespace pxc");

        let role = parse("pxc_a__b_rbac.authorization.k8s.io_Role");
        assert_eq!((role.name.as_str(), role.kind.as_str()), ("a:b", "Role"));
        assert_eq!(
            parse("pxc_a____b_rbac.authorization.k8s.io_Role").name,
            "a::b"
        );
        assert_eq!(parse("pxc_a_b_rbac.authorization.k8s.io_Role").name, "a_b");
    }

    #[test]
    fn lists_unmodelled_settings() {
        let settings = FluxSettings::from_kustomization(
            &json!({"metadata": {"name": "pxc", "namespace": "flux-system"}, "spec": {
                "prune": true, "patches": [{"target": {"kind": "Secret"}, "patch": "x"}], "namePrefix": "", "images": [{}],
            }}),
        );
        let fields: Vec<&str> = settings
            .unmodelled_settings
            .iter()
            .map(|setting| setting.field.as_str())
            .collect();

        assert_eq!(fields, ["spec.patches[0]", "spec.images"]);
        assert_eq!(settings.prune, Pruning::On);
        assert!(!settings.is_suspended);
        assert_eq!(settings.inventory, Inventory::Missing);
    }

    #[test]
    fn normalizes_paths_and_discards_a_partly_unparsable_inventory() {
        let parse = |path: &str, ids: &[&str]| {
            let entries: Vec<Value> = ids.iter().map(|id| json!({"id": id, "v": "v1"})).collect();
            let owner =
                json!({"spec": {"path": path}, "status": {"inventory": {"entries": entries}}});
            let settings = FluxSettings::from_kustomization(&owner);
            (settings.path, settings.inventory)
        };
        let namespace =
            parse_inventory_entry(&json!({"id": "_pxc__Namespace", "v": "v1"})).unwrap();

        assert_eq!(
            parse("./a//b/", &["_pxc__Namespace"]),
            (
                RepoPath::parse("a/b").ok(),
                Inventory::Listed(vec![namespace])
            )
        );
        assert_eq!(
            parse("/.hidden/../a", &["_pxc__Namespace", "odd"]),
            (RepoPath::parse("a").ok(), Inventory::Unparsable)
        );
        assert_eq!(
            parse(".hidden", &[]),
            (RepoPath::parse(".hidden").ok(), Inventory::Listed(vec![]))
        );
        assert_eq!(parse("../a", &[]), (None, Inventory::Listed(vec![])));
    }
}
