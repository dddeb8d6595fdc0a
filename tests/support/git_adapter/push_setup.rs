//! A remote with two clones, and helpers that publish the sample proposal. To publish means to
//! fetch, commit and push, and to retry if the remote branch has moved in between.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use leeward_adapters::git::{
    Commit, CommitRequest, PUSH_ATTEMPTS, Publication, PushCandidate, PushDestination, PushOutcome,
    Repository, Signing,
};

use crate::support::colleague::commit_and_push;
use crate::support::exit_code::EXTERNAL;
use crate::support::git;
use crate::support::git_adapter::fixture::{
    BRANCH, Changes, INCIDENT, MESSAGE, TestRepoExt as _, changes_with_overlay, now, sample_repo,
};
use crate::support::git_adapter::push_server::GitServer;
use crate::support::repo::TestRepo;
use crate::support::script::write_script;

/// A generous limit for each git command, for tests that are not about timeouts.
pub(crate) const GIT_TIMEOUT: Duration = Duration::from_mins(1);

pub(crate) struct PushSetup {
    /// The bare remote.
    pub(crate) origin: TestRepo,
    /// The clone that leeward works in.
    pub(crate) local: TestRepo,
    /// Another person's clone. It always reaches the remote through the file system.
    pub(crate) colleague: TestRepo,
    server: Option<GitServer>,
}

impl PushSetup {
    pub(crate) fn with_file_remote() -> Self {
        let origin = sample_repo().clone_to("bare.git", &["--bare"]);
        let create_clone = |name: &str| {
            git::run(origin.temp_dir(), &["clone", "-q", "bare.git", name]);
            origin.sibling(name).with_local_settings()
        };
        Self {
            local: create_clone("local"),
            colleague: create_clone("colleague"),
            origin,
            server: None,
        }
    }

    pub(crate) fn with_http_remote() -> Self {
        let mut setup = Self::with_file_remote();
        let server = GitServer::start(setup.origin.temp_dir());
        setup
            .local
            .git(&["remote", "set-url", "origin", &server.url("bare.git")]);
        setup.server = Some(server);
        setup
    }

    pub(crate) fn server(&self) -> &GitServer {
        self.server.as_ref().expect("the remote uses HTTP")
    }

    /// Returns a handle to the colleague's clone that a server rule can own.
    pub(crate) fn colleague_handle(&self) -> TestRepo {
        self.origin.sibling("colleague")
    }

    /// Publishes the sample proposal from the local clone, with the given content in the overlay
    /// file.
    pub(crate) fn publish(&self, overlay_text: &str) -> anyhow::Result<Publication> {
        publish(&self.local, overlay_text)
    }

    /// Returns the commit id of the proposal branch on the remote.
    pub(crate) fn remote_tip(&self) -> String {
        self.origin.rev_parse(BRANCH)
    }

    pub(crate) fn is_published(&self) -> bool {
        self.origin.has_branch(BRANCH)
    }

    pub(crate) fn push_as_colleague(&self, branch: &str, path: &str, text: &str) -> String {
        commit_and_push(&self.colleague, branch, path, text)
    }
}

pub(crate) fn install_hook(repo: &TestRepo, name: &str, shell_code: &str) {
    let folder = PathBuf::from(repo.git(&["rev-parse", "--absolute-git-dir"])).join("hooks");
    std::fs::create_dir_all(&folder).unwrap();
    write_script(&folder.join(name), shell_code);
}

/// Commits `changes` to the local proposal branch, against the default base.
pub(crate) fn commit_at(
    repository: &Repository,
    changes: &Changes,
    time: jiff::Timestamp,
) -> anyhow::Result<Commit> {
    let base = repository.base(None)?.commit;
    let prepared = repository.prepare(&CommitRequest {
        base: &base,
        branch: BRANCH,
        changes,
        incident: INCIDENT,
    })?;
    repository.commit(prepared, MESSAGE, time, Signing::Never)
}

/// Wraps a commit for publishing. It lists no input files, so no change of the base prevents a
/// retry.
pub(crate) fn candidate_without_inputs(commit: Commit) -> PushCandidate {
    PushCandidate {
        commit,
        inputs: BTreeMap::new(),
    }
}

pub(crate) fn proposal_destination() -> PushDestination<'static> {
    PushDestination {
        branch: BRANCH,
        base: None,
        max_attempts: PUSH_ATTEMPTS,
    }
}

pub(crate) fn publish(clone: &TestRepo, overlay_text: &str) -> anyhow::Result<Publication> {
    publish_at(&clone.open(), overlay_text, now(), GIT_TIMEOUT)
}

pub(crate) fn publish_at(
    repository: &Repository,
    overlay_text: &str,
    commit_time: jiff::Timestamp,
    timeout: Duration,
) -> anyhow::Result<Publication> {
    let remote = repository.open_remote(None, timeout)?;
    let publication = remote.publish(&proposal_destination(), |_| {
        let commit = commit_at(repository, &changes_with_overlay(overlay_text), commit_time)?;
        Ok(Some(candidate_without_inputs(commit)))
    })?;
    Ok(publication.unwrap())
}

/// Asserts the outcome of a push that needed no retry.
#[track_caller]
pub(crate) fn assert_push(publication: &Publication, expected: &PushOutcome) {
    assert_push_with_attempts(publication, expected, 1);
}

/// Asserts the outcome of a push and the number of attempts that it took.
#[track_caller]
pub(crate) fn assert_push_with_attempts(
    publication: &Publication,
    expected: &PushOutcome,
    attempts: u32,
) {
    assert_eq!(
        (&publication.push, publication.attempts),
        (expected, attempts),
        "{:?}",
        publication.failure
    );
    assert_eq!(publication.failure.is_none(), expected.is_success());
}

pub(crate) struct PushError {
    pub(crate) message: String,
    pub(crate) hint: String,
}

/// Asserts that a push failed with an external error and a hint, and returns the text for the user.
#[track_caller]
pub(crate) fn push_error(publication: &Publication) -> PushError {
    let failure = publication.failure.clone().unwrap();
    assert_eq!(i32::from(failure.kind.exit_code()), EXTERNAL);
    PushError {
        hint: failure.hint_text().unwrap(),
        message: failure.message,
    }
}
