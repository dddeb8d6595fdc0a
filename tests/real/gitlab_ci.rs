//! Runs the generated GitLab jobs under `gitlab-ci-local`, which evaluates their rules and stages.
//!
//! The jobs use its shell executor. GitLab's API, the sites and the storages are the fakes of
//! `tests/support`.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_adapters::forge::ForgeKind;

use crate::helm_charts::{KUSTOMIZATION, add_chart, path_with};
use crate::support::advance::world::World;
use crate::support::forge::fixture::CANARY;
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::http::Response;
use crate::support::release::ReleaseServer;
use crate::support::repo::{Run, isolated_command};
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, program};

const JOBS_FILE: &str = ".gitlab/leeward.yml";
const RELEASED_JOBS: &str = include_str!("../fixtures/released/d70c08c5/gitlab-leeward.yml");

/// The user's pipeline. It deploys in a stage that follows `test`, and is not the last.
const ENTRY_FILE: &str = r#"
include: [{local: .gitlab/leeward.yml}]
stages: [test, deploy, verify]
deploy:
  stage: deploy
  rules: [{if: $CI_PIPELINE_SOURCE == "push"}]
  script: [touch "$HOME/deployed"]
"#;

const PUSH: &str = "CI_PIPELINE_SOURCE=push";
const SCHEDULE: &str = "CI_PIPELINE_SOURCE=schedule";

struct Project {
    world: World,
    release: ReleaseServer,
}

impl Project {
    fn in_outage() -> Self {
        let mut world = World::on_forge(ForgeKind::GitLab, |repo| {
            repo.write(".gitlab-ci.yml", ENTRY_FILE);
        });
        world.run_schedules();
        world.start_outage();

        let project = Self {
            world,
            release: ReleaseServer::start(),
        };
        project.generate_jobs();
        project
    }

    fn generate_jobs(&self) {
        let local = &self.world.hosted.local;
        local
            .leeward(&[
                "init",
                "--ci",
                "gitlab",
                "--release-url",
                &self.release.url(),
            ])
            .success();
        local.git(&["add", JOBS_FILE]);
    }

    /// Replaces the jobs with those of the release, but keeps the archive.
    fn use_released_jobs(&self) {
        let local = &self.world.hosted.local;
        let generated = local.read(JOBS_FILE);
        local.write(JOBS_FILE, RELEASED_JOBS);
        for key in ["LEEWARD_ARCHIVE_URL: ", "LEEWARD_ARCHIVE_SHA256: "] {
            let line = generated.lines().find(|line| line.contains(key)).unwrap();
            local.replace(JOBS_FILE, &format!("{key}\"\""), line.trim());
        }
    }

    /// Runs a whole pipeline. `event` has the variables with which GitLab describes its cause.
    fn run(&self, event: &[&str]) -> Run {
        let local = &self.world.hosted.local;
        let server = self.world.hosted.forge.server.url();
        let kubeconfig = STANDARD.encode(local.read("../kubeconfig"));
        let variables = [
            format!("CI_SERVER_URL={server}"),
            format!("CI_API_V4_URL={server}/api/v4"),
            format!("CI_PROJECT_URL={server}/g/s/r"),
            format!("CI_MERGE_REQUEST_PROJECT_URL={server}/g/s/r"),
            format!("LEEWARD_TOKEN={CANARY}"),
            format!("LEEWARD_PREVIEW_KUBECONFIG={kubeconfig}"),
            format!("LEEWARD_ADVANCE_KUBECONFIG={kubeconfig}"),
            format!("LEEWARD_NOW={}", self.world.now),
        ];

        let mut command =
            isolated_command(program::path("gitlab-ci-local").unwrap(), local.temp_dir());
        command
            .current_dir(local.path())
            .env("PATH", path_with(&["gitlab-ci-local", "helm-3", "kubectl"]))
            .args(["--force-shell-executor", "--no-color"])
            // `generated_files` checks the schema once, which is slow.
            .arg("--no-json-schema-validation");
        for variable in variables
            .iter()
            .map(String::as_str)
            .chain(event.iter().copied())
        {
            command.args(["--variable", variable]);
        }
        run_without_leak(&mut command)
    }

    /// Runs the pipeline of the open merge request, with `head` as its content.
    fn preview(&self, head: &str, source_project: u32) -> Run {
        let number = self.world.only_open_pull().number;
        let reference = format!("refs/merge-requests/{number}/head");
        self.world
            .hosted
            .origin
            .git(&["update-ref", &reference, head]);
        let run = self.run(&[
            "CI_PIPELINE_SOURCE=merge_request_event",
            "CI_COMMIT_BRANCH=",
            &format!("CI_MERGE_REQUEST_IID={number}"),
            &format!("CI_MERGE_REQUEST_SOURCE_PROJECT_ID={source_project}"),
            "CI_MERGE_REQUEST_PROJECT_ID=1",
            "CI_MERGE_REQUEST_PROJECT_PATH=g/s/r",
            "CI_MERGE_REQUEST_TARGET_BRANCH_NAME=main",
        ]);
        assert_results(&run, &["PASS leeward-preview"]);
        run
    }

    fn comments(&self) -> Vec<String> {
        let comments = self.world.hosted.forge.state().comments.into_iter();
        comments.map(|comment| comment.body).collect()
    }
}

/// Asserts the summary of `gitlab-ci-local`, which lists each job that ran, and its exit code.
#[track_caller]
fn assert_results(run: &Run, expected: &[&str]) {
    let mut results = Vec::new();
    for line in run.stdout.lines() {
        let words: Vec<&str> = line.split_whitespace().take(2).collect();
        if let ["PASS" | "WARN" | "FAIL", job] = words[..]
            && (job == "deploy" || job.starts_with("leeward-"))
        {
            results.push(words.join(" "));
        }
    }
    results.sort();

    assert_eq!(results, expected, "{run:?}");
    let has_failure = expected.iter().any(|result| result.starts_with("FAIL"));
    assert_eq!(run.code != 0, has_failure, "{run:?}");
}

pub(crate) fn each_event_runs_its_job(_testbed: &Testbed) {
    let project = Project::in_outage();

    let check = project.run(&[SCHEDULE, "CI_PIPELINE_SCHEDULE_DESCRIPTION=leeward-check"]);
    assert_results(&check, &["FAIL leeward-check"]);
    assert!(check.stdout.contains("Not ready: 2 of 2"), "{check:?}");

    assert_results(&project.run(&[SCHEDULE]), &["PASS leeward-advance"]);
    let failover = project.world.only_open_pull().head;

    let by_variable = project.run(&[SCHEDULE, "LEEWARD_JOB=check"]);
    assert_results(
        &by_variable,
        &["FAIL leeward-check", "PASS leeward-advance"],
    );

    let fork = project.preview(&failover, 2);
    assert!(fork.stdout.contains("the cluster was not read"), "{fork:?}");
    assert!(project.comments().is_empty());
    project.preview(&failover, 1);
    assert!(project.comments()[0].contains("Merging changes 2"));

    let person = &project.world.person;
    add_chart(person);
    person.commit("Add a chart");
    project.world.push();
    project.world.sites[0].api.put(serde_json::json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "site", "namespace": "shop", "labels": {"color": "red"}},
    }));
    person.replace(KUSTOMIZATION, "red", "blue");
    person.commit("Change a value");
    person.git(&["push", "-q", "origin", "HEAD:blue"]);
    let chart = project.preview("blue", 1);
    assert!(
        chart.stdout.contains("Merging changes 1") && chart.stdout.contains("red → blue"),
        "{chart:?}"
    );
}

pub(crate) fn a_failing_advance_does_not_block_the_deployment(_testbed: &Testbed) {
    let project = Project::in_outage();
    project.world.sites[1]
        .api
        .deny("get", "perconaxtradbclusters");
    let local = &project.world.hosted.local;
    let marker = local.temp_dir().join("deployed");

    project.use_released_jobs();
    assert_results(&project.run(&[PUSH]), &["FAIL leeward-advance"]);
    assert!(!marker.exists());

    // These are the steps of the changelog.
    local.git(&["rm", "-qf", JOBS_FILE]);
    project.generate_jobs();
    assert_results(&project.run(&[SCHEDULE]), &["FAIL leeward-advance"]);

    // `advance` is also slow: it cannot even download leeward until the deployment is done.
    project.release.server.intercept(move |_| {
        let is_deployed = || {
            marker
                .exists()
                .then_some(())
                .ok_or("no deployment".to_owned())
        };
        wait_until(Duration::from_mins(2), is_deployed)
            .err()
            .map(|_| Response::new(404, ""))
    });
    let push = project.run(&[PUSH]);
    assert_results(&push, &["PASS deploy", "WARN leeward-advance"]);
    assert!(push.stdout.contains("us shop/db"), "{push:?}");
}
