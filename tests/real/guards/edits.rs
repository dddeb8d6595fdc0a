//! Lets the real operator judge the preview's warnings about backups.
//!
//! Each case previews an edit, applies it, and lets the schedules and the retention run. The preview
//! has to fail with `--fail-on-risk` exactly if a backup is lost or none comes. The judge reads only
//! that exit code and the Backup objects.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::plan::{leeward_command, repository_files};
use super::{failed_storage, healthy_storage};
use crate::parallel::run_cases;
use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::git;
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::operator::PodExit;
use crate::testbed::pxc_cluster::{PxcCluster, SCHEDULE_TIMEOUT, object_name};

const EVERY_MINUTE: &str = "* * * * *";
/// The number of backups that the schedule keeps before an edit.
const KEPT: usize = 2;
/// The operator reconciles a cluster every five seconds, and prunes each time.
const PRUNING_TIME: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The name of an edit, and its patch for `spec.backup`.
type Edit = (&'static str, fn() -> Value);

const EDITS: [Edit; 14] = [
    ("a move under the same name", || {
        only(&schedule("often", EVERY_MINUTE, "new", KEPT))
    }),
    ("a move under a new name", || {
        only(&schedule("renamed", EVERY_MINUTE, "new", KEPT))
    }),
    ("a lower count", || {
        only(&schedule("often", EVERY_MINUTE, "old", 1))
    }),
    ("a lower count under a new name", || {
        only(&schedule("renamed", EVERY_MINUTE, "old", 1))
    }),
    ("a higher count", || {
        only(&schedule("often", EVERY_MINUTE, "old", 5))
    }),
    ("an unknown storage", || {
        only(&schedule("often", EVERY_MINUTE, "typo", KEPT))
    }),
    ("an invalid cron", || {
        only(&schedule("often", "* * * *", "old", KEPT))
    }),
    ("another spelling of the cron", || {
        only(&schedule("often", "*/1 * * * *", "old", KEPT))
    }),
    ("a yearly schedule instead", || {
        only(&schedule("yearly", "0 0 1 1 *", "old", KEPT))
    }),
    ("no schedule", || json!({"schedule": []})),
    (
        "a bucket that is edited in place",
        || json!({"storages": {"old": {"s3": {"bucket": "moved"}}}}),
    ),
    (
        "the removal of an unused storage",
        || json!({"storages": {"new": null}}),
    ),
    ("a name that is too long", || {
        only(&schedule(&"a".repeat(58), EVERY_MINUTE, "old", KEPT))
    }),
    ("binlogs on volumes", || {
        let claim =
            json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}});
        let volumes = json!({"type": "filesystem", "volume": {"persistentVolumeClaim": claim}});
        json!({"pitr": {"enabled": true, "storageName": "nas"}, "storages": {"nas": volumes}})
    }),
];

pub(crate) fn the_preview_warns_exactly_if_a_backup_is_lost_or_none_comes(testbed: &Testbed) {
    // Start the operator before the cases need it.
    testbed.operator();

    run_cases(&EDITS, |edit| {
        let patch = edit();
        let settings = json!({
            "pitr": {"enabled": false},
            "schedule": [schedule("often", EVERY_MINUTE, "old", KEPT)],
            "storages": {"old": failed_storage("old"), "new": healthy_storage("new")},
        });
        let pxc = PxcCluster::create_ready(testbed, &settings);
        let has_warned = fails_the_gate(&pxc, &patch);

        let mut seen = BTreeSet::new();
        let old: Vec<Value> = (0..KEPT)
            .map(|_| complete_next_backup(&pxc, &mut seen).unwrap())
            .collect();
        pxc.patch_backup_spec(&patch);

        let harm = find_harm(&pxc, &old);
        assert_eq!(
            has_warned,
            harm.is_some(),
            "the operator's result: {harm:?}"
        );
    });
}

fn schedule(name: &str, cron: &str, storage: &str, count: usize) -> Value {
    let retention = json!({"type": "count", "count": count, "deleteFromStorage": true});
    json!({"name": name, "schedule": cron, "storageName": storage, "retention": retention})
}

fn only(schedule: &Value) -> Value {
    json!({"schedule": [schedule]})
}

/// Previews the edit from Git alone.
fn fails_the_gate(pxc: &PxcCluster<'_>, backup_patch: &Value) -> bool {
    let folder = pxc.testbed.folder(&format!("edited-{}", pxc.namespace));
    let mut edited = pxc.manifest.clone();
    merge_patch(&mut edited["spec"]["backup"], backup_patch);

    git::run(&folder, &["init", "-q", "-b", "main"]);
    std::fs::create_dir_all(folder.join("pxc")).unwrap();
    for manifest in [&pxc.manifest, &edited] {
        for (path, text) in repository_files(manifest) {
            std::fs::write(folder.join(path), text).unwrap();
        }
        git::run(&folder, &["add", "-A"]);
        git::run(&folder, &["commit", "-q", "-m", "Change the cluster"]);
    }

    let output = leeward_command(pxc.testbed, &folder)
        .args(["preview", "--base", "HEAD~", "--git-only", "--fail-on-risk"])
        .output()
        .unwrap();
    assert!(
        matches!(output.status.code(), Some(FOUND | REFUSED)),
        "{output:?}"
    );
    output.status.code() == Some(REFUSED)
}

/// Lets the next Backup that is not in `seen` succeed, and returns it. Returns `None` if none comes,
/// or if the operator does not let it finish.
fn complete_next_backup(pxc: &PxcCluster<'_>, seen: &mut BTreeSet<String>) -> Option<Value> {
    let deadline = Instant::now() + SCHEDULE_TIMEOUT;
    while Instant::now() < deadline {
        for backup in pxc.backups() {
            let has_started = backup["status"]["destination"].is_string();
            if has_started && seen.insert(object_name(&backup).to_owned()) {
                let (operator, name) = (pxc.operator, object_name(&backup));
                let pod = operator.wait_for_backup_pod(&pxc.namespace, name).ok()?;
                operator.terminate_pod(&pod, PodExit::Succeeded).unwrap();
                return operator
                    .wait_for_backup(&pxc.namespace, name, "Succeeded")
                    .ok();
            }
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    None
}

/// Without the edit, the next backup would replace the oldest of `old`, in the same place.
fn find_harm(pxc: &PxcCluster<'_>, old: &[Value]) -> Option<String> {
    // A Backup from before the operator has seen the edit says nothing about it.
    std::thread::sleep(PRUNING_TIME);
    let mut seen = (pxc.backups().iter())
        .map(|backup| object_name(backup).to_owned())
        .collect();
    let Some(new) = complete_next_backup(pxc, &mut seen) else {
        return Some("no backup has come".to_owned());
    };
    std::thread::sleep(PRUNING_TIME);

    let backups = pxc.backups();
    let is_deleted = |backup: &Value| {
        let current = backups
            .iter()
            .find(|other| object_name(other) == object_name(backup));
        current.is_none_or(|current| current["metadata"].get("deletionTimestamp").is_some())
    };
    let is_replaced =
        |index: usize, backup: &Value| index == 0 && backup["status"]["s3"] == new["status"]["s3"];
    (old.iter().enumerate())
        .find(|(index, backup)| is_deleted(backup) && !is_replaced(*index, backup))
        .map(|(_, backup)| format!("{} is lost", object_name(backup)))
}
