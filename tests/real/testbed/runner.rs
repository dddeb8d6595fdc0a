//! Stands in for the runner of Gitea Actions, which is not available as a package.
//!
//! Gitea decides which jobs start, and supplies their events, secrets and tokens. `act`, the engine
//! that Gitea's runner is built on, runs each job on this machine.

use std::path::PathBuf;

use serde_json::{Value, json};

use super::gitea::GiteaRepo;
use super::process::run_checked;
use super::sandbox::unique_number;
use super::{Testbed, program};

/// A runner for the jobs of one repository.
pub(crate) struct ActionsRunner<'a> {
    testbed: &'a Testbed,
    /// The headers that authenticate the runner.
    credentials: Vec<String>,
}

/// A job that has run and succeeded.
#[derive(Debug)]
pub(crate) struct FinishedJob {
    pub(crate) name: String,
    pub(crate) event: String,
    pub(crate) log: String,
}

impl<'a> ActionsRunner<'a> {
    /// Turns on Actions in the repository, and registers a runner for it.
    pub(crate) fn register(testbed: &'a Testbed, repository: &GiteaRepo<'_>) -> Self {
        let settings = json!({"has_actions": true});
        (testbed
            .gitea()
            .api("PATCH", &repository.api_path(), Some(&settings)))
        .unwrap();

        let path = format!(
            "{}/actions/runners/registration-token",
            repository.api_path()
        );
        let token = &testbed.gitea().api("POST", &path, None).unwrap()["token"];
        let mut runner = Self {
            testbed,
            credentials: Vec::new(),
        };

        let request = json!({"name": "tests", "token": token, "labels": ["ubuntu-latest"]});
        let registered = &runner.call("Register", &request)["runner"];
        runner.credentials = ["uuid", "token"]
            .map(|field| format!("x-runner-{field}: {}", text(&registered[field])))
            .into();
        runner
    }

    /// Runs jobs until none waits, and returns those that their `if` did not skip.
    ///
    /// `read_workflow` returns the text of a workflow, given its file name.
    ///
    /// # Panics
    /// Panics if a job fails.
    pub(crate) fn run_waiting_jobs(
        &self,
        read_workflow: impl Fn(&str) -> String,
    ) -> Vec<FinishedJob> {
        let mut jobs = Vec::new();
        loop {
            let task = self.call("FetchTask", &json!({}))["task"].take();
            if task.is_null() {
                return jobs;
            }

            let workflow = read_workflow(text(&task["context"]["workflow"]));
            let log = self.run_task(&task, &workflow);
            let state = json!({"id": task["id"], "result": "RESULT_SUCCESS"});
            self.call("UpdateTask", &json!({"state": state}));
            jobs.extend((!log.is_empty()).then(|| FinishedJob {
                name: text(&task["context"]["job"]).to_owned(),
                event: text(&task["context"]["event_name"]).to_owned(),
                log,
            }));
        }
    }

    /// Returns the output of the job's scripts.
    fn run_task(&self, task: &Value, workflow: &str) -> String {
        let context = &task["context"];
        let folder: PathBuf = self.testbed.folder(&format!("job-{}", unique_number()));
        std::fs::write(folder.join("workflow.yml"), workflow).unwrap();
        std::fs::write(folder.join("event.json"), context["event"].to_string()).unwrap();

        let act = program::path("act").unwrap();
        let mut act = self.testbed.command(act.to_str().unwrap());
        act.current_dir(&folder)
            .env("HOME", &folder)
            .env("ACT_DISABLE_VERSION_CHECK", "1")
            .args([text(&context["event_name"]), "--job", text(&context["job"])])
            .args([
                "--workflows=workflow.yml",
                "--eventpath=event.json",
                "--json",
            ])
            .args(["--platform=ubuntu-latest=-self-hosted", "--no-cache-server"])
            .args(["--container-daemon-socket=-", "--insecure-secrets"]);
        for field in ["server_url", "api_url", "repository", "ref"] {
            let value = text(&context[field]).trim_end_matches('/');
            act.arg(format!("--env=GITHUB_{}={value}", field.to_uppercase()));
        }
        let secrets = task["secrets"].as_object().unwrap();
        for (name, value) in secrets {
            act.env(name, text(value)).args(["--secret", name]);
        }

        let output = run_checked(&mut act);
        let entries = (output.lines()).filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let log: String = (entries.filter(|entry| entry["raw_output"] == true))
            .map(|entry| text(&entry["msg"]).to_owned())
            .collect();
        // `--insecure-secrets` turns off masking, so this shows what the scripts print.
        assert!(
            !secrets.values().any(|secret| log.contains(text(secret))),
            "{log}"
        );
        log
    }

    /// Calls a method of Gitea's protocol for runners.
    fn call(&self, method: &str, request: &Value) -> Value {
        let origin = self.testbed.gitea().origin();
        let mut curl = self.testbed.command("curl");
        curl.args([
            "--fail-with-body",
            "--silent",
            "--json",
            &request.to_string(),
        ])
        .arg(format!(
            "{origin}/api/actions/runner.v1.RunnerService/{method}"
        ));
        for header in &self.credentials {
            curl.args(["--header", header]);
        }
        serde_json::from_str(&run_checked(&mut curl)).unwrap()
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}
