//! Finds the Helm charts in the repository that create a database cluster, with their own template
//! or through a dependency on Percona's chart.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::layer::ValuesLayer;
use super::release::Release;
use super::{CandidateFiles, PXC_CHART};
use crate::discovery::documents::{items, text_field};
use crate::discovery::rendering::read_text;
use crate::discovery::scan::{TreeScan, has_yaml_or_json_name};
use crate::kustomize::files::Entry;
use crate::model::path::RepoPath;

/// The named template with which Percona's chart names the cluster.
pub(super) const NAME_TEMPLATE: &str = "pxc-database.fullname";

/// A chart in the repository.
#[derive(Default)]
pub(super) struct LocalChart {
    /// Its `values.yaml`.
    pub(super) defaults: ValuesLayer,
    /// `version` in its `Chart.yaml`, if it has a `template`.
    pub(super) version: Option<String>,
    /// The template that defines a cluster.
    pub(super) template: Option<RepoPath>,
    /// Whether the template copies the storages and schedules of the `backup` value unchanged.
    pub(super) copies_backup_values: bool,
    /// Whether it has its own definition of [`NAME_TEMPLATE`], which Helm also uses for dependencies.
    pub(super) redefines_name: bool,
    pub(super) pxc_dependencies: Vec<PxcDependency>,
}

/// A dependency on Percona's chart, [`PXC_CHART`].
pub(super) struct PxcDependency {
    /// The key of its values: the alias, or else the chart's name.
    pub(super) key: String,
    pub(super) condition: Option<String>,
    /// The version in the lock file, or else the declared version or range.
    pub(super) version: Option<String>,
}

impl PxcDependency {
    /// Evaluates `condition`: the first of its paths that has a boolean decides.
    pub(super) fn is_enabled(&self, values: &Value) -> bool {
        for path in self
            .condition
            .iter()
            .flat_map(|condition| condition.split(','))
        {
            let value = path
                .trim()
                .split('.')
                .fold(values, |parent, key| &parent[key]);
            if let Some(is_enabled) = value.as_bool() {
                return is_enabled;
            }
        }

        true
    }
}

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
