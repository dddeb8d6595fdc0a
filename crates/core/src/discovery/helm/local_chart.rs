//! Describes a Helm chart in the repository, and its dependencies on Percona's chart.

use serde_json::Value;

use super::layer::ValuesLayer;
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
    /// Whether its `Chart.yaml` has the name of Percona's chart.
    pub(super) is_percona_copy: bool,
    /// Whether the template copies the storages and schedules of the `backup` value unchanged.
    pub(super) copies_backup_values: bool,
    /// Whether it has its own definition of [`NAME_TEMPLATE`], which Helm also uses for dependencies.
    pub(super) redefines_name: bool,
    pub(super) pxc_dependencies: Vec<PxcDependency>,
}

/// A dependency on Percona's chart.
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
