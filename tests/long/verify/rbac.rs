//! `overlays/rbac/verify.yaml` grants exactly the permissions that `verify` uses.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::support::kube_api::responses::api_group;
use crate::support::merged_incident::{TEST_BACKUP_PATH, flux_kustomization};
use crate::support::verify::helpers::fixture_with_backup_lock;

const RBAC_MANIFEST: &str = include_str!("../../../overlays/rbac/verify.yaml");

/// An RBAC verb and a resource in the form `RESOURCE.GROUP`.
type Permission = (String, String);

fn granted_permissions() -> BTreeSet<Permission> {
    let mut granted = BTreeSet::new();
    for document in RBAC_MANIFEST.split("\n---\n") {
        let value: Value = serde_yaml::from_str(document).unwrap();
        for rule in value["rules"].as_array().into_iter().flatten() {
            let strings = |name: &str| -> Vec<String> {
                rule[name]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|text| text.as_str().unwrap().to_owned())
                    .collect()
            };

            for group in strings("apiGroups") {
                for resource in strings("resources") {
                    granted.extend(
                        strings("verbs")
                            .into_iter()
                            .map(|verb| (verb, format!("{resource}.{group}"))),
                    );
                }
            }
        }
    }

    granted
}

/// Returns the permission that a request needs. Discovery and other requests outside a namespace
/// give `None`.
fn required_permission(request_line: &str) -> Option<Permission> {
    let (method, path) = request_line.split_once(' ').unwrap();
    let (_, namespaced_path) = path.split_once("/namespaces/")?;
    let (_namespace, resource_path) = namespaced_path.split_once('/')?;
    let group = api_group(path);

    let segments: Vec<&str> = resource_path.split('/').collect();
    let is_collection = segments.len() == 1;
    let verb = match method {
        "POST" => "create",
        "PATCH" => "patch",
        "WATCH" => "watch",
        _ if is_collection => "list",
        _ => "get",
    };

    let resource = match segments.as_slice() {
        [resource, _name, subresource] => format!("{resource}/{subresource}"),
        _ => segments[0].to_owned(),
    };
    Some((verb.to_owned(), format!("{resource}.{group}")))
}

/// Runs `verify` through a scenario that needs every kind of request, and returns the permissions
/// that it used.
fn used_permissions() -> BTreeSet<Permission> {
    let fixture = fixture_with_backup_lock();
    let merge = fixture.repo.rev_parse("main");
    // While Flux is one commit behind, `--reconcile` patches its objects.
    fixture
        .api
        .put(flux_kustomization(&fixture.repo.rev_parse("main~1")));
    fixture.verify(&["--wait-timeout", "0", "--reconcile"]);
    fixture.api.put(flux_kustomization(&merge));

    // Add the objects that the remaining checks read.
    fixture.api.put(json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "minio-b-credentials", "namespace": "pxc-a"},
        "data": {"AWS_ACCESS_KEY_ID": "eA==", "AWS_SECRET_ACCESS_KEY": "eA=="},
    }));

    fixture.api.put(json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "xb-1",
            "namespace": "pxc-a",
            "labels": {"percona.com/backup-name": "leeward-minio-a-1122-1"},
        },
        "status": {
            "phase": "Failed",
            "containerStatuses": [{
                "name": "xtrabackup",
                "restartCount": 0,
                "state": {"terminated": {"exitCode": 1}},
            }],
        },
    }));

    fixture.api.set_pod_log("xb-1", "nothing that is known\n");
    fixture.api.put(json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "spec": {"backoffLimit": 10},
        "metadata": {
            "name": "xb-leeward-minio-a-1122-1",
            "namespace": "pxc-a",
            "resourceVersion": "3",
        },
    }));

    fixture.api.put(json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "cluster1-pitr", "namespace": "pxc-a", "resourceVersion": "3"},
    }));

    // Over several polls, the collector disappears, the backup runs with a failed pod, and then the
    // backup fails.
    let mut list_count = 0;
    fixture.api.before_request(move |line, objects| {
        if line.starts_with("GET ") && line.ends_with("/perconaxtradbclusterbackups") {
            list_count += 1;
        }
        if list_count == 2 {
            objects.remove("/apis/apps/v1/namespaces/pxc-a/deployments/cluster1-pitr");
        }
        if let Some(backup) = objects.get_mut(TEST_BACKUP_PATH) {
            backup["status"]["state"] = if list_count < 5 { "Running" } else { "Failed" }.into();
        }
    });

    let run = fixture.verify(&["--test-backup", "--secrets", "values"]);
    assert_eq!(run.code, FOUND, "{run:?}");

    fixture
        .api
        .request_lines()
        .iter()
        .filter_map(|line| required_permission(line))
        .collect()
}

#[test]
fn the_rbac_manifest_matches_the_requests() {
    let used = used_permissions();
    let mut granted = granted_permissions();

    // The scenario uses neither Argo CD nor Helm. A Backup is read by name only if two runs create
    // it at the same time.
    granted.retain(|(verb, resource)| {
        let is_race = verb == "get" && resource.starts_with("perconaxtradbclusterbackups");
        !resource.ends_with(".argoproj.io") && !resource.starts_with("helmreleases.") && !is_race
    });

    // The first watch event ends the wait, so the other watches may or may not have been requested.
    let without_watches = |permissions: &BTreeSet<Permission>| -> Vec<Permission> {
        permissions
            .iter()
            .filter(|(verb, _)| verb != "watch")
            .cloned()
            .collect()
    };
    assert_eq!(without_watches(&used), without_watches(&granted));
    assert!(used.is_subset(&granted), "{:?}", used.difference(&granted));
}
