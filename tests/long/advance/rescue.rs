//! When `advance` opens an incident, and when it leaves that to a person.

use crate::support::advance::world::{OVERDUE_APPROVAL, World};
use crate::support::two_sites::MANIFEST;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_storage_that_never_worked_gets_no_failover() {
    let mut world = World::without_backups(|_| {});
    world.start_outage();

    world.advance().assert_reasons(["diagnosis"; 2]);
    assert!(world.pulls().is_empty());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_unclear_cause_changes_nothing() {
    let mut world = World::healthy();
    world.pass_minutes(1);
    world.sites[0].schedule_backup(world.now);
    world.sites[0].run_backups(world.now, |_| Some("exit status 1\n".to_owned()));

    world.advance().assert_reasons(["diagnosis", "no-failure"]);
    assert!(world.pulls().is_empty());

    world.run_schedules();
    world.advance().assert_reasons(["no-failure"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_wrong_port_is_repaired() {
    let mut world = World::healthy();
    let original = world.sites[0].backup_spec();
    world.pass_minutes(5);
    (world.person).replace(MANIFEST, &world.old.url(), "http://127.0.0.1:1");
    world.person.commit("Change the port");
    world.push();
    world.apply();
    world.run_schedules();

    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    for site in &world.sites {
        assert_eq!(site.backup_spec()["storages"], original["storages"]);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_mistyped_host_is_named_as_a_change() {
    let mut world = World::healthy();
    world.pass_minutes(5);
    (world.person).replace(MANIFEST, &world.old.url(), "http://127.0.0.2:1");
    world.person.commit("Mistype the host");
    world.push();
    world.apply();
    world.run_schedules();

    let report = world.advance();

    assert_eq!(report.state(), "needs-person", "{:#}", report.0);
    let diagnosis = report.0["steps"][0]["message"].as_str().unwrap();
    assert!(
        diagnosis.ends_with("`s3.endpointUrl` was changed before the first failure."),
        "{diagnosis}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_second_failing_cluster_joins_the_open_pull_request() {
    let mut world = World::healthy();
    world.old.set_down(true);
    world.sites[1].api.set_down(true);
    world.run_schedules();
    world.advance();

    world.sites[1].api.set_down(false);
    world.advance().assert_reasons(["approval"; 2]);
    world.merge_and_apply();
    assert_eq!(world.pulls().len(), 1);
    for site in &world.sites {
        assert_eq!(site.scheduled_storage(), "new");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn one_job_for_each_site_shares_the_pull_request() {
    let mut world = World::in_outage();
    world.advance_with(&["--context", "eu"]);

    let report = world.advance_with(&["--context", "us"]);
    report.assert_reasons(["other-site", "approval"]);
    world.merge_and_apply();
    for site in &world.sites {
        assert_eq!(site.scheduled_storage(), "new");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_rotation_under_review_does_not_hide_an_outage() {
    let mut world = World::healthy();
    let rotate = "leeward propose --storage old --action rotate --credentials-secret keys-2 --pr";
    world.follow(rotate).success();
    world.start_outage();

    world.advance().assert_reasons(["approval"; 2]);
    assert!(world.open_pulls()[1].title.starts_with("Fail over"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_rotation_does_not_redact_names_in_a_failover_on_the_same_day() {
    let mut world = World::healthy();
    let rotate = "leeward propose --storage old --action rotate --pr";
    world.follow(rotate).success();
    world.merge_and_apply();
    world.start_outage();

    world.advance();

    let body = world.only_open_pull().body;
    assert!(body.contains("name: daily-old-1122-2"), "{body}");
    assert!(!body.contains("***"), "{body}");
}

pub(super) fn refuse_key(world: &World) {
    let log = "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: \
        The Access Key Id you provided does not exist in our records.\n";
    for site in &world.sites {
        site.schedule_backup(world.now);
        site.run_backups(world.now, |_| Some(log.to_owned()));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn sites_with_their_own_secret_or_server_get_their_own_key() {
    for (from, to) in [
        ("credentialsSecret: keys", "credentialsSecret: us-keys"),
        ("127.0.0.1", "localhost"),
    ] {
        let mut world = World::healthy_with(|repo| {
            repo.write("us/db.yaml", &repo.read(MANIFEST).replace(from, to));
            repo.write("us/kustomization.yaml", "resources: [db.yaml]\n");
        });
        refuse_key(&world);

        let hints = world.advance().hints();

        assert_eq!(
            hints,
            [
                "leeward key --storage old --cluster eu:shop/db --credentials FILE --pr",
                "leeward key --storage old --cluster us:shop/db --credentials FILE --pr",
            ]
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_refused_key_needs_one_command() {
    let mut world = World::healthy();
    refuse_key(&world);

    let hints = world.advance().assert_reasons(["diagnosis"; 2]).hints();

    // Both sites get the same command, because they share one key and one pull request.
    assert_eq!(
        hints,
        ["leeward key --storage old --credentials FILE --pr"; 2]
    );
    assert!(!world.advance_text().contains("***"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_choice_of_targets_is_left_to_a_person() {
    let mut world = World::healthy_with(|repo| {
        let other = "other: {type: s3, endpoint: 'http://127.0.0.1:3', bucket: dr, credentialsSecret: keys}";
        repo.replace(
            "leeward.yaml",
            "targets:\n",
            &format!("targets:\n  {other}\n"),
        );
    });
    world.start_outage();

    let report = world.advance();
    assert_eq!(report.state(), "needs-person");
    assert!(world.pulls().is_empty());
    world.follow(&report.hints()[0]).success();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_closed_rescue_is_not_proposed_again() {
    for deletes_branch in [false, true] {
        let mut world = World::with_open_failover();
        let pull = world.only_open_pull();
        world.close(&pull);
        if deletes_branch {
            world.delete_branch(&pull);
        }

        // A new incident would get the id of its day.
        world.pass_minutes(2 * 24 * 60);
        world.run_schedules();
        let contents = world.contents();
        let report = world.advance();
        report.assert_reasons(["declined"; 2]);
        assert_eq!(world.contents(), contents);

        world.follow(&report.hints()[0]).success();
        assert_eq!(world.advance().reasons(), OVERDUE_APPROVAL);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_closed_rescue_does_not_block_the_next_outage() {
    let mut world = World::with_open_failover();
    world
        .hosted
        .forge
        .edit(|state| state.pulls[0].approvers.push("reviewer".to_owned()));

    world.old.set_down(false);
    world.run_schedules();

    let report = world.advance();
    assert_eq!(report.hints(), ["leeward withdraw old-1122"; 2]);
    world.close(&world.only_open_pull());
    world.advance().assert_reasons(["no-failure"; 2]);

    world.pass_minutes(3 * 24 * 60);
    world.run_schedules();
    world.start_outage();
    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(world.only_open_pull().head, "leeward/old-1125/protect");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_withdrawn_rescue_blocks_only_until_the_next_good_backup() {
    let mut world = World::with_open_failover();
    let created_at = Some(world.now.to_string());
    world
        .hosted
        .forge
        .edit(|state| state.pulls[0].created_at = created_at);
    world.follow("leeward withdraw old-1122").success();
    world.advance().assert_reasons(["declined"; 2]);

    world.old.set_down(false);
    world.run_schedules();
    world.start_outage();

    world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(world.only_open_pull().head, "leeward/old-1122-2/protect");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_closed_later_stage_is_not_proposed_again() {
    let mut world = World::with_merged_failover();
    world.advance();
    world.run_backups();
    world.advance();

    let pull = world.only_open_pull();
    world.close(&pull);
    world.advance().assert_reasons(["declined"; 2]);
    world.delete_branch(&pull);
    let contents = world.contents();
    world.advance().assert_reasons(["declined"; 2]);
    assert_eq!(world.contents(), contents);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_reverted_stage_is_not_proposed_again() {
    let mut world = World::failed_over();
    let merges = ["main", "main~1"].map(|revision| world.person.rev_parse(revision));

    for merge in merges {
        world
            .person
            .git(&["revert", "-m", "1", "--no-edit", &merge]);
        world.push();
        world.apply();
        world.run_schedules();

        world.advance().assert_reasons(["declined"; 2]);
        assert!(world.open_pulls().is_empty());
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_missing_secret_gets_a_command_for_each_site() {
    let mut world = World::in_outage();
    for site in &world.sites {
        site.api.remove("/api/v1/namespaces/shop/secrets/keys");
    }
    let has_command = |text: &str, site: &str| {
        let context = format!("--context {site}");
        let mut commands = text.split("kubectl ").skip(1);
        commands.any(|command| command.starts_with("create secret") && command.contains(&context))
    };

    let plan = world.run(&["plan", "--storage", "old", "--all"]).stdout;
    let output = world.advance_text();
    assert!(world.pulls().is_empty());
    world
        .run(&["propose", "--storage", "old", "--all", "--pr"])
        .success();
    let body = world.only_open_pull().body;
    world.merge_and_apply();
    let verdict = world.run(&["verify", "--secrets", "metadata"]).stdout;

    for text in [plan, output, body, verdict] {
        for site in ["eu", "us"] {
            assert!(has_command(&text, site), "{text}");
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_approver_learns_that_a_restore_would_skip_the_binlogs() {
    let mut world = World::healthy_with(|repo| {
        repo.replace(MANIFEST, "1.20.0", "1.17.0");
        repo.replace(
            "leeward.yaml",
            "context: us",
            "context: us, operatorVersion: 1.20.0",
        );
    });
    world.start_outage();
    world.fail_over();

    assert_eq!(world.pulls().len(), 2);
    for pull in world.pulls() {
        let has_remedy = |line: &str| line.starts_with('>') && line.contains("1.18.0 or newer");
        assert!(pull.body.lines().any(has_remedy), "{}", pull.body);
    }
}
