//! The settings of `configMapGenerator`, `secretGenerator` and `generatorOptions`.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The field `generatorOptions`, or the `options` of one generator.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct GeneratorOptions {
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
    pub(super) disable_name_suffix_hash: bool,
    pub(super) immutable: bool,
}

/// An entry of `configMapGenerator` or `secretGenerator`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Generator {
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) behavior: String,
    /// The type of a Secret.
    pub(super) r#type: String,
    /// Entries of the form `key=value`.
    pub(super) literals: Vec<String>,
    /// Entries of the form `[key=]path`.
    pub(super) files: Vec<String>,
    /// Paths of files with one `key=value` per line.
    pub(super) envs: Vec<String>,
    /// The old form of `envs`, with a single path.
    pub(super) env: String,
    pub(super) options: GeneratorOptions,
}

impl GeneratorOptions {
    /// Merges in the kustomization's `generatorOptions`. Own labels and annotations win. A flag is
    /// on if either sets it.
    pub(super) fn inherit(&mut self, shared: &Self) {
        for (entries, shared) in [
            (&mut self.labels, &shared.labels),
            (&mut self.annotations, &shared.annotations),
        ] {
            for (key, value) in shared {
                entries.entry(key.clone()).or_insert_with(|| value.clone());
            }
        }
        self.disable_name_suffix_hash |= shared.disable_name_suffix_hash;
        self.immutable |= shared.immutable;
    }
}
