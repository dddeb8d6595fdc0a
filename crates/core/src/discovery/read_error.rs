//! The error for a file that cannot be read, and how to tell such a file from a template.

use std::borrow::Cow;
use std::sync::LazyLock;

use leeward_kustomize::encoding;
use regex::Regex;

use crate::failure::{Failure, refused};
use crate::model::path::RepoPath;
use crate::model::yaml;

/// Matches a line that begins with a directive of Go templates, Jinja, Terraform, ERB or ytt.
static DIRECTIVE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?m)^ *(?:\{\{|\{%|%\{|<%|#@)").expect("the pattern is constant")
});
static EXPRESSION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\{\{.*?\}\}|\$\{.*?\}|<%.*?%>").expect("the pattern is constant")
});

/// A file that may concern a cluster, and cannot be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnreadableFile {
    pub path: RepoPath,
    /// Its message names the file.
    pub failure: Failure,
    pub is_missing: bool,
}

impl UnreadableFile {
    pub(super) fn new(path: &RepoPath, cause: Failure) -> Self {
        let message = format!("`{path}` cannot be read: {}", cause.message);
        Self {
            path: path.clone(),
            failure: refused(message).optional_hint(cause.hint),
            is_missing: false,
        }
    }

    /// Returns the root that it would be as a file of Helm values: its path without the extension.
    pub fn values_root(&self) -> &str {
        let path = self.path.as_str();
        path.rsplit_once('.').map_or(path, |(stem, _)| stem)
    }

    pub(super) fn missing_values(path: &RepoPath) -> Self {
        let message = format!("the values file `{path}` does not exist");
        Self {
            path: path.clone(),
            failure: refused(message).hint("commit the file, or correct its path"),
            is_missing: true,
        }
    }
}

/// Decodes a file. The error names the line of the first invalid character.
pub(super) fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, Failure> {
    encoding::text(bytes).map_err(|reason| {
        let text = encoding::lossy_text(bytes);
        let is_invalid = |line: &str| line.contains(char::REPLACEMENT_CHARACTER);
        let message = match text.lines().position(is_invalid) {
            Some(index) => format!("{reason} in line {}", index + 1),
            None => reason.to_owned(),
        };
        refused(message).hint("save it as UTF-8")
    })
}

/// Returns whether template syntax explains why `text` is not valid YAML. An expression in a string
/// does not excuse a mistake elsewhere.
pub(super) fn is_template(text: &str) -> bool {
    if EXPRESSION.is_match(text)
        && yaml::parse_documents(&EXPRESSION.replace_all(text, "x")).is_ok()
    {
        return true;
    }
    DIRECTIVE.is_match(text)
}
