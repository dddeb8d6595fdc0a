//! Finds and replaces the remote entries of a kustomization.

use std::collections::BTreeSet;

use leeward_kustomize::encoding;
use leeward_kustomize::files::Files;
use serde_json::{Map, Value};

use super::RemoteAddress;
use crate::discovery::build_inputs::{FOLDER_FIELDS, expects_file};
use crate::discovery::kustomization::KUSTOMIZATION_FILE_NAMES;
use crate::discovery::resolve::{PathKind, read_build_input, resolve};
use crate::model::path::RepoPath;
use crate::model::yaml;

/// A kustomization with remote entries.
pub(in crate::discovery) struct RemoteReferences {
    pub(in crate::discovery) file: RepoPath,
    pub(in crate::discovery) addresses: Vec<RemoteAddress>,
    fields: Map<String, Value>,
    /// The addresses that are also paths of local files, which kustomize prefers.
    local: BTreeSet<RemoteAddress>,
}

/// Returns the remotes that the kustomizations among `paths` name.
pub fn list_remote_addresses<'a>(
    files: &dyn Files,
    paths: impl Iterator<Item = &'a str>,
) -> Vec<RemoteAddress> {
    find_references(files, paths)
        .into_iter()
        .flat_map(|references| references.addresses)
        .collect()
}

/// Returns the kustomizations among `paths` that name a remote. One that cannot be read is left for
/// its build to report.
pub(in crate::discovery) fn find_references<'a>(
    files: &dyn Files,
    paths: impl Iterator<Item = &'a str>,
) -> Vec<RemoteReferences> {
    paths
        .filter(|path| KUSTOMIZATION_FILE_NAMES.contains(&path.rsplit('/').next().unwrap_or(path)))
        .filter_map(|path| RemoteReferences::read(files, RepoPath::parse(path).ok()?))
        .filter(|references| !references.addresses.is_empty())
        .collect()
}

impl RemoteReferences {
    fn read(files: &dyn Files, file: RepoPath) -> Option<Self> {
        let bytes = read_build_input(files, &resolve(files, &file).ok()??.real).ok()?;
        let text = encoding::text(&bytes).ok()?;
        if !["://", "@", "github.com"]
            .iter()
            .any(|part| text.contains(part))
        {
            return None;
        }

        // kustomize reads its file with the same library as Helm.
        let Value::Object(mut fields) = yaml::parse_helm_values(&text).ok()?.into_iter().next()?
        else {
            return None;
        };
        let is_local_file = |address: &RemoteAddress| {
            let path = file.parent().join(address.location());
            let resolved = path.ok().and_then(|path| resolve(files, &path).ok()?);
            resolved.is_some_and(|resolved| resolved.kind == PathKind::File)
        };

        let mut addresses = Vec::new();
        let mut local = BTreeSet::new();
        visit_fields(&mut fields, &mut Vec::new(), &mut |address| {
            if is_local_file(&address) {
                local.insert(address);
            } else {
                addresses.push(address);
            }
            None
        });
        Some(Self {
            file,
            addresses,
            fields,
            local,
        })
    }

    /// Returns the kustomization as JSON, with `paths` in the place of [`Self::addresses`].
    pub(super) fn replace(mut self, paths: Vec<String>) -> Vec<u8> {
        let mut paths = paths.into_iter();
        visit_fields(&mut self.fields, &mut Vec::new(), &mut |address| {
            if self.local.contains(&address) {
                return None;
            }
            paths.next()
        });
        Value::Object(self.fields).to_string().into_bytes()
    }
}

/// Is called for each remote entry, and can return a path to replace it with.
type Visitor<'a> = dyn FnMut(RemoteAddress) -> Option<String> + 'a;

/// `field_path` holds the keys that lead to `fields`, in lower case and without list indices.
fn visit_fields(
    fields: &mut Map<String, Value>,
    field_path: &mut Vec<String>,
    visitor: &mut Visitor<'_>,
) {
    for (key, value) in fields {
        field_path.push(key.to_ascii_lowercase());
        // The values of a chart name no inputs.
        if *field_path != ["helmcharts", "valuesinline"] {
            visit_value(value, field_path, visitor);
        }
        field_path.pop();
    }
}

fn visit_value(value: &mut Value, field_path: &mut Vec<String>, visitor: &mut Visitor<'_>) {
    match value {
        Value::Object(fields) => visit_fields(fields, field_path, visitor),
        Value::Array(items) => {
            for item in items {
                visit_value(item, field_path, visitor);
            }
        }
        Value::String(entry) => {
            if let Some((key, address)) = parse_entry(entry, field_path)
                && let Some(path) = visitor(address)
            {
                *entry = format!("{key}{path}");
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Returns the remote that an entry names, after the `KEY=` of a generator's file if there is one.
fn parse_entry<'a>(entry: &'a str, field_path: &[String]) -> Option<(&'a str, RemoteAddress)> {
    if matches!(field_path, [field] if FOLDER_FIELDS.contains(&field.as_str())) {
        return Some(("", RemoteAddress::parse(entry)?));
    }
    if !expects_file(field_path) {
        return None;
    }
    if let Some(address) = RemoteAddress::parse_file(entry) {
        return Some(("", address));
    }
    let (key, url) = entry.split_at(entry.find('=')? + 1);
    Some((key, RemoteAddress::parse_file(url)?))
}
