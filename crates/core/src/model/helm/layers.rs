//! The layers of a release's values that leeward reads, but does not write to.

use serde_json::Value;

use super::values::{merge_layers, merge_release};
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;

/// All layers of a release except the one that leeward writes to. The values may contain secrets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OtherLayers {
    /// The chart's part of the `values.yaml` of an umbrella chart.
    pub umbrella: Value,
    /// The chart's part of the other lower layers, merged.
    pub lower: Value,
    /// The chart's part of each higher layer, lowest precedence first.
    pub higher: Vec<Value>,
    /// The values of these layers that an umbrella chart has for its other templates, merged.
    pub outside_chart: Value,
    /// The files of these layers.
    pub files: Vec<RepoPath>,
    /// The files that have backup settings in a lower layer, lowest precedence first.
    pub backup_files: Vec<RepoPath>,
}

impl OtherLayers {
    /// Returns the chart's values from all layers, with `written` in its place.
    pub(crate) fn merge_with(&self, written: &Value) -> Value {
        let layers = [&self.lower, written].into_iter().chain(&self.higher);
        merge_release(&self.umbrella, layers)
    }

    /// Returns the chart's values from the lower layers.
    pub(crate) fn inherited(&self) -> Value {
        merge_layers([&self.umbrella, &self.lower])
    }

    pub(super) fn substitute(&mut self, substitution: &Substitution) {
        let merged = [&mut self.umbrella, &mut self.lower, &mut self.outside_chart];
        for values in merged.into_iter().chain(&mut self.higher) {
            substitution.apply(values);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_null_removes_the_keys_of_lower_files_but_not_of_the_umbrella_chart() {
        let layers = OtherLayers {
            umbrella: json!({"storages": {"umbrella": 1}}),
            lower: json!({"storages": {"lower": 1}}),
            higher: vec![json!({"storages": null}), json!({"storages": {"top": 1}})],
            ..OtherLayers::default()
        };

        assert_eq!(
            layers.merge_with(&json!({"storages": {"written": 1}})),
            json!({"storages": {"umbrella": 1, "top": 1}})
        );
    }
}
