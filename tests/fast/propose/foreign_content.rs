//! Content that other people or earlier runs left in the repository: forged incidents, unsafe
//! names, and stale or broken branches. It must not make leeward write outside its overlay, undo a
//! recovery, or block one. A proposal also leaves clusters and storages alone that it does not
//! concern.
//!
//! The overlay is the folder `ROOT/recovery/INCIDENT`. `TestRepo::gitops` has the clusters
//! `pxc-a/cluster1` and `pxc-b/cluster1`. Their roots, the folders that Flux deploys, are
//! `clusters/prod-a/pxc` and `clusters/prod-b/pxc`.

use crate::support::exit_code::REFUSED;
use crate::support::repo::TestRepo;

const FAILOVER_OF_ALL: [&str; 6] = [
    "propose",
    "--all",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
];

/// Returns the content of an `incident.yaml`.
fn incident(id: &str, root: &str) -> String {
    format!(
        "apiVersion: leeward/v1\nkind: Incident\nid: {id}\nstage: protect\naction: failover\ncause: {{name: '', reason: ''}}\n\
         opened_at: 2026-11-20T00:00:00Z\ncluster: {{root: {root}, namespace: pxc-a, name: cluster1, crVersion: ''}}\n\
         from: {{storages: [minio-a], endpoint: 'minio.a.example:9000'}}\nto: {{target: minio-b, storages: [], binlogs: ''}}\n\
         schedules: []\npitr: {{was_enabled: true, storage_was: ''}}\nconfirmed_backup: null\n"
    )
}

/// Returns the paths that a branch changes against main.
fn changed_paths(repo: &TestRepo, branch: &str) -> String {
    repo.git(&["diff", "--name-only", "main", branch])
}

#[test]
fn a_proposal_for_one_cluster_does_not_drop_another_from_the_branch() {
    let repo = TestRepo::gitops();
    let propose_for = |cluster: &str| {
        repo.leeward(&[
            "propose",
            "--cluster",
            cluster,
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ])
    };

    propose_for("pxc-a/cluster1").success();
    let before = repo.rev_parse("leeward/minio-a-1122/protect");

    let second = propose_for("pxc-b/cluster1");
    assert_eq!(second.code, REFUSED);
    assert_eq!(
        second.error_text(),
        "error: branch `leeward/minio-a-1122/protect` also recovers `clusters/prod-a/pxc:pxc-a/cluster1`, which this run would remove\nhint: --cluster clusters/prod-b/pxc:pxc-b/cluster1 --cluster clusters/prod-a/pxc:pxc-a/cluster1\n"
    );
    assert_eq!(repo.rev_parse("leeward/minio-a-1122/protect"), before);

    repo.leeward(&FAILOVER_OF_ALL).success();
    let changed_paths = changed_paths(&repo, "leeward/minio-a-1122/protect");
    assert!(
        changed_paths.contains("prod-a/pxc/recovery")
            && changed_paths.contains("prod-b/pxc/recovery"),
        "{changed_paths}"
    );
}

#[test]
fn an_incident_file_in_the_wrong_folder_is_reported_and_ignored() {
    let repo = TestRepo::gitops();
    repo.write(
        "other/recovery/prod/incident.yaml",
        &incident("evil", "clusters/prod-a/pxc"),
    );
    repo.write("other/recovery/prod/important.yaml", "kept: true\n");
    repo.write("docs/recovery/x/incident.yaml", "leeward/v1: [\n");
    repo.commit("planted");

    let run = repo.leeward(&FAILOVER_OF_ALL);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout
            .contains("incident-strange: `other/recovery/prod/incident.yaml`"),
        "{}",
        run.stdout
    );

    let changed_paths = changed_paths(&repo, "leeward/minio-a-1122/protect");
    assert!(
        !changed_paths.contains("other/") && !changed_paths.contains("docs/"),
        "{changed_paths}"
    );
}

#[test]
fn user_files_in_the_overlay_folder_are_not_overwritten() {
    let repo = TestRepo::gitops();
    repo.write(
        "clusters/prod-a/pxc/recovery/minio-a-1122/kustomization.yaml",
        "resources: []\n",
    );
    repo.commit("occupied");

    let run = repo.leeward(&FAILOVER_OF_ALL);
    assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""));
    assert!(
        run.stderr.contains(
            "`clusters/prod-a/pxc/recovery/minio-a-1122/kustomization.yaml` already exists"
        ),
        "{}",
        run.stderr
    );
}

#[test]
fn user_files_added_to_a_merged_overlay_are_kept() {
    let repo = TestRepo::gitops();
    repo.leeward(&FAILOVER_OF_ALL).success();
    repo.git(&["merge", "-q", "leeward/minio-a-1122/protect"]);
    repo.write(
        "clusters/prod-a/pxc/recovery/minio-a-1122/NOTES.md",
        "mine\n",
    );
    repo.commit("notes");

    let resume = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--stage",
        "resume",
        "--confirmed-backup",
        "b1",
    ];

    repo.leeward(&resume).success();
    assert_eq!(
        repo.show(
            "leeward/minio-a-1122/resume",
            "clusters/prod-a/pxc/recovery/minio-a-1122/NOTES.md"
        ),
        "mine\n"
    );
}

#[test]
fn a_cluster_with_a_path_for_a_name_is_refused() {
    let repo = TestRepo::gitops();
    repo.replace(
        "base/pxc/cluster.yaml",
        "name: cluster1\n",
        "name: ../../sub\n",
    );
    repo.commit("hostile");

    let before = repo.snapshot();
    let run = repo.leeward(&FAILOVER_OF_ALL);
    assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""));
    assert!(
        run.stderr
            .contains("`../../sub` is not a name Kubernetes accepts"),
        "{}",
        run.stderr
    );
    assert_eq!(repo.snapshot(), before);
}

#[test]
fn the_id_of_a_reverted_incident_is_not_reused() {
    let repo = TestRepo::gitops();
    repo.leeward(&FAILOVER_OF_ALL).success();
    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "merge",
        "leeward/minio-a-1122/protect",
    ]);

    repo.git(&["revert", "-m", "1", "--no-edit", "HEAD"]);

    let run = repo.leeward_with_env(&FAILOVER_OF_ALL, &[("LEEWARD_NOW", "2026-11-22T20:00:00Z")]);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout.contains("on leeward/minio-a-1122-2/protect\n"),
        "{}",
        run.stdout
    );
}

#[test]
fn an_unreadable_branch_does_not_block_a_proposal() {
    let repo = TestRepo::gitops();
    repo.git(&["switch", "-q", "-c", "leeward/junk/x"]);
    repo.write("clusters/prod-a/pxc/recovery/junk/incident.yaml", "a: [\n");
    repo.commit("junk");
    repo.git(&["switch", "-q", "main"]);

    let run = repo.leeward(&FAILOVER_OF_ALL);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout
            .contains("branch-unreadable: branch `leeward/junk/x` cannot be read"),
        "{}",
        run.stdout
    );
}

#[test]
fn a_rotation_changes_only_storages_with_the_same_secret() {
    let repo = TestRepo::gitops();
    repo.replace(
        "base/pxc/cluster.yaml",
        "          bucket: pxc-a/cluster1-binlogs\n          region: us-east-1\n          endpointUrl: https://minio.a.example:9000\n          \
         credentialsSecret: minio-a-credentials\n",
        "          bucket: pxc-a/cluster1-binlogs\n          region: us-east-1\n          endpointUrl: https://minio.a.example:9000\n          \
         credentialsSecret: binlog-credentials\n",
    );
    repo.commit("binlogs have keys of their own");

    let rotate = [
        "plan",
        "--all",
        "--storage",
        "minio-a-binlogs",
        "--action",
        "rotate",
        "--credentials-secret",
        "r2",
    ];

    let run = repo.leeward_details(&rotate);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout
            .contains("minio-a-binlogs: s3.credentialsSecret binlog-credentials → r2"),
        "{}",
        run.stdout
    );
    assert!(
        !run.stdout.contains("minio-a: s3.credentialsSecret"),
        "{}",
        run.stdout
    );
}

#[test]
fn a_root_without_a_controller_is_reported_and_left_out() {
    let repo = TestRepo::gitops();
    std::fs::remove_file(repo.path().join("flux/pxc-b.yaml")).unwrap();
    repo.commit("deployed from elsewhere");

    let run = repo.leeward(&FAILOVER_OF_ALL);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout
            .contains("root-left-out: `clusters/prod-b/pxc` has a cluster"),
        "{}",
        run.stdout
    );
    assert!(!changed_paths(&repo, "leeward/minio-a-1122/protect").contains("prod-b"));

    // The cluster can still be selected by naming its root.
    let selected = repo.leeward(&[
        "plan",
        "--cluster",
        "clusters/prod-b/pxc:pxc-b/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--incident",
        "b",
    ]);

    assert_eq!(selected.code, 0, "{selected:?}");
}
