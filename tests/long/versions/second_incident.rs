//! Tests a second incident that starts while the first one still has binlog collection paused.
//!
//! If the binlog storage is affected, the second incident must take over resuming it. Otherwise
//! collection would stay off forever, or resume on a failed storage, which stops every backup
//! (docs/internals/operator.md 9).
//!
//! At first, the schedules `daily` and `weekly` and the binlogs use the endpoint of `minio-a`, and
//! `monthly` uses `archive`. The target `nas` is a buffer: volumes, which cannot store binlogs.
//! `stage_number` in a report is `[this stage, all stages]`. A second stage resumes the binlogs.

use serde_json::Value;

use crate::support::exit_code::REFUSED;
use crate::support::repo::TestRepo;
use crate::versions::built_root::BuiltRoot;
use crate::versions::repository::{PitrState, RepoSpec};

/// Returns the JSON report of `propose`, and the build after the merge.
fn propose_and_merge(repo: &TestRepo, args: &[&str]) -> (Value, BuiltRoot) {
    let run = repo.leeward(&[&["propose", "--format", "json"], args].concat());
    assert_eq!(
        (run.code, run.stderr.as_str()),
        (0, ""),
        "{args:?}: {}",
        run.stdout
    );

    let report: Value = serde_json::from_str(&run.stdout).unwrap();
    let branch = report["proposal"]["branch"].as_str().unwrap().to_owned();
    repo.git(&["merge", "-q", "--no-ff", "-m", &branch, &branch]);
    (report, BuiltRoot::from_main(repo))
}

/// Returns the flags that open `incident`, and move the backups from `storage` to `target`.
fn move_args<'a>(incident: &'a str, storage: &'a str, target: &'a str) -> [&'a str; 6] {
    ["--storage", storage, "--to", target, "--incident", incident]
}

fn resume_args(incident: &str) -> [&str; 6] {
    [
        "--stage",
        "resume",
        "--confirmed-backup",
        "backup-1",
        "--incident",
        incident,
    ]
}

/// The state of binlog collection, with the name of its storage.
#[derive(Debug, PartialEq)]
enum Pitr<'a> {
    On(&'a str),
    Off(&'a str),
}

fn pitr_settings(built: &BuiltRoot) -> Pitr<'_> {
    let pitr = &built.backup()["pitr"];
    let storage = pitr["storageName"].as_str().unwrap();
    if pitr["enabled"].as_bool().unwrap() {
        Pitr::On(storage)
    } else {
        Pitr::Off(storage)
    }
}

fn schedule_names(built: &BuiltRoot) -> Vec<&str> {
    built
        .schedules()
        .iter()
        .map(|schedule| schedule["name"].as_str().unwrap())
        .collect()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn takes_over_paused_binlogs_whose_new_storage_fails_too() {
    let repo = RepoSpec::new("1.20.0").create();
    let first = move_args("one", "minio-a", "minio-b");

    let (_, built) = propose_and_merge(&repo, &first);
    assert_eq!(pitr_settings(&built), Pitr::Off("minio-b-binlogs"));

    let second = move_args("two", "minio-b-daily", "archive");

    let (report, built) = propose_and_merge(&repo, &second);
    assert_eq!(
        report["clusters"][0]["stage_number"],
        serde_json::json!([1, 2])
    );
    assert_eq!(pitr_settings(&built), Pitr::Off("archive-binlogs"));
    assert_eq!(
        schedule_names(&built),
        ["daily-two", "weekly-two", "monthly"]
    );

    let resume_first =
        repo.leeward(&[&["propose", "--format", "json"][..], &resume_args("one")].concat());

    let message = "incident `two` builds on incident `one`, which therefore cannot change";
    assert_eq!(
        (resume_first.code, resume_first.error_text().to_owned()),
        (REFUSED, format!("error: {message}\nhint: --incident two\n"))
    );
    let (_, built) = propose_and_merge(&repo, &resume_args("two"));
    assert_eq!(pitr_settings(&built), Pitr::On("archive-binlogs"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn takes_binlogs_along_from_a_buffer_to_s3() {
    let repo = RepoSpec::new("1.19.0").create();
    let first = move_args("one", "minio-a", "nas");
    let (_, built) = propose_and_merge(&repo, &first);
    assert_eq!(pitr_settings(&built), Pitr::Off("minio-a-binlogs"));

    let second = move_args("two", "nas", "minio-b");
    let (_, built) = propose_and_merge(&repo, &second);
    assert_eq!(pitr_settings(&built), Pitr::Off("minio-b-binlogs"));
    assert_eq!(
        schedule_names(&built),
        ["daily-two", "weekly-two", "monthly"]
    );

    let (_, built) = propose_and_merge(&repo, &resume_args("two"));
    assert_eq!(pitr_settings(&built), Pitr::On("minio-b-binlogs"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn leaves_paused_binlogs_on_a_healthy_storage_to_the_first_incident() {
    let repo = RepoSpec::new("1.18.0").create();
    propose_and_merge(&repo, &move_args("one", "minio-a", "minio-b"));

    let (report, built) = propose_and_merge(&repo, &move_args("two", "archive", "minio-b"));

    assert_eq!(
        report["clusters"][0]["stage_number"],
        serde_json::json!([1, 1])
    );
    assert_eq!(pitr_settings(&built), Pitr::Off("minio-b-binlogs"));

    let (_, built) = propose_and_merge(&repo, &resume_args("one"));
    assert_eq!(pitr_settings(&built), Pitr::On("minio-b-binlogs"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn leaves_binlogs_off_that_were_off_before() {
    let repo = RepoSpec {
        pitr: PitrState::Off,
        ..RepoSpec::new("1.20.0")
    }
    .create();
    propose_and_merge(&repo, &move_args("one", "minio-a", "minio-b"));

    let (report, built) = propose_and_merge(&repo, &move_args("two", "minio-b-daily", "archive"));

    assert_eq!(
        report["clusters"][0]["stage_number"],
        serde_json::json!([1, 1])
    );
    assert_eq!(pitr_settings(&built), Pitr::Off("minio-a-binlogs"));
}
