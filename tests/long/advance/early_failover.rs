//! The evidence that opens a failover before any Backup has finally failed.

use crate::support::advance::world::{World, list_backup};
use crate::support::http::Response;
use crate::support::live_cluster::{backup_job, backup_pod, failed_container};
use crate::support::s3::FakeS3;
use crate::support::two_sites::{CLUSTER, MANIFEST};

/// Lets the newest Backup of `eu` run on, after `count` of its pods have failed with `log`.
fn fail_pods(world: &World, count: usize, log: &str) {
    let site = &world.sites[0];
    site.start_backups();
    let backup = site.test_backups().pop().unwrap();
    let name = backup["metadata"]["name"].as_str().unwrap();

    let mut job = backup_job(name, None);
    job["status"]["failed"] = count.into();
    let time = world.now.to_string();
    let pod = backup_pod(
        "xb-attempt",
        name,
        &time,
        "Failed",
        &failed_container(&time),
    );
    for mut object in [job, pod] {
        object["metadata"]["namespace"] = "shop".into();
        object["metadata"]["labels"]["percona.com/cluster"] = "db".into();
        site.api.put(object);
    }
    site.api.set_pod_log("xb-attempt", log);
}

/// Starts a world whose storage has been down for ten minutes, and whose test backups have just begun.
fn start_test_backups() -> World {
    let mut world = World::healthy();
    world.old.set_down(true);
    world.advance();
    world.pass_minutes(10);
    world.advance().assert_reasons(["backup"; 2]);
    world.pass_minutes(5);
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_failed_pods_that_agree_with_the_probe_are_enough() {
    let mut world = start_test_backups();
    let log = format!(
        "Could not connect to the endpoint URL: \"{}/pxc?list-type=2\"\n",
        world.old.url()
    );

    fail_pods(&world, 1, &log);
    world.advance().assert_reasons(["backup"; 2]);

    fail_pods(&world, 2, &log);
    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(world.open_pulls().len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn pods_that_fail_for_another_cause_confirm_no_probe() {
    let mut world = start_test_backups();

    fail_pods(
        &world,
        2,
        "[ERROR] Backup was unsuccessful: Donor disappeared\n",
    );

    world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_outage_that_only_one_collector_shows_moves_every_cluster_on_the_server() {
    let mut world = World::healthy();
    world.old.set_down(true);
    world.sites[0].crash_collector(&world.old.url(), world.now);

    world.advance().assert_reasons(["approval"; 2]);

    assert_eq!(world.open_pulls().len(), 1);
    assert!(world.sites[1].test_backups().is_empty());
}

/// Starts a world in which an upload of the collector of `eu` has exceeded its default limit of an hour.
fn time_out_upload(storage: &FakeS3) -> World {
    let mut world = World::without_backups(|repo| {
        repo.write(
            MANIFEST,
            &CLUSTER.replace("http://127.0.0.1:1", &storage.endpoint()),
        );
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    for site in &world.sites {
        site.schedule_backup(world.now);
        site.run_backups(world.now, |_| None);
    }

    world.pass_minutes(70);
    let site = &world.sites[0];
    site.crash_collector(&storage.endpoint(), world.now);
    let log = format!(
        "{} ERROR: collect binlog files: manage binlog: put binlog.000007 object: put object binlog_1: \
         Post \"{}/pxc/binlogs/binlog_1?uploads=\": context deadline exceeded\n",
        world.now.strftime("%Y/%m/%d %T"),
        storage.endpoint()
    );
    site.api.set_pod_log("db-pitr-1", &log);
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_storage_whose_writes_hang_gets_a_failover() {
    let storage = FakeS3::start()
        .with_rule(list_backup)
        .on(|request| request.method == "PUT", Response::Stall);
    let mut world = time_out_upload(&storage);

    let report = world.advance_with(&["--timeout", "10"]);

    assert_eq!(report.reasons()[..2], ["approval"; 2], "{:#}", report.0);
    assert_eq!(world.open_pulls().len(), 1);

    let report = world.advance_with(&["--timeout", "10"]);
    report.assert_reasons(["approval"; 2]);
    assert_eq!(world.hosted.forge.state().comments, []);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_slow_upload_to_a_storage_that_takes_writes_needs_a_person() {
    let storage = FakeS3::start().with_rule(list_backup);
    let mut world = time_out_upload(&storage);

    let report = world.advance();

    assert_eq!(report.reasons()[0], "diagnosis", "{:#}", report.0);
    assert!(world.pulls().is_empty());
}
