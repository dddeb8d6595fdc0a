//! A failover of the example cluster `pxc-a/cluster1` from `minio-a` to `minio-b`, in Git and on a
//! fake API server.
//!
//! [`IncidentFixture`] proposes and merges the failover, and then creates the objects that Flux and
//! the Percona operator would create. The incident's id is `minio-a-1122`.

use serde_json::{Value, json};

use crate::support::gitops::FAILOVER;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::{NOW, Run, TestRepo};

/// The branch with the incident's first stage.
pub(crate) const PROTECT_BRANCH: &str = "leeward/minio-a-1122/protect";
pub(crate) const CLUSTER_PATH: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc-a/perconaxtradbclusters/cluster1";
pub(crate) const KUSTOMIZATION_PATH: &str =
    "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/pxc-a";
/// The `GitRepository` that the Flux `Kustomization` reads.
pub(crate) const SOURCE_PATH: &str =
    "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/gitops";
/// The first Backup that `verify --test-backup` creates.
pub(crate) const TEST_BACKUP_PATH: &str =
    "/apis/pxc.percona.com/v1/namespaces/pxc-a/perconaxtradbclusterbackups/leeward-minio-a-1122-1";

pub(crate) struct IncidentFixture {
    pub(crate) repo: TestRepo,
    pub(crate) api: FakeKubeApi,
}

impl IncidentFixture {
    /// The failover is on its branch but not merged, so the live cluster is unchanged.
    pub(crate) fn proposed() -> Self {
        Self::proposed_after(|_| {})
    }

    /// Like [`Self::proposed`], but edits the repository before the proposal.
    pub(crate) fn proposed_after(edit_base: impl FnOnce(&TestRepo)) -> Self {
        let repo = TestRepo::gitops();
        edit_base(&repo);
        repo.leeward(&FAILOVER).success();

        let base = repo.rev_parse("main");
        let api = FakeKubeApi::start(vec![
            applied_cluster(&repo, "main"),
            flux_kustomization(&base),
            flux_source(&base),
        ]);
        Self { repo, api }
    }

    /// The failover is merged and applied, and the operator has observed it. No backup exists yet.
    pub(crate) fn applied() -> Self {
        let fixture = Self::proposed();
        fixture.merge_and_apply();
        fixture
    }

    pub(crate) fn merge_and_apply(&self) {
        let merge = self.merge();
        self.apply(&merge);
    }

    /// Merges the proposal and returns the id of the merge commit.
    pub(crate) fn merge(&self) -> String {
        self.repo.git(&[
            "merge",
            "-q",
            "--no-ff",
            "-m",
            "Merge the failover",
            PROTECT_BRANCH,
        ]);
        self.repo.rev_parse("main")
    }

    /// Revises the failover to use another Secret for the new storage, and merges and applies that
    /// revision.
    pub(crate) fn change_target_secret(&self) {
        self.repo
            .replace("leeward.yaml", "minio-b-credentials", "minio-b-keys-2");
        self.repo.commit("Another Secret");
        self.repo
            .leeward(&[&FAILOVER[..], &["--incident", "minio-a-1122"]].concat())
            .success();
        self.merge_and_apply();
    }

    /// Changes the committer date of the last commit on `main`, and returns its new id.
    pub(crate) fn set_commit_date(&self, date: &str) -> String {
        let mut git = self.repo.command_in_repo("git");
        git.args(["commit", "-q", "--amend", "--no-edit"])
            .env("GIT_COMMITTER_DATE", date);
        assert!(git.status().unwrap().success());
        self.repo.rev_parse("main")
    }

    /// Simulates that Flux fetches and applies a revision, and that the operator observes it.
    pub(crate) fn apply(&self, revision: &str) {
        self.api.put(flux_source(revision));
        self.api.put(flux_kustomization(revision));
        self.api.put(applied_cluster(&self.repo, revision));
    }

    /// Runs `leeward verify` against the fake API server, whose address becomes `SERVER` in the
    /// output.
    pub(crate) fn verify(&self, flags: &[&str]) -> Run {
        self.verify_at(NOW, flags)
    }

    /// Like [`Self::verify`], with leeward's clock set to `now`.
    pub(crate) fn verify_at(&self, now: &str, flags: &[&str]) -> Run {
        std::fs::write(
            self.repo.temp_dir().join("kubeconfig"),
            self.api.kubeconfig(),
        )
        .unwrap();
        let args = [&["verify", "--kubeconfig", "../kubeconfig"], flags].concat();
        let run = self.repo.leeward_with_env(&args, &[("LEEWARD_NOW", now)]);
        let mask_address =
            |text: &str| text.replace(&format!("127.0.0.1:{}", self.api.port), "SERVER");

        Run {
            code: run.code,
            stdout: mask_address(&run.stdout),
            stderr: mask_address(&run.stderr),
        }
    }

    /// Replaces short commit ids with `MERGE` (the merge), `OURS` (the proposal) and `BASE` (`main`
    /// before the merge).
    pub(crate) fn mask_commit_ids(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (name, revision) in [
            ("MERGE", "main"),
            ("OURS", PROTECT_BRANCH),
            ("BASE", "main~1"),
        ] {
            let id = self.repo.git(&["rev-parse", "--short=7", revision]);
            text = text.replace(&id, name);
        }
        text
    }
}

/// Builds the cluster at a revision, and adds the metadata and status that it would have once it is
/// ready.
pub(crate) fn applied_cluster(repo: &TestRepo, revision: &str) -> Value {
    let built = repo.leeward(&["build", "clusters/prod-a/pxc", "--base", revision]);
    assert_eq!(built.code, 0, "{}", built.stderr);

    let mut object: Value = serde_yaml::from_str(&built.stdout).unwrap();
    let metadata = json!({
        "generation": 2,
        "resourceVersion": "7",
        "uid": "u-cluster",
        "creationTimestamp": "2026-11-01T00:00:00Z",
        "labels": {
            "kustomize.toolkit.fluxcd.io/name": "pxc-a",
            "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
        },
    });

    for (name, value) in metadata.as_object().unwrap() {
        object["metadata"][name.as_str()] = value.clone();
    }

    object["status"] = json!({"state": "ready", "observedGeneration": 2});
    object
}

/// Returns the Flux `Kustomization` after it has applied a revision, at 10:14:07.
pub(crate) fn flux_kustomization(revision: &str) -> Value {
    let applied_revision = format!("main@sha1:{revision}");
    let ready = json!({
        "type": "Ready",
        "status": "True",
        "reason": "ReconciliationSucceeded",
        "message": format!("Applied revision: {applied_revision}"),
        "lastTransitionTime": "2026-11-22T10:14:07Z",
    });

    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {
            "name": "pxc-a",
            "namespace": "flux-system",
            "resourceVersion": "5",
            "generation": 1,
        },
        "spec": {
            "path": "./clusters/prod-a/pxc",
            "prune": true,
            "sourceRef": {"kind": "GitRepository", "name": "gitops"},
        },
        "status": {
            "lastAppliedRevision": applied_revision,
            "lastAttemptedRevision": applied_revision,
            "observedGeneration": 1,
            "conditions": [ready],
        },
    })
}

/// Returns the Flux `GitRepository` after it has fetched a revision.
pub(crate) fn flux_source(revision: &str) -> Value {
    json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "GitRepository",
        "metadata": {"name": "gitops", "namespace": "flux-system", "resourceVersion": "5"},
        "spec": {"ref": {"branch": "main"}},
        "status": {"artifact": {"revision": format!("main@sha1:{revision}")}},
    })
}

/// Returns the Deployment of the binlog collector, which uploads to the storage with these `s3`
/// settings.
pub(crate) fn collector_deployment(s3: &Value, available_replicas: u32) -> Value {
    let env = json!([
        {"name": "ACCESS_KEY_ID", "valueFrom": {"secretKeyRef": {"name": s3["credentialsSecret"]}}},
        {"name": "ENDPOINT", "value": s3["endpointUrl"]},
        {"name": "S3_BUCKET_URL", "value": s3["bucket"]},
    ]);
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {
            "name": "cluster1-pitr",
            "namespace": "pxc-a",
            "generation": 1,
            "resourceVersion": "3",
        },
        "spec": {
            "replicas": 1,
            "selector": {"matchLabels": {"app.kubernetes.io/component": "pitr"}},
            "template": {"spec": {"containers": [{"name": "pitr", "env": env}]}},
        },
        "status": {
            "observedGeneration": 1,
            "replicas": 1,
            "updatedReplicas": 1,
            "availableReplicas": available_replicas,
        },
    })
}

/// Returns a pod of the binlog collector, with the given container state.
pub(crate) fn collector_pod(name: &str, restarts: u32, state: &Value) -> Value {
    let last_state = if restarts > 0 {
        json!({"terminated": {"exitCode": 1, "reason": "Error"}})
    } else {
        json!({})
    };
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": "pxc-a",
            "creationTimestamp": "2026-11-22T08:50:00Z",
            "labels": {"app.kubernetes.io/component": "pitr"},
        },
        "status": {
            "phase": "Running",
            "containerStatuses": [{
                "name": "pitr",
                "restartCount": restarts,
                "state": state,
                "lastState": last_state,
            }],
        },
    })
}

/// Returns the state of a running container.
pub(crate) fn running_since(since: &str) -> Value {
    json!({"running": {"startedAt": since}})
}
