//! Checks that `overlays/rbac` grants enough permissions for `preview`, and that `preview` names
//! each missing one.

use std::path::Path;
use std::time::Duration;

use leeward_core::model::yaml;
use serde_json::{Value, json};

use super::environment::{PreviewEnv, PreviewOutput, assert_eventually};
use super::repository::{ChangeRepo, kustomization_files};
use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, pxc_objects};

const READ_ONLY_RBAC: &str = include_str!("../../../overlays/rbac/read-only.yaml");
const DRY_RUN_RBAC: &str = include_str!("../../../overlays/rbac/dry-run.yaml");

/// The service account in those manifests.
const ACCOUNT: &str = "system:serviceaccount:ci:leeward-preview";
/// The changed kinds in the order of the report, each with its resource name.
const KINDS: [(&str, &str); 5] = [
    ("SealedSecret", "sealedsecrets.bitnami.com"),
    ("ExternalSecret", "externalsecrets.external-secrets.io"),
    ("PersistentVolumeClaim", "persistentvolumeclaims"),
    (
        "PerconaXtraDBCluster",
        "perconaxtradbclusters.pxc.percona.com",
    ),
    (
        "PerconaXtraDBClusterBackup",
        "perconaxtradbclusterbackups.pxc.percona.com",
    ),
];
/// The objects that deploy the two folders: each one's resource name, and its name in the report.
const OWNERS: [(&str, &str); 2] = [
    (
        "kustomizations.kustomize.toolkit.fluxcd.io",
        "Kustomization flux-system/flux",
    ),
    ("applications.argoproj.io", "Application argocd/argo"),
];

/// Returns an object with an annotation that contains `value`, and with one field besides its
/// metadata.
fn object(
    version: &str,
    kind: &str,
    name: &str,
    value: &str,
    (field, content): (&str, Value),
) -> Value {
    let metadata = json!({"name": name, "namespace": "pxc", "annotations": {"note": value}});
    json!({"apiVersion": version, "kind": kind, "metadata": metadata, field: content})
}

/// Returns the objects that Flux deploys, as written in Git. Each contains `value`.
fn flux_objects(value: &str) -> [Value; 4] {
    let mut cluster = pxc_objects::sample_cluster("pxc");
    cluster["spec"]["backup"]["storages"]["minio"] =
        pxc_objects::storage(&format!("http://minio-{value}"));
    let backup = json!({"pxcCluster": "db", "storageName": value});
    let claim =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let credentials = json!({"AWS_ACCESS_KEY_ID": "canary"});

    [
        cluster,
        object(
            "pxc.percona.com/v1",
            "PerconaXtraDBClusterBackup",
            "now",
            value,
            ("spec", backup),
        ),
        object(
            "v1",
            "PersistentVolumeClaim",
            "buffer",
            value,
            ("spec", claim),
        ),
        object("v1", "Secret", "minio", value, ("stringData", credentials)),
    ]
}

/// Like [`flux_objects`], for Argo CD.
fn argo_objects(value: &str) -> [Value; 2] {
    [
        object(
            "external-secrets.io/v1",
            "ExternalSecret",
            "keys",
            value,
            ("spec", json!({"refreshInterval": value})),
        ),
        object(
            "bitnami.com/v1alpha1",
            "SealedSecret",
            "sealed",
            value,
            ("spec", json!({"template": {"type": value}})),
        ),
    ]
}

/// Returns the objects before the change, with the ownership label or annotation that their
/// controller adds.
fn live_objects() -> Vec<Value> {
    let mut objects = Vec::new();
    for mut object in flux_objects("old") {
        object["metadata"]["labels"] = json!({
            "kustomize.toolkit.fluxcd.io/name": "flux",
            "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
        });
        objects.push(object);
    }

    for mut object in argo_objects("old") {
        let kind = object["kind"].as_str().unwrap();
        let name = object["metadata"]["name"].as_str().unwrap();
        let (group, _) = object["apiVersion"]
            .as_str()
            .unwrap()
            .split_once('/')
            .unwrap();
        object["metadata"]["annotations"]["argocd.argoproj.io/tracking-id"] =
            format!("argo:{group}/{kind}:pxc/{name}").into();
        objects.push(object);
    }

    objects
}

/// Returns the `Kustomization`, the `Application`, and the `GitRepository` and `AppProject` that
/// they refer to.
fn controller_objects() -> [Value; 4] {
    [
        json!({
            "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
            "kind": "Kustomization",
            "metadata": {"name": "flux", "namespace": "flux-system"},
            "spec": {
                "path": "./flux",
                "prune": true,
                "interval": "1h",
                "sourceRef": {"kind": "GitRepository", "name": "x"},
            },
        }),
        json!({
            "apiVersion": "argoproj.io/v1alpha1",
            "kind": "Application",
            "metadata": {"name": "argo", "namespace": "argocd"},
            "spec": {
                "project": "default",
                "destination": {"namespace": "pxc", "server": "https://kubernetes.default.svc"},
                "source": {
                    "repoURL": "https://git.example/x.git",
                    "path": "argo",
                    "targetRevision": "main",
                },
                "syncPolicy": {
                    "automated": {"prune": true},
                    "syncOptions": ["ServerSideApply=true"],
                },
            },
        }),
        json!({
            "apiVersion": "source.toolkit.fluxcd.io/v1",
            "kind": "GitRepository",
            "metadata": {"name": "x", "namespace": "flux-system"},
            "spec": {
                "url": "https://git.example/x.git",
                "interval": "1h",
                "ref": {"branch": "main"},
            },
        }),
        json!({
            "apiVersion": "argoproj.io/v1alpha1",
            "kind": "AppProject",
            "metadata": {"name": "default", "namespace": "argocd"},
            "spec": {
                "syncWindows": [
                    {
                        "kind": "deny",
                        "schedule": "0 8 * * 1-5",
                        "duration": "10h",
                        "namespaces": ["pxc"],
                    },
                ],
            },
        }),
    ]
}

/// Returns a repository that changes all six objects.
fn change_repo(env: &PreviewEnv, name: &str) -> ChangeRepo {
    let [kustomization, application, _, _] = controller_objects();
    let tree = |value: &str| {
        let mut tree = kustomization_files("flux", &flux_objects(value));
        tree.extend(kustomization_files("argo", &argo_objects(value)));
        tree.insert("owners/flux.json".to_owned(), kustomization.to_string());
        tree.insert("owners/argo.json".to_owned(), application.to_string());
        tree
    };
    ChangeRepo::new(env.folder(name), &tree("old"), &tree("new"))
}

/// The error that the report gives for one object.
#[derive(Debug, Clone, PartialEq)]
struct ReportedError {
    kind: String,
    reason: String,
    message: String,
    hint: String,
}

fn reported_errors(output: &PreviewOutput) -> Vec<ReportedError> {
    let report: Value = serde_json::from_str(&output.stdout).expect("the answer is JSON");
    let roots = report["roots"].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    roots
        .flat_map(|root| root["objects"].as_array().into_iter().flatten())
        .filter(|object| object["trouble"].is_object())
        .map(|object| {
            let error = &object["trouble"];
            ReportedError {
                kind: text(&object["id"]["kind"]),
                reason: text(&error["reason"]),
                message: text(&error["fact"]),
                hint: text(&error["hint"]),
            }
        })
        .collect()
}

/// Returns the RBAC manifests in `text` without the permission for one verb on one resource,
/// given as `PLURAL` or `PLURAL.GROUP`.
fn without_permission(text: &str, verb: &str, qualified_resource: &str) -> String {
    let resource = qualified_resource.split('.').next().unwrap();
    let mut documents = yaml::parse_documents(text).unwrap();
    for rules in documents
        .iter_mut()
        .filter_map(|document| document.get_mut("rules")?.as_array_mut())
    {
        let mut kept = Vec::new();
        for mut rule in std::mem::take(rules) {
            let list_contains = |rule: &Value, list: &str, value: &str| {
                rule[list].as_array().unwrap().contains(&json!(value))
            };
            if list_contains(&rule, "resources", resource) && list_contains(&rule, "verbs", verb) {
                // Split the rule: this resource loses the verb, and the others keep all verbs.
                let mut reduced = rule.clone();
                reduced["resources"] = json!([resource]);
                reduced["verbs"]
                    .as_array_mut()
                    .unwrap()
                    .retain(|entry| entry != verb);
                rule["resources"]
                    .as_array_mut()
                    .unwrap()
                    .retain(|entry| entry != resource);

                kept.push(reduced);
            }

            kept.push(rule);
        }

        kept.retain(|rule| {
            ["resources", "verbs"]
                .iter()
                .all(|list| !rule[list].as_array().unwrap().is_empty())
        });
        if kept.is_empty() {
            // Server-side apply would keep the old rules for an empty list, so grant something
            // irrelevant.
            kept.push(json!({"apiGroups": [""], "resources": ["bindings"], "verbs": ["get"]}));
        }

        *rules = kept;
    }

    documents.iter().fold(String::new(), |stream, document| {
        format!("{stream}{document}\n---\n")
    })
}

/// Returns the expected error for a missing permission.
fn forbidden(kind: &str, verb: &str, resource: &str, namespace: &str) -> ReportedError {
    let request = format!("`{verb}` `{resource}` in namespace `{namespace}`");
    let hint = format!("grant verb `{verb}` on `{resource}` in namespace `{namespace}`");
    let message = format!("service account `{ACCOUNT}` may not {request}");
    ReportedError {
        kind: kind.to_owned(),
        reason: "forbidden".to_owned(),
        message,
        hint,
    }
}

pub(crate) fn shipped_roles_suffice_and_each_missing_permission_is_named(testbed: &Testbed) {
    let env = testbed.preview_env();
    pxc_objects::install_crds(&env.kubernetes);

    for name in ["ci", "pxc", "flux-system", "argocd"] {
        env.kubernetes.create_namespace(name).unwrap();
    }
    env.kubernetes.apply(READ_ONLY_RBAC).unwrap();
    env.deploy(&live_objects());
    env.deploy(&controller_objects());
    let account = env.service_account_kubeconfig("ci", "leeward-preview");
    let change = change_repo(env, "shipped-rights");

    insta::assert_snapshot!(
        "read_only",
        env.preview_as(&account, &change, &[]).transcript()
    );
    check_read_permissions(env, &account, &change);
    check_secret_permission(env, &account, &change);
    check_dry_run_permissions(env, &account, &change);
}

/// Removes one read permission at a time.
fn check_read_permissions(env: &PreviewEnv, account: &Path, change: &ChangeRepo) {
    for (kind, resource) in KINDS {
        env.kubernetes
            .apply(&without_permission(READ_ONLY_RBAC, "get", resource))
            .unwrap();
        let run_preview = || {
            let output = env.preview_as(account, change, &["--format", "json"]);
            assert!(!output.stdout.contains("no difference"), "{output:?}");
            // The shipped roles never allow reading Secrets.
            let errors = reported_errors(&output)
                .into_iter()
                .filter(|error| error.kind != "Secret")
                .collect::<Vec<_>>();
            (output.code, errors)
        };

        assert_eventually(
            &(EXTERNAL, vec![forbidden(kind, "get", resource, "pxc")]),
            run_preview,
        );
    }

    for (resource, owner) in OWNERS {
        env.kubernetes
            .apply(&without_permission(READ_ONLY_RBAC, "get", resource))
            .unwrap();
        let expected = format!("`{owner}` was not read (");
        let result = wait_until(Duration::from_secs(10), || {
            let output = env.preview_as(account, change, &["--format", "json"]);
            if output.code == EXTERNAL && output.stdout.contains(&expected) {
                Ok(())
            } else {
                Err(output.transcript())
            }
        });

        assert!(result.is_ok(), "{}", result.unwrap_err());
        let text = env.preview_as(account, change, &[]);
        insta::assert_snapshot!(format!("without_{resource}"), text.transcript());
    }

    // Without these, the report says that the branch or the sync windows are unknown.
    for (resource, message) in [
        (
            "gitrepositories",
            "`GitRepository flux-system/x` was not read (",
        ),
        ("appprojects", "`AppProject argocd/default` was not read ("),
    ] {
        env.kubernetes
            .apply(&without_permission(READ_ONLY_RBAC, "get", resource))
            .unwrap();
        assert_eventually(&(EXTERNAL, true), || {
            let output = env.preview_as(account, change, &["--format", "json"]);
            (output.code, output.stdout.contains(message))
        });
    }

    // The namespace exists, so the preview is complete without the permission to read namespaces.
    env.kubernetes
        .apply(&without_permission(READ_ONLY_RBAC, "get", "namespaces"))
        .unwrap();
    assert_eventually(&FOUND, || env.preview_as(account, change, &[]).code);

    env.kubernetes.apply(READ_ONLY_RBAC).unwrap();
}

/// Checks `--secrets`, which the shipped roles do not permit.
fn check_secret_permission(env: &PreviewEnv, account: &Path, change: &ChangeRepo) {
    for mode in ["metadata", "keyed-digest"] {
        let expected = (EXTERNAL, vec![forbidden("Secret", "get", "secrets", "pxc")]);
        assert_eventually(&expected, || {
            let output = env.preview_as(account, change, &["--format", "json", "--secrets", mode]);
            (output.code, reported_errors(&output))
        });
    }
}

/// Checks dry runs without their role, with it, and with one permission removed. The role must not
/// allow real writes.
fn check_dry_run_permissions(env: &PreviewEnv, account: &Path, change: &ChangeRepo) {
    let run_preview = || {
        let output = env.preview_as(account, change, &["--format", "json", "--server-dry-run"]);
        assert!(!output.stdout.contains("no difference"), "{output:?}");

        (
            output.code,
            reported_errors(&output)
                .into_iter()
                .filter(|error| error.kind != "Secret")
                .collect::<Vec<_>>(),
        )
    };

    assert_eventually(
        &(
            EXTERNAL,
            KINDS
                .map(|(kind, resource)| forbidden(kind, "patch", resource, "pxc"))
                .to_vec(),
        ),
        run_preview,
    );

    env.kubernetes.apply(DRY_RUN_RBAC).unwrap();
    assert_eventually(&(FOUND, Vec::new()), run_preview);
    insta::assert_snapshot!(
        "dry_run",
        env.preview_as(account, change, &["--server-dry-run"])
            .transcript()
    );

    for (kind, resource) in KINDS {
        env.kubernetes
            .apply(&without_permission(DRY_RUN_RBAC, "patch", resource))
            .unwrap();

        assert_eventually(
            &(EXTERNAL, vec![forbidden(kind, "patch", resource, "pxc")]),
            run_preview,
        );
    }

    env.kubernetes.apply(DRY_RUN_RBAC).unwrap();
    assert_eventually(&(FOUND, Vec::new()), run_preview);

    assert_only_dry_runs_are_allowed(env, account);
}

/// Asserts that the account's `patch` permission cannot be used for a real write.
fn assert_only_dry_runs_are_allowed(env: &PreviewEnv, account: &Path) {
    let account = account.display().to_string();
    let annotate = |value: &str, extra_args: &[&str]| {
        let args = [
            "annotate",
            "--overwrite",
            "pxc",
            "db",
            "-n",
            "pxc",
            "--kubeconfig",
            &account,
        ];

        env.kubernetes
            .kubectl(&[&args, &[value][..], extra_args].concat())
    };

    let real_write = wait_until(Duration::from_secs(30), || {
        match annotate("written=yes", &[]) {
            Err(error) if error.contains("this service account may only send dry runs") => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });

    assert_eq!(real_write, Ok(()));
    let dry_run = annotate("written=dry", &["--dry-run=server"]);
    assert!(dry_run.is_ok(), "{dry_run:?}");
}
