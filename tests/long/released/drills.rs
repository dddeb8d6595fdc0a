//! The settings, reports and stored results of drills, and a drill that runs during an upgrade.

use regex::Regex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::json::assert_nothing_lost;
use super::recording::{read_or_record_json, run_in};
use super::{V0_3, V0_4, V0_5};
use crate::support::drill::{create_namespace, play_controllers};
use crate::support::exit_code::FOUND;
use crate::support::kube_api::{object_path, pxc_path};
use crate::support::repo::{LEEWARD, NOW};
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::SITES;

/// Every setting of 0.3.0. This is the input of the recording, so it must not change.
const SETTINGS: &str = "\
readSecrets: true
drill:
  namespace: drills
  credentialsSecret: reader
  endpointSecrets: {'https://other.example': other-reader}
  every: 3d
  timeout: 2h
  storageClass: scratch
  exclude: []
  sql: [{name: orders, query: SELECT 1, clusters: ['eu:db']}]
";

/// A time at which the next drill is overdue with [`SETTINGS`], but not with the defaults.
const FOUR_DAYS_LATER: &str = "2026-11-26T10:00:00Z";
const CLUSTERS: &str = "perconaxtradbclusters";

#[derive(Serialize, Deserialize)]
struct Drills {
    /// The report of the run that creates the copies.
    started: Value,
    /// The copy of each site after that run.
    copies: [Value; 2],
    /// The report of the run in which the drill of `eu` fails, and that of `us` passes.
    finished: Value,
    /// The ConfigMap of each site after that run.
    config_maps: [Value; 2],
    /// The drills in the report of `check`, at once and four days later.
    checked: [Value; 2],
}

/// Returns sites that are set up for drills, each with a backup and its binlogs.
fn start() -> StoredSites {
    let stored = StoredSites::start();
    stored.sites.repo.append("leeward.yaml", SETTINGS);
    stored.sites.repo.commit("Turn on drills");

    for site in SITES.map(|name| stored.site(name)) {
        site.add_backup("nightly", "08:00", 10);
        site.add_binlog("07:59", "1-10");
        site.add_binlog("09:58", "11-30");
        site.api.change(&pxc_path("shop", CLUSTERS, "db"), |db| {
            let claim = json!({"resources": {"requests": {"storage": "6Gi"}}});
            db["spec"]["pxc"] =
                json!({"image": "pxc:8.0", "volumeSpec": {"persistentVolumeClaim": claim}});
        });
        site.api.put(json!({
            "apiVersion": "storage.k8s.io/v1",
            "kind": "StorageClass",
            "metadata": {"name": "scratch"},
        }));

        // Only the Secret that the settings name may exist.
        let mut key = site.api.objects("secrets").remove(0);
        create_namespace(site.api, key.clone());
        key["metadata"] = json!({"name": "leeward-drill-key", "namespace": "drills"});
        site.api.remove(&object_path(&key));
        key["metadata"]["name"] = "reader".into();
        site.api.put(key);
    }
    stored
}

/// Removes the running time of leeward, which it adds to `LEEWARD_NOW`.
fn mask(value: &Value) -> Value {
    let seconds = Regex::new(r":[0-9]{2}(\.[0-9]+)?Z").unwrap();
    // In the ConfigMap, the quote is escaped.
    let duration = Regex::new(r#"(duration_seconds\\?":)[0-9]+"#).unwrap();

    let text = value.to_string();
    let text = seconds.replace_all(&text, ":00Z");
    serde_json::from_str(&duration.replace_all(&text, "${1}0")).unwrap()
}

fn read_report(stored: &StoredSites, program: &str, now: &str, command: &[&str]) -> Value {
    let flags = ["--kubeconfig", "../kubeconfig", "--format", "json"];
    let run = run_in(
        &stored.sites.repo,
        program,
        now,
        &[command, &flags].concat(),
    );
    let report = json!({"exit_code": run.code, "output": run.json()});
    mask(&report)
}

/// Returns the object of a drill that each site has in `resource`.
fn read_objects(stored: &StoredSites, resource: &str) -> [Value; 2] {
    SITES.map(|site| {
        let objects = stored.site(site).api.objects(resource);
        let is_of_drill = |object: &&Value| object["metadata"]["namespace"] == "drills";
        mask(objects.iter().find(is_of_drill).unwrap())
    })
}

fn put_objects(stored: &StoredSites, objects: &[Value; 2]) {
    for (site, object) in SITES.iter().zip(objects) {
        stored.site(site).api.put(object.clone());
    }
}

fn finish_drills(stored: &StoredSites, program: &str) -> Value {
    play_controllers(stored.site("eu").api, "missing:\nfalse\n");
    play_controllers(stored.site("us").api, "missing:\n");
    read_report(stored, program, NOW, &["drill", "--wait"])
}

fn check_drills(stored: &StoredSites, program: &str) -> [Value; 2] {
    [NOW, FOUR_DAYS_LATER].map(|now| {
        let report = read_report(stored, program, now, &["check"]);
        json!({"exit_code": report["exit_code"], "drills": report["output"]["drills"]})
    })
}

fn read_recordings() -> [Drills; 3] {
    [V0_3, V0_4, V0_5].map(read_recording)
}

fn read_recording(release: &str) -> Drills {
    read_or_record_json(release, "drills.json", |program| {
        let stored = start();
        let started = read_report(&stored, program, NOW, &["drill"]);
        let copies = read_objects(&stored, CLUSTERS);
        let finished = finish_drills(&stored, program);

        Drills {
            started,
            copies,
            finished,
            config_maps: read_objects(&stored, "configmaps"),
            checked: check_drills(&stored, program),
        }
    })
}

/// Parses the result of `shop/db`, which the ConfigMap holds as a string.
fn parse_result(config_map: &Value) -> Value {
    serde_json::from_str(config_map["data"]["shop.db"].as_str().unwrap()).unwrap()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_running_drill_ends_with_the_same_results() {
    for released in read_recordings() {
        let stored = start();

        let started = read_report(&stored, LEEWARD, NOW, &["drill"]);
        assert_nothing_lost(&released.started, &started);
        for (released, current) in released.copies.iter().zip(read_objects(&stored, CLUSTERS)) {
            assert_nothing_lost(released, &current);
        }

        put_objects(&stored, &released.copies);
        assert_nothing_lost(&released.finished, &finish_drills(&stored, LEEWARD));
        let config_maps = read_objects(&stored, "configmaps");
        for (released, current) in released.config_maps.iter().zip(config_maps) {
            assert_nothing_lost(&parse_result(released), &parse_result(&current));
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn check_and_drill_read_the_stored_results() {
    for released in read_recordings() {
        let stored = start();
        put_objects(&stored, &released.config_maps);

        for (released, current) in released.checked.iter().zip(check_drills(&stored, LEEWARD)) {
            assert_nothing_lost(released, &current);
        }

        // The failure is reported again, but no drill is due.
        assert_eq!(stored.leeward(&["drill"]).code, FOUND);
        for site in SITES {
            assert_eq!(stored.site(site).api.writes(), [""; 0]);
        }
    }
}
