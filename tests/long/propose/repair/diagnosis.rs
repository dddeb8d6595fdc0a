//! A repair that takes its setting from a saved diagnosis.

use serde_json::{Value, json};

use super::{CLUSTER_PATH, assert_fails, merge, offline_sites, plan, run, run_live};
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::{CONTEXTS, TwoSites};

const FROM_FILE: &str = "--diagnosis ../diagnosis.json";
const REGION_ERROR: &str = "An error occurred (AuthorizationHeaderMalformed) when calling the ListObjectsV2 \
    operation: The authorization header is malformed; the region 'us-east-1' is wrong; expecting 'eu-1'\n";

fn save(sites: &TwoSites, mut diagnosis: Value, repair: &Value) {
    diagnosis["repair"] = repair.clone();
    let file = sites.repo.temp_dir().join("diagnosis.json");
    std::fs::write(file, diagnosis.to_string()).unwrap();
}

/// Saves the diagnosis of a log, in which `repair` is replaced.
pub(super) fn save_suggestion(sites: &TwoSites, field: &str, value: Option<&str>) {
    std::fs::write(sites.repo.temp_dir().join("log"), REGION_ERROR).unwrap();
    let diagnosis = run(sites, "diagnose ../log --format json").json();
    save(sites, diagnosis, &json!({"field": field, "value": value}));
}

fn diagnosed(field: &str, value: Option<&str>) -> TwoSites {
    let sites = offline_sites();
    save_suggestion(&sites, field, value);
    sites
}

#[test]
fn a_value_for_another_cluster_is_refused() {
    let sites = offline_sites();
    std::fs::write(sites.repo.temp_dir().join("log"), REGION_ERROR).unwrap();
    let diagnosis = run(&sites, "diagnose ../log --cluster eu:db --format json").json();
    save(
        &sites,
        diagnosis,
        &json!({"field": "s3.region", "value": "eu-1"}),
    );

    let refusal = run(&sites, &format!("plan {FROM_FILE} --cluster us:db"));
    assert_fails(
        &refusal,
        "it does not support this plan",
        "leeward diagnose --cluster",
    );
}

#[test]
fn a_diagnosis_with_a_value_needs_no_other_flag() {
    let sites = diagnosed("s3.region", Some("eu-1"));
    plan(&sites, FROM_FILE).assert_lacks("diagnosis-contradicts");

    merge(&sites, FROM_FILE);
    assert_eq!(
        sites.build_spec("us")["storages"]["old"]["s3"]["region"],
        "eu-1"
    );
    let cause = sites.read_status()["incidents"][0]["cause"].to_string();
    assert!(cause.contains("RegionMismatch"), "{cause}");
}

#[test]
fn a_flag_supplies_a_missing_value_and_overrides_a_given_one() {
    let without_value = diagnosed("s3.region", None);
    let refusal = run(&without_value, &format!("plan {FROM_FILE}"));
    assert_fails(&refusal, "blames `s3.region`", "--region REGION");
    plan(&without_value, &format!("{FROM_FILE} --path-style true")).assert_has(
        "warn",
        "diagnosis-contradicts",
        "blames `s3.region`",
    );

    for sites in [without_value, diagnosed("s3.region", Some("eu-1"))] {
        let planned = plan(&sites, &format!("{FROM_FILE} --region eu-2"));
        planned.assert_lacks("diagnosis-contradicts");
        assert_eq!(planned.report["settings"][0]["value"], "eu-2");
    }
}

#[test]
fn a_target_still_means_a_failover() {
    let sites = diagnosed("s3.region", Some("eu-1"));
    let planned = plan(&sites, &format!("{FROM_FILE} --to new"));
    assert_eq!(planned.report["action"], "failover");
    planned.assert_has("warn", "diagnosis-contradicts", "RegionMismatch");
}

#[test]
fn a_diagnosis_can_neither_set_an_invalid_value_nor_weaken_tls() {
    // Each case is (field, value, message, hint).
    for (field, value, message, hint) in [
        (
            "s3.region",
            "eu-1\nkind: x",
            "not a region name",
            "--region REGION",
        ),
        (
            "verifyTLS",
            "false",
            "has to come from you",
            "--verify-tls BOOL",
        ),
        (
            "s3.endpointUrl",
            "http://s3.example:9000",
            "turns TLS off",
            "--endpoint http://s3.example:9000",
        ),
        (
            "s3.endpointUrl",
            "https://other.example",
            "same-server-not-checked",
            "",
        ),
    ] {
        let sites = diagnosed(field, Some(value));
        assert_fails(&run(&sites, &format!("propose {FROM_FILE}")), message, hint);
    }
}

#[test]
fn a_diagnosis_of_the_cluster_decides_the_pause_for_its_own_site_only() {
    for (state, steps) in [("ready", [1, 2]), ("error", [2, 2])] {
        let stored = StoredSites::start();
        let api = stored.site("eu").api;
        api.change(CLUSTER_PATH, |cluster| {
            cluster["status"]["state"] = json!(state);
        });
        let diagnosis = run_live(
            &stored,
            "diagnose --cluster eu:shop/db --context eu --no-probe --format json",
        );
        assert_eq!(diagnosis.json()["kind"], "Diagnosis", "{diagnosis:?}");
        let sites = &stored.sites;
        save(
            sites,
            diagnosis.json(),
            &json!({"field": "s3.region", "value": "eu-1"}),
        );

        sites.edit("leeward.yaml", CONTEXTS, "");
        assert_eq!(
            plan(sites, FROM_FILE).steps(),
            steps,
            "{}",
            diagnosis.stdout
        );
    }
}
