//! Tests that no command prints a deletion which loses the only backup, or times of the outage.

use serde_json::{Value, json};

use super::stored_world::{StoredWorld, assert_mentions};
use crate::support::stored_backup::Objects;
use crate::support::two_sites::{CONFIG, MANIFEST};

const LIST_BACKUPS: &str = "leeward backups --cluster eu:shop/db";

#[track_caller]
fn assert_no_deletion(stored: &mut StoredWorld, lines: &[&str]) {
    for line in lines {
        let run = stored.world.follow(line);
        let output = format!("{}{}", run.stdout, run.stderr);
        assert!(
            !output.contains("kubectl delete") && !output.contains("rclone delete"),
            "{line}: {output}"
        );
    }
}

/// Gives the scheduled Backups the labels by which retention counts them.
fn label_scheduled_backups(stored: &StoredWorld) {
    for site in &stored.world.sites {
        for mut backup in site.backups() {
            let name = backup["metadata"]["name"].as_str().unwrap();
            if !name.starts_with("cron-") {
                continue;
            }

            let schedule = match backup["spec"]["storageName"].as_str() {
                Some("old") => "1a2b3-daily",
                _ => "1a2b3-daily-old-1122",
            };
            backup["metadata"]["labels"] =
                json!({"percona.com/backup-ancestor": schedule, "percona.com/backup-type": "cron"});
            site.api.put(backup);
        }
    }
}

fn hint(finding: &Value) -> &str {
    finding["hint"].as_str().unwrap()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_only_readable_backup_stays_if_the_original_storage_fails_again() {
    let mut stored = StoredWorld::start(CONFIG, |repo| {
        repo.replace(MANIFEST, "enabled: true", "enabled: false");
    });
    stored.play_outage();
    for _ in 0..2 {
        stored.run_schedules();
    }
    label_scheduled_backups(&stored);

    stored.old_faults.set_down(true);
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "finds a newer complete backup");
    assert_mentions(&eu["fact"], "is not checked: ");
    assert_no_deletion(
        &mut stored,
        &[
            "leeward advance",
            "leeward status",
            "leeward plan --stage cleanup",
            "leeward propose --stage cleanup",
            LIST_BACKUPS,
            hint(&eu),
        ],
    );
    let listing = stored.report(hint(&eu));
    assert_eq!(listing["backups"].as_array().unwrap().len(), 2);

    // Retention would have deleted the backups of the outage by now.
    stored.old_faults.set_down(false);
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "restore points lost: 2026-11-22 ");
    assert_mentions(&eu["hint"], "kubectl delete ");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_history_on_the_target_stays_if_the_original_storage_returns_empty() {
    let mut stored = StoredWorld::with_s3_target();
    stored.old.change("pxc", Objects::clear);
    stored.play_outage();
    let failback = &stored.world.pulls()[2].body;
    assert!(
        failback.contains("still have their data was not checked"),
        "{failback}"
    );

    // Retention never deletes Backups that belong to no schedule, so a person has to decide.
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "would keep that for ever");
    assert_mentions(&eu["hint"], "leeward backups ");

    label_scheduled_backups(&stored);
    let [eu, _] = stored.cleanup_findings("restore-points-kept");
    assert_mentions(&eu["fact"], "is known to restore 2026-11-22 ");
    assert_mentions(&eu["fact"], "would keep that until 2026-11-24 03:00 UTC");
    assert_no_deletion(
        &mut stored,
        &[
            "leeward advance",
            "leeward status",
            "leeward plan --stage cleanup",
            LIST_BACKUPS,
        ],
    );

    let early_end = stored.report(hint(&eu));
    assert_mentions(&early_end["deletions"][0]["command"], "kubectl delete ");
    assert_mentions(
        &early_end["deletions"][0]["description"],
        "restore points lost: 2026-11-22 ",
    );
    let copy = stored.report(early_end["next"].as_str().unwrap());
    assert_mentions(&copy["script"], "eu/db/binlogs");

    for _ in 0..2 {
        stored.run_schedules();
    }
    label_scheduled_backups(&stored);
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["hint"], "kubectl delete ");
    assert_mentions(&eu["hint"], "rclone delete :s3:dr/eu/db/binlogs/ ");
}
