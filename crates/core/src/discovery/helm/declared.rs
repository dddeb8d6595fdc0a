//! Reads the releases that `helmValues` in `leeward.yaml` declares.

use super::PXC_CHART;
use super::release::{Release, ValuesLayer};
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::qualified_name;
use crate::model::config::HelmValuesEntry;
use crate::model::object::child_pointer;
use crate::model::path::RepoPath;

pub(super) fn read_release(
    scan: &TreeScan<'_>,
    entry: &HelmValuesEntry,
) -> anyhow::Result<Release> {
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
