//! A cluster that stays without protection fails the run, whatever is under way.

use jiff::SignedDuration;
use serde_json::{Value, json};

use crate::support::advance::world::{Advance, OVERDUE_APPROVAL, World};

const ANNOTATION: &str = "leeward/unprotected-since";

fn open_failover(settings: &str) -> World {
    let mut world = World::healthy_with(|repo| repo.append("leeward.yaml", settings));
    world.start_outage();
    world.advance().assert_reasons(["approval"; 2]);
    world
}

fn count_reminders(world: &World) -> usize {
    let comments = world.hosted.forge.state().comments;
    let reminders = comments
        .iter()
        .filter(|comment| comment.body.contains("still awaits its review"));
    reminders.count()
}

fn list_records(world: &World) -> Vec<Value> {
    let backups = world.sites[0].backups().into_iter();
    backups
        .map(|backup| backup["metadata"]["annotations"][ANNOTATION].clone())
        .filter(|time| time.as_str().is_some_and(|text| !text.is_empty()))
        .collect()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failover_that_nobody_merges_fails_the_run_and_gets_one_reminder() {
    let mut world = open_failover("alarmAfterMinutes: 120\n");
    let since = world.now;

    world.pass_minutes(119);
    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(count_reminders(&world), 0);

    for _ in 0..2 {
        world.pass_minutes(1);
        let report = world.advance();
        assert_eq!(report.reasons(), OVERDUE_APPROVAL);
        assert_eq!(report.0["protection"][0]["since"], since.to_string());
        assert_eq!(count_reminders(&world), 1);
    }

    let text = world.advance_text();
    let number = world.only_open_pull().number;
    for phrase in [
        "the last backup is 2 h 5 min old",
        &format!("review and merge https://forge/{number}"),
    ] {
        assert!(
            text.split_whitespace()
                .collect::<Vec<_>>()
                .join(" ")
                .contains(phrase),
            "{text}"
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn without_the_setting_the_deadline_is_three_hours() {
    let mut world = open_failover("");

    world.pass_minutes(179);
    assert_eq!(world.advance().state(), "waiting");
    world.pass_minutes(1);
    assert_eq!(world.advance().state(), "needs-person");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_deadline_that_cannot_be_recorded_fails_the_run() {
    let mut world = World::healthy();
    world.sites[0]
        .api
        .deny("patch", "perconaxtradbclusterbackups");
    assert_eq!(world.advance().state(), "idle");

    world.sites[0]
        .api
        .deny("list", "perconaxtradbclusterrestores");

    assert_eq!(world.advance().state(), "cannot-tell");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_missed_deadline_ends_neither_the_wait_nor_the_recovery() {
    let mut world = open_failover("alarmAfterMinutes: 120\n");
    world.pass_minutes(600);
    world.merge(&world.only_open_pull());

    let run = world.run(&[
        "advance",
        "--wait",
        "--wait-timeout",
        "5",
        "--format",
        "json",
    ]);
    assert_eq!(
        Advance(run.json()).reasons(),
        ["rollout", "rollout", "diagnosis", "diagnosis"]
    );

    world.apply();
    world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_unknown_verdict_has_the_same_deadline_and_a_protected_cluster_keeps_no_record() {
    let mut world = World::healthy();
    world.old.set_down(true);
    world.advance();
    assert_eq!(list_records(&world), [world.now.to_string()]);
    world.old.set_down(false);
    world.advance();
    assert_eq!(list_records(&world), [Value::Null; 0]);

    world.pass_minutes(60);
    world.sites[0]
        .api
        .deny("list", "perconaxtradbclusterrestores");
    for minutes in [0, 179] {
        world.pass_minutes(minutes);
        world.advance().assert_reasons(["no-failure"; 2]);
    }
    world.pass_minutes(1);
    assert_eq!(
        world.advance().reasons(),
        ["no-failure", "no-failure", "diagnosis"]
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_pause_does_not_count() {
    let mut world = World::healthy();
    let mut paused = world.sites[0].cluster();
    paused["spec"]["pause"] = true.into();
    world.sites[0].api.put(paused);

    for _ in 0..2 {
        world.advance().assert_reasons(["no-failure"; 2]);
        world.pass_minutes(200);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_running_backup_is_an_exception_only_if_its_job_can_be_read() {
    let mut world = World::healthy();
    world.pass_minutes(10);
    for site in &world.sites {
        site.api.put(json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterRestore",
            "metadata": {"name": "undo", "namespace": "shop", "creationTimestamp": world.now.to_string()},
            "spec": {"pxcCluster": "db"},
            "status": {"state": "Succeeded"},
        }));
    }
    world.pass_minutes(10);
    world.advance().assert_reasons(["backup"; 2]);
    for site in &world.sites {
        site.start_backups();
    }
    world.pass_minutes(180);
    world.advance().assert_reasons(["backup"; 2]);

    for verb in ["get", "list"] {
        world.sites[0].api.deny(verb, "jobs");
    }
    let report = world.advance();

    assert_eq!(report.reasons(), ["backup", "backup", "diagnosis"]);
    assert_eq!(report.warnings(), ["integrity-not-checked"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_time_does_not_begin_before_a_schedule_was_added() {
    let mut world = World::healthy();
    world.pass_minutes(600);
    let earlier = world.now - SignedDuration::from_hours(5);

    let mut cluster = world.sites[0].cluster();
    let schedules = &mut cluster["spec"]["backup"]["schedule"];
    let mut added = schedules[0].clone();
    added["name"] = "added".into();
    added["schedule"] = earlier.strftime("%M %H * * *").to_string().into();
    schedules.as_array_mut().unwrap().push(added);
    // An upgrade keeps a backup from replacing the run that seems missed.
    cluster["status"]["state"] = "initializing".into();
    cluster["status"]["conditions"] = json!([]);
    world.sites[0].api.put(cluster);

    world.advance().assert_reasons(["rollout", "no-failure"]);
    assert_eq!(list_records(&world), [world.now.to_string()]);
}
