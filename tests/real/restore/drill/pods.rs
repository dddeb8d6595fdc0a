//! Does the work of the Jobs in the drill namespace, with the variables and Secrets of their pods.

use serde_json::Value;
use tempfile::NamedTempFile;

use super::environment::{DRILL, DrillEnv, HOME, assert_no_secret};
use crate::restore::kubelet::{expand, label};
use crate::restore::mysql::{MysqlServer, unique_address};
use crate::restore::report::items;
use crate::restore::workload::Rows;
use crate::testbed::operator::PodExit;
use crate::testbed::process::{clean_command, search_path};
use crate::testbed::program;
use crate::testbed::pxc_cluster::object_name;

/// The kubelet cuts a longer termination message.
const MAX_MESSAGE_BYTES: usize = 4096;

/// The Jobs of a drill, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Job {
    Restore,
    Prepare,
    Replay,
    Check,
}

impl DrillEnv<'_> {
    pub(super) fn copy(&self) -> &MysqlServer {
        self.copy.as_ref().expect("a backup has been restored")
    }

    pub(super) fn restored_rows(&self) -> Rows {
        Rows::read(self.copy()).unwrap()
    }

    /// Returns the Job that has a running pod, and that pod.
    pub(super) fn running_job(&self) -> Option<(Job, Value)> {
        self.list(HOME, "/api/v1", "pods")
            .into_iter()
            .find_map(|pod| {
                // The generated NetworkPolicy relies on this label.
                assert_eq!(label(&pod, "app.kubernetes.io/instance"), Some(DRILL));

                let job = match label(&pod, "job-name")?.split_once("-job-") {
                    Some(("restore", _)) => Job::Restore,
                    Some(("prepare", _)) => Job::Prepare,
                    Some(("pitr", _)) => Job::Replay,
                    _ => Job::Check,
                };
                let is_running = pod["status"]["phase"] == "Running"
                    && pod["metadata"]["deletionTimestamp"].is_null();
                is_running.then_some((job, pod))
            })
    }

    /// Runs the pod of a Job to its end, if there is one.
    pub(super) fn run_next_job(&mut self) {
        if let Some((job, pod)) = self.running_job() {
            self.run_job(job, &pod);
        }
    }

    pub(super) fn run_job(&mut self, job: Job, pod: &Value) {
        let production = &self.sites.env;
        let result = match job {
            Job::Restore => self.restore_backup(pod).map(|()| String::new()),
            Job::Prepare => self.reset_passwords(pod).map(|()| String::new()),
            Job::Replay => production
                .recover(self.copy(), production.pod_variables(pod))
                .map(|()| String::new()),
            Job::Check => self.run_check_script(pod),
        };

        match result {
            Ok(message) => self.complete_job(pod, &message),
            Err(log) => self.fail_job(pod, &log),
        }
    }

    pub(super) fn complete_job(&self, pod: &Value, message: &str) {
        let operator = self.incident().pxc.operator;
        operator
            .terminate_pod_with_message(pod, PodExit::Succeeded, message)
            .unwrap();
    }

    pub(super) fn fail_job(&self, pod: &Value, log: &str) {
        let operator = self.incident().pxc.operator;
        operator.set_pod_log(pod, log).unwrap();

        // Four retries would fail alike, after pauses of 150 seconds in all.
        let job = label(pod, "job-name").unwrap();
        self.kubectl(&[
            "patch",
            "job",
            job,
            "-p",
            r#"{"spec": {"backoffLimit": 0}}"#,
        ]);
        operator.terminate_pod(pod, PodExit::Failed).unwrap();
    }

    fn restore_backup(&mut self, pod: &Value) -> Result<(), String> {
        self.copy = None;
        let production = &self.sites.env;
        let sandbox = &production.sandbox;
        std::fs::remove_dir_all(sandbox.folder("copy")).unwrap();

        let data_dir = sandbox.folder("copy");
        production.download_backup(&production.pod_variables(pod), &data_dir)?;
        self.copy = Some(MysqlServer::start(
            sandbox,
            "copy",
            &data_dir,
            &unique_address(),
        )?);
        Ok(())
    }

    /// Stands in for the operator's `prepare_restored_cluster.sh`, for the users of the later Jobs.
    fn reset_passwords(&self, pod: &Value) -> Result<(), String> {
        let mut volumes = items(&pod["spec"]["volumes"]).iter();
        let volume = volumes.find(|volume| volume["name"] == "mysql-users-secret-file");
        let secret = volume.unwrap()["secret"]["secretName"].as_str().unwrap();

        for user in ["root", "xtrabackup"] {
            let password = self.sites.env.read_secret_in(&self.namespace, secret, user);
            self.copy().try_query(&format!(
                "SET sql_log_bin = 0;
                 CREATE USER IF NOT EXISTS {user};
                 ALTER USER {user} IDENTIFIED WITH mysql_native_password BY '{}';
                 GRANT ALL ON *.* TO {user}",
                password.unwrap()
            ))?;
        }
        Ok(())
    }

    /// Runs the container's own command. Returns its termination message, or its log as the error.
    fn run_check_script(&self, pod: &Value) -> Result<String, String> {
        let sandbox = &self.sites.env.sandbox;
        let container = &pod["spec"]["containers"][0];
        let variables = self.sites.env.pod_variables(pod);
        let mut words = [&container["command"], &container["args"]]
            .into_iter()
            .filter_map(Value::as_array)
            .flatten()
            .map(|word| expand(word.as_str().unwrap(), &variables));

        // These two are replaced below, so check that they would work in a pod.
        let services = self.list(HOME, "/api/v1", "services");
        assert!(
            services
                .iter()
                .any(|service| object_name(service) == variables["MYSQL_HOST"])
        );
        assert_eq!(
            container["terminationMessagePath"],
            variables["VERDICT_FILE"]
        );

        let message_file = NamedTempFile::new_in(sandbox.path()).unwrap();
        let client = program::path("mysql").unwrap();
        let path = format!("{}:{}", client.parent().unwrap().display(), search_path());
        let output = clean_command(sandbox, words.next().unwrap())
            .args(words)
            .envs(&variables)
            .env("PATH", path)
            .env("MYSQL_HOST", &self.copy().address)
            .env("MYSQL_TCP_PORT", "33062")
            .env("VERDICT_FILE", message_file.path())
            .output()
            .unwrap();

        let log = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let message = std::fs::read_to_string(message_file).unwrap();
        assert!(message.len() <= MAX_MESSAGE_BYTES, "{message}");
        for text in [&log, &message] {
            assert_no_secret(text);
            assert!(!text.contains(&variables["MYSQL_PWD"]), "{text}");
        }
        if output.status.success() {
            Ok(message)
        } else {
            Err(log)
        }
    }
}
