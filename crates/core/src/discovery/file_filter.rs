//! Evaluates `directory.include` and `directory.exclude` of an Argo CD Application.

use globset::{Glob, GlobMatcher};
use serde_json::Value;

use crate::model::json_fields::non_empty;

/// Selects files by their path below the deployed folder. The default selects all.
#[derive(Clone, Default)]
pub(super) struct FileFilter {
    include: Option<GlobMatcher>,
    exclude: Option<GlobMatcher>,
}

impl FileFilter {
    /// An invalid pattern is left out, so that no deployed file is overlooked.
    pub(super) fn new(directory: &Value) -> Self {
        let compile = |field: &str| {
            // As in Argo CD, `*` also matches a slash, so `**` has no meaning of its own.
            let pattern = non_empty(&directory[field])?.replace("**", "*");
            Some(Glob::new(&pattern).ok()?.compile_matcher())
        };
        Self {
            include: compile("include"),
            exclude: compile("exclude"),
        }
    }

    pub(super) fn selects(&self, path: &str) -> bool {
        let is_included = (self.include.as_ref()).is_none_or(|glob| glob.is_match(path));
        let is_excluded = (self.exclude.as_ref()).is_some_and(|glob| glob.is_match(path));
        is_included && !is_excluded
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_file_must_be_included_and_not_excluded() {
        let filter = FileFilter::new(&json!({"include": "{*.yaml,a.json}", "exclude": "old/*"}));

        for (path, is_selected) in [
            ("db/cluster.yaml", true),
            ("a.json", true),
            ("b.json", false),
            ("old/db/cluster.yaml", false),
        ] {
            assert_eq!(filter.selects(path), is_selected, "{path}");
        }
    }
}
