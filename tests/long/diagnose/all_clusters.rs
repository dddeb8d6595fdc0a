//! Without `--cluster`, `diagnose` reads every cluster of every site, and `plan` takes the list.

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::live_sites::LiveSites;
use crate::support::repo::Run;
use crate::support::s3::{FakeS3, dead_endpoint};
use crate::support::text::one_line;

const KEY_ERROR: &str = "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The Access Key Id you provided does not exist in our records.";

/// Gives a site a good backup from yesterday, and today's with this error.
fn fail_backup(live: &LiveSites, site: usize, error: &str) {
    let mut failed = live.backup("today", "old", 22);
    failed["status"]["state"] = "Failed".into();
    failed["status"]["error"] = error.into();
    failed["status"]["completed"] = Value::Null;
    live.apis[site].put(failed);
    live.apis[site].put(live.backup("yesterday", "old", 21));
}

fn connection_error(endpoint: &str) -> String {
    let address = endpoint.trim_start_matches("http://");
    format!("Head \"{endpoint}/pxc/\": dial tcp {address}: connect: connection refused")
}

/// Returns two sites whose common storage refuses connections.
fn outage() -> (LiveSites, String) {
    let endpoint = dead_endpoint();
    let live = LiveSites::start(&endpoint);
    for site in 0..2 {
        fail_backup(&live, site, &connection_error(&endpoint));
    }
    (live, endpoint.trim_start_matches("http://").to_owned())
}

/// Returns `context cluster cause` for each row.
fn rows(run: &Run) -> Vec<String> {
    let report = run.json();
    assert_eq!(report["kind"], "DiagnosisList", "{run:?}");
    let describe = |row: &Value| {
        let cause = &row["diagnosis"]["cause"];
        format!("{} {} {cause}", row["context"], row["cluster"]).replace('"', "")
    };
    report["clusters"]
        .as_array()
        .unwrap()
        .iter()
        .map(describe)
        .collect()
}

fn save_diagnosis(live: &LiveSites) {
    let run = live.run("diagnose --no-probe --format json");
    std::fs::write(live.sites.repo.temp_dir().join("d.json"), run.stdout).unwrap();
}

#[test]
fn one_command_recovers_the_clusters_of_all_sites() {
    let (live, address) = outage();
    let run = live.run("diagnose").success();
    insta::assert_snapshot!("outage", run.stdout.replace(&address, "STORAGE:PORT"));

    let (_, advice) = run.stdout.split_once("Next: ").unwrap();
    let next = advice.lines().next().unwrap();
    live.sites
        .run_and_merge(&next.replace(" plan ", " propose "));
    for site in ["eu", "us"] {
        let storage = &live.sites.build_spec(site)["schedule"][0]["storageName"];
        assert!(
            storage.as_str().unwrap().starts_with("new"),
            "{site}: {storage}"
        );
    }
    assert!(live.apis.iter().all(|api| api.writes().is_empty()));
}

#[test]
fn one_cluster_keeps_its_report_and_names_those_that_its_recovery_leaves_out() {
    let (live, address) = outage();
    let run = live.run("diagnose --context us --format json").success();
    let report = run.json();
    assert_eq!(report["kind"], "Diagnosis");
    assert_eq!(
        report["next"],
        "leeward plan --cluster us:shop/db --storage old --to new --context us"
    );
    let note = format!("leaves these clusters on {address}: eu:shop/db");
    assert!(one_line(&run.stderr).contains(&note), "{run:?}");
    assert!(live.apis[0].requests().is_empty());
}

#[test]
fn on_a_forge_the_next_command_opens_the_pull_request() {
    let (live, _) = outage();
    let remote = [
        "remote",
        "add",
        "origin",
        "https://github.com/db/gitops.git",
    ];
    live.sites.repo.git(&remote);
    let report = live.run("diagnose --base main --format json").json();
    assert_eq!(
        report["next"],
        "leeward propose --storage old --to new --pr --base main"
    );
    assert_eq!(
        report["recoveries"][0]["clusters"],
        json!(["eu:shop/db", "us:shop/db"])
    );
}

#[test]
fn an_unreachable_site_gets_a_row_and_is_left_out_of_the_recovery() {
    let (live, _) = outage();
    live.apis[0].set_down(true);
    let run = live.run("diagnose --timeout 5 --format json");

    assert_eq!(run.code, EXTERNAL);
    assert_eq!(
        rows(&run),
        ["eu eu:shop/db null", "us us:shop/db EndpointUnreachable"]
    );
    let report = run.json();
    assert!(report["clusters"][0]["error"]["message"].is_string());
    assert_eq!(
        report["next"],
        "leeward plan --cluster us:shop/db --storage old --to new"
    );
    assert_eq!(report["recoveries"][0]["left_out"], json!(["eu:shop/db"]));
}

#[test]
fn a_server_that_does_not_respond_is_probed_once_for_all_clusters() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    let connections = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&connections);
    std::thread::spawn(move || {
        for _connection in listener.incoming() {
            counter.fetch_add(1, Ordering::SeqCst);
        }
    });

    let live = LiveSites::start(&endpoint);
    live.run("diagnose --context eu --format json");
    let for_one_cluster = connections.swap(0, Ordering::SeqCst);

    for index in 0..20 {
        let mut cluster = live.cluster.clone();
        cluster["metadata"]["namespace"] = format!("team-{index}").into();
        cluster["spec"]["backup"]["storages"]["old"]["s3"]["bucket"] = format!("b{index}").into();
        live.apis[index % 2].put(cluster);
    }
    assert_eq!(rows(&live.run("diagnose --format json")).len(), 22);
    let for_all = connections.load(Ordering::SeqCst);
    assert!(
        (1..=for_one_cluster).contains(&for_all),
        "{for_all} > {for_one_cluster}"
    );
}

#[test]
fn a_bucket_that_responds_is_probed_once_for_all_clusters() {
    let storage = FakeS3::start();
    let live = LiveSites::start(&storage.endpoint());
    live.run("diagnose --context eu");
    let for_one_cluster = storage.request_lines().len();
    live.run("diagnose");
    assert!(for_one_cluster > 0);
    assert_eq!(storage.request_lines().len(), 2 * for_one_cluster);
}

#[test]
fn flags_for_one_cluster_and_unknown_storages_are_refused() {
    let (live, _) = outage();
    for (flags, message) in [
        ("--storage olt", "hint: --storage old"),
        (
            "--credentials ../kubeconfig --probe --kubeconfig ../kubeconfig",
            "has the keys of one cluster",
        ),
    ] {
        let run = live.run(&format!("diagnose {flags}"));
        assert!(
            run.code == REFUSED && run.stderr.contains(message),
            "{run:?}"
        );
    }
}

#[test]
fn a_proposal_records_the_cause_of_a_list() {
    let (live, _) = outage();
    save_diagnosis(&live);
    let output = live
        .sites
        .run_and_merge("leeward propose --to new --diagnosis ../d.json");
    assert!(!output.contains("diagnosis-"), "{output}");
    let files = live.sites.repo.git(&["grep", "-l", "EndpointUnreachable"]);
    assert!(
        files.contains("eu/recovery/") && files.contains("us/recovery/"),
        "{files}"
    );
}

#[test]
fn diagnoses_that_disagree_need_a_choice() {
    let (live, _) = outage();
    fail_backup(&live, 1, KEY_ERROR);
    let report = live.run("diagnose --no-probe --format json").json();
    let recoveries = report["recoveries"].as_array().unwrap().iter();
    assert_eq!(
        recoveries
            .map(|recovery| recovery["next"].as_str().unwrap())
            .collect::<Vec<_>>(),
        [
            "leeward plan --cluster us:shop/db --storage old --action rotate",
            "leeward plan --cluster eu:shop/db --storage old --to new",
        ]
    );

    save_diagnosis(&live);
    let run = live.run("plan --diagnosis ../d.json");
    let message = "the diagnoses call for different recoveries";
    assert!(
        run.code == REFUSED && run.stderr.contains(message),
        "{run:?}"
    );

    // `--to` selects the diagnosis that calls for a failover, but the plan covers both sites.
    let run = live.run("plan --to new --diagnosis ../d.json").success();
    let text = one_line(&run.stdout);
    assert!(
        text.contains("does not support this plan for `us:shop/db` (AccessKeyUnknown)")
            && text.contains("--exclude us:shop/db"),
        "{text}"
    );
    let run = live.run("plan --to new --diagnosis ../d.json --exclude us:shop/db --details");
    assert!(!run.success().stdout.contains("diagnosis-"));
}

#[test]
fn without_a_target_a_buffer_is_suggested_once() {
    let (live, _) = outage();
    let repo = &live.sites.repo;
    repo.write(
        "leeward.yaml",
        &format!("version: 1\n{}", crate::support::two_sites::CONTEXTS),
    );
    repo.commit("Remove the target");
    let next = "leeward plan --storage old --action buffer --size SIZE";
    assert_eq!(live.run("diagnose --format json").json()["next"], next);

    live.sites
        .run_and_merge(&next.replace("plan", "propose").replace("SIZE", "10Gi"));
    let report = live.run("diagnose --format json").json();
    assert_eq!(report["next"], "leeward status");
    let advice = report["clusters"][0]["diagnosis"]["advice"]
        .as_str()
        .unwrap();
    assert!(
        advice.starts_with("incident `old-1122` has already"),
        "{advice}"
    );
}

#[test]
fn a_healthy_cluster_has_no_deadline() {
    let live = LiveSites::start(&dead_endpoint());
    let mut cluster = live.cluster.clone();
    cluster["spec"]["backup"]["pitr"]["enabled"] = false.into();
    for api in &live.apis {
        api.put(cluster.clone());
        api.put(live.backup("today", "old", 22));
    }

    let one = live
        .run("diagnose --no-probe --context eu")
        .success()
        .stdout;
    assert!(
        one.starts_with("Healthy") && !one.contains("act by"),
        "{one}"
    );
    assert!(
        one.contains("nothing; the checks found no problem"),
        "{one}"
    );
    let all = live.run("diagnose --no-probe").success().stdout;
    assert!(
        all.starts_with("2 clusters are healthy.") && !all.contains("Next"),
        "{all}"
    );
}

#[test]
fn the_summary_does_not_call_an_unconfirmed_cluster_healthy() {
    let live = LiveSites::start(&dead_endpoint());
    let mut cluster = live.cluster.clone();
    cluster["spec"]["backup"]["pitr"]["enabled"] = false.into();
    for api in &live.apis {
        api.put(cluster.clone());
        api.put(live.backup("today", "old", 22));
    }
    // Without a schedule, an earlier success does not show that another backup will run.
    cluster["spec"]["backup"]["schedule"] = json!([]);
    live.apis[1].put(cluster);

    let output = live.run("diagnose --no-probe").stdout;

    assert!(
        output.starts_with("1 cluster is healthy, 1 cluster may be healthy."),
        "{output}"
    );
}
