//! Reads one source of Helm values, or records why it was not read.

use leeward_kustomize::files::Entry;
use serde_json::Value;

use super::installation::Slot;
use crate::discovery::read_error::{UnreadableFile, decode, is_template};
use crate::discovery::scan::{TreeScan, has_yaml_or_json_name};
use crate::failure::{Failure, refused};
use crate::model::helm::values::merge_layers;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// One source of values.
#[derive(Clone, Default)]
pub(super) struct ValuesLayer {
    /// The files that contribute to it.
    pub(super) files: Vec<RepoPath>,
    pub(super) values: Value,
    /// A description of the source, if its values cannot be read.
    pub(super) unread_source: Option<String>,
    /// Why they cannot be read, unless that is by design, as for a Secret or a template.
    pub(super) error: Option<UnreadableFile>,
    /// Where the layer can be edited, if it can.
    pub(super) slot: Option<Slot>,
    /// Whether this is the `values.yaml` of the chart. It has the lowest precedence: Helm first
    /// merges all other layers, and then lays the result over this one.
    pub(super) is_chart_default: bool,
}

impl ValuesLayer {
    pub(super) fn unread(description: impl Into<String>) -> Self {
        Self {
            unread_source: Some(description.into()),
            ..Self::default()
        }
    }

    fn unread_file(file: &RepoPath) -> Self {
        Self {
            files: vec![file.clone()],
            ..Self::unread(format!("the values in `{file}`"))
        }
    }

    pub(super) fn broken(file: &RepoPath, cause: Failure) -> Self {
        Self {
            error: Some(UnreadableFile::new(file, cause)),
            ..Self::unread_file(file)
        }
    }

    /// Parses values. Encrypted values and templates count as unread.
    pub(super) fn parse(file: &RepoPath, text: &str) -> Self {
        Self::try_parse(file, text).unwrap_or_else(|cause| Self::broken(file, cause))
    }

    /// Like [`Self::parse`], if `text` is a string in `file`, whose lines are counted separately.
    pub(super) fn parse_string(file: &RepoPath, text: &str) -> Self {
        Self::try_parse(file, text).unwrap_or_else(|mut cause| {
            cause.message = format!("in its string of values: {}", cause.message);
            Self::broken(file, cause)
        })
    }

    fn try_parse(file: &RepoPath, text: &str) -> Result<Self, Failure> {
        let documents = match yaml::parse_helm_values(text) {
            Ok(documents) => documents,
            Err(cause) if !is_template(text) => return Err(cause),
            Err(_) => return Ok(Self::unread_file(file)),
        };
        if !documents.iter().all(Value::is_object) {
            return Err(refused("the values are not a mapping"));
        }
        if documents
            .iter()
            .any(|document| document.get("sops").is_some())
        {
            return Ok(Self::unread_file(file));
        }

        Ok(Self {
            files: vec![file.clone()],
            values: merge_layers(&documents),
            ..Self::default()
        })
    }

    /// Like [`Self::parse`], if `text` is all of `file`, which can therefore be edited.
    pub(super) fn parse_file(file: &RepoPath, text: &str) -> Self {
        let mut layer = Self::parse(file, text);
        if layer.unread_source.is_none() && has_yaml_or_json_name(file.as_str()) {
            layer.slot = Some(Slot::File {
                path: file.clone(),
                pointer: String::new(),
            });
        }
        layer
    }

    /// Reads the values file at `path`, relative to `folder`.
    pub(super) fn read(scan: &TreeScan<'_>, folder: &RepoPath, path: &str) -> anyhow::Result<Self> {
        // The description is shown to the user, so leave out a URL: it can contain a token.
        if path.contains("://") {
            return Ok(Self::unread("a remote values file"));
        }
        let absent = Self::unread(format!("`{path}`"));
        let Ok(file) = folder.join(path) else {
            return Ok(absent);
        };

        let file = scan.resolve_links(file)?;
        if !matches!(scan.entries.get(file.as_str()), Some(Entry::File { .. })) {
            let is_pattern = path.contains(['{', '*', '$']);
            let error = (!is_pattern).then(|| UnreadableFile::missing_values(&file));
            return Ok(Self { error, ..absent });
        }

        let bytes = scan.files.read(file.as_str())?;
        if bytes.starts_with(b"\0GITCRYPT") || bytes.starts_with(b"$ANSIBLE_VAULT") {
            return Ok(Self::unread_file(&file));
        }
        Ok(match decode(&bytes) {
            Ok(text) => Self::parse_file(&file, &text),
            Err(cause) => Self::broken(&file, cause),
        })
    }
}
