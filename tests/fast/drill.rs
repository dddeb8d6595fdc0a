//! Tests the wiring of `leeward drill` on two sites whose clusters have the same name.

use leeward_core::model::yaml;
use serde_json::{Value, json};

use crate::support::drill::{CLUSTERS, create_namespace, play_controllers};
use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, SUCCESS};
use crate::support::kube_api::{FakeKubeApi, object_path, pxc_path};
use crate::support::stored_sites::{StoredSites, unwrapped};
use crate::support::two_sites::SITES;
const KEY_PATH: &str = "/api/v1/namespaces/drills/secrets/leeward-drill-key";

/// Returns sites that are set up for drills, each with a backup and its binlogs.
fn start() -> StoredSites {
    let stored = StoredSites::start();
    let settings = "drill:\n  namespace: drills\n  sql: [{name: orders, query: SELECT 1, clusters: ['eu:db']}]\n";
    stored.sites.repo.append("leeward.yaml", settings);
    stored.sites.repo.commit("Turn on drills");

    for name in SITES {
        let site = stored.site(name);
        site.add_backup("nightly", "08:00", 10);
        site.add_binlog("07:59", "1-10");
        site.add_binlog("09:58", "11-30");
        set_up_site(site.api);
    }
    stored
}

fn set_up_site(api: &FakeKubeApi) {
    api.change(&pxc_path("shop", CLUSTERS, "db"), |cluster| {
        let claim =
            json!({"storageClassName": "ssd", "resources": {"requests": {"storage": "6Gi"}}});
        cluster["spec"]["pxc"] =
            json!({"image": "pxc:8.0", "volumeSpec": {"persistentVolumeClaim": claim}});
    });
    let key = api.objects("secrets").remove(0);
    api.remove(&object_path(&key));
    create_namespace(api, key);
    api.put(json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "ssd"}}));
}

fn causes(report: &Value) -> [Option<&str>; 2] {
    [0, 1].map(|site| {
        report["sites"][site]["clusters"][0]["record"]["last_attempt"]["failure"]["cause"].as_str()
    })
}

#[test]
fn each_site_gets_its_own_checks_and_result() {
    let stored = start();
    play_controllers(stored.site("eu").api, "missing:\nfalse\n");
    play_controllers(stored.site("us").api, "missing:\n");

    let run = stored.leeward(&["drill", "--wait", "--format", "json"]);

    assert_eq!(
        (run.code, causes(&run.json())),
        (FOUND, [Some("sql-check-failed"), None]),
        "{run:?}"
    );
    assert_eq!(
        run.json()["sites"][1]["clusters"][0]["record"]["last_success"]["backup"],
        "nightly"
    );
    let writes = SITES.map(|site| stored.site(site).api.writes());
    assert!(
        writes
            .iter()
            .flatten()
            .all(|line| line.contains("/namespaces/drills/"))
    );
    assert_eq!(
        SITES.map(|site| stored.site(site).api.objects(CLUSTERS).len()),
        [1, 1]
    );

    // The failure is reported again, but nothing is due.
    assert_eq!(stored.leeward(&["drill"]).code, FOUND);
    assert_eq!(SITES.map(|site| stored.site(site).api.writes()), writes);

    play_controllers(stored.site("eu").api, "missing:\npassed\n");
    let repeated = stored.leeward(&["drill", "--cluster", "eu:db"]).success();
    assert!(
        unwrapped(&repeated).contains("the drill passed, with 1 SQL check."),
        "{repeated:?}"
    );
    assert_eq!(stored.site("us").api.writes(), writes[1]);
}

#[test]
fn a_dry_run_prints_the_manifests_and_writes_nothing() {
    let stored = start();
    let arguments = ["drill", "--dry-run", "--wait", "--cluster", "us:db"];

    let mut manifests =
        yaml::parse_documents(&stored.leeward(&arguments).success().stdout).unwrap();

    manifests.retain(Value::is_object);
    let report = stored
        .leeward(&[&arguments[..], &["--format", "json"]].concat())
        .json();
    assert_eq!(json!(manifests), report["sites"][0]["manifests"]);
    assert!(
        manifests[1]["spec"]["backupSource"]["destination"]
            .as_str()
            .unwrap()
            .contains("/us/")
    );
    assert!(manifests[2].to_string().contains(":1-10:11-30"));
    assert!(stored.site("us").api.writes().is_empty());
    assert!(stored.site("eu").api.requests().is_empty());
}

#[test]
fn a_dry_run_has_the_variables_of_git_in_place_of_their_values() {
    let stored = start();
    let repo = &stored.sites.repo;
    let pxc =
        "  pxc: {image: 'registry.${DOMAIN}/pxc:8.0', nodeSelector: {customer: '${CUSTOMER}'}}\n";
    repo.append("us/db.yaml", pxc);
    repo.replace("us/db.yaml", "pxc/us/full", "'pxc/${SITE}/full'");
    repo.commit("Take values from a Secret");
    let api = stored.site("us").api;
    api.change(&pxc_path("shop", CLUSTERS, "db"), |cluster| {
        let pxc = &mut cluster["spec"]["pxc"];
        pxc["image"] = "registry.canary.example/pxc:8.0".into();
        pxc["nodeSelector"] = json!({"customer": "canary-1", "added": "canary-2"});
    });

    let run = stored.leeward(&["drill", "--dry-run", "--cluster", "us:db"]);

    assert!(!format!("{run:?}").contains("canary"), "{run:?}");
    assert!(!run.stdout.contains("pxc/us/full"), "{run:?}");
    let mut manifests = yaml::parse_documents(&run.success().stdout).unwrap();
    manifests.retain(Value::is_object);
    let pxc = &manifests[0]["spec"]["pxc"];
    assert_eq!(pxc["image"], "registry.${DOMAIN}/pxc:8.0");
    assert_eq!(
        pxc["nodeSelector"],
        json!({"customer": "${CUSTOMER}", "added": "***"})
    );
    let source = &manifests[1]["spec"]["backupSource"];
    assert_eq!(source["s3"]["bucket"], "pxc/${SITE}/full");
}

#[test]
fn a_missing_key_or_a_damaged_backup_creates_nothing() {
    let stored = start();
    stored.site("eu").api.remove(KEY_PATH);
    stored
        .site("us")
        .add_backup("newest", "09:00", 10)
        .lose_a_chunk();

    let run = stored.leeward(&["drill", "--format", "json"]);

    assert_eq!(
        (run.code, causes(&run.json())),
        (FOUND, [Some("secret-missing"), Some("backup-damaged")])
    );
    assert_eq!(
        stored.leeward(&["drill", "--cluster", "eu:db"]).code,
        REFUSED
    );
    assert!(
        SITES
            .iter()
            .all(|site| !stored.site(site).api.received("POST"))
    );
}

#[test]
fn an_unread_namespace_stops_only_its_site() {
    let stored = start();
    stored.site("eu").api.deny("list", "persistentvolumeclaims");

    let run = stored.leeward(&["drill"]);

    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert_eq!(
        SITES.map(|site| stored.site(site).api.writes().len()),
        [0, 1]
    );
    assert_eq!(
        stored.leeward(&["drill", "--cluster", "us:db"]).code,
        SUCCESS
    );
}

#[test]
fn refuses_to_run_without_approval_or_setup_or_in_production() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    let refusal = || {
        let run = stored.leeward(&["drill"]);
        assert_eq!(run.code, REFUSED, "{run:?}");
        unwrapped(&run) + &run.stderr
    };

    repo.append("leeward.yaml", "drill: {namespace: drills}\n");
    assert!(refusal().contains("drills are off"));
    repo.commit("Turn on drills");
    assert!(refusal().contains("not set up"));
    stored
        .sites
        .edit("leeward.yaml", "namespace: drills", "namespace: shop");
    assert!(refusal().contains("holds the cluster"));
    assert!(
        SITES
            .iter()
            .all(|site| stored.site(site).api.writes().is_empty())
    );
}

#[test]
fn deletes_the_copy_of_a_cluster_that_has_left_git() {
    let stored = start();
    stored.leeward(&["drill", "--context", "us"]).success();
    let repo = &stored.sites.repo;
    repo.git(&["rm", "-q", "-r", "."]);
    repo.write("leeward.yaml", "version: 1\ndrill: {namespace: drills}\n");
    repo.commit("Remove the clusters");

    stored
        .leeward_at("2026-11-22T15:00:00Z", &["drill", "--context", "us"])
        .success();

    assert_eq!(stored.site("us").api.objects(CLUSTERS).len(), 1);
    assert_eq!(stored.leeward(&["drill", "--context", "us"]).code, REFUSED);
}

#[test]
fn init_names_a_cluster_that_is_too_old_for_drills() {
    let stored = start();
    stored.sites.edit("us/db.yaml", "1.20.0", "1.17.0");

    let run = stored.sites.repo.leeward(&["init", "--offline"]).success();

    assert!(
        unwrapped(&run).contains("drill.exclude: us:shop/db."),
        "{run:?}"
    );
}

#[test]
fn only_a_site_without_drills_needs_no_account() {
    let stored = start();
    stored.site("us").api.deny("get", "configmaps");
    assert_eq!(stored.leeward(&["drill"]).code, EXTERNAL);

    stored
        .sites
        .edit("leeward.yaml", "  sql:", "  exclude: ['us:db']\n  sql:");

    let run = stored.leeward(&["drill"]).success();
    assert!(
        unwrapped(&run).contains("not checked for a leftover copy"),
        "{run:?}"
    );
}

#[test]
fn an_unreachable_site_gets_an_error_and_not_the_result_of_its_namesake() {
    let stored = start();
    stored.site("eu").api.set_down(true);
    play_controllers(stored.site("us").api, "missing:\n");

    let run = stored.leeward(&["drill", "--wait", "--format", "json"]);

    let sites = &run.json()["sites"];
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(sites[0]["error"].is_object());
    assert_eq!(sites[0]["clusters"], json!([]));
    assert!(sites[1]["clusters"][0]["record"]["last_success"].is_object());
}
