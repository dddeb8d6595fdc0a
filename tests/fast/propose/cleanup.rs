//! Cleanup, the last stage of an incident. It removes the overlay, the folder with leeward's patch,
//! and writes its effect into the user's manifests. The controller sees no difference except for
//! removed storages.
//!
//! The earlier stages are protect, which adds the new storages, and resume, which sends the binlogs
//! there. In the example repository, backups start on `minio-a`, and the target `minio-b` is
//! another S3 server. Default incident ids are `STORAGE-MMDD`.

use serde_json::{Value, json};

use crate::propose::planned_move::MOVE;
use crate::propose::resume::resume_with_verdict;
use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::gitops::{build_backup_spec, build_cluster};
use crate::support::kube_api::{backup_list, pxc_path, serve_json};
use crate::support::repo::{Run, TestRepo};

/// The copy of the manifest that [`unshare_base`] creates.
const UNSHARED_MANIFEST: &str = "clusters/prod-a/pxc/cluster.yaml";

/// Applies `change` to the example repository, then merges both stages of a planned move.
fn repo_after_move(change: impl Fn(&TestRepo)) -> TestRepo {
    let repo = TestRepo::gitops();
    change(&repo);
    repo.commit("before");
    repo.leeward(&MOVE).success();
    repo.fast_forward("leeward/minio-a-1122/protect");
    resume_with_verdict(&repo, &json!({"action": "move"})).success();
    repo.fast_forward("leeward/minio-a-1122/resume");
    repo
}

/// Gives `pxc-a/cluster1` a manifest that no other root includes, so that cleanup can edit it.
fn unshare_base(repo: &TestRepo) {
    repo.write(UNSHARED_MANIFEST, &repo.read("base/pxc/cluster.yaml"));
    repo.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "../../../base/pxc",
        "cluster.yaml",
    );
}

/// The facts that were read from the live cluster.
#[derive(Clone, Copy)]
pub(super) enum Live<'a> {
    /// leeward gets no kubeconfig.
    NotRead,
    /// leeward reads an API server that has these Backups.
    Backups(&'a [Value]),
}

pub(super) fn clean_up(repo: &TestRepo, live: Live<'_>, flags: &[&str]) -> Run {
    merge_stage(repo, "cleanup", live, flags)
}

/// Proposes a stage with detailed output and merges it on success.
pub(super) fn merge_stage(repo: &TestRepo, stage: &str, live: Live<'_>, flags: &[&str]) -> Run {
    let mut args = [&["propose", "--stage", stage], flags].concat();
    if let Live::Backups(live_backups) = live {
        let responses = [
            (
                pxc_path("pxc-a", "perconaxtradbclusterbackups", ""),
                backup_list(live_backups),
            ),
            (
                pxc_path("pxc-a", "perconaxtradbclusters", "cluster1"),
                build_cluster(repo),
            ),
        ];

        serve_json(repo, responses);
        args.extend(["--context", "prod-a", "--kubeconfig", "../kubeconfig"]);
    }

    let run = repo.leeward_details(&args);
    if run.code == 0 {
        let branch = repo.git(&[
            "for-each-ref",
            "--format=%(refname:short)",
            &format!("refs/heads/leeward/*/{stage}"),
        ]);
        repo.fast_forward(&branch);
        repo.git(&["branch", "-q", "-d", &branch]);
    }

    run
}

/// Returns a successful Backup that was created after the incident was merged.
pub(super) fn backup(storage: &str) -> Value {
    let bucket = if storage == "minio-a" {
        "pxc-a/cluster1"
    } else {
        "other"
    };
    let s3 = json!({"bucket": bucket, "endpointUrl": "https://minio.a.example:9000"});

    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {
            "name": "cron-1",
            "namespace": "pxc-a",
            "creationTimestamp": "2026-11-22T11:00:00Z",
        },
        "spec": {"pxcCluster": "cluster1", "storageName": storage},
        "status": {
            "state": "Succeeded",
            "destination": format!("s3://{bucket}/cluster1-x-full"),
            "s3": s3,
        },
    })
}

#[test]
fn cleanup_writes_the_overlay_into_an_unshared_manifest() {
    let repo = repo_after_move(unshare_base);
    let before = build_backup_spec(&repo);

    let run = clean_up(&repo, Live::NotRead, &[]);
    run.assert_clean_exit();
    assert!(
        run.stdout.contains("backups-not-read: storages stay"),
        "{run:?}"
    );
    assert_eq!(build_backup_spec(&repo), before);

    // The edit is minimal: it adds the new storages and keeps all other lines, comments included.
    let diff_stat = repo.git(&["diff", "--stat=200", "HEAD~1", "--", UNSHARED_MANIFEST]);
    assert!(
        diff_stat.ends_with("31 insertions(+), 3 deletions(-)"),
        "{diff_stat}"
    );
    assert!(
        repo.read(UNSHARED_MANIFEST)
            .starts_with("# What every cluster of ours has in common.\n")
    );

    assert!(!repo.path().join("clusters/prod-a/pxc/recovery").exists());
    let kustomization = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nnamespace: pxc-a\nresources:\n  - cluster.yaml\n";
    assert_eq!(
        repo.read("clusters/prod-a/pxc/kustomization.yaml"),
        kustomization
    );
}

#[test]
fn cleanup_adds_a_patch_instead_of_editing_a_shared_manifest() {
    let repo = repo_after_move(|_| ());
    let before = build_backup_spec(&repo);
    let base = repo.read("base/pxc/cluster.yaml");

    let run = clean_up(&repo, Live::NotRead, &[]);
    run.assert_clean_exit();
    assert_eq!(
        (build_backup_spec(&repo), repo.read("base/pxc/cluster.yaml")),
        (before, base)
    );

    let patch = repo.read("clusters/prod-a/pxc/backup-minio-b.yaml");
    assert!(
        patch.starts_with("# Where the backups of pxc-a/cluster1 go,"),
        "{patch}"
    );
    assert!(!repo.path().join("clusters/prod-a/pxc/recovery").exists());
}

#[test]
fn a_later_cleanup_removes_old_storages_once_no_backup_needs_them() {
    let repo = repo_after_move(unshare_base);
    let run = clean_up(&repo, Live::Backups(&[backup("minio-a")]), &[]);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout.contains("1 Backup still needs the storage"),
        "{run:?}"
    );
    assert!(build_backup_spec(&repo)["storages"]["minio-a"].is_object());

    let remove_storage = ["--storage", "minio-a", "--cluster", "pxc-a/cluster1"];
    for (live, finding) in [
        (Live::Backups(&[backup("minio-a")]), "backups-held"),
        (Live::NotRead, "backups-not-read"),
    ] {
        let run = clean_up(&repo, live, &remove_storage);
        assert!(
            run.code == REFUSED && run.stderr.contains(finding),
            "{run:?}"
        );
    }

    let run = clean_up(
        &repo,
        Live::Backups(&[backup("minio-b-daily")]),
        &remove_storage,
    );
    run.assert_clean_exit();
    assert!(
        run.stdout.contains("storage   - minio-a\n") && !run.stdout.contains("storage   + "),
        "{run:?}"
    );

    let storages: Vec<String> = build_backup_spec(&repo)["storages"]
        .as_object()
        .unwrap()
        .keys()
        .cloned()
        .collect();

    assert_eq!(
        storages,
        [
            "archive",
            "minio-b-binlogs",
            "minio-b-daily",
            "minio-b-weekly"
        ]
    );
    assert!(
        !repo.read(UNSHARED_MANIFEST).contains("minio-a"),
        "{}",
        repo.read(UNSHARED_MANIFEST)
    );
}

#[test]
fn a_move_that_a_failover_superseded_can_be_cleaned_up() {
    let repo = TestRepo::gitops();
    unshare_base(&repo);
    repo.commit("before");
    repo.leeward(&MOVE).success();
    repo.fast_forward("leeward/minio-a-1122/protect");
    repo.git(&["branch", "-q", "-d", "leeward/minio-a-1122/protect"]);

    let failover = [
        "--action",
        "failover",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--incident",
        "outage",
    ];

    let cluster = ["--cluster", "pxc-a/cluster1"];
    let run = merge_stage(
        &repo,
        "protect",
        Live::NotRead,
        &[&failover[..], &cluster].concat(),
    );
    run.assert_clean_exit();
    let run = merge_stage(
        &repo,
        "resume",
        Live::NotRead,
        &["--incident", "outage", "--confirmed-backup", "full-1"],
    );

    run.assert_clean_exit();

    let before = build_backup_spec(&repo);
    for incident in ["outage", "minio-a-1122"] {
        let run = clean_up(&repo, Live::NotRead, &["--incident", incident]);
        run.assert_clean_exit();
        assert_eq!(build_backup_spec(&repo), before);
    }
    assert!(!repo.path().join("clusters/prod-a/pxc/recovery").exists());
}

#[test]
fn cleanup_of_a_second_failover_also_ends_the_first() {
    let keep_shared_base: fn(&TestRepo) = |_| ();
    for (prepare, live) in [
        (keep_shared_base, Live::NotRead),
        (keep_shared_base, Live::Backups(&[])),
        (unshare_base, Live::NotRead),
    ] {
        let repo = TestRepo::gitops();
        prepare(&repo);

        repo.commit("before");
        for (from, to) in [("minio-a", "minio-b"), ("minio-b-daily", "archive")] {
            let args = ["--cluster", "pxc-a/cluster1", "--storage", from, "--to", to];
            merge_stage(&repo, "protect", Live::NotRead, &args).success();
        }

        let second_incident = ["--incident", "minio-b-daily-1122"];
        let run = merge_stage(
            &repo,
            "resume",
            Live::NotRead,
            &[&second_incident[..], &["--confirmed-backup", "full-1"]].concat(),
        );
        run.assert_clean_exit();

        let before = build_backup_spec(&repo);
        let refused = clean_up(&repo, Live::NotRead, &["--incident", "minio-a-1122"]);
        assert!(
            refused.code == REFUSED
                && refused
                    .error_text()
                    .ends_with("hint: --incident minio-b-daily-1122\n"),
            "{refused:?}"
        );

        let run = clean_up(&repo, live, &second_incident);
        run.assert_clean_exit();
        assert!(run.stdout.contains("incident-ends-too"), "{run:?}");

        let mut after = build_backup_spec(&repo);
        // Unused storages are removed only if leeward has read the live Backups.
        if matches!(live, Live::Backups(_)) {
            let storages: Vec<&String> = after["storages"].as_object().unwrap().keys().collect();
            assert_eq!(
                storages,
                [
                    "archive",
                    "archive-binlogs",
                    "archive-daily",
                    "archive-weekly"
                ]
            );

            // The storages are checked, so exclude them from the comparison below.
            after["storages"] = before["storages"].clone();
        }

        assert_eq!(after, before);
        assert!(!repo.path().join("clusters/prod-a/pxc/recovery").exists());
        assert!(
            repo.leeward(&["status"])
                .stdout
                .starts_with("No open incident")
        );
    }
}

#[test]
fn a_second_cleanup_extends_the_patch_of_the_first() {
    let repo = TestRepo::gitops();
    for from in ["minio-a", "archive"] {
        let args = [
            "--cluster",
            "pxc-a/cluster1",
            "--storage",
            from,
            "--to",
            "minio-b",
        ];
        merge_stage(&repo, "protect", Live::NotRead, &args).success();
    }

    let first_incident = ["--incident", "minio-a-1122"];
    merge_stage(
        &repo,
        "resume",
        Live::NotRead,
        &[&first_incident[..], &["--confirmed-backup", "full-1"]].concat(),
    )
    .success();

    let before = build_backup_spec(&repo);
    for incident in ["minio-a-1122", "archive-1122"] {
        let run = clean_up(&repo, Live::NotRead, &["--incident", incident]);
        run.assert_clean_exit();
        assert_eq!(build_backup_spec(&repo), before);
    }

    let files = repo.git(&["ls-files", "clusters/prod-a/pxc/backup-*"]);
    assert_eq!(files, "clusters/prod-a/pxc/backup-minio-b.yaml");
}

#[test]
fn clusters_of_one_name_in_two_namespaces_are_cleaned_up_together() {
    for is_unshared in [true, false] {
        let repo = TestRepo::gitops();
        repo.write(
            "clusters/all/kustomization.yaml",
            "resources:\n  - ../prod-a/pxc\n  - ../prod-b/pxc\n",
        );
        repo.replace("flux/pxc-a.yaml", "clusters/prod-a/pxc", "clusters/all");
        std::fs::remove_file(repo.path().join("flux/pxc-b.yaml")).unwrap();

        if is_unshared {
            for folder in ["clusters/prod-a/pxc", "clusters/prod-b/pxc"] {
                repo.write(
                    &format!("{folder}/cluster.yaml"),
                    &repo.read("base/pxc/cluster.yaml"),
                );
                repo.replace(
                    &format!("{folder}/kustomization.yaml"),
                    "../../../base/pxc",
                    "cluster.yaml",
                );
            }
        }

        repo.commit("one root");

        merge_stage(
            &repo,
            "protect",
            Live::NotRead,
            &["--storage", "archive", "--to", "minio-b"],
        )
        .success();
        let run = clean_up(&repo, Live::NotRead, &[]);
        run.assert_clean_exit();
        let patches = repo.git(&["ls-files", "clusters/all/backup-*"]);

        assert_eq!(
            patches.lines().count(),
            if is_unshared { 0 } else { 2 },
            "{patches}"
        );
    }
}

#[test]
fn refuses_to_end_an_unmerged_incident_or_to_clean_up_directly() {
    let repo = TestRepo::gitops();
    let error = "error: no incident is merged, so there is nothing to fail back or clean up\nhint: leeward status\n";
    for stage in ["failback", "cleanup"] {
        repo.assert_refuses(&["propose", "--stage", stage], USAGE, error);
    }
    repo.assert_refuses(
        &["propose", "--stage", "failback", "--storage", "minio-a"],
        USAGE,
        error,
    );

    let direct = "error: stage cleanup changes files, not the cluster\nhint: leave out --direct\n";
    repo_after_move(unshare_base).assert_refuses(
        &["plan", "--stage", "cleanup", "--direct"],
        REFUSED,
        direct,
    );
}
