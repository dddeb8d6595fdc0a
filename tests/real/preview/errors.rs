//! Provokes errors from a real API server. Each affected object must report its own error instead
//! of "no difference", and the other objects must still be shown.

use serde_json::{Value, json};

use super::environment::{PreviewEnv, PreviewOutput, assert_eventually};
use super::repository::{ChangeRepo, kustomization_files};
use crate::support::exit_code::EXTERNAL;
use crate::testbed::Testbed;
use crate::testbed::sandbox::free_port;

const NAMESPACE: &str = "trouble";
const TERMINATING_NAMESPACE: &str = "ending";

fn config_map(namespace: &str, name: &str, value: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": name, "namespace": namespace},
        "data": {"word": value},
    })
}

fn flux_kustomization() -> Value {
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "trouble", "namespace": "flux-system"},
        "spec": {
            "path": "./trouble",
            "prune": true,
            "interval": "1h",
            "sourceRef": {"kind": "GitRepository", "name": "y"},
        },
    })
}

fn git_repository() -> Value {
    json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1", "kind": "GitRepository",
        "metadata": {"name": "y", "namespace": "flux-system"},
        "spec": {"url": "https://git.example/y.git", "interval": "1h", "ref": {"branch": "main"}},
    })
}

/// Returns a repository that changes `objects("old")` to `objects("new")`.
fn change_repo(env: &PreviewEnv, name: &str, objects: impl Fn(&str) -> Vec<Value>) -> ChangeRepo {
    let tree = |value: &str| {
        let mut tree = kustomization_files(NAMESPACE, &objects(value));
        tree.insert(
            "owners/flux.json".to_owned(),
            flux_kustomization().to_string(),
        );
        tree
    };
    ChangeRepo::new(env.folder(name), &tree("old"), &tree("new"))
}

/// Runs `preview --controller flux` as the administrator.
fn preview(env: &PreviewEnv, change: &ChangeRepo, args: &[&str]) -> PreviewOutput {
    env.preview(change, &[&["--controller", "flux"], args].concat())
}

pub(crate) fn reports_an_inaccessible_server_for_each_object(testbed: &Testbed) {
    let env = testbed.preview_env();
    let change = change_repo(env, "unasked", |value| {
        vec![
            config_map(NAMESPACE, "a", value),
            config_map(NAMESPACE, "b", value),
        ]
    });

    let port = free_port();
    let other_ca = rcgen::generate_simple_self_signed(vec!["127.0.0.1".to_owned()]).unwrap();
    let authority = env.folder("unasked-pki").join("other.crt");
    std::fs::write(&authority, other_ca.cert.pem()).unwrap();

    // Each case breaks one field of the kubeconfig: snapshot name, JSON pointer, new value.
    let cases = [
        (
            "garbage_token",
            "/users/0/user",
            json!({"token": "garbage"}),
        ),
        (
            "nobody_listens",
            "/clusters/0/cluster/server",
            json!(format!("https://127.0.0.1:{port}")),
        ),
        (
            "unknown_name",
            "/clusters/0/cluster/server",
            json!("https://api.invalid:6443"),
        ),
        (
            "wrong_authority",
            "/clusters/0/cluster/certificate-authority",
            json!(authority),
        ),
    ];

    for (name, pointer, value) in cases {
        let kubeconfig = env.kubeconfig(name, &[(pointer, value)]);
        let output = env.preview_as(&kubeconfig, &change, &["--controller", "flux"]);
        insta::assert_snapshot!(
            name,
            output.transcript().replace(&format!(":{port}"), ":PORT")
        );
        assert_eq!(output.code, EXTERNAL);
    }
}

pub(crate) fn reports_errors_per_object_and_shows_the_rest(testbed: &Testbed) {
    let env = testbed.preview_env();
    for name in [NAMESPACE, TERMINATING_NAMESPACE, "flux-system"] {
        env.kubernetes.create_namespace(name).unwrap();
    }

    env.deploy(&[flux_kustomization(), git_repository()]);
    env.deploy(&[
        config_map(NAMESPACE, "fine", "old"),
        config_map(NAMESPACE, "refused", "old"),
        config_map_with_finalizer("old"),
    ]);
    env.kubernetes.apply(ADMISSION_RULES).unwrap();
    env.kubernetes
        .kubectl(&["delete", "namespace", TERMINATING_NAMESPACE, "--wait=false"])
        .unwrap();

    // The namespace controller would do this a few seconds later, in the middle of the test.
    env.kubernetes
        .kubectl(&[
            "delete",
            "configmap",
            "held",
            "-n",
            TERMINATING_NAMESPACE,
            "--wait=false",
        ])
        .unwrap();

    let unknown_kind = |value: &str| {
        let metadata = json!({"name": "unserved", "namespace": NAMESPACE});
        json!({
            "apiVersion": "nobody.example/v1",
            "kind": "Widget",
            "metadata": metadata,
            "spec": {"word": value},
        })
    };
    let change = change_repo(env, "each-its-own", |value| {
        let in_namespace = |name: &str| config_map(NAMESPACE, name, value);
        let config_maps = vec![
            in_namespace("fine"),
            // The admission policy rejects this one.
            in_namespace("refused"),
            // This namespace does not exist.
            config_map("nowhere", "lost", value),
            config_map(TERMINATING_NAMESPACE, "late", value),
        ];

        [
            config_maps,
            vec![unknown_kind(value), config_map_with_finalizer(value)],
        ]
        .concat()
    });

    let is_policy_active = || {
        preview(env, &change, &["--server-dry-run", "--format", "json"])
            .stdout
            .contains("not this one")
    };

    assert_eventually(&true, is_policy_active);

    insta::assert_snapshot!(
        "each_its_own",
        mask_deletion_time(&preview(env, &change, &[]))
    );
    let output = preview(env, &change, &["--server-dry-run"]);
    insta::assert_snapshot!("each_its_own_dry_run", mask_deletion_time(&output));
    assert_eq!(output.code, EXTERNAL);
}

fn mask_deletion_time(output: &PreviewOutput) -> String {
    let time = regex::Regex::new(r"since \S+Z").unwrap();
    time.replace_all(&output.transcript(), "since TIME")
        .into_owned()
}

/// Returns an object whose finalizer keeps its namespace in phase `Terminating`.
fn config_map_with_finalizer(value: &str) -> Value {
    let mut object = config_map(TERMINATING_NAMESPACE, "held", value);
    object["metadata"]["finalizers"] = json!(["testbed.example/held"]);
    object
}

/// An admission policy that rejects the `ConfigMap` named `refused`, and an unreachable webhook for
/// updates in the terminating namespace.
const ADMISSION_RULES: &str = r#"
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: refuses-one}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: trouble}}
    resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [configmaps], resourceNames: [refused]}
  validations:
    - {expression: "false", message: not this one}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: refuses-one}
spec: {policyName: refuses-one, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: down.trouble.example}
webhooks:
  - name: down.trouble.example
    clientConfig: {url: "https://127.0.0.1:1/"}
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Fail
    timeoutSeconds: 2
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ending}}
    rules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [UPDATE], resources: [configmaps]}
"#;
