//! The admission policy of `leeward-advance`. The tests in `advance` take whole incidents under it.

use std::time::Duration;

use leeward_core::model::observed::STORAGE_FAILED_ANNOTATION;
use serde_json::{Value, json};

use super::environment::AccountEnv;
use crate::testbed::pxc_objects;
use crate::testbed::wait::wait_until;

const CREATE: &str = "create -f ~/backup.json --dry-run=server";

pub(super) fn only_test_backups_pass(env: &AccountEnv) {
    let accepted = take_test_backup(env);
    let test_backup = |name: &str| {
        let mut backup = accepted.clone();
        backup["metadata"]["name"] = name.into();
        backup
    };

    let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "1"});
    for (parent, field, value) in [
        (
            "/spec",
            "containerOptions",
            json!({"env": [{"name": "A", "value": "b"}]}),
        ),
        ("", "priorityClassName", json!("high")),
        (
            "/metadata",
            "finalizers",
            json!(["percona.com/delete-backup"]),
        ),
        ("/metadata", "ownerReferences", json!([owner])),
        (
            "/metadata/labels",
            "percona.com/backup-ancestor",
            json!("daily"),
        ),
        (
            "/metadata/annotations",
            "argocd.argoproj.io/tracking-id",
            json!("shop"),
        ),
        (
            "/metadata/annotations",
            "argocd.argoproj.io/sync-options",
            json!("Prune=true"),
        ),
    ] {
        let mut backup = test_backup("leeward-old-1");
        backup.pointer_mut(parent).unwrap()[field] = value;
        env.repo.write("../backup.json", &backup.to_string());
        env.expect(
            "advance",
            CREATE,
            &format!("a test backup must not set {field}"),
        );
    }
    env.expect("admin", CREATE, " created");

    for (name, expected) in [
        ("cron-db-1", "must start with"),
        ("leeward-old-1", " created"),
    ] {
        env.repo
            .write("../backup.json", &test_backup(name).to_string());
        env.expect("advance", CREATE, expected);
    }
    only_own_annotations_change(env);
}

/// `advance` also annotates scheduled Backups, which have what it may not set.
fn only_own_annotations_change(env: &AccountEnv) {
    let scheduled = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "daily", "namespace": "shop", "finalizers": ["percona.com/delete-backup"]},
        "spec": {"pxcCluster": "db", "storageName": "old", "containerOptions": {"args": {"xbcloud": ["--verbose"]}}},
        "status": {"state": "Succeeded"},
    });
    pxc_objects::create_backup(&env.eu, &scheduled);

    let patch = |body: Value| format!("patch pxc-backup daily -n shop --type merge -p '{body}'");
    for time in ["2026-11-22T10:00:00Z", "2026-11-22T11:00:00Z"] {
        let body = json!({"metadata": {"annotations": {STORAGE_FAILED_ANNOTATION: time}}});
        env.expect("advance", &patch(body), "/daily patched");
    }
    for body in [
        json!({"spec": {"storageName": "new"}}),
        json!({"spec": {"containerOptions": null}}),
        json!({"schedulerName": "other"}),
        json!({"metadata": {"finalizers": null}}),
        json!({"metadata": {"labels": {"percona.com/backup-ancestor": "hourly"}}}),
        json!({"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "gone", "uid": "1"}]}}),
        json!({"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": "shop"}}}),
    ] {
        env.expect("advance", &patch(body), "may change only the annotations");
    }
}

/// Lets leeward verify a failover with the account's token. Returns the manifest of its Backup.
fn take_test_backup(env: &AccountEnv) -> Value {
    env.shell(
        r#"set -e
        git switch -qc incident
        kubectl create secret generic keys -n shop --from-literal AWS_ACCESS_KEY_ID=a --from-literal AWS_SECRET_ACCESS_KEY=b
        leeward propose --base incident --cluster eu:db --storage old --to new --incident outage
        git merge -q --ff-only leeward/outage/protect
        kubectl apply --server-side --kustomize eu
        kubectl patch pxc db -n shop --subresource status --type merge -p '{"status": {"state": "ready", "observedGeneration": 2}}'"#,
    )
    .success();

    // No operator runs, so the Backup never ends.
    let mut backup = wait_until(Duration::from_mins(1), || {
        let run = env.shell(
            "leeward verify --base incident --test-backup --wait-timeout 2 --kubeconfig ~/advance",
        );
        env.eu
            .get(&["pxc-backup", "leeward-outage-1", "-n", "shop"])
            .map_err(|_| format!("{run:?}"))
    })
    .unwrap();
    env.shell("git switch -q main && kubectl delete secret keys -n shop && kubectl apply --server-side --kustomize eu").success();

    let metadata = backup["metadata"].as_object_mut().unwrap();
    metadata.retain(|field, _| ["namespace", "labels", "annotations"].contains(&field.as_str()));
    backup
}
