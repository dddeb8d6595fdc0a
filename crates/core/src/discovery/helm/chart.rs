//! Finds the Helm charts in the repository that create a database cluster, with their own template
//! or through a dependency on Percona's chart.

use std::collections::{BTreeMap, BTreeSet};

use leeward_kustomize::files::Entry;

use super::inputs::CandidateFiles;
use super::layer::ValuesLayer;
use super::local_chart::{LocalChart, NAME_TEMPLATE, PxcDependency};
use super::release::Release;
use crate::discovery::classify::helm_markers::PXC_CHART;
use crate::discovery::rendering::read_text;
use crate::discovery::scan::{TreeScan, has_yaml_or_json_name};
use crate::model::json_fields::{items, text_field};
use crate::model::path::RepoPath;

/// The charts that create a cluster, by folder.
pub(super) struct LocalCharts(BTreeMap<RepoPath, LocalChart>);

impl LocalCharts {
    /// Reads the charts of `templates`, which each define a cluster, and those among `candidates`
    /// that depend on Percona's chart.
    pub(super) fn read(
        scan: &TreeScan<'_>,
        templates: &[RepoPath],
        candidates: &CandidateFiles,
    ) -> anyhow::Result<Self> {
        let mut charts: BTreeMap<RepoPath, LocalChart> = BTreeMap::new();
        for (file, text) in candidates {
            if !["Chart.yaml", "requirements.yaml"].contains(&file.name()) {
                continue;
            }

            let metadata = ValuesLayer::parse(file, text).values;
            for entry in items(&metadata["dependencies"])
                .iter()
                .filter(|entry| entry["name"] == PXC_CHART)
            {
                let key = text_field(entry, "alias").unwrap_or_else(|| PXC_CHART.to_owned());
                let dependency = PxcDependency {
                    key,
                    condition: text_field(entry, "condition"),
                    version: read_locked_version(scan, file)?.or(text_field(entry, "version")),
                };
                charts
                    .entry(file.parent())
                    .or_default()
                    .pxc_dependencies
                    .push(dependency);
            }
        }

        for template in templates {
            let Some(folder) = chart_of_template(scan, template) else {
                continue;
            };
            let text = read_text(scan.files, template)?;
            // Percona's own chart passes the `backup` value through, as does a plain `toYaml`.
            let copies_backup_values =
                folder.name() == PXC_CHART || text.contains("toYaml .Values.backup ");
            let metadata = ValuesLayer::read(scan, &folder, "Chart.yaml")?.values;
            let chart = charts.entry(folder).or_default();
            chart.version = text_field(&metadata, "version");
            chart.is_percona_copy = metadata["name"] == PXC_CHART;
            chart.copies_backup_values = copies_backup_values;
            chart.template = Some(template.clone());
        }

        for (folder, chart) in &mut charts {
            chart.redefines_name = defines_name_template(scan, folder)?;
            if has_file(scan, folder, "values.yaml") {
                chart.defaults = ValuesLayer::read(scan, folder, "values.yaml")?;
            }
        }
        Ok(Self(charts))
    }

    /// Returns the chart that a release installs by its path.
    pub(super) fn find(&self, release: &Release) -> Option<&LocalChart> {
        self.0
            .get(&release.chart_folder()?)
            .filter(|_| !release.is_declared)
    }

    /// Returns releases for the charts that none of `known` installs: one with the defaults, and
    /// one for each further values file in the chart's folder.
    pub(super) fn implied_releases(
        &self,
        scan: &TreeScan<'_>,
        known: &[Release],
    ) -> anyhow::Result<Vec<Release>> {
        let installed: BTreeSet<RepoPath> =
            known.iter().filter_map(Release::chart_folder).collect();
        let mut releases = Vec::new();
        for (folder, chart) in &self.0 {
            // A copy of Percona's chart inside another chart is installed only as a dependency.
            let is_vendored = folder.name() == PXC_CHART
                && folder.ancestors().any(|outer| self.0.contains_key(&outer));
            if installed.contains(folder) || is_vendored {
                continue;
            }

            let file = match &chart.template {
                Some(template) => template.clone(),
                None => folder.join("Chart.yaml")?,
            };
            releases.push(Release::new(&file, folder.as_str()));
            for (name, _) in scan.files.list(folder.as_str())? {
                let is_default = ["values.yaml", "values.schema.json"].contains(&name.as_str());
                if name.contains("values") && has_yaml_or_json_name(&name) && !is_default {
                    let mut release = Release::new(&file, folder.as_str());
                    release.layers.push(ValuesLayer::read(scan, folder, &name)?);
                    releases.push(release);
                }
            }
        }

        Ok(releases)
    }
}

fn defines_name_template(scan: &TreeScan<'_>, folder: &RepoPath) -> anyhow::Result<bool> {
    let prefix = format!("{}/", folder.join("templates")?);
    let definition = format!("define \"{NAME_TEMPLATE}\"");

    let entries = scan.entries.range::<&str, _>(prefix.as_str()..);
    for (path, entry) in entries.take_while(|(path, _)| path.starts_with(&prefix)) {
        if let (Entry::File { .. }, Ok(file)) = (entry, RepoPath::parse(path))
            && read_text(scan.files, &file)?.contains(&definition)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the version of Percona's chart in the lock file next to `file`, if there is only one.
fn read_locked_version(scan: &TreeScan<'_>, file: &RepoPath) -> anyhow::Result<Option<String>> {
    let name = file.name().replace(".yaml", ".lock");
    let lock = ValuesLayer::read(scan, &file.parent(), &name)?.values;

    let entries = (items(&lock["dependencies"]).iter()).filter(|entry| entry["name"] == PXC_CHART);
    let mut versions: BTreeSet<String> =
        (entries.filter_map(|entry| text_field(entry, "version"))).collect();
    Ok(versions.pop_first().filter(|_| versions.is_empty()))
}

/// Returns the folder of the chart that has `file` among its templates.
pub(in crate::discovery) fn chart_of_template(
    scan: &TreeScan<'_>,
    file: &RepoPath,
) -> Option<RepoPath> {
    file.ancestors()
        .filter(|folder| folder.name() == "templates")
        .map(|folder| folder.parent())
        .find(|folder| has_file(scan, folder, "Chart.yaml"))
}

pub(super) fn has_file(scan: &TreeScan<'_>, folder: &RepoPath, name: &str) -> bool {
    folder
        .join(name)
        .is_ok_and(|file| scan.entries.contains_key(file.as_str()))
}
