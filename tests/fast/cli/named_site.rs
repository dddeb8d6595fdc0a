//! A printed command that changes something acts on the site of the report, whichever context is
//! current when it runs.

use serde_json::json;

use crate::support::live_cluster::LiveCluster;
use crate::support::repo::TestRepo;

#[test]
fn a_command_names_the_context_that_was_current() {
    let mut live = LiveCluster::during_outage();
    let meta = &mut live.backups[0]["metadata"];
    meta["deletionTimestamp"] = "2026-11-22T09:00:00Z".into();
    meta["finalizers"] = json!(["percona.com/delete-backup"]);
    let api = live.start_api();
    let kubeconfig = api.kubeconfig_path();
    let repo = TestRepo::empty();

    let report = repo
        .leeward_with_env(
            &["diagnose", "--cluster", "pxc/cluster1", "--format", "json"],
            &[("KUBECONFIG", kubeconfig.to_str().unwrap())],
        )
        .json();

    let command = report["site"]["keep_commands"][0].as_str().unwrap();
    let script = format!(r#"kubectl() {{ echo "$*"; }}; {command}"#);
    let output = repo.shell_command(&script).output().unwrap();
    let call = String::from_utf8(output.stdout).unwrap();
    assert!(
        call.starts_with("patch ") && call.ends_with(" --context here\n"),
        "{call}"
    );
}
