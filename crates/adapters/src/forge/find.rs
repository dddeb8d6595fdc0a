//! Finds the pull request of a proposal branch, and waits for a concurrent run that is about to
//! open it.
//!
//! A pull request belongs to leeward if it has the hidden marker and its author is the user of the
//! token. When several runs propose the same change, the one whose push moved the branch opens and
//! labels the pull request.

use std::time::Duration;

use anyhow::Context as _;
use backon::{BackoffBuilder as _, ExponentialBuilder};

use super::Forge;
use super::api::{ClosedSearch, parse_author};
use super::body::{has_marker, has_other_plan};
use super::error::{ApiError, ApiErrorKind};
use super::kind::ForgeKind;
use super::types::{Author, Marker, PullRequest, PullRequestSpec, PullRequestState};

/// The polls for another run to open the pull request, for at least six seconds. Jitter keeps
/// concurrent runs from giving up at the same moment.
const OPEN_POLLS: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(400))
    .with_max_times(4)
    .with_jitter();
/// The polls for another run to add the labels, for at least one second.
const LABEL_POLLS: ExponentialBuilder = OPEN_POLLS.with_max_times(2);

/// The user that the token belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TokenUser {
    Named(String),
    /// A bot that is not allowed to look up its own name, such as the token of GitHub Actions.
    Bot,
    Unknown,
}

impl TokenUser {
    /// Returns whether `author` could be this user.
    pub(super) fn is_author(&self, author: &Author) -> bool {
        match self {
            Self::Named(name) => author.name.eq_ignore_ascii_case(name),
            Self::Bot => author.is_bot,
            Self::Unknown => true,
        }
    }
}

impl Forge {
    /// Returns the open pull request from `head`, or else the newest closed or merged one with
    /// `marker`. `base` only narrows the search for the latter.
    pub fn find(
        &self,
        head: &str,
        base: &str,
        marker: &Marker,
    ) -> anyhow::Result<Option<PullRequest>> {
        let found = self
            .find_current(head, base, marker)
            .map_err(|error| self.to_failure(error));
        found.with_context(|| format!("failed to look for the pull request of `{head}`"))
    }

    /// Returns the open pull request of a branch, whoever opened it.
    pub fn find_open_pull(&self, head: &str) -> anyhow::Result<Option<PullRequest>> {
        let pulls = self
            .api()
            .list_pulls(&self.client, head, None)
            .map_err(|error| self.to_failure(error));
        let pulls =
            pulls.with_context(|| format!("failed to look for the pull request of `{head}`"))?;
        Ok(pulls.into_iter().find(|pull| pull.state.is_open()))
    }

    /// Looks up the user of the token, and caches the result.
    pub(super) fn token_user(&self) -> Result<&TokenUser, ApiError> {
        if let Some(token_user) = self.token_user.get() {
            return Ok(token_user);
        }

        let token_user = match self.client.get("/user") {
            Ok(user) => TokenUser::Named(parse_author(&user).name),
            // CI tokens and narrowly scoped ones may not look up their own user.
            Err(error)
                if matches!(error.kind, ApiErrorKind::Forbidden | ApiErrorKind::NotFound) =>
            {
                if self.project.kind == ForgeKind::GitHub {
                    TokenUser::Bot
                } else {
                    TokenUser::Unknown
                }
            }
            Err(error) => return Err(error),
        };

        Ok(self.token_user.get_or_init(|| token_user))
    }

    /// Lists the pull requests from `head`, and sets `is_ours` on each.
    pub(super) fn list_pulls(
        &self,
        head: &str,
        base: &str,
        marker: &Marker,
    ) -> Result<Vec<PullRequest>, ApiError> {
        let token_user = self.token_user()?;
        let closed = ClosedSearch {
            base,
            is_match: &|pull| is_for_proposal(pull, marker),
        };
        let mut pulls = self.api().list_pulls(&self.client, head, Some(closed))?;
        for pull in &mut pulls {
            pull.is_ours = has_marker(&pull.body, marker) && token_user.is_author(&pull.author);
        }
        Ok(pulls)
    }

    /// Prefers leeward's oldest open pull request, then the oldest other open one, then the newest
    /// with `marker`.
    pub(super) fn find_current(
        &self,
        head: &str,
        base: &str,
        marker: &Marker,
    ) -> Result<Option<PullRequest>, ApiError> {
        let (open, closed_or_merged): (Vec<_>, Vec<_>) = self
            .list_pulls(head, base, marker)?
            .into_iter()
            .partition(|pull| pull.state.is_open());
        if !open.is_empty() {
            return Ok(open
                .into_iter()
                .min_by_key(|pull| (!pull.is_ours, pull.number)));
        }

        Ok(closed_or_merged
            .into_iter()
            .filter(|pull| is_for_proposal(pull, marker))
            .max_by_key(|pull| pull.number))
    }

    /// If this run did not move the branch, waits for the run that did to open the pull request.
    pub(super) fn wait_for_other_run(
        &self,
        spec: &PullRequestSpec,
        marker: &Marker,
    ) -> Result<Option<PullRequest>, ApiError> {
        if spec.moved_branch {
            return Ok(None);
        }

        for delay in OPEN_POLLS.build() {
            pause_for_other_run(delay);
            let found = self.find_current(&spec.head, &spec.base, marker)?;
            if let Some(pull) = found.filter(|pull| pull.state.is_open()) {
                return self.wait_for_labels(pull, spec, marker).map(Some);
            }
        }

        Ok(None)
    }

    /// Waits for the run that opened a pull request to label it, and returns its latest state.
    pub(super) fn wait_for_labels(
        &self,
        mut pull: PullRequest,
        spec: &PullRequestSpec,
        marker: &Marker,
    ) -> Result<PullRequest, ApiError> {
        for delay in LABEL_POLLS.build() {
            let is_from_other_run = pull.is_ours && !spec.moved_branch;
            let has_all_labels = missing_names(&spec.labels, &pull.labels).is_empty();
            if has_all_labels || !is_from_other_run {
                break;
            }

            pause_for_other_run(delay);
            let found = self.find_current(&spec.head, &spec.base, marker)?;
            pull = found
                .filter(|found| found.number == pull.number && found.state.is_open())
                .unwrap_or(pull);
        }

        Ok(pull)
    }
}

/// Returns whether a pull request has `marker`, and was not closed for another plan.
fn is_for_proposal(pull: &PullRequest, marker: &Marker) -> bool {
    has_marker(&pull.body, marker)
        && (pull.state != PullRequestState::Closed || !has_other_plan(&pull.body, marker))
}

/// Returns the names in `wanted` that are not in `existing`, ignoring case.
pub(super) fn missing_names(wanted: &[String], existing: &[String]) -> Vec<String> {
    wanted
        .iter()
        .filter(|name| {
            !existing
                .iter()
                .any(|known| known.eq_ignore_ascii_case(name))
        })
        .cloned()
        .collect()
}

fn pause_for_other_run(delay: Duration) {
    let _timer = tracing::info_span!("wait for the pull request of another run");
    std::thread::sleep(delay);
}

#[cfg(test)]
mod tests {
    use leeward_core::model::incident::Stage;
    use leeward_core::model::name::IncidentId;

    use super::*;
    use crate::forge::body::new_description;

    fn marker(plan: &str) -> Marker {
        Marker::new(&IncidentId::parse("minio-a-1122").unwrap(), Stage::Protect).with_plan(plan)
    }

    fn pull_request(plan: &str, state: PullRequestState) -> PullRequest {
        let spec = PullRequestSpec {
            title: "Fail over".to_owned(),
            body: "The storage is down.".to_owned(),
            head: "leeward/minio-a-1122/protect".to_owned(),
            base: "main".to_owned(),
            labels: Vec::new(),
            reviewers: Vec::new(),
            is_draft: false,
            moved_branch: false,
        };
        PullRequest {
            number: 1,
            url: String::new(),
            body: new_description(&spec, &marker(plan)),
            title: spec.title,
            state,
            head: spec.head,
            base: spec.base,
            labels: Vec::new(),
            reviewers: Vec::new(),
            author: Author {
                name: "bot".to_owned(),
                is_bot: true,
            },
            created_at: None,
            is_ours: true,
        }
    }

    #[test]
    fn a_closed_pull_request_counts_only_for_its_own_plan() {
        let closed = pull_request("to minio-b", PullRequestState::Closed);

        assert!(is_for_proposal(&closed, &marker("to minio-b")));
        assert!(!is_for_proposal(&closed, &marker("to minio-c")));
    }

    #[test]
    fn an_open_pull_request_counts_for_any_plan() {
        let open = pull_request("to minio-b", PullRequestState::Open);

        assert!(is_for_proposal(&open, &marker("to minio-c")));
    }
}
