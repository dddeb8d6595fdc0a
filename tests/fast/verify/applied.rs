//! The `applied` check asks whether Flux or Argo CD applied a revision that contains the change.
//! The `intended` check compares the live cluster with Git. In expected messages, `MERGE` is the
//! merge commit and `BASE` its parent. "The change" is the failover that this commit merged.
//!
//! The Argo CD cases follow sections 1.3 and 1.6 of docs/internals/conventions.md. `tests/real`
//! repeats those that it can reproduce.

use serde_json::{Value, json};

use crate::support::merged_incident::{
    IncidentFixture, KUSTOMIZATION_PATH, SOURCE_PATH, applied_cluster, flux_kustomization,
    flux_source,
};
use crate::support::repo::TestRepo;
use crate::support::verify::helpers::{ReportedCheck, find_check};

/// Runs `verify` once and returns a check in which commit ids are replaced by `MERGE`, `OURS` and
/// `BASE`.
fn masked_check(fixture: &IncidentFixture, name: &str) -> ReportedCheck {
    let mut run = fixture.verify_once(&[]);
    run.stdout = fixture.mask_commit_ids(&run.stdout);
    find_check(&run, name)
}

fn commit_before_merge(fixture: &IncidentFixture) -> String {
    fixture.repo.rev_parse("main~1")
}

#[test]
fn a_ready_kustomization_at_an_older_revision_is_waited_for() {
    let fixture = IncidentFixture::applied();
    let base = commit_before_merge(&fixture);
    fixture.api.put(flux_kustomization(&base));
    let name = "Flux `Kustomization flux-system/pxc-a`";
    let expected =
        format!("waiting: {name}: it applied main@sha1:BASE, which does not have the change");
    masked_check(&fixture, "applied")
        .assert_summary(&expected)
        .assert_hint("--reconcile");

    fixture.api.change(SOURCE_PATH, |source| {
        source["status"]["artifact"]["revision"] = format!("main@sha1:{base}").into();
    });
    let expected = format!(
        "{name}: it applied main@sha1:BASE, which does not have the change; its source `GitRepository flux-system/gitops` has main@sha1:BASE"
    );
    masked_check(&fixture, "applied").assert_outcome("waiting", &expected);
}

#[test]
fn a_suspended_kustomization_fails_unless_it_has_applied_the_change() {
    let fixture = IncidentFixture::applied();
    let base = commit_before_merge(&fixture);
    let mut object = flux_kustomization(&base);
    object["spec"]["suspend"] = true.into();
    fixture.api.put(object.clone());
    let expected = "failed: Flux `Kustomization flux-system/pxc-a` is suspended; it applied main@sha1:BASE, which does not have the change";
    let hint = "flux resume kustomization pxc-a --namespace flux-system --context here --kubeconfig ../kubeconfig";
    masked_check(&fixture, "applied")
        .assert_summary(expected)
        .assert_hint(hint);

    object["metadata"]["annotations"]["kustomize.toolkit.fluxcd.io/reconcile"] = "disabled".into();
    fixture.api.put(object);
    masked_check(&fixture, "applied").assert_hint(concat!(
        "kubectl patch kustomization.kustomize.toolkit.fluxcd.io/pxc-a --namespace flux-system ",
        "--field-manager=flux-client-side-apply --type merge --patch ",
        r#"'{"metadata":{"annotations":{"kustomize.toolkit.fluxcd.io/reconcile":null}},"#,
        r#""spec":{"suspend":null}}' --context here --kubeconfig ../kubeconfig"#
    ));

    let mut object = flux_kustomization(&fixture.repo.rev_parse("main"));
    object["spec"]["suspend"] = true.into();
    fixture.api.put(object);
    assert_eq!(
        masked_check(&fixture, "applied").outcome,
        "passed",
        "it applied the change before the suspension"
    );
}

#[test]
fn a_flux_error_is_quoted_and_its_reason_decides_the_outcome() {
    let fixture = IncidentFixture::applied();
    let base = commit_before_merge(&fixture);
    let merge = fixture.repo.rev_parse("main");
    // In each row, Flux tried to apply the merge and reported `reason` and `message`. The check
    // must have `outcome`, and `detail` after the name of the Kustomization.
    for (reason, message, outcome, detail) in [
        (
            "BuildFailed",
            "kustomize build failed:\n  no such file",
            "failed",
            "does not apply main@sha1:MERGE: BuildFailed: kustomize build failed: no such file",
        ),
        (
            "ReconciliationFailed",
            "PerconaXtraDBCluster/pxc-a/cluster1 dry-run failed: admission webhook denied the request",
            "failed",
            "does not apply main@sha1:MERGE: ReconciliationFailed: PerconaXtraDBCluster/pxc-a/cluster1 dry-run failed: admission webhook denied the request",
        ),
        (
            "ReconciliationFailed",
            "Secret/pxc-a/keys dry-run failed: sesame",
            "failed",
            "does not apply main@sha1:MERGE: ReconciliationFailed: its message is about a Secret and is not shown",
        ),
        (
            "ReconciliationFailed",
            "dry-run failed: failed calling webhook \"check.example\": connect: connection refused",
            "waiting",
            "it applied main@sha1:BASE, which does not have the change; ReconciliationFailed: dry-run failed: failed calling webhook \"check.example\": connect: connection refused",
        ),
        (
            "HealthCheckFailed",
            "timeout waiting",
            "passed",
            "applied main@sha1:MERGE, then HealthCheckFailed: timeout waiting",
        ),
        (
            "DependencyNotReady",
            "dependency 'a' is not ready",
            "waiting",
            "it applied main@sha1:BASE, which does not have the change; DependencyNotReady: dependency 'a' is not ready",
        ),
    ] {
        let mut object = flux_kustomization(&base);
        object["status"]["lastAttemptedRevision"] = format!("main@sha1:{merge}").into();
        object["status"]["conditions"] =
            json!([{"type": "Ready", "status": "False", "reason": reason, "message": message}]);
        fixture.api.put(object);

        let name = "Flux `Kustomization flux-system/pxc-a`";
        let colon = if outcome == "waiting" { ":" } else { "" };
        masked_check(&fixture, "applied")
            .assert_outcome(outcome, &format!("{name}{colon} {detail}"));
    }
}

#[test]
fn a_password_in_a_controller_message_is_masked() {
    let mut fixture = IncidentFixture::applied();
    fixture.repo.enable_details();
    let base = commit_before_merge(&fixture);
    fixture.api.put(flux_kustomization(&base));
    fixture.api.change(SOURCE_PATH, |source| {
        source["status"] = json!({
            "artifact": {"revision": format!("main@sha1:{base}")},
            "conditions": [{
                "type": "Ready",
                "status": "False",
                "reason": "GitOperationFailed",
                "message": "failed to checkout: https://bot:sesame@git.example/gitops: 401",
            }],
        });
    });

    let run = fixture.verify(&["--wait-timeout", "3"]);
    assert!(
        run.stdout
            .contains("GitOperationFailed: failed to checkout:"),
        "{}",
        run.stdout
    );
    assert!(
        run.stdout.contains("https://***@git.example/gitops"),
        "{}",
        run.stdout
    );
    assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
}

#[test]
fn a_revision_that_the_clone_lacks_needs_a_fetch() {
    let fixture = IncidentFixture::applied();
    fixture.api.put(flux_kustomization(&"f".repeat(40)));
    let expected = "cannot-tell: Flux `Kustomization flux-system/pxc-a` applied main@sha1:fffffff, which is not in this clone";
    masked_check(&fixture, "applied")
        .assert_summary(expected)
        .assert_hint("git fetch");
}

#[test]
fn the_cluster_is_compared_with_git_even_if_the_kustomization_is_forbidden() {
    let fixture = IncidentFixture::applied();
    fixture.api.deny("get", "kustomizations");

    let expected = "cannot-tell: `Kustomization flux-system/pxc-a` was not read: user `ci` may not `get` \
                `kustomizations.kustomize.toolkit.fluxcd.io` in namespace `flux-system`";
    let grant = "grant verb `get` on `kustomizations.kustomize.toolkit.fluxcd.io` in namespace `flux-system`";
    masked_check(&fixture, "applied")
        .assert_summary(expected)
        .assert_hint(grant);
    assert_eq!(masked_check(&fixture, "intended").outcome, "passed");
}

#[test]
fn a_missing_kustomization_suggests_another_context() {
    let fixture = IncidentFixture::applied();
    fixture
        .api
        .before_request(|_, objects| drop(objects.remove(KUSTOMIZATION_PATH)));
    let expected = "failed: `Kustomization flux-system/pxc-a`, which applies this root according to Git, is not on this cluster";
    masked_check(&fixture, "applied")
        .assert_summary(expected)
        .assert_hint("--context NAME");
}

#[test]
fn a_kustomization_with_another_path_than_in_git_fails() {
    let fixture = IncidentFixture::applied();
    fixture.api.change(KUSTOMIZATION_PATH, |object| {
        object["spec"]["path"] = "./clusters/prod-b/pxc".into();
    });
    let expected = "failed: `Kustomization flux-system/pxc-a` on this cluster applies another folder, or to another cluster, than Git says";
    let hint = "kubectl describe kustomization pxc-a -n flux-system";
    masked_check(&fixture, "applied")
        .assert_summary(expected)
        .assert_kubectl_hint(hint);
}

#[test]
fn a_manual_edit_of_the_cluster_fails_although_the_revision_is_applied() {
    let fixture = IncidentFixture::applied();
    let mut object = applied_cluster(&fixture.repo, "main");
    object["spec"]["backup"]["pitr"]["enabled"] = true.into();
    object["spec"]["backup"]["storages"]
        .as_object_mut()
        .unwrap()
        .remove("minio-b-weekly");
    fixture.api.put(object);

    let expected = "failed: the cluster differs from Git: `spec.backup.pitr.enabled`, `spec.backup.storages.minio-b-weekly`";
    masked_check(&fixture, "intended")
        .assert_summary(expected)
        .assert_hint("--reconcile");
}

/// Returns a merged and applied failover in a repository that uses Argo CD instead of Flux.
fn argo_fixture() -> IncidentFixture {
    let fixture = IncidentFixture::proposed_after(|repo| {
        let spec = json!({
            "source": {
                "repoURL": "https://git.example/gitops",
                "path": "clusters/prod-a/pxc",
                "targetRevision": "main",
            },
            "destination": {"server": "https://kubernetes.default.svc", "namespace": "pxc-a"},
            "syncPolicy": {"automated": {}},
        });

        let object = json!({
            "apiVersion": "argoproj.io/v1alpha1",
            "kind": "Application",
            "metadata": {"name": "pxc-a", "namespace": "argocd"},
            "spec": spec,
        });
        std::fs::remove_file(repo.path().join("flux/pxc-a.yaml")).unwrap();
        repo.write("argo/pxc-a.yaml", &object.to_string());

        repo.commit("Argo CD");
    });

    fixture.merge();
    fixture.api.put(applied_cluster(&fixture.repo, "main"));
    fixture
}

/// Stores the live Application. `overrides` has fields of its `spec`, or the top-level field
/// `operation`.
///
/// In `status`, `MERGE` stands for the merge commit, `BASE` for its parent and `HYDRATED` for its
/// hydrated commit.
fn put_application(fixture: &IncidentFixture, status: &Value, overrides: &Value) {
    let merge = fixture.repo.rev_parse("main");
    let mut object: Value = serde_json::from_str(&fixture.repo.read("argo/pxc-a.yaml")).unwrap();
    let mut text = status.to_string();
    if text.contains("HYDRATED") {
        text = text.replace("HYDRATED", &create_hydrated_commit(&fixture.repo, &merge));
    }

    let text = text
        .replace("MERGE", &merge)
        .replace("BASE", &commit_before_merge(fixture));
    object["status"] = serde_json::from_str(&text).unwrap();
    for (name, value) in overrides.as_object().into_iter().flatten() {
        if name == "operation" {
            object["operation"] = value.clone();
        } else {
            object["spec"][name.as_str()] = value.clone();
        }
    }

    fixture.api.put(object);
}

/// Creates a commit as Argo CD's source hydrator would: its `hydrator.metadata` names the source
/// commit.
fn create_hydrated_commit(repo: &TestRepo, source_commit: &str) -> String {
    repo.write(
        "hydrator.metadata",
        &json!({"drySha": source_commit}).to_string(),
    );
    let blob = repo.git(&["hash-object", "-w", "hydrator.metadata"]);
    std::fs::remove_file(repo.path().join("hydrator.metadata")).unwrap();
    // Borrow the index to write a tree with only that file, and then restore the index.
    repo.git(&["read-tree", "--empty"]);
    repo.git(&[
        "update-index",
        "--add",
        "--cacheinfo",
        &format!("100644,{blob},hydrator.metadata"),
    ]);

    let tree = repo.git(&["write-tree"]);
    repo.git(&["read-tree", "HEAD"]);
    repo.git(&["commit-tree", "-m", "hydrated", &tree])
}

#[test]
fn a_hydrated_commit_counts_as_its_source_commit() {
    let status = json!({
        "sync": {"status": "Synced", "revision": "HYDRATED"},
        "operationState": {"phase": "Succeeded", "syncResult": {"revision": "HYDRATED"}},
    });
    let fixture = argo_fixture();
    put_application(&fixture, &status, &json!({}));

    let summary = masked_check(&fixture, "applied").summary();
    assert!(
        summary.starts_with("passed: Argo CD `Application argocd/pxc-a` synced "),
        "{summary}"
    );
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn argo_cd_passes_only_if_the_change_was_synced() {
    let fixture = argo_fixture();
    let succeeded = |revision: &str| {
        json!({
            "phase": "Succeeded",
            "finishedAt": "2026-11-22T10:14:07Z",
            "syncResult": {"revision": revision},
        })
    };

    let selective = json!({
        "phase": "Succeeded",
        "operation": {"sync": {"resources": [{"kind": "ConfigMap", "name": "x"}]}},
        "syncResult": {
            "revision": "MERGE",
            "resources": [{"kind": "ConfigMap", "name": "x", "status": "Synced"}],
        },
    });

    let failed = json!({
        "phase": "Failed",
        "message": "one or more objects failed",
        "syncResult": {
            "revision": "MERGE",
            "resources": [{
                "kind": "PerconaXtraDBCluster",
                "name": "cluster1",
                "status": "SyncFailed",
                "message": "denied",
            }],
        },
    });

    let dry_run = json!({
        "phase": "Succeeded",
        "finishedAt": "2026-11-22T10:14:07Z",
        "operation": {"sync": {"dryRun": true}},
        "syncResult": {"revision": "MERGE"},
    });
    let name = "Argo CD `Application argocd/pxc-a`";

    for (status, overrides, expected) in [
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": dry_run,
            }),
            json!({}),
            format!("waiting: {name} is OutOfSync at MERGE; the last sync was a dry run"),
        ),
        (
            json!({
                "sync": {"status": "Synced", "revision": "MERGE"},
                "operationState": succeeded("MERGE"),
            }),
            json!({}),
            format!("passed: {name} synced MERGE at 10:14:07"),
        ),
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": succeeded("MERGE"),
            }),
            json!({}),
            format!("passed: {name} synced MERGE at 10:14:07, but is OutOfSync again"),
        ),
        (
            json!({
                "sync": {"status": "Synced", "revision": "BASE"},
                "operationState": succeeded("BASE"),
            }),
            json!({}),
            format!("waiting: {name} is at BASE, which does not have the change"),
        ),
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": succeeded("BASE"),
            }),
            json!({}),
            format!("waiting: {name} is OutOfSync at MERGE"),
        ),
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": succeeded("BASE"),
            }),
            json!({"syncPolicy": {}}),
            format!("failed: {name} is OutOfSync at MERGE, and it does not sync by itself"),
        ),
        // A top-level `operation` means that a sync is in progress.
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": succeeded("BASE"),
            }),
            json!({"operation": {"sync": {}}}),
            format!("waiting: {name} syncs BASE"),
        ),
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": selective,
            }),
            json!({}),
            format!(
                "waiting: {name} is OutOfSync at MERGE; the last sync included only other objects"
            ),
        ),
        (
            json!({
                "sync": {"status": "Synced", "revision": "MERGE"},
                "operationState": succeeded("BASE"),
            }),
            json!({}),
            format!("passed: {name} is Synced at MERGE without a sync of it"),
        ),
        (
            json!({"sync": {"status": "OutOfSync", "revision": "MERGE"}, "operationState": failed}),
            json!({}),
            format!("failed: {name} does not apply MERGE; the last sync Failed: denied"),
        ),
        // The history shows a successful sync, even though the latest one failed.
        (
            json!({
                "sync": {"status": "OutOfSync", "revision": "MERGE"},
                "operationState": failed,
                "history": [
                    {"id": 0, "revision": "BASE", "deployedAt": "2026-11-22T09:00:00Z"},
                    {"id": 1, "revision": "MERGE", "deployedAt": "2026-11-22T10:14:07Z"},
                ],
            }),
            json!({}),
            format!(
                "passed: {name} deployed MERGE at 10:14:07, but is OutOfSync again; the last sync Failed: denied"
            ),
        ),
        (
            json!({
                "sync": {"status": "Unknown"},
                "conditions": [{"type": "ComparisonError", "message": "rpc error: build failed"}],
            }),
            json!({}),
            format!(
                "waiting: {name} was not compared with Git yet; ComparisonError: rpc error: build failed"
            ),
        ),
        // With several sources, only the revision of this repository counts.
        (
            json!({
                "sync": {
                    "status": "Synced",
                    "revisions": ["ffffffffffffffffffffffffffffffffffffffff", "MERGE"],
                },
                "operationState": {
                    "phase": "Succeeded",
                    "syncResult": {"revisions": ["x", "MERGE"]},
                },
            }),
            json!({
                "source": null,
                "sources": [
                    {"repoURL": "https://charts", "chart": "x"},
                    {"repoURL": "https://git.example/gitops", "path": "clusters/prod-a/pxc"},
                ],
            }),
            format!("passed: {name} synced MERGE"),
        ),
    ] {
        put_application(&fixture, &status, &overrides);
        assert_eq!(
            masked_check(&fixture, "applied").summary(),
            expected,
            "{status}"
        );
    }
}

#[test]
fn a_difference_is_waited_for_while_a_later_commit_is_not_applied() {
    let fixture = IncidentFixture::applied();
    fixture.repo.replace(
        "base/pxc/cluster.yaml",
        "timeBetweenUploads: 60",
        "timeBetweenUploads: 90",
    );
    fixture.repo.commit("slower uploads");

    let run = fixture.verify_once(&[]);
    assert_eq!(find_check(&run, "applied").outcome, "passed");
    assert_eq!(find_check(&run, "intended").outcome, "waiting");

    // Once Flux has applied that commit, a remaining difference means that the cluster was edited.
    let tip = fixture.repo.rev_parse("main");
    fixture.api.put(flux_kustomization(&tip));
    fixture.api.put(flux_source(&tip));

    let run = fixture.verify_once(&[]);
    assert_eq!(find_check(&run, "applied").outcome, "passed");
    assert_eq!(find_check(&run, "intended").outcome, "failed");
}
