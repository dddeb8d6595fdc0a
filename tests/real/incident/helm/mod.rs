//! Runs incidents of a cluster that Helm installs from the chart in `tests/fixtures/charts`.
//!
//! The live `PerconaXtraDBCluster`, which real Helm renders, decides whether a stage had its
//! effect. A is the original storage, and B is the one that the backups move to.

pub(crate) mod argocd;
pub(crate) mod direct;
pub(crate) mod flux;

use serde_json::{Value, json};

use super::environment::{DAILY, IncidentEnv};
use crate::testbed::Testbed;
use crate::testbed::s3_server::S3Options;

/// Starts both storages. Deploys nothing.
fn prepare<'a>(testbed: &'a Testbed, storage_names: [&'static str; 2]) -> IncidentEnv<'a> {
    let options = S3Options::default();
    IncidentEnv::prepare(testbed, storage_names, options, &DAILY, &json!({}))
}

/// Returns the value `backup` of the chart, which sends the backups and the binlogs to A.
fn backup_values(env: &IncidentEnv<'_>) -> Value {
    let mut backup = env.pxc.manifest["spec"]["backup"].clone();
    backup.as_object_mut().unwrap().remove("image");
    backup
}

/// Returns `spec.backup.pitr` during stage `protect`. The chart renders no other field then.
fn paused_pitr() -> Value {
    json!({"enabled": false})
}

fn to_yaml(documents: &[Value]) -> String {
    let documents = documents
        .iter()
        .map(|document| serde_yaml::to_string(document).unwrap());
    documents.collect::<Vec<_>>().join("---\n")
}

/// Returns the check of a verdict that has this name.
fn find_check<'a>(verdict: &'a Value, name: &str) -> &'a Value {
    let mut checks = verdict["checks"].as_array().unwrap().iter();
    checks
        .find(|check| check["name"] == name)
        .unwrap_or_else(|| panic!("no check `{name}`: {verdict:#}"))
}
