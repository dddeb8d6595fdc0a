//! A repair with access to the clusters: the pause, `--direct`, `preview` and `verify`.

use serde_json::{Value, json};

use super::{CLUSTER_PATH, REPAIR, merge, offline_sites, plan, plan_live, run, run_live};
use crate::support::merged_incident::{collector_deployment, collector_pod, running_since};
use crate::support::stored_sites::{StoredSites, unwrapped};

fn set_state(stored: &StoredSites, site: &str, state: &str) {
    let api = stored.site(site).api;
    api.change(CLUSTER_PATH, |cluster| {
        cluster["status"]["state"] = json!(state);
    });
}

#[test]
fn only_the_site_that_is_not_ready_is_paused() {
    let stored = StoredSites::start();
    set_state(&stored, "us", "error");
    let flags = format!("{REPAIR} --region eu-1");
    let planned = plan_live(&stored, &flags);
    assert_eq!(planned.steps(), [1, 2]);
    planned.assert_lacks("collector-not-checked");

    // The suggested command repeats the access, so that it makes the same decision.
    let next = planned.report["next"].as_str().unwrap();
    stored.sites.run_and_merge(next);
    assert_eq!(stored.sites.build_spec("eu")["pitr"]["enabled"], true);
    assert_eq!(stored.sites.build_spec("us")["pitr"]["enabled"], false);

    // The pause makes the cluster ready, which is no reason to end it.
    set_state(&stored, "us", "ready");
    assert_eq!(plan_live(&stored, &flags).report["files"], json!([]));

    // A cluster that fails before it has the new settings gets the pause afterwards.
    set_state(&stored, "eu", "error");
    merge(
        &stored.sites,
        &format!("{flags} --kubeconfig ../kubeconfig"),
    );
    assert_eq!(stored.sites.build_spec("eu")["pitr"]["enabled"], false);
}

#[test]
fn an_unreachable_site_is_paused_and_does_not_hold_up_the_other() {
    let stored = StoredSites::start();
    stored.site("us").api.set_down(true);
    let flags = format!("{REPAIR} --region eu-1");

    let planned = plan_live(&stored, &flags);
    planned.assert_has("warn", "collector-not-checked", "may be failing");
    assert_eq!(planned.steps(), [1, 2]);
}

#[test]
fn without_access_the_collector_is_paused_and_the_plan_says_why() {
    let planned = plan(&offline_sites(), &format!("{REPAIR} --region eu-1"));
    assert_eq!(planned.steps(), [2, 2]);
    let hint = planned.assert_has("warn", "collector-not-checked", "may be failing");
    assert_eq!(hint, "--context NAME");
}

#[test]
fn only_a_site_with_backups_is_told_that_they_keep_the_old_settings() {
    let stored = StoredSites::start();
    stored.site("us").add_backup("nightly", "03:00", 100);
    let plan_for = |site: &str| {
        plan_live(
            &stored,
            &format!("{REPAIR} --region eu-1 --cluster {site}:db"),
        )
    };

    plan_for("eu").assert_lacks("backups-keep-settings");
    let hint = plan_for("us").assert_has("warn", "backups-keep-settings", "`old`");
    assert!(
        hint.contains(r#"{"status":{"s3":{"region":"eu-1"}}}"#),
        "{hint}"
    );
}

#[test]
fn a_cleanup_warns_until_a_backup_has_the_new_settings_and_none_has_the_old() {
    let stored = StoredSites::start();
    let site = stored.site("us");
    site.add_backup("nightly", "03:00", 100);
    run_live(
        &stored,
        &format!("propose {REPAIR} --region eu-1 --cluster us:db"),
    )
    .success();
    stored.sites.repo.fast_forward("leeward/old-1122/protect");
    stored.apply();
    let cleanup = || plan_live(&stored, "--stage cleanup --cluster us:db");

    cleanup().assert_has("warn", "repair-unproven", "`old`");
    let hint = cleanup().assert_has("warn", "backups-keep-settings", "`old`");
    assert!(hint.contains(" --context us "), "{hint}");

    site.add_backup("later", "09:00", 200);
    cleanup().assert_lacks("repair-unproven");
    cleanup().assert_has("warn", "backups-keep-settings", "`old`");
}

#[test]
fn the_direct_script_sets_a_field_and_its_failback_removes_it() {
    let stored = StoredSites::start();
    let path = "/spec/backup/storages/old/s3/forcePathStyle";
    let flags = format!("{REPAIR} --cluster eu:db --path-style true");
    let script = run_live(&stored, &format!("plan {flags} --direct"))
        .success()
        .stdout;
    let operation = json!({"op": "add", "path": path, "value": true});
    assert!(script.contains(&operation.to_string()), "{script}");

    merge(&stored.sites, &flags);
    let script = run(&stored.sites, "plan --stage failback --direct")
        .success()
        .stdout;
    let operation = json!({"op": "remove", "path": path});
    assert!(script.contains(&operation.to_string()), "{script}");
}

#[test]
fn preview_shows_the_new_value_in_the_live_cluster() {
    let stored = StoredSites::start();
    run_live(
        &stored,
        &format!("propose {REPAIR} --cluster eu:db --region eu-1"),
    )
    .success();

    let preview = run_live(&stored, "preview --head leeward/old-1122/protect --details");
    let text = unwrapped(&preview);
    assert!(
        text.contains("storages.old.s3.region") && text.contains("eu-1"),
        "{preview:?}"
    );
}

#[test]
fn verify_waits_until_the_collector_has_the_new_values() {
    let stored = StoredSites::start();
    let flags = "--cluster eu:db --region eu-1 --collector-timeout 7200 --kubeconfig ../kubeconfig";
    merge(&stored.sites, &format!("{REPAIR} {flags}"));
    let spec = stored.sites.build_spec("eu");
    let api = stored.site("eu").api;
    api.change(CLUSTER_PATH, |cluster| {
        cluster["spec"]["backup"] = spec.clone();
    });
    let mut pod = collector_pod("db-pitr-y", 0, &running_since("2026-11-22T09:00:00Z"));
    pod["metadata"]["namespace"] = json!("shop");
    api.put(pod);
    api.set_pod_log("db-pitr-y", "initializing collector\n");

    let check_collector = |region: &str, timeout: &str| -> Value {
        let mut deployment = collector_deployment(&spec["storages"]["old-binlogs"]["s3"], 1);
        deployment["metadata"]["name"] = json!("db-pitr");
        deployment["metadata"]["namespace"] = json!("shop");
        let variables = &mut deployment["spec"]["template"]["spec"]["containers"][0]["env"];
        variables.as_array_mut().unwrap().extend([
            json!({"name": "DEFAULT_REGION", "value": region}),
            json!({"name": "TIMEOUT_SECONDS", "value": timeout}),
        ]);
        api.put(deployment);

        let run = run_live(
            &stored,
            "verify --cluster eu:db --wait-timeout 0 --format json",
        );
        let verdict: Value =
            serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{run:?}"));
        let mut checks = verdict["checks"]
            .as_array()
            .unwrap_or_else(|| panic!("{run:?}"))
            .iter();
        let check = checks.find(|check| check.to_string().contains("`db-pitr`"));
        check.unwrap_or_else(|| panic!("{run:?}")).clone()
    };

    for (region, timeout, expected) in [
        ("us-east-1", "3600.00", "lacks `s3.region: eu-1`"),
        ("eu-1", "3600.00", "lacks `pitr.timeoutSeconds: 7200`"),
        ("eu-1", "7200.00", "runs and uploads"),
    ] {
        let check = check_collector(region, timeout);
        assert!(check.to_string().contains(expected), "{check}");
    }
}
