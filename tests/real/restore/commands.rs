//! Runs leeward's commands while the cluster's pods do their work.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};

use leeward_core::model::yaml;
use serde_json::Value;

use super::environment::RestoreEnv;
use super::report::items;
use super::xbcloud::list_files;
use crate::support::exit_code::SUCCESS;
use crate::testbed::operator::CLUSTER;
use crate::testbed::process::{clean_command, search_path};
use crate::testbed::program;

/// The context of the testbed's kubeconfig.
pub(super) const CONTEXT: [&str; 2] = ["--context", "bed"];

/// The result of a command.
#[derive(Debug)]
pub(super) struct Finished {
    pub(super) code: i32,
    pub(super) stdout: String,
    pub(super) stderr: String,
}

/// The result of `leeward verify`.
pub(super) struct Verification {
    pub(super) verdict: Value,
    /// The first Restore in the file of `--restore-manifest`, if there is one.
    pub(super) manifest: Option<Value>,
}

impl Verification {
    #[track_caller]
    pub(super) fn assert_check(&self, name: &str, outcome: &str) {
        assert_eq!(self.check(name)["outcome"], outcome, "{:#}", self.verdict);
    }

    #[track_caller]
    pub(super) fn fact(&self, check: &str) -> &str {
        self.check(check)["fact"].as_str().unwrap()
    }

    /// Asserts that the manifest restores `backup` and replays binlogs, and returns it.
    #[track_caller]
    pub(super) fn manifest_with_pitr(&self, backup: &str) -> &Value {
        let manifest = self.manifest.as_ref().expect("`verify` writes a manifest");
        assert_eq!(manifest["spec"]["backupName"], backup, "{manifest:#}");
        assert_eq!(manifest["spec"]["pitr"]["type"], "latest", "{manifest:#}");
        manifest
    }

    #[track_caller]
    fn check(&self, name: &str) -> &Value {
        let checks = items(&self.verdict["checks"]);
        let check = checks.iter().find(|check| check["name"] == name);
        check.unwrap_or_else(|| panic!("no check `{name}`: {:#}", self.verdict))
    }
}

impl RestoreEnv<'_> {
    /// Returns a shell command that finds `leeward`, `kubectl` and `rclone`.
    pub(super) fn shell(&self, script: &str) -> Command {
        let mut path = search_path();
        let tools = ["kubectl", "rclone"].map(|name| program::path(name).unwrap());
        for program in tools
            .into_iter()
            .chain([env!("CARGO_BIN_EXE_leeward").into()])
        {
            path = format!("{}:{path}", program.parent().unwrap().display());
        }

        let kubeconfig = self.incident.pxc.operator.kubernetes.kubeconfig();
        let mut shell = clean_command(&self.sandbox, "sh");
        shell
            .args(["-c", script])
            .env("PATH", path)
            .env("KUBECONFIG", kubeconfig);
        shell
    }

    pub(super) fn run(&mut self, mut command: Command) -> Finished {
        let stdout = self.sandbox.path().join("stdout");
        let stderr = self.sandbox.path().join("stderr");
        let mut child = command
            .stdin(Stdio::null())
            .stdout(File::create(&stdout).unwrap())
            .stderr(File::create(&stderr).unwrap())
            .spawn()
            .unwrap();

        self.run_pods_until(|_| {
            let status = child.try_wait().unwrap();
            status.ok_or_else(|| format!("{:?} is still running", command.get_args()))
        });
        Finished {
            code: child.wait().unwrap().code().unwrap(),
            stdout: std::fs::read_to_string(stdout).unwrap(),
            stderr: std::fs::read_to_string(stderr).unwrap(),
        }
    }

    /// Runs leeward, asserts its exit code, and returns its JSON report.
    #[track_caller]
    pub(super) fn run_json(&mut self, args: &[&str], code: i32) -> Value {
        let mut command = self.incident.leeward(args);
        command.args(["--format", "json"]);
        let finished = self.run(command);
        assert_eq!(
            finished.code, code,
            "leeward {args:?}: {}{}",
            finished.stdout, finished.stderr
        );
        serde_json::from_str(&finished.stdout).unwrap()
    }

    /// Runs `verify` with the keys of the cluster's Secrets, and asserts its exit code.
    #[track_caller]
    pub(super) fn verify(&mut self, extra_args: &[&str], code: i32) -> Verification {
        let folder = tempfile::tempdir_in(self.sandbox.path()).unwrap();
        let file = folder.path().join("restore.yaml");
        // Unless it is expected to pass, `verify` could wait for a check that never ends.
        let timeout = if code == SUCCESS { "240" } else { "30" };
        let args = [
            "verify",
            "--secrets=values",
            "--wait-timeout",
            timeout,
            "--restore-manifest",
            file.to_str().unwrap(),
        ];
        let verdict = self.run_json(&[&args, extra_args].concat(), code);

        Verification {
            verdict,
            manifest: read_first_manifest(&file),
        }
    }

    /// Runs `verify --test-backup`, which has to pass, and returns the new Backup's name too.
    #[track_caller]
    pub(super) fn take_test_backup(&mut self, extra_args: &[&str]) -> (String, Verification) {
        let earlier_backups = self.backed_up_transactions.clone();
        let verification = self.verify(&[&["--test-backup"], extra_args].concat(), SUCCESS);

        let mut names = self.backed_up_transactions.keys();
        let name = names.find(|name| !earlier_backups.contains_key(*name));
        let name = name.expect("`verify` takes a new backup");
        (name.clone(), verification)
    }

    /// Runs the script that copies the backups from A to B, and asserts its exit code. Returns the
    /// Restores that it wrote, by the name of their Backup.
    #[track_caller]
    pub(super) fn copy_backups(&mut self, code: i32) -> BTreeMap<String, Value> {
        let cluster = self.incident.cluster_id();
        let args = [
            "backups",
            "--cluster",
            &cluster,
            "--copy-to",
            "minio-b",
            "--read-secrets",
        ];
        let script = self.run(self.incident.leeward(&[&args[..], &CONTEXT].concat()));
        assert_eq!(script.code, SUCCESS, "{script:#?}");
        let finished = self.run(self.shell(&script.stdout));
        assert_eq!(finished.code, code, "{finished:#?}");

        let folder = self.sandbox.folder("restores");
        let mut manifests = BTreeMap::new();
        for file in list_files(&self.sandbox, &folder) {
            let path = folder.join(file);
            let backup = path.file_stem().unwrap().to_str().unwrap();
            manifests.insert(backup.to_owned(), read_first_manifest(&path).unwrap());
        }
        manifests
    }

    /// Opens the pull request of a later stage, and returns its number.
    pub(super) fn propose_stage(&self, stage: &str) -> u64 {
        let args = [&["--stage", stage, "--read-secrets"][..], &CONTEXT].concat();
        self.incident.open_pull_request(&args)
    }

    /// Merges a pull request, and waits until the operator has acted on it.
    pub(super) fn merge(&mut self, pull: u64) {
        self.incident.merge_and_reconcile(pull);
        let cluster = self.incident.pxc.wait_until_reconciled();

        let backup = &cluster["spec"]["backup"];
        let expected_endpoint = (backup["pitr"]["enabled"] == true).then(|| {
            let storage = backup["pitr"]["storageName"].as_str().unwrap();
            backup["storages"][storage]["s3"]["endpointUrl"]
                .as_str()
                .unwrap()
        });
        self.run_pods_until(|env| {
            let collector = env.collector.as_ref();
            let variables = collector.map(|collector| env.pod_variables(&collector.pod));
            let endpoint = variables.as_ref().map(|it| it["ENDPOINT"].as_str());
            if endpoint == expected_endpoint {
                Ok(())
            } else {
                Err(format!("`{CLUSTER}-pitr` uploads to {endpoint:?}"))
            }
        });
    }

    /// Stops A, merges stage `protect` of a failover to B, and returns the test backup on B.
    pub(super) fn fail_over(&mut self) -> String {
        self.incident.storage_a.stop();
        self.protect(&[])
    }

    /// Merges stage `protect` of a move to B, and returns the test backup on B.
    pub(super) fn start_move(&mut self) -> String {
        self.protect(&["--action", "move"])
    }

    /// Merges stage `resume`, and waits for the first binlogs on B.
    pub(super) fn resume(&mut self) {
        self.merge(self.propose_stage("resume"));
        self.wait_for_uploads();
    }

    /// Restarts A, and returns the test backup on A that a failback needs.
    pub(super) fn prepare_failback(&mut self) -> String {
        self.incident.storage_a.restart().unwrap();
        let (test_backup, _) = self.take_test_backup(&["--test-storage", "minio-a"]);
        test_backup
    }

    /// Merges stage `protect`, and returns the test backup on B.
    pub(super) fn protect(&mut self, extra_args: &[&str]) -> String {
        let args = [&["--storage", "minio-a", "--to", "minio-b"], extra_args].concat();
        self.merge(self.incident.open_pull_request(&args));
        let (test_backup, _) = self.take_test_backup(&[]);
        test_backup
    }
}

/// Returns `None` if the file does not exist or has only comments.
fn read_first_manifest(file: &Path) -> Option<Value> {
    let text = std::fs::read_to_string(file).ok()?;
    let documents = yaml::parse_documents(&text).unwrap();
    documents.into_iter().find(Value::is_object)
}
