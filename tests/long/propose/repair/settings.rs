//! The flags of a repair, the storages that get them, and the values that are refused.

use serde_json::json;

use super::{REPAIR, assert_fails, edit_all, merge, offline_sites, plan, run};
use crate::support::json::merge_patch;
use crate::support::two_sites::SITES;

#[test]
fn all_flags_together_change_exactly_their_fields_on_both_sites() {
    let sites = offline_sites();
    let mut expected = sites.build_spec("eu");
    merge(
        &sites,
        &format!(
            "{REPAIR} --region eu-1 --endpoint https://s3.example:9443 --ca-secret ca/tls.crt \
             --checksum-algorithm md5 --path-style true --skip-bucket-check true --verify-tls false \
             --collector-timeout 7200 --upload-interval 30"
        ),
    );

    let storage = json!({
        "verifyTLS": false,
        "s3": {
            "region": "eu-1",
            "endpointUrl": "https://s3.example:9443",
            "caBundle": {"name": "ca", "key": "tls.crt"},
            "checksumAlgorithm": "MD5",
            "forcePathStyle": true,
            "skipBucketExistsCheck": true,
        },
    });
    merge_patch(
        &mut expected,
        &json!({
            "storages": {"old": storage, "old-binlogs": storage},
            "pitr": {"enabled": false, "timeoutSeconds": 7200, "timeBetweenUploads": 30},
        }),
    );
    for site in SITES {
        assert_eq!(sites.build_spec(site), expected);
    }
}

#[test]
fn the_plan_and_the_commit_name_the_setting_and_both_values() {
    let sites = offline_sites();
    let planned = run(&sites, &format!("plan {REPAIR} --region eu-1")).success();
    insta::assert_snapshot!(planned.stdout);

    let next = planned.stdout.rsplit("Next: leeward ").next().unwrap();
    run(&sites, next).success();
    let subject = (sites.repo).git(&["log", "-1", "--format=%s", "leeward/old-1122/protect"]);
    assert_eq!(subject.trim(), "Repair s3.region of old for 2 clusters");
}

#[test]
fn invalid_values_and_flags_of_other_actions_are_refused() {
    let sites = offline_sites();
    // Each case is (flags, message, hint).
    for (flags, message, hint) in [
        ("", "needs a new value", "--region REGION"),
        ("--region a;b", "not a region name", "--region REGION"),
        (
            "--checksum-algorithm md6",
            "use MD5, CRC32",
            "--checksum-algorithm MD5",
        ),
        (
            "--path-style maybe",
            "use true or false",
            "--path-style true",
        ),
        (
            "--collector-timeout 0",
            "at least 1",
            "--collector-timeout 3600",
        ),
        ("--ca-secret ca", "not `NAME/KEY`", "--ca-secret"),
        (
            "--endpoint s3.example",
            "no scheme",
            "--endpoint https://s3.example",
        ),
        (
            "--endpoint https://s3.example/b",
            "has a path",
            "--endpoint URL",
        ),
        (
            "--region eu-1 --bucket b",
            "leave the existing ones behind",
            "--action move",
        ),
        (
            "--region eu-1 --prefix p",
            "leave the existing ones behind",
            "--action move",
        ),
        (
            "--region eu-1 --credentials-secret k",
            "keeps the keys",
            "--action rotate",
        ),
        (
            "--region eu-1 --stage cleanup",
            "changes no setting",
            "leave out --stage",
        ),
        (
            "--region us-east-1",
            "already has `s3.region: us-east-1`",
            "",
        ),
        (
            "--path-style false --collector-timeout 3600",
            "nothing-to-change",
            "",
        ),
    ] {
        assert_fails(
            &run(&sites, &format!("propose {REPAIR} {flags}")),
            message,
            hint,
        );
    }

    let without_action = run(&sites, "plan --storage old --path-style true");
    assert_fails(&without_action, "needs '--action repair'", "");
    assert_eq!(sites.repo.git(&["branch", "--list", "leeward/*"]), "");
}

#[test]
fn a_field_is_refused_until_the_version_that_has_it() {
    for (flag, too_old, first, id) in [
        ("--verify-tls false", "1.10.0", "1.11.0", "field-dropped"),
        (
            "--collector-timeout 99",
            "1.13.0",
            "1.14.0",
            "field-dropped",
        ),
        ("--ca-secret ca/ca.crt", "1.18.0", "1.19.0", "ca-dropped"),
        (
            "--checksum-algorithm MD5",
            "1.19.0",
            "1.20.0",
            "field-dropped",
        ),
        ("--path-style true", "1.19.0", "1.20.0", "field-dropped"),
        (
            "--skip-bucket-check true",
            "1.19.0",
            "1.20.0",
            "field-dropped",
        ),
    ] {
        let sites = offline_sites();
        let flags = format!("{REPAIR} {flag}");
        edit_all(
            &sites,
            "crVersion: 1.20.0",
            &format!("crVersion: {too_old}"),
        );
        plan(&sites, &flags).assert_has("refuse", id, &format!("needs operator {first}"));

        edit_all(&sites, too_old, first);
        plan(&sites, &flags).assert_lacks(id);
    }
}

#[test]
fn a_setting_that_clients_ignore_gets_a_warning() {
    let sites = offline_sites();
    let warning = |flags: &str, text: &str| {
        plan(&sites, &format!("{REPAIR} {flags}")).assert_has("warn", "setting-ineffective", text)
    };
    assert_eq!(
        warning("--checksum-algorithm SHA256", "changes no request"),
        "--checksum-algorithm MD5"
    );
    warning("--path-style true", "ignored by the backup scripts");
    warning("--skip-bucket-check true", "ignored by the backup scripts");
    warning("--ca-secret ca/ca.crt --verify-tls false", "no effect");
    plan(&sites, &format!("{REPAIR} --collector-timeout 900")).assert_lacks("setting-ineffective");

    edit_all(&sites, "1.20.0", "1.15.0");
    assert_eq!(
        warning("--collector-timeout 900", "timeBetweenUploads"),
        "--upload-interval 900"
    );
}

#[test]
fn variables_neither_turn_off_tls_nor_bring_in_the_values_of_a_target() {
    let sites = offline_sites();
    let args = [
        "plan",
        "--action",
        "repair",
        "--storage",
        "old",
        "--region",
        "eu-1",
    ];
    let insecure = (sites.repo).leeward_with_env(&args, &[("LEEWARD_VERIFY_TLS", "false")]);
    assert_fails(
        &insecure,
        "cannot turn verification off",
        "--verify-tls false",
    );
    let variables = [
        ("LEEWARD_ACTION", "repair"),
        ("LEEWARD_ENDPOINT", "http://s3.example:9000"),
    ];
    let plain = (sites.repo).leeward_with_env(&["plan", "--storage", "old"], &variables);
    assert_fails(&plain, "cannot select plain http", "--endpoint");
    plan(&sites, &format!("{REPAIR} --verify-tls false")).assert_has(
        "warn",
        "tls-unverified",
        "does not verify certificates",
    );

    let target = [
        ("LEEWARD_ENDPOINT", "https://s3.example:1"),
        ("LEEWARD_BUCKET", "dr"),
        ("LEEWARD_TO", "new"),
    ];
    assert_eq!(
        sites.repo.leeward_with_env(&args, &target).success().stdout,
        sites.repo.leeward(&args).stdout
    );

    let repair = [("LEEWARD_ACTION", "repair"), ("LEEWARD_REGION", "eu-1")];
    let from_variables = sites.repo.leeward_with_env(&["plan"], &repair).success();
    assert!(from_variables.stdout.starts_with("Repair s3.region of old"));
}

#[test]
fn a_cluster_that_has_the_value_is_left_alone_and_one_that_lacks_it_is_named() {
    let sites = offline_sites();
    plan(&sites, &format!("{REPAIR} --region eu-1 --cluster eu:db")).assert_has(
        "warn",
        "cluster-left-behind",
        "without this repair: `us:shop/db`",
    );

    sites.unshare_base("us");
    let manifest = sites.repo.read("us/db.yaml").replace("us-east-1", "eu-1");
    sites.repo.write("us/db.yaml", &manifest);
    sites.repo.commit("Correct the region of one site");
    let planned = plan(&sites, &format!("{REPAIR} --region eu-1"));
    assert_eq!(planned.clusters().len(), 1);
    planned.assert_lacks("cluster-left-behind");
}

#[test]
fn another_bucket_keeps_its_own_region_but_shares_the_ca_of_the_server() {
    let sites = offline_sites();
    edit_all(
        &sites,
        "pxc/binlogs, region: us-east-1",
        "logs/db, region: ap-1",
    );
    merge(&sites, &format!("{REPAIR} --region eu-1"));
    let spec = sites.build_spec("eu");
    assert_eq!(spec["storages"]["old"]["s3"]["region"], "eu-1");
    assert_eq!(spec["storages"]["old-binlogs"]["s3"]["region"], "ap-1");
    assert_eq!(spec["pitr"]["enabled"], true);

    merge(&sites, &format!("{REPAIR} --ca-secret ca/ca.crt"));
    let binlogs = &sites.build_spec("eu")["storages"]["old-binlogs"]["s3"];
    assert_eq!(binlogs["region"], "ap-1");
    assert_eq!(binlogs["caBundle"]["name"], "ca");
}

#[test]
fn on_amazon_s3_the_region_belongs_to_one_bucket() {
    let sites = offline_sites();
    edit_all(&sites, "endpointUrl: 'https://s3.example:9000', ", "");
    edit_all(&sites, "pxc/binlogs", "logs/db");
    sites.unshare_base("us");
    sites.edit("us/db.yaml", "pxc/full", "pxc-us/full");

    let flags = format!("{REPAIR} --region eu-west-1");
    assert_fails(
        &run(&sites, &format!("plan {flags}")),
        "can be in different regions",
        "--cluster eu:shop/db",
    );

    merge(&sites, &format!("{flags} --cluster eu:db"));
    let storages = &sites.build_spec("eu")["storages"];
    assert_eq!(storages["old"]["s3"]["region"], "eu-west-1");
    assert_eq!(storages["old-binlogs"]["s3"]["region"], "us-east-1");
}

#[test]
fn a_regional_endpoint_of_amazon_s3_changes_with_the_region() {
    let sites = offline_sites();
    edit_all(&sites, "s3.example:9000", "s3.us-east-1.amazonaws.com");
    let flags = format!("{REPAIR} --region eu-west-1");
    let hint = plan(&sites, &flags).assert_has("refuse", "region-conflict", "eu-west-1");

    merge(&sites, &format!("{flags} {hint}"));
    assert_eq!(
        sites.build_spec("us")["storages"]["old"]["s3"]["endpointUrl"],
        "https://s3.eu-west-1.amazonaws.com"
    );
}

#[test]
fn only_storage_warns_about_the_binlog_storage_that_keeps_the_old_value() {
    let sites = offline_sites();
    let planned = plan(&sites, &format!("{REPAIR} --region eu-1 --only-storage"));
    planned.assert_has("warn", "pitr-stays", "`old-binlogs`");
    assert_eq!(planned.steps(), [1, 1]);
}

#[test]
fn a_setting_of_the_collector_needs_no_storage_but_needs_a_collector() {
    let sites = offline_sites();
    edit_all(
        &sites,
        "s3.example:9000', bucket: pxc/binlogs",
        "logs.example', bucket: logs",
    );
    let planned = plan(&sites, "--action repair --collector-timeout 7200");
    assert_eq!(planned.report["storage"], "old-binlogs");
    assert_eq!(planned.steps(), [2, 2]);
    // This is no time limit, so its old value cannot have ended the collector.
    assert_eq!(
        plan(&sites, "--action repair --upload-interval 30").steps(),
        [1, 1]
    );

    edit_all(&sites, "enabled: true", "enabled: false");
    plan(&sites, "--action repair --collector-timeout 7200").assert_has(
        "refuse",
        "setting-inapplicable",
        "point-in-time recovery is off",
    );
}
