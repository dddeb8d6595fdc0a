//! Sets up a failover for tests of `verify`: a cluster under the real operator, its repository on
//! Gitea, a GitOps controller, and the new storage. Backup pods do not really run, so the test
//! uploads their objects itself.

use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command, Output, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::guards::plan::{leeward_command, repository_files};
use crate::support::stored_backup::BackupFiles;
use crate::testbed::Testbed;
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy};
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::operator::{CLUSTER, START_TIMEOUT};
use crate::testbed::process::run_checked;
use crate::testbed::pxc_cluster::{PxcCluster, object_name};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Server};
use crate::testbed::wait::wait_until;

pub(crate) const INCIDENT: &str = "minio-inc";
/// The Secret with the credentials of the new storage.
pub(crate) const TARGET_SECRET: &str = "other-keys";
/// The folder of the repository that the controller applies.
const FOLDER: &str = "pxc";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GitOpsController {
    Flux,
    /// Argo CD with automated sync. It sees a commit only after a refresh.
    Argo,
}

/// A deployed cluster whose backups the test fails over to a new storage.
pub(crate) struct FailoverEnv<'a> {
    pub(crate) pxc: PxcCluster<'a>,
    pub(crate) repository: GiteaRepo<'a>,
    /// The new storage.
    minio: &'a S3Server,
    controller: GitOpsController,
    testbed: &'a Testbed,
}

/// The result of a finished `verify`.
#[derive(Debug)]
pub(crate) struct VerifyResult {
    code: Option<i32>,
    signal: Option<i32>,
    /// The JSON on stdout, or null if there was none.
    pub(crate) report: Value,
    pub(crate) stderr: String,
}

/// A `verify` that runs in the background.
pub(crate) struct RunningVerify(Child);

impl<'a> FailoverEnv<'a> {
    /// Deploys a cluster through `controller` and waits until it is ready. The failover target uses
    /// the Secret `secret`.
    pub(crate) fn deploy(
        testbed: &'a Testbed,
        minio: &'a S3Server,
        controller: GitOpsController,
        secret: &str,
    ) -> Self {
        let single_node = json!({"size": 1});
        let unsafe_flags = json!({"pxcSize": true, "proxySize": true});
        let pxc = PxcCluster::new(
            testbed,
            &json!({"pxc": single_node, "haproxy": single_node, "unsafeFlags": unsafe_flags}),
        );

        // Give the target's Secret credentials that the new storage accepts.
        let credentials_patch = json!({
            "stringData": {
                "AWS_ACCESS_KEY_ID": ROOT_USER,
                "AWS_SECRET_ACCESS_KEY": ROOT_SECRET,
            },
        })
        .to_string();
        let kubernetes = &pxc.operator.kubernetes;
        kubernetes
            .kubectl(&[
                "patch",
                "secret",
                TARGET_SECRET,
                "-n",
                &pxc.namespace,
                "--type=merge",
                "-p",
                &credentials_patch,
            ])
            .unwrap();

        minio.create_bucket(&pxc.namespace).unwrap();

        let repository = testbed.gitea().create_repository(&pxc.namespace).unwrap();
        let mut tree: FileTree = repository_files(&pxc.manifest)
            .map(|(path, text)| (path.to_owned(), text))
            .into();
        let target = json!({
            "type": "s3",
            "endpoint": minio.endpoint(),
            "bucket": pxc.namespace,
            "region": "us-east-1",
            "credentialsSecret": secret,
        });
        tree.insert(
            "leeward.yaml".to_owned(),
            json!({"version": 1, "targets": {"minio-b": target}}).to_string(),
        );
        let first_commit = repository.push(&tree, "first").unwrap();

        let env = Self {
            pxc,
            repository,
            minio,
            controller,
            testbed,
        };
        let folders = [FOLDER];
        match controller {
            GitOpsController::Flux => {
                testbed
                    .operator_flux()
                    .deploy_folders(&env.repository, &folders, &json!({}))
            }
            GitOpsController::Argo => testbed.operator_argo().deploy_folders(
                &env.repository,
                &folders,
                ArgoApplyMode::ClientSide,
                ArgoSyncPolicy::Automated,
            ),
        }
        .unwrap();

        env.reconcile(&first_commit);
        env.pxc.wait_until_reconciled();
        env
    }

    /// Merges stage `protect`, which moves the schedules to the new storage, and returns the
    /// commit. The controller is not notified.
    pub(crate) fn merge_protect(&self) -> String {
        self.propose_and_merge("protect", &["--storage", "minio", "--to", "minio-b"])
    }

    /// Like [`Self::merge_protect`] for stage `resume`, which enables point-in-time recovery again.
    /// `backup_name` names a successful Backup on the new storage.
    pub(crate) fn merge_resume(&self, backup_name: &str) -> String {
        self.propose_and_merge(
            "resume",
            &["--stage", "resume", "--confirmed-backup", backup_name],
        )
    }

    /// Proposes a stage, merges it, and returns the new tip of `main`.
    fn propose_and_merge(&self, stage: &str, extra_args: &[&str]) -> String {
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        let propose = [
            "propose",
            "--cluster",
            CLUSTER,
            "--incident",
            INCIDENT,
            "--no-sign",
            "--push",
        ];

        run_checked(
            leeward_command(self.testbed, self.repository.folder())
                .args(propose)
                .args(extra_args),
        );
        self.repository
            .merge(&format!("leeward/{INCIDENT}/{stage}"), stage)
            .unwrap();

        self.pull_main()
    }

    /// Resets the work tree to the remote `main` and returns the commit id.
    pub(crate) fn pull_main(&self) -> String {
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        self.repository
            .git(&["reset", "-q", "--hard", "origin/main"])
            .unwrap();
        self.repository.git(&["rev-parse", "HEAD"]).unwrap()
    }

    /// Makes the controller apply a revision, and waits for it.
    pub(crate) fn reconcile(&self, revision: &str) {
        let applied = match self.controller {
            GitOpsController::Flux => self
                .testbed
                .operator_flux()
                .reconcile(&self.repository, revision),
            GitOpsController::Argo => self
                .testbed
                .operator_argo()
                .sync(&self.repository, revision),
        };

        assert_eq!(applied.unwrap()[FOLDER], Ok(()));
    }

    /// Merges a patch into the `spec` of the Flux `Kustomization`.
    pub(crate) fn patch_kustomization(&self, spec: &Value) {
        let patch = json!({"spec": spec}).to_string();
        let deployer_name = crate::testbed::flux::deployer_name(&self.repository.name, FOLDER);
        let args = [
            "patch",
            "-n",
            "flux-system",
            "kustomization",
            &deployer_name,
            "--type=merge",
            "-p",
            &patch,
        ];

        self.pxc.operator.kubernetes.kubectl(&args).unwrap();
    }

    fn verify_command(&self, extra_args: &[&str]) -> Command {
        let mut command = leeward_command(self.testbed, self.repository.folder());
        command
            .args(["verify", "--incident", INCIDENT, "--format", "json"])
            .args(extra_args);
        command.env("KUBECONFIG", self.pxc.operator.kubernetes.kubeconfig());
        command
    }

    /// Runs `verify` and waits for it.
    pub(crate) fn verify(&self, extra_args: &[&str]) -> VerifyResult {
        VerifyResult::from_output(&self.verify_command(extra_args).output().unwrap())
    }

    /// Starts `verify` in the background.
    pub(crate) fn spawn_verify(&self, extra_args: &[&str]) -> RunningVerify {
        let mut command = self.verify_command(extra_args);
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        RunningVerify(command.spawn().unwrap())
    }

    /// Returns the names of the test backups.
    pub(crate) fn test_backups(&self) -> Vec<String> {
        let backups = self.pxc.backups();
        backups
            .iter()
            .map(|backup_object| object_name(backup_object).to_owned())
            .filter(|name| name.starts_with("leeward-"))
            .collect()
    }

    /// Waits until the test backup with this number has a running pod, and returns the pod.
    pub(crate) fn wait_for_test_pod(&self, number: u8) -> Value {
        self.pxc
            .operator
            .wait_for_backup_pod(&self.pxc.namespace, &test_backup_name(number))
            .unwrap()
    }

    /// Uploads a test backup with the transactions 1 to 100, and ends its pod successfully.
    pub(crate) fn complete_test_backup(&self, number: u8) {
        let path = format!(
            "/apis/pxc.percona.com/v1/namespaces/{}/perconaxtradbclusterbackups",
            self.pxc.namespace
        );
        let destination = wait_until(START_TIMEOUT, || {
            let object = self
                .pxc
                .operator
                .kubernetes
                .read(&format!("{path}/{}", test_backup_name(number)))?;
            object["status"]["destination"]
                .as_str()
                .map(str::to_owned)
                .ok_or(object.to_string())
        });

        let destination = destination.unwrap();
        let (bucket, key) = destination
            .strip_prefix("s3://")
            .unwrap()
            .split_once('/')
            .unwrap();

        let objects = BackupFiles::new(100).objects(key);
        self.minio.put_all(bucket, &objects).unwrap();

        self.pxc.complete_backup(&test_backup_name(number));
    }
}

impl RunningVerify {
    /// Sends SIGKILL, as when a CI runner is lost.
    pub(crate) fn kill(mut self) {
        self.0.kill().unwrap();
        let verdict = VerifyResult::from_output(&self.0.wait_with_output().unwrap());
        assert_eq!(
            (verdict.signal, &verdict.report),
            (Some(Signal::KILL.as_raw()), &Value::Null),
            "{verdict:?}"
        );
    }

    pub(crate) fn wait(self) -> VerifyResult {
        VerifyResult::from_output(&self.0.wait_with_output().unwrap())
    }
}

impl VerifyResult {
    fn from_output(output: &Output) -> Self {
        let report = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!stderr.contains(ROOT_SECRET));
        assert!(!String::from_utf8_lossy(&output.stdout).contains(ROOT_SECRET));

        Self {
            code: output.status.code(),
            signal: output.status.signal(),
            report,
            stderr,
        }
    }

    /// Returns the outcome and the message of a check.
    pub(crate) fn check(&self, name: &str) -> (&str, &str) {
        let checks = self.report["checks"]
            .as_array()
            .map_or_default(Vec::as_slice);
        let check = checks.iter().find(|check| check["name"] == name);
        let text = |field: &str| {
            check
                .and_then(|check| check[field].as_str())
                .unwrap_or_default()
        };

        (text("outcome"), text("fact"))
    }

    /// Asserts the exit code, the outcome of one check, and a part of its message.
    pub(crate) fn assert_check(&self, code: i32, check: &str, outcome: &str, message: &str) {
        let (actual_outcome, actual_message) = self.check(check);
        assert_eq!(
            (self.code, actual_outcome),
            (Some(code), outcome),
            "{check}: {self:#?}"
        );
        assert!(
            actual_message.contains(message),
            "{check} should say `{message}`: {self:#?}"
        );
    }

    /// Asserts exit code 0 and the verdict `passed`.
    pub(crate) fn assert_passed(&self) {
        assert_eq!(
            (self.code, self.report["verdict"].as_str()),
            (Some(0), Some("passed")),
            "{self:#?}\n{}",
            self.stderr
        );
    }
}

/// Returns the name of a test backup.
pub(crate) fn test_backup_name(number: u8) -> String {
    format!("leeward-{INCIDENT}-{number}")
}
