//! A small repository and a sample proposal for the tests of the Git adapter.
//!
//! A proposal is a commit on a `leeward/...` branch. It adds overlay files and edits the user's
//! kustomization to include them. The adapter does not parse these files, so their content here is
//! only a placeholder.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use leeward_adapters::git::{BranchUpdate, Commit, CommitRequest, Repository, Signing};
use leeward_core::failure::{FailureKind, hint_of, kind_of};
use leeward_core::model::path::RepoPath;

use crate::support::repo::{NOW, TestRepo, files_below};

pub(crate) const INCIDENT: &str = "minio-a";
pub(crate) const BRANCH: &str = "leeward/minio-a/protect";
pub(crate) const MESSAGE: &str =
    "recovery: move the backups\n\nThe storage is gone.\n\nLeeward-Incident: minio-a\n";
/// The user's file that the proposal edits.
pub(crate) const KUSTOMIZATION: &str = "clusters/prod/kustomization.yaml";
/// The file that the proposal adds.
pub(crate) const OVERLAY: &str = "clusters/prod/recovery/minio-a/incident.yaml";

const ORIGINAL_KUSTOMIZATION: &str = "resources:\n  - cr.yaml\n";

/// New file contents by path. `None` deletes the file.
pub(crate) type Changes = BTreeMap<RepoPath, Option<Vec<u8>>>;

/// Methods of [`TestRepo`] that only the adapter's tests need.
pub(crate) trait TestRepoExt {
    /// Sets an identity and turns off signing and credential helpers in the repository's
    /// configuration. The adapter runs inside the test process, so it would otherwise use the
    /// machine's settings.
    fn with_local_settings(self) -> Self;

    /// Opens the repository with the adapter under test.
    fn open(&self) -> Repository;

    fn has_branch(&self, branch: &str) -> bool;

    fn is_ancestor(&self, ancestor: &str, descendant: &str) -> bool;

    fn parents(&self, revision: &str) -> Vec<String>;

    /// Reads the work tree, the index and `HEAD`, which a proposal must not change.
    fn work_tree_snapshot(&self) -> BTreeMap<PathBuf, Vec<u8>>;

    fn assert_fsck_passes(&self);
}

impl TestRepoExt for TestRepo {
    fn with_local_settings(self) -> Self {
        self.git(&["config", "user.name", "Jane Doe"]);
        self.git(&["config", "user.email", "jane@example.org"]);
        self.git(&["config", "commit.gpgsign", "false"]);
        self.git(&["config", "credential.helper", ""]);
        self
    }

    fn open(&self) -> Repository {
        Repository::open(&self.path()).unwrap()
    }

    fn has_branch(&self, branch: &str) -> bool {
        self.try_git(&["rev-parse", "--verify", "-q", branch])
            .status
            .success()
    }

    fn is_ancestor(&self, ancestor: &str, descendant: &str) -> bool {
        self.try_git(&["merge-base", "--is-ancestor", ancestor, descendant])
            .status
            .success()
    }

    fn parents(&self, revision: &str) -> Vec<String> {
        self.git(&["rev-parse", &format!("{revision}^@")])
            .lines()
            .map(str::to_owned)
            .collect()
    }

    fn work_tree_snapshot(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut files = files_below(&self.path());
        files.retain(|path, _| {
            !path.starts_with(".git")
                || path == Path::new(".git/index")
                || path == Path::new(".git/HEAD")
        });
        files
    }

    #[track_caller]
    fn assert_fsck_passes(&self) {
        let output = self.try_git(&["fsck", "--strict", "--no-dangling"]);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.success() && stderr.trim().is_empty(),
            "{stderr}"
        );
    }
}

/// Creates a repository with one commit on `main`.
pub(crate) fn sample_repo() -> TestRepo {
    let files = [
        (KUSTOMIZATION, ORIGINAL_KUSTOMIZATION),
        ("clusters/prod/cr.yaml", "kind: PerconaXtraDBCluster\n"),
        (
            "docs/README.md",
            "one\ntwo\nthree\nfour\nfive\nsix\nseven\n",
        ),
    ];
    TestRepo::with_files(files).with_local_settings()
}

/// Returns the sample proposal for an unchanged [`sample_repo`].
pub(crate) fn sample_changes() -> Changes {
    changes_for_kustomization(ORIGINAL_KUSTOMIZATION)
}

/// Returns the sample proposal for a base whose kustomization has the given content.
pub(crate) fn changes_for_kustomization(kustomization: &str) -> Changes {
    let edited = format!("{kustomization}components: [recovery/minio-a]\n");
    file_changes(&[
        (KUSTOMIZATION, Some(&edited)),
        (OVERLAY, Some("kind: Incident\n")),
    ])
}

/// Returns the sample proposal with the given content in the overlay file.
pub(crate) fn changes_with_overlay(text: &str) -> Changes {
    let mut changes = sample_changes();
    changes.extend(file_changes(&[(OVERLAY, Some(text))]));
    changes
}

pub(crate) fn file_changes(files: &[(&str, Option<&str>)]) -> Changes {
    files
        .iter()
        .map(|(path, text)| (RepoPath::parse(path).unwrap(), text.map(Vec::from)))
        .collect()
}

/// Returns the fixed commit time of proposals.
pub(crate) fn now() -> jiff::Timestamp {
    NOW.parse().unwrap()
}

/// Commits `changes` to [`BRANCH`] as a proposal against the revision `base`.
pub(crate) fn propose(
    repository: &Repository,
    base: &str,
    changes: &Changes,
) -> anyhow::Result<(BranchUpdate, Commit)> {
    let base = repository.base(Some(base))?.commit;
    let prepared = repository.prepare(&CommitRequest {
        base: &base,
        branch: BRANCH,
        changes,
        incident: INCIDENT,
    })?;
    let outcome = prepared.outcome().clone();
    let commit = repository.commit(prepared, MESSAGE, now(), Signing::AsConfigured)?;
    Ok((outcome, commit))
}

/// Asserts that `result` is an error with this kind and hint, and that its message contains all
/// `fragments`.
#[track_caller]
pub(crate) fn assert_fails<T>(
    result: anyhow::Result<T>,
    kind: FailureKind,
    hint: Option<&str>,
    fragments: &[&str],
) {
    let Err(error) = result else {
        panic!("expected an error")
    };
    let message = format!("{error:#}");

    assert_eq!(kind_of(&error), kind, "{message}");
    assert_eq!(
        hint_of(&error).map(ToString::to_string).as_deref(),
        hint,
        "{message}"
    );

    for fragment in fragments {
        assert!(
            message.contains(fragment),
            "`{fragment}` is not in: {message}"
        );
    }
}
