//! `preview` warns about a Restore exactly if the real operator then fails or misbehaves.
//!
//! The pods are simulated, so these tests show only what the operator and Flux do.

pub(crate) mod long;

use std::time::Duration;

use serde_json::{Value, json};

use super::environment::{DAILY, IncidentEnv};
use crate::support::exit_code::FOUND;
use crate::support::json::merge_patch;
use crate::support::restore::{assert_restore_warning, restore, restore_findings};
use crate::testbed::Testbed;
use crate::testbed::operator::PodExit;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::s3_server::S3Options;
use crate::testbed::wait::wait_until;

const TIMEOUT: Duration = Duration::from_mins(4);
const GROUP: &str = "/apis/pxc.percona.com/v1";

pub(crate) fn the_operator_fails_the_restores_that_preview_warns_about(testbed: &Testbed) {
    let env = start(testbed, ["restores-a", "restores-b"], &json!({}));
    let status = env.pxc.backups()[0]["status"].clone();
    let from_source = |patch: Value| {
        let mut source = json!({"destination": status["destination"], "s3": status["s3"]});
        merge_patch(&mut source, &patch);
        json!({"backupName": null, "backupSource": source})
    };
    let mut too_late = with_binlogs("minio-a-binlogs");
    #[expect(clippy::disallowed_methods, reason = "the servers use the real clock")]
    let date = jiff::Timestamp::now()
        .strftime("%Y-%m-%d %H:%M:%S")
        .to_string();
    merge_patch(
        &mut too_late,
        &json!({"pitr": {"type": "date", "date": date}}),
    );

    // Each fault, with a part of leeward's warning and of the operator's comment.
    let faults = [
        (
            json!({"pxcCluster": "other"}),
            "other` does not exist",
            "\"other\" not found",
        ),
        (
            json!({"backupName": "gone"}),
            "`gone` does not exist",
            "\"gone\" not found",
        ),
        (
            json!({"backupSource": {"destination": "s3://pxc/x"}}),
            "exactly one of",
            "simultaneously",
        ),
        (
            from_source(json!({"s3": null, "storageName": "minio-a"})),
            "no `s3` block",
            "nil s3",
        ),
        (
            from_source(json!({"s3": {"credentialsSecret": "lost"}})),
            "Secret `lost` does not exist",
            "secrets lost not found",
        ),
        (
            from_source(json!({"destination": "s3://pxc/nothing"})),
            "backup-damaged",
            "backup not found",
        ),
        (
            with_binlogs("typo"),
            "no storage `typo`",
            "no bucket in storage",
        ),
        (too_late, "`latestRestorableTime`", "latest restorable time"),
    ];
    for (index, (patch, warning, comment)) in faults.iter().enumerate() {
        env.assert_predicted_failure(&format!("fault-{index}"), patch, warning, comment);
    }

    let options = json!({"containerOptions": {
        "args": {"xbstream": ["--parallel=2"]},
        "env": [{"name": "THREADS", "value": "4"}, {"name": "XBSTREAM_EXTRA_ARGS", "value": "--parallel=4"}],
    }});
    let (commit, report) = env.preview_restore(&env.restore("good", &options));
    assert_restore_warning(&report, "");
    let notes = restore_findings(&report, "note").concat();
    assert!(
        notes.contains("restore-erases") && !notes.contains("CRDs"),
        "{notes}"
    );
    env.merge_commit(&commit);
    env.wait_for_restore("good", "Restoring");
    assert_env_replaces_args_in_place(&env);
    env.assert_predicted_failure(
        "second",
        &json!({}),
        "restore-unfinished",
        "concurrent restore",
    );
    env.run_restore_until("good", "Succeeded");
}

/// The check of decryption relies on this order of the restore Job's variables.
fn assert_env_replaces_args_in_place(env: &IncidentEnv<'_>) {
    let job = wait_until(TIMEOUT, || {
        let jobs = env.pxc.list("/apis/batch/v1", "jobs")?;
        jobs.into_iter()
            .find(|job| object_name(job).starts_with("restore-job-good"))
            .ok_or_else(|| "the Restore has no Job".to_owned())
    })
    .unwrap();

    let variables = job["spec"]["template"]["spec"]["containers"][0]["env"]
        .as_array()
        .unwrap();
    let values: Vec<&Value> = variables
        .iter()
        .filter(|variable| {
            variable["name"] == "THREADS" || variable["name"] == "XBSTREAM_EXTRA_ARGS"
        })
        .map(|variable| &variable["value"])
        .collect();
    assert_eq!(values, ["--parallel=4", "4"]);
}

/// Starts a cluster with the Backup `first`.
fn start<'a>(
    testbed: &'a Testbed,
    storage_names: [&'static str; 2],
    spec: &Value,
) -> IncidentEnv<'a> {
    let env =
        IncidentEnv::start_with_spec(testbed, storage_names, S3Options::default(), &DAILY, spec);
    env.simulate_good_backup("first");
    env.pxc.wait_for_state("ready");
    env
}

fn with_binlogs(storage: &str) -> Value {
    json!({"pitr": {"type": "latest", "backupSource": {"storageName": storage}}})
}

impl IncidentEnv<'_> {
    /// Commits a Restore beside the cluster, without pushing it. Returns the commit and its preview.
    pub(crate) fn preview_restore(&self, manifest: &Value) -> (String, Value) {
        self.preview_change(|text| format!("{text}\n---\n{manifest}\n"))
    }

    fn preview_change(&self, change: impl FnOnce(&str) -> String) -> (String, Value) {
        let git = |args: &[&str]| self.repository.git(args).unwrap();
        git(&["checkout", "-q", "--detach", "origin/main"]);
        let file = self.repository.folder().join("pxc/cluster.yaml");
        std::fs::write(&file, change(&std::fs::read_to_string(&file).unwrap())).unwrap();
        git(&["commit", "-q", "-a", "-m", "Restore"]);
        let commit = git(&["rev-parse", "HEAD"]);
        git(&["checkout", "-q", "-"]);

        // The operator runs as a process, so no pod shows its version.
        let flags = [
            "--secrets=keyed-digest",
            "--operator-version=1.20.0",
            "--base=origin/main",
        ];
        let report = self.run_json(
            &[&["preview", "--head", &commit], &flags[..]].concat(),
            FOUND,
        );
        (commit, report)
    }

    fn restore(&self, name: &str, patch: &Value) -> Value {
        restore(&self.pxc.namespace, name, patch)
    }

    /// Creates a Restore without Flux.
    fn create_restore(&self, manifest: &Value) {
        let kubernetes = &self.pxc.operator.kubernetes;
        kubernetes.apply(&manifest.to_string()).unwrap();
    }

    fn merge_commit(&self, commit: &str) {
        self.repository
            .git(&["push", "-q", "origin", &format!("{commit}:refs/heads/main")])
            .unwrap();
        self.reconcile(commit);
    }

    fn assert_predicted_failure(&self, name: &str, patch: &Value, warning: &str, comment: &str) {
        let manifest = self.restore(name, patch);
        assert_restore_warning(&self.preview_restore(&manifest).1, warning);

        self.create_restore(&manifest);
        let status = self.wait_for_restore(name, "Failed");
        assert!(
            status["comments"].as_str().unwrap().contains(comment),
            "{patch}: {status}"
        );
    }

    fn restore_in_state(&self, name: &str, state: &str) -> Result<Value, String> {
        let restores = self.pxc.list(GROUP, "perconaxtradbclusterrestores")?;
        let restore = restores.iter().find(|restore| object_name(restore) == name);
        match &restore.ok_or("there is no Restore")?["status"] {
            status if status["state"] == state => Ok(status.clone()),
            status => Err(format!("Restore `{name}` is not `{state}`: {status}")),
        }
    }

    fn wait_for_restore(&self, name: &str, state: &str) -> Value {
        wait_until(TIMEOUT, || self.restore_in_state(name, state)).unwrap()
    }

    /// Lets the pods of the Restore's Jobs succeed until it has this state.
    fn run_restore_until(&self, name: &str, state: &str) {
        let step = || {
            self.restore_in_state(name, state)
                .inspect_err(|_| self.finish_restore_pods())
        };
        wait_until(TIMEOUT, step).unwrap();
    }

    fn finish_restore_pods(&self) {
        for pod in self.pxc.list("/api/v1", "pods").unwrap() {
            if object_name(&pod).contains("-job-") && pod["status"]["phase"] == "Running" {
                self.pxc
                    .operator
                    .terminate_pod(&pod, PodExit::Succeeded)
                    .unwrap();
            }
        }
    }
}
