//! Runs today's program with the settings and pipelines that `init` of release d70c08c5 wrote, and
//! compares the JSON of `advance` and `check` with that of the release.
//!
//! These commands need servers, so the tests also made the fixtures: with
//! `LEEWARD_RECORD_RELEASE=PROGRAM`, that program writes each fixture that is missing.

use leeward::forge::ForgeKind;
use serde_json::{Value, json};

use super::fixture;
use super::json::find_lost_value;
use crate::advance::pipelines::{Job, Pipeline, resumes_point_in_time_recovery};
use crate::advance::world::World;
use crate::support::repo::{LEEWARD, Run, TestRepo, env_var};
use crate::support::two_sites::{MANIFEST, SITES};

const RELEASE: &str = "d70c08c5";

/// Reads a fixture. If it is missing, `record` gets the released program and returns the content.
fn read_or_record(name: &str, record: impl FnOnce(&str) -> String) -> String {
    let path = fixture(RELEASE, name);
    if let Some(program) = env_var("LEEWARD_RECORD_RELEASE")
        && !path.exists()
    {
        std::fs::write(&path, record(program.to_str().unwrap())).unwrap();
    }
    std::fs::read_to_string(path).unwrap()
}

fn run(world: &World, program: &str, args: &[&str]) -> Run {
    let mut command = world.hosted.local.command_in_repo(program);
    command.args(args).env("LEEWARD_NOW", world.now.to_string());
    Run::from_output(command.output().unwrap())
}

/// Gives the cluster of `us` its own folders, so that `init` can tell the sites apart.
fn separate_sites(repo: &TestRepo) {
    repo.write(
        "us/db.yaml",
        &repo.read(MANIFEST).replace("pxc/", "pxc/us/"),
    );
    repo.replace("us/kustomization.yaml", "../base", "db.yaml");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_settings_lead_advance_to_each_site() {
    let settings = read_or_record("leeward.yaml", |program| {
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

/// Runs every job of the released files, after an upgrade that changed only the archive.
fn run_released_jobs(kind: ForgeKind, paths: &[&str]) {
    let mut pipeline = Pipeline::in_outage(kind);
    for path in paths {
        let name = format!("{}-{}", kind.name(), path.rsplit('/').next().unwrap());
        let released = read_or_record(&name, |program| {
            let world = World::on_forge(kind, |_| {});
            run(&world, program, &["init", "--ci", kind.name()]).success();
            world.hosted.local.read(path)
        });
        pipeline.replace_file(path, &released);
    }

    let check = pipeline.run(Job::Check);
    assert!(check.stdout.contains("Not ready: 2 of 2"), "{check:?}");
    resumes_point_in_time_recovery(pipeline);
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn the_github_workflows_handle_an_outage() {
    run_released_jobs(
        ForgeKind::GitHub,
        &[
            ".github/workflows/leeward.yml",
            ".github/workflows/leeward-check.yml",
        ],
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(curl)]
#[test]
fn the_gitlab_jobs_handle_an_outage() {
    run_released_jobs(ForgeKind::GitLab, &[".gitlab/leeward.yml"]);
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
    json!({"args": command, "exit_code": run.code, "output": run.json()})
}

/// Takes an outage to stage resume, and returns the reports on the way.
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
    reports
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance_and_check_keep_their_json() {
    let recording = read_or_record("outage.jsonl", |program| {
        let reports = play_outage(program).into_iter();
        reports.map(|report| report.to_string() + "\n").collect()
    });

    let reports = play_outage(LEEWARD);

    assert_eq!(reports.len(), recording.lines().count());
    for (line, current) in recording.lines().zip(reports) {
        let released = serde_json::from_str(line).unwrap();
        assert_eq!(find_lost_value(&released, &current, ""), None, "{current}");
    }
}
