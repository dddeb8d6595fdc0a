//! Tests of the backups in a buffer.

use serde_json::{Value, json};

use super::stored_world::{StoredWorld, assert_mentions};

const LIST_BACKUPS: &str = "leeward backups --cluster us:shop/db --storage buffer";

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_volume_is_named_with_its_restore_and_its_deletion() {
    let mut stored = StoredWorld::with_buffer();
    let first_commit = stored.world.person.rev_parse("main");
    let report = stored.play_outage();
    let us = &report.clusters()[1];
    assert_mentions(&us["message"], "20.0 GiB in total");
    assert_mentions(&us["message"], "Other backups restore the same times");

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
        let command = format!(
            "kubectl delete persistentvolumeclaims xb-{name} --ignore-not-found -n shop --context us"
        );
        assert_mentions(&us["hints"][0], &format!("&& {command}"));
    }
    insta::assert_snapshot!(text);

    let world = &mut stored.world;
    let plan = world.follow("leeward plan --stage cleanup").stdout;
    for hint in report.hints() {
        assert!(plan.contains(&hint), "{plan}");
    }
    assert!(world.run_deletions(&report));
    world.advance();
    world.merge_and_apply();
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn volumes_stay_without_a_newer_complete_backup() {
    let mut stored = StoredWorld::with_buffer();
    stored.play_outage();

    // Only the backup from before the outage stays complete.
    let first = stored.report("leeward backups --cluster us:shop/db")["backups"][0].take();
    let path = first["destination"]
        .as_str()
        .unwrap()
        .strip_prefix("s3://pxc/")
        .unwrap();
    stored.old.change("pxc", |objects| {
        objects.retain(|key, _| {
            key.starts_with("eu/") || key.starts_with(path) || !key.contains("ibdata1")
        });
    });
    let [eu, us] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["hint"], "persistentvolumeclaims");
    assert!(!us.to_string().contains("kubectl"), "{us}");
    assert_eq!(stored.report(LIST_BACKUPS)["deletions"], json!([]));

    let person = &stored.world.person;
    person.replace("leeward.yaml", "readSecrets: true\n", "");
    person.commit("Forbid reading Secrets");
    stored.world.push();
    let [eu, _] = stored.cleanup_findings("backups-held");
    assert_mentions(&eu["fact"], "the Backups stay until");
    let listing = stored.report(eu["hint"].as_str().unwrap());
    assert_mentions(&listing["deletions"][0]["data_commands"][0], "--context eu");
}
