//! Reads the build settings of a Flux Kustomization, as `GenerateManifest` in fluxcd/pkg applies
//! them.

use serde_json::{Map, Value, json};

use super::BuildSettings;
use super::edit::Edit;
use super::settings::Setting;
use crate::model::json_fields::{indexed_entries, non_empty};
use crate::model::path::RepoPath;

/// The fields of `spec` that Flux writes into the kustomization.
pub(crate) const BUILD_FIELDS: [&str; 9] = [
    "targetNamespace",
    "namePrefix",
    "nameSuffix",
    "patches",
    "patchesStrategicMerge",
    "patchesJson6902",
    "components",
    "ignoreMissingComponents",
    "images",
];

/// Returns the settings with which `kustomization` builds `root`.
pub(super) fn read(kustomization: &Value, root: &RepoPath) -> BuildSettings {
    let spec = &kustomization["spec"];
    let mut settings = Vec::new();

    for (name, field) in [
        ("targetNamespace", "namespace"),
        ("namePrefix", "namePrefix"),
        ("nameSuffix", "nameSuffix"),
    ] {
        settings.extend(non_empty(&spec[name]).map(|text| Setting {
            field: format!("spec.{name}"),
            edit: Edit::Set {
                field,
                text: text.to_owned(),
            },
        }));
    }

    for name in BUILD_FIELDS {
        for (field, entry) in indexed_entries(spec, "spec", name) {
            settings.extend(read_entry(spec, name, entry).map(|edit| Setting { field, edit }));
        }
    }

    BuildSettings {
        folder: find_folder(spec, root),
        settings,
        override_files: Vec::new(),
    }
}

/// Reads one entry of the list `name`.
fn read_entry(spec: &Value, name: &'static str, entry: &Value) -> Option<Edit> {
    let with_target = |patch: Value| {
        let mut converted = json!({"patch": patch});
        if entry["target"].is_object() {
            converted["target"] = entry["target"].clone();
        }
        converted
    };
    let append = |entry| Edit::Append { field: name, entry };

    match name {
        // Flux drops all other keys, such as `options`.
        "patches" => Some(append(with_target(entry["patch"].clone()))),
        "patchesStrategicMerge" => Some(append(json!(entry.to_string()))),
        "patchesJson6902" => Some(append(with_target(json!(entry["patch"].to_string())))),
        "components" => Some(Edit::Component {
            path: entry.as_str()?.to_owned(),
            is_optional: spec["ignoreMissingComponents"] == true,
        }),
        "images" => Some(read_image(entry)),
        _ => None,
    }
}

/// Converts an entry of `spec.images`. A tag and a digest both select the version, so setting
/// either one replaces both in an existing entry.
fn read_image(image: &Value) -> Edit {
    let is_set = |key: &str| non_empty(&image[key]).is_some();
    let mut keys = vec!["name"];
    if is_set("newName") {
        keys.push("newName");
    }
    if is_set("newTag") || is_set("digest") {
        keys.extend(["newTag", "digest"]);
    }

    let entry: Map<String, Value> = keys
        .into_iter()
        .map(|key| (key.to_owned(), image[key].clone()))
        .collect();
    Edit::Update {
        field: "images",
        entry,
    }
}

/// Returns the repository folder that `spec.path` refers to. That is `root` itself, or a parent of
/// `root` that has no kustomization.
fn find_folder(spec: &Value, root: &RepoPath) -> RepoPath {
    let Ok(path) = RepoPath::parse_deployed(spec["path"].as_str().unwrap_or_default()) else {
        return root.clone();
    };

    let is_artifact = spec["sourceRef"]["kind"] == "ExternalArtifact";
    if root.is_in(&path) && !(is_artifact && path.as_str().is_empty()) {
        return path;
    }
    let mut candidates = std::iter::once(root.clone()).chain(root.ancestors());
    candidates
        .find(|folder| !path.as_str().is_empty() && ends_with(folder, &path))
        .unwrap_or_else(|| root.clone())
}

/// Returns whether the last components of `folder` are `path`. An artifact can hold a subfolder of
/// the repository, so the path of an owner need not start at the top.
fn ends_with(folder: &RepoPath, path: &RepoPath) -> bool {
    let prefix = folder.as_str().strip_suffix(path.as_str());
    prefix.is_some_and(|prefix| prefix.is_empty() || prefix.ends_with('/'))
}
