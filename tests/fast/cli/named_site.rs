//! A printed command that changes something acts on the site of the report, whichever context is
//! current when it runs.

use serde_json::json;

use crate::support::live_cluster::LiveCluster;
use crate::support::repo::TestRepo;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::flux_kustomization;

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

#[test]
fn a_preview_names_the_site_of_each_suspended_owner() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    for site in ["eu", "us"] {
        let mut owner = flux_kustomization(site, site);
        repo.write(&format!("flux/{site}.yaml"), &owner.to_string());
        owner["spec"]["suspend"] = true.into();
        stored.site(site).api.put(owner);
    }
    repo.commit("Deploy both sites with Flux");
    repo.git(&["switch", "-q", "--detach"]);
    repo.replace("eu/db.yaml", "image: backup", "image: newer");
    repo.replace("us/db.yaml", "image: backup", "image: newer");
    repo.commit("Update the image");

    let report = stored.leeward(&["preview", "--format", "json"]).json();

    let hints: Vec<&str> = (report["roots"].as_array().unwrap().iter())
        .flat_map(|root| root["findings"].as_array().into_iter().flatten())
        .filter(|finding| finding["id"] == "suspended")
        .filter_map(|finding| finding["hint"].as_str())
        .collect();
    let expected = ["eu", "us"].map(|site| {
        format!(
            "flux resume kustomization {site} --namespace flux-system --context {site} --kubeconfig ../kubeconfig"
        )
    });
    assert_eq!(hints, expected, "{report}");
}
