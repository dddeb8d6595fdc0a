//! `advance` notices backups and binlogs that stop without an error.

use crate::support::advance::world::World;
use crate::support::object_store::ObjectStore;
use crate::support::stored_backup::{BackupFiles, binlog, gtid_cache};
use crate::support::two_sites::MANIFEST;

const DAY_IN_MINUTES: i64 = 24 * 60;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_schedule_that_creates_no_backup_needs_a_person() {
    let mut world = World::healthy();
    world.pass_minutes(DAY_IN_MINUTES);
    // One missed run can be due to a restart of the operator.
    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
    world.pass_minutes(4 * DAY_IN_MINUTES);
    world.sites[1].schedule_backup(world.now);
    world.run_backups();

    let report = world.advance();

    report.assert_reasons(["diagnosis", "no-failure"]);
    let message = report.clusters()[0]["message"].to_string();
    assert!(
        message.contains("`daily` was due at 2026-11-24"),
        "{message}"
    );
    assert!(world.pulls().is_empty());

    world.run_schedules();
    world.advance().assert_reasons(["no-failure"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_schedule_that_has_never_run_is_noticed_unless_the_cluster_is_paused() {
    let mut world = World::without_backups(|_| {});
    let mut paused = world.sites[1].cluster();
    paused["spec"]["pause"] = true.into();
    world.sites[1].api.put(paused);

    world.advance().assert_reasons(["diagnosis", "no-failure"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_does_not_hide_a_silent_schedule() {
    let mut world = World::failed_over();
    world.advance().assert_reasons(["original-storage"; 2]);

    world.pass_minutes(DAY_IN_MINUTES);

    world.advance().assert_reasons(["backup"; 2]);
    world.run_backups();
    world.pass_minutes(DAY_IN_MINUTES);
    world.advance().assert_reasons(["diagnosis"; 2]);
}

/// Starts a world whose clusters have backed up to `store` before its objects were last written.
fn world_with_store(store: &ObjectStore) -> World {
    for backup in ["full/db-1-full", "full/db-2-full"] {
        store.put("pxc", BackupFiles::new(10).objects(backup));
    }
    let world = World::without_backups(|repo| {
        let manifest = repo.read(MANIFEST);
        let old_url = manifest.split('\'').nth(1).unwrap();
        repo.write(MANIFEST, &manifest.replace(old_url, &store.endpoint()));
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    let time = "2026-11-22T09:00:00Z".parse().unwrap();
    for site in &world.sites {
        site.schedule_backup(time);
        site.run_backups(time, |_| None);
    }
    world
}

/// Asserts that `advance` needs a person for the problem that `check` reports too.
#[track_caller]
fn assert_both_report(world: &mut World, problem: &str, phrase: &str) {
    let report = world.advance();
    report.assert_reasons(["diagnosis"; 2]);
    let message = report.clusters()[0]["message"].to_string();
    assert!(message.contains(phrase), "{message}");

    assert_eq!(
        report.hints()[1],
        "kubectl logs deployment/db-pitr --namespace shop --context us"
    );

    let check = world.run(&["check", "--format", "json"]).stdout;
    assert!(check.contains(problem), "{check}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_collector_that_stops_writing_needs_a_person() {
    let store = ObjectStore::start();
    store.put("pxc", binlog("binlogs", "2026-11-22T08:59:00Z", "1-20"));
    store.put("pxc", gtid_cache("binlogs"));
    let mut world = world_with_store(&store);

    world.advance().assert_reasons(["no-failure"; 2]);
    let requests = store.s3.server.requests();
    assert!(
        requests.len() <= 16,
        "each cluster needs one probe and four short listings: {requests:#?}"
    );

    world.pass_minutes(10);
    assert_both_report(&mut world, "collector-stopped", "has written nothing");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_that_never_reach_the_backup_need_a_person() {
    let store = ObjectStore::start();
    store.put("pxc", binlog("binlogs", "2026-11-21T08:00:00Z", "1-5"));
    store.put("pxc", gtid_cache("binlogs"));
    let mut world = world_with_store(&store);

    assert_both_report(&mut world, "binlogs-overdue", "overdue");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn binlogs_that_cannot_be_read_are_a_warning() {
    let store = ObjectStore::start();
    let mut world = world_with_store(&store);
    world
        .person
        .replace(MANIFEST, "bucket: pxc/binlogs", "bucket: missing");
    world.person.commit("Move the binlogs");
    world.push();
    world.apply();

    let report = world.advance();
    report.assert_reasons(["no-failure"; 2]);
    assert!(report.warnings().contains(&"integrity-not-checked"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_backup_of_which_only_the_manifest_is_left_counts_as_lost() {
    let store = ObjectStore::start();
    let mut world = world_with_store(&store);
    store.change("pxc", |objects| {
        objects.retain(|key, _| !key.starts_with("full/db-1-full/"));
    });

    let report = world.advance();

    let message = report.clusters()[0]["message"].to_string();
    assert!(message.contains("is gone from its bucket"), "{message}");
    assert_eq!(world.sites[0].test_backups().len(), 1);
}
