//! The fields of a cluster that Helm may take from values that leeward cannot read.

use serde_json::Value;

use super::Release;
use crate::model::backup_source::BackupSource;

/// The fields of a cluster that a release's unread values may set. The chart has most fields of
/// `spec` under the same path in its values.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct UnreadValues {
    /// Set if a whole layer of values is unread. It holds the readable values that override that
    /// layer, so any field that they lack may come from the unread layer.
    overriding: Option<Value>,
    /// The paths that a Secret sets with `targetPath`, as JSON pointers without indices.
    target_paths: Vec<String>,
}

impl UnreadValues {
    /// Returns an empty value for a cluster that has a manifest.
    pub(crate) fn from_source(source: &BackupSource) -> Self {
        (source.release().zip(source.document()))
            .map_or_default(|(release, document)| Self::from_release(release, document))
    }

    /// `document` has the values that leeward writes to.
    pub(crate) fn from_release(release: &Release, document: &Value) -> Self {
        let references = document["spec"]["valuesFrom"].as_array().into_iter();
        let target_paths = (references.flatten())
            .filter(|reference| reference["kind"] == "Secret")
            .filter_map(|reference| reference["targetPath"].as_str())
            .map(|path| {
                let keys = path.split('.').filter_map(|key| key.split('[').next());
                keys.flat_map(|key| ["/", key]).collect()
            })
            .collect();

        // Only a `HelmRelease` has `spec.values`, which overrides every entry of `valuesFrom`.
        let inline = document.pointer(&format!("/spec/values{}", release.location.key));
        Self {
            overriding: (!release.unread.is_empty()).then(|| inline.cloned().unwrap_or_default()),
            target_paths,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.overriding.is_none() && self.target_paths.is_empty()
    }

    /// Returns whether the field at a pointer without indices, or a part of it, may be set.
    pub(crate) fn may_set(&self, pointer: &str) -> bool {
        let Some(path) = pointer.strip_prefix("/spec") else {
            return false;
        };
        let is_within =
            |inner: &str, outer: &str| format!("{inner}/").starts_with(&format!("{outer}/"));
        let is_target = |target: &String| is_within(path, target) || is_within(target, path);

        self.target_paths.iter().any(is_target)
            || (self.overriding.as_ref()).is_some_and(|values| !decides(values, path))
    }
}

/// Returns whether `values` set the field at `path`. Helm merges mappings, and replaces lists.
fn decides(values: &Value, path: &str) -> bool {
    let mut value = values;
    for key in path.split('/').skip(1) {
        if value.is_object() {
            value = &value[key.replace("~1", "/").replace("~0", "~")];
        }
    }
    !value.is_null() && !value.is_object()
}
