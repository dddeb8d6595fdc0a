//! `--action move` moves backups away from a storage that still works. The first stage only adds
//! the new storages. Once a backup has succeeded there, the second stage moves the schedules and
//! the binlogs together.

use serde_json::json;

use crate::propose::resume::resume_with_verdict;
use crate::support::exit_code::REFUSED;
use crate::support::gitops::build_backup_spec;
use crate::support::repo::TestRepo;

/// Proposes the first stage of a move.
pub(crate) const MOVE: [&str; 9] = [
    "propose",
    "--action",
    "move",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--cluster",
    "clusters/prod-a/pxc:pxc-a/cluster1",
];

/// Returns the storage of each schedule and of the binlogs, as in
/// `daily→minio-a, binlogs→minio-a-binlogs`.
fn destinations(spec: &serde_json::Value) -> String {
    let mut entries = Vec::new();
    for schedule in spec["schedule"].as_array().unwrap() {
        entries.push(format!("{}→{}", schedule["name"], schedule["storageName"]));
    }
    entries.push(format!("binlogs→{}", spec["pitr"]["storageName"]));
    entries.join(", ").replace('"', "")
}

#[test]
fn schedules_and_binlogs_move_together_after_a_backup_and_keep_their_names() {
    let repo = TestRepo::gitops();
    let before = build_backup_spec(&repo);
    let run = repo.leeward(&MOVE);
    run.assert_clean_exit();

    repo.fast_forward("leeward/minio-a-1122/protect");
    let after_first_stage = build_backup_spec(&repo);
    assert_eq!(
        (destinations(&after_first_stage), &after_first_stage["pitr"]),
        (destinations(&before), &before["pitr"]),
        "nothing moves yet"
    );
    assert_eq!(
        after_first_stage["storages"]["minio-b-binlogs"]["s3"]["region"],
        "us-east-1"
    );

    let status = repo.leeward_details(&["status"]).stdout;
    assert!(
        status.contains("leeward verify --incident minio-a-1122 --test-backup"),
        "{status}"
    );
    assert!(!status.contains("failed"), "{status}");

    // The second stage needs proof of a recent backup, such as a verdict saved by `verify`.
    let unproven = repo.leeward(&["propose", "--incident", "minio-a-1122", "--stage", "resume"]);
    assert_eq!(unproven.code, REFUSED, "{unproven:?}");

    let old_backup = json!({"action": "move", "backup": {"completed": "2026-11-06T10:00:00Z"}});
    let refused = resume_with_verdict(&repo, &old_backup);
    let message = "is 16 d old, and the nodes purge binlogs after 30 d";
    assert!(
        refused.code == REFUSED && refused.stderr.replace('\n', " ").contains(message),
        "{refused:?}"
    );

    let run = resume_with_verdict(&repo, &json!({"action": "move"}));
    run.assert_clean_exit();
    assert!(
        run.stdout.contains("weekly: minio-a → minio-b-weekly\n")
            && !run.stdout.contains("daily unchanged"),
        "{run:?}"
    );

    repo.fast_forward("leeward/minio-a-1122/resume");
    let after_move = build_backup_spec(&repo);
    assert_eq!(
        destinations(&after_move),
        "daily→minio-b-daily, weekly→minio-b-weekly, monthly→archive, binlogs→minio-b-binlogs"
    );
    assert_eq!(
        (
            &after_move["pitr"]["enabled"],
            &after_move["storages"]["minio-a"]
        ),
        (&json!(true), &before["storages"]["minio-a"])
    );
    assert_eq!(
        after_move["schedule"][0]["retention"],
        before["schedule"][0]["retention"]
    );
}
