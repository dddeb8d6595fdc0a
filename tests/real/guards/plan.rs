//! Runs `leeward plan` on a repository with the manifest of a test cluster. leeward gets no access
//! to the live cluster.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::support::exit_code::REFUSED;
use crate::support::git;
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::operator::CLUSTER;
use crate::testbed::pxc_cluster::PxcCluster;

/// A `leeward.yaml` with two failover targets.
const TARGETS: &str = r"version: 1
targets:
  minio-b:
    type: s3
    endpoint: http://127.0.0.1:2
    bucket: elsewhere
    region: us-east-1
    credentialsSecret: other-keys
  volumes:
    type: filesystem
    storageClass: kwok-volume
    size: 1Gi
    accessModes: [ReadWriteOnce]
";

/// The exit code and the JSON report of `leeward plan`.
#[derive(Debug)]
pub(crate) struct PlanResult {
    pub(crate) code: Option<i32>,
    pub(crate) report: Value,
}

impl PxcCluster<'_> {
    /// Asserts that `leeward plan` refuses with `finding` if `backup_patch` is merged into
    /// `spec.backup`.
    pub(crate) fn assert_plan_refuses(&self, backup_patch: &Value, args: &[&str], finding: &str) {
        let plan = self.run_plan(backup_patch, args);
        assert_eq!(
            (plan.code, plan.level(finding)),
            (Some(REFUSED), Some("refuse")),
            "{finding}: {}",
            plan.report
        );
    }

    /// Like [`Self::assert_plan_refuses`], but expects a warning.
    pub(crate) fn assert_plan_warns(
        &self,
        backup_patch: &Value,
        args: &[&str],
        finding: &str,
    ) -> PlanResult {
        let plan = self.run_plan(backup_patch, args);
        assert_eq!(
            (plan.code, plan.level(finding)),
            (Some(0), Some("warn")),
            "{finding}: {}",
            plan.report
        );
        plan
    }

    fn run_plan(&self, backup_patch: &Value, args: &[&str]) -> PlanResult {
        let mut manifest = self.manifest.clone();
        merge_patch(&mut manifest["spec"]["backup"], backup_patch);

        let folder = self.testbed.folder(&format!(
            "planned-{}-{}",
            self.namespace,
            crate::testbed::sandbox::unique_number()
        ));
        for (path, text) in repository_files(&manifest) {
            std::fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
            std::fs::write(folder.join(path), text).unwrap();
        }

        git::run(&folder, &["init", "-q", "-b", "main"]);
        git::run(&folder, &["add", "-A"]);
        git::run(&folder, &["commit", "-q", "-m", "first"]);

        let args = [&["plan", "--cluster", CLUSTER, "--format", "json"], args].concat();
        let output = leeward_command(self.testbed, &folder)
            .args(args)
            .output()
            .unwrap();
        let report = serde_json::from_slice(&output.stdout).unwrap_or_default();
        PlanResult {
            code: output.status.code(),
            report,
        }
    }
}

impl PlanResult {
    /// Returns the level of a finding about the cluster.
    pub(crate) fn level(&self, id: &str) -> Option<&str> {
        self.finding(id)?["level"].as_str()
    }

    /// Returns the hint of a finding about the cluster.
    pub(crate) fn hint(&self, id: &str) -> Option<&str> {
        self.finding(id)?["hint"].as_str()
    }

    /// Returns a finding about the cluster.
    fn finding(&self, id: &str) -> Option<&Value> {
        self.report["clusters"][0]["findings"]
            .as_array()?
            .iter()
            .find(|finding| finding["id"] == id)
    }
}

/// Returns the files of a repository that holds a cluster in the folder `pxc`.
pub(crate) fn repository_files(manifest: &Value) -> [(&'static str, String); 3] {
    [
        ("leeward.yaml", TARGETS.to_owned()),
        (
            "pxc/kustomization.yaml",
            "resources: [cluster.yaml]\n".to_owned(),
        ),
        ("pxc/cluster.yaml", manifest.to_string()),
    ]
}

/// Returns a `leeward` command that runs in `folder`, with a Git identity and without a kubeconfig.
pub(crate) fn leeward_command(testbed: &Testbed, folder: &Path) -> Command {
    let mut command = testbed.command(env!("CARGO_BIN_EXE_leeward"));
    for role in ["AUTHOR", "COMMITTER"] {
        command
            .env(format!("GIT_{role}_NAME"), "t")
            .env(format!("GIT_{role}_EMAIL"), "t@example.test");
    }
    command.current_dir(folder);
    command
}
