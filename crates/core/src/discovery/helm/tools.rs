//! Reads the releases of helmfile and of kustomize's `helmCharts`.

use serde_json::Value;

use super::chart::has_file;
use super::inputs::CandidateFiles;
use super::installation::{Installation, Slot, overriding_field, patches_backup};
use super::layer::ValuesLayer;
use super::release::Release;
use crate::discovery::classify::helm_markers::has_releases_key;
use crate::discovery::documents::{self};
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::qualified_name;
use crate::model::json_fields::{items, strings, text_field};
use crate::model::path::RepoPath;

/// The fields of a helmfile release that take precedence over its values.
const OVERRIDING_FIELDS: [&str; 4] = ["set", "setString", "jsonPatches", "strategicMergePatches"];

pub(super) fn find_releases(
    scan: &TreeScan<'_>,
    candidates: &CandidateFiles,
) -> anyhow::Result<Vec<Release>> {
    let mut releases = Vec::new();
    for (file, text) in candidates {
        let may_have_releases = |part: &str| has_releases_key(part) || part.contains("helmCharts");
        for document in documents::parse_matching(text, may_have_releases).values {
            for (index, entry) in items(&document["releases"]).iter().enumerate() {
                if entry["chart"].is_string() {
                    releases.push(read_helmfile_release(scan, file, entry, index)?);
                }
            }

            let chart_home = document["helmGlobals"]["chartHome"]
                .as_str()
                .unwrap_or("charts");
            for entry in items(&document["helmCharts"]) {
                releases.push(read_kustomize_release(scan, file, entry, chart_home)?);
            }
        }
    }

    Ok(releases)
}

fn read_helmfile_release(
    scan: &TreeScan<'_>,
    file: &RepoPath,
    entry: &Value,
    index: usize,
) -> anyhow::Result<Release> {
    let mut release = new_release(scan, file, entry["chart"].as_str().unwrap_or_default());
    release.name = entry["name"]
        .as_str()
        .map(|name| qualified_name(entry["namespace"].as_str(), name));

    release.installation = Installation {
        name: text_field(entry, "name"),
        namespace: text_field(entry, "namespace"),
        version: text_field(entry, "version"),
        is_read_only: entry["installed"] == false,
        ..Installation::default()
    };

    for (position, values) in items(&entry["values"]).iter().enumerate() {
        if let Some(path) = values.as_str() {
            release
                .layers
                .push(ValuesLayer::read(scan, &file.parent(), path)?);
        } else {
            let slot = Slot::File {
                path: file.clone(),
                pointer: format!("/releases/{index}/values/{position}"),
            };
            release.add_inline(values, Some(slot));
        }
    }

    // These fields bring in values from elsewhere, so their text does not show whether they set
    // backup values.
    let indirect_fields = ["secrets", "inherit", "valuesTemplate"]
        .into_iter()
        .filter(|field| entry.get(field).is_some());
    release
        .layers
        .extend(indirect_fields.map(|field| ValuesLayer::unread(format!("`{field}`"))));

    for field in OVERRIDING_FIELDS {
        if overrides_backup(field, &entry[field]) {
            (release.installation.findings).push(overriding_field(&format!("`{field}`"), file));
            release
                .layers
                .push(ValuesLayer::unread(format!("`{field}`")));
        }
    }

    Ok(release)
}

/// Returns whether one of the [`OVERRIDING_FIELDS`] may change a setting below `backup`.
fn overrides_backup(field: &str, entries: &Value) -> bool {
    let has_backup_key = |path: &str| path.split(['.', '[']).any(|key| key == "backup");

    // A template, or the name of a file with a patch, is only text.
    let is_text_about_backups =
        |value: &Value| value.as_str().is_some_and(|text| text.contains("backup"));
    if is_text_about_backups(entries) || items(entries).iter().any(is_text_about_backups) {
        return true;
    }

    match field {
        "set" | "setString" => items(entries)
            .iter()
            .any(|entry| entry["name"].as_str().is_some_and(has_backup_key)),
        _ => patches_backup(entries),
    }
}

fn read_kustomize_release(
    scan: &TreeScan<'_>,
    file: &RepoPath,
    entry: &Value,
    chart_home: &str,
) -> anyhow::Result<Release> {
    let mut release = new_release(
        scan,
        file,
        &format!(
            "{chart_home}/{}",
            entry["name"].as_str().unwrap_or_default()
        ),
    );

    release.name = entry["releaseName"]
        .as_str()
        .map(|name| qualified_name(entry["namespace"].as_str(), name));

    // By default, `valuesInline` overrides `valuesFile`. With `replace`, the file is not used. With
    // `merge`, the file overrides the inline values.
    if entry["valuesMerge"] != "replace"
        && let Some(path) = entry["valuesFile"].as_str()
    {
        release
            .layers
            .push(ValuesLayer::read(scan, &file.parent(), path)?);
    }

    release.add_inline(&entry["valuesInline"], None);
    release.installation.is_read_only = true;
    if entry["valuesMerge"] == "merge" {
        release.layers.reverse();
    }

    for path in strings(&entry["additionalValuesFiles"]) {
        release
            .layers
            .push(ValuesLayer::read(scan, &file.parent(), path)?);
    }
    Ok(release)
}

/// Returns a release whose chart may be a path relative to `file`.
fn new_release(scan: &TreeScan<'_>, file: &RepoPath, chart: &str) -> Release {
    let local = file
        .parent()
        .join(chart)
        .ok()
        .filter(|folder| has_file(scan, folder, "Chart.yaml"));
    Release::new(file, local.as_ref().map_or(chart, RepoPath::as_str))
}
