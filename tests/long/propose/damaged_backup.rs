//! Stages resume, failback and cleanup refuse a backup that is known to be damaged, and warn about
//! one that was not checked.

use serde_json::json;

use super::stored_incident::{KUBECONFIG, StoredIncident, WITH_KEYS};
use crate::support::exit_code::REFUSED;

#[test]
fn resume_refuses_a_damaged_backup_and_warns_without_keys() {
    for action in ["failover", "move"] {
        let incident = StoredIncident::protected(action);
        incident.home.put("logs", [].into());
        incident.back_up("test", "new");
        let findings = incident.findings("resume", WITH_KEYS);
        findings.assert_lacks("backup-damaged");

        incident.damage("test", "new");
        for flags in ["", "--confirmed-backup test"] {
            let findings = incident.findings("resume", &format!("{WITH_KEYS} {flags}"));
            let hint = findings.assert_has("refuse", "backup-damaged", "Backup `test`");
            let verify = "leeward verify --incident down --cluster eu:shop/db --test-backup ";
            assert!(
                hint.starts_with(verify) && hint.ends_with(" --secrets values"),
                "{hint}"
            );
        }

        for flags in [KUBECONFIG, "--confirmed-backup test"] {
            let findings = incident.findings("resume", flags);
            let hint = findings.assert_has("warn", "integrity-not-checked", "Backup `test`");
            assert!(hint.ends_with("--read-secrets"), "{hint}");
        }
        incident.merge("resume", KUBECONFIG).success();
    }
}

#[test]
fn failback_refuses_a_gap_after_its_backup_and_damage() {
    let incident = StoredIncident::ready_for_failback("failover");
    incident.repair_home();
    incident
        .findings("failback", WITH_KEYS)
        .assert_lacks("integrity-not-checked");

    incident.add_binlog("new-binlogs", "131-140");
    let findings = incident.findings("failback", WITH_KEYS);
    let hint = findings.assert_has("refuse", "binlog-gap", "`new-binlogs`");
    assert!(hint.contains("--test-backup --test-storage old "), "{hint}");

    incident.damage("at-home", "old");
    let run = incident.merge("failback", WITH_KEYS);
    assert!(
        run.code == REFUSED && run.stderr.contains("backup-damaged"),
        "{run:?}"
    );
    assert!(run.stderr.ends_with(" --secrets values\n"), "{run:?}");
}

#[test]
fn cleanup_keeps_the_storage_whose_binlogs_continue_the_only_backup() {
    let incident = StoredIncident::ready_for_failback("failover");
    incident.repair_home();
    incident.merge("failback", WITH_KEYS).success();

    incident
        .findings("cleanup", WITH_KEYS)
        .assert_has("refuse", "binlogs-needed", "`new-binlogs`");
    incident.findings("cleanup", KUBECONFIG).assert_has(
        "warn",
        "integrity-not-checked",
        "Backup `at-home`",
    );

    incident.add_binlog("old-binlogs", "90-130");
    let findings = incident.findings("cleanup", WITH_KEYS);
    findings.assert_lacks("binlogs-needed");
    findings.assert_lacks("integrity-not-checked");
}

#[test]
fn cleanup_needs_one_backup_that_is_not_damaged() {
    let incident = StoredIncident::ready_for_failback("failover");
    incident.repair_home();
    incident.merge("failback", WITH_KEYS).success();
    incident.add_binlog("old-binlogs", "90-130");

    incident.damage("at-home", "old");
    incident.findings("cleanup", WITH_KEYS).assert_has(
        "refuse",
        "backup-damaged",
        "Backup `at-home`",
    );

    // Backups of the same age are ordered by name, so this one is older.
    incident.back_up("a-spare", "old");
    let run = incident.merge("cleanup", WITH_KEYS).success();
    assert!(run.stdout.contains("backup-damaged"), "{run:?}");
}

#[test]
fn a_backup_on_a_volume_is_enough_for_a_failback_to_volumes() {
    let incident = StoredIncident::protected("failover");
    incident
        .sites
        .propose_and_merge("--incident buffer --storage new --to disk --size 1Gi");
    // Once the volumes are in the user's own manifest, they are where the backups belong.
    let repo = &incident.sites.repo;
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {"crVersion": "1.20.0", "backup": incident.sites.build_spec("eu")},
    });
    repo.git(&["rm", "-q", "-r", "eu/recovery"]);
    repo.write("eu/db.yaml", &serde_yaml::to_string(&cluster).unwrap());
    repo.write("eu/kustomization.yaml", "resources:\n  - db.yaml\n");
    repo.commit("Keep the volumes");
    let later = "propose --cluster eu:db --incident later --storage disk --to third --endpoint https://third.example --bucket b --region r --credentials-secret keys";
    incident.run(later).success();
    incident.sites.repo.fast_forward("leeward/later/protect");
    incident.eu.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "on-disk", "namespace": "shop", "creationTimestamp": "2026-11-22T13:00:00Z"},
        "spec": {"pxcCluster": "db", "storageName": "disk"},
        "status": {"state": "Succeeded", "destination": "pvc/xb-1"},
    }));

    let run = incident
        .run(&format!(
            "propose --incident later --stage failback {WITH_KEYS}"
        ))
        .success();
    assert!(run.stdout.contains("integrity-not-checked"), "{run:?}");

    incident.sites.repo.fast_forward("leeward/later/failback");
    let spec = incident.sites.build_spec("eu");
    assert_eq!(spec["schedule"][0]["storageName"], "disk");
    assert_eq!(spec["pitr"]["enabled"], false);
}
