//! Long runs in which the real kubectl and rclone delete what an incident leaves behind.

use serde_json::{Value, json};

use super::advance_to_cleanup;
use super::environment::TwoSiteEnv;
use super::sites::{BUCKET, fail_backup};
use crate::support::stored_backup::{Objects, gtid_cache};
use crate::testbed::Testbed;
use crate::testbed::operator::CLUSTER;
use crate::verify_failures::recovery::GitOpsController;

pub(crate) fn two_outages_leave_nothing_on_the_target(testbed: &Testbed) {
    let mut env = TwoSiteEnv::start(testbed, GitOpsController::Flux, ["twice-a", "twice-b"]);
    env.grant_rights();
    env.run_schedules("before");
    let objects_before = env.storage_a.objects(BUCKET, "").unwrap();
    let mut foreign_keys = vec![format!(
        "eu/{CLUSTER}/{CLUSTER}-2020-01-01-00:00:00-full.md5"
    )];
    put_on_target(&env, &foreign_keys);

    for name in ["binlogs", "binlogs-2"] {
        env.storage_a.stop();
        fail_backup(&env.eu.pxc, &format!("during-{name}"), &env.storage_a);

        // The foreign objects stay, so the second outage would get a warning in the first folder.
        let folder = format!("eu/{CLUSTER}/{name}");
        let neighbours = ["notes.txt", "other/binlog_1"].map(|key| format!("{folder}/{key}"));
        let findings = advance_to_cleanup(&mut env, &format!("after-{name}"), |env| {
            let binlogs = env.storage_b.objects(BUCKET, &format!("{folder}/binlog_"));
            assert!(!binlogs.unwrap().is_empty(), "{folder}");
            env.storage_b.put_all(BUCKET, &gtid_cache(&folder)).unwrap();
            put_on_target(env, &[format!("{folder}/last-binlog-set-1")]);
            put_on_target(env, &neighbours);
        });
        for finding in findings {
            assert_ne!(finding["id"], "binlog-folder-not-empty", "{finding}");
            assert_ne!(finding["id"], "binlogs-left", "{finding}");
        }

        let remaining = env.storage_b.objects(BUCKET, "").unwrap();
        let mut remaining: Vec<String> = remaining.into_iter().map(|(key, _)| key).collect();
        remaining.sort();
        foreign_keys.extend(neighbours);
        foreign_keys.sort();
        assert_eq!(remaining, foreign_keys);
    }

    let objects_after = env.storage_a.objects(BUCKET, "").unwrap();
    for object in &objects_before {
        assert!(objects_after.contains(object), "{object:?} is lost");
    }
}

fn put_on_target(env: &TwoSiteEnv<'_>, keys: &[String]) {
    let objects: Objects = keys
        .iter()
        .map(|key| (key.clone(), b"data".to_vec()))
        .collect();
    env.storage_b.put_all(BUCKET, &objects).unwrap();
}

pub(crate) fn the_printed_commands_delete_a_volume(testbed: &Testbed) {
    let env = TwoSiteEnv::start(testbed, GitOpsController::Flux, ["volume-a", "volume-b"]);
    let pxc = &env.eu.pxc;
    let kubectl = format!("kubectl --context eu -n {}", pxc.namespace);
    let list_backups = |flags: &str| -> Value {
        let command = format!(
            "leeward backups --cluster eu:{}/{CLUSTER} --storage buffer --format json {flags}",
            pxc.namespace
        );
        serde_json::from_str(&env.run_script(&command)).unwrap()
    };

    let claim =
        json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}});
    let storage = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
    let patch = json!({"spec": {"backup": {"storages": {"buffer": storage}}}});
    env.run_script(&format!(
        "{kubectl} patch pxc {CLUSTER} --field-manager test --type merge -p '{patch}'"
    ));
    pxc.wait_until_reconciled();
    pxc.create_backup("buffered", "buffer");
    pxc.complete_backup("buffered");

    let report = list_backups("");
    let backup = &report["backups"][0];
    assert_eq!(report["deletions"], json!([]));
    assert_eq!(backup["volume"]["bytes"], 2_u64 << 30);
    let manifest = backup["restore_manifest"].as_str().unwrap();
    env.run_script(&format!(
        "echo '{manifest}' | {kubectl} create --dry-run=server --validate=strict -f -"
    ));

    env.run_schedules("newer");
    let claim = backup["volume"]["claim"].as_str().unwrap();
    let has_claim = || {
        env.run_script(&format!("{kubectl} get pvc -o name"))
            .contains(claim)
    };
    assert_eq!(
        list_backups("")["deletions"],
        json!([]),
        "a person has created it"
    );
    assert!(has_claim());

    let deletion = &list_backups("--delete-script buffered")["deletions"][0];
    env.run_script(deletion["command"].as_str().unwrap());
    assert!(!has_claim());
}
