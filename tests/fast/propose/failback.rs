//! Failback, the stage that returns the backups to the original storage. The cleanup after it must
//! restore every file of the repository.
//!
//! In the example repository, backups start on `minio-a`. The target `minio-b` is another S3
//! server, and `nas` is a buffer on volumes. Default incident ids are `STORAGE-MMDD`.

use serde_json::{Value, json};

use crate::propose::cleanup::{Live, backup, clean_up, merge_stage};
use crate::support::exit_code::REFUSED;
use crate::support::gitops::build_backup_spec;
use crate::support::repo::TestRepo;

#[test]
fn failback_and_cleanup_restore_every_file() {
    let repo = TestRepo::gitops();
    let before = build_backup_spec(&repo);
    let original_tree = repo.rev_parse("HEAD^{tree}");
    assert_eq!(
        repo.leeward(&[
            "propose",
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
            "--cluster",
            "pxc-a/cluster1"
        ])
        .code,
        0
    );

    repo.fast_forward("leeward/minio-a-1122/protect");

    // Failback needs a successful backup on the original storage.
    let refused = merge_stage(
        &repo,
        "failback",
        Live::Backups(&[backup("minio-b-daily")]),
        &[],
    );
    assert!(
        refused.code == REFUSED
            && refused
                .stderr
                .contains("--test-backup --test-storage minio-a"),
        "{refused:?}"
    );

    let run = merge_stage(&repo, "failback", Live::Backups(&[backup("minio-a")]), &[]);
    run.assert_clean_exit();
    let after = build_backup_spec(&repo);
    assert_eq!(
        (&after["schedule"], &after["pitr"]),
        (&before["schedule"], &before["pitr"])
    );

    let status = repo.leeward_details(&["status"]).stdout;
    assert!(
        status.contains("failback") && !status.contains("without effect"),
        "{status}"
    );

    // Cleanup cannot remove a storage that a Backup still uses.
    let refused = clean_up(&repo, Live::Backups(&[backup("minio-b-daily")]), &[]);
    assert!(
        refused.code == REFUSED && refused.stderr.contains("backups-held"),
        "{refused:?}"
    );

    let run = clean_up(&repo, Live::Backups(&[backup("minio-a")]), &[]);
    run.assert_clean_exit();
    assert_eq!(repo.rev_parse("HEAD^{tree}"), original_tree);
    assert!(
        repo.leeward(&["status"])
            .stdout
            .starts_with("No open incident")
    );
}

#[test]
fn one_failback_undoes_two_consecutive_failovers() {
    let repo = TestRepo::gitops();
    let third_target = "\n  minio-c:\n    type: s3\n    endpoint: https://minio.c.example:9000\n    bucket: third\n    region: us-east-1\n    credentialsSecret: minio-c-keys\n";
    repo.write(
        "leeward.yaml",
        &(repo.read("leeward.yaml").trim_end().to_owned() + third_target),
    );
    repo.commit("before");

    let before = build_backup_spec(&repo);
    let original_tree = repo.rev_parse("HEAD^{tree}");
    let cluster = ["--cluster", "pxc-a/cluster1"];
    // The hour sets the order of the two incidents.
    for (from, to, hour) in [("minio-a", "minio-b", 1), ("minio-b-daily", "minio-c", 2)] {
        let args = ["propose", "--storage", from, "--to", to, "--incident", to];
        let now = format!("2026-11-22T0{hour}:00:00Z");
        let run = repo.leeward_with_env(&[&args[..], &cluster].concat(), &[("LEEWARD_NOW", &now)]);
        run.assert_clean_exit();
        repo.fast_forward(&format!("leeward/{to}/protect"));
        repo.git(&["branch", "-q", "-d", &format!("leeward/{to}/protect")]);
    }

    let first_incident = ["--incident", "minio-b"];
    let run = merge_stage(
        &repo,
        "failback",
        Live::Backups(&[backup("minio-a")]),
        &first_incident,
    );
    run.assert_clean_exit();
    let after = build_backup_spec(&repo);

    assert_eq!(
        (&after["schedule"], &after["pitr"]),
        (&before["schedule"], &before["pitr"])
    );
    assert!(
        after["storages"]["minio-b-daily"].is_object()
            && after["storages"]["minio-c-daily"].is_object(),
        "{after:#}"
    );

    let run = clean_up(&repo, Live::Backups(&[]), &first_incident);
    run.assert_clean_exit();
    assert_eq!(repo.rev_parse("HEAD^{tree}"), original_tree);
}

/// Returns the retention of each schedule.
fn retentions(spec: &Value) -> Vec<&Value> {
    spec["schedule"]
        .as_array()
        .unwrap()
        .iter()
        .map(|schedule| &schedule["retention"])
        .collect()
}

#[test]
fn one_failback_undoes_a_buffer_and_a_failover() {
    let repo = TestRepo::gitops();
    let before = build_backup_spec(&repo);
    let original_tree = repo.rev_parse("HEAD^{tree}");
    let merge_at_hour = |hour: u8, args: &[&str]| {
        let now = format!("2026-11-22T0{hour}:00:00Z");
        let args = [&["propose", "--cluster", "pxc-a/cluster1"], args].concat();
        let run = repo.leeward_with_env(&args, &[("LEEWARD_NOW", &now)]);
        run.assert_clean_exit();
        let branch = repo.git(&[
            "for-each-ref",
            "--format=%(refname:short)",
            "refs/heads/leeward",
        ]);
        repo.fast_forward(&branch);

        repo.git(&["branch", "-q", "-d", &branch]);
    };

    merge_at_hour(
        1,
        &[
            "--storage",
            "minio-a",
            "--to",
            "nas",
            "--incident",
            "buffer",
        ],
    );

    assert_eq!(build_backup_spec(&repo)["pitr"]["enabled"], false);

    merge_at_hour(
        2,
        &["--storage", "nas", "--to", "minio-b", "--incident", "next"],
    );
    assert_eq!(
        retentions(&build_backup_spec(&repo)),
        retentions(&before),
        "only the buffer keeps fewer backups"
    );

    merge_at_hour(
        3,
        &[
            "--incident",
            "next",
            "--stage",
            "resume",
            "--confirmed-backup",
            "full-1",
        ],
    );

    assert_eq!(
        build_backup_spec(&repo)["pitr"]["storageName"],
        "minio-b-binlogs"
    );

    let first_incident = ["--incident", "buffer"];
    let refused = merge_stage(&repo, "failback", Live::Backups(&[]), &first_incident);
    let hint = "leeward verify --incident next --cluster clusters/prod-a/pxc:pxc-a/cluster1 --test-backup --test-storage minio-a";
    assert!(
        refused.code == REFUSED && refused.stderr.contains(hint),
        "{refused:?}"
    );

    let run = merge_stage(
        &repo,
        "failback",
        Live::Backups(&[backup("minio-a")]),
        &first_incident,
    );
    run.assert_clean_exit();
    let after = build_backup_spec(&repo);

    assert_eq!(
        (&after["schedule"], &after["pitr"]),
        (&before["schedule"], &before["pitr"]),
        "binlogs are on S3 already"
    );

    let status = repo.leeward_details(&["status"]);
    assert!(
        !status.stdout.contains("nas → minio-b") && !status.stdout.contains("reverted"),
        "{status:?}"
    );

    let run = clean_up(&repo, Live::Backups(&[]), &first_incident);
    run.assert_clean_exit();
    assert_eq!(repo.rev_parse("HEAD^{tree}"), original_tree);
}

#[test]
fn backups_return_to_the_storages_that_schedules_wrote_to() {
    let repo = TestRepo::gitops();
    for (from, to) in [("minio-a", "minio-b"), ("minio-b-daily", "nas")] {
        let args = ["--cluster", "pxc-a/cluster1", "--storage", from, "--to", to];
        merge_stage(&repo, "protect", Live::NotRead, &args).success();
    }

    let failback = [
        "plan",
        "--stage",
        "failback",
        "--incident",
        "minio-b-daily-1122",
        "--confirmed-backup",
        "full-1",
    ];

    let run = repo.leeward(&failback);
    let headline = "Bring the backups of pxc-a/cluster1 back to minio-b-daily, minio-b-weekly (stage failback)\n";
    assert!(
        run.stdout.starts_with(headline) && !run.stdout.contains("binlogs"),
        "{run:?}"
    );
}

#[test]
fn failback_and_cleanup_of_a_rotation_restore_every_file() {
    let repo = TestRepo::gitops();
    let before = build_backup_spec(&repo);
    let original_tree = repo.rev_parse("HEAD^{tree}");
    let rotate = [
        "--action",
        "rotate",
        "--storage",
        "minio-a",
        "--cluster",
        "pxc-a/cluster1",
    ];

    // A rotation either switches to another Secret or keeps the Secret's name.
    for is_renamed in [true, false] {
        let secret: &[&str] = if is_renamed {
            &["--credentials-secret", "new-keys"]
        } else {
            &[]
        };
        merge_stage(&repo, "protect", Live::NotRead, &[&rotate, secret].concat()).success();

        if is_renamed {
            // A backup cannot prove the old Secret until the cluster uses it again. So a first
            // failback only restores the Secret, and the one below turns the binlogs on.
            let run = merge_stage(&repo, "failback", Live::NotRead, &[]);
            run.assert_clean_exit();
            let after = build_backup_spec(&repo);
            assert_eq!(
                (&after["storages"], &after["pitr"]["enabled"]),
                (&before["storages"], &json!(false))
            );
        }

        let refused = merge_stage(&repo, "failback", Live::NotRead, &[]);
        assert!(
            refused.code == REFUSED && refused.stderr.contains("unconfirmed"),
            "{refused:?}"
        );

        let run = merge_stage(
            &repo,
            "failback",
            Live::NotRead,
            &["--confirmed-backup", "full-1"],
        );
        run.assert_clean_exit();
        assert_eq!(build_backup_spec(&repo), before);
        let status = repo.leeward_details(&["status"]).stdout;
        assert!(
            status.contains("failback") && !status.contains("without effect"),
            "{status}"
        );

        clean_up(&repo, Live::NotRead, &[]).success();
        assert_eq!(repo.rev_parse("HEAD^{tree}"), original_tree);
    }
}
