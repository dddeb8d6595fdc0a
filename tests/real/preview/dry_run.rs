//! Tests `preview --server-dry-run`, which shows field ownership and server-side defaults.
//!
//! Each test then really applies the change and compares the result with the preview.

use std::time::Duration;

use serde_json::{Value, json};

use super::environment::PreviewOutput;
use super::repository::{ChangeRepo, controller_objects, deployed_files};
use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;
use crate::testbed::wait::wait_until;

/// How long admission control may take to see a new object.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The namespace and folder of the test of defaults.
const NAMESPACE: &str = "filled";

fn config_map(namespace: &str, value: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "owned", "namespace": namespace},
        "data": {"word": value},
    })
}

/// Returns the objects of all roots in a JSON report.
fn reported_objects(output: &PreviewOutput) -> Vec<Value> {
    let report: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.transcript()));
    report["roots"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|root| root["objects"].as_array().unwrap().clone())
        .collect()
}

pub(crate) fn predicts_that_the_controller_overwrites_another_field_manager(testbed: &Testbed) {
    let env = testbed.preview_env();
    let server_side = ["apply", "--server-side", "-f", "-", "--field-manager"];
    // Each controller with the `kubectl` arguments that apply an object as it does.
    let cases = [
        (
            "flux",
            [&server_side[..], &["kustomize-controller"]].concat(),
        ),
        (
            "argocd-ssa",
            [&server_side[..], &["argocd-controller"]].concat(),
        ),
        (
            "argocd",
            vec!["apply", "-f", "-", "--field-manager", "argocd-controller"],
        ),
    ];

    for (controller, controller_apply) in cases {
        let namespace = format!("owned-{controller}");
        env.kubernetes.create_namespace(&namespace).unwrap();
        env.deploy(&controller_objects(controller, &namespace));

        // The controller applies the object, and then the field manager `hand` takes over its
        // field.
        let [old, edited, new] = ["old", "hand", "new"].map(|value| config_map(&namespace, value));
        env.kubernetes
            .kubectl_with_input(&controller_apply, &old.to_string())
            .unwrap();
        let by_hand = [&server_side[..], &["hand", "--force-conflicts"]].concat();
        env.kubernetes
            .kubectl_with_input(&by_hand, &edited.to_string())
            .unwrap();

        let tree =
            |object: &Value| deployed_files(controller, &namespace, std::slice::from_ref(object));
        let change = ChangeRepo::new(env.folder(&namespace), &tree(&old), &tree(&new));
        let dry_run = env.preview(&change, &["--server-dry-run", "--format", "text"]);
        insta::assert_snapshot!(
            format!("owned_{controller}"),
            mask_date(&dry_run.transcript())
        );

        // Really apply the change, as the controller would.
        let new = new.to_string();
        let result = if controller == "argocd" {
            // Client-side apply ignores field ownership.
            env.kubernetes.kubectl_with_input(&controller_apply, &new)
        } else {
            let conflict = env
                .kubernetes
                .kubectl_with_input(&controller_apply, &new)
                .unwrap_err();
            assert!(conflict.contains(r#"conflict with "hand""#), "{conflict}");
            env.kubernetes.kubectl_with_input(
                &[&controller_apply[..], &["--force-conflicts"]].concat(),
                &new,
            )
        };

        assert!(result.is_ok(), "{result:?}");
        let live = env
            .kubernetes
            .get(&["configmap", "owned", "-n", &namespace])
            .unwrap();
        assert_eq!(live["data"], json!({"word": "new"}));
    }
}

/// Replaces the date of the manual edit by `DAY`.
fn mask_date(text: &str) -> String {
    regex::Regex::new(r"\(hand, [0-9-]*")
        .unwrap()
        .replace_all(text, "(hand, DAY")
        .into_owned()
}

/// Returns object metadata with Flux's ownership labels.
fn flux_metadata(name: &str) -> Value {
    let labels = json!({
        "kustomize.toolkit.fluxcd.io/name": NAMESPACE,
        "kustomize.toolkit.fluxcd.io/namespace": NAMESPACE,
    });
    json!({"name": name, "namespace": NAMESPACE, "labels": labels})
}

/// Returns a Service with `spec` and a `HorizontalPodAutoscaler` with `behavior`. The server adds
/// defaults to both.
fn changed_objects(spec: &Value, behavior: &Value) -> [Value; 2] {
    let mut service = json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": flux_metadata("reached"),
        "spec": spec,
    });
    service["spec"]["selector"] = json!({"app": "any"});
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "any"});
    let scaler = json!({
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": flux_metadata("scaler"),
        "spec": {"scaleTargetRef": target, "maxReplicas": 3, "behavior": behavior},
    });
    [service, scaler]
}

/// Returns the objects that the change adds: a Pod without resources, and a `NetworkPolicy` without
/// `policyTypes`.
fn added_objects() -> [Value; 2] {
    [
        json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": flux_metadata("limited"),
            "spec": {
                "automountServiceAccountToken": false,
                "containers": [{"name": "one", "image": "registry.example/one:1"}],
            },
        }),
        json!({
            "apiVersion": "networking.k8s.io/v1",
            "kind": "NetworkPolicy",
            "metadata": flux_metadata("closed"),
            "spec": {"podSelector": {}},
        }),
    ]
}

pub(crate) fn shows_server_defaults_as_differences_from_the_prediction(testbed: &Testbed) {
    let env = testbed.preview_env();
    env.kubernetes.create_namespace(NAMESPACE).unwrap();
    env.kubernetes.apply(LIMITS).unwrap();

    let port = json!({"port": 3306, "protocol": "TCP", "targetPort": 3306});
    let scale_up = json!({"stabilizationWindowSeconds": 30});
    let scale_down = json!({"stabilizationWindowSeconds": 60});
    let before = changed_objects(&json!({"ports": [port]}), &json!({"scaleUp": scale_up}));
    let mut node_port = json!({"type": "NodePort", "ports": [port]});
    node_port["ports"][0]["nodePort"] = json!(30306);
    let after = [
        changed_objects(&node_port, &json!({"scaleDown": scale_down})),
        added_objects(),
    ]
    .concat();

    env.deploy(&controller_objects("flux", NAMESPACE));
    env.deploy(&before);
    let change = ChangeRepo::new(
        env.folder(NAMESPACE),
        &deployed_files("flux", NAMESPACE, &before),
        &deployed_files("flux", NAMESPACE, &after),
    );

    // Pod admission sees the LimitRange and the ServiceAccount a moment later.
    let settled = wait_until(SETTLE_TIMEOUT, || {
        let output = env.preview(&change, &["--server-dry-run", "--format", "json"]);
        if output.code == FOUND && output.stdout.contains("limit-ranger") {
            Ok(output)
        } else {
            Err(output.transcript())
        }
    });

    let dry_run = settled.unwrap();
    insta::assert_snapshot!(
        "filled_predicted",
        env.preview(&change, &["--format", "text"]).transcript()
    );
    insta::assert_snapshot!(
        "filled_asked",
        env.preview(&change, &["--server-dry-run", "--format", "text"])
            .transcript()
    );

    // Really apply the change. Every field must get the value that the dry run showed.
    env.deploy(&after);
    for object in reported_objects(&dry_run) {
        let kind = object["id"]["kind"].as_str().unwrap();
        let name = object["id"]["name"].as_str().unwrap();
        let has_mismatch_finding = object["findings"]
            .to_string()
            .contains("prediction-differs");
        // Only for the autoscaler does the dry run agree with leeward's own prediction.
        let should_differ = kind != "HorizontalPodAutoscaler";
        assert_eq!(has_mismatch_finding, should_differ, "{object}");

        let live = env.kubernetes.get(&[kind, name, "-n", NAMESPACE]).unwrap();
        for change in object["effective"].as_array().unwrap() {
            let actual = live.pointer(change["pointer"].as_str().unwrap());
            assert!(
                is_shown_as(actual.unwrap_or(&Value::Null), &change["after"]),
                "{kind}: {change}"
            );
        }
    }
}

/// Default container resources, and the service account that pods need.
const LIMITS: &str = "
apiVersion: v1
kind: LimitRange
metadata: {name: limits, namespace: filled}
spec: {limits: [{type: Container, default: {memory: 64Mi}, defaultRequest: {memory: 32Mi}}]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: filled}
";

/// Compares a value with its form in a preview, which hides text that only the API server has.
fn is_shown_as(actual: &Value, shown: &Value) -> bool {
    match (actual, shown) {
        (Value::Object(fields), Value::Object(others)) => {
            fields.len() == others.len()
                && (fields.iter()).all(|(key, field)| is_shown_as(field, &shown[key]))
        }
        (Value::Array(items), Value::Array(others)) => {
            items.len() == others.len()
                && (items.iter().zip(others)).all(|(item, other)| is_shown_as(item, other))
        }
        _ => actual == shown || (actual.is_string() && shown == "***"),
    }
}
