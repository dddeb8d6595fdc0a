//! The stages of a repair, a second attempt, and repairs that meet other incidents.

use serde_json::{Value, json};

use super::{REPAIR, assert_fails, edit_all, merge, merge_confirmed, offline_sites, plan, run};
use crate::support::two_sites::{MANIFEST, SITES, TwoSites};

fn region_and_pitr(sites: &TwoSites) -> [Value; 2] {
    SITES.map(|site| {
        let spec = sites.build_spec(site);
        json!([
            spec["storages"]["old"]["s3"]["region"],
            spec["pitr"]["enabled"]
        ])
    })
}

#[track_caller]
fn assert_state(sites: &TwoSites, region: &str, has_pitr: bool) {
    let expected = json!([region, has_pitr]);
    assert_eq!(region_and_pitr(sites), [expected.clone(), expected]);
}

#[track_caller]
fn assert_no_incident(sites: &TwoSites) {
    assert_eq!(sites.read_status()["incidents"], json!([]));
    assert!(!sites.repo.git(&["ls-files"]).contains("recovery/"));
}

#[test]
fn a_repair_is_paused_resumed_and_written_into_the_manifests() {
    let sites = offline_sites();
    for site in SITES {
        sites.unshare_base(site);
    }
    sites.repo.git(&["rm", "-q", "-r", "base"]);
    sites.repo.commit("Give each site its manifest");

    merge(
        &sites,
        &format!("{REPAIR} --region eu-1 --collector-timeout 7200"),
    );
    assert_state(&sites, "eu-1", false);
    let status = run(&sites, "status").stdout;
    assert!(
        status.contains("old and 1 more: s3.region, pitr.timeoutSeconds"),
        "{status}"
    );
    assert_fails(
        &run(&sites, "plan --stage cleanup"),
        "cleanup-early",
        "--stage resume",
    );
    assert_fails(
        &run(&sites, "plan --stage resume"),
        "unconfirmed",
        "--test-backup",
    );

    merge_confirmed(&sites, "--stage resume");
    assert_state(&sites, "eu-1", true);
    let repaired = sites.build_spec("us");

    merge(&sites, "--stage cleanup");
    assert_no_incident(&sites);
    assert_eq!(sites.build_spec("us"), repaired);
    let manifest = sites.repo.read("us/db.yaml");
    assert!(manifest.contains("timeoutSeconds: 7200"), "{manifest}");
    assert!(!manifest.contains("us-east-1"), "{manifest}");
}

#[test]
fn cleanup_leaves_a_shared_manifest_to_the_other_site() {
    let sites = offline_sites();
    edit_all(&sites, "enabled: true", "enabled: false");
    let (manifest, original) = (sites.repo.read(MANIFEST), sites.build_spec("us"));
    merge(
        &sites,
        &format!("{REPAIR} --cluster eu:db --ca-secret ca/ca.crt"),
    );
    let repaired = sites.build_spec("eu");

    merge(&sites, "--stage cleanup");
    assert_no_incident(&sites);
    assert_eq!(sites.build_spec("eu"), repaired);
    assert_eq!(sites.build_spec("us"), original);
    assert_eq!(sites.repo.read(MANIFEST), manifest);
}

#[test]
fn a_second_repair_corrects_and_extends_the_first_at_every_stage() {
    let sites = offline_sites();
    merge(
        &sites,
        &format!("{REPAIR} --region wrong --endpoint https://s3.example:1"),
    );
    let output = merge(&sites, &format!("{REPAIR} --region eu-1"));
    assert!(output.contains("s3.region wrong → eu-1"), "{output}");
    assert_state(&sites, "eu-1", false);

    merge_confirmed(&sites, "--stage resume");
    merge(
        &sites,
        &format!("{REPAIR} --endpoint https://s3.example:2 --path-style true"),
    );
    assert_state(&sites, "eu-1", false);
    merge_confirmed(&sites, "--stage resume");

    // A value from the manifests takes that setting out of the overlay.
    let output = merge(&sites, &format!("{REPAIR} --path-style false"));
    assert!(
        output.contains("s3.forcePathStyle true → unset"),
        "{output}"
    );
    merge_confirmed(&sites, "--stage resume");
    assert_eq!(
        sites.read_status()["incidents"].as_array().unwrap().len(),
        2
    );

    merge(&sites, "--stage cleanup");
    assert_no_incident(&sites);
    assert_state(&sites, "eu-1", true);
    assert_eq!(
        sites.build_spec("us")["storages"]["old-binlogs"]["s3"],
        json!({
            "endpointUrl": "https://s3.example:2",
            "bucket": "pxc/binlogs",
            "region": "eu-1",
            "credentialsSecret": "keys",
        })
    );
}

#[test]
fn a_second_repair_works_while_the_merged_branches_still_exist() {
    let sites = offline_sites();
    let merge_keeping_branch = |flags: &str, stage: &str| {
        run(&sites, &format!("propose --cluster eu:db {flags}")).success();
        let status = run(&sites, "status").stdout;
        assert!(
            status.contains(&format!("--head leeward/old-1122/{stage}")),
            "{status}"
        );
        sites.repo.merge(&format!("leeward/old-1122/{stage}"));
    };

    for region in ["wrong", "eu-1"] {
        merge_keeping_branch(&format!("{REPAIR} --region {region}"), "protect");
        merge_keeping_branch("--stage resume --confirmed-backup b", "resume");
    }
    assert_eq!(region_and_pitr(&sites)[0], json!(["eu-1", true]));
}

#[test]
fn a_proposal_is_replaced_repeated_and_withdrawn() {
    let sites = offline_sites();
    let patch = || {
        (sites.repo).show(
            "leeward/old-1122/protect",
            "us/recovery/old-1122/backup-patch.yaml",
        )
    };
    run(&sites, &format!("propose {REPAIR} --path-style true")).success();
    run(&sites, &format!("propose {REPAIR} --region eu-1")).success();
    assert!(patch().contains("eu-1") && !patch().contains("forcePathStyle"));

    let repeated = run(&sites, "propose --incident old-1122").success();
    assert!(
        repeated.stdout.starts_with("already proposed"),
        "{repeated:?}"
    );

    run(&sites, "withdraw old-1122").success();
    assert_no_incident(&sites);
}

#[test]
fn a_failback_restores_the_old_settings_before_it_restarts_the_collector() {
    let sites = offline_sites();
    let (files, original) = (sites.repo.git(&["ls-files", "-s"]), sites.build_spec("eu"));
    merge(
        &sites,
        &format!("{REPAIR} --region eu-1 --ca-secret ca/ca.crt"),
    );
    merge_confirmed(&sites, "--stage resume");

    let back = plan(&sites, &format!("{REPAIR} --region us-east-1"));
    back.assert_lacks("nothing-to-change");
    assert_fails(
        &run(&sites, "withdraw old-1122"),
        "another proposal",
        "--stage failback",
    );

    let output = merge(&sites, "--stage failback");
    assert!(output.contains("old-settings"), "{output}");
    assert_state(&sites, "us-east-1", false);

    merge_confirmed(&sites, "--stage failback");
    assert_eq!(sites.build_spec("eu"), original);
    merge(&sites, "--stage cleanup");
    assert_eq!(sites.repo.git(&["ls-files", "-s"]), files);
}

#[test]
fn going_back_to_the_only_old_value_is_a_failback() {
    let sites = offline_sites();
    merge(&sites, &format!("{REPAIR} --region eu-1"));
    let hint = plan(&sites, &format!("{REPAIR} --region us-east-1")).assert_has(
        "refuse",
        "nothing-to-change",
        "undo it instead",
    );

    sites.run_and_merge(&hint);
    assert_eq!(region_and_pitr(&sites)[0][0], "us-east-1");
}

#[test]
fn status_notices_an_overlay_without_effect_and_its_command_restores_it() {
    let sites = offline_sites();
    merge(&sites, &format!("{REPAIR} --region eu-1"));
    sites
        .repo
        .write("eu/kustomization.yaml", "resources:\n  - ../base\n");
    sites.repo.commit("Drop the component");

    let incident = &sites.read_status()["incidents"][0];
    assert!(
        incident["fact"]
            .as_str()
            .unwrap()
            .contains("lacks `s3.region: eu-1`"),
        "{incident}"
    );
    sites.run_and_merge(incident["next"].as_str().unwrap());
    assert_state(&sites, "eu-1", false);
}

#[test]
fn a_repair_of_the_target_of_a_failover_takes_over_its_pause() {
    let sites = offline_sites();
    merge(&sites, "--storage old --to new --incident down");
    let line = "propose --action repair --storage new --region eu-1 --incident fix";
    let args: Vec<&str> = line.split(' ').collect();
    (sites
        .repo
        .leeward_with_env(&args, &[("LEEWARD_NOW", "2026-11-22T11:00:00Z")]))
    .success();
    sites.repo.fast_forward("leeward/fix/protect");

    merge_confirmed(&sites, "--incident fix --stage resume");
    merge(&sites, "--incident fix --stage cleanup");
    assert_no_incident(&sites);
    let spec = sites.build_spec("us");
    assert_eq!(
        spec["pitr"],
        json!({"enabled": true, "storageName": "new-binlogs"})
    );
    assert_eq!(spec["storages"]["new-binlogs"]["s3"]["region"], "eu-1");
    assert_eq!(spec["storages"]["old"]["s3"]["region"], "us-east-1");
}

#[test]
fn a_failover_after_a_repair_that_did_not_help_turns_point_in_time_recovery_on_again() {
    let sites = offline_sites();
    merge(&sites, &format!("{REPAIR} --region eu-1 --incident fix"));
    let args = [
        "propose",
        "--storage",
        "old",
        "--to",
        "new",
        "--incident",
        "down",
    ];
    (sites
        .repo
        .leeward_with_env(&args, &[("LEEWARD_NOW", "2026-11-22T11:00:00Z")]))
    .success();
    sites.repo.fast_forward("leeward/down/protect");

    merge_confirmed(&sites, "--incident down --stage resume");
    merge(&sites, "--incident down --stage cleanup");
    assert_no_incident(&sites);
    assert_eq!(
        sites.build_spec("us")["pitr"],
        json!({"enabled": true, "storageName": "new-binlogs"})
    );
}
