//! Runs `drill` and `check`, and reads their reports. No output may show a row or a key.

use std::process::{Child, Command};
use std::thread;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;
use tempfile::NamedTempFile;

use super::environment::{ADVANCE, DRILL, DrillEnv, HOME, assert_no_secret};
use super::pods::Job;
use crate::restore::commands::Finished;
use crate::restore::report::items;
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::testbed::wait::wait_until;

/// How long a whole drill may take on a busy machine.
pub(super) const DRILL_TIMEOUT: Duration = Duration::from_mins(8);
/// The pause between two runs without `--wait`.
pub(super) const RUN_INTERVAL: Duration = Duration::from_secs(3);

/// The result of `drill --format json`.
pub(super) struct DrillReport {
    pub(super) code: i32,
    pub(super) json: Value,
}

impl DrillReport {
    #[track_caller]
    pub(super) fn parse(finished: &Finished) -> Self {
        let json = serde_json::from_str(&finished.stdout);
        Self {
            code: finished.code,
            json: json.unwrap_or_else(|_| panic!("{finished:#?}")),
        }
    }

    #[track_caller]
    pub(super) fn site(&self, context: &str) -> &Value {
        let site = items(&self.json["sites"])
            .iter()
            .find(|site| site["context"] == context);
        site.unwrap_or_else(|| panic!("no site `{context}`: {:#}", self.json))
    }

    /// Returns the record of a site's only cluster.
    pub(super) fn record(&self, context: &str) -> &Value {
        &self.site(context)["clusters"][0]["record"]
    }

    #[track_caller]
    pub(super) fn assert_code(&self, code: i32) {
        assert_eq!(self.code, code, "{:#}", self.json);
    }

    /// Asserts that the last drill has passed, and returns what it has proven.
    #[track_caller]
    pub(super) fn assert_passed(&self) -> &Value {
        self.assert_code(SUCCESS);
        let record = self.record(HOME);
        assert!(
            record["last_attempt"]["failure"].is_null() && record["last_success"].is_object(),
            "{:#}",
            self.json
        );
        &record["last_success"]
    }

    /// Asserts why the last drill on the site with the operator has failed, and returns the message.
    #[track_caller]
    pub(super) fn assert_failed(&self, cause: &str, fault: &str) -> &str {
        self.assert_code(FOUND);
        self.assert_cause(HOME, cause, fault)
    }

    #[track_caller]
    pub(super) fn assert_cause(&self, context: &str, cause: &str, fault: &str) -> &str {
        let failure = &self.record(context)["last_attempt"]["failure"];
        println!("drill: {failure}");
        assert_eq!(
            [&failure["cause"], &failure["fault"]],
            [cause, fault],
            "{:#}",
            self.json
        );
        assert!(failure["hint"].is_string(), "{failure:#}");
        failure["fact"].as_str().unwrap()
    }
}

impl DrillEnv<'_> {
    pub(super) fn leeward(&self, account: &str, args: &[&str]) -> Command {
        let mut command = self.incident().leeward(args);
        command
            .env("KUBECONFIG", self.kubeconfig(account))
            .env_remove("GITEA_TOKEN");
        if !self.clock_offset.is_zero() {
            #[expect(clippy::disallowed_methods, reason = "the servers use the real clock")]
            let now = Timestamp::now() + self.clock_offset;
            command.env("LEEWARD_NOW", now.to_string());
        }
        command
    }

    pub(super) fn drill_command(&self, args: &[&str]) -> Command {
        self.leeward(DRILL, &[&["drill", "--format=json"], args].concat())
    }

    /// Runs `drill` once. No Job makes progress meanwhile.
    #[track_caller]
    pub(super) fn drill(&self, args: &[&str]) -> DrillReport {
        DrillReport::parse(&run(&mut self.drill_command(args)))
    }

    /// Takes the first step of a drill, even if none is due.
    #[track_caller]
    pub(super) fn drill_now(&self) -> DrillReport {
        self.drill(&["--cluster", &self.cluster_id(HOME)])
    }

    /// Starts a drill and takes it to the start of `wanted`. Returns the pod, which has not run yet.
    #[track_caller]
    pub(super) fn drill_until(&mut self, wanted: Job) -> Value {
        let mut report = self.drill_now();
        let pod = wait_until(DRILL_TIMEOUT, || {
            assert!(
                report.site(HOME)["running"].is_object(),
                "{:#}",
                report.json
            );
            match self.running_job() {
                Some((job, pod)) if job == wanted => return Ok(pod),
                Some((job, pod)) => self.run_job(job, &pod),
                None => thread::sleep(RUN_INTERVAL),
            }
            report = self.drill(&[]);
            Err(format!("{:#}", report.json))
        });
        pod.unwrap()
    }

    /// Runs `drill --wait` and the Jobs, and asserts that nothing is left afterwards.
    #[track_caller]
    pub(super) fn finish_drill(&mut self) -> DrillReport {
        let mut process = Background::start(&mut self.drill_command(&["--wait"]));
        let finished = wait_until(DRILL_TIMEOUT, || {
            self.run_next_job();
            process.result()
        });
        let report = DrillReport::parse(&finished.unwrap());
        assert!(report.site(HOME)["error"].is_null(), "{:#}", report.json);

        self.assert_nothing_left();
        assert_no_secret(&self.kubectl(&["get", "configmaps,events", "--output=json"]));
        report
    }

    /// Runs `check` under its own account. Returns a site's entries in `clusters` and in `drills`.
    #[track_caller]
    pub(super) fn check(&self, context: &str) -> [Value; 2] {
        let finished = run(&mut self.leeward(ADVANCE, &["check", "--format=json"]));
        let report: Value = serde_json::from_str(&finished.stdout).unwrap();
        let id = self.cluster_id(context);
        ["clusters", "drills"].map(|list| {
            let entry = items(&report[list])
                .iter()
                .find(|entry| entry["cluster"] == id);
            entry
                .unwrap_or_else(|| panic!("no `{id}`: {report:#}"))
                .clone()
        })
    }
}

/// A run of leeward that is killed when it is dropped.
pub(super) struct Background {
    child: Child,
    stdout: NamedTempFile,
    stderr: NamedTempFile,
}

impl Background {
    pub(super) fn start(command: &mut Command) -> Self {
        let stdout = NamedTempFile::new().unwrap();
        let stderr = NamedTempFile::new().unwrap();
        command
            .stdout(stdout.reopen().unwrap())
            .stderr(stderr.reopen().unwrap());
        Self {
            child: command.spawn().unwrap(),
            stdout,
            stderr,
        }
    }

    /// Fails while leeward is running.
    pub(super) fn result(&mut self) -> Result<Finished, String> {
        let status = self.child.try_wait().unwrap();
        let [stdout, stderr] =
            [&self.stdout, &self.stderr].map(|file| std::fs::read_to_string(file).unwrap());
        assert_no_secret(&stdout);
        assert_no_secret(&stderr);

        let status = status.ok_or_else(|| format!("leeward is still running: {stderr}"))?;
        Ok(Finished {
            code: status.code().unwrap(),
            stdout,
            stderr,
        })
    }

    pub(super) fn wait(mut self) -> Finished {
        wait_until(DRILL_TIMEOUT, || self.result()).unwrap()
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ignored = self.child.kill();
        let _status = self.child.wait();
    }
}

pub(super) fn run(command: &mut Command) -> Finished {
    Background::start(command).wait()
}
