//! Tests the `applied` check of `verify` with status objects that the real Flux and Argo CD wrote.
//!
//! A healthy status does not always mean that leeward's commit is applied, and an unhealthy one
//! does not always mean that it is not. Sections 1.3, 1.6 and 2.2 of docs/internals/conventions.md
//! list these states.

pub(crate) mod argocd;
pub(crate) mod flux;

use std::collections::BTreeMap;
use std::time::Duration;

use leeward_core::verify::{Check, ContainsChange, ControllerState, Outcome, check_applied};
use serde_json::{Value, json};

use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::pxc_objects;
use crate::testbed::wait::wait_until;

/// How long a controller may take to update its status.
const STATUS_TIMEOUT: Duration = Duration::from_mins(2);
/// The annotation that makes an object an Argo CD sync hook.
const HOOK: &str = "argocd.argoproj.io/hook";

/// The number of database nodes before and after the commit that is verified.
const OLD_SIZE: u8 = 3;
const NEW_SIZE: u8 = 5;

/// A folder, the expected outcome of its check, and a part of the expected message.
type ExpectedCheck<'a> = (&'static str, Outcome, &'a str);

/// Returns a kustomization with a cluster of `size` nodes, a `ConfigMap` named `beside`, and
/// `extra` objects.
fn cluster_files(folder: &str, namespace: &str, size: &Value, extra: &[Value]) -> FileTree {
    let mut cluster = pxc_objects::sample_cluster(namespace);
    cluster["spec"]["pxc"]["size"] = size.clone();
    // The API server adds a default inside this list, which Argo CD reports as a permanent diff
    // (docs/internals/conventions.md 1.3).
    let retention = json!({"type": "count", "count": 2});
    let schedule = json!({
        "name": "daily",
        "schedule": "0 0 * * *",
        "storageName": "minio",
        "retention": retention,
    });
    cluster["spec"]["backup"]["schedule"] = json!([schedule]);
    let map = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "beside", "namespace": namespace},
        "data": {"size": size.to_string()},
    });
    let objects: Vec<Value> = [cluster, map]
        .into_iter()
        .chain(extra.iter().cloned())
        .collect();
    let stream: Vec<String> = objects.iter().map(Value::to_string).collect();
    let kustomization = json!({"resources": ["all.yaml"]});

    [
        ("all.yaml", stream.join("\n---\n")),
        ("kustomization.yaml", kustomization.to_string()),
    ]
    .map(|(name, text)| (format!("{folder}/{name}"), text))
    .into()
}

/// Returns a `PreSync` hook Job. It never finishes, because the cluster has no nodes.
fn endless_hook(namespace: &str) -> Value {
    let container = json!({"name": "wait", "image": "wait"});
    json!({
        "apiVersion": "batch/v1", "kind": "Job",
        "metadata": {"name": "before", "namespace": namespace, "annotations": {HOOK: "PreSync"}},
        "spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}},
    })
}

/// Returns for each of `commits` whether it contains `our_commit`.
fn find_ancestry(
    repository: &GiteaRepo<'_>,
    our_commit: &str,
    commits: Vec<String>,
) -> BTreeMap<String, ContainsChange> {
    let classify = |id: String| {
        let is_known = repository.git(&["cat-file", "-e", &id]).is_ok();
        let contains_change =
            match repository.git(&["merge-base", "--is-ancestor", our_commit, &id]) {
                Ok(_) => ContainsChange::Yes,
                Err(_) if is_known => ContainsChange::No,
                Err(_) => ContainsChange::Unknown,
            };
        (id, contains_change)
    };
    commits.into_iter().map(classify).collect()
}

/// Waits until the check gives the expected result. Fails at once if it passes although it should
/// not.
fn expect_result(expected: ExpectedCheck<'_>, run_check: impl Fn() -> Result<Check, String>) {
    let (folder, outcome, message) = expected;
    let result = wait_until(STATUS_TIMEOUT, || {
        let check = run_check()?;
        if outcome != Outcome::Passed {
            assert_ne!(check.outcome, Outcome::Passed, "{folder}: {check:?}");
        }

        let is_expected = check.outcome == outcome && check.message.contains(message);
        if is_expected {
            Ok(())
        } else {
            Err(format!("{check:?}"))
        }
    });

    result
        .map_err(|error| format!("{folder}: {outcome:?}, {message}: {error}"))
        .unwrap();
}

/// Runs leeward's `applied` check.
fn check_commit_applied(
    repository: &GiteaRepo<'_>,
    our_commit: &str,
    controller: &ControllerState<'_>,
) -> Check {
    check_applied(
        controller,
        &find_ancestry(repository, our_commit, controller.commits()),
    )
}
