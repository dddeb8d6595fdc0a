//! Restores during an incident in which the storage and the first target are both down. A person only
//! runs `advance`, merges, and runs the printed deletions.

use serde_json::{Value, json};

use super::two_sites::TwoSites;
use crate::advance::sites::fail_backup;
use crate::restore::commands::CONTEXT;
use crate::restore::environment::{BINLOGS_ON_A, FIRST_BACKUP, RestoreEnv};
use crate::restore::report::items;
use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::testbed::Testbed;

pub(crate) fn advance_goes_to_the_buffer_then_to_the_target_then_home(testbed: &Testbed) {
    let settings = json!({
        "forge": "gitea",
        "readSecrets": true,
        "failbackAfterMinutes": 0,
        "targets": {"buffer": {"type": "filesystem", "size": "1Gi", "storageClass": "kwok-volume"}},
        "targetOrder": ["minio-b", "buffer"],
    });
    let env = RestoreEnv::start(testbed, ["buffered-a", "buffered-b"], &json!({}));
    let mut sites = TwoSites::start(env, &settings);
    let report = sites.advance();
    assert_eq!(report["state"], "idle", "{report:#}");
    // A probe cannot measure the free space, and the report says so.
    let findings = items(&report["findings"]).iter();
    let ids: Vec<&Value> = findings.map(|finding| &finding["id"]).collect();
    assert_eq!(ids, ["integrity-not-checked"], "{report:#}");
    let time_before = sites.env.mark_time();

    let incident = &mut sites.env.incident;
    incident.storage_a.stop();
    incident.storage_b.stop();
    fail_backup(&incident.pxc, "during", &incident.storage_a);
    sites.advance_until("original-storage");

    // On the buffer, a restore ends with its backup. The approver was told so.
    let body = sites.merged[0]["body"].as_str().unwrap().to_lowercase();
    assert!(
        body.contains("target was skipped: backups would fail on `minio-b`"),
        "{body}"
    );
    assert!(
        body.contains("paused until backups go to s3 again"),
        "{body}"
    );
    assert_volume_restores(&mut sites.env);
    let time_on_buffer = sites.env.mark_time();

    sites.env.incident.storage_b.restart().unwrap();
    sites.advance_until("original-storage");
    let time_on_target = sites.env.mark_time();
    sites.env.wait_for_uploads();
    let report = sites.env.verify_backups(&[], EXTERNAL);
    sites.env.assert_range_restores(&report, time_on_target);

    sites.env.incident.storage_a.restart().unwrap();
    let report = sites.advance_until("refused");
    sites.run_deletion_scripts(&report);
    sites.advance_until("no-failure");
    sites.assert_files_restored();
    let stages: Vec<&str> = sites.merged.iter().map(stage).collect();
    let titles: Vec<&Value> = sites.merged.iter().map(|pull| &pull["title"]).collect();
    assert_eq!(
        stages,
        ["protect", "protect", "resume", "failback", "cleanup"],
        "{titles:#?}"
    );

    // The collector has caught up on A, so no time of the outage is lost.
    let env = &mut sites.env;
    let written = env.finish_writing();
    env.incident.storage_b.stop();
    let report = env.verify_backups(&[], SUCCESS);
    assert_eq!(
        env.assert_continuous(&report, FIRST_BACKUP, BINLOGS_ON_A),
        written
    );
    for time in [time_before, time_on_buffer] {
        env.assert_range_restores(&report, time);
    }
}

fn stage(pull: &Value) -> &str {
    let branch = pull["head"]["ref"].as_str().unwrap();
    branch.rsplit('/').next().unwrap()
}

/// Restores the manifest that `backups` lists for the backup on a volume.
fn assert_volume_restores(env: &mut RestoreEnv<'_>) {
    let cluster = env.incident.cluster_id();
    let args = ["backups", "--cluster", &cluster];
    // A is down, so the sizes of its backups are unknown.
    let report = env.run_json(&[&args[..], &CONTEXT].concat(), EXTERNAL);
    let on_volume = items(&report["backups"])
        .iter()
        .find(|backup| !backup["volume"].is_null())
        .unwrap_or_else(|| panic!("{report:#}"));

    let manifest = serde_yaml::from_str(on_volume["restore_manifest"].as_str().unwrap()).unwrap();
    let name = on_volume["name"].as_str().unwrap();
    env.assert_restores(&manifest, env.backed_up_transactions[name]);
}
