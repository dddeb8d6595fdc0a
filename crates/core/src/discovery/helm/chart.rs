//! Charts in the repository that create a cluster, by a template or by a dependency on Percona's chart.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::release::{Layer, Release};
use super::{CHART, Candidates};
use crate::discovery::documents::items;
use crate::discovery::flux::text_field;
use crate::discovery::rendering::read_text;
use crate::discovery::scan::{TreeScan, is_yaml};
use crate::model::path::RepoPath;

/// A chart in the repository.
#[derive(Default)]
pub(super) struct LocalChart {
    /// Its `values.yaml`.
    pub(super) defaults: Layer,
    /// The template that has a cluster.
    pub(super) template: Option<RepoPath>,
    /// Whether the template takes its storages and schedules from the `backup` value unchanged.
    pub(super) copies_values: bool,
    pub(super) dependencies: Vec<Dependency>,
}

/// A dependency on Percona's chart.
pub(super) struct Dependency {
    /// The key of its values: the alias, or else the chart's name.
    pub(super) key: String,
    condition: Option<String>,
}

impl Dependency {
    /// Evaluates `condition`: the first of its paths that has a boolean decides.
    pub(super) fn is_enabled(&self, values: &Value) -> bool {
        let mut paths = self.condition.iter().flat_map(|condition| condition.split(','));
        paths.find_map(|path| path.trim().split('.').fold(values, |value, key| &value[key]).as_bool()).unwrap_or(true)
    }
}

/// The charts that create a cluster, by folder.
pub(super) struct LocalCharts(BTreeMap<RepoPath, LocalChart>);

impl LocalCharts {
    pub(super) fn read(scan: &TreeScan<'_>, templates: &[RepoPath], candidates: &Candidates) -> anyhow::Result<Self> {
        let mut charts: BTreeMap<RepoPath, LocalChart> = BTreeMap::new();
        for (file, text) in candidates {
            if !["Chart.yaml", "requirements.yaml"].contains(&file.name()) {
                continue;
            }
            let metadata = Layer::parse(file, text).values;
            for entry in items(&metadata["dependencies"]).iter().filter(|entry| entry["name"] == CHART) {
                let key = text_field(entry, "alias").unwrap_or_else(|| CHART.to_owned());
                let dependency = Dependency { key, condition: text_field(entry, "condition") };
                charts.entry(file.parent()).or_default().dependencies.push(dependency);
            }
        }

        for template in templates {
            let Some(folder) = chart_of_template(scan, template) else { continue };
            let text = read_text(scan.files, template)?;
            let copies_values = folder.name() == CHART || text.contains("toYaml .Values.backup ");
            let chart = charts.entry(folder).or_default();
            chart.copies_values = copies_values;
            chart.template = Some(template.clone());
        }

        for (folder, chart) in &mut charts {
            if has_file(scan, folder, "values.yaml") {
                chart.defaults = Layer::read(scan, folder, "values.yaml")?;
            }
        }
        Ok(Self(charts))
    }

    /// Returns the chart that a release installs by its path.
    pub(super) fn find(&self, release: &Release) -> Option<&LocalChart> {
        self.0.get(&RepoPath::parse(&release.chart).ok()?)
    }

    /// Returns releases for the charts that none of `known` installs: one with the defaults, and one for each further
    /// values file in the chart's folder.
    pub(super) fn implied_releases(&self, scan: &TreeScan<'_>, known: &[Release]) -> anyhow::Result<Vec<Release>> {
        let installed: BTreeSet<RepoPath> = known.iter().flat_map(|release| RepoPath::parse(&release.chart)).collect();
        let mut releases = Vec::new();
        for (folder, chart) in &self.0 {
            let is_vendored = folder.name() == CHART && folder.folders().any(|outer| self.0.contains_key(&outer));
            if installed.contains(folder) || is_vendored {
                continue;
            }

            let file = chart.template.clone().map_or_else(|| folder.join("Chart.yaml"), Ok)?;
            releases.push(Release::new(&file, folder.as_str()));
            for (name, _) in scan.files.list(folder.as_str())? {
                let is_default = ["values.yaml", "values.schema.json"].contains(&name.as_str());
                if name.contains("values") && is_yaml(&name) && !is_default {
                    let layers = vec![Layer::read(scan, folder, &name)?];
                    releases.push(Release { layers, ..Release::new(&file, folder.as_str()) });
                }
            }
        }
        Ok(releases)
    }
}

/// Returns the folder of the chart that has `file` among its templates.
pub(in crate::discovery) fn chart_of_template(scan: &TreeScan<'_>, file: &RepoPath) -> Option<RepoPath> {
    file.folders()
        .filter(|folder| folder.name() == "templates")
        .map(|folder| folder.parent())
        .find(|folder| has_file(scan, folder, "Chart.yaml"))
}

pub(super) fn has_file(scan: &TreeScan<'_>, folder: &RepoPath, name: &str) -> bool {
    folder.join(name).is_ok_and(|file| scan.entries.contains_key(file.as_str()))
}
