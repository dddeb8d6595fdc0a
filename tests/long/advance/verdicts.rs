//! Every run says whether each cluster is protected, whatever else happens.

use leeward_adapters::forge::ForgeKind;
use serde_json::json;

use crate::support::advance::world::{Advance, LOST_BUCKET, OVERDUE_APPROVAL, World, list_backup};
use crate::support::forge::fake::endpoints;
use crate::support::http::Response;
use crate::support::live_cluster::{backup_job, backup_pod};
use crate::support::s3::{FakeS3, s3_error};
use crate::support::two_sites::{CLUSTER, MANIFEST};

fn list_verdicts(report: &Advance) -> Vec<&str> {
    let verdicts = report.0["protection"].as_array().unwrap().iter();
    verdicts
        .map(|verdict| verdict["state"].as_str().unwrap())
        .collect()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failure_of_the_forge_does_not_hide_an_outage() {
    let mut world = World::with_open_failover();
    world.hosted.forge.fail_next(
        &endpoints::current_user(ForgeKind::Gitea),
        Response::new(401, "{}"),
    );
    let before = world.contents();

    let run = world.run(&["advance", "--format", "json"]);

    let failure = run.json();
    assert_eq!(run.code, 4, "{run:?}");
    assert_eq!(
        json!([failure["kind"], failure["reason"], failure["exit_code"]]),
        json!(["Failure", "outside", 4])
    );
    assert!(
        run.stderr.contains(failure["error"].as_str().unwrap()),
        "{run:?}"
    );
    assert!(
        failure["causes"].is_array() && failure["hint"].is_string(),
        "{run:?}"
    );

    let report = Advance(failure["report"].clone());
    report.assert_reasons(["request-failed"; 2]);
    assert_eq!(list_verdicts(&report), ["unprotected"; 2]);
    assert_eq!(world.contents(), before);
    let script = world.follow(&report.hints()[0]);
    assert!(
        script.code == 0 && script.stdout.contains("kubectl"),
        "{script:?}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_whose_restores_cannot_be_listed_is_not_called_protected() {
    let mut world = World::healthy();
    world.sites[0]
        .api
        .deny("list", "perconaxtradbclusterrestores");

    let report = world.advance();

    assert_eq!(list_verdicts(&report), ["unknown", "reported"]);
    assert_eq!(report.warnings(), ["integrity-not-checked"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn without_a_delay_the_first_failed_probe_starts_a_test_backup() {
    let mut world =
        World::healthy_with(|repo| repo.append("leeward.yaml", "failoverAfterMinutes: 0\n"));
    world.old.set_down(true);

    world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn successful_retries_do_not_use_up_the_attempts() {
    let mut world = World::healthy();
    for _ in 0..4 {
        world.start_outage();
        world.old.set_down(false);
        world.advance().assert_reasons(["backup"; 2]);
        world.run_backups();
    }

    assert_eq!(list_verdicts(&world.advance()), ["reported"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_that_is_renamed_during_a_failover_fails_over_again() {
    let mut world = World::failed_over();
    world.person.replace(MANIFEST, "name: db", "name: orders");
    let settings = world
        .person
        .read("leeward.yaml")
        .replace("shop/db", "shop/orders");
    world.person.write("leeward.yaml", &settings);
    world.person.commit("Rename the cluster");
    world.push();
    for site in &world.sites {
        site.api
            .remove("/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusters/db");
    }
    world.advance().assert_reasons(["rollout"; 2]);

    world.apply();
    world.run_schedules();

    // The fake gives every cluster an old creation time, from which the deadline counts.
    assert_eq!(world.advance().reasons(), OVERDUE_APPROVAL);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_gap_in_the_binlogs_gets_a_limited_number_of_backups() {
    let mut world = World::healthy();
    for expected in ["backup", "backup", "backup", "too-many-attempts"] {
        let site = &world.sites[0];
        for mut backup in site.backups() {
            backup["status"]["conditions"] = json!([{"type": "PITRReady", "status": "False"}]);
            site.api.put(backup);
        }

        let report = world.advance();
        report.assert_reasons([expected, "no-failure"]);
        assert_eq!(list_verdicts(&report), ["unprotected", "reported"]);
        world.run_backups();
        world.pass_minutes(60);
    }
}

/// Adds a failed Restore to both sites. Only that of `eu` has left its cluster paused.
fn fail_restores(world: &World) {
    for site in &world.sites {
        site.api.put(json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBClusterRestore",
            "metadata": {"name": "undo", "namespace": "shop", "creationTimestamp": world.now.to_string()},
            "spec": {"pxcCluster": "db"},
            "status": {"state": "Failed"},
        }));
    }
    let mut paused = world.sites[0].cluster();
    paused["spec"]["pause"] = true.into();
    world.sites[0].api.put(paused);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failed_restore_needs_a_person_if_it_leaves_the_cluster_paused() {
    let mut world = World::healthy();
    fail_restores(&world);

    world.advance().assert_reasons(["diagnosis", "no-failure"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failed_restore_leads_to_a_diagnosis_during_an_incident_too() {
    let mut world = World::failed_over();
    fail_restores(&world);

    let report = world.advance();

    let hint = report.clusters()[0]["hints"][0].as_str().unwrap();
    assert!(hint.starts_with("leeward diagnose "), "{hint}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failover_does_not_hide_that_the_backups_are_gone_with_their_bucket() {
    let mut world = World::healthy_with(|repo| {
        repo.replace(MANIFEST, "pxc/full", &format!("{LOST_BUCKET}/full"));
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    for site in &world.sites {
        site.schedule_backup(world.now);
        site.run_backups(world.now, |_| Some("An error occurred (NoSuchBucket) when calling the ListObjectsV2 operation: The specified bucket does not exist\n".to_owned()));
    }

    for _ in 0..2 {
        let report = world.advance();
        assert_eq!(
            report.reasons(),
            ["approval", "diagnosis"].repeat(2),
            "{:#}",
            report.0
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_change_that_is_reverted_at_once_gets_the_time_of_a_rollout() {
    let mut world = World::healthy();
    world.pass_minutes(120);
    let set_pitr = |world: &World, from: &str, to: &str| {
        world.person.replace(MANIFEST, from, to);
        world.person.commit("Switch point-in-time recovery");
        world.push();
    };
    set_pitr(&world, "enabled: true", "enabled: false");
    world.apply();
    set_pitr(&world, "enabled: false", "enabled: true");

    world.advance().assert_reasons(["rollout"; 2]);
    world.pass_minutes(61);
    world.advance().assert_reasons(["diagnosis"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_backup_that_another_site_has_overwritten_needs_a_person() {
    let mut world = World::healthy();
    let destination = world.sites[0].backups()[0]["status"]["destination"].clone();
    let mut backup = world.sites[1].backups().remove(0);
    backup["status"]["destination"] = destination;
    world.sites[1].api.put(backup);

    let report = world.advance();

    report.assert_reasons(["diagnosis"; 2]);
    assert_eq!(list_verdicts(&report), ["unprotected"; 2]);
    let check = world.run(&["check", "--format", "json"]).stdout;
    assert!(check.contains("has written a backup over"), "{check}");
}

/// Starts a world whose nightly backups on `storage` have failed, and whose pods are gone.
fn fail_without_logs(storage: &FakeS3) -> World {
    let mut world = World::without_backups(|repo| {
        repo.write(
            MANIFEST,
            &CLUSTER.replace("http://127.0.0.1:1", &storage.endpoint()),
        );
        repo.replace(MANIFEST, "enabled: true", "enabled: false");
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    for state in ["Succeeded", "Failed"] {
        world.pass_minutes(5);
        for site in &world.sites {
            site.schedule_backup(world.now);
            site.run_backups(world.now, |_| None);
            let mut backup = site.backups().pop().unwrap();
            backup["status"]["state"] = state.into();
            site.api.put(backup);
        }
    }
    world.pass_minutes(1);
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_write_finds_the_quota_behind_a_failure_without_a_log() {
    let storage = FakeS3::start().with_rule(list_backup).on(
        |request| request.method == "PUT",
        s3_error(400, "XMinioAdminBucketQuotaExceeded"),
    );
    let mut world = fail_without_logs(&storage);

    world.advance_with(&["--dry-run"]);
    assert_eq!(storage.count_requests(|request| request.method == "PUT"), 0);

    world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_failure_without_a_cause_needs_a_person_until_its_retry_succeeds() {
    let storage = FakeS3::start().with_rule(list_backup);
    let mut world = fail_without_logs(&storage);

    world.advance().assert_reasons(["diagnosis"; 2]);
    for site in &world.sites {
        site.run_backups(world.now, |_| None);
    }

    assert_eq!(list_verdicts(&world.advance()), ["protected"; 2]);
}

/// Lets a Backup of `eu` run, and returns its name.
fn start_backup(world: &mut World) -> String {
    world.pass_minutes(10);
    let site = &world.sites[0];
    site.schedule_backup(world.now);
    site.start_backups();

    let mut backup = site.backups().pop().unwrap();
    backup["metadata"]["creationTimestamp"] = world.now.to_string().into();
    let name = backup["metadata"]["name"].as_str().unwrap().to_owned();
    site.api.put(backup);
    name
}

/// Asserts that `advance` is calm at first, and needs a person ten minutes later.
fn assert_alarm_follows(world: &mut World, expected: &str) {
    assert_eq!(world.advance().state(), "idle");
    world.pass_minutes(10);

    let report = world.advance();

    assert_eq!(report.state(), "needs-person");
    assert_eq!(list_verdicts(&report), ["unprotected", "reported"]);
    let message = report.clusters()[0]["message"].as_str().unwrap();
    assert!(message.contains(expected), "{message}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_job_that_has_ended_without_a_result_in_its_backup_names_the_operator() {
    let mut world = World::healthy();
    let name = start_backup(&mut world);
    let mut job = backup_job(&name, Some("BackoffLimitExceeded"));
    job["metadata"]["namespace"] = "shop".into();
    job["status"]["conditions"][0]["lastTransitionTime"] = world.now.to_string().into();
    world.sites[0].api.put(job);

    assert_alarm_follows(&mut world, "the operator has not recorded its result");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_running_backup_without_a_job_is_no_good_news() {
    let mut world = World::healthy();
    start_backup(&mut world);
    assert_eq!(list_verdicts(&world.advance()), ["reported"; 2]);
    world.pass_minutes(10);

    let report = world.advance();

    assert_eq!(list_verdicts(&report), ["unknown", "reported"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_pod_that_cannot_start_needs_a_person() {
    let mut world = World::healthy();
    let name = start_backup(&mut world);
    let mut job = backup_job(&name, None);
    job["status"] = json!({});
    let waiting = json!({"state": {"waiting": {"reason": "CreateContainerConfigError"}}});
    let pod = backup_pod("xb-1", &name, &world.now.to_string(), "Pending", &waiting);
    job["spec"]["selector"] = json!({"matchLabels": pod["metadata"]["labels"]});
    for mut object in [job, pod] {
        object["metadata"]["namespace"] = "shop".into();
        world.sites[0].api.put(object);
    }

    assert_alarm_follows(&mut world, "CreateContainerConfigError");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_whose_key_can_only_read_is_skipped() {
    let mut world = World::healthy_with(|repo| repo.append("leeward.yaml", "readSecrets: true\n"));
    world.order_targets(&["new", "spare"]);
    // With keys, the fake servers accept only this bucket.
    world
        .person
        .replace("leeward.yaml", "bucket: dr", "bucket: pxc");
    world.person.replace("leeward.yaml", r#""dr""#, r#""pxc""#);
    world.person.commit("Use another bucket");
    world.push();
    world
        .new
        .server
        .intercept(|request| (request.method == "PUT").then(|| s3_error(403, "AccessDenied")));
    world.start_outage();

    world.advance().assert_reasons(["approval"; 2]);

    assert!(world.only_open_pull().title.ends_with("to spare"));
}
