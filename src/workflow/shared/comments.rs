//! Posts a report as comments on a pull request, or updates those of an earlier run. Other comments
//! are not touched.

use std::time::Duration;

use leeward_adapters::forge::{
    CommentCounts, Forge, ForgeEnvironment, ForgeKind, Marker, comment_name,
};
use leeward_adapters::git::{Remote, Repository};
use leeward_core::failure::external;
use leeward_core::report::Report;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::forges::{connect, detect_project};

pub(crate) struct CommentRequest<'a> {
    /// `None` selects the default remote.
    pub(crate) remote: Option<&'a str>,
    /// Overrides the detected type of forge.
    pub(crate) forge: Option<ForgeKind>,
    /// The time limit for each request.
    pub(crate) timeout: Duration,
    /// The kind of report, such as `preview`.
    pub(crate) kind: &'static str,
    /// The default is the pull request that the CI job runs for, or else that of `branch`.
    pub(crate) pull_request: Option<u64>,
    pub(crate) branch: &'a str,
    pub(crate) search: PullSearch<'a>,
    /// Whether to leave out a report that has no comment yet.
    pub(crate) only_updates: bool,
}

/// A report that gets its own comment.
pub(crate) struct ScopedReport<'a, R> {
    /// What the report is about, such as the id of a cluster. The report replaces only an earlier one
    /// of the same kind and scope.
    pub(crate) scope: String,
    pub(crate) report: &'a R,
}

/// Which pull requests of the branch may get the comments.
#[derive(Clone, Copy)]
pub(crate) enum PullSearch<'a> {
    OpenOnly,
    /// Also a merged or closed one, found by its base branch and the marker in its description.
    IncludeClosed {
        base: &'a str,
        marker: &'a Marker,
    },
}

pub(crate) struct PostedComments {
    pub(crate) pull_request: u64,
    pub(crate) counts: CommentCounts,
}

/// Posts or updates the comments.
pub(crate) fn post_comments(
    repository: &Repository,
    request: &CommentRequest<'_>,
    reports: &[ScopedReport<'_, impl Report>],
) -> anyhow::Result<PostedComments> {
    let remote = repository.open_remote(request.remote, request.timeout)?;
    let forge = connect(detect_project(&remote, request.forge)?, request.timeout)?;
    let pull_request = match request
        .pull_request
        .or_else(|| ForgeEnvironment::read().pull_request(&forge.project))
    {
        Some(number) => number,
        None => find_pull_request(&forge, &remote, request)?,
    };

    let max_bytes = forge.project.kind.max_text_bytes();
    let mut comments = Vec::new();
    for ScopedReport { scope, report } in reports {
        let name = comment_name(request.kind, scope);
        if !request.only_updates || forge.has_comment(pull_request, &name)? {
            comments.extend(report.comments(&name, max_bytes));
        }
    }

    let counts = if comments.is_empty() {
        CommentCounts::default()
    } else {
        forge.sync_comments(pull_request, request.kind, &comments)?
    };
    Ok(PostedComments {
        pull_request,
        counts,
    })
}

fn find_pull_request(
    forge: &Forge,
    remote: &Remote<'_>,
    request: &CommentRequest<'_>,
) -> anyhow::Result<u64> {
    let branch = remote.short_branch_name(request.branch);
    if let Some(pull) = forge.find_open_pull(branch)? {
        return Ok(pull.number);
    }
    if let PullSearch::IncludeClosed { base, marker } = request.search
        && let Some(pull) = forge.find(branch, remote.short_branch_name(base), marker)?
    {
        return Ok(pull.number);
    }

    let state = match request.search {
        PullSearch::OpenOnly => "open",
        PullSearch::IncludeClosed { .. } => "known",
    };
    let message = format!("there is no {state} pull request of `{branch}`");
    Err(external(message)
        .hint(Hint::flag(Flag::PULL_REQUEST, placeholder("NUMBER")))
        .into())
}
