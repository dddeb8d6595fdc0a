//! Tells the values of Percona's chart from other settings with the same `backup` block.

use serde_json::Value;

use super::document::is_partial_spec;
use super::helm_markers::PXC_CHART;

/// The charts for the databases of Percona's other operators.
const OTHER_CHARTS: [&str; 3] = ["ps-db", "psmdb-db", "pg-db"];
const OTHER_OPERATOR_FIELDS: [&str; 7] = [
    "/mysql/clusterType",
    "/orchestrator",
    "/proxy/router",
    "/proxy/haproxy",
    "/replsets",
    "/sharding",
    "/postgresVersion",
];
/// The values of the chart that the cluster object does not have.
const CHART_FIELDS: [&str; 7] = [
    "/backup/enabled",
    "/pxc/persistence",
    "/pxc/image/repository",
    "/pxc/clusterSecretName",
    "/finalizers",
    "/nameOverride",
    "/fullnameOverride",
];
/// The fields of the cluster object that the chart has under other names.
const SPEC_FIELDS: [&str; 3] = ["/secretsName", "/sslSecretName", "/pxc/volumeSpec"];

/// The kind of a YAML mapping that has backup settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::discovery) enum SettingsKind {
    ChartValues,
    /// The `spec` of a cluster, which some tool completes.
    Spec,
    /// The body of a merge patch.
    Patch,
    OtherOperator,
    /// The values of a chart for MySQL that may use either operator.
    Unknown,
}

/// Classifies the mapping at the JSON pointer `key`, for which no chart is known.
pub(in crate::discovery) fn classify_settings(values: &Value, key: &str) -> SettingsKind {
    let settings = values.pointer(key).unwrap_or(&Value::Null);
    let has_any = |fields: &[&str]| fields.iter().any(|field| settings.pointer(field).is_some());

    if key.rsplit('/').next() == Some(PXC_CHART) {
        SettingsKind::ChartValues
    } else if has_any(&OTHER_OPERATOR_FIELDS) && !has_any(&["/pxc"]) {
        SettingsKind::OtherOperator
    } else if has_any(&["/mysql"]) {
        SettingsKind::Unknown
    } else if key == "/spec" && is_partial_spec(settings) {
        SettingsKind::Patch
    } else if key.to_ascii_lowercase().ends_with("spec")
        || (has_any(&SPEC_FIELDS) && !has_any(&CHART_FIELDS))
    {
        SettingsKind::Spec
    } else {
        SettingsKind::ChartValues
    }
}

pub(in crate::discovery) fn is_other_operator_chart(name: &str) -> bool {
    OTHER_CHARTS.contains(&name)
}

/// Returns whether a document that does not parse seems to have the values of another operator.
pub(super) fn mentions_other_operator(document: &str) -> bool {
    let mut words = OTHER_CHARTS
        .iter()
        .chain(&["psmdb", "replsets", "\nmysql:"]);
    words.any(|word| document.contains(word))
}
