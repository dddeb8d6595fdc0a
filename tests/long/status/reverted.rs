//! Tests reverts of merged stages. Both `status` and `preview` must explain what the revert breaks.
//!
//! `assert_status` takes the state, the message (with `ID` for each commit id) and the suggested
//! command. The fixtures are dated 2026-11-22.

use serde_json::Value;

use crate::support::exit_code::FOUND;
use crate::support::repo::{Run, TestRepo};
use crate::support::status::{
    PROTECT_BRANCH, assert_status, incidents, propose_and_squash, repo_with_merged_proposal,
    repo_with_proposal, squash_merge,
};

/// The suggested command when a revert sends backups to the failed storage again.
const DIAGNOSE: &str = "leeward diagnose --cluster pxc-a/cluster1";

/// A `stage-reverted` finding.
#[derive(Debug, PartialEq)]
struct RevertFinding {
    message: String,
    hint: Option<String>,
}

impl RevertFinding {
    fn with_hint(message: &str, hint: &str) -> Self {
        Self {
            message: message.to_owned(),
            hint: Some(hint.to_owned()),
        }
    }

    fn without_hint(message: &str) -> Self {
        Self {
            message: message.to_owned(),
            hint: None,
        }
    }
}

fn revert_findings(run: &Run) -> Vec<RevertFinding> {
    run.json()["findings"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|finding| finding["id"] == "stage-reverted")
        .map(|finding| RevertFinding {
            message: finding["fact"].as_str().unwrap().to_owned(),
            hint: finding["hint"].as_str().map(str::to_owned),
        })
        .collect()
}

fn status_findings(repo: &TestRepo) -> Vec<RevertFinding> {
    revert_findings(&repo.leeward(&["status", "--format", "json"]))
}

/// Reverts a commit on a branch, previews the branch, merges it, and returns the preview's
/// findings.
fn preview_and_merge_revert(repo: &TestRepo, commit: &str) -> Vec<RevertFinding> {
    repo.git(&["switch", "-q", "-c", "undo"]);
    repo.git(&["revert", "--no-edit", commit]);
    let live = format!("{}/overlays/live/prod-a.yaml", env!("CARGO_MANIFEST_DIR"));

    let run = repo.leeward(&[
        "preview", "--base", "main", "--live", &live, "--format", "json",
    ]);
    assert_eq!((run.code, run.stderr.as_str()), (FOUND, ""), "{run:?}");

    repo.git(&["switch", "-q", "main"]);
    repo.git(&["merge", "-q", "--ff-only", "undo"]);
    repo.git(&["branch", "-q", "-d", "undo"]);
    revert_findings(&run)
}

#[test]
fn a_reverted_incident_is_listed_for_a_month_even_without_its_branch() {
    let repo = repo_with_merged_proposal();
    let consequence = "pxc-a/cluster1 without recovery `minio-a-1122`: `daily`, `weekly` back up to `minio-a` again, which \
                failed; point-in-time recovery goes back to `minio-a-binlogs`: its binlogs end at the outage, and no \
                backup starts on any storage while it does not answer";
    assert_eq!(
        preview_and_merge_revert(&repo, "HEAD"),
        [RevertFinding::with_hint(consequence, DIAGNOSE)]
    );
    assert_eq!(
        status_findings(&repo),
        [RevertFinding::without_hint(consequence)]
    );

    let message = "leeward/minio-a-1122/protect was merged, but is no longer in main; ID `Revert \"Fail over backups of pxc-a/cluster1 to minio-b\"` removed it";
    assert_status(&repo, "taken-out", message, DIAGNOSE);

    repo.git(&["branch", "-q", "-D", PROTECT_BRANCH]);
    let message =
        "it was in main; ID `Revert \"Fail over backups of pxc-a/cluster1 to minio-b\"` removed it";
    assert_status(&repo, "taken-out", message, DIAGNOSE);

    let run = repo.leeward_with_env(
        &["status", "--format", "json"],
        &[("LEEWARD_NOW", "2026-12-23T10:00:00Z")],
    );
    assert_eq!(incidents(&run), Vec::<Value>::new());
}

#[test]
fn a_reverted_squash_is_reported() {
    let repo = repo_with_proposal();
    squash_merge(&repo, PROTECT_BRANCH);
    repo.git(&["revert", "--no-edit", "HEAD"]);
    let message = "leeward/minio-a-1122/protect was merged, but is no longer in main; ID `Revert \"squashed\"` removed it";
    assert_status(&repo, "taken-out", message, DIAGNOSE);
    let findings = status_findings(&repo);
    assert!(
        findings[0]
            .message
            .contains("no backup starts on any storage")
    );
}

#[test]
fn a_revert_is_not_reported_after_a_new_failover() {
    let repo = repo_with_merged_proposal();
    repo.git(&["revert", "--no-edit", "HEAD"]);
    let new_failover = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    repo.leeward(&new_failover).assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122-2/protect"]);
    assert_eq!(status_findings(&repo), []);

    let run = repo.leeward(&["status", "--format", "json"]);
    let ids: Vec<Value> = incidents(&run)
        .iter()
        .map(|incident| incident["incident"].clone())
        .collect();
    assert_eq!(
        ids,
        ["minio-a-1122-2"],
        "the reverted incident is not listed"
    );
}

#[test]
fn disabling_point_in_time_recovery_after_cleanup_is_not_a_revert() {
    let repo = repo_with_merged_proposal();
    for stage in ["resume", "cleanup"] {
        propose_and_squash(&repo, stage);
        repo.git(&[
            "branch",
            "-q",
            "-D",
            &format!("leeward/minio-a-1122/{stage}"),
        ]);
    }

    repo.replace(
        "base/pxc/cluster.yaml",
        "pitr:\n      enabled: true",
        "pitr:\n      enabled: false",
    );
    repo.commit("no binlogs");

    let run = repo.leeward(&["status", "--format", "json"]);
    assert!(revert_findings(&run).is_empty());
    assert!(incidents(&run).is_empty());
}

#[test]
fn reverting_resume_returns_the_incident_to_protect() {
    let repo = repo_with_merged_proposal();
    let resume = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--confirmed-backup",
        "manual-1",
    ];

    repo.leeward(&resume).assert_clean_exit();

    repo.git(&["merge", "-q", "--ff-only", "leeward/minio-a-1122/resume"]);
    assert_eq!(status_findings(&repo), []);
    let consequence = "pxc-a/cluster1 without stage resume of `minio-a-1122`: point-in-time recovery is off, so nothing after \
                the last full backup can be restored";
    assert_eq!(
        preview_and_merge_revert(&repo, "HEAD"),
        [RevertFinding::with_hint(
            consequence,
            "leeward status --incident minio-a-1122 --base main"
        )]
    );
    assert_eq!(
        status_findings(&repo),
        [RevertFinding::without_hint(consequence)]
    );

    let message = "in main since ID; ID `Revert \"Re-enable point-in-time recovery for pxc-a/cluster1\"` took stage resume out";
    assert_status(
        &repo,
        "in-base",
        message,
        "leeward verify --incident minio-a-1122 --test-backup",
    );
}
