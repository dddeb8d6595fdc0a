//! Takes two sites from a dead storage to cleanup, with nothing but `leeward advance`, merges on the
//! forge, and the deletions that it prints. Each run has a fresh clone, and only the rights that
//! `leeward rbac` grants.
//!
//! Gitea, both MinIO servers, both API servers and their Flux or Argo CD are real. Site `eu` has the
//! real operator with simulated pods. Only one operator can run on a machine, so the test writes the
//! status of the cluster and the Backups on site `us`, whose cluster has the same namespace and name
//! but no point-in-time recovery. Each site has its own Flux, but one Argo CD on `us` deploys both.

pub(crate) mod by_hand;
mod cronjob;
mod environment;
pub(crate) mod inside_site;
pub(crate) mod long;
pub(crate) mod open_pull;
pub(crate) mod operator_states;
pub(crate) mod pipeline;
mod pod;
pub(crate) mod printed;
pub(crate) mod refused_key;
pub(crate) mod rules;
pub(crate) mod secret_domain;
pub(crate) mod secrets;
pub(crate) mod servers;
pub(crate) mod sites;

use serde_json::Value;

use crate::testbed::Testbed;
use crate::verify_failures::recovery::GitOpsController;
use environment::TwoSiteEnv;
use sites::fail_backup;

const MAX_ROUNDS: usize = 60;

pub(crate) fn drives_an_outage_to_cleanup_with_flux(testbed: &Testbed) {
    let storages = ["advance-flux-a", "advance-flux-b"];
    drive(TwoSiteEnv::start(testbed, GitOpsController::Flux, storages));
}

pub(crate) fn drives_an_outage_to_cleanup_with_argo_cd(testbed: &Testbed) {
    let storages = ["advance-argo-a", "advance-argo-b"];
    drive(TwoSiteEnv::start(testbed, GitOpsController::Argo, storages));
}

fn drive(mut env: TwoSiteEnv<'_>) {
    env.grant_rights();
    env.run_schedules("before");
    let objects_before = env.storage_a.objects(sites::BUCKET, "").unwrap();
    assert_eq!(env.advance()["state"], "idle");

    // Only `eu` tries a backup during the outage.
    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);

    env.storage_b.stop();
    let report = env.advance();
    assert_eq!(report["state"], "needs-person", "{report:#}");
    assert!(
        report["clusters"][0]["pull_request"].is_null(),
        "{report:#}"
    );
    env.storage_b.restart().unwrap();

    let findings = advance_to_cleanup(&mut env, "after", |_| {});
    let left_on_b = env.storage_b.objects(sites::BUCKET, "").unwrap();
    assert_eq!(left_on_b, [], "{findings:#?}");

    let objects_after = env.storage_a.objects(sites::BUCKET, "").unwrap();
    for object in &objects_before {
        assert!(objects_after.contains(object), "{object:?} is lost");
    }
    for backups in [env.eu.pxc.backups(), env.us.backups()] {
        let is_test = |backup: &Value| backup["metadata"]["labels"]["leeward/incident"].is_string();
        assert!(!backups.iter().any(is_test), "{backups:#?}");
    }
}

/// Takes an outage of A through all stages, and returns the findings of all runs. `next_backup` names
/// the scheduled Backup after the failback.
fn advance_to_cleanup(
    env: &mut TwoSiteEnv<'_>,
    next_backup: &str,
    before_deletions: impl Fn(&TwoSiteEnv<'_>),
) -> Vec<Value> {
    let delete = |env: &TwoSiteEnv<'_>, clusters: &[Value]| {
        before_deletions(env);
        env.run_printed_deletions(clusters);
    };
    advance_to_cleanup_with(env, next_backup, TwoSiteEnv::advance, delete)
}

/// Like [`advance_to_cleanup`]. `advance` returns the report of each round, and `delete` gets its
/// clusters once their Backups on B have to go.
fn advance_to_cleanup_with<'a>(
    env: &mut TwoSiteEnv<'a>,
    next_backup: &str,
    mut advance: impl FnMut(&TwoSiteEnv<'a>) -> Value,
    delete: impl Fn(&TwoSiteEnv<'a>, &[Value]),
) -> Vec<Value> {
    let mut merged_stages = Vec::new();
    let mut findings = Vec::new();
    let mut is_a_down = true;
    for round in 0.. {
        let report = advance(env);
        assert!(round < MAX_ROUNDS, "{report:#}");
        findings.extend_from_slice(report["findings"].as_array().unwrap());
        if report["state"] == "idle" {
            break;
        }

        let has_reason = |cluster: &Value, reason: &str| cluster["reason"] == reason;
        let mut clusters = report["clusters"].as_array().unwrap().clone();
        clusters.retain(|cluster| cluster["state"] != "idle");
        let all = |reason| clusters.iter().all(|cluster| has_reason(cluster, reason));
        let pull = clusters
            .iter()
            .find(|cluster| has_reason(cluster, "approval"));

        if let Some(cluster) = pull {
            let number = cluster["pull_request"]["number"].as_u64().unwrap();
            merged_stages.push(env.merge_and_apply(number));
        } else if report["state"] != "waiting" {
            assert!(all("refused"), "{report:#}");
            delete(env, &clusters);
        } else if all("original-storage") && is_a_down {
            env.storage_a.restart().unwrap();
            is_a_down = false;
        } else if (clusters.iter())
            .all(|cluster| cluster["waiting_for"] == "the next scheduled backup")
        {
            env.run_schedules(next_backup);
        } else {
            env.run_pods();
        }
    }

    assert_eq!(merged_stages, ["protect", "resume", "failback", "cleanup"]);
    env.assert_original_files_are_deployed();
    findings
}
