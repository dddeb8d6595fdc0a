//! Finds the clusters that Helm creates, and the files that have their backup settings. Values are
//! merged as Helm merges them; charts are never rendered.

mod argo;
mod chart;
mod controllers;
mod flux;
mod release;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;

use super::IndexedTree;
use super::rendering::{parse_objects, read_text};
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::model::path::RepoPath;

use chart::LocalCharts;
pub(super) use chart::chart_of_template;
use release::Release;

/// Percona's chart for a cluster.
pub(super) const PXC_CHART: &str = "pxc-db";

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

/// Returns the clusters of all releases. `templates` are the chart templates that have a cluster,
/// and `scripts` the files of other languages that may install a chart.
pub(super) fn find_clusters(
    tree: &IndexedTree<'_>,
    templates: &[RepoPath],
    scripts: &[RepoPath],
) -> anyhow::Result<Vec<UnmanagedCluster>> {
    let scan = &tree.scan;
    let cluster_manifests: BTreeSet<&RepoPath> =
        scan.clusters.iter().map(|file| &file.path).collect();
    let mut candidates = CandidateFiles::new();
    for file in scan.helm_candidates.iter().chain(scripts) {
        candidates.insert(file.clone(), read_text(scan.files, file)?);
    }

    let suggests_cluster = |(file, text): (&RepoPath, &String)| {
        // A cluster manifest has backup settings too, but they are not Helm values.
        text.contains(PXC_CHART)
            || (mentions_backup_settings(text) && !cluster_manifests.contains(file))
    };
    if templates.is_empty() && !candidates.iter().any(suggests_cluster) {
        return Ok(Vec::new());
    }

    let charts = LocalCharts::read(scan, templates, &candidates)?;
    let mut releases = controllers::find_releases(tree, &candidates)?;
    releases.extend(tools::find_releases(scan, &candidates)?);
    releases.extend(charts.implied_releases(scan, &releases)?);

    let mut clusters = Vec::new();
    let mut release_files: BTreeSet<RepoPath> = templates.iter().cloned().collect();
    for mut release in releases {
        let chart = charts.find(&release);
        if let Some(chart) = chart {
            // The chart's own `values.yaml` has the lowest precedence.
            release.layers.insert(0, chart.defaults.clone());
        }
        clusters.extend(release.clusters(chart));
        release_files.extend(release.layers.into_iter().flat_map(|layer| layer.files));
        release_files.insert(release.file);
    }

    for (file, text) in &candidates {
        if !release_files.contains(file)
            && !tree.graph.is_patch(file)
            && !cluster_manifests.contains(file)
        {
            clusters.extend(clusters_without_release(file, text));
        }
    }
    Ok(clusters)
}

fn mentions_backup_settings(text: &str) -> bool {
    text.contains("storageName") && text.contains("storages")
}

/// Returns the clusters of a file that belongs to no known release, such as Terraform code or its
/// values.
fn clusters_without_release(file: &RepoPath, text: &str) -> Vec<UnmanagedCluster> {
    let mut clusters = Vec::new();
    if mentions_backup_settings(text) {
        // A document without a `kind` is taken for the values of an unknown chart.
        for document in parse_objects(text)
            .into_iter()
            .filter(|document| document.id.kind.is_empty())
        {
            let mut release = Release::with_unknown_chart(file);
            release.add_inline(&document.value);
            clusters.extend(release.clusters(None));
        }
    }

    // A Flux source only makes the chart available. It installs nothing.
    let is_flux_source =
        text.contains("source.toolkit.fluxcd.io/") && !text.contains("HelmRelease");
    if clusters.is_empty()
        && !is_flux_source
        && text.contains(PXC_CHART)
        && CHART_REFERENCE.is_match(text)
    {
        clusters.push(UnmanagedCluster::new(
            ClusterOrigin::Chart(PXC_CHART.to_owned()),
            file,
        ));
    }

    clusters
}
