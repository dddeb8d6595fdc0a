//! Compatibility with files that the first release wrote: a repository with a merged failover, a
//! diagnosis and a verdict.

use super::{V0_1_FIRST, fixture};
use crate::support::repo::TestRepo;

const RESUME_BRANCH: &str = "leeward/minio-a-1122/resume";

/// Restores the repository and puts `diagnosis.json` and `verdict.json` in its parent directory.
fn repo_from_release() -> TestRepo {
    let repo = TestRepo::empty();
    for file in ["diagnosis.json", "verdict.json"] {
        std::fs::copy(fixture(V0_1_FIRST, file), repo.temp_dir().join(file)).unwrap();
    }

    let bundle = fixture(V0_1_FIRST, "repository.bundle");
    repo.git(&["pull", "-q", bundle.to_str().unwrap(), "main"]);

    repo
}

#[test]
fn an_old_incident_resumes_with_an_old_verdict() {
    let repo = repo_from_release();
    let status = repo.leeward(&["status", "--format", "json"]).json();
    let incident = &status["incidents"][0];
    assert_eq!(
        (&incident["incident"], &incident["stage"]),
        (&"minio-a-1122".into(), &"protect".into()),
        "{status}"
    );

    let args = [
        "propose",
        "--incident",
        "minio-a-1122",
        "--stage",
        "resume",
        "--verdict",
        "../verdict.json",
    ];

    let run = repo.leeward(&args);
    run.assert_clean_exit();
    assert!(
        repo.git(&["log", "-1", "--format=%(trailers)", RESUME_BRANCH])
            .contains("Leeward-Incident: minio-a-1122")
    );
}

#[test]
fn repeating_an_old_proposal_changes_nothing() {
    let repo = repo_from_release();
    let args = [
        "propose",
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    let run = repo.leeward(&args);
    run.assert_clean_exit();
    assert!(run.stdout.contains("in the base already: "), "{run:?}");
    assert_eq!(repo.git(&["branch", "--format=%(refname:short)"]), "main");
}

#[test]
fn plan_accepts_an_old_diagnosis() {
    let repo = repo_from_release();
    let args = [
        "plan",
        "--cluster",
        "pxc-b/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    let run = repo.leeward_details(&[&args[..], &["--diagnosis", "../diagnosis.json"]].concat());
    run.assert_clean_exit();
    assert!(run.stdout.contains("EndpointUnreachable"), "{run:?}");
}
