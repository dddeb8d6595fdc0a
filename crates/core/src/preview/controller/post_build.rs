//! The variables and the common metadata that Flux adds to objects after the build.

use std::collections::BTreeMap;

use serde_json::Value;

use super::settings::string_map;
use crate::model::flux::FluxObject;
use crate::model::substitution::Substitution;
use crate::preview::diff::normalize::set_metadata;

/// The changes that Flux makes to objects after the build, according to one commit.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct PostBuild {
    pub(super) substitution: Option<Substitution>,
    /// The entries of `substituteFrom` whose variables are in `substitution`.
    pub(super) inlined_sources: Vec<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
}

impl PostBuild {
    pub(super) fn read(owner: &Value) -> Self {
        Self {
            substitution: FluxObject(owner).substitution(),
            inlined_sources: FluxObject(owner).inlined_sources(),
            labels: string_map(owner.pointer("/spec/commonMetadata/labels")),
            annotations: string_map(owner.pointer("/spec/commonMetadata/annotations")),
        }
    }

    /// Returns `manifest` with the variables that Git defines, and with the common metadata.
    pub(crate) fn apply(&self, manifest: &Value) -> Value {
        let mut value = manifest.clone();
        if let Some(substitution) = &self.substitution {
            // A known variable can change beside one from a Secret.
            for field in substitution.apply(&mut value) {
                if let Some(Value::String(text)) = value.pointer_mut(&field.pointer) {
                    *text = substitution.apply_known(text);
                }
            }
        }

        for (section, entries) in [("labels", &self.labels), ("annotations", &self.annotations)] {
            for (key, text) in entries {
                set_metadata(&mut value, section, key, text);
            }
        }
        value
    }
}
