//! Reads the releases that `helm install` and `helm upgrade` create in scripts and pipelines.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::chart::LocalCharts;
use super::inputs::{CandidateFiles, HelmInputs};
use super::installation::overriding_field;
use super::layer::ValuesLayer;
use super::release::Release;
use crate::discovery::classify::helm_markers::{PXC_CHART, mentions_backup_settings};
use crate::discovery::classify::is_other_operator_chart;
use crate::discovery::script::{HelmCommand, is_literal};
use crate::discovery::unmanaged::qualified_name;
use crate::model::path::RepoPath;

/// Adds the releases of the commands. Returns the scripts whose commands for Percona's chart are
/// all accounted for.
pub(super) fn add_releases(
    tree: &HelmInputs<'_>,
    charts: &LocalCharts,
    candidates: &CandidateFiles,
    releases: &mut Vec<Release>,
) -> anyhow::Result<BTreeSet<RepoPath>> {
    let known_readers = list_readers(tree, releases);
    let mut scripts = BTreeSet::new();
    let mut conflicting_scripts = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut seen_names = BTreeSet::new();
    let mut named_inputs = BTreeSet::new();

    // Sort the commands with values files and a literal release name first. Later commands for the
    // same release are then skipped as repetitions.
    let mut commands = Vec::from_iter(&tree.scan.scripts.helm_commands);
    commands.sort_by_key(|command| {
        (
            command.values_files.is_empty(),
            literal(command.release.as_deref()).is_none(),
        )
    });
    for command in commands {
        let Some(release) = read_release(tree, charts, command)? else {
            // If the chart is a variable, the values file counts as the cluster on its own.
            let mut files = command.values_files.iter().flatten();
            if command.chart.contains('$')
                && files.any(|file| has_backup_settings(candidates, file))
            {
                scripts.insert(command.script.clone());
            }
            continue;
        };
        if release.chart_name() == Some(PXC_CHART) {
            scripts.insert(command.script.clone());
        }

        let is_repeated =
            release.name.is_some() && !seen_names.insert((release.name.clone(), &command.site));
        if is_repeated && command.values_files.is_empty() {
            continue;
        }

        let mut files: Vec<&RepoPath> = command.values_files.iter().flatten().collect();
        files.extend(
            charts
                .find(&release)
                .into_iter()
                .flat_map(|chart| &chart.defaults.files),
        );
        if tree.is_excluded(&release) || files.iter().any(|file| tree.assumed_names.covers(file)) {
            continue;
        }

        // Skip the command if a release from a controller, helmfile or `leeward.yaml` already reads
        // one of its files, because those sources say more than a command does. If the command
        // names a different release, its script is not accounted for.
        let name = &release.installation.name;
        let readers: Vec<_> = files
            .iter()
            .filter_map(|file| known_readers.get(*file))
            .collect();
        if !readers.is_empty() {
            if name.is_some() && !readers.iter().any(|names| names.contains(name)) {
                conflicting_scripts.insert(command.script.clone());
            }
            continue;
        }

        // A release is often installed by one command and upgraded by another. So skip a command
        // without a release name if a named one has the same files and site.
        let inputs = (files, literal(command.site.as_deref()));
        if name.is_some() {
            named_inputs.insert(inputs.clone());
        } else if named_inputs.contains(&inputs) {
            continue;
        }
        // Without a name or a file, nothing shows that two scripts install the same release.
        let script = (name.is_none() && inputs.0.is_empty()).then_some(&command.script);
        if seen.insert((
            script,
            release.name.clone(),
            release.chart_name().map(str::to_owned),
            inputs,
        )) {
            releases.push(release);
        }
    }
    Ok(&scripts - &conflicting_scripts)
}

/// Returns the names of the releases that are known to read each values file.
fn list_readers(
    tree: &HelmInputs<'_>,
    releases: &[Release],
) -> BTreeMap<RepoPath, BTreeSet<Option<String>>> {
    let mut readers: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for release in releases {
        let defaults = release
            .chart_folder()
            .into_iter()
            .flat_map(|folder| folder.join("values.yaml"));
        let files = release.layers.iter().flat_map(|layer| layer.files.clone());
        for file in files.chain(defaults) {
            readers
                .entry(file)
                .or_default()
                .insert(release.installation.name.clone());
        }
    }
    for entry in tree.declared_releases {
        if let Ok(file) = RepoPath::parse(&entry.file) {
            readers
                .entry(file)
                .or_default()
                .insert(Some(entry.release.clone()));
        }
    }
    readers
}

fn has_backup_settings(candidates: &CandidateFiles, file: &RepoPath) -> bool {
    candidates
        .get(file)
        .is_some_and(|text| mentions_backup_settings(text))
}

fn literal(word: Option<&str>) -> Option<String> {
    word.filter(|word| is_literal(word)).map(str::to_owned)
}

/// Returns `None` if the command is not known to install a database.
fn read_release(
    tree: &HelmInputs<'_>,
    charts: &LocalCharts,
    command: &HelmCommand,
) -> anyhow::Result<Option<Release>> {
    let mut release = Release::new(&command.script, &command.chart);
    let archive_version = release.chart_name().and_then(|name| {
        literal(
            name.strip_prefix(PXC_CHART)?
                .strip_prefix('-')?
                .strip_suffix(".tgz"),
        )
    });
    if archive_version.is_some() {
        release = Release::new(&command.script, PXC_CHART);
    }
    release.installation.name = literal(command.release.as_deref());
    release.installation.version = archive_version.or(literal(command.version.as_deref()));

    let is_local = charts.find(&release).is_some();
    let is_usable = if is_local {
        // Use a command for a local chart only if its release name and all its values files are
        // known. Otherwise the values files next to the chart say more about its releases.
        release.installation.name.is_some() && !command.values_files.contains(&None)
    } else {
        release
            .chart_name()
            .is_some_and(|name| name == PXC_CHART || is_other_operator_chart(name))
    };
    if !is_usable {
        return Ok(None);
    }

    for file in &command.values_files {
        release.layers.push(match file {
            Some(file) => ValuesLayer::read(tree.scan, &RepoPath::default(), file.as_str())?,
            None => ValuesLayer::unread(format!("a values file that `{}` passes", command.script)),
        });
    }
    if command.values_files.is_empty() && !is_local {
        release
            .layers
            .push(ValuesLayer::unread("values outside Git"));
    }
    add_settings(&mut release, command);

    let installation = &mut release.installation;
    if let Some(name) = &installation.name {
        installation.namespace = literal(command.namespace.as_deref());
        release.name = Some(qualified_name(installation.namespace.as_deref(), name));
    }
    Ok(Some(release))
}

/// Applies the `--set` flags that name the cluster, and reports those that change its backups.
fn add_settings(release: &mut Release, command: &HelmCommand) {
    let mut sets_backup = false;
    let mut overrides_change = false;
    for (key, value) in &command.settings {
        let path: Vec<&str> = key.split(['.', '[']).collect();
        if matches!(path.last(), Some(&("nameOverride" | "fullnameOverride"))) && path.len() <= 2 {
            if is_literal(value) {
                let values = path
                    .iter()
                    .rfold(json!(value), |inner, key| json!({*key: inner}));
                release.layers.push(ValuesLayer {
                    values,
                    ..ValuesLayer::default()
                });
            } else {
                release.installation.name = None;
            }
        } else if let Some(position) = path.iter().position(|key| *key == "backup") {
            sets_backup = true;
            overrides_change |= match path[position + 1..] {
                [] | ["schedule", ..] | ["pitr"] | ["pitr", "enabled" | "storageName"] => true,
                ["enabled"] => value == "false",
                _ => false,
            };
        }
    }

    if sets_backup {
        release.layers.push(ValuesLayer::unread(format!(
            "`--set` in `{}`",
            command.script
        )));
    }
    if overrides_change {
        release
            .installation
            .findings
            .push(overriding_field("`--set`", &command.script));
    }
}
