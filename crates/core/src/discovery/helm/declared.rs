//! Reads the releases that `helmValues` in `leeward.yaml` declares.

use std::collections::{BTreeMap, BTreeSet};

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
        } else {
            readers.push(releases.len());
            releases.push(declared);
        }
    }

    // An entry says that only its release has the backup settings of its file.
    releases.retain(|release| {
        let has_settings =
            |layer: &&ValuesLayer| layer.values.to_string().contains("\"storageName\"");
        release.installation.name.is_some()
            || (release.layers.iter().rev().find(has_settings))
                .is_none_or(|layer| !layer.files.iter().any(|file| declared_files.contains(file)))
    });
    Ok(())
}

fn replace_assumed(assumed: &mut Release, mut declared: Release, entry: &HelmValuesEntry) {
    if entry.inherits.is_empty() && entry.chart_version.is_none() {
        assumed.name = declared.name;
        assumed.installation = declared.installation;

        // A chart in the repository shows the key, and the version that belongs to it.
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
