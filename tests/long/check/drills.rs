//! The results of drills in `check`, for same-named clusters on two sites.

use leeward_core::model::drill::{CLAIM_NAME, NAME, SOURCE_ANNOTATION};
use serde_json::{Value, json};

use crate::support::check::{check, healthy_sites};
use crate::support::drill_records::{config_map, drilled_sites, failed, passed};
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::kube_api::object_path;
use crate::support::readiness::{problems, site_entry};

/// Returns a copy that was made two days ago.
fn copy() -> Value {
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {
            "name": NAME,
            "namespace": "drills",
            "creationTimestamp": "2026-11-20T10:00:00Z",
            "annotations": {SOURCE_ANNOTATION: "shop/db"},
        },
        "spec": {"crVersion": "1.20.0"},
    })
}

/// Returns `CONTEXT STATE` for each cluster.
fn states(report: &Value) -> Vec<String> {
    let drills = report["drills"].as_array().unwrap().iter();
    drills
        .map(|drill| {
            ["context", "state"]
                .map(|field| drill[field].as_str().unwrap())
                .join(" ")
        })
        .collect()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn every_format_has_the_results_of_each_site() {
    let stored = drilled_sites("");
    stored.site("us").api.put(config_map(Some(failed())));

    let report = check(&stored, &[], FOUND);

    assert_eq!(states(&report), ["us failed", "eu passed"]);
    assert_eq!(site_entry(&report, "eu")["state"], "ready");
    assert_eq!(
        report["drills"][1]["record"]["last_success"],
        passed("21")["last_success"]
    );
    let requests = stored.site("eu").api.request_lines();
    assert_eq!(
        requests
            .iter()
            .filter(|line| line.contains("/drills/"))
            .count(),
        3
    );

    let output = |format| stored.leeward(&["check", "--format", format]).stdout;
    insta::assert_snapshot!("text", output("text"));
    for format in ["markdown", "html", "prometheus"] {
        let text = output(format);
        let is_about_drills = |line: &&str| {
            ["drill", "proven", "Limitation"]
                .iter()
                .any(|word| line.contains(word))
        };
        let lines: Vec<&str> = text.lines().filter(is_about_drills).collect();
        insta::assert_snapshot!(format, lines.join("\n"));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_missing_or_unreadable_record_affects_only_its_site() {
    let stored = drilled_sites("");
    let api = stored.site("us").api;

    api.put(config_map(None));
    assert_eq!(
        states(&check(&stored, &[], SUCCESS)),
        ["us never-drilled", "eu passed"]
    );
    api.remove(&object_path(&config_map(None)));
    assert_eq!(
        states(&check(&stored, &[], FOUND)),
        ["us not-set-up", "eu passed"]
    );
    api.deny("get", "configmaps");
    assert_eq!(
        states(&check(&stored, &[], EXTERNAL)),
        ["us cannot-tell", "eu passed"]
    );
    api.set_down(true);
    assert_eq!(
        states(&check(&stored, &[], EXTERNAL)),
        ["us cannot-tell", "eu passed"]
    );
    assert_eq!(
        states(&check(&stored, &["--exclude", "us:db"], SUCCESS)),
        ["eu passed"]
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn excluded_and_unmanaged_clusters_do_not_show_old_records() {
    let stored = drilled_sites("exclude: ['eu:db']");
    stored.sites.repo.git(&["rm", "-q", "-r", "us"]);
    stored
        .sites
        .edit("leeward.yaml", "'us:shop/db'", "'shop/db'");

    let run = stored.leeward(&["check", "--format", "json"]);

    assert_eq!(states(&run.json()), ["eu excluded", "us unmanaged"]);
    assert!(!run.stdout.contains("daily-21"), "{run:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn leftovers_fail_the_check_although_their_cluster_is_excluded() {
    let stored = drilled_sites("exclude: ['us:db']");
    let api = stored.site("us").api;
    let mut claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": copy()["metadata"]});
    claim["metadata"]["name"] = CLAIM_NAME.into();

    for object in [copy(), claim] {
        api.put(object.clone());

        let report = check(&stored, &["--exclude", "us:db"], FOUND);

        assert_eq!(report["clusters"][0]["name"], "drill namespace in us");
        assert_eq!(problems(&report["clusters"][0]), ["drill-left-behind"]);
        check(&stored, &["--context", "eu"], SUCCESS);
        api.remove(&object_path(&object));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn git_alone_shows_only_mistakes_in_the_settings() {
    let sites = drilled_sites("exclude: ['us:db']").sites;
    let check = || {
        sites
            .repo
            .leeward(&["check", "--git-only", "--format", "json"])
            .json()
    };
    assert_eq!(states(&check()), ["eu not-checked", "us excluded"]);

    sites.edit("leeward.yaml", "'us:db'", "'us:dc'");
    assert_eq!(problems(site_entry(&check(), "eu")), ["drill-not-set-up"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn stored_text_adds_no_markup_and_shows_no_password() {
    let stored = drilled_sites("");
    let text = "<script> https://admin:hunter22@s3.example";
    let mut record = failed();
    record["last_attempt"]["failure"]["fact"] = text.into();
    record["last_attempt"]["failure"]["hint"] = text.into();
    record["last_success"]["limitations"][0] = text.into();
    stored.site("eu").api.put(config_map(Some(record)));

    let page = stored.leeward(&["check", "--format", "html"]).stdout;

    assert_eq!(page.matches("&lt;script&gt;").count(), 3);
    assert!(!check(&stored, &[], FOUND).to_string().contains("hunter22"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn searches_for_clusters_omit_the_copy() {
    let stored = healthy_sites();
    let api = stored.site("eu").api;
    let mut namesake = copy();
    namesake["metadata"]["annotations"].take();

    for line in ["check", "diagnose", "backups", "backups --cluster unknown"] {
        let args: Vec<&str> = line.split(' ').chain(["--format", "json"]).collect();

        api.put(namesake.clone());
        assert!(stored.leeward(&args).stdout.contains(NAME), "{line}");
        api.put(copy());
        let run = stored.leeward(&args);
        assert!(!run.stdout.contains("drill"), "{run:?}");
    }
}
