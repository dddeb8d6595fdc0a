//! Deletes or changes objects of a good backup. Each damage that breaks a restore has to be found.

use std::path::Path;

use serde_json::json;

use crate::incident::environment::BUCKET;
use crate::restore::environment::{BINLOGS_ON_A, FIRST_BACKUP, RestoreEnv};
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::testbed::Testbed;
use crate::testbed::s3_server::S3Server;

const MIDDLE_CHUNK: &str = "/mysql.ibd.00000000000000000001";

/// Each variant holds the start of the affected keys, after the backup's name.
#[derive(Debug, Clone, Copy)]
enum Damage {
    Delete(&'static str),
    ChangeLastByte(&'static str),
}

const DAMAGES: [Damage; 5] = [
    Damage::Delete(MIDDLE_CHUNK),
    Damage::Delete("/shop/orders.ibd."),
    Damage::Delete(".sst_info/"),
    Damage::Delete("/"),
    Damage::ChangeLastByte("/shop/orders.ibd.00000000000000000000"),
];

pub(crate) fn finds_each_damage_that_breaks_a_restore(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["damage-a", "damage-b"], &json!({}));
    let test_backup = env.start_move();
    env.resume();
    let written = env.finish_writing();

    let verification = env.verify(&["--deep"], SUCCESS);
    let manifest = verification.manifest_with_pitr(&test_backup);
    let key = backup_key(&env, &test_backup);
    let saved = env.sandbox.folder("saved");
    let (folder, _) = key.rsplit_once('/').unwrap();
    env.incident
        .storage_b
        .get_folder(&format!("{BUCKET}/{folder}"), &saved.join(folder))
        .unwrap();

    for damage in DAMAGES {
        damage.apply(&env.incident.storage_b, &key, &saved);
        let restored = env.restore_elsewhere(manifest);
        assert!(restored.is_err(), "{damage:?} does not break the restore");

        let verification = env.verify(&[], FOUND);
        verification.assert_check("objects", "failed");
        let report = env.verify_backups(&["--deep"], FOUND);
        assert_eq!(report.data_state(&test_backup), "damaged", "{damage:?}");

        // The manifest falls back to the backup on A.
        let fallback = verification.manifest_with_pitr(FIRST_BACKUP);
        env.assert_manifest_skips_nothing(&report, fallback);

        env.incident.storage_b.put_folder(&saved, BUCKET).unwrap();
    }

    env.verify_backups(&["--deep"], SUCCESS);
    env.assert_restores(manifest, written);
}

pub(crate) fn writes_no_manifest_for_the_copy_of_a_damaged_backup(testbed: &Testbed) {
    let mut env = RestoreEnv::start(testbed, ["damaged-copy-a", "damaged-copy-b"], &json!({}));
    env.back_up("second", "minio-a");
    env.start_move();
    env.resume();
    env.finish_writing();

    let chunk = backup_key(&env, FIRST_BACKUP) + MIDDLE_CHUNK;
    env.incident.storage_a.remove(BUCKET, &chunk).unwrap();
    let restored = env.restore_elsewhere(&env.manifest_for(FIRST_BACKUP));
    assert!(restored.is_err(), "the damage does not break the restore");

    let report = env.verify_backups(&[], FOUND);
    let on_old_storage = env.assert_continuous(&report, "second", BINLOGS_ON_A);

    let copies = env.copy_backups(FOUND);
    assert_eq!(copies.keys().collect::<Vec<_>>(), ["second"]);
    env.incident.storage_a.stop();
    env.assert_restores(&copies["second"], on_old_storage);
}

impl Damage {
    /// `saved` has the undamaged objects.
    fn apply(self, storage: &S3Server, backup_key: &str, saved: &Path) {
        match self {
            Self::Delete(start) => {
                let objects = storage.objects(BUCKET, &format!("{backup_key}{start}"));
                let targets: Vec<String> = objects
                    .unwrap()
                    .iter()
                    .map(|(key, _)| format!("it/{BUCKET}/{key}"))
                    .collect();
                let mut args = vec!["rm"];
                args.extend(targets.iter().map(String::as_str));
                storage.mc(&args).unwrap();
            }
            Self::ChangeLastByte(name) => {
                let key = format!("{backup_key}{name}");
                let mut bytes = std::fs::read(saved.join(&key)).unwrap();
                *bytes.last_mut().unwrap() ^= 1;
                storage.put(BUCKET, &key, &bytes).unwrap();
            }
        }
    }
}

/// Returns the common start of the keys of a backup's objects.
pub(in crate::restore) fn backup_key(env: &RestoreEnv<'_>, backup: &str) -> String {
    let status = env.backup_status(backup);
    let destination = status["destination"].as_str().unwrap();
    let key = destination.strip_prefix(&format!("s3://{BUCKET}/"));
    key.unwrap().to_owned()
}
