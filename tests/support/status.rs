//! Repositories with an incident, and helpers that read the output of `leeward status`.

use serde_json::Value;

use crate::support::gitops::FAILOVER;
use crate::support::repo::{Run, TestRepo};

/// The branch that [`FAILOVER`] creates. `protect` is the first stage of an incident.
pub(crate) const PROTECT_BRANCH: &str = "leeward/minio-a-1122/protect";
/// The folder that [`FAILOVER`] adds.
pub(crate) const OVERLAY: &str = "clusters/prod-a/pxc/recovery/minio-a-1122";

/// The main fields that `status` reports for one incident in one cluster.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct StatusRow {
    pub(crate) state: String,
    /// The explanation, with each commit id replaced by `ID`.
    pub(crate) message: String,
    /// The suggested command, or `-` if there is none.
    pub(crate) next: String,
}

impl StatusRow {
    pub(crate) fn new(state: &str, message: &str, next: &str) -> Self {
        Self {
            state: state.to_owned(),
            message: message.to_owned(),
            next: next.to_owned(),
        }
    }

    fn from_json(incident: &Value) -> Self {
        let field = |name: &str| incident[name].as_str().unwrap_or("-");
        Self::new(
            field("standing"),
            &mask_commit_ids(field("fact")),
            field("next"),
        )
    }
}

pub(crate) fn repo_with_proposal() -> TestRepo {
    let repo = TestRepo::gitops();
    repo.leeward(&FAILOVER).assert_clean_exit();
    repo
}

pub(crate) fn repo_with_merged_proposal() -> TestRepo {
    let repo = repo_with_proposal();
    repo.merge(PROTECT_BRANCH);
    repo
}

/// Squashes a branch into the current one and keeps the branch.
pub(crate) fn squash_merge(repo: &TestRepo, branch: &str) {
    repo.git(&["merge", "-q", "--squash", branch]);
    repo.commit("squashed");
}

/// Proposes a later stage of the incident and squashes it into the current branch.
pub(crate) fn propose_and_squash(repo: &TestRepo, stage: &str) {
    let mut args = vec!["propose", "--incident", "minio-a-1122", "--stage", stage];
    if stage != "cleanup" {
        args.extend(["--confirmed-backup", "manual-1"]);
    }
    repo.leeward(&args).assert_clean_exit();

    squash_merge(repo, &format!("leeward/minio-a-1122/{stage}"));
}

/// Returns the incidents in the output of `status --format json`.
#[track_caller]
pub(crate) fn incidents(run: &Run) -> Vec<Value> {
    let report = run.json();
    assert_eq!(report["version"], 1);
    assert_eq!(report["kind"], "Status");
    report["incidents"].as_array().unwrap().clone()
}

/// Runs `status`, asserts its exit code and returns its rows.
#[track_caller]
pub(crate) fn status_rows(repo: &TestRepo, flags: &[&str], exit_code: i32) -> Vec<StatusRow> {
    let run = repo.leeward(&[&["status", "--format", "json"], flags].concat());
    assert_eq!(run.code, exit_code, "{run:?}");
    incidents(&run).iter().map(StatusRow::from_json).collect()
}

#[track_caller]
pub(crate) fn first_row(repo: &TestRepo) -> StatusRow {
    status_rows(repo, &[], 0).remove(0)
}

/// Asserts that `status` succeeds and reports exactly this row.
#[track_caller]
pub(crate) fn assert_status(repo: &TestRepo, state: &str, message: &str, next: &str) {
    assert_eq!(
        status_rows(repo, &[], 0),
        [StatusRow::new(state, message, next)]
    );
}

/// Replaces each abbreviated commit id with `ID`.
pub(crate) fn mask_commit_ids(text: &str) -> String {
    regex::Regex::new(r"\b[0-9a-f]{7}\b")
        .unwrap()
        .replace_all(text, "ID")
        .into_owned()
}
