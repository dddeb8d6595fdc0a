//! A failback checks the original location of the binlogs before it sends them there.

use serde_json::{Value, json};

use super::stored_incident::{KUBECONFIG, StoredIncident, WITH_KEYS};
use crate::support::exit_code::REFUSED;
use crate::support::s3::{KEY_FILE, KEY_VARIABLES, s3_error};
use crate::support::stored_sites::unwrapped;

const CACHE_KEY: &str = "db/gtid-binlog-cache.json";

fn cache(updated_at: &str, gtid_set: &str) -> Vec<u8> {
    let node = json!({"binlogs": {"binlog.000008": gtid_set}});
    let entries = json!({"db-pxc-0.db-pxc.shop.svc.cluster.local": node});
    let cache = json!({"entries": entries, "version": 1, "last_updated_at": updated_at});
    cache.to_string().into_bytes()
}

/// Returns an incident whose original folder has a cache from before the outage.
fn incident_with_cache() -> StoredIncident {
    let incident = StoredIncident::ready_for_failback("failover");
    incident.repair_home();
    let cache = cache("2026-11-22T09:00:00.5Z", "u:1-9");
    incident
        .home
        .put("logs", [(CACHE_KEY.to_owned(), cache)].into());
    incident
}

fn restore() -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "undo", "namespace": "shop"},
        "spec": {"pxcCluster": "db"},
        "status": {"state": "Succeeded", "completed": "2026-11-22T10:30:00Z"},
    })
}

fn next_command(incident: &StoredIncident, flags: &str) -> String {
    let status = incident
        .run(&format!("status {flags} --format json"))
        .json();
    status["incidents"][0]["next"].as_str().unwrap().to_owned()
}

#[test]
fn binlogs_follow_the_schedules_once_their_secret_and_bucket_exist() {
    for action in ["failover", "move"] {
        let incident = StoredIncident::ready_for_failback(action);
        let original = incident.sites.build_spec("us");

        // Only the other site has the Secret.
        let first = incident.merge("failback", WITH_KEYS).success();
        assert!(
            unwrapped(&first).contains("the binlogs return later"),
            "{first:?}"
        );
        let spec = incident.sites.build_spec("eu");
        assert_eq!(spec["schedule"], original["schedule"]);
        assert_eq!(
            spec["pitr"],
            json!({"enabled": true, "storageName": "new-binlogs"})
        );

        incident.findings("cleanup", KUBECONFIG).assert_has(
            "refuse",
            "cleanup-early",
            "binlogs still go to",
        );
        let status = incident.run("status").success();
        assert!(status.stdout.contains("binlogs-away"), "{status:?}");
        let next = next_command(&incident, "--context eu --kubeconfig ../kubeconfig");
        assert!(next.contains("--stage failback"), "{next}");
        assert!(next.ends_with("--read-secrets"), "{next}");

        let verified = incident.run(&format!(
            "verify {KUBECONFIG} --wait-timeout 0 --format json"
        ));
        let verdict: Value = serde_json::from_str(&verified.stdout).unwrap();
        let next = verdict["next"].as_str().unwrap_or_default();
        assert!(
            next.contains("--stage failback") && next.ends_with("--read-secrets"),
            "{verdict:#}"
        );

        let second = incident.merge("failback", WITH_KEYS);
        assert_eq!(second.code, REFUSED, "{second:?}");
        assert!(
            second.stderr.contains("Secret `log-keys` of `old-binlogs`"),
            "{second:?}"
        );

        incident.repair_home();
        let second = incident.merge("failback", WITH_KEYS).success();
        assert!(
            second.stdout.contains("binlogs → old-binlogs"),
            "{second:?}"
        );
        assert_eq!(incident.sites.build_spec("eu")["pitr"], original["pitr"]);

        incident.add_binlog("old-binlogs", "90-130");
        incident.merge("cleanup", WITH_KEYS).success();
        assert_eq!(incident.sites.build_spec("eu"), original);
    }
}

#[test]
fn a_missing_bucket_is_found_without_cluster_access() {
    let incident = StoredIncident::ready_for_failback("failover");
    let repo = &incident.sites.repo;
    std::fs::write(repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();

    incident
        .findings(
            "failback",
            "--confirmed-backup at-home --credentials ../keys.env",
        )
        .assert_has(
            "warn",
            "binlog-location-unfit",
            "bucket `logs` of `old-binlogs` does not exist",
        );
    assert_eq!(incident.away.s3.request_lines(), Vec::<String>::new());
}

#[test]
fn only_the_collectors_own_keys_count_as_refused() {
    let incident = incident_with_cache();
    let repo = &incident.sites.repo;
    std::fs::write(repo.temp_dir().join("keys.env"), KEY_FILE).unwrap();
    let refusal = s3_error(403, "InvalidAccessKeyId");
    incident.home.s3.set_response(refusal);

    let with_file = incident.findings(
        "failback",
        &format!("{KUBECONFIG} --credentials ../keys.env"),
    );
    with_file.assert_lacks("binlog-location-unfit");
    with_file.assert_has("warn", "binlogs-unproven", "InvalidAccessKeyId");

    incident.findings("failback", WITH_KEYS).assert_has(
        "warn",
        "binlog-location-unfit",
        "refuses the keys of Secret `log-keys`",
    );

    // A policy or a proxy can deny this machine what it allows the collector.
    incident.home.s3.set_response(s3_error(403, "AccessDenied"));
    let denied = incident.findings("failback", WITH_KEYS);
    denied.assert_lacks("binlog-location-unfit");
    denied.assert_has("warn", "binlogs-unproven", "AccessDenied");
}

#[test]
fn variables_for_other_commands_neither_send_keys_nor_stop_a_failback() {
    let incident = incident_with_cache();
    let line = "plan --incident down --stage failback --confirmed-backup at-home";
    let mut variables = KEY_VARIABLES.to_vec();
    variables.extend([
        ("LEEWARD_READ_SECRETS", "true"),
        ("LEEWARD_CREDENTIALS", "old=missing.env"),
    ]);

    let args: Vec<&str> = line.split_whitespace().collect();
    let run = incident.sites.repo.leeward_with_env(&args, &variables);
    run.assert_clean_exit();
    assert_eq!(incident.home.s3.request_lines(), Vec::<String>::new());

    let typed = incident.run(&format!("{line} --credentials missing.env"));
    assert!(typed.code != 0 && typed.stderr.contains("missing.env"));
}

#[test]
fn a_restore_of_this_site_makes_the_cache_stale_until_the_user_removes_it() {
    let incident = incident_with_cache();
    incident.us.put(restore());
    let findings = incident.findings("failback", WITH_KEYS);
    findings.assert_lacks("binlog-cache-stale");
    findings.assert_has("warn", "binlog-cache-not-checked", "may be stale");

    incident.eu.put(restore());
    for flags in [KUBECONFIG, WITH_KEYS] {
        let findings = incident.findings("failback", flags);
        let hint = findings.assert_has("warn", "binlog-cache-stale", "Restore `undo`");
        let expected = format!(
            "rclone deletefile :s3:logs/{CACHE_KEY} --s3-provider Other --s3-env-auth --s3-endpoint {} --s3-region us-east-1",
            incident.home.endpoint()
        );
        assert_eq!(hint, expected);
    }
    let mut writes = incident.home.s3.server.writes();
    writes.retain(|line| !line.starts_with("HEAD "));
    assert_eq!(writes, Vec::<String>::new());

    incident.home.change("logs", |objects| {
        objects.remove(CACHE_KEY);
    });
    let run = incident.merge("failback", WITH_KEYS).success();
    assert!(!run.stdout.contains("binlog-cache"), "{run:?}");
    assert_eq!(
        incident.sites.build_spec("eu")["pitr"]["storageName"],
        "old-binlogs"
    );
}

#[test]
fn the_cache_in_use_and_the_volume_of_a_node_show_a_stale_cache() {
    let incident = incident_with_cache();
    let put_cache_in_use = |gtid_set: &str| {
        let (store, bucket, folder) = incident.locate("new-binlogs");
        let key = format!("{folder}/gtid-binlog-cache.json");
        let cache = cache("2026-11-22T11:59:00Z", gtid_set);
        store.put(&bucket, [(key, cache)].into());
    };

    put_cache_in_use("u:40-44");
    incident.findings("failback", WITH_KEYS).assert_has(
        "warn",
        "binlog-cache-stale",
        "`binlog.000008` of `db-pxc-0`",
    );

    put_cache_in_use("u:1-9");
    let findings = incident.findings("failback", WITH_KEYS);
    findings.assert_lacks("binlog-cache-stale");
    findings.assert_lacks("binlog-cache-not-checked");

    incident.eu.put(json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {
            "name": "datadir-db-pxc-0",
            "namespace": "shop",
            "creationTimestamp": "2026-11-22T10:30:00Z",
        },
    }));
    incident.findings("failback", WITH_KEYS).assert_has(
        "warn",
        "binlog-cache-stale",
        "`datadir-db-pxc-0`",
    );
}

#[test]
fn a_full_backup_is_the_next_step_if_the_incident_outlasted_the_binlogs() {
    for (now, has_expired) in [
        ("2026-11-23T00:00:00Z", false),
        ("2027-01-15T00:00:00Z", true),
    ] {
        let incident = StoredIncident::ready_for_failback("failover");
        let run = incident
            .merge_at(now, "failback", "--confirmed-backup at-home")
            .success();

        assert_eq!(run.stdout.contains("binlogs-expired"), has_expired);
        assert_eq!(
            next_command(&incident, "").contains("--test-backup"),
            has_expired
        );
    }
}
