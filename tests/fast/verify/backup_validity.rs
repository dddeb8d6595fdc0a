//! Which Backups prove that a failover works when clocks disagree, the failover is revised, or a
//! Backup is being deleted. A rerun must never start a second test backup while the first one runs.
//!
//! The fixture is the incident `minio-a-1122`, a failover of `pxc-a/cluster1` from `minio-a` to
//! `minio-b`, in Git and on a fake API server. Messages call the merged failover "the change".

use serde_json::{Value, json};

use crate::support::merged_incident::{IncidentFixture, TEST_BACKUP_PATH};
use crate::support::verify::helpers::{
    BACKUP_RESOURCE, ReportedCheck, find_check, succeeded_status,
};

/// Selects the first Backup that `--test-backup` creates.
const SELECT_TEST_BACKUP: [&str; 2] = ["--backup", "leeward-minio-a-1122-1"];

/// Returns an applied failover whose merge commit has this date. The API server's clock is at
/// 10:00:00.
fn merged_at(date: &str) -> IncidentFixture {
    let fixture = IncidentFixture::proposed();
    fixture.merge();
    let merge = fixture.set_commit_date(date);
    fixture.apply(&merge);
    fixture
}

/// Runs `verify` once with leeward's clock at `now`, and returns the `backup` check.
fn backup_check(fixture: &IncidentFixture, now: &str, flags: &[&str]) -> ReportedCheck {
    let run = fixture.verify_at(
        now,
        &[&["--wait-timeout", "0", "--format", "json"], flags].concat(),
    );
    find_check(&run, "backup")
}

#[test]
fn a_rerun_finds_its_test_backup_despite_clock_skew() {
    // The clock of the merge is 20 seconds or 10 minutes ahead of the API server's.
    for merge_date in ["2026-11-22T10:00:20Z", "2026-11-22T10:10:00Z"] {
        let fixture = merged_at(merge_date);
        for now in [
            "2026-11-22T10:00:30Z",
            "2026-11-22T10:00:40Z",
            "2026-11-22T10:11:00Z",
        ] {
            let check = backup_check(&fixture, now, &["--test-backup"]);
            assert_eq!(check.outcome, "waiting");
            let start = "leeward verify --incident minio-a-1122 --kubeconfig ../kubeconfig ";
            assert_eq!(
                check.next_command,
                start.to_owned() + &SELECT_TEST_BACKUP.join(" ")
            );
        }

        assert_eq!(
            fixture.api.objects(BACKUP_RESOURCE).len(),
            1,
            "{merge_date}"
        );
        assert_eq!(
            backup_check(&fixture, "2026-11-22T10:00:50Z", &SELECT_TEST_BACKUP).outcome,
            "waiting",
            "the suggested command works"
        );

        fixture.api.change(TEST_BACKUP_PATH, |backup| {
            backup["status"] = succeeded_status();
        });
        for flags in [&[][..], &["--test-backup"], &SELECT_TEST_BACKUP] {
            assert_eq!(
                backup_check(&fixture, "2026-11-22T10:05:00Z", flags).outcome,
                "passed",
                "{merge_date} {flags:?}"
            );
        }

        assert_eq!(
            fixture.api.objects(BACKUP_RESOURCE).len(),
            1,
            "{merge_date}"
        );
    }
}

#[test]
fn other_backups_count_only_after_the_date_of_the_merge() {
    let fixture = merged_at("2026-11-22T10:10:00Z");
    fixture.api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "status": succeeded_status(),
        "metadata": {
            "name": "cron-1",
            "namespace": "pxc-a",
            "creationTimestamp": "2026-11-22T10:01:00Z",
        },
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-b-daily"},
    }));

    for now in ["2026-11-22T10:01:00Z", "2026-11-22T10:02:00Z"] {
        let expected = "no backup was made on `minio-b-daily`, `minio-b-weekly` since the change at 2026-11-22T10:10:00Z, which is in the future for this machine's clock: until then, only a backup of `--test-backup` counts";
        backup_check(&fixture, now, &[]).assert_outcome("cannot-tell", expected);
        let expected = "`cron-1` was made at 2026-11-22T10:01:00Z by the API server's clock, before the change at 2026-11-22T10:10:00Z by the clock of its commit";
        backup_check(&fixture, now, &["--backup", "cron-1"]).assert_outcome("failed", expected);
    }
}

#[test]
fn a_test_backup_of_an_earlier_revision_is_waited_for_but_proves_nothing() {
    let now = "2026-11-22T10:30:00Z";
    let fixture = IncidentFixture::applied();
    backup_check(&fixture, now, &["--test-backup"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({"state": "Running"});
    });
    // This merges a new revision of the change while the Backup is still running.
    fixture.change_target_secret();

    let check = backup_check(&fixture, now, &["--test-backup"]);
    let expected = "`leeward-minio-a-1122-1` is Running; it belongs to an earlier state of the change, so a new backup has to follow it";
    check.assert_outcome("waiting", expected);
    assert_eq!(
        check.next_command,
        "leeward verify --incident minio-a-1122 --kubeconfig ../kubeconfig --test-backup"
    );
    assert_eq!(
        fixture.api.objects(BACKUP_RESOURCE).len(),
        1,
        "no second Backup starts while the first one runs"
    );

    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = succeeded_status();
        backup["metadata"]["creationTimestamp"] = "2026-11-22T10:29:00Z".into();
    });
    let expected = "`leeward-minio-a-1122-1` belongs to an earlier state of the change, so it does not prove the current one";
    backup_check(&fixture, now, &SELECT_TEST_BACKUP).assert_outcome("failed", expected);
    assert_eq!(
        backup_check(&fixture, now, &["--test-backup"]).outcome,
        "waiting"
    );

    // The label records which revision each test backup belongs to.
    let revision_labels: Vec<Value> = fixture
        .api
        .objects(BACKUP_RESOURCE)
        .iter()
        .map(|backup| backup["metadata"]["labels"]["leeward/change"].clone())
        .collect();
    assert!(
        revision_labels.len() == 2 && revision_labels[0] != revision_labels[1],
        "{revision_labels:?}"
    );
}

#[test]
fn a_succeeded_backup_that_is_being_deleted_fails() {
    let fixture = IncidentFixture::applied();
    backup_check(&fixture, "2026-11-22T10:00:00Z", &["--test-backup"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = succeeded_status();
        backup["metadata"]["deletionTimestamp"] = "2026-11-22T10:06:00Z".into();
        backup["metadata"]["finalizers"] = json!(["percona.com/delete-backup"]);
    });
    let message =
        "`leeward-minio-a-1122-1` Succeeded, and is being deleted since 2026-11-22T10:06:00Z";

    for flags in [&[][..], &SELECT_TEST_BACKUP] {
        let check = backup_check(&fixture, "2026-11-22T10:07:00Z", flags);
        check.assert_outcome("failed", message);
        assert_eq!(check.next_command, "", "{flags:?}");
    }
}
