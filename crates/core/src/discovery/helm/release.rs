//! A Helm release with its layers of values, and the clusters that the merged values describe.
//!
//! [`PXC_CHART`] is `pxc-db`, Percona's chart for a cluster. It takes the backup settings from its
//! `backup` value. A chart that wraps it has them further down, such as at `/orders/backup`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::PXC_CHART;
use super::chart::LocalChart;
use crate::discovery::documents::{items, merge_values};
use crate::discovery::rendering::read_text;
use crate::discovery::scan::TreeScan;
use crate::discovery::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::kustomize::files::Entry;
use crate::model::backup::BackupSpec;
use crate::model::object::child_pointer;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// Percona Server's chart. Its backup values look the same, but it uses another operator and is
/// skipped.
const PERCONA_SERVER_CHART: &str = "ps-db";
/// The JSON pointer to the top of the values.
const TOP_POINTER: &str = "";

/// One source of values.
#[derive(Clone, Default)]
pub(super) struct ValuesLayer {
    /// The files that contribute to it.
    pub(super) files: Vec<RepoPath>,
    pub(super) values: Value,
    /// A description of the source, if its values cannot be read.
    pub(super) unread_source: Option<String>,
}

impl ValuesLayer {
    pub(super) fn unread(description: impl Into<String>) -> Self {
        Self {
            unread_source: Some(description.into()),
            ..Self::default()
        }
    }

    /// Parses values. Encrypted values and templates count as unread.
    pub(super) fn parse(file: &RepoPath, text: &str) -> Self {
        let files = vec![file.clone()];
        match yaml::parse_documents(text) {
            Ok(documents)
                if documents
                    .iter()
                    .all(|document| document.get("sops").is_none()) =>
            {
                Self {
                    files,
                    values: merge_all(&documents),
                    unread_source: None,
                }
            }
            _ => Self {
                files,
                ..Self::unread(format!("the values in `{file}`"))
            },
        }
    }

    /// Reads the values file at `path`, relative to `folder`.
    pub(super) fn read(scan: &TreeScan<'_>, folder: &RepoPath, path: &str) -> anyhow::Result<Self> {
        if let Ok(file) = folder.join(path) {
            let file = scan.resolve_links(file)?;
            if matches!(scan.entries.get(file.as_str()), Some(Entry::File { .. })) {
                return Ok(Self::parse(&file, &read_text(scan.files, &file)?));
            }
        }

        // The description is shown to the user, so leave out a URL: it can contain a token.
        Ok(Self::unread(if path.contains("://") {
            "a remote values file".to_owned()
        } else {
            format!("`{path}`")
        }))
    }
}

/// An installation of a chart.
pub(super) struct Release {
    /// `[NAMESPACE/]NAME`, if known.
    pub(super) name: Option<String>,
    /// The file that declares the release.
    pub(super) file: RepoPath,
    /// The chart's name, address or path in the repository, if known.
    chart: Option<String>,
    /// The values, lowest precedence first.
    pub(super) layers: Vec<ValuesLayer>,
}

impl Release {
    pub(super) fn new(file: &RepoPath, chart: &str) -> Self {
        Self {
            chart: Some(chart.to_owned()),
            ..Self::with_unknown_chart(file)
        }
    }

    pub(super) fn with_unknown_chart(file: &RepoPath) -> Self {
        Self {
            name: None,
            file: file.clone(),
            chart: None,
            layers: Vec::new(),
        }
    }

    /// Returns the bare name, such as `pxc-db` for `oci://registry/charts/pxc-db:1.2`.
    fn chart_name(&self) -> Option<&str> {
        let chart = self.chart.as_deref()?;
        let last_segment = chart.trim_end_matches('/').rsplit('/').next()?;
        last_segment
            .split([':', '@', '?'])
            .next()
            .filter(|name| !name.is_empty())
    }

    /// Reads the chart as a path in the repository. The folder need not exist.
    pub(super) fn chart_folder(&self) -> Option<RepoPath> {
        RepoPath::parse(self.chart.as_deref()?).ok()
    }

    /// Adds values from the release's own file: a mapping, or YAML in a string.
    pub(super) fn add_inline(&mut self, values: &Value) {
        self.layers.push(match values {
            Value::String(text) => ValuesLayer::parse(&self.file, text),
            _ => ValuesLayer {
                files: vec![self.file.clone()],
                values: values.clone(),
                unread_source: None,
            },
        });
    }

    /// Records the fields of `spec` that leeward does not evaluate, if they mention backups.
    pub(super) fn add_overrides(&mut self, spec: &Value, fields: &[&str]) {
        let relevant = fields
            .iter()
            .filter(|field| spec[**field].to_string().contains("backup"));
        self.layers
            .extend(relevant.map(|field| ValuesLayer::unread(format!("`{field}`"))));
    }

    /// Returns the clusters that the release creates. `local_chart` is its chart, if that is in
    /// the repository.
    pub(super) fn clusters(&self, local_chart: Option<&LocalChart>) -> Vec<UnmanagedCluster> {
        let values = merge_all(self.layers.iter().map(|layer| &layer.values));
        // A cluster's origin is what creates it: a chart, a template, or, if the chart is unknown,
        // just these values.
        let release_origin = match self.chart_name() {
            Some(PERCONA_SERVER_CHART) => return Vec::new(),
            None => ClusterOrigin::Values,
            Some(name) => ClusterOrigin::Chart(name.to_owned()),
        };

        // First find the clusters. Each entry maps the JSON pointer of a cluster's backup values to
        // its origin.
        let mut origins = BTreeMap::new();
        if let Some(chart) = local_chart {
            // `dependencies` lists only those on Percona's chart. Each enabled one is a cluster.
            let enabled = chart
                .dependencies
                .iter()
                .filter(|dependency| dependency.is_enabled(&values));
            for dependency in enabled {
                origins.insert(
                    child_pointer(TOP_POINTER, &dependency.key) + "/backup",
                    ClusterOrigin::Chart(PXC_CHART.to_owned()),
                );
            }

            if let Some(template) = &chart.template {
                // The chart's own template uses the first backup values that no dependency uses.
                let pointer = find_backup_values(&values, TOP_POINTER)
                    .into_iter()
                    .find(|found| !origins.contains_key(found));
                origins.insert(
                    pointer.unwrap_or("/backup".to_owned()),
                    ClusterOrigin::Template(template.clone()),
                );
            }
        } else if self.chart_name() == Some(PXC_CHART) {
            // Percona's chart itself creates exactly one cluster.
            origins.insert("/backup".to_owned(), release_origin);
        } else {
            // The chart's content is unknown, so count all values that look like backup settings.
            origins.extend(
                find_backup_values(&values, TOP_POINTER)
                    .into_iter()
                    .map(|pointer| (pointer, release_origin.clone())),
            );
        }

        // Then describe each cluster that was found.
        let has_several = origins.len() > 1;
        let mut clusters = Vec::new();
        for (pointer, origin) in origins {
            let mut cluster = self.cluster_at(&values, &pointer, origin);
            if matches!(cluster.origin, ClusterOrigin::Template(_))
                && local_chart.is_some_and(|chart| !chart.copies_values)
            {
                // The template may turn the values into anything, so the settings are unknown.
                cluster.backup = None;
            }

            // Tell several clusters apart by the parent key: `orders` in `/orders/backup`.
            if has_several
                && let Some(key) = pointer.rsplit('/').nth(1)
                && !key.is_empty()
            {
                cluster.name = Some(
                    self.name
                        .as_ref()
                        .map_or_else(|| key.to_owned(), |name| format!("{name}-{key}")),
                );
            }

            clusters.push(cluster);
        }

        clusters
    }

    /// Describes the cluster whose backup settings are at the JSON `pointer` in the merged
    /// `values`.
    fn cluster_at(&self, values: &Value, pointer: &str, origin: ClusterOrigin) -> UnmanagedCluster {
        let contributing = self
            .layers
            .iter()
            .filter(|layer| layer.values.pointer(pointer).is_some());
        let mut settings_files: Vec<RepoPath> =
            contributing.flat_map(|layer| layer.files.clone()).collect();
        settings_files.dedup();

        let settings = values
            .pointer(pointer)
            .filter(|settings| settings["enabled"] != false);
        // Charts are recognized by name, so a `pxc-db` may not be Percona's and may take other
        // values. If backups are enabled without `storages`, the settings are unknown (`None`).
        let has_known_shape = settings.is_none_or(|settings| settings["storages"].is_object());
        let backup = if has_known_shape {
            BackupSpec::from_value(settings.unwrap_or(&Value::Null)).ok()
        } else {
            None
        };

        UnmanagedCluster {
            name: self.name.clone(),
            origin,
            file: self.file.clone(),
            settings_files,
            backup,
            unread_inputs: self
                .layers
                .iter()
                .filter_map(|layer| layer.unread_source.clone())
                .collect(),
        }
    }
}

fn merge_all<'a>(layers: impl IntoIterator<Item = &'a Value>) -> Value {
    let mut merged = json!({});
    for layer in layers.into_iter().filter(|layer| layer.is_object()) {
        merge_values(&mut merged, layer);
    }
    merged
}

/// Returns pointers to the values that have the shape of `spec.backup`. This finds forks and
/// wrappers of the chart.
fn find_backup_values(value: &Value, pointer: &str) -> Vec<String> {
    let mut writers = items(&value["schedule"]).iter().chain([&value["pitr"]]);
    if value["storages"].is_object() && writers.any(|writer| writer["storageName"].is_string()) {
        return vec![pointer.to_owned()];
    }

    let fields = value
        .as_object()
        .into_iter()
        .flatten()
        .map(|(key, child)| (key.clone(), child));
    let elements = items(value)
        .iter()
        .enumerate()
        .map(|(index, child)| (index.to_string(), child));

    fields
        .chain(elements)
        .filter(|(key, _)| key != PERCONA_SERVER_CHART)
        .flat_map(|(key, child)| find_backup_values(child, &child_pointer(pointer, &key)))
        .collect()
}
