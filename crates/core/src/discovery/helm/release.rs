//! A Helm release with its layers of values, and the clusters that the merged values describe.
//!
//! [`PXC_CHART`] is `pxc-db`, Percona's chart for a cluster. It reads the backup settings from its
//! `backup` value. A chart that wraps it has them further down, such as at `/orders/backup`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::installation::{Installation, Slot, patches_backup};
use super::layer::ValuesLayer;
use super::local_chart::{LocalChart, PxcDependency};
use crate::discovery::classify::helm_markers::PXC_CHART;
use crate::discovery::classify::{SettingsKind, classify_settings, is_other_operator_chart};
use crate::discovery::read_error::UnreadableFile;
use crate::discovery::unmanaged::{ClusterOrigin, UnmanagedCluster};
use crate::model::backup::BackupSpec;
use crate::model::config::HelmValuesEntry;
use crate::model::helm::values::merge_release;
use crate::model::helm::version::ChartVersion;
use crate::model::json_fields::items;
use crate::model::json_pointer;
use crate::model::object::child_pointer;
use crate::model::path::RepoPath;

/// The JSON pointer to the top of the values.
const TOP_POINTER: &str = "";
/// The JSON pointer to the backup settings in the values of Percona's chart.
const BACKUP_POINTER: &str = "/backup";

/// Separates the `values.yaml` of the chart from the other layers.
pub(super) fn split_umbrella(layers: &[ValuesLayer]) -> (Option<&ValuesLayer>, &[ValuesLayer]) {
    match layers.split_first() {
        Some((first, others)) if first.is_chart_default => (Some(first), others),
        _ => (None, layers),
    }
}

/// Identifies one cluster of one release.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::discovery) struct ReleaseKey {
    /// The file that declares the release.
    pub(in crate::discovery) file: RepoPath,
    pub(super) name: Option<String>,
    pub(super) values_files: Vec<RepoPath>,
    pub(super) root: Option<RepoPath>,
    /// The JSON pointer to the backup settings in the values.
    pub(super) pointer: String,
}

/// One use of Percona's chart in a release.
pub(super) struct ChartUse {
    /// The JSON pointer to the chart's part of the values.
    pub(super) key: String,
    pub(super) version: Option<String>,
    /// Whether the umbrella chart redefines the template that names the cluster.
    pub(super) may_rename_cluster: bool,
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
    pub(super) installation: Installation,
    /// Whether `leeward.yaml` declares the release.
    pub(super) is_declared: bool,
    /// Whether the file counts as Helm values even if it looks like the `spec` of a cluster.
    pub(super) keeps_assumed_name: bool,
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
            installation: Installation::default(),
            is_declared: false,
            keeps_assumed_name: false,
        }
    }

    /// Returns the bare name, such as `pxc-db` for `oci://registry/charts/pxc-db:1.2`.
    pub(super) fn chart_name(&self) -> Option<&str> {
        let chart = self.chart.as_deref()?;
        // The query of an address can contain slashes too, as in `?ref=release/1.2`.
        let without_query = chart.split_once('?').map_or(chart, |(address, _)| address);
        let last_segment = without_query.trim_end_matches('/').rsplit('/').next()?;
        last_segment
            .split([':', '@'])
            .next()
            .filter(|name| !name.is_empty())
    }

    /// Reads the chart as a path in the repository. The folder need not exist.
    pub(super) fn chart_folder(&self) -> Option<RepoPath> {
        RepoPath::parse(self.chart.as_deref()?).ok()
    }

    /// Adds values from the release's own file: a mapping, or YAML in a string.
    pub(super) fn add_inline(&mut self, values: &Value, slot: Option<Slot>) {
        let layer = match values {
            Value::String(text) => ValuesLayer::parse_string(&self.file, text),
            _ => ValuesLayer {
                files: vec![self.file.clone()],
                values: values.clone(),
                ..ValuesLayer::default()
            },
        };

        let slot = slot.filter(|_| layer.unread_source.is_none());
        self.layers.push(ValuesLayer { slot, ..layer });
    }

    /// Returns the file in which a layer is written.
    pub(super) fn file_of<'a>(&'a self, slot: &'a Slot) -> &'a RepoPath {
        match slot {
            Slot::File { path, .. } => path,
            Slot::Object { .. } => &self.file,
        }
    }

    /// Returns the values of all layers.
    pub(super) fn merged_values(&self) -> Value {
        let (umbrella, others) = split_umbrella(&self.layers);
        let umbrella = umbrella.map_or(&Value::Null, |layer| &layer.values);
        merge_release(umbrella, others.iter().map(|layer| &layer.values))
    }

    /// Fills in the variables that Flux substitutes after the build.
    pub(super) fn substitute_variables(&mut self) {
        let Some(substitution) = &self.installation.substitution else {
            return;
        };

        self.name = (self.name.as_deref()).map(|name| substitution.apply_to_str(name));
        for layer in &mut self.layers {
            substitution.apply(&mut layer.values);
        }
    }

    /// Identifies the cluster whose backup settings are at `pointer` in the values.
    pub(super) fn key(&self, pointer: &str) -> ReleaseKey {
        let layers = self.layers.iter().flat_map(|layer| layer.files.clone());
        ReleaseKey {
            file: self.file.clone(),
            name: self.installation.name.clone(),
            values_files: layers.collect(),
            root: self.installation.root.clone(),
            pointer: pointer.to_owned(),
        }
    }

    /// Returns the uses of Percona's chart, but not those of a chart with its own template.
    pub(super) fn chart_uses(&self, values: &Value, chart: Option<&LocalChart>) -> Vec<ChartUse> {
        let installation = &self.installation;
        let with_own_version = |key: &str| ChartUse {
            key: key.to_owned(),
            version: installation.version.clone(),
            may_rename_cluster: false,
        };

        if let Some(key) = &installation.declared_key {
            return vec![with_own_version(key)];
        }
        if let Some(chart) = chart {
            return self.local_chart_uses(values, chart);
        }
        if self.chart_name() == Some(PXC_CHART) && !self.is_declared {
            return vec![with_own_version(TOP_POINTER)];
        }

        let pointers = find_backup_values(values, TOP_POINTER);
        // A declared release has a cluster even if its values show no backups.
        if self.is_declared && pointers.is_empty() {
            return vec![with_own_version(TOP_POINTER)];
        }

        let keys = (pointers.iter()).filter_map(|pointer| pointer.strip_suffix(BACKUP_POINTER));
        keys.filter_map(|key| {
            // leeward cannot read this chart. So the only sign that it depends on Percona's chart
            // is a key named `pxc-db` in its values.
            let is_dependency = key.rsplit('/').next() == Some(PXC_CHART);
            let is_values_file = self.chart.is_none()
                && key.matches('/').count() <= 1
                && self.classify(values, key) == SettingsKind::ChartValues;

            if self.is_declared {
                Some(with_own_version(key))
            } else {
                (is_dependency || is_values_file).then(|| ChartUse {
                    key: key.to_owned(),
                    version: None,
                    may_rename_cluster: false,
                })
            }
        })
        .collect()
    }

    fn local_chart_uses(&self, values: &Value, chart: &LocalChart) -> Vec<ChartUse> {
        // A copy of Percona's chart is installed only if a release names it.
        if self.chart_name() == Some(PXC_CHART) && chart.template.is_some() {
            let copy = self.installation.name.as_ref().map(|_| ChartUse {
                key: TOP_POINTER.to_owned(),
                version: chart.version.clone(),
                may_rename_cluster: false,
            });
            return Vec::from_iter(copy);
        }

        (chart.pxc_dependencies.iter())
            .filter(|dependency| dependency.is_enabled(values))
            .map(|dependency| ChartUse {
                key: child_pointer(TOP_POINTER, &dependency.key),
                version: dependency.version.clone(),
                may_rename_cluster: chart.redefines_name,
            })
            .collect()
    }

    /// Adds an unread layer if one of Flux's `postRenderers` patches backup settings. leeward does not
    /// apply these patches.
    pub(super) fn add_post_renderers(&mut self, renderers: &Value) {
        let mut patch_lists = items(renderers)
            .iter()
            .filter_map(|renderer| renderer["kustomize"].as_object())
            .flat_map(|fields| fields.values());
        if patch_lists.any(patches_backup) {
            self.layers
                .push(ValuesLayer::unread("`postRenderers`".to_owned()));
        }
    }

    /// Returns the clusters that the release creates, except the `managed` ones. `local_chart` is
    /// its chart, if that is in the repository.
    pub(super) fn clusters(
        &self,
        local_chart: Option<&LocalChart>,
        managed: &BTreeSet<&ReleaseKey>,
    ) -> Vec<UnmanagedCluster> {
        let values = self.merged_values();
        let origins = self.find_origins(&values, local_chart);
        let has_several_clusters = origins.len() > 1;

        let mut clusters = Vec::new();
        for (pointer, origin) in origins {
            if managed.contains(&self.key(&pointer)) {
                continue;
            }

            // A template that does not copy the values may turn them into anything.
            let may_transform_values = matches!(origin, ClusterOrigin::Template(_))
                && local_chart.is_some_and(|chart| !chart.copies_backup_values);
            let backup = if may_transform_values {
                None
            } else {
                read_backup_spec(&values, &pointer)
            };
            let name = if has_several_clusters && origin != ClusterOrigin::Spec(None) {
                self.name_with_parent_key(&pointer)
            } else {
                self.name.clone()
            };

            let is_template = matches!(origin, ClusterOrigin::Template(_));
            let unread_inputs = self.unread_sources();
            let has_only_unread_values = !unread_inputs.is_empty()
                && values.as_object().is_none_or(serde_json::Map::is_empty);

            clusters.push(UnmanagedCluster {
                obstacle: find_obstacle(&values, &pointer)
                    .filter(|_| !is_template && !has_only_unread_values),
                name,
                helm_values_entry: self.suggest_entry(&values, &pointer, local_chart),
                settings_files: self.files_setting(&pointer),
                values_pointer: Some(pointer),
                backup,
                unread_inputs,
                ..UnmanagedCluster::new(origin, &self.file)
            });
        }

        clusters
    }

    fn classify(&self, values: &Value, key: &str) -> SettingsKind {
        match classify_settings(values, key) {
            SettingsKind::Spec | SettingsKind::Patch if self.keeps_assumed_name => {
                SettingsKind::ChartValues
            }
            kind => kind,
        }
    }

    /// Returns the entry of `helmValues` for the backup settings at `pointer`, if leeward lacks only
    /// the name of the release to change them.
    fn suggest_entry(
        &self,
        values: &Value,
        pointer: &str,
        chart: Option<&LocalChart>,
    ) -> Option<HelmValuesEntry> {
        let installation = &self.installation;
        if installation.name.is_some()
            || installation.object.is_some()
            || installation.is_read_only
            || read_backup_spec(values, pointer).is_none()
            || find_obstacle(values, pointer).is_some()
        {
            return None;
        }

        let layer = self
            .layers
            .iter()
            .rfind(|layer| layer.values.pointer(pointer).is_some())?;
        let file = self.file_of(layer.slot.as_ref()?);
        let key = pointer.strip_suffix(BACKUP_POINTER)?;
        let version = match chart {
            Some(chart) if chart.is_percona_copy && key == TOP_POINTER => &chart.version,
            _ if self
                .chart_uses(values, chart)
                .iter()
                .any(|used| used.key == key) =>
            {
                &installation.version
            }
            _ => return None,
        };
        ChartVersion::resolve(version.as_deref())?;

        Some(HelmValuesEntry {
            chart_version: version.clone(),
            ..HelmValuesEntry::with_placeholders(file)
        })
    }

    /// Finds the clusters in the merged `values`.
    fn find_origins(&self, values: &Value, local_chart: Option<&LocalChart>) -> OriginsByPointer {
        let origin = match self.chart_name() {
            Some(name) if is_other_operator_chart(name) => return OriginsByPointer::new(),
            Some(name) => ClusterOrigin::Chart(name.to_owned()),
            None => ClusterOrigin::Values,
        };

        if self.is_declared {
            let uses = self.chart_uses(values, None).into_iter();
            let pointers = uses.map(|chart| chart.key + BACKUP_POINTER);
            pointers.map(|pointer| (pointer, origin.clone())).collect()
        } else if let Some(chart) = local_chart {
            find_origins_in_chart(chart, values)
        } else if self.chart_name() == Some(PXC_CHART) {
            // Percona's chart itself creates exactly one cluster.
            OriginsByPointer::from([(BACKUP_POINTER.to_owned(), origin)])
        } else {
            // The chart's content is unknown, so count all values that look like backup settings.
            find_backup_values(values, TOP_POINTER)
                .into_iter()
                .filter_map(|pointer| {
                    let (key, _) = pointer.rsplit_once('/').unwrap_or_default();
                    match (self.classify(values, key), &self.chart) {
                        (SettingsKind::OtherOperator, _) | (SettingsKind::Patch, None) => None,
                        (SettingsKind::Spec, None) => Some((pointer, ClusterOrigin::Spec(None))),
                        _ => Some((pointer, origin.clone())),
                    }
                })
                .collect()
        }
    }

    /// Names one of several clusters: `RELEASE-orders` for the one at `/orders/backup`.
    fn name_with_parent_key(&self, pointer: &str) -> Option<String> {
        let parent_key = pointer.rsplit('/').nth(1).filter(|key| !key.is_empty());
        match (&self.name, parent_key) {
            (Some(name), Some(key)) => Some(format!("{name}-{key}")),
            (None, Some(key)) => Some(key.to_owned()),
            (name, None) => name.clone(),
        }
    }

    /// Returns the files that set the value at `pointer`, lowest precedence first. A file in
    /// several layers is listed once, with its highest precedence.
    fn files_setting(&self, pointer: &str) -> Vec<RepoPath> {
        let layers = self
            .layers
            .iter()
            .filter(|layer| layer.values.pointer(pointer).is_some());

        let mut files: Vec<RepoPath> = Vec::new();
        for file in layers.flat_map(|layer| &layer.files) {
            files.retain(|earlier| earlier != file);
            files.push(file.clone());
        }
        files
    }

    /// Returns whether the release is known to create a cluster.
    pub(super) fn has_cluster(&self, local_chart: Option<&LocalChart>) -> bool {
        !self
            .find_origins(&self.merged_values(), local_chart)
            .is_empty()
    }

    /// Returns the errors of its layers.
    pub(super) fn errors(&self) -> impl Iterator<Item = &UnreadableFile> {
        let errors = self.layers.iter().filter_map(|layer| layer.error.as_ref());
        errors.filter(|error| !error.is_missing || self.needs_all_files())
    }

    /// Returns whether a missing values file is an error.
    ///
    /// Usually it is not: a controller may find the file in the chart or in another repository, and
    /// a pipeline may create one for passwords. It is an error if `leeward.yaml` declares the
    /// release. It is also one if no controller installs the release, as with helmfile, and the
    /// other files have no backup settings, because those settings have to be somewhere.
    fn needs_all_files(&self) -> bool {
        self.is_declared
            || (self.installation.installer.is_none()
                && find_backup_values(&self.merged_values(), TOP_POINTER).is_empty())
    }

    pub(super) fn unread_sources(&self) -> Vec<String> {
        self.layers
            .iter()
            .filter_map(|layer| layer.unread_source.clone())
            .collect()
    }
}

/// Maps the JSON pointer of each cluster's backup values to the origin of that cluster.
type OriginsByPointer = BTreeMap<String, ClusterOrigin>;

/// Finds the clusters of a chart in the repository: one for each enabled dependency on Percona's
/// chart, and one for its own template.
fn find_origins_in_chart(chart: &LocalChart, values: &Value) -> OriginsByPointer {
    let pointer_of =
        |dependency: &PxcDependency| child_pointer(TOP_POINTER, &dependency.key) + BACKUP_POINTER;

    let mut origins = OriginsByPointer::new();
    for dependency in &chart.pxc_dependencies {
        if dependency.is_enabled(values) {
            origins.insert(
                pointer_of(dependency),
                ClusterOrigin::Chart(PXC_CHART.to_owned()),
            );
        }
    }

    if let Some(template) = &chart.template {
        // Assume that the template uses the first backup values that belong to no dependency, not
        // even to a disabled one.
        let dependency_pointers: Vec<String> =
            chart.pxc_dependencies.iter().map(pointer_of).collect();
        let pointer = find_backup_values(values, TOP_POINTER)
            .into_iter()
            .find(|pointer| !dependency_pointers.contains(pointer))
            .unwrap_or_else(|| BACKUP_POINTER.to_owned());
        origins.insert(pointer, ClusterOrigin::Template(template.clone()));
    }

    origins
}

/// Returns why leeward cannot plan from the backup values at `pointer`, if it cannot. Values
/// without `storages` may be for another chart with the same name as Percona's. Values with a
/// template expression are not final.
pub(super) fn find_obstacle(values: &Value, pointer: &str) -> Option<String> {
    let backup = values.pointer(pointer).unwrap_or(&Value::Null);
    let path = json_pointer::keys(pointer).collect::<Vec<_>>().join(".");

    let storages = backup["storages"].as_object();
    if storages.is_none_or(serde_json::Map::is_empty) {
        Some(format!(
            "the values that were read have no `{path}.storages`"
        ))
    } else if backup.to_string().contains("{{") {
        Some(format!("`{path}` has a template expression"))
    } else {
        None
    }
}

/// Reads the backup settings at `pointer`. Returns `None` if they are unknown.
fn read_backup_spec(values: &Value, pointer: &str) -> Option<BackupSpec> {
    let settings = values.pointer(pointer);
    let Some(settings) = settings.filter(|settings| settings["enabled"] != false) else {
        // The cluster has no backups, which is an empty spec.
        return BackupSpec::from_value(&Value::Null).ok();
    };

    // Charts are recognized by name, so a `pxc-db` may not be Percona's, and may expect its
    // settings in another form.
    if !settings["storages"].is_object() {
        return None;
    }
    BackupSpec::from_value(settings).ok()
}

/// Returns pointers to the values that have the shape of `spec.backup`. This finds forks and
/// wrappers of the chart.
fn find_backup_values(value: &Value, pointer: &str) -> Vec<String> {
    let names_storage = |entry: &Value| entry["storageName"].is_string();
    let uses_storage =
        items(&value["schedule"]).iter().any(names_storage) || names_storage(&value["pitr"]);
    if value["storages"].is_object() && uses_storage {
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
        .filter(|(key, _)| !is_other_operator_chart(key))
        .flat_map(|(key, child)| find_backup_values(child, &child_pointer(pointer, &key)))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn path(text: &str) -> RepoPath {
        RepoPath::parse(text).unwrap()
    }

    /// Returns backup values with one storage, which is in use.
    fn backup_values(storage: &str) -> Value {
        json!({"storages": {storage: {"type": "s3"}}, "pitr": {"storageName": storage}})
    }

    #[test]
    fn the_query_of_an_address_is_not_part_of_the_chart_name() {
        let address = "git::https://git.example/helm.git@charts/pxc-db?ref=release/1.2";
        let release = Release::new(&path("helmfile.yaml"), address);
        assert_eq!(release.chart_name(), Some("pxc-db"));
    }

    #[test]
    fn a_template_does_not_get_the_values_of_a_disabled_dependency() {
        let template = path("shop/templates/cluster.yaml");
        let chart = LocalChart {
            template: Some(template.clone()),
            // The key sorts before `backup`, so its values are found first.
            pxc_dependencies: vec![PxcDependency {
                key: "archive".to_owned(),
                condition: Some("archive.enabled".to_owned()),
                version: None,
            }],
            ..LocalChart::default()
        };
        let values = json!({
            "archive": {"enabled": false, "backup": backup_values("unused")},
            "backup": backup_values("used"),
        });

        assert_eq!(
            find_origins_in_chart(&chart, &values),
            OriginsByPointer::from([("/backup".to_owned(), ClusterOrigin::Template(template))])
        );
    }

    #[test]
    fn a_file_in_several_layers_is_listed_once() {
        let values = json!({"backup": backup_values("minio")});
        let mut release = Release::new(&path("helmfile.yaml"), PXC_CHART);
        release.add_inline(&values, None);
        release.layers.push(ValuesLayer::parse(
            &path("values.yaml"),
            &values.to_string(),
        ));
        release.add_inline(&values, None);

        assert_eq!(
            release.files_setting("/backup"),
            [path("values.yaml"), path("helmfile.yaml")]
        );
    }
}
