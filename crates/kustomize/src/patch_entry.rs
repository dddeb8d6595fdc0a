//! The settings of one patch, as a kustomization lists it.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::error::{Result, unsupported};
use super::selector::ObjectSelector;

/// Each option of a patch, and the build annotation that records it.
pub(super) const OPTIONS: [(&str, &str); 2] = [
    (
        "allowNameChange",
        "internal.config.kubernetes.io/allowNameChange",
    ),
    (
        "allowKindChange",
        "internal.config.kubernetes.io/allowKindChange",
    ),
];

/// An entry of `patches` or `patchesJson6902`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct PatchEntry {
    pub(super) path: String,
    #[serde(rename = "patch")]
    pub(super) text: String,
    pub(super) target: Option<ObjectSelector>,
    pub(super) options: BTreeMap<String, bool>,
}

impl PatchEntry {
    pub(super) fn check(&self) -> Result<()> {
        match self
            .options
            .keys()
            .find(|key| OPTIONS.iter().all(|(name, _)| name != key))
        {
            Some(key) => Err(unsupported(format!("patches.options.{key}"))),
            None => Ok(()),
        }
    }
}
