//! Tests of the backups in a buffer.

use serde_json::{Value, json};

use super::stored_world::{StoredWorld, assert_mentions};

const LIST_BACKUPS: &str = "leeward backups --cluster us:shop/db --storage buffer";

#[test_with::executable(kubectl, rclone)]
#[test]
fn each_volume_is_named_with_its_restore_and_its_deletion() {
    let mut stored = StoredWorld::with_buffer();
    let first_commit = stored.world.person.rev_parse("main");
    stored.play_outage();
    let report = stored.outlast_retention();
    let us = &report.clusters()[1];
    assert_mentions(&us["message"], "20.0 GiB in total");
    let script = stored.print_script(us["hints"][0].as_str().unwrap());

    let listing = stored.report(LIST_BACKUPS);
    let text = stored.world.follow(LIST_BACKUPS).success().stdout;
    let backups = listing["backups"].as_array().unwrap();
    assert_eq!(backups.len(), 2, "{listing:#}");
    for backup in backups {
        let name = backup["name"].as_str().unwrap();
        assert_eq!(
            backup["volume"],
            json!({"claim": format!("xb-{name}"), "bytes": 10_u64 << 30})
        );
        let restore: Value =
            serde_yaml::from_str(backup["restore_manifest"].as_str().unwrap()).unwrap();
        assert_eq!(
            restore["spec"],
            json!({"pxcCluster": "db", "backupName": name})
        );

        assert_mentions(&us["message"], &format!("`xb-{name}` (10.0 GiB)"));
        let step = format!("\ndelete_backup_and_claim {name} xb-{name}\n");
        assert!(script.contains(&step), "{script}");
    }
    insta::assert_snapshot!(text);

    let plan = stored.world.follow("leeward plan --stage cleanup").stdout;
    for hint in report.hints() {
        assert!(plan.contains(&hint), "{plan}");
    }
    stored.run_scripts(&report);
    let world = &mut stored.world;
    world.advance();
    world.merge_and_apply();
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn volumes_stay_without_a_newer_complete_backup() {
    let mut stored = StoredWorld::with_buffer();
    stored.play_outage();
    stored.outlast_retention();

    stored.old.change("pxc", |objects| {
        objects.retain(|key, _| key.starts_with("eu/") || !key.contains("ibdata1"));
    });
    let [eu, _] = stored.cleanup_findings_of(["backups-held", "restore-points-kept"]);
    assert_mentions(&eu["fact"], "All of that can be deleted now");
    assert_eq!(stored.report(LIST_BACKUPS)["deletions"], json!([]));

    let person = &stored.world.person;
    person.replace("leeward.yaml", "readSecrets: true\n", "");
    person.commit("Forbid reading Secrets");
    stored.world.push();
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "no check with `--read-secrets`");
    let script = stored.print_script(eu["hint"].as_str().unwrap());
    assert!(script.contains("\ndelete_backup_and_claim "), "{script}");
}
