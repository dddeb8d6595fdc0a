//! Types and parsing helpers that the Flux and Argo CD settings share.

use std::collections::BTreeMap;

use serde_json::Value;

use super::selector::TargetSelector;
use crate::model::json_fields::text_field;

/// The name and namespace of a Kustomization or Application.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OwnerName {
    pub(crate) name: String,
    pub(crate) namespace: String,
}

impl OwnerName {
    /// Parses the `metadata` of an object, or a reference to one.
    pub(crate) fn parse(fields: &Value, default_namespace: &str) -> Option<Self> {
        Some(Self {
            name: text_field(fields, "name")?,
            namespace: text_field(fields, "namespace")
                .unwrap_or_else(|| default_namespace.to_owned()),
        })
    }
}

/// Whether a controller automatically deletes the objects that are removed from Git.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Pruning {
    On,
    Off,
    /// The Kustomization or Application is not known, or its live object was not read.
    #[default]
    Unknown,
}

/// A controller setting that changes objects after the build, and that leeward does not evaluate.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct UnmodelledSetting {
    /// The location of the setting, such as `spec.patches[0]`.
    pub(crate) field: String,
    /// The objects that it may change.
    pub(crate) target: TargetSelector,
    /// Whether it changes nothing but container images.
    pub(crate) only_images: bool,
}

impl UnmodelledSetting {
    pub(crate) fn new(field: String, target: TargetSelector) -> Self {
        Self {
            field,
            target,
            only_images: false,
        }
    }

    /// Describes a Kustomize option without a target, such as `images` or `namePrefix`, in the
    /// field `parent`.
    pub(crate) fn kustomize_option(parent: &str, option: &str) -> Self {
        Self {
            field: format!("{parent}.{option}"),
            target: TargetSelector::Unsure,
            only_images: option == "images",
        }
    }
}

/// Returns the entries of a JSON object that have string values.
pub(crate) fn string_map(value: Option<&Value>) -> BTreeMap<String, String> {
    let fields = value.and_then(Value::as_object).into_iter().flatten();
    fields
        .filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned())))
        .collect()
}
