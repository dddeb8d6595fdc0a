//! Takes each of the three recoveries to its cleanup in a fresh clone without `leeward.yaml`. The user types
//! one command, and then only what leeward prints.
//!
//! The user has all rights in the cluster's namespace on site `eu`, and may read Flux's objects.
//! The test cannot wait for the hour before a failback, and the storages refuse a moved clock. So while
//! leeward waits for that hour, and only then, Git has a `leeward.yaml` that turns the wait off.

use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};

use super::environment::{SECRET, TwoSiteEnv, Variation};
use super::sites::{BUCKET, fail_backup, fail_backup_with_log};
use crate::support::follower::{Ending, Journey, Surroundings};
use crate::support::repo::Run;
use crate::testbed::operator::CLUSTER;
use crate::testbed::process::run_checked;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};
use crate::testbed::{Testbed, program};
use crate::verify_failures::recovery::GitOpsController;

pub(crate) fn a_second_storage(testbed: &Testbed) {
    let mut env = start(testbed, ["hand-s3-a", "hand-s3-b"]);
    stop_storage(&mut env);

    let flags = format!(
        "--endpoint {} --bucket {BUCKET} --region us-east-1 --credentials-secret {SECRET}",
        env.storage_b.pod_endpoint()
    );
    let env = follow(env, &flags, &["protect", "resume", "failback", "cleanup"]);
    env.assert_original_files_are_deployed();
}

pub(crate) fn a_buffer(testbed: &Testbed) {
    let mut env = start(testbed, ["hand-buffer-a", "hand-buffer-b"]);
    stop_storage(&mut env);

    // The schedules return first, and then the binlogs.
    let stages = ["protect", "failback", "failback", "cleanup"];
    let env = follow(env, "--size 1Gi", &stages);
    env.assert_original_files_are_deployed();
}

pub(crate) fn a_new_key(testbed: &Testbed) {
    let env = start(testbed, ["hand-key-a", "hand-key-b"]);
    let log =
        "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: unknown";
    fail_backup_with_log(&env.eu.pxc, "during", log);
    env.run_script(&format!(
        "kubectl --context eu -n {} create secret generic new-key \
         --from-literal=AWS_ACCESS_KEY_ID={ROOT_USER} --from-literal=AWS_SECRET_ACCESS_KEY={ROOT_SECRET}",
        env.eu.pxc.namespace
    ));

    let flags = "--action rotate --credentials-secret new-key";
    let env = follow(env, flags, &["protect", "resume", "cleanup"]);
    let backup = &env.live_clusters()[0]["spec"]["backup"];
    assert_eq!(backup["pitr"]["enabled"], true);
    for storage in backup["storages"].as_object().unwrap().values() {
        assert_eq!(storage["s3"]["credentialsSecret"], "new-key");
    }
}

fn start<'a>(testbed: &'a Testbed, storages: [&'static str; 2]) -> TwoSiteEnv<'a> {
    let variation = Variation {
        has_no_config: true,
        ..Variation::default()
    };
    let env = TwoSiteEnv::start_with(testbed, GitOpsController::Flux, storages, variation);
    env.run_schedules("before");
    env
}

fn stop_storage(env: &mut TwoSiteEnv<'_>) {
    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);
}

/// Follows the proposal of the recovery that `flags` choose, and prints the commands.
fn follow<'a>(env: TwoSiteEnv<'a>, flags: &str, stages: &[&str]) -> TwoSiteEnv<'a> {
    let first = format!(
        "leeward propose --context eu --cluster eu:{}/{CLUSTER} --storage minio-a {flags} --pr --forge gitea",
        env.eu.pxc.namespace
    );
    let mut user = User::new(env);
    let mut journey = Journey::default();

    let ending = journey.follow(&mut user, &first);

    assert_eq!(ending, Ok(Ending::Done), "{}", journey.transcript);
    assert_eq!(user.merged_stages, stages, "{}", journey.transcript);
    assert_eq!(journey.answer_count, 0, "{}", journey.transcript);
    println!("{}", journey.commands.join("\n"));
    user.env
}

struct User<'a> {
    env: TwoSiteEnv<'a>,
    /// A shell in the clone, with the user's token and kubeconfig.
    shell: Command,
    merged_stages: Vec<String>,
    schedule_runs: usize,
    has_config: bool,
}

impl<'a> User<'a> {
    fn new(env: TwoSiteEnv<'a>) -> Self {
        let mut shell = env.testbed.command("sh");
        env.use_fresh_clone(&mut shell);
        shell
            .args(["-c", r#"eval "$LINE""#])
            .env("PATH", TwoSiteEnv::search_path())
            .env("KUBECONFIG", env.grant_namespace_rights())
            // Only the wait for the stable period reaches this limit.
            .env("LEEWARD_WAIT_TIMEOUT", "40s")
            .stdin(Stdio::null());
        Self {
            env,
            shell,
            merged_stages: Vec::new(),
            schedule_runs: 0,
            has_config: false,
        }
    }

    fn open_pulls(&self) -> Vec<u64> {
        let repository = &self.env.repository;
        let path = format!("{}/pulls?state=open", repository.api_path());
        let pulls = repository.server.api("GET", &path, None).unwrap();
        let pulls = pulls.as_array().unwrap().iter();
        pulls.map(|pull| pull["number"].as_u64().unwrap()).collect()
    }

    /// Returns whether the repaired storage has a test backup, and the failback is not merged.
    fn awaits_stable_period(&self) -> bool {
        let is_test_of_original = |backup: &Value| {
            backup["spec"]["storageName"] == "minio-a"
                && backup["metadata"]["labels"]["leeward/incident"].is_string()
                && backup["status"]["state"] == "Succeeded"
        };
        let schedule = &self.env.live_clusters()[0]["spec"]["backup"]["schedule"][0];
        schedule["storageName"] != json!("minio-a")
            && self.env.eu.pxc.backups().iter().any(is_test_of_original)
    }
}

impl Surroundings for User<'_> {
    fn run_in_shell(&mut self, line: &str) -> Run {
        self.shell.env("LINE", line);

        let output = thread::scope(|scope| {
            let running = scope.spawn(|| self.shell.output().unwrap());
            while !running.is_finished() {
                self.env.run_pods();
                thread::sleep(Duration::from_secs(1));
            }
            running.join().unwrap()
        });

        let run = Run::from_output(output);
        assert!(!run.stdout.contains(ROOT_SECRET), "{run:?}");
        if line.contains(" --delete-script") && run.code == 0 {
            let rclone = program::path("rclone").unwrap();
            let folder = rclone.parent().unwrap().display();
            let script = format!("PATH={folder}:$PATH\n{}", run.stdout);
            run_checked(self.shell.env("LINE", script));
        }
        run
    }

    fn merge_and_wait(&mut self) {
        for number in self.open_pulls() {
            self.merged_stages.push(self.env.merge_and_apply(number));
        }

        let is_waiting = self.awaits_stable_period();
        if is_waiting != self.has_config {
            self.env.commit_and_apply(if is_waiting {
                "echo '{version: 1, failbackAfterMinutes: 0}' > leeward.yaml"
            } else {
                "rm leeward.yaml"
            });
            self.has_config = is_waiting;
        }
    }

    fn bring_about(&mut self, _output: &str) -> bool {
        if self.env.storage_a.is_running() {
            self.schedule_runs += 1;
            self.env
                .run_live_schedules(&format!("day-{}", self.schedule_runs));
        } else {
            self.env.storage_a.restart().unwrap();
        }
        true
    }

    fn describe_state(&self) -> String {
        let backups = self.env.eu.pxc.backups();
        let is_repaired = self.env.storage_a.is_running();
        format!("{:?} {} {is_repaired}", self.merged_stages, backups.len())
    }

    fn is_done(&self) -> bool {
        self.merged_stages
            .last()
            .is_some_and(|stage| stage == "cleanup")
    }

    fn answer(&self, _flag: &str) -> Option<String> {
        None
    }
}
