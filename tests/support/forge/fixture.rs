//! The forge client and the sample pull request that the forge tests share.

use std::thread;
use std::time::Duration;

use leeward_adapters::forge::{
    Forge, ForgeEnvironment, ForgeKind, Marker, Project, PullRequestSpec, Token,
};
use leeward_core::failure::Failure;
use leeward_core::model::incident::Stage;
use leeward_core::model::name::IncidentId;

use crate::support::forge::fake::endpoints;
use crate::support::http::Server;

pub(crate) const ALL_KINDS: [ForgeKind; 3] =
    [ForgeKind::GitHub, ForgeKind::GitLab, ForgeKind::Gitea];

/// The forge token. It is distinctive so that tests can search for leaks.
pub(crate) const CANARY: &str = "c4nary-t0ken-c4nary";

/// The source branch of the sample pull request.
pub(crate) const BRANCH: &str = "leeward/minio-a-1122/protect";

/// Returns the environment variable from which leeward reads the token for a self-hosted forge.
pub(crate) fn token_variable(kind: ForgeKind) -> &'static str {
    match kind {
        ForgeKind::GitHub => "GH_ENTERPRISE_TOKEN",
        ForgeKind::GitLab => "GITLAB_TOKEN",
        ForgeKind::Gitea => "GITEA_TOKEN",
    }
}

/// Creates the client under test.
pub(crate) fn connect(kind: ForgeKind, server: &Server) -> Forge {
    connect_with_timeout(kind, server.port, Duration::from_secs(5))
}

/// Creates a client for a loopback port. `timeout` applies to each request.
pub(crate) fn connect_with_timeout(kind: ForgeKind, port: u16, timeout: Duration) -> Forge {
    let url = format!(
        "http://u:{CANARY}@127.0.0.1:{port}/{}.git",
        endpoints::project_path(kind)
    );
    let environment = ForgeEnvironment::from_variables(
        ALL_KINDS.map(|kind| (token_variable(kind), CANARY.to_owned())),
    );

    let project = Project::detect(&url, Some(kind), &environment).unwrap();
    let token = Token::choose(&project, &environment).unwrap();
    Forge::connect(project, token, timeout).unwrap()
}

/// Returns the hidden comment by which leeward recognizes the sample pull request.
pub(crate) fn marker() -> Marker {
    Marker::new(&IncidentId::parse("minio-a-1122").unwrap(), Stage::Protect)
}

/// Returns the desired content of the sample pull request.
pub(crate) fn sample_spec() -> PullRequestSpec {
    PullRequestSpec {
        title: "Fail over backups of pxc to minio-b".to_owned(),
        body: "## What happened\n\nminio-a is unreachable.".to_owned(),
        head: BRANCH.to_owned(),
        base: "main".to_owned(),
        labels: vec!["leeward/protect".to_owned()],
        reviewers: Vec::new(),
        is_draft: false,
        moved_branch: true,
    }
}

/// Turns texts into the numbered comments of one preview.
pub(crate) fn preview_parts(texts: &[&str]) -> Vec<String> {
    let total = texts.len();
    (1..)
        .zip(texts)
        .map(|(number, text)| format!("<!-- leeward:preview part={number} of={total} -->\n{text}"))
        .collect()
}

/// Runs each case in its own thread. For tests that mostly wait for the client's retry delays.
pub(crate) fn in_parallel<T: Send>(cases: impl IntoIterator<Item = T>, test: impl Fn(T) + Sync) {
    thread::scope(|scope| {
        for case in cases {
            scope.spawn(|| test(case));
        }
    });
}

/// The parts of an error that the user sees, with the server's address replaced by `HOST:PORT`.
#[derive(Debug)]
pub(crate) struct ErrorText {
    /// The operation that failed.
    pub(crate) context: String,
    /// The cause.
    pub(crate) message: String,
    pub(crate) hint: Option<String>,
}

impl ErrorText {
    /// Panics if the error contains the token.
    pub(crate) fn new(error: &anyhow::Error, port: u16) -> Self {
        let failure = error
            .chain()
            .find_map(|cause| cause.downcast_ref::<Failure>())
            .expect("the cause is a Failure");
        assert!(
            !format!("{error:?} {error:#} {failure:?}").contains(CANARY),
            "{error:?}"
        );

        let mask = |text: &str| text.replace(&format!("127.0.0.1:{port}"), "HOST:PORT");
        Self {
            context: mask(&error.to_string()),
            message: mask(&failure.message),
            hint: failure.hint_text().as_deref().map(mask),
        }
    }
}
