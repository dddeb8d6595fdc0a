//! A builder for one run of `diagnose`: it writes a repository with one cluster, runs the command,
//! and checks the report.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::support::git;
use crate::testbed::Testbed;
use crate::testbed::sandbox::unique_number;

pub(crate) const BUCKET: &str = "pxc-a";
/// The access key of a user with full access.
pub(crate) const ACCESS_KEY: &str = "backups";
/// All secrets here contain `sesame`, to detect leaks.
pub(crate) const SECRET_KEY: &str = "sesame-only-on-loopback";
/// How far a run may exceed its `--timeout` on a busy machine.
const SLACK: Duration = Duration::from_secs(8);
/// Stands for a field that is missing or null in the report.
const ABSENT: &str = "-";

pub(crate) struct StorageCase<'a> {
    testbed: &'a Testbed,
    description: &'a str,
    storage: Value,
    other_endpoints: Vec<String>,
    access_key: &'a str,
    secret_key: &'a str,
    session_token: Option<&'a str>,
    args: Vec<String>,
    variables: Vec<(&'a str, String)>,
    timeout: Duration,
}

#[derive(Debug)]
pub(crate) struct DiagnoseResult {
    pub(crate) json: Value,
    pub(crate) elapsed: Duration,
    /// The probe's log.
    pub(crate) log: String,
}

impl<'a> StorageCase<'a> {
    /// Returns a case with a storage at `endpoint` and a valid key.
    pub(crate) fn new(testbed: &'a Testbed, description: &'a str, endpoint: &str) -> Self {
        let s3 = json!({
            "bucket": format!("{BUCKET}/c1"),
            "endpointUrl": endpoint,
            "credentialsSecret": "keys",
            "region": "us-east-1",
        });
        Self {
            testbed,
            description,
            storage: json!({"type": "s3", "verifyTLS": true, "s3": s3}),
            other_endpoints: Vec::new(),
            access_key: ACCESS_KEY,
            secret_key: SECRET_KEY,
            session_token: None,
            args: Vec::new(),
            variables: Vec::new(),
            timeout: Duration::from_secs(10),
        }
    }

    /// Sets a field of the storage's `s3`.
    pub(crate) fn s3(mut self, field: &str, value: &Value) -> Self {
        self.storage["s3"][field] = value.clone();
        self
    }

    /// Adds a storage for each endpoint.
    pub(crate) fn other_storages(mut self, endpoints: &[String]) -> Self {
        self.other_endpoints = endpoints.to_vec();
        self
    }

    /// Sets `verifyTLS: false`.
    pub(crate) fn skip_tls_verification(mut self) -> Self {
        self.storage["verifyTLS"] = json!(false);
        self
    }

    pub(crate) fn credentials(mut self, access_key: &'a str, secret_key: &'a str) -> Self {
        self.access_key = access_key;
        self.secret_key = secret_key;
        self
    }

    pub(crate) fn session_token(mut self, token: &'a str) -> Self {
        self.session_token = Some(token);
        self
    }

    /// Adds command-line arguments.
    pub(crate) fn args(mut self, args: &[&str]) -> Self {
        self.args.extend(args.iter().map(|word| (*word).to_owned()));
        self
    }

    /// Sets `--timeout`.
    pub(crate) fn timeout_seconds(mut self, seconds: u64) -> Self {
        self.timeout = Duration::from_secs(seconds);
        self
    }

    /// Sets leeward's clock.
    pub(crate) fn clock(mut self, now: &str) -> Self {
        self.variables.push(("LEEWARD_NOW", now.to_owned()));
        self
    }

    /// Runs `diagnose` and asserts the cause, the recommended action, the suggested command and the
    /// run time.
    pub(crate) fn assert_diagnosis(self, cause: &str, action: &str) -> DiagnoseResult {
        let result = self.run();
        let text = |field: &str| result.json[field].as_str().unwrap_or(ABSENT).to_owned();
        let elapsed = result.elapsed.as_millis();
        let description = self.description;
        println!(
            "  {description}: {} ({}), {}, in {elapsed} ms",
            text("cause"),
            text("confidence"),
            text("calls_for")
        );

        assert_eq!(
            (text("cause").as_str(), text("calls_for").as_str()),
            (cause, action),
            "{description}: {}",
            result.log
        );

        let next = text("next");
        let plan = "leeward plan --cluster pxc/db --storage minio-a";
        let record = &result.json["worked_before"];
        match action {
            // Without Backups or old settings in Git, the error may come from a wrong setting.
            "failover" if record.is_object() && record["unchanged_since"].is_null() => {
                assert!(next.contains(" --context NAME"), "{description}: {next}");
            }
            "fix-wiring" if result.json["repair"].is_object() => {
                let repair = format!("{plan} --action repair ");
                let collects_value = next.starts_with("leeward diagnose ");
                assert!(
                    next.starts_with(&repair) || collects_value,
                    "{description}: {next}"
                );
            }
            "failover" => assert_eq!(next, format!("{plan} --to TARGET"), "{description}"),
            "rotate" => assert_eq!(next, format!("{plan} --action rotate"), "{description}"),
            // A read-only probe cannot detect a full storage, so leeward suggests a write probe.
            "nothing" if text("confidence") == "possible" => {
                let diagnose =
                    "leeward diagnose --cluster pxc/db --storage minio-a --credentials keys.env";
                assert!(
                    next.starts_with(diagnose) && next.ends_with(" --write-probe"),
                    "{description}: {next}"
                );
            }
            "nothing" => assert_eq!(next, ABSENT, "{description}"),
            // Any other action needs a next step, but not one that changes the manifests through
            // leeward.
            _ => assert!(
                next != ABSENT
                    && !next.contains("leeward plan")
                    && !next.contains("leeward propose"),
                "{description}: {next}"
            ),
        }

        assert!(
            result.elapsed < self.timeout + SLACK,
            "{description}: {:?}",
            result.elapsed
        );

        result
    }

    fn run(&self) -> DiagnoseResult {
        let folder = self.prepare_folder();
        let mut command = self.testbed.command(env!("CARGO_BIN_EXE_leeward"));
        command.current_dir(&folder).args([
            "diagnose",
            "--cluster",
            "pxc/db",
            "--storage",
            "minio-a",
            "--format",
            "json",
        ]);

        command
            .args([
                "--credentials",
                "keys.env",
                "--timeout",
                &self.timeout.as_secs().to_string(),
            ])
            .args(&self.args);

        command
            .args(["--save", "bundle"])
            .envs(self.variables.iter().map(|(name, value)| (name, value)));

        let started = Instant::now();
        let output = command.output().unwrap();
        let elapsed = started.elapsed();

        let stdout = String::from_utf8(output.stdout).unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(
            !format!("{stdout}{stderr}").contains("sesame"),
            "{}: {stdout}{stderr}",
            self.description
        );

        let json = serde_json::from_str(&stdout)
            .unwrap_or_else(|error| panic!("{}: {error}: {stdout}{stderr}", self.description));
        // `--save` wrote the probe's log there.
        let log = std::fs::read_to_string(folder.join("bundle/logs/01.log")).unwrap_or_default();
        DiagnoseResult { json, elapsed, log }
    }

    /// Creates the repository and `keys.env`, and returns the folder in which to run `diagnose`.
    pub(crate) fn prepare_folder(&self) -> PathBuf {
        let folder = self.create_repository();
        let mut lines = vec![
            format!("AWS_ACCESS_KEY_ID={}", self.access_key),
            format!("AWS_SECRET_ACCESS_KEY={}", self.secret_key),
        ];
        lines.extend(
            self.session_token
                .map(|token| format!("AWS_SESSION_TOKEN={token}")),
        );
        std::fs::write(folder.join("keys.env"), lines.join("\n")).unwrap();
        folder
    }

    fn create_repository(&self) -> PathBuf {
        let folder = self
            .testbed
            .folder(&format!("storage-case-{}", unique_number()));
        let mut storages = json!({"minio-a": self.storage});
        for (number, endpoint) in self.other_endpoints.iter().enumerate() {
            let mut storage = self.storage.clone();
            storage["s3"]["endpointUrl"] = json!(endpoint);
            storages[format!("other-{number}")] = storage;
        }

        let cluster = json!({
            "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
            "metadata": {"name": "db", "namespace": "pxc"},
            "spec": {"crVersion": "1.20.0", "backup": {
                "storages": storages,
                "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "minio-a"}],
            }},
        });

        std::fs::write(folder.join("cluster.yaml"), cluster.to_string()).unwrap();
        std::fs::write(
            folder.join("kustomization.yaml"),
            "resources: [cluster.yaml]\n",
        )
        .unwrap();

        git::run(&folder, &["init", "-q", "-b", "main"]);
        git::run(&folder, &["add", "-A"]);
        git::run(&folder, &["commit", "-q", "-m", "first"]);
        folder
    }
}

impl DiagnoseResult {
    /// Returns the S3 operations that the report lists as failed.
    pub(crate) fn operations(&self) -> Vec<&str> {
        self.json["operations"]
            .as_array()
            .unwrap()
            .iter()
            .map(|operation| operation.as_str().unwrap())
            .collect()
    }

    /// Returns the probe's summary for the first location.
    pub(crate) fn summary(&self) -> &str {
        self.json["places"][0]["summary"].as_str().unwrap()
    }
}
