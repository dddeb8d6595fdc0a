//! Finds the clusters that Helm creates, and the files that have their backup settings. Values are
//! merged as Helm merges them; charts are never rendered.

mod argo;
mod assumed_names;
mod caveats;
mod chart;
mod commands;
mod controllers;
mod declared;
mod flux;
mod inputs;
mod installation;
mod layer;
mod local_chart;
mod managed;
mod release;
mod sharing;
mod tools;

use std::collections::BTreeSet;

pub(super) use assumed_names::find_files_with_assumed_names;
use chart::LocalCharts;
pub(super) use chart::chart_of_template;
use inputs::CandidateFiles;
pub(super) use inputs::{AssumedNames, HelmInputs};
use layer::ValuesLayer;
pub(super) use managed::{HelmErrors, ManagedRelease};
use release::{Release, ReleaseKey};
use sharing::LayerReaders;

use super::classify::helm_markers::{
    PXC_CHART, installs_chart, may_be_values, mentions_backup_settings,
};
use super::rendering::{parse_objects, read_text};
use super::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The releases of a tree that may create a cluster.
struct HelmFiles {
    releases: Vec<Release>,
    charts: LocalCharts,
    /// The files that install Percona's chart in a way that leeward cannot read.
    installers: Vec<RepoPath>,
    /// The files with backup settings that belong to no release, and do not parse as values.
    value_templates: Vec<RepoPath>,
}

/// Returns the releases that leeward can change.
pub(super) fn find_managed(
    tree: &HelmInputs<'_>,
    errors: &mut HelmErrors,
) -> anyhow::Result<Vec<ManagedRelease>> {
    let files = tree.scan.clusters.iter().map(|file| &file.path);
    let templates: Vec<RepoPath> = files
        .filter(|file| chart_of_template(tree.scan, file).is_some())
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
    tree: &HelmInputs<'_>,
    errors: &HelmErrors,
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
            let rejection = key.and_then(|key| errors.rejected.get(&key));
            if let Some(file) = release.errors().next().or(rejection) {
                cluster.mark_unreadable(file);
            }
            clusters.push(cluster);
        }
    }
    for file in found.installers {
        let origin = ClusterOrigin::Chart(PXC_CHART.to_owned());
        let text = read_text(tree.scan.files, &file)?;
        let templates = found.value_templates.iter();
        clusters.push(UnmanagedCluster {
            settings_files: templates
                .filter(|template| text.contains(template.name()))
                .cloned()
                .collect(),
            ..UnmanagedCluster::new(origin, &file)
        });
    }
    Ok(clusters)
}

/// Returns `None` if no file suggests that Helm creates a cluster.
fn read_releases(
    tree: &HelmInputs<'_>,
    templates: &[RepoPath],
    scripts: &[RepoPath],
) -> anyhow::Result<Option<HelmFiles>> {
    let scan = tree.scan;
    let mut commands = scan.scripts.helm_commands.iter();
    let has_signs = scan.mentions_helm_cluster
        || commands.any(|command| command.chart.contains(PXC_CHART))
        || !tree.declared_releases.is_empty();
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
    let read_scripts = commands::add_releases(tree, &charts, &candidates, &mut releases)?;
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
    // A script is known only if all of its commands for Percona's chart are.
    for command in &scan.scripts.helm_commands {
        known_files.remove(&command.script);
    }
    known_files.extend(read_scripts);
    known_files.extend(scan.embedded.keys().cloned());
    releases.retain(|release| !tree.is_excluded(release));

    let mut installers = Vec::new();
    let mut value_templates = Vec::new();
    for (file, text) in &candidates {
        if known_files.contains(file) || tree.graph.is_patch(file) || tree.usage.is_excluded(file) {
            continue;
        }

        let values = read_values_without_release(tree, file, text);
        if values.is_empty() && installs_chart(text) {
            installers.push(file.clone());
        } else if values.is_empty() && mentions_backup_settings(text) && may_be_values(text) {
            value_templates.push(file.clone());
        }
        releases.extend(values);
    }

    Ok(Some(HelmFiles {
        releases,
        charts,
        installers,
        value_templates,
    }))
}

/// Takes each document with backup settings and no `kind` for the values of an unknown chart.
fn read_values_without_release(tree: &HelmInputs<'_>, file: &RepoPath, text: &str) -> Vec<Release> {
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
            release.keeps_assumed_name = tree.assumed_names.covers(file);
            release.add_inline(&document.value, slot.clone());
            (!release.clusters(None, &BTreeSet::new()).is_empty()).then_some(release)
        })
        .collect()
}
