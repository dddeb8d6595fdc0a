//! Takes an incident through its stages, with any controller.
//!
//! The live `PerconaXtraDBCluster` decides whether a stage had its effect. A is the original storage,
//! and B is the one that the backups move to.

use serde_json::{Value, json};

use super::backups::OBJECTS_PER_BACKUP;
use super::environment::{Counts, IncidentEnv};
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::testbed::process::run_checked;

/// An incident, with the cluster's `spec.backup` from before it.
pub(super) struct StagedIncident<'a> {
    pub(super) env: IncidentEnv<'a>,
    pub(super) original: Value,
    /// Waits until the controllers have applied a revision to the cluster.
    deploy: fn(&IncidentEnv<'_>, &str),
}

impl<'a> StagedIncident<'a> {
    /// Takes a backup of the deployed cluster, and then stops A.
    pub(super) fn begin(mut env: IncidentEnv<'a>, deploy: fn(&IncidentEnv<'_>, &str)) -> Self {
        let original = env.pxc.wait_until_reconciled()["spec"]["backup"].clone();
        assert_eq!(original["schedule"][0]["storageName"], "minio-a");
        assert_eq!(original["pitr"]["enabled"], true);

        env.simulate_good_backup("before");
        env.storage_a.stop();
        Self {
            env,
            original,
            deploy,
        }
    }

    /// Returns `spec.backup` of the live cluster.
    pub(super) fn live_settings(&self) -> Value {
        self.env.pxc.wait_until_reconciled()["spec"]["backup"].clone()
    }

    /// Proposes a stage with access to the cluster, merges it, and returns the new revision.
    pub(super) fn merge_stage(&self, args: &[&str]) -> String {
        let env = &self.env;
        let kubeconfig = env.kubeconfig("propose").to_str().unwrap();
        let cluster = ["--cluster", &env.cluster_id(), "--kubeconfig", kubeconfig];

        env.merge(env.open_pull_request(&[args, &cluster].concat()));
        env.repository.git(&["rev-parse", "origin/main"]).unwrap()
    }

    /// Merges stage `protect`, and returns the new revision.
    pub(super) fn merge_protect(&self) -> String {
        self.merge_stage(&["--storage", "minio-a", "--to", "minio-b"])
    }

    /// Runs the script of `plan --direct` for stage `protect`, and returns it.
    pub(super) fn run_direct_script(&self) -> String {
        let plan = [
            "plan",
            "--direct",
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ];
        let script = run_checked(&mut self.env.leeward(&plan));
        self.env.pxc.run_shell(&script);

        assert_eq!(
            self.live_settings()["schedule"][0]["storageName"],
            "minio-b"
        );
        script
    }

    /// Runs the `kubectl` commands that a script of `plan --direct` has for after the merge.
    pub(super) fn run_later_steps(&self, script: &str) {
        let comments = script.lines().filter_map(|line| line.strip_prefix("# "));
        self.env
            .run_kubectl_lines(&comments.collect::<Vec<_>>().join("\n"));
    }

    /// Merges a stage, waits until it is applied, and returns the live `spec.backup`.
    pub(super) fn deploy_stage(&self, args: &[&str]) -> Value {
        (self.deploy)(&self.env, &self.merge_stage(args));
        self.live_settings()
    }

    /// Runs `verify` without waiting, asserts that it does not pass, and returns its report.
    pub(super) fn unsuccessful_verdict(&self) -> Value {
        self.env.run_json(&["verify", "--wait-timeout", "0"], FOUND)
    }

    /// Asserts that stage `protect` is live and that `verify` passes. Returns the name of the test
    /// backup. `paused_pitr` is the expected `spec.backup.pitr`.
    pub(super) fn verify_protect(&self, paused_pitr: &Value) -> String {
        let live = self.live_settings();
        let storage = live["schedule"][0]["storageName"].as_str().unwrap();
        assert_eq!(
            live["storages"][storage]["s3"]["endpointUrl"],
            self.env.storage_b.endpoint()
        );
        assert_eq!(&live["pitr"], paused_pitr);
        for (name, storage) in self.original["storages"].as_object().unwrap() {
            assert_eq!(&live["storages"][name], storage, "{name} stays");
        }

        let (verdict, test_backup) = self.env.verify_new_storage();
        assert_eq!(verdict["verdict"], "passed", "{verdict:#}");
        test_backup
    }

    /// Turns point-in-time recovery on again, on B.
    pub(super) fn resume(&self) {
        let env = &self.env;
        let live = self.deploy_stage(&["--stage", "resume", "--verdict", &env.verdict_path()]);
        let mut expected = self.original["pitr"].clone();
        expected["storageName"] = json!("minio-b-binlogs");
        assert_eq!(live["pitr"], expected);

        let operator = env.pxc.operator;
        let collector = operator.wait_for_collector(&env.pxc.namespace).unwrap();
        operator
            .set_pod_log(&collector, "initializing collector")
            .unwrap();
        env.pxc
            .upload_binlog(&env.storage_b, "minio-b-binlogs", "1-150");

        let verify = ["verify", "--secrets", "values", "--wait-timeout", "120"];
        let verdict = env.run_json(&verify, SUCCESS);
        assert_eq!(
            (&verdict["verdict"], &verdict["stage"]),
            (&json!("passed"), &json!("resume")),
            "{verdict:#}"
        );
    }

    /// Restarts A and brings the backups back to it.
    pub(super) fn fail_back(&mut self) {
        self.env.storage_a.restart().unwrap();
        let env = &self.env;
        env.verify_with_backup(&env.storage_a, &["--test-storage", "minio-a"]);

        let live = self.deploy_stage(&["--stage", "failback", "--verdict", &env.verdict_path()]);
        for part in ["schedule", "pitr"] {
            assert_eq!(live[part], self.original[part], "{part}");
        }
        assert_eq!(
            env.counts(),
            Counts {
                backups: 3,
                objects_on_a: 2 * OBJECTS_PER_BACKUP,
                objects_on_b: OBJECTS_PER_BACKUP
            },
            "no backup is lost"
        );
    }

    /// Deletes the Backup that needs B, and asserts that cleanup restores the files and the cluster.
    pub(super) fn clean_up(&self, backup_on_b: &str) {
        let pxc = &self.env.pxc;
        let delete = ["delete", "pxc-backup", backup_on_b, "--timeout=60s"];
        pxc.operator
            .kubernetes
            .kubectl(&[&delete[..], &["-n", &pxc.namespace]].concat())
            .unwrap();

        assert_eq!(self.deploy_stage(&["--stage", "cleanup"]), self.original);
        self.env.assert_files_restored();
    }
}
