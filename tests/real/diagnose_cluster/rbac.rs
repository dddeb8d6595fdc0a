//! Checks that `overlays/rbac/diagnose.yaml` grants enough permissions, and that `diagnose` names
//! each missing one.

use std::time::Duration;

use leeward_core::model::yaml;
use serde_json::{Value, json};

use super::fixture::{DiagnoseOutput, read_log_fixture};
use crate::support::exit_code::EXTERNAL;
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::wait::wait_until;

/// The shipped RBAC manifests, which use the namespace `pxc`.
const SHIPPED_RBAC: &str = include_str!("../../../overlays/rbac/diagnose.yaml");
/// The service account in those manifests.
const ACCOUNT: &str = "leeward-diagnose";
/// How long an RBAC change may take to become effective.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Each permission as verb and resource, and the report's name for the data that needs it.
const PERMISSIONS: [(&str, &str, &str); 8] = [
    (
        "get",
        "perconaxtradbclusters.pxc.percona.com",
        "the cluster itself",
    ),
    (
        "list",
        "perconaxtradbclusterbackups.pxc.percona.com",
        "Backups",
    ),
    ("list", "jobs.batch", "Jobs of backups"),
    ("list", "pods", "pods of backups"),
    ("get", "pods/log", "the log of pod"),
    ("list", "events", "events"),
    ("list", "persistentvolumeclaims", "claims of volumes"),
    ("get", "leases.coordination.k8s.io", "the lock of backups"),
];

pub(crate) fn shipped_role_suffices_and_each_missing_permission_is_named(testbed: &Testbed) {
    let claim =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}});
    let nas = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    let backup_patch = json!({
        "backoffLimit": 0,
        "allowParallel": false,
        "storages": {"nas": nas},
        "pitr": {"enabled": false},
    });
    let pxc = PxcCluster::create_ready(testbed, &backup_patch);
    let kubernetes = &pxc.operator.kubernetes;
    kubernetes.create_namespace("ci").unwrap();

    // `diagnose` finds the operator's Pod by its labels. The operator runs outside the cluster
    // here, and its placeholder Pod has none yet.
    let labels = [
        "app.kubernetes.io/component=operator",
        "app.kubernetes.io/name=percona-xtradb-cluster-operator",
    ];
    let args = [
        "label",
        "--overwrite",
        "pod",
        "operator",
        "-n",
        "pxc-operator",
    ];

    kubernetes.kubectl(&[&args[..], &labels].concat()).unwrap();

    pxc.create_backup("one", "minio");
    pxc.fail_backup("one", &read_log_fixture("AccessKeyUnknown", "aws-1.17"));
    pxc.operator
        .wait_for_backup(&pxc.namespace, "one", "Failed")
        .unwrap();

    let manifests = SHIPPED_RBAC.replace(
        "namespace: pxc\n",
        &format!("namespace: {}\n", pxc.namespace),
    );
    kubernetes.apply(&manifests).unwrap();
    let account = pxc.service_account_kubeconfig("ci", ACCOUNT);
    let complete_report = wait_until(SETTLE_TIMEOUT, || {
        let output = pxc.diagnose_as(&account, &[]);
        let forbidden = forbidden_items(&output);
        if forbidden.is_empty() {
            Ok(output)
        } else {
            Err(format!("{forbidden:?}"))
        }
    });

    assert_eq!(complete_report.unwrap().json("/cause"), "AccessKeyUnknown");

    // Remove one permission at a time.
    for (verb, resource, description) in PERMISSIONS {
        kubernetes
            .apply(&without_rule(&manifests, verb, resource))
            .unwrap();
        if resource == "pods" {
            // This binding allows listing pods in all namespaces.
            kubernetes
                .kubectl(&["delete", "clusterrolebinding", "leeward-diagnose-operator"])
                .unwrap();
        }

        let hint = format!(
            "grant verb `{verb}` on `{resource}` in namespace `{}`",
            pxc.namespace
        );
        let reported = wait_until(SETTLE_TIMEOUT, || {
            let output = pxc.diagnose_as(&account, &[]);
            let forbidden = forbidden_items(&output);
            let is_expected = |(actual_description, actual_hint): &(String, String)| {
                actual_description.starts_with(description) && *actual_hint == hint
            };
            if forbidden.iter().any(is_expected) {
                Ok(output)
            } else {
                Err(format!("{resource}: {output:?}"))
            }
        });

        let output = reported.unwrap();
        // Without the pods or their logs, `diagnose` must not guess a cause.
        let expected = if resource.starts_with("pods") {
            ("CannotTell", EXTERNAL)
        } else {
            ("AccessKeyUnknown", 0)
        };

        assert_eq!(
            (output.json("/cause").as_str().unwrap(), output.code),
            expected,
            "{resource}: {output:?}"
        );
    }

    kubernetes.apply(&manifests).unwrap();
}

/// Returns the description and the hint of each item that `diagnose` was forbidden to read.
fn forbidden_items(output: &DiagnoseOutput) -> Vec<(String, String)> {
    let unseen = output.json("/site/unseen");
    let matching = unseen
        .as_array()
        .into_iter()
        .flatten()
        .filter(|item| item["reason"] == "forbidden");
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    matching
        .map(|item| (text(&item["what"]), text(&item["hint"])))
        .collect()
}

/// Returns the manifests without one rule of the namespaced Role.
fn without_rule(manifests: &str, verb: &str, resource: &str) -> String {
    let (plural, group) = resource.split_once('.').unwrap_or((resource, ""));
    let mut documents = yaml::parse_documents(manifests).unwrap();
    for document in documents
        .iter_mut()
        .filter(|document| document["metadata"]["name"] == "leeward-diagnose")
    {
        let Some(rules) = document.get_mut("rules").and_then(Value::as_array_mut) else {
            continue;
        };
        let before = rules.len();
        rules.retain(|rule| {
            *rule != json!({"apiGroups": [group], "resources": [plural], "verbs": [verb]})
        });
        assert_eq!(rules.len(), before - 1, "{verb} {resource}");
    }

    if resource == "pods" {
        // The ClusterRoleBinding would grant the permission again.
        documents.retain(|document| document["kind"] != "ClusterRoleBinding");
    }
    documents.iter().fold(String::new(), |stream, document| {
        format!("{stream}{document}\n---\n")
    })
}
