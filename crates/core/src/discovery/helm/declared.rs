//! Reads the releases that `helmValues` in `leeward.yaml` declares.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::inputs::HelmInputs;
use super::layer::ValuesLayer;
use super::release::Release;
use crate::discovery::classify::helm_markers::PXC_CHART;
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::qualified_name;
use crate::model::config::HelmValuesEntry;
use crate::model::object::child_pointer;
use crate::model::path::RepoPath;

/// Adds the declared releases. Each replaces the release without a name that discovery has assumed
/// for its file, and inherits its lower layers and chart.
pub(super) fn add_releases(
    tree: &HelmInputs<'_>,
    releases: &mut Vec<Release>,
) -> anyhow::Result<()> {
    if tree.declared_releases.is_empty() {
        return Ok(());
    }

    let mut readers_by_file: BTreeMap<RepoPath, Vec<usize>> = BTreeMap::new();
    for (index, release) in releases.iter().enumerate() {
        for file in release.layers.iter().flat_map(|layer| &layer.files) {
            readers_by_file.entry(file.clone()).or_default().push(index);
        }
    }

    let mut declared_files = BTreeSet::new();
    for entry in tree.declared_releases {
        let declared = read_release(tree.scan, entry)?;
        let readers = readers_by_file.entry(declared.file.clone()).or_default();

        // Counting a known release twice would make its file look shared.
        if (readers.iter()).any(|&index| releases[index].name == declared.name) {
            continue;
        }
        declared_files.insert(declared.file.clone());

        let is_assumed_for_file = |index: &usize| {
            let release = &releases[*index];
            release.installation.name.is_none()
                && (release.layers.last())
                    .is_some_and(|layer| layer.files == [declared.file.clone()])
        };
        if let Some(index) = readers.iter().copied().find(is_assumed_for_file) {
            replace_assumed(&mut releases[index], declared, entry);
        } else if let Some(index) = find_extended(tree, releases, &declared, entry) {
            extend(&mut releases[index], declared, entry);
        } else {
            readers.push(releases.len());
            releases.push(declared);
        }
    }

    // An entry of `helmValues` says that the backup settings in its file belong only to its
    // release. So drop each unnamed release that takes its backup settings from such a file.
    releases.retain(|release| {
        let has_settings = |layer: &&ValuesLayer| refers_to_storage(&layer.values);
        release.installation.name.is_some()
            || (release.layers.iter().rev().find(has_settings))
                .is_none_or(|layer| !layer.files.iter().any(|file| declared_files.contains(file)))
    });
    Ok(())
}

/// Returns whether values have a `storageName`. Those of a subchart are nested at any depth.
fn refers_to_storage(values: &Value) -> bool {
    match values {
        Value::Object(fields) => {
            fields.contains_key("storageName") || fields.values().any(refers_to_storage)
        }
        Value::Array(items) => items.iter().any(refers_to_storage),
        _ => false,
    }
}

/// Returns the index of a release from a script or helmfile that `entry` extends: the release has
/// the same name and no backup settings, and the file of `entry` adds them.
///
/// The name alone is not enough, because releases on two sites can share it. So the entry must also
/// inherit all values files of that release. If it inherits none, its file must have nothing but
/// backup settings.
fn find_extended(
    tree: &HelmInputs<'_>,
    releases: &[Release],
    declared: &Release,
    entry: &HelmValuesEntry,
) -> Option<usize> {
    let is_namesake = |other: &&HelmValuesEntry| {
        (&other.release, &other.namespace) == (&entry.release, &entry.namespace)
    };
    let has_name = |(_, release): &(usize, &Release)| release.name == declared.name;
    let namesakes: Vec<_> = releases.iter().enumerate().filter(has_name).collect();
    let [(index, other)] = namesakes[..] else {
        return None;
    };
    if tree.declared_releases.iter().filter(is_namesake).count() > 1
        || other.chart_name() != Some(PXC_CHART)
        || other.installation.installer.is_some()
        || other.merged_values()["backup"]
            .to_string()
            .contains("\"storageName\"")
    {
        return None;
    }

    let is_extension = if entry.inherits.is_empty() {
        let values = declared.merged_values();
        values
            .as_object()
            .is_some_and(|fields| fields.keys().eq(["backup"]))
    } else {
        let is_inherited = |file| {
            declared
                .layers
                .iter()
                .any(|layer| layer.files.contains(file))
        };
        other
            .layers
            .iter()
            .flat_map(|layer| &layer.files)
            .all(is_inherited)
    };
    is_extension.then_some(index)
}

fn extend(known: &mut Release, mut declared: Release, entry: &HelmValuesEntry) {
    if entry.inherits.is_empty() {
        declared
            .layers
            .splice(..0, std::mem::take(&mut known.layers));
    }
    if entry.chart_version.is_none() {
        declared.installation.version = known.installation.version.take();
    }
    *known = declared;
}

fn replace_assumed(assumed: &mut Release, mut declared: Release, entry: &HelmValuesEntry) {
    if entry.inherits.is_empty() && entry.chart_version.is_none() {
        assumed.name = declared.name;
        assumed.installation = declared.installation;

        // Ignore the entry's `key` for a chart in the repository. That chart itself shows where the
        // values of Percona's chart are, and which version it uses.
        if assumed.chart_folder().is_some() {
            assumed.installation.declared_key = None;
        }
        return;
    }

    if entry.inherits.is_empty() {
        declared.layers = std::mem::take(&mut assumed.layers);
    }
    *assumed = declared;
}

fn read_release(scan: &TreeScan<'_>, entry: &HelmValuesEntry) -> anyhow::Result<Release> {
    let mut release = Release::new(&RepoPath::parse(&entry.file)?, PXC_CHART);
    release.name = Some(qualified_name(Some(&entry.namespace), &entry.release));

    for path in &entry.inherits {
        let layer = ValuesLayer::read(scan, &RepoPath::default(), path)?;
        release.layers.push(layer);
    }
    let layer = ValuesLayer::read(scan, &RepoPath::default(), &entry.file)?;
    release.layers.push(layer);

    let installation = &mut release.installation;
    installation.name = Some(entry.release.clone());
    installation.namespace = Some(entry.namespace.clone());
    installation.version.clone_from(&entry.chart_version);
    installation.declared_key = entry.key.as_ref().map(|key| {
        (key.split('.')).fold(String::new(), |pointer, part| child_pointer(&pointer, part))
    });
    release.is_declared = true;

    Ok(release)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_field_refers_to_a_storage() {
        let nested = json!({"db": {"backup": {"schedule": [{"storageName": "a"}]}}});
        assert!(refers_to_storage(&nested));
        assert!(!refers_to_storage(&json!({"note": "storageName"})));
    }
}
