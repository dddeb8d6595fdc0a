//! Tests of the test backups and binlogs on an S3 target.

use serde_json::json;

use super::stored_world::{StoredWorld, assert_mentions};
use crate::support::repo::NOW;
use crate::support::stored_backup::binlog;
use crate::support::two_sites::SITES;

/// Nobody runs the `rclone` commands here, so the second outage meets the binlogs of the first.
#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_outages_in_a_row_end_with_the_original_files() {
    let mut stored = StoredWorld::with_s3_target();
    let first_commit = stored.world.person.rev_parse("main");
    let server = format!(
        "--s3-provider Other --s3-env-auth --s3-endpoint {} --s3-region us-east-1",
        stored.new.endpoint()
    );

    for folder in ["binlogs", "binlogs-2"] {
        let report = stored.play_outage();
        let verification = stored.report("leeward backups --verify").to_string();
        assert!(
            verification.contains(&format!("\"new-{folder}\"")),
            "{verification}"
        );
        let copy = stored.report("leeward backups --cluster eu:shop/db --copy-to old");
        assert_mentions(&copy["script"], &format!("eu/db/{folder}"));

        let world = &mut stored.world;
        for (site, cluster) in SITES.iter().zip(report.clusters()) {
            let command = format!("rclone delete :s3:dr/{site}/db/ {server} --include '/db-2026");
            assert_mentions(&cluster["hints"][0], &command);
            let command = format!("&& rclone delete :s3:dr/{site}/db/{folder}/ {server}");
            assert_mentions(&cluster["hints"][0], &command);
        }
        assert!(world.run_deletions(&report));

        for text in [world.advance_text(), world.only_open_pull().body] {
            for site in SITES {
                let command =
                    format!("rclone delete :s3:dr/{site}/db/{folder}/ {server} --include");
                assert!(text.contains(&command), "{text}");
            }
        }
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

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_stay_if_a_backup_or_another_cluster_may_need_them() {
    let mut stored = StoredWorld::with_s3_target();
    let report = stored.play_outage();

    // The command leaves a running Backup, which will need the binlogs.
    stored.world.sites[1].api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "running", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "storageName": "new"},
        "status": {"state": "Running"},
    }));

    // The nodes of `eu` had purged the binlogs that follow its backup from before the outage.
    stored.old.change("pxc", |objects| {
        objects.retain(|key, _| !key.starts_with("eu/binlogs/"));
        objects.extend(binlog("eu/binlogs", NOW, "130-150"));
    });
    let [eu, us] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "no other backup is known to restore");
    assert_mentions(&eu["hint"], "leeward backups ");
    assert_mentions(&us["hint"], "kubectl delete ");
    assert!(!us["hint"].to_string().contains("binlog"), "{us}");

    stored.world.sites[1].delete_backup("running");
    assert!(stored.world.run_deletions(&report));
    let [eu, us] = stored.cleanup_findings("binlogs-left");
    assert_mentions(&eu["fact"], "they continue Backup `cron-db-");
    assert!(eu["hint"].is_null(), "{eu}");
    assert_mentions(&us["hint"], "rclone delete :s3:dr/us/db/binlogs/ ");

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

    stored.world.sites[1].api.deny("get", "secrets");
    let [_, us] = stored.cleanup_findings("binlogs-left");
    assert_mentions(&us["fact"], "that folder was not read");
    assert!(!us.to_string().contains("rclone"), "{us}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_outage_before_the_cleanup_ends_together_with_the_first() {
    let mut stored = StoredWorld::with_s3_target();
    let first_commit = stored.world.person.rev_parse("main");
    stored.play_outage();
    let report = stored.play_outage();
    for folder in ["binlogs", "binlogs-2"] {
        let command = format!("rclone delete :s3:dr/eu/db/{folder}/ ");
        assert_mentions(&report.clusters()[0]["hints"][0], &command);
    }

    let world = &mut stored.world;
    assert!(world.run_deletions(&report));
    let alone = world.follow("leeward plan --incident old-1122 --stage cleanup");
    assert!(alone.stderr.contains("--incident old-1122-2"), "{alone:?}");

    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    assert_eq!(world.advance().state(), "idle");
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
}
