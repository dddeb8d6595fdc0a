//! Restores for tests of `preview`, and its findings about them.

use leeward_core::render::restore::{RestoreManifest, render_restores};
use leeward_core::render::restore_steps::restore_steps;
use serde_json::{Value, json};

use crate::support::json::merge_patch;

const KIND: &str = "PerconaXtraDBClusterRestore";

/// Returns a Restore of the Backup `first` into the cluster `db`, with `patch` merged into its spec.
pub(crate) fn restore(namespace: &str, name: &str, patch: &Value) -> Value {
    let mut spec = json!({"pxcCluster": "db", "backupName": "first"});
    merge_patch(&mut spec, patch);
    json!({"apiVersion": "pxc.percona.com/v1", "kind": KIND, "metadata": {"name": name, "namespace": namespace}, "spec": spec})
}

/// Returns the findings of one level about the Restores in a preview, as `ID: MESSAGE`.
#[track_caller]
pub(crate) fn restore_findings(report: &Value, level: &str) -> Vec<String> {
    let roots = report["roots"]
        .as_array()
        .unwrap_or_else(|| panic!("{report:#}"));
    let objects = roots
        .iter()
        .flat_map(|root| root["objects"].as_array().unwrap());
    let restores: Vec<&Value> = objects
        .filter(|object| object["id"]["kind"] == KIND)
        .collect();
    assert!(!restores.is_empty(), "{report:#}");

    restores
        .into_iter()
        .flat_map(|object| object["findings"].as_array().unwrap())
        .filter(|finding| finding["level"] == level)
        .map(|finding| {
            format!(
                "{}: {}",
                finding["id"].as_str().unwrap(),
                finding["fact"].as_str().unwrap()
            )
        })
        .collect()
}

/// Asserts that a warning contains `expected`, or that there is none if `expected` is empty.
#[track_caller]
pub(crate) fn assert_restore_warning(report: &Value, expected: &str) {
    let warnings = restore_findings(report, "warn");
    assert!(
        warnings.is_empty() == expected.is_empty() && warnings.concat().contains(expected),
        "expected `{expected}`: {warnings:#?}, {:#?}",
        restore_findings(report, "note")
    );
}

/// Returns the first command that a printed Restore gives for the `step` named `before` or `after`.
#[track_caller]
pub(crate) fn printed_step<'a>(manifest: &'a str, step: &str) -> &'a str {
    let prefix = format!("#   {step}:");
    let command = manifest.lines().find_map(|line| line.strip_prefix(&prefix));
    command.unwrap_or_else(|| panic!("{manifest}")).trim()
}

/// Returns the file that leeward prints for the Restore `r` of the Backup `first`.
pub(crate) fn printed_restore(namespace: &str, binlog_storage: &str) -> String {
    let manifest = RestoreManifest {
        description: String::new(),
        data_note: String::new(),
        name: "r".to_owned(),
        backup: "first".to_owned(),
        binlog_storage: binlog_storage.to_owned(),
        binlog_note: String::new(),
    };
    let steps = restore_steps(namespace, "db", None, None);
    String::from_utf8(render_restores("db", namespace, &[manifest], &steps).unwrap()).unwrap()
}
