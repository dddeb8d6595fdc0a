//! Tests of the test backups and binlogs on an S3 target.

use serde_json::json;

use super::stored_world::{StoredWorld, assert_mentions};
use crate::support::repo::NOW;
use crate::support::stored_backup::binlog;
use crate::support::two_sites::SITES;

/// Nobody runs the scripts here, so the second outage meets the binlogs of the first.
#[test_with::executable(kubectl, rclone)]
#[test]
fn two_outages_in_a_row_end_with_the_original_files() {
    let mut stored = StoredWorld::with_s3_target();
    let first_commit = stored.world.person.rev_parse("main");

    for folder in ["binlogs", "binlogs-2"] {
        stored.play_outage();
        let verification = stored.report("leeward backups --verify").to_string();
        assert!(
            verification.contains(&format!("\"new-{folder}\"")),
            "{verification}"
        );
        let copy = stored.report("leeward backups --cluster eu:shop/db --copy-to old");
        assert_mentions(&copy["script"], &format!("eu/db/{folder}"));

        let report = stored.outlast_retention();
        assert!(stored.world.run_deletions(&report));

        let text = stored.world.advance_text();
        let body = stored.world.only_open_pull().body;
        for site in SITES {
            let command = format!(
                "leeward backups --cluster {site}:shop/db --context {site} --read-secrets --delete-script"
            );
            assert!(
                text.contains(&command) && body.contains(&command),
                "{text}{body}"
            );
            let step = format!("\ndelete_binlogs dr/{site}/db/{folder}\n");
            assert!(stored.print_script(&command).contains(&step));
        }

        let world = &mut stored.world;
        world.merge_and_apply();
        assert_eq!(world.advance().state(), "idle");
        assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
        world.pass_minutes(14 * 60);
    }

    let pulls = stored.world.pulls();
    assert_eq!(pulls.len(), 8);
    assert!(
        pulls[4].body.contains("the new binlog folder is empty"),
        "{}",
        pulls[4].body
    );
    for pull in pulls {
        assert!(!pull.body.contains("is not empty"), "{}", pull.body);
    }
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn binlogs_stay_if_a_backup_or_another_cluster_may_need_them() {
    let mut stored = StoredWorld::with_s3_target();
    stored.play_outage();
    let report = stored.outlast_retention();
    let hints = report.hints();

    // The script leaves a running Backup, which will need the binlogs.
    stored.world.sites[1].api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "running", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "storageName": "new"},
        "status": {"state": "Running"},
    }));

    // The nodes of `eu` had purged the binlogs that follow all but its newest backup.
    let remaining = format!("{}-150", stored.last_transaction);
    stored.old.change("pxc", |objects| {
        objects.retain(|key, _| !key.starts_with("eu/binlogs/"));
        objects.extend(binlog("eu/binlogs", NOW, &remaining));
    });
    for (hint, reason) in hints
        .iter()
        .zip(["they continue Backup", "`running` stays"])
    {
        let script = stored.print_script(hint);
        assert!(
            script.contains("\ndelete_backup ") && script.contains(reason),
            "{script}"
        );
        assert!(!script.contains("delete_binlogs"), "{script}");
    }

    assert!(stored.world.run_deletions(&report));
    let [eu, us] = stored.cleanup_findings("binlogs-left");
    assert_mentions(&eu["fact"], "they continue Backup `");
    assert!(eu["hint"].is_null(), "{eu}");
    assert_eq!(us["hint"], hints[1]);

    let person = &stored.world.person;
    let replica = person
        .read("us/db.yaml")
        .replace("name: db", "name: replica")
        .replace(&stored.old.endpoint(), &stored.new.endpoint())
        .replace("pxc/us/", "dr/us/db/");
    person.write("asia/db.yaml", &replica);
    person.write("asia/kustomization.yaml", "resources:\n  - db.yaml\n");
    person.commit("Add a cluster that shares the folder");
    stored.world.push();
    let [_, us] = stored.cleanup_findings("binlogs-left");
    assert_mentions(&us["fact"], "`asia:shop/replica` has a storage");
    assert!(us["hint"].is_null(), "{us}");
    assert!(!stored.print_script(&hints[1]).contains("delete_binlogs"));

    stored.world.sites[1].api.deny("get", "secrets");
    let [_, us] = stored.cleanup_findings("binlogs-left");
    assert_mentions(&us["fact"], "that folder was not read");
    assert!(!us.to_string().contains("--delete-script"), "{us}");
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn an_outage_before_the_cleanup_ends_together_with_the_first() {
    let mut stored = StoredWorld::with_s3_target();
    let first_commit = stored.world.person.rev_parse("main");
    stored.play_outage();
    stored.play_outage();
    let report = stored.outlast_retention();
    stored.run_scripts(&report);
    assert!(stored.new.objects("dr").is_empty());

    let world = &mut stored.world;
    let alone = world.follow("leeward plan --incident old-1122 --stage cleanup");
    assert!(alone.stderr.contains("--incident old-1122-2"), "{alone:?}");

    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    assert_eq!(world.advance().state(), "idle");
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
}
