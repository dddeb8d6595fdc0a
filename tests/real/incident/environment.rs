//! The environment of an incident: the storages A and B, a cluster that backs up to A, its
//! repository on Gitea, and Flux.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::flux::kustomization;
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::operator::CLUSTER;
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::s3_software::S3Software;
use crate::testbed::wait::wait_until;

/// The bucket of each storage.
pub(crate) const BUCKET: &str = "pxc";
/// The credentials of a user with full access.
const ACCESS_KEY: &str = "backups";
const SECRET_KEY: &str = "sesame-only-on-loopback";

/// A schedule on A: its name, its cron expression, and the number of backups to retain.
pub(crate) type ScheduleSpec = (&'static str, &'static str, u8);
/// The schedule for tests that create only on-demand backups.
pub(crate) const DAILY: [ScheduleSpec; 1] = [("daily", "0 3 * * *", 2)];

/// What exists at one moment of an incident. Binlogs are not counted.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) backups: usize,
    pub(super) objects_on_a: usize,
    pub(super) objects_on_b: usize,
}

pub(crate) struct IncidentEnv<'a> {
    pub(crate) testbed: &'a Testbed,
    /// The original storage.
    pub(crate) storage_a: S3Server,
    /// The storage that the backups move to.
    pub(crate) storage_b: S3Server,
    pub(crate) pxc: PxcCluster<'a>,
    pub(crate) repository: GiteaRepo<'a>,
    /// The kubeconfig of each command that does not run as the administrator.
    pub(super) accounts: BTreeMap<&'static str, PathBuf>,
}

impl<'a> IncidentEnv<'a> {
    /// Starts both storages, deploys a cluster through Flux, and waits until it is ready.
    pub(super) fn start(
        testbed: &'a Testbed,
        storage_names: [&'static str; 2],
        options_b: S3Options,
        schedules: &[ScheduleSpec],
    ) -> Self {
        Self::start_with_spec(testbed, storage_names, options_b, schedules, &json!({}))
    }

    /// Like [`Self::start`], with `spec_patch` merged into the cluster's `spec`.
    pub(crate) fn start_with_spec(
        testbed: &'a Testbed,
        storage_names: [&'static str; 2],
        options_b: S3Options,
        schedules: &[ScheduleSpec],
        spec_patch: &Value,
    ) -> Self {
        let env = Self::prepare(testbed, storage_names, options_b, schedules, spec_patch);
        let manifest = serde_yaml::to_string(&env.pxc.manifest).unwrap();
        env.deploy_with_flux(&manifest);
        env.pxc.wait_until_reconciled();

        env
    }

    /// Starts both storages, and creates the Secrets and an empty repository. Deploys nothing.
    pub(super) fn prepare(
        testbed: &'a Testbed,
        [name_a, name_b]: [&'static str; 2],
        options_b: S3Options,
        schedules: &[ScheduleSpec],
        spec_patch: &Value,
    ) -> Self {
        // `start_storage` creates a user only on MinIO.
        let credentials_b = if options_b.software == S3Software::Versity {
            [ROOT_USER, ROOT_SECRET]
        } else {
            [ACCESS_KEY, SECRET_KEY]
        };
        let storage_a = start_storage(testbed, name_a, S3Options::default());
        let storage_b = start_storage(testbed, name_b, options_b);

        let single_node = json!({"size": 1});
        let flags = json!({"pxcSize": true, "proxySize": true});
        let mut pxc = PxcCluster::new(
            testbed,
            &json!({"pxc": single_node, "haproxy": single_node, "unsafeFlags": flags}),
        );
        // Replace the manifest's default storages instead of adding to them.
        pxc.manifest["spec"]["backup"]["storages"] = json!({});
        merge_patch(
            &mut pxc.manifest["spec"]["backup"],
            &backup_settings(&storage_a, schedules),
        );
        merge_patch(&mut pxc.manifest["spec"], spec_patch);
        create_key_secrets(&pxc, credentials_b);

        let repository = testbed
            .gitea()
            .create_repository(&format!("incident-{}", pxc.namespace))
            .unwrap();

        Self {
            testbed,
            storage_a,
            storage_b,
            pxc,
            repository,
            accounts: BTreeMap::new(),
        }
    }

    /// Pushes the first commit, which has `files` and `leeward.yaml`, and returns its id.
    pub(super) fn push_first_commit(&self, mut files: FileTree) -> String {
        files.insert("leeward.yaml".to_owned(), leeward_config(&self.storage_b));
        let commit = self.repository.push(&files, "first").unwrap();
        self.fetch();
        commit
    }

    /// Commits `manifests` to the folder `pxc`, and waits until Flux has applied them.
    pub(super) fn deploy_with_flux(&self, manifests: &str) {
        let first_commit = self.push_first_commit(flux_files(&self.repository, manifests));
        self.testbed
            .operator_flux()
            .deploy_folders(&self.repository, &["pxc"], &json!({}))
            .unwrap();
        self.reconcile(&first_commit);
    }

    /// Returns the value for `--cluster`.
    pub(crate) fn cluster_id(&self) -> String {
        format!("{}/{CLUSTER}", self.pxc.namespace)
    }

    /// Counts the Backups and the stored objects. A stopped storage counts as empty.
    pub(super) fn counts(&self) -> Counts {
        let count_objects = |storage: &S3Server| {
            let objects = storage.objects(BUCKET, "").unwrap_or_default();
            objects
                .iter()
                .filter(|(key, _)| !key.contains("/binlog_"))
                .count()
        };
        Counts {
            backups: self.pxc.backups().len(),
            objects_on_a: count_objects(&self.storage_a),
            objects_on_b: count_objects(&self.storage_b),
        }
    }

    /// Returns a `leeward` command that runs in the work tree, with access to Gitea and the
    /// cluster.
    pub(crate) fn leeward(&self, args: &[&str]) -> Command {
        let mut command = self.testbed.command(env!("CARGO_BIN_EXE_leeward"));
        for role in ["AUTHOR", "COMMITTER"] {
            command
                .env(format!("GIT_{role}_NAME"), "bot")
                .env(format!("GIT_{role}_EMAIL"), "bot@example.test");
        }

        command
            .env("GITEA_TOKEN", self.testbed.gitea().token())
            .env("KUBECONFIG", self.kubeconfig(args.first().unwrap_or(&"")));
        command.current_dir(self.repository.folder()).args(args);
        command
    }

    /// Returns the kubeconfig with which a command of leeward runs.
    pub(super) fn kubeconfig(&self, command: &str) -> &Path {
        let administrator = self.pxc.operator.kubernetes.kubeconfig();
        (self.accounts.get(command)).map_or(administrator, PathBuf::as_path)
    }

    /// Runs leeward, asserts its exit code and that it prints no secret, and returns its JSON
    /// report.
    pub(super) fn run_json(&self, args: &[&str], code: i32) -> Value {
        Self::parse_report(args, &self.json_output(args), code)
    }

    /// Like [`Self::run_json`], but tries again after "cannot tell". On a busy machine, the reads of
    /// a `verify` with a short timeout can exceed their time limit.
    pub(super) fn run_conclusive_json(&self, args: &[&str], code: i32) -> Value {
        let conclusive = (0..2)
            .map(|_| self.json_output(args))
            .find(|output| output.status.code() != Some(EXTERNAL));
        let output = conclusive.unwrap_or_else(|| self.json_output(args));
        Self::parse_report(args, &output, code)
    }

    fn json_output(&self, args: &[&str]) -> Output {
        let mut command = self.leeward(&[args, &["--format", "json"]].concat());
        command.output().unwrap()
    }

    fn parse_report(args: &[&str], output: &Output, code: i32) -> Value {
        let printed = format!(
            "{}\n{}",
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        );

        assert_eq!(
            output.status.code(),
            Some(code),
            "leeward {args:?}: {printed}"
        );
        // "sesame" is part of `SECRET_KEY`.
        assert!(!printed.contains("sesame"), "leeward {args:?}: {printed}");

        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Runs `propose --pr` and returns the number of the new pull request. Without `--stage`, it
    /// passes the report that [`Self::diagnose`] saved, if there is one.
    pub(crate) fn open_pull_request(&self, args: &[&str]) -> u64 {
        let diagnosis = self.temp_file("diagnosis.json");
        let mut flags = vec!["--no-sign", "--forge=gitea", "--pr"];
        if diagnosis.exists() && !args.contains(&"--stage") {
            flags.extend(["--diagnosis", diagnosis.to_str().unwrap()]);
        }

        let report = self.run_json(&[&["propose"], args, &flags].concat(), SUCCESS);
        let pull = &report["proposal"]["pull_request"];
        assert_eq!(pull["operation"], json!("created"), "{report:#}");
        pull["number"].as_u64().unwrap()
    }

    /// Asserts that the preview of a stage's branch changes one object and deletes none.
    pub(super) fn assert_preview(&self, stage: &str) -> Value {
        let branch = format!("{}/{stage}", self.branch_prefix());
        let report = self.run_json(&["preview", "--head", &branch], FOUND);
        assert_eq!(
            (&report["summary"]["change"], &report["summary"]["delete"]),
            (&json!(1), &json!(0)),
            "{report:#}"
        );
        report
    }

    /// Runs the `kubectl` lines of a script.
    pub(super) fn run_kubectl_lines(&self, script: &str) {
        let lines: Vec<&str> = script
            .lines()
            .filter(|line| line.starts_with("kubectl "))
            .collect();
        assert!(!lines.is_empty(), "{script}");
        for line in lines {
            // Each line runs alone, without the `&&` or `||` that joins it to the next.
            self.pxc.run_shell(line.trim_end_matches(['&', '|']));
        }
    }

    /// Merges a pull request on the forge, and waits until Flux has applied it.
    pub(crate) fn merge_and_reconcile(&self, number: u64) {
        self.merge(number);
        self.reconcile(&self.repository.git(&["rev-parse", "origin/main"]).unwrap());
    }

    /// Merges a pull request on the forge.
    pub(super) fn merge(&self, number: u64) {
        let path = format!("{}/pulls/{number}/merge", self.repository.api_path());
        let merge = || {
            self.testbed
                .gitea()
                .api("POST", &path, Some(&json!({"Do": "merge"})))
        };
        wait_until(Duration::from_secs(30), merge).unwrap();
        self.fetch();
    }

    /// Returns the stage of the only incident, which `status` reads from Git.
    pub(super) fn stage(&self) -> Value {
        let report = self.run_json(&["status"], SUCCESS);
        assert_eq!(
            report["incidents"].as_array().map(Vec::len),
            Some(1),
            "{report:#}"
        );
        report["incidents"][0]["stage"].clone()
    }

    /// Asserts that every file of `main` is as in the first commit, byte for byte.
    pub(super) fn assert_files_restored(&self) {
        let git = |args: &[&str]| self.repository.git(args).unwrap();
        let first_commit = git(&["rev-list", "--max-parents=0", "origin/main"]);
        assert_eq!(git(&["diff", &first_commit, "origin/main"]), "");
    }

    /// Returns the path of a temporary file outside the repository.
    pub(super) fn temp_file(&self, name: &str) -> PathBuf {
        self.testbed
            .folder(&format!("incident-files-{}", self.pxc.namespace))
            .join(name)
    }

    /// Returns the common prefix of the incident's branches.
    pub(super) fn branch_prefix(&self) -> String {
        let list = self
            .repository
            .git(&["branch", "--list", "leeward/*", "--format=%(refname:short)"])
            .unwrap();
        let branch = list.lines().next().unwrap();
        let (prefix, _stage) = branch.rsplit_once('/').unwrap();
        prefix.to_owned()
    }

    fn fetch(&self) {
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
    }

    /// Waits until Flux has applied a revision.
    pub(super) fn reconcile(&self, revision: &str) {
        assert_eq!(
            self.testbed
                .operator_flux()
                .reconcile(&self.repository, revision)
                .unwrap()["pxc"],
            Ok(())
        );
    }
}

/// Returns a patch for `spec.backup` that sends the schedules and the binlogs to A.
fn backup_settings(storage_a: &S3Server, schedules: &[ScheduleSpec]) -> Value {
    let mut backup_patch = json!({
        "storages": {"minio-a-binlogs": storage_entry(storage_a, "/binlogs")},
        "schedule": [],
        "pitr": {
            "enabled": true,
            "storageName": "minio-a-binlogs",
            "timeBetweenUploads": 60,
            "timeoutSeconds": 3600,
        },
    });
    for (name, cron, count) in schedules {
        // Schedules that fire at the same time need separate locations.
        let (storage_name, prefix) = if *name == "daily" {
            ("minio-a".to_owned(), String::new())
        } else {
            (format!("minio-a-{name}"), format!("/{name}"))
        };
        let retention = json!({"type": "count", "count": count, "deleteFromStorage": true});
        let schedule = json!({
            "name": name,
            "schedule": cron,
            "storageName": storage_name,
            "retention": retention,
        });
        backup_patch["schedule"]
            .as_array_mut()
            .unwrap()
            .push(schedule);

        backup_patch["storages"][storage_name] = storage_entry(storage_a, &prefix);
    }

    backup_patch
}

/// Returns the folder `pxc` with `manifests`, and the Flux objects that deploy it.
fn flux_files(repository: &GiteaRepo<'_>, manifests: &str) -> FileTree {
    let source = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "GitRepository",
        "metadata": {"name": repository.name, "namespace": "flux-system"},
        "spec": {"url": repository.url()},
    });
    [
        (
            "flux/pxc.yaml".to_owned(),
            format!("{}\n---\n{source}\n", kustomization(repository, "pxc")),
        ),
        (
            "pxc/kustomization.yaml".to_owned(),
            "resources: [cluster.yaml]\n".to_owned(),
        ),
        ("pxc/cluster.yaml".to_owned(), manifests.to_owned()),
    ]
    .into()
}

/// Creates the Secrets with the credentials of A and B.
fn create_key_secrets(pxc: &PxcCluster<'_>, credentials_b: [&str; 2]) {
    for (name, credentials) in [
        ("minio-a-keys", [ACCESS_KEY, SECRET_KEY]),
        ("minio-b-keys", credentials_b),
    ] {
        let [access_key, secret_key] = credentials;
        let access_key_flag = format!("--from-literal=AWS_ACCESS_KEY_ID={access_key}");
        let secret_key_flag = format!("--from-literal=AWS_SECRET_ACCESS_KEY={secret_key}");
        let create = [
            "create",
            "secret",
            "generic",
            name,
            "-n",
            &pxc.namespace,
            &access_key_flag,
            &secret_key_flag,
        ];

        pxc.operator.kubernetes.kubectl(&create).unwrap();
    }
}

/// Starts a storage with its bucket and key.
fn start_storage(testbed: &Testbed, name: &'static str, options: S3Options) -> S3Server {
    let has_users = options.software == S3Software::Minio;
    let storage = testbed.start_s3(name, options);
    storage.create_bucket(BUCKET).unwrap();
    if has_users {
        storage
            .create_user(ACCESS_KEY, SECRET_KEY, "readwrite")
            .unwrap();
    }
    storage
}

/// Returns an entry of `spec.backup.storages` for A.
fn storage_entry(storage: &S3Server, prefix: &str) -> Value {
    let s3 = json!({
        "bucket": format!("{BUCKET}{prefix}"),
        "endpointUrl": storage.endpoint(),
        "credentialsSecret": "minio-a-keys",
        "region": "us-east-1",
    });
    json!({"type": "s3", "s3": s3})
}

/// Returns a `leeward.yaml` with B as the failover target.
fn leeward_config(storage: &S3Server) -> String {
    let target = json!({
        "type": "s3",
        "endpoint": storage.endpoint(),
        "bucket": BUCKET,
        "prefix": "dr",
        "region": "us-east-1",
        "credentialsSecret": "minio-b-keys",
    });
    // Other tests have failing clusters on the same API server.
    json!({"version": 1, "notWatched": ["*"], "targets": {"minio-b": target}}).to_string()
}
