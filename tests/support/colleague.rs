//! Simulates another person who pushes to the same remote as leeward.

use crate::support::repo::TestRepo;

/// Commits one file on top of a branch of `origin` and pushes it, as another person would. Moves no
/// local branch, switches back to `main` and returns the commit id.
pub(crate) fn commit_and_push(repo: &TestRepo, branch: &str, path: &str, text: &str) -> String {
    repo.git(&["fetch", "-q", "origin"]);
    repo.git(&["switch", "-q", "--detach", &format!("origin/{branch}")]);

    repo.write(path, text);
    let id = repo.commit(&format!("edit {path}"));

    repo.git(&["push", "-q", "origin", &format!("HEAD:refs/heads/{branch}")]);
    repo.git(&["switch", "-q", "main"]);
    id
}
