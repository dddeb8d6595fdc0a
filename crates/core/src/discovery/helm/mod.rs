//! Finds the clusters that Helm creates, and the files that have their backup settings. Values are
//! merged as Helm merges them; charts are never rendered.

mod argo;
mod caveats;
mod chart;
mod controllers;
mod declared;
mod flux;
mod installation;
mod managed;
mod release;
mod sharing;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;

use super::IndexedTree;
use super::rendering::{parse_objects, read_text};
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::model::path::RepoPath;

pub(super) use crate::model::helm::chart::CHART_NAME as PXC_CHART;
use chart::LocalCharts;
pub(super) use chart::chart_of_template;
pub(super) use managed::ManagedRelease;
use release::{Release, ValuesLayer};
use sharing::LayerReaders;

/// Matches the chart outside comments, as in `chart = "pxc-db"` or
/// `helm install db percona/pxc-db`.
static CHART_REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    let before = r#"(?:chart(?:_ref|Name)?["']? *[:=] *["']?(?:[!-~]*/)?|percona/|helm .*/)"#;
    Regex::new(&format!(
        r"(?m)^[^#\n]*{before}{PXC_CHART}(?:[^a-z0-9/.-]|$)"
    ))
    .expect("the pattern is constant")
});

/// The text of each file that may have a release or values.
type CandidateFiles = BTreeMap<RepoPath, String>;

/// Returns whether a YAML file may have a release or backup values.
pub(super) fn is_candidate(text: &str) -> bool {
    let markers = [
        PXC_CHART,
        "storageName",
        "endpointUrl",
        "helm.toolkit.fluxcd.io/",
        "helmCharts",
        "releases:",
    ];
    markers.iter().any(|marker| text.contains(marker))
}

/// Identifies one cluster of one release.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ReleaseKey {
    /// The file that declares the release.
    pub(super) file: RepoPath,
    name: Option<String>,
    values_files: Vec<RepoPath>,
    root: Option<RepoPath>,
    /// The JSON pointer to the backup settings in the values.
    pointer: String,
}

/// The releases of a tree that may create a cluster.
struct HelmFiles {
    releases: Vec<Release>,
    charts: LocalCharts,
    /// The files that install Percona's chart in a way that leeward cannot read.
    installers: Vec<RepoPath>,
}

/// Returns the releases that leeward can change.
pub(super) fn find_managed(tree: &IndexedTree<'_>) -> anyhow::Result<Vec<ManagedRelease>> {
    let files = tree.scan.clusters.iter().map(|file| &file.path);
    let templates: Vec<RepoPath> = files
        .filter(|file| chart_of_template(&tree.scan, file).is_some())
        .cloned()
        .collect();

    match read_releases(tree, &templates, &[])? {
        Some(found) => managed::find_managed(tree, &found.releases, &found.charts),
        None => Ok(Vec::new()),
    }
}

/// Returns the clusters of all releases except the `managed` ones. `templates` are the chart
/// templates that have a cluster, and `scripts` the files of other languages that may install a
/// chart.
pub(super) fn find_unmanaged(
    tree: &IndexedTree<'_>,
    templates: &[RepoPath],
    scripts: &[RepoPath],
    managed: &BTreeSet<&ReleaseKey>,
) -> anyhow::Result<Vec<UnmanagedCluster>> {
    let Some(found) = read_releases(tree, templates, scripts)? else {
        return Ok(Vec::new());
    };

    let readers = LayerReaders::count(&found.releases);
    let mut clusters = Vec::new();
    for mut release in found.releases {
        release.substitute_variables();
        for mut cluster in release.clusters(found.charts.find(&release), managed) {
            if let (None, Some(pointer)) = (&cluster.obstacle, &cluster.values_pointer)
                && !matches!(cluster.origin, ClusterOrigin::Template(_))
            {
                cluster.obstacle = readers.describe_sharing(&release, pointer);
            }
            clusters.push(cluster);
        }
    }
    for file in found.installers {
        let origin = ClusterOrigin::Chart(PXC_CHART.to_owned());
        clusters.push(UnmanagedCluster::new(origin, &file));
    }
    Ok(clusters)
}

/// Returns `None` if no file suggests that Helm creates a cluster.
fn read_releases(
    tree: &IndexedTree<'_>,
    templates: &[RepoPath],
    scripts: &[RepoPath],
) -> anyhow::Result<Option<HelmFiles>> {
    let scan = &tree.scan;
    let has_signs = scan.mentions_helm_cluster || !tree.declared_releases.is_empty();
    if !has_signs && templates.is_empty() && scripts.is_empty() {
        return Ok(None);
    }

    let mut candidates = CandidateFiles::new();
    for file in scan.helm_candidates.iter().chain(scripts) {
        candidates.insert(file.clone(), read_text(scan.files, file)?);
    }

    let charts = LocalCharts::read(scan, templates, &candidates)?;
    let mut releases = controllers::find_releases(tree, &candidates)?;
    releases.extend(tools::find_releases(scan, &candidates)?);
    releases.extend(charts.implied_releases(scan, &releases)?);
    for release in &mut releases {
        if let Some(chart) = charts.find(release) {
            // The chart's own `values.yaml` has the lowest precedence.
            let defaults = ValuesLayer {
                is_chart_default: true,
                ..chart.defaults.clone()
            };
            release.layers.insert(0, defaults);
        }
    }
    declared::add_releases(tree, &mut releases)?;

    let mut known_files: BTreeSet<RepoPath> = templates.iter().cloned().collect();
    known_files.extend(scan.clusters.iter().map(|file| file.path.clone()));
    for release in &releases {
        known_files.extend(release.layers.iter().flat_map(|layer| layer.files.clone()));
        known_files.insert(release.file.clone());
    }

    let mut installers = Vec::new();
    for (file, text) in &candidates {
        if known_files.contains(file) || tree.graph.is_patch(file) {
            continue;
        }

        let values = read_values_without_release(file, text);
        if values.is_empty() && installs_chart(text) {
            installers.push(file.clone());
        }
        releases.extend(values);
    }

    Ok(Some(HelmFiles {
        releases,
        charts,
        installers,
    }))
}

/// Returns whether a YAML file, other than a cluster manifest, suggests that Helm creates a cluster.
pub(super) fn suggests_cluster(text: &str) -> bool {
    text.contains(PXC_CHART) || mentions_backup_settings(text)
}

fn mentions_backup_settings(text: &str) -> bool {
    text.contains("storageName") && text.contains("storages")
}

/// Takes each document with backup settings and no `kind` for the values of an unknown chart.
fn read_values_without_release(file: &RepoPath, text: &str) -> Vec<Release> {
    if !mentions_backup_settings(text) {
        return Vec::new();
    }

    let slot = ValuesLayer::parse_file(file, text).slot;
    let documents = parse_objects(text).into_iter();
    documents
        .filter(|document| document.id.kind.is_empty())
        .filter_map(|document| {
            let mut release = Release::with_unknown_chart(file);
            release.add_inline(&document.value, slot.clone());
            (!release.clusters(None, &BTreeSet::new()).is_empty()).then_some(release)
        })
        .collect()
}

/// Returns whether a file such as a script or Terraform code installs Percona's chart.
fn installs_chart(text: &str) -> bool {
    // A Flux source only makes the chart available. It installs nothing.
    let is_flux_source =
        text.contains("source.toolkit.fluxcd.io/") && !text.contains("HelmRelease");

    !is_flux_source && text.contains(PXC_CHART) && CHART_REFERENCE.is_match(text)
}
