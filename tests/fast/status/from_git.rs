//! Tests the state and the suggested command that `leeward status` derives from Git alone.
//!
//! The fixtures propose the incident `minio-a-1122`, a failover of `pxc-a/cluster1`, on 2026-11-22.
//! Its stages are protect, resume, failback and cleanup. `assert_status` takes the state, the
//! message (with `ID` for each commit id) and the suggested command. The state `in-base` means
//! merged into `main`.

use crate::support::exit_code::REFUSED;
use crate::support::gitops::FAILOVER;
use crate::support::repo::TestRepo;
use crate::support::status::{
    OVERLAY, PROTECT_BRANCH, StatusRow, assert_status, first_row, incidents, mask_commit_ids,
    propose_and_squash, repo_with_merged_proposal, repo_with_proposal, squash_merge, status_rows,
};

/// Restores the cluster's kustomization to its state before the last commit, the proposal. The
/// overlay, the folder with the incident's patch, stays in Git.
fn stop_including_overlay(repo: &TestRepo) {
    let path = "clusters/prod-a/pxc/kustomization.yaml";
    repo.write(path, &repo.show("HEAD^", path));
    repo.commit("cleaned up");
}

#[test]
fn reports_that_no_incident_is_open() {
    let repo = TestRepo::gitops();
    let head = repo.git(&["rev-parse", "--short=7", "HEAD"]);

    let run = repo.leeward(&["status"]);
    run.assert_clean_exit();
    assert_eq!(
        run.stdout,
        format!("No open incident in main {head} or on a branch of leeward.\n")
    );
}

#[test]
fn an_unmerged_proposal_suggests_a_preview() {
    let repo = repo_with_proposal();
    let run = repo.leeward_details(&["status"]);
    run.assert_clean_exit();
    insta::assert_snapshot!(run.stdout, @r"
    INCIDENT      CLUSTER         FROM → TO                     STAGE              AGE
    minio-a-1122  pxc-a/cluster1  minio-a and 1 more → minio-b  protect, proposed  0 min

    minio-a-1122 of pxc-a/cluster1
      state     proposed on leeward/minio-a-1122/protect, not in main
      storages  minio-a, minio-a-binlogs
      clock     point in time: on, into `minio-a-binlogs`, which failed
                due next: `daily` 2026-11-23 00:00 UTC, `weekly` 2026-11-28 00:00 UTC, `monthly`
                2026-12-01 05:30 UTC
                retention: deletes nothing while backups fail
                binlogs: the nodes keep them for 30 d
                not known: which backups exist and which were missed: Git does not show it, and no
                cluster was read (`--context NAME`)
                not known: whether lifecycle rules of a bucket delete old backups
                assumed: the operator's container runs in UTC, and so do crons without a time zone
                assumed: `binlog_expire_logs_seconds` is 2592000, the default of MySQL 8: nothing in
                `spec.pxc.configuration` sets it
                assumed: no node lost its binlogs through a full volume or by hand
      next      leeward preview --head leeward/minio-a-1122/protect
    ");
    assert_status(
        &repo,
        "proposed",
        "proposed on leeward/minio-a-1122/protect, not in main",
        "leeward preview --head leeward/minio-a-1122/protect",
    );
}

#[test]
fn follows_an_incident_from_protect_to_resume() {
    let repo = repo_with_merged_proposal();
    let verify = "leeward verify --incident minio-a-1122 --test-backup";
    assert_status(&repo, "in-base", "in main since ID", verify);

    let resume = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--confirmed-backup",
        "manual-1",
    ];
    repo.leeward(&resume).assert_clean_exit();

    let preview = "leeward preview --head leeward/minio-a-1122/resume";
    assert_status(&repo, "in-base", "in main since ID", preview);

    let run = repo.leeward(&["status", "--format", "json"]);
    let incident = &incidents(&run)[0];
    assert_eq!(
        (&incident["stage"], &incident["proposed"]["stage"]),
        (&"protect".into(), &"resume".into())
    );
    assert!(
        repo.leeward(&["status"])
            .stdout
            .contains("  protect, resume proposed  "),
        "{run:?}"
    );

    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        "merge",
        "leeward/minio-a-1122/resume",
    ]);
    let verify = "leeward verify --incident minio-a-1122";
    assert_status(&repo, "in-base", "in main since ID, merged by ID", verify);
}

#[test]
fn a_squashed_merge_does_not_count_as_a_manual_edit() {
    let repo = repo_with_proposal();
    repo.git(&["merge", "-q", "--squash", PROTECT_BRANCH]);
    repo.commit("squashed");
    repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);
    assert_status(
        &repo,
        "in-base",
        "in main since ID",
        "leeward verify --incident minio-a-1122 --test-backup",
    );
}

#[test]
fn leftover_branches_of_squashed_merges_are_not_proposals() {
    for last_stage in ["failback", "cleanup"] {
        let repo = repo_with_proposal();
        squash_merge(&repo, PROTECT_BRANCH);
        propose_and_squash(&repo, "resume");
        assert_status(
            &repo,
            "in-base",
            "in main since ID",
            "leeward verify --incident minio-a-1122",
        );

        propose_and_squash(&repo, last_stage);
        let output = repo.leeward(&["status"]).stdout;
        // Only cleanup closes the incident.
        assert_eq!(
            output.contains("No open incident"),
            last_stage == "cleanup",
            "{output}"
        );
        assert!(!output.contains("proposed"), "{output}");

        // The next outage gets a new incident id, although it is on the same day.
        let cluster = if last_stage == "cleanup" {
            "pxc-b/cluster1"
        } else {
            "pxc-a/cluster1"
        };
        repo.leeward(&[
            "propose",
            "--cluster",
            cluster,
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ])
        .assert_clean_exit();
        assert!(
            repo.git(&["branch"])
                .contains("leeward/minio-a-1122-2/protect")
        );
    }
}

#[test]
fn an_edited_overlay_suggests_proposing_again() {
    let repo = repo_with_merged_proposal();
    repo.replace(
        &format!("{OVERLAY}/backup-patch.yaml"),
        "us-east-1",
        "eu-north-1",
    );
    repo.commit("tweak");

    assert_status(
        &repo,
        "edited",
        "in main, edited by hand since: `clusters/prod-a/pxc/recovery/minio-a-1122/backup-patch.yaml` by ID `tweak`",
        "leeward propose --incident minio-a-1122 --cluster clusters/prod-a/pxc:pxc-a/cluster1",
    );

    let run = repo.leeward(&["status"]);
    assert!(
        run.stdout.contains("  protect, edited by hand  "),
        "{run:?}"
    );

    let propose_again = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
    ];
    repo.leeward(&[&propose_again[..], &["--to", "minio-b"]].concat())
        .assert_clean_exit();

    let row = first_row(&repo);
    assert_eq!(row.state, "edited");
    assert_eq!(
        row.next,
        "leeward preview --head leeward/minio-a-1122/protect"
    );
}

#[test]
fn a_reverted_edit_is_not_reported() {
    let verify = "leeward verify --incident minio-a-1122 --test-backup";
    let merged_with = |options: &[&str]| {
        let repo = repo_with_proposal();
        repo.git(&[&["merge", "-q"][..], options, &[PROTECT_BRANCH]].concat());
        repo.commit("merged");
        repo
    };

    for repo in [merged_with(&["--ff-only"]), merged_with(&["--squash"])] {
        repo.replace(
            &format!("{OVERLAY}/backup-patch.yaml"),
            "us-east-1",
            "eu-north-1",
        );
        repo.commit("tweak");
        assert_eq!(first_row(&repo).state, "edited");

        repo.git(&["revert", "--no-edit", "HEAD"]);
        let row = first_row(&repo);
        assert_eq!(row.state, "in-base");
        assert_eq!(row.message, "in main since ID");

        repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);
        assert_status(&repo, "in-base", "in main since ID", verify);
    }
}

#[test]
fn an_old_proposal_is_abandoned_even_if_an_earlier_stage_is_merged() {
    let repo = repo_with_merged_proposal();
    let resume = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--confirmed-backup",
        "manual-1",
    ];

    repo.leeward(&resume).assert_clean_exit();

    let later = [("LEEWARD_NOW", "2026-12-19T10:00:00Z")];
    let run = repo.leeward_with_env(&["status", "--format", "json"], &later);
    let incident = &incidents(&run)[0];
    let message =
        "in main since ID; leeward/minio-a-1122/resume is proposed and unchanged for 27 d";
    assert_eq!(incident["standing"], "in-base");
    assert_eq!(mask_commit_ids(incident["fact"].as_str().unwrap()), message);
    assert_eq!(incident["proposed"]["is_abandoned"], true);
    assert_eq!(
        incident["next"],
        "leeward preview --head leeward/minio-a-1122/resume"
    );

    let run = repo.leeward_with_env(&["status"], &later);
    assert!(
        run.stdout.contains("  protect, resume abandoned  "),
        "{run:?}"
    );
}

#[test]
fn an_overlay_that_nothing_includes_has_no_effect() {
    let repo = repo_with_merged_proposal();
    stop_including_overlay(&repo);
    assert_status(
        &repo,
        "without-effect",
        "in main since ID; but the build has no schedule `daily-minio-a-1122`, to which `daily` was moved",
        "leeward propose --incident minio-a-1122 --cluster clusters/prod-a/pxc:pxc-a/cluster1",
    );
}

#[test]
fn a_rotation_that_nothing_includes_has_no_effect() {
    let repo = TestRepo::gitops();
    let rotate = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--action",
        "rotate",
    ];

    repo.leeward(&rotate).assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", PROTECT_BRANCH]);
    assert_eq!(first_row(&repo).state, "in-base");

    stop_including_overlay(&repo);
    assert_status(
        &repo,
        "without-effect",
        "in main since ID; but storage `minio-a-binlogs` lacks `leeward/credentials-revision: minio-a-1122` in the build, which restarts its binlog collector",
        "leeward propose --incident minio-a-1122 --cluster clusters/prod-a/pxc:pxc-a/cluster1",
    );
}

#[test]
fn a_proposal_is_abandoned_after_a_week_without_changes() {
    let repo = repo_with_proposal();
    let run = repo.leeward_with_env(
        &["status", "--format", "json"],
        &[("LEEWARD_NOW", "2026-11-30T10:00:00Z")],
    );
    let incident = &incidents(&run)[0];

    let eight_days_in_seconds: u64 = 8 * 24 * 60 * 60;
    assert_eq!(
        (&incident["standing"], &incident["age_seconds"]),
        (&"abandoned".into(), &eight_days_in_seconds.into())
    );
    assert_eq!(
        incident["fact"],
        "proposed on leeward/minio-a-1122/protect and unchanged for 8 d, not in main"
    );

    // leeward does not suggest deleting the branch, which may be the only copy of someone's work.
    assert_eq!(
        incident["next"],
        "leeward preview --head leeward/minio-a-1122/protect"
    );

    // In a clone, the branch exists only as a remote-tracking branch.
    let clone = TestRepo::empty();
    clone.git(&["remote", "add", "origin", repo.path().to_str().unwrap()]);
    clone.git(&["fetch", "-q", "origin"]);
    clone.git(&["checkout", "-q", "main"]);
    let run = clone.leeward_with_env(
        &["status", "--format", "json"],
        &[("LEEWARD_NOW", "2026-11-30T10:00:00Z")],
    );

    assert_eq!(
        incidents(&run)[0]["next"],
        "leeward preview --head origin/leeward/minio-a-1122/protect"
    );
}

#[test]
fn a_second_failover_supersedes_the_first_incident() {
    let repo = repo_with_merged_proposal();
    let second_failover = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-b-daily",
        "--to",
        "nas",
    ];

    let run = repo.leeward_with_env(&second_failover, &[("LEEWARD_NOW", "2026-11-23T10:00:00Z")]);
    run.assert_clean_exit();

    repo.git(&[
        "merge",
        "-q",
        "--ff-only",
        "leeward/minio-b-daily-1123/protect",
    ]);
    let older_row = StatusRow::new(
        "superseded",
        "in main since ID; incident minio-b-daily-1123 moved the backups to `nas`",
        "leeward status --incident minio-b-daily-1123",
    );
    let newer_row = StatusRow::new(
        "in-base",
        "in main since ID",
        "leeward verify --incident minio-b-daily-1123",
    );

    assert_eq!(status_rows(&repo, &[], 0), [older_row, newer_row]);

    let run = repo.leeward(&["status", "--format", "json", "--incident", "minio-a-1122"]);
    assert_eq!(incidents(&run)[0]["superseded_by"], "minio-b-daily-1123");
}

#[test]
fn a_failover_supersedes_an_unfinished_move() {
    let repo = TestRepo::gitops();
    repo.leeward(&[&FAILOVER[..], &["--action", "move"]].concat())
        .assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", PROTECT_BRANCH]);
    let run = repo.leeward_with_env(&FAILOVER, &[("LEEWARD_NOW", "2026-11-23T10:00:00Z")]);
    run.assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1123/protect"]);
    let message = "in main since ID; incident minio-a-1123 moved the backups to `minio-b`";
    assert_eq!(
        first_row(&repo),
        StatusRow::new(
            "superseded",
            message,
            "leeward status --incident minio-a-1123"
        )
    );
}

#[test]
fn incidents_can_be_filtered_by_cluster_or_by_a_known_id() {
    let repo = repo_with_proposal();
    repo.leeward(&[
        "propose",
        "--cluster",
        "pxc-b/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "nas",
    ])
    .assert_clean_exit();

    let all = status_rows(&repo, &[], 0);
    assert_eq!(all.len(), 2, "{all:?}");
    assert_eq!(
        status_rows(&repo, &["--cluster", "pxc-b/cluster1"], 0),
        all[1..]
    );
    assert_eq!(
        status_rows(&repo, &["--incident", "minio-a-1122"], 0),
        all[..1]
    );

    repo.assert_refuses(
        &["status", "--incident", "nope"],
        REFUSED,
        "error: no incident `nope` in the base or on a branch of leeward (known: `minio-a-1122`, `minio-a-1122-2`)\n\
         hint: --incident minio-a-1122\n",
    );

    TestRepo::gitops().assert_refuses(
        &["status", "--incident", "nope"],
        REFUSED,
        "error: no incident `nope` in the base or on a branch of leeward\nhint: leave out --incident\n",
    );
}

#[test]
fn an_incident_of_several_clusters_is_verified_one_by_one() {
    let repo = TestRepo::gitops();
    repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ])
    .assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", PROTECT_BRANCH]);
    let next: Vec<String> = status_rows(&repo, &[], 0)
        .into_iter()
        .map(|row| row.next)
        .collect();
    let verify = |cluster| {
        format!("leeward verify --incident minio-a-1122 --cluster {cluster} --test-backup")
    };
    assert_eq!(next, [verify("pxc-a/cluster1"), verify("pxc-b/cluster1")]);
}

#[test]
fn the_suggested_command_keeps_the_cluster_filter() {
    let repo = TestRepo::gitops();
    repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ])
    .assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", PROTECT_BRANCH]);
    let verify = "leeward verify --incident minio-a-1122 --cluster pxc-b/cluster1 --test-backup";
    assert_eq!(
        status_rows(&repo, &["--cluster", "pxc-b/cluster1"], 0)[0].next,
        verify
    );
}

#[test]
fn distinguishes_an_unknown_cluster_from_one_without_incidents() {
    let repo = repo_with_merged_proposal();
    repo.assert_refuses(
        &["status", "--cluster", "TYPO"],
        REFUSED,
        "error: no cluster `TYPO` in the base or in an incident (known: `clusters/prod-a/pxc:pxc-a/cluster1`, \
         `clusters/prod-b/pxc:pxc-b/cluster1`)\nhint: --cluster clusters/prod-a/pxc:pxc-a/cluster1\n",
    );
    let head = repo.git(&["rev-parse", "--short=7", "HEAD"]);

    let run = repo.leeward(&["status", "--cluster", "pxc-b/cluster1"]);
    run.assert_clean_exit();

    assert_eq!(
        run.stdout,
        format!(
            "No open incident in main {head} or on a branch of leeward matches. The flags hide 1 incident.\n"
        )
    );

    // The error mentions a folder that does not build, because the cluster might be in it.
    repo.write(
        "clusters/prod-b/pxc/kustomization.yaml",
        "kind: Kustomization\nresources: [gone.yaml, ../../../base/pxc]\n",
    );
    repo.commit("broken");
    let run = repo.leeward(&["status", "--cluster", "TYPO"]);
    let message = "error: no cluster `TYPO` in the base or in an incident, but `clusters/prod-b/pxc` does not build: ";

    assert!(run.stderr.starts_with(message), "{run:?}");
    assert!(
        run.code == REFUSED
            && run
                .stderr
                .ends_with("hint: leeward build clusters/prod-b/pxc\n"),
        "{run:?}"
    );
}
