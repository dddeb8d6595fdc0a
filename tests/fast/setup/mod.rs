//! Tests of `leeward init` and `leeward rbac`. `advance::pipelines` runs the generated pipelines.

mod drill;
mod init;
mod rbac;
mod schedule;

use crate::support::repo::TestRepo;
use crate::support::two_sites::files;

/// Returns the repository of two sites, without `leeward.yaml`.
fn unconfigured_repo() -> TestRepo {
    let mut files = files("");
    files.remove("leeward.yaml");
    TestRepo::with_files(files)
}

fn add_origin(repo: &TestRepo, url: &str) {
    repo.git(&["remote", "add", "origin", url]);
    repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);
}
