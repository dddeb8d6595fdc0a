//! Helpers that run `diagnose` against a fake API server, outside any repository, and read its JSON
//! report.

use serde_json::Value;

use crate::support::kube_api::FakeKubeApi;
use crate::support::live_cluster::{COLLECTOR_POD, ContainerLog, LiveCluster};
use crate::support::repo::{LEEWARD, NOW, Run, isolated_command};

impl LiveCluster {
    /// Serves this cluster and runs `diagnose` on it, without probes.
    pub(crate) fn diagnose(&self, flags: &[&str]) -> Run {
        diagnose_with_api(
            &self.start_api(),
            &[&["--cluster", "pxc/cluster1"], flags].concat(),
        )
    }

    pub(crate) fn diagnose_json(&self) -> Run {
        self.diagnose(&["--format", "json"])
    }
}

/// Runs `diagnose` with the server's kubeconfig. Probes are off, because the storages have made-up
/// host names.
pub(crate) fn diagnose_with_api(api: &FakeKubeApi, flags: &[&str]) -> Run {
    // A relative path is the same in every run.
    let kubeconfig = api.kubeconfig_path();
    let kubeconfig = kubeconfig.strip_prefix(api.folder()).unwrap();
    let command = [
        "diagnose",
        "--no-probe",
        "--kubeconfig",
        kubeconfig.to_str().unwrap(),
    ];
    let run = run_leeward(api, &[&command, flags].concat());

    Run {
        stdout: api.mask_url(&run.stdout),
        stderr: api.mask_url(&run.stderr),
        ..run
    }
}

/// Runs leeward in the server's temporary folder.
pub(crate) fn run_leeward(api: &FakeKubeApi, args: &[&str]) -> Run {
    run_leeward_with_env(api, args, &[])
}

pub(crate) fn run_leeward_with_env(
    api: &FakeKubeApi,
    args: &[&str],
    variables: &[(&str, &str)],
) -> Run {
    let mut command = isolated_command(LEEWARD, api.folder());
    command
        .current_dir(api.folder())
        .args(args)
        .env("LEEWARD_NOW", NOW)
        .envs(variables.iter().copied());
    Run::from_output(command.output().unwrap())
}

/// Returns the value at a JSON pointer in the report, or `null` if there is none.
pub(crate) fn field(run: &Run, pointer: &str) -> Value {
    run.json().pointer(pointer).cloned().unwrap_or_default()
}

pub(crate) fn cause_name(run: &Run) -> String {
    field(run, "/cause").as_str().unwrap().to_owned()
}

/// Returns a text such as `StorageFull (certain)`.
pub(crate) fn cause_and_confidence(run: &Run) -> String {
    format!(
        "{} ({})",
        cause_name(run),
        field(run, "/confidence").as_str().unwrap()
    )
}

/// Diagnoses the cluster and returns the [`cause_and_confidence`].
pub(crate) fn diagnosed_cause(live: &LiveCluster) -> String {
    cause_and_confidence(&live.diagnose_json())
}

/// Diagnoses the cluster and returns the ids of the findings, which are problems other than the
/// main cause.
pub(crate) fn finding_ids(live: &LiveCluster) -> Vec<String> {
    let findings = field(&live.diagnose_json(), "/site/findings");
    findings
        .as_array()
        .unwrap()
        .iter()
        .map(|finding| finding["id"].as_str().unwrap().to_owned())
        .collect()
}

/// Returns a cluster in which last night's failed backup is the only sign of the outage.
pub(crate) fn ready_cluster_with_failed_backup() -> LiveCluster {
    let mut live = LiveCluster::during_outage();
    live.set_ready();
    live.logs.retain(|log| log.container != "pitr");
    live.logs.push(ContainerLog::new(
        COLLECTOR_POD,
        "pitr",
        "successfully wrote binlog file binlog.000007\n",
    ));
    // Drop the old Backup that is stuck in deletion.
    live.backups.remove(0);
    live
}
