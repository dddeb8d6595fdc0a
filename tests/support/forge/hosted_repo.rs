//! The example GitOps repository, hosted on a fake forge, for tests that run the leeward binary.

use std::process::Command;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_adapters::forge::ForgeKind;

use crate::support::forge::fake::{FakeForge, endpoints};
use crate::support::forge::fixture::{ALL_KINDS, CANARY, token_variable};
use crate::support::git_http;
use crate::support::git_http::{is_push, is_push_handshake};
use crate::support::http::Request;
use crate::support::leaks::assert_no_file_contains;
use crate::support::repo::{Run, TestRepo};

/// The arguments that propose a failover of all clusters and open a pull request.
pub(crate) const PROPOSE_PR: [&str; 8] = [
    "propose",
    "--all",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--no-sign",
    "--pr",
];

/// The input for `preview --live`.
pub(crate) const LIVE_OBJECTS_FILE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/overlays/live/prod-a.yaml");

pub(crate) struct HostedRepo {
    /// The clone that leeward runs in. Its environment has the token, and a credential helper that
    /// passes it to git.
    pub(crate) local: TestRepo,
    /// The bare repository that the forge serves over HTTP. Pushing requires the token.
    pub(crate) origin: TestRepo,
    pub(crate) forge: FakeForge,
    /// The reason with which the server will reject the next push.
    pending_rejection: Arc<Mutex<Option<String>>>,
}

impl HostedRepo {
    pub(crate) fn new(kind: ForgeKind) -> Self {
        Self::with_local(kind, TestRepo::gitops())
    }

    /// Hosts a repository that has no remote yet.
    pub(crate) fn with_local(kind: ForgeKind, mut local: TestRepo) -> Self {
        let project = endpoints::project_path(kind);
        let origin = local.clone_to(&format!("remote/{project}.git"), &["--bare"]);

        let root = local.temp_dir().join("remote");
        let pending_rejection = Arc::new(Mutex::new(None::<String>));
        let rejection = Arc::clone(&pending_rejection);
        let forge = FakeForge::with_git_handler(kind, move |request| {
            if (is_push_handshake(request) || is_push(request)) && !is_authorized(request) {
                return git_http::error(401);
            }
            if is_push(request)
                && let Some(reason) = rejection.lock().unwrap().take()
            {
                return git_http::reject_push(request, &reason);
            }
            git_http::serve(&root, request)
        });

        // The leading `!` makes git run the helper as shell code. It reads the token from the
        // variable.
        let helper = format!(
            "!f() {{ echo username=oauth2; echo \"password=${}\"; }}; f",
            token_variable(kind)
        );
        local.set_env(token_variable(kind), CANARY);
        local.set_env("GIT_CONFIG_COUNT", "1");
        local.set_env("GIT_CONFIG_KEY_0", "credential.helper");
        local.set_env("GIT_CONFIG_VALUE_0", &helper);

        local.git(&[
            "remote",
            "add",
            "origin",
            &format!("{}/{project}.git", forge.server.url()),
        ]);
        local.git(&["update-ref", "refs/remotes/origin/main", "main"]);

        Self {
            local,
            origin,
            forge,
            pending_rejection,
        }
    }

    pub(crate) fn on_each_forge() -> [Self; 3] {
        ALL_KINDS.map(Self::new)
    }

    /// Runs leeward with the matching `--forge`, and asserts that it does not print the token.
    pub(crate) fn leeward(&self, args: &[&str]) -> Run {
        self.leeward_with_env(args, &[])
    }

    /// Like [`Self::leeward`], with additional environment variables.
    pub(crate) fn leeward_with_env(&self, args: &[&str], env: &[(&str, &str)]) -> Run {
        let forge_flag = match self.forge.kind {
            ForgeKind::GitHub => "--forge=github",
            ForgeKind::GitLab => "--forge=gitlab",
            ForgeKind::Gitea => "--forge=gitea",
        };
        run_without_leak(
            self.local
                .leeward_command(args)
                .arg(forge_flag)
                .envs(env.iter().copied()),
        )
    }

    /// Runs [`PROPOSE_PR`] with additional flags.
    pub(crate) fn propose(&self, flags: &[&str]) -> Run {
        self.leeward(&[&PROPOSE_PR, flags].concat())
    }

    pub(crate) fn reject_next_push(&self, reason: &str) {
        *self.pending_rejection.lock().unwrap() = Some(reason.to_owned());
    }

    pub(crate) fn has_pending_rejection(&self) -> bool {
        self.pending_rejection.lock().unwrap().is_some()
    }

    /// Searches the clone, the remote and the home directory, including compressed Git objects.
    #[track_caller]
    pub(crate) fn assert_no_file_contains_token(&self) {
        assert_no_file_contains(self.local.temp_dir(), &[CANARY]);
        assert_no_file_contains(self.local.temp_dir(), &basic_credentials());

        for repo in [&self.local, &self.origin] {
            let objects = repo.git(&["cat-file", "--batch", "--batch-all-objects"]);
            assert!(!contains_token(&objects), "the token is in a Git object");
        }
    }
}

/// Runs a command and asserts that its output does not contain the token.
#[track_caller]
pub(crate) fn run_without_leak(command: &mut Command) -> Run {
    let output = command.output().unwrap_or_else(|error| {
        panic!(
            "this test needs {}: {error}",
            command.get_program().display()
        )
    });
    let run = Run::from_output(output);

    assert!(
        !contains_token(&run.stdout) && !contains_token(&run.stderr),
        "{run:?}"
    );

    run
}

/// Returns whether `text` contains the token, either plain or encoded for HTTP basic
/// authentication.
pub(crate) fn contains_token(text: &str) -> bool {
    text.contains(CANARY)
        || basic_credentials()
            .iter()
            .any(|encoded| text.contains(encoded))
}

/// Returns the last line of stdout that starts with `prefix`, or an empty string.
pub(crate) fn last_line_with_prefix<'a>(run: &'a Run, prefix: &str) -> &'a str {
    run.stdout
        .lines()
        .rfind(|line| line.starts_with(prefix))
        .unwrap_or_default()
}

/// Encodes the token as git sends it, for each user name that the credential helpers use.
fn basic_credentials() -> [String; 2] {
    ["oauth2", "x-access-token"].map(|user| STANDARD.encode(format!("{user}:{CANARY}")))
}

fn is_authorized(request: &Request) -> bool {
    let sent = request.header("authorization").unwrap_or_default();
    basic_credentials()
        .iter()
        .any(|encoded| sent == format!("Basic {encoded}"))
}
