//! Tests that a cleanup waits for the backups of the outage, and how a person ends that sooner.

use super::stored_world::{StoredWorld, assert_mentions};
use crate::support::stored_backup::Objects;
use crate::support::two_sites::{CONFIG, MANIFEST};

#[test_with::executable(kubectl, rclone)]
#[test]
fn the_only_readable_backup_stays_if_the_original_storage_fails_again() {
    let mut stored = StoredWorld::with_retention(CONFIG, |repo| {
        repo.replace(MANIFEST, "enabled: true", "enabled: false");
    });
    stored.play_outage();
    stored.outlast_retention();

    stored.old_faults.set_down(true);
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "has found a newer complete backup");
    assert_mentions(&eu["fact"], "is not checked: ");
    let command = eu["hint"].as_str().unwrap();
    let script = stored.print_script(&format!("{command} --storage new --delete-script all"));
    assert!(!script.contains("delete_backup"), "{script}");

    stored.old_faults.set_down(false);
    let script = stored.print_script(command);
    assert!(
        script.contains("no backup is known to restore 2026-11-22 "),
        "{script}"
    );
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn the_history_on_the_target_stays_until_a_person_gives_it_up() {
    let mut stored = StoredWorld::with_s3_target();
    stored.old.change("pxc", Objects::clear);
    let report = stored.play_outage();
    let failback = stored.world.pulls()[2].body.clone();
    assert!(
        failback.contains("no longer has the last backup from before the incident"),
        "{failback}"
    );
    let hint = (failback.split('`'))
        .find(|text| text.starts_with("leeward backups") && text.contains("--verify"));
    let verified = stored.shell(hint.expect(&failback));
    assert_eq!(verified.code, 1, "{verified:?}");

    assert_eq!(report.state(), "waiting", "{:#}", report.0);
    let message = &report.clusters()[0]["message"];
    assert_mentions(message, "until about 2026-11-2");
    stored.run_scripts(&report);
    assert_eq!(stored.world.advance().state(), "waiting");

    let waited = stored.shell("leeward advance --wait --wait-timeout 20");
    assert!(
        waited.code == 0 && !waited.stderr.contains("waiting for"),
        "{waited:?}"
    );

    let listing = stored.report("leeward backups --cluster eu:shop/db");
    let copy = stored.report(listing["next"].as_str().unwrap());
    assert_mentions(&copy["script"], "eu/db/binlogs");

    let flags = message.as_str().unwrap().rsplit('`').nth(1).unwrap();
    for hint in report.hints() {
        let script = stored.print_script(&format!("{hint} {flags}"));
        assert!(
            script.contains("no backup is known to restore 2026-11-22 "),
            "{script}"
        );
        stored.shell(&script).success();
    }
    assert!(stored.new.objects("dr").is_empty());
    stored.world.advance().assert_reasons(["approval"; 2]);
}
