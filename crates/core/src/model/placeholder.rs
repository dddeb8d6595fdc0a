//! The placeholders that a plugin of Argo CD fills in from a secret store, such as
//! `<path:kv/data/s3#url>` of argocd-vault-plugin.
//!
//! A placeholder counts as a variable from a Secret. Unlike a variable's name, it contains `/`, `:` and
//! `#`, so a URL or a path has to be split with the functions here.

use std::sync::LazyLock;

use regex::Regex;

use crate::suggestion::variables::PLACEHOLDER_PATTERN;

static PLACEHOLDER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(PLACEHOLDER_PATTERN).expect("the pattern is valid"));

/// Returns the first placeholder in a text.
pub(crate) fn find_placeholder(text: &str) -> Option<&str> {
    // Most repositories have none, and need not compile the pattern.
    if !text.contains("<path:") {
        return None;
    }
    PLACEHOLDER.find(text).map(|found| found.as_str())
}

pub(crate) fn has_placeholder(text: &str) -> bool {
    find_placeholder(text).is_some()
}

/// Returns the index of the first of the `delimiters` that is not part of a placeholder.
pub(crate) fn find_delimiter(text: &str, delimiters: &[char]) -> Option<usize> {
    let first = text.find(delimiters)?;
    if !has_placeholder(text) {
        return Some(first);
    }

    let placeholders: Vec<_> = PLACEHOLDER
        .find_iter(text)
        .map(|found| found.range())
        .collect();
    let mut indices = text.match_indices(delimiters).map(|(index, _)| index);
    indices.find(|index| !placeholders.iter().any(|range| range.contains(index)))
}

/// Splits a path at its first `/` outside placeholders. The second part is empty if there is none.
pub(crate) fn split_first_folder(path: &str) -> (&str, &str) {
    find_delimiter(path, &['/']).map_or((path, ""), |slash| (&path[..slash], &path[slash + 1..]))
}

/// Splits a path at each `/` outside placeholders.
pub(crate) fn split_folders(mut path: &str) -> Vec<&str> {
    let mut folders = Vec::new();
    while let Some(slash) = find_delimiter(path, &['/']) {
        folders.push(&path[..slash]);
        path = &path[slash + 1..];
    }
    folders.push(path);
    folders
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::backup::BackupSpec;
    use crate::model::location_template::fill_from_live;

    fn spec(url: &str, bucket: &str) -> BackupSpec {
        let s3 = json!({"endpointUrl": url, "bucket": bucket, "forcePathStyle": true});
        BackupSpec::from_value(&json!({"storages": {"a": {"type": "s3", "s3": s3}}})).unwrap()
    }

    #[test]
    fn a_placeholder_has_a_path_and_a_key() {
        for text in ["<path:kv/data/s3#url>", "<path:kv/s3#url#2 | base64decode>"] {
            assert_eq!(find_placeholder(&format!("a-{text}/<b>")), Some(text));
        }
        assert!(!has_placeholder("/files/<path:name> # <b>"));
    }

    #[test]
    fn a_location_is_not_split_inside_a_placeholder() {
        let spec = spec("https://<path:kv/S3#host>:9000", "<path:kv/s3#bucket>/db");
        let storage = &spec.storages["a"];

        assert_eq!(storage.endpoint(), "<path:kv/S3#host>:9000");
        assert_eq!(storage.bucket(), Some("<path:kv/s3#bucket>"));
        assert_eq!(storage.bucket_and_prefix().1, "db");
        assert!(storage.has_unresolved_endpoint());
        assert_eq!(storage.resolved_location(), None);
    }

    #[test]
    fn only_a_live_location_that_agrees_fills_a_placeholder() {
        let git = spec("<path:kv/s3#url>", "dumps/<path:kv/s3#site>");
        let live = spec("https://minio:9000", "dumps/eu");
        let moved = spec("https://minio:9000", "other/eu");

        assert_eq!(fill_from_live(&git, &live), live);
        assert_ne!(fill_from_live(&git, &moved), moved);
    }
}
