//! Runs the jobs that `leeward init` writes for GitHub and GitLab against fakes of those forges.
//!
//! The scripts are read from the generated files. `tests/real/advance/pipeline.rs` runs the workflow
//! for Gitea with a real workflow engine.

use std::collections::BTreeMap;
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_adapters::forge::ForgeKind;
use serde_json::Value;

use crate::support::advance::world::World;
use crate::support::forge::fixture::CANARY;
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::git;
use crate::support::http::{Response, Server};
use crate::support::release::ReleaseServer;
use crate::support::repo::{Run, isolated_command};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Job {
    Advance,
    Check,
    Preview,
    PreviewOfFork,
}

pub(crate) struct Pipeline {
    world: World,
    definition: Value,
    /// The value of both kubeconfig secrets.
    kubeconfig: String,
    _release: ReleaseServer,
}

impl Pipeline {
    pub(crate) fn in_outage(kind: ForgeKind) -> Self {
        let mut world = World::on_forge(kind, |_| {});
        world.run_schedules();
        world.start_outage();

        let release = ReleaseServer::start();
        let local = &world.hosted.local;
        let init = ["init", "--ci", kind.name(), "--release-url", &release.url()];
        local.leeward(&init).success();

        let path = match kind {
            ForgeKind::GitLab => ".gitlab/leeward.yml",
            _ => ".github/workflows/leeward.yml",
        };
        Self {
            definition: serde_yaml::from_str(&local.read(path)).unwrap(),
            kubeconfig: STANDARD.encode(local.read("../kubeconfig")),
            world,
            _release: release,
        }
    }

    /// Replaces a generated file with one whose archive is left to fill in, and fills it in.
    pub(crate) fn replace_file(&mut self, path: &str, text: &str) {
        let local = &self.world.hosted.local;
        let generated = local.read(path);
        local.write(path, text);
        for key in ["LEEWARD_ARCHIVE_URL: ", "LEEWARD_ARCHIVE_SHA256: "] {
            let line = generated.lines().find(|line| line.contains(key)).unwrap();
            local.replace(path, &format!("{key}\"\""), line.trim());
        }

        if path.ends_with("/leeward.yml") {
            self.definition = serde_yaml::from_str(&local.read(path)).unwrap();
        }
    }

    /// Runs a job until a step fails, and returns the last step's run.
    pub(crate) fn run(&self, job: Job) -> Run {
        let home = tempfile::tempdir_in(self.world.hosted.local.temp_dir()).unwrap();
        let shell = || {
            let mut bash = isolated_command("bash", home.path());
            git::remove_identity(&mut bash);
            bash.args(["-eo", "pipefail", "-c"])
                .current_dir(&home)
                .env("LEEWARD_NOW", self.world.now.to_string());
            bash
        };

        let run = match self.world.hosted.forge.kind {
            ForgeKind::GitLab => self.run_on_gitlab(job, shell()),
            _ => self.run_on_github(job, home.path(), shell),
        };
        self.world.date_new_backups();
        run
    }

    /// Returns the number of the open pull request, and publishes its head as the forge would.
    fn publish_pull(&self, namespace: &str) -> String {
        let pull = self.world.only_open_pull();
        let name = format!("refs/{namespace}/{}/head", pull.number);
        (self.world.hosted.origin).git(&["update-ref", &name, &pull.head]);
        pull.number.to_string()
    }

    fn run_on_gitlab(&self, job: Job, mut shell: Command) -> Run {
        let server = self.world.hosted.forge.server.url();
        let project = format!("{server}/g/s/r");
        let template = &self.definition[".leeward"];
        let definition = match job {
            Job::Advance => &self.definition["leeward-advance"],
            Job::Check => &self.definition["leeward-check"],
            Job::Preview | Job::PreviewOfFork => &self.definition["leeward-preview"],
        };

        shell.envs(strings(&template["variables"]).chain(strings(&definition["variables"])));
        shell.envs([("CI_SERVER_URL", &server), ("CI_PROJECT_URL", &project)]);
        if matches!(job, Job::Preview | Job::PreviewOfFork) {
            let source = if job == Job::Preview { "1" } else { "2" };
            shell.envs([
                (
                    "CI_MERGE_REQUEST_IID",
                    self.publish_pull("merge-requests").as_str(),
                ),
                ("CI_MERGE_REQUEST_PROJECT_ID", "1"),
                ("CI_MERGE_REQUEST_SOURCE_PROJECT_ID", source),
                ("CI_MERGE_REQUEST_PROJECT_PATH", "g/s/r"),
                ("CI_MERGE_REQUEST_PROJECT_URL", &project),
                ("CI_MERGE_REQUEST_TARGET_BRANCH_NAME", "main"),
            ]);
        }
        if job != Job::PreviewOfFork {
            shell.envs([
                ("LEEWARD_TOKEN", CANARY),
                ("LEEWARD_PREVIEW_KUBECONFIG", &self.kubeconfig),
                ("LEEWARD_ADVANCE_KUBECONFIG", &self.kubeconfig),
            ]);
        }

        let lines = [&template["before_script"], &definition["script"]]
            .into_iter()
            .flat_map(|script| script.as_array().unwrap())
            .map(|line| line.as_str().unwrap());
        run_without_leak(shell.arg(lines.collect::<Vec<_>>().join("\n")))
    }

    fn run_on_github(&self, job: Job, home: &std::path::Path, shell: impl Fn() -> Command) -> Run {
        let server = self.world.hosted.forge.server.url();
        let (workflow, name) = match job {
            Job::Advance => (self.definition.clone(), "advance"),
            Job::Preview | Job::PreviewOfFork => (self.definition.clone(), "preview"),
            Job::Check => {
                let text = self
                    .world
                    .hosted
                    .local
                    .read(".github/workflows/leeward-check.yml");
                (serde_yaml::from_str(&text).unwrap(), "check")
            }
        };
        let definition = &workflow["jobs"][name];
        let [env_file, path_file] = ["env", "path"].map(|name| home.join(name));

        let mut last = None;
        for step in definition["steps"].as_array().unwrap() {
            if job == Job::PreviewOfFork && step["if"] == "env.IS_FORK != 'true'" {
                continue;
            }

            let mut shell = shell();
            let scopes = [&workflow["env"], &definition["env"], &step["env"]];
            for (variable, value) in scopes.into_iter().flat_map(strings) {
                shell.env(variable, self.evaluate(value, job));
            }
            let exported = std::fs::read_to_string(&env_file).unwrap_or_default();
            let exported: BTreeMap<_, _> = exported
                .lines()
                .filter_map(|line| line.split_once('='))
                .collect();
            let added_path = std::fs::read_to_string(&path_file).unwrap_or_default();
            shell
                .envs(exported)
                .env("PATH", format!("{}:/usr/bin:/bin", added_path.trim()))
                .envs([("GITHUB_ENV", &env_file), ("GITHUB_PATH", &path_file)])
                .env("RUNNER_TEMP", home)
                .env("GITHUB_STEP_SUMMARY", home.join("summary"))
                .env("GITHUB_SERVER_URL", &server)
                .env("GITHUB_API_URL", format!("{server}/api/v3"))
                .env("GITHUB_REPOSITORY", "o/r");

            let run = run_without_leak(shell.arg(step["run"].as_str().unwrap()));
            if last.insert(run).code != 0 {
                break;
            }
        }
        last.unwrap()
    }

    /// Returns the value of an expression of the workflow, as GitHub would compute it.
    fn evaluate(&self, value: &str, job: Job) -> String {
        let Some(expression) = value.strip_prefix("${{ ") else {
            return value.to_owned();
        };
        match expression.split(' ').next().unwrap() {
            "github.event.pull_request.head.repo.full_name" => {
                (job == Job::PreviewOfFork).to_string()
            }
            "github.event.pull_request.number" => self.publish_pull("pull"),
            "github.event.pull_request.base.ref" => "main".to_owned(),
            "github.token" | "secrets.LEEWARD_TOKEN" => CANARY.to_owned(),
            "secrets.LEEWARD_PREVIEW_KUBECONFIG" | "secrets.LEEWARD_ADVANCE_KUBECONFIG" => {
                self.kubeconfig.clone()
            }
            "secrets.LEEWARD_PUSHGATEWAY" | "secrets.LEEWARD_MINIO_ADMINS" => String::new(),
            other => panic!("unknown expression {other}"),
        }
    }

    fn comment_count(&self) -> usize {
        self.world.hosted.forge.state().comments.len()
    }
}

fn strings(map: &Value) -> impl Iterator<Item = (&str, &str)> {
    let entries = map.as_object().into_iter().flatten();
    entries.map(|(name, value)| (name.as_str(), value.as_str().unwrap()))
}

pub(crate) fn resumes_point_in_time_recovery(mut pipeline: Pipeline) {
    pipeline.run(Job::Advance).success();

    let fork = pipeline.run(Job::PreviewOfFork).success();
    assert!(fork.stdout.contains("the cluster was not read"), "{fork:?}");
    assert_eq!(pipeline.comment_count(), 0);
    let preview = pipeline.run(Job::Preview).success();
    assert!(preview.stdout.contains("Merging changes 2"), "{preview:?}");
    assert_eq!(pipeline.comment_count(), 1);

    pipeline.world.merge_and_apply();
    pipeline.run(Job::Advance).success();
    pipeline.world.run_backups();
    pipeline.run(Job::Advance).success();
    pipeline.world.merge_and_apply();

    for site in &pipeline.world.sites {
        let pitr = &site.backup_spec()["pitr"];
        assert!(
            pitr["enabled"] == true && pitr["storageName"] == "new-binlogs",
            "{pitr}"
        );
    }
}

#[test_with::executable(curl)]
#[test]
fn the_github_workflow_resumes_point_in_time_recovery() {
    resumes_point_in_time_recovery(Pipeline::in_outage(ForgeKind::GitHub));
}

#[test_with::executable(curl)]
#[test]
fn the_gitlab_jobs_resume_point_in_time_recovery() {
    resumes_point_in_time_recovery(Pipeline::in_outage(ForgeKind::GitLab));
}

#[test_with::executable(curl)]
#[test]
fn a_job_stops_without_its_kubeconfig_or_with_another_archive() {
    for (kind, variables) in [
        (ForgeKind::GitHub, "/env"),
        (ForgeKind::GitLab, "/.leeward/variables"),
    ] {
        let mut pipeline = Pipeline::in_outage(kind);
        pipeline.kubeconfig.clear();
        let run = pipeline.run(Job::Advance);
        assert!(
            run.code != 0 && run.stderr.contains("is not set"),
            "{run:?}"
        );

        let variables = pipeline.definition.pointer_mut(variables).unwrap();
        variables["LEEWARD_ARCHIVE_SHA256"] = "0".repeat(64).into();
        let run = pipeline.run(Job::Advance);
        assert!(run.code != 0 && run.stdout.ends_with("FAILED\n"), "{run:?}");
        assert!(pipeline.world.pulls().is_empty());
    }
}

#[test_with::executable(curl)]
#[test]
fn the_daily_check_reads_the_sites_and_fails_its_job() {
    for kind in [ForgeKind::GitHub, ForgeKind::GitLab] {
        let run = Pipeline::in_outage(kind).run(Job::Check);

        assert_eq!(run.code, 1, "{run:?}");
        assert!(run.stdout.contains("Not ready: 2 of 2"), "{run:?}");
    }
}

#[test_with::executable(curl)]
#[test]
fn a_job_installs_the_listed_programs_if_their_checksums_match() {
    for (kind, variables, script) in [
        (
            ForgeKind::GitHub,
            "/jobs/advance/env",
            "/jobs/advance/steps/2/run",
        ),
        (
            ForgeKind::GitLab,
            "/leeward-advance/variables",
            "/leeward-advance/script/4",
        ),
    ] {
        let mut pipeline = Pipeline::in_outage(kind);
        let local = &pipeline.world.hosted.local;
        local.write("sops.linux", "#!/bin/sh\necho plain file\n");
        local.write("linux/kubeseal", "#!/bin/sh\necho archive\n");
        let folder = local.path();
        let server = Server::start(move |request| {
            Response::new(200, std::fs::read(folder.join(&request.path[1..])).unwrap())
        });
        let pack = "tar -czf seal.tar.gz linux && sha256sum sops.linux seal.tar.gz";
        let sums = Run::from_command(&mut local.shell_command(pack)).success();
        let lines = ["sops", "kubeseal"]
            .iter()
            .zip(sums.stdout.lines())
            .map(|(name, line)| {
                let (sha256, file) = line.split_once("  ").unwrap();
                format!("{name} {}/{file} {sha256}", server.url())
            });
        let programs = lines.collect::<Vec<_>>().join("\n");
        *pipeline.definition.pointer_mut(script).unwrap() = "sops && kubeseal".into();
        let mut run_with = |programs: &str| {
            pipeline.definition.pointer_mut(variables).unwrap()["LEEWARD_PROGRAMS"] =
                programs.into();
            pipeline.run(Job::Advance)
        };

        let run = run_with(&programs).success();
        assert!(run.stdout.ends_with("plain file\narchive\n"), "{run:?}");

        let run = run_with(&programs.replace("sops.linux", "linux/kubeseal"));
        assert!(run.code != 0 && run.stdout.ends_with("FAILED\n"), "{run:?}");
        let run = run_with(&format!("sops {}/sops.linux", server.url()));
        assert!(
            run.code != 0 && run.stderr.contains("NAME URL SHA256"),
            "{run:?}"
        );
    }
}
