//! Runs today's program with the settings and pipelines that `init` of a release wrote, and
//! compares its reports and test backups in an outage with those of the release.

use leeward_adapters::forge::ForgeKind;
use regex::Regex;
use serde_json::{Value, json};

use super::json::{assert_nothing_lost, find_lost_value};
use super::recording::{read_or_record, read_or_record_json, run};
use super::{V0_1_THIRD, V0_2, V0_3, V0_4, V0_5};
use crate::advance::pipelines::{Job, Pipeline, resumes_point_in_time_recovery};
use crate::support::advance::world::World;
use crate::support::exit_code::FOUND;
use crate::support::repo::LEEWARD;
use crate::support::two_sites::{SITES, separate_sites};

fn assert_settings_reach_each_site(release: &str) {
    let settings = read_or_record(release, "leeward.yaml", |program| {
        let world = World::healthy_with(|repo| {
            separate_sites(repo);
            std::fs::remove_file(repo.path().join("leeward.yaml")).unwrap();
        });
        run(&world, program, &["init", "--forge", "gitea"]).success();
        world.hosted.local.read("leeward.yaml")
    });
    let mut world = World::healthy_with(|repo| {
        separate_sites(repo);
        repo.write("leeward.yaml", &settings);
    });

    let report = world.advance();

    report.assert_reasons(["no-failure"; 2]);
    for (cluster, site) in report.clusters().iter().zip(SITES) {
        assert_eq!(cluster["context"], site);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_settings_lead_advance_to_each_site() {
    assert_settings_reach_each_site(V0_1_THIRD);
    assert_settings_reach_each_site(V0_2);
    assert_settings_reach_each_site(V0_3);
    assert_settings_reach_each_site(V0_4);
    assert_settings_reach_each_site(V0_5);
}

/// Returns the pipeline of a release, after an upgrade that changed only the archive.
fn released_pipeline(release: &str, kind: ForgeKind) -> Pipeline {
    let paths: &[&str] = match kind {
        ForgeKind::GitLab => &[".gitlab/leeward.yml"],
        _ => &[
            ".github/workflows/leeward.yml",
            ".github/workflows/leeward-check.yml",
        ],
    };

    // Since 0.3.0, `init` writes the checksum of its own program.
    let checksum = Regex::new(r#"(LEEWARD_ARCHIVE_SHA256: )"[0-9a-f]{64}""#).unwrap();

    let mut pipeline = Pipeline::in_outage(kind);
    for path in paths {
        let name = format!("{}-{}", kind.name(), path.rsplit('/').next().unwrap());
        let released = read_or_record(release, &name, |program| {
            let world = World::on_forge(kind, |_| {});
            run(&world, program, &["init", "--ci", kind.name()]).success();
            world.hosted.local.read(path)
        });
        pipeline.replace_file(path, &checksum.replace(&released, r#"$1"""#));
    }
    pipeline
}

fn assert_check_reports_the_outage(pipeline: &Pipeline) {
    let check = pipeline.run(Job::Check);
    assert!(check.stdout.contains("Not ready: 2 of 2"), "{check:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn the_github_workflows_handle_an_outage() {
    let pipeline = released_pipeline(V0_1_THIRD, ForgeKind::GitHub);

    assert_check_reports_the_outage(&pipeline);
    resumes_point_in_time_recovery(pipeline);
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn the_gitlab_jobs_handle_an_outage() {
    let pipeline = released_pipeline(V0_1_THIRD, ForgeKind::GitLab);

    assert_check_reports_the_outage(&pipeline);
    resumes_point_in_time_recovery(pipeline);
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn each_job_of_0_2_runs() {
    for kind in [ForgeKind::GitHub, ForgeKind::GitLab] {
        let pipeline = released_pipeline(V0_2, kind);

        assert_check_reports_the_outage(&pipeline);
        pipeline.run(Job::Advance).success();
        let preview = pipeline.run(Job::Preview).success();
        assert!(preview.stdout.contains("Merging changes 2"), "{preview:?}");
    }
}

fn assert_each_job_runs(release: &str) {
    for kind in [ForgeKind::GitHub, ForgeKind::GitLab] {
        let pipeline = released_pipeline(release, kind);

        let check = pipeline.run(Job::Check);
        assert_eq!(check.code, FOUND, "{check:?}");
        assert!(check.stdout.contains("EndpointUnreachable"), "{check:?}");

        pipeline.run(Job::Advance).success();
        let preview = pipeline.run(Job::Preview).success();
        assert!(preview.stdout.contains("new-binlogs"), "{preview:?}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn each_job_of_0_3_runs() {
    assert_each_job_runs(V0_3);
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn each_job_of_0_4_runs() {
    assert_each_job_runs(V0_4);
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn each_job_of_0_5_runs() {
    assert_each_job_runs(V0_5);
}

/// Returns the names, labels and annotations with which `advance` remembers its tests and probes.
fn read_test_backups(world: &World) -> Value {
    let mut backups = json!({});
    for mut backup in world.sites[0].test_backups() {
        let metadata = &mut backup["metadata"];
        // This digest depends on a port.
        if let Some(digest) = metadata["labels"].get_mut("leeward/change") {
            *digest = "DIGEST".into();
        }
        backups[metadata["name"].as_str().unwrap()] =
            json!({"labels": metadata["labels"], "annotations": metadata["annotations"]});
    }

    // leeward adds its running time to `LEEWARD_NOW`, which is always a whole minute.
    let seconds = Regex::new(":[0-9]{2}Z").unwrap();
    serde_json::from_str(&seconds.replace_all(&backups.to_string(), ":00Z")).unwrap()
}

/// Returns the exit code and the JSON of a command, without the values that depend on a port.
fn read_report(world: &World, program: &str, command: &str) -> Value {
    let local = &world.hosted.local;
    local.git(&["pull", "-q", "--ff-only", "--prune", "origin", "main"]);
    let mut run = run(world, program, &[command, "--format", "json"]);
    world.date_new_backups();

    run.stdout = run.stdout.replace(&local.rev_parse("HEAD"), "COMMIT");
    for (storage, name) in [(&world.old, "old.example"), (&world.new, "new.example")] {
        run.stdout = run
            .stdout
            .replace(storage.url().trim_start_matches("http://"), name);
    }
    json!({
        "args": command,
        "exit_code": run.code,
        "output": run.json(),
        "test_backups": read_test_backups(world),
    })
}

/// Returns the results of a run without keys as releases up to 0.5.0 worded them. They called a cluster
/// `protected` without reading its backup, and `check` passed what it had skipped.
fn with_former_wording(current: &Value) -> Value {
    let mut text = current
        .to_string()
        .replace(r#""reported""#, r#""protected""#);
    if current["args"] == "check" {
        text = text
            .replace(r#""cannot-tell""#, r#""not-checked""#)
            .replace(r#""exit_code":4"#, r#""exit_code":0"#);
    }
    serde_json::from_str(&text).unwrap()
}

/// Takes an outage to the proposal of its failback, and returns the reports on the way.
fn play_outage(program: &str) -> Vec<Value> {
    let mut world = World::healthy_with(separate_sites);
    let mut reports = Vec::new();
    let mut report_after = |change: fn(&mut World), commands: &[&str]| {
        change(&mut world);
        reports.extend(
            commands
                .iter()
                .map(|command| read_report(&world, program, command)),
        );
    };

    report_after(|_| {}, &["check", "advance"]);
    report_after(World::start_outage, &["check", "advance"]);
    report_after(World::merge_and_apply, &["advance"]);
    report_after(World::run_backups, &["advance"]);
    report_after(World::merge_and_apply, &["check", "advance"]);

    // The old storage returns, fails once more, and then passes three probes.
    report_after(|world| world.old.set_down(false), &["advance"]);
    report_after(World::run_backups, &[]);
    report_after(|world| world.old.set_down(true), &["advance"]);
    report_after(|world| world.old.set_down(false), &[]);
    for _ in 0..3 {
        report_after(|world| world.pass_minutes(30), &["advance"]);
    }
    reports
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance_and_check_keep_their_json() {
    let reports = play_outage(LEEWARD);

    // The recording of 0.1.0 ends at stage resume.
    for (release, count) in [
        (V0_1_THIRD, 8),
        (V0_2, reports.len()),
        (V0_3, reports.len()),
        (V0_4, reports.len()),
        (V0_5, reports.len()),
    ] {
        let recording = read_or_record(release, "outage.jsonl", |program| {
            let reports = play_outage(program).into_iter();
            reports.map(|report| report.to_string() + "\n").collect()
        });

        assert_eq!(recording.lines().count(), count);
        for (line, current) in recording.lines().zip(&reports) {
            let released = serde_json::from_str(line).unwrap();
            let lost = find_lost_value(&released, &with_former_wording(current), "");
            assert_eq!(lost, None, "{release}: {current}");
        }
    }
}

/// Returns the exit code and the verdicts of `advance` while all is well, and in three other states.
fn read_verdicts(program: &str) -> Value {
    let read_after = |change: fn(&mut World)| {
        let mut world = World::healthy_with(separate_sites);
        change(&mut world);
        let report = read_report(&world, program, "advance");
        json!({"exit_code": report["exit_code"], "protection": report["output"]["protection"]})
    };
    let pause_first_cluster = |world: &mut World| {
        let mut cluster = world.sites[0].cluster();
        cluster["spec"]["pause"] = true.into();
        world.sites[0].api.put(cluster);
    };

    json!({
        "healthy": read_after(|_| {}),
        "outage": read_after(World::start_outage),
        "paused": read_after(pause_first_cluster),
        "no_recent_backup": read_after(|world| world.pass_minutes(3 * 24 * 60)),
    })
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance_keeps_its_verdicts() {
    let current = with_former_wording(&read_verdicts(LEEWARD));

    for release in [V0_4, V0_5] {
        let released = read_or_record_json(release, "verdicts.json", read_verdicts);
        assert_nothing_lost(&released, &current);
    }
}
