//! Finds the clusters that Helm creates, and the files that have their backup settings. Values are
//! merged as Helm merges them; charts are never rendered.

mod argo;
mod caveats;
mod chart;
mod controllers;
mod declared;
mod flux;
mod installation;
mod layer;
mod managed;
mod release;
mod sharing;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;

use super::IndexedTree;
use super::read_error::UnreadableFile;
use super::rendering::{parse_objects, read_text};
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::model::object::Object;
use crate::model::path::RepoPath;

pub(super) use crate::model::helm::chart::CHART_NAME as PXC_CHART;
use chart::LocalCharts;
pub(super) use chart::chart_of_template;
use layer::ValuesLayer;
pub(super) use managed::ManagedRelease;
use release::Release;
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
    ];
    markers.iter().any(|marker| text.contains(marker)) || has_releases_key(text)
}

/// Returns whether a text has helmfile's key `releases`, with or without quotes.
fn has_releases_key(text: &str) -> bool {
    let mut rests = text.split("releases").skip(1);
    rests.any(|rest| {
        rest.trim_start_matches(['"', '\'', ' ', '\t'])
            .starts_with(':')
    })
}

/// Returns whether a document, which need not be valid, installs Percona's chart or has its values.
pub(super) fn may_describe_cluster(document: &str) -> bool {
    let is_helm_input = top_level_kind(document).is_none_or(|kind| {
        [
            "HelmRelease",
            "Application",
            "ApplicationSet",
            "ConfigMap",
            "List",
        ]
        .contains(&kind)
    });
    // Percona's charts for MongoDB and for Percona Server have similar values.
    let is_other_database = ["psmdb", "replsets", "ps-db", "\nmysql:"]
        .iter()
        .any(|word| document.contains(word));
    let is_dependency =
        document.contains("dependencies") && document.contains(&format!("name: {PXC_CHART}"));

    is_helm_input
        && ((mentions_backup_settings(document) && !is_other_database)
            || is_dependency
            || installs_chart(document))
}

/// Returns whether Helm may read a file, because it has neither objects nor helmfile's releases.
pub(super) fn may_be_values(text: &str) -> bool {
    top_level_kind(text).is_none() && !text.contains("\"apiVersion\"") && !has_releases_key(text)
}

fn top_level_kind(text: &str) -> Option<&str> {
    let value = text.lines().find_map(|line| line.strip_prefix("kind:"))?;
    let mut words = value.split(|character: char| !character.is_ascii_alphanumeric());
    words.find(|word| !word.is_empty())
}

/// The inputs of releases that could not be read.
#[derive(Default)]
pub(super) struct HelmErrors {
    pub(super) files: Vec<UnreadableFile>,
    /// The roots with a release of a cluster that the built-in builder cannot build.
    pub(super) unbuilt_roots: BTreeSet<RepoPath>,
    /// The reason why a release gives no valid cluster.
    rejected: BTreeMap<ReleaseKey, UnreadableFile>,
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
pub(super) fn find_managed(
    tree: &IndexedTree<'_>,
    errors: &mut HelmErrors,
) -> anyhow::Result<Vec<ManagedRelease>> {
    let files = tree.scan.clusters.iter().map(|file| &file.path);
    let templates: Vec<RepoPath> = files
        .filter(|file| chart_of_template(&tree.scan, file).is_some())
        .cloned()
        .collect();

    let Some(found) = read_releases(tree, &templates, &[])? else {
        return Ok(Vec::new());
    };

    for release in &found.releases {
        let installation = &release.installation;
        let has_error = installation.is_unbuilt || release.errors().next().is_some();
        if has_error && release.has_cluster(found.charts.find(release)) {
            errors.files.extend(release.errors().cloned());
            if installation.is_unbuilt {
                errors.unbuilt_roots.extend(installation.root.clone());
            }
        }
    }
    managed::find_managed(tree, &found.releases, &found.charts, errors)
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

            let key = cluster
                .values_pointer
                .as_ref()
                .map(|pointer| release.key(pointer));
            let rejection = key.and_then(|key| tree.helm_errors.rejected.get(&key));
            if let Some(file) = release.errors().next().or(rejection) {
                cluster.mark_unreadable(file);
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

    let ValuesLayer { slot, values, .. } = ValuesLayer::parse_file(file, text);
    let documents = if slot.is_some() && may_be_values(text) {
        vec![Object::new(values)]
    } else {
        parse_objects(text)
    };
    documents
        .into_iter()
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
