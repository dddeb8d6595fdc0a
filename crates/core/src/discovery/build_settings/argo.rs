//! Reads `source.kustomize` of an Argo CD Application, as its repo server applies it with
//! `kustomize edit`.

use anyhow::Context as _;
use leeward_kustomize::encoding;
use leeward_kustomize::files::Files;
use serde_json::{Map, Value, json};

use super::BuildSettings;
use super::edit::Edit;
use super::settings::Setting;
use crate::discovery::documents::merge_values;
use crate::discovery::read_build_input;
use crate::model::argo::argo_sources;
use crate::model::json_fields::{indexed_entries, non_empty};
use crate::model::path::RepoPath;
use crate::model::yaml;

/// The options that hold a string, which replaces the field of the same name.
const TEXT_OPTIONS: [&str; 3] = ["namePrefix", "nameSuffix", "namespace"];
/// The options that hold a list.
const LIST_OPTIONS: [&str; 4] = ["images", "replicas", "patches", "components"];
/// The options in which Argo CD expands its build environment, such as `$ARGOCD_APP_REVISION`.
const EXPANDED_OPTIONS: [&str; 3] = ["images", "commonLabels", "commonAnnotations"];
/// The options that only modify another one.
const MODIFIERS: [&str; 3] = [
    "labelWithoutSelector",
    "labelIncludeTemplates",
    "ignoreMissingComponents",
];

/// Returns whether a build shows the whole effect of an option of `source.kustomize`.
pub(crate) fn is_evaluated(option: &str, value: &Value) -> bool {
    if EXPANDED_OPTIONS.contains(&option) {
        return !value.to_string().contains('$');
    }
    [&TEXT_OPTIONS[..], &LIST_OPTIONS, &MODIFIERS]
        .concat()
        .contains(&option)
}

/// Returns the settings with which `application` builds `root`.
pub(super) fn read(
    files: &dyn Files,
    application: &Value,
    root: &RepoPath,
) -> anyhow::Result<BuildSettings> {
    let mut settings = BuildSettings {
        folder: root.clone(),
        ..BuildSettings::default()
    };
    let Some((field, source)) = find_source(application, root) else {
        return Ok(settings);
    };

    // Argo CD Image Updater writes the second file.
    let name = application["metadata"]["name"].as_str().unwrap_or_default();
    let names = [
        ".argocd-source.yaml".to_owned(),
        format!(".argocd-source-{name}.yaml"),
    ];
    settings.override_files = names.iter().flat_map(|name| root.join(name)).collect();

    let mut options = source["kustomize"].clone();
    for file in &settings.override_files {
        if files.entry(file.as_str())?.is_none() {
            continue;
        }
        let bytes = read_build_input(files, file)?;
        let documents = yaml::parse_documents(&encoding::lossy_text(&bytes))
            .with_context(|| format!("cannot read `{file}`"))?;
        for document in documents {
            if document["kustomize"].is_object() {
                merge_values(&mut options, &document["kustomize"]);
            }
        }
    }

    settings.settings = read_options(&options, &format!("{field}.kustomize"));
    Ok(settings)
}

/// Returns the source that deploys `root`, with its field path. If only one source has a `path`, it
/// is that source. Otherwise the `path` must equal `root`, so a source that reaches `root` through
/// a symbolic link is not found.
fn find_source<'a>(application: &'a Value, root: &RepoPath) -> Option<(String, &'a Value)> {
    let mut sources = argo_sources(&application["spec"]);
    sources.retain(|(_, source)| source["path"].is_string());
    if sources.len() > 1 {
        sources.retain(|(_, source)| {
            let path = source["path"].as_str().unwrap_or_default();
            RepoPath::parse_deployed(path).is_ok_and(|path| path == *root)
        });
    }
    sources.into_iter().next()
}

/// `prefix` is the field path of `options`, such as `spec.source.kustomize`.
fn read_options(options: &Value, prefix: &str) -> Vec<Setting> {
    let mut settings = Vec::new();
    let mut add = |name: &str, edit: Option<Edit>| {
        let field = format!("{prefix}.{name}");
        settings.extend(edit.map(|edit| Setting { field, edit }));
    };

    for field in TEXT_OPTIONS {
        let text = non_empty(&options[field]).map(str::to_owned);
        add(field, text.map(|text| Edit::Set { field, text }));
    }
    add("commonLabels", read_labels(options));
    add(
        "commonAnnotations",
        read_mapping(options, "commonAnnotations"),
    );

    for name in LIST_OPTIONS {
        for (field, entry) in indexed_entries(options, prefix, name) {
            settings.extend(read_entry(options, name, entry).map(|edit| Setting { field, edit }));
        }
    }
    settings
}

fn read_mapping(options: &Value, field: &'static str) -> Option<Edit> {
    let entries = options[field].as_object()?.clone();
    (!entries.is_empty()).then_some(Edit::Extend { field, entries })
}

fn read_labels(options: &Value) -> Option<Edit> {
    let with_selectors = read_mapping(options, "commonLabels")?;
    if options["labelWithoutSelector"] != true {
        return Some(with_selectors);
    }

    let entry = json!({
        "pairs": options["commonLabels"],
        "includeTemplates": options["labelIncludeTemplates"] == true,
    });
    Some(Edit::Append {
        field: "labels",
        entry,
    })
}

/// Reads one entry of the list `name`.
fn read_entry(options: &Value, name: &'static str, entry: &Value) -> Option<Edit> {
    let update = |entry| Edit::Update { field: name, entry };
    match name {
        "images" => Some(update(parse_image(entry.as_str()?))),
        "replicas" => {
            // The build rejects a count that is not a number.
            let count = match entry["count"].as_str().map(str::parse::<u64>) {
                Some(Ok(number)) => json!(number),
                _ => entry["count"].clone(),
            };
            let replicas = json!({"name": entry["name"], "count": count});
            replicas.as_object().cloned().map(update)
        }
        "components" => Some(Edit::Component {
            path: entry.as_str()?.to_owned(),
            is_optional: options["ignoreMissingComponents"] == true,
        }),
        _ => Some(Edit::Append {
            field: name,
            entry: entry.clone(),
        }),
    }
}

/// Parses `[NAME=]IMAGE[:TAG][@DIGEST]`. A part that is left out is removed from an existing entry,
/// and a part that is `*` is kept.
fn parse_image(argument: &str) -> Map<String, Value> {
    let (old_name, reference) = match argument.split_once('=') {
        Some((name, reference)) => (Some(name), reference),
        None => (None, argument),
    };
    let (tagged, digest) = match reference.split_once('@') {
        Some((tagged, digest)) => (tagged, Some(digest)),
        None => (reference, None),
    };
    // A colon before the last slash belongs to the port of a registry.
    let (image, tag) = match tagged.rsplit_once(':') {
        Some((image, tag)) if !tag.contains('/') => (image, Some(tag)),
        _ => (tagged, None),
    };

    let parts = [
        ("name", old_name.or(Some(image))),
        ("newName", old_name.and(Some(image))),
        ("newTag", tag),
        ("digest", digest),
    ];
    parts
        .into_iter()
        .filter(|(_, part)| *part != Some("*"))
        .map(|(key, part)| (key.to_owned(), json!(part)))
        .collect()
}
