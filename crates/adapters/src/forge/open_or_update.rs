//! Opens or updates the pull request for one stage of an incident.
//!
//! Repeated and concurrent runs end up with a single pull request. One that another user opened is
//! never edited. leeward recognizes its own (`is_ours`) by the author and a hidden [`Marker`] in
//! the description.

use anyhow::Context as _;
use leeward_core::failure::{Failure, refused};
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::error::{ApiError, ApiErrorKind};
use super::find::missing_names;
use super::types::{
    Marker, PullRequest, PullRequestAction, PullRequestOutcome, PullRequestSpec, PullRequestState,
    ReopenPolicy,
};
use super::{Forge, body};

/// A title length that every forge accepts, even with a draft prefix added.
const MAX_TITLE_CHARS: usize = 240;
/// The number of attempts to open a pull request when responses get lost.
const MAX_CREATE_ATTEMPTS: u32 = 3;

impl Forge {
    /// Opens the pull request, or updates the existing one. Failing to add a label or a reviewer is
    /// only a warning.
    pub fn open_or_update(
        &self,
        spec: &PullRequestSpec,
        marker: &Marker,
        policy: ReopenPolicy,
    ) -> anyhow::Result<PullRequestOutcome> {
        let result = self
            .try_open_or_update(spec, marker, policy)
            .map_err(|error| self.to_failure(error));
        result.with_context(|| {
            format!(
                "failed to open or update the pull request of `{}`",
                spec.head
            )
        })
    }

    fn try_open_or_update(
        &self,
        spec: &PullRequestSpec,
        marker: &Marker,
        policy: ReopenPolicy,
    ) -> Result<PullRequestOutcome, ApiError> {
        let spec = &PullRequestSpec {
            title: normalize_title(&spec.title),
            body: self.api().sanitize(&spec.body),
            ..spec.clone()
        };
        self.check_length(&body::new_description(spec, marker), &spec.head)?;

        match self.find_current(&spec.head, &spec.base, marker)? {
            Some(pull) if pull.state.is_open() => {
                check_same_base(&pull, &spec.base)?;
                let pull = self.wait_for_labels(pull, spec, marker)?;
                self.update(pull, spec, marker, PullRequestAction::Nothing)
            }
            // From here on, `pull` is closed or merged.
            Some(pull) if !policy.allows_proposal(&pull.state) => Ok(PullRequestOutcome {
                pull,
                action: PullRequestAction::Nothing,
                warnings: Vec::new(),
            }),
            Some(pull) if pull.state == PullRequestState::Closed && pull.is_ours => {
                self.reopen(pull, spec, marker)
            }
            // The closed or merged pull request is from an earlier run, so there is no concurrent
            // run to wait for.
            Some(_) => self.open(spec, marker),
            None => match self.wait_for_other_run(spec, marker)? {
                Some(pull) => self.update(pull, spec, marker, PullRequestAction::Nothing),
                None => self.open(spec, marker),
            },
        }
    }

    /// Reopens a pull request, or opens a new one if the forge rejects that.
    ///
    /// GitHub cannot reopen a pull request whose branch was recreated, as it is after `withdraw`.
    fn reopen(
        &self,
        pull: PullRequest,
        spec: &PullRequestSpec,
        marker: &Marker,
    ) -> Result<PullRequestOutcome, ApiError> {
        match self.api().reopen(&self.client, pull.number) {
            Ok(()) => self.update(
                PullRequest {
                    state: PullRequestState::Open,
                    ..pull
                },
                spec,
                marker,
                PullRequestAction::Reopened,
            ),
            Err(error) if matches!(error.kind, ApiErrorKind::Rejected | ApiErrorKind::Conflict) => {
                self.open(spec, marker)
            }
            Err(error) => Err(error),
        }
    }

    /// Opens a pull request, or adopts the one that a concurrent run opened first.
    fn open(
        &self,
        spec: &PullRequestSpec,
        marker: &Marker,
    ) -> Result<PullRequestOutcome, ApiError> {
        let title = self.format_title(&spec.title, spec.is_draft);
        let spec_to_send = PullRequestSpec {
            title,
            body: body::new_description(spec, marker),
            ..spec.clone()
        };
        let mut failed_attempts = 0;
        let mut pull = loop {
            let error = match self.api().create(&self.client, &spec_to_send) {
                Ok(pull) => break self.close_if_duplicate(pull, spec, marker)?,
                Err(error) => error,
            };

            // After a conflict or a lost response, check whether a pull request exists now.
            let already_exists = error.kind == ApiErrorKind::Conflict;
            if !already_exists && !error.is_uncertain() {
                return Err(error);
            }

            failed_attempts += 1;
            match self
                .find_current(&spec.head, &spec.base, marker)
                .map(|found| found.filter(|pull| pull.state.is_open()))
            {
                // A concurrent run opened it.
                Ok(Some(pull)) if already_exists => {
                    return self.update(pull, spec, marker, PullRequestAction::Nothing);
                }
                // Only the response was lost.
                Ok(Some(pull)) => break pull,
                // The request had no effect, so a retry cannot create a duplicate.
                Ok(None) if !already_exists && failed_attempts < MAX_CREATE_ATTEMPTS => {}
                _ => return Err(error),
            }
        };

        let warnings = self
            .add_labels(&mut pull, spec)
            .into_iter()
            .chain(self.request_reviewers(&mut pull, spec))
            .collect();
        Ok(PullRequestOutcome {
            pull,
            action: PullRequestAction::Created,
            warnings,
        })
    }

    /// Closes `created` if leeward has an older open pull request for the same branches. Returns
    /// the one that stays.
    fn close_if_duplicate(
        &self,
        created: PullRequest,
        spec: &PullRequestSpec,
        marker: &Marker,
    ) -> Result<PullRequest, ApiError> {
        let pulls = self.list_pulls(&spec.head, &spec.base, marker)?.into_iter();
        let oldest = pulls
            .filter(|pull| pull.is_ours && pull.state.is_open())
            .min_by_key(|pull| pull.number);
        match oldest {
            Some(oldest) if oldest.number < created.number && oldest.base == created.base => {
                self.api().close(&self.client, created.number)?;
                Ok(oldest)
            }
            _ => Ok(PullRequest {
                is_ours: true,
                ..created
            }),
        }
    }

    /// Brings an open pull request up to date. `action` is what this run has done to it so far.
    fn update(
        &self,
        mut pull: PullRequest,
        spec: &PullRequestSpec,
        marker: &Marker,
        action: PullRequestAction,
    ) -> Result<PullRequestOutcome, ApiError> {
        let mut warnings = Vec::new();
        if !pull.is_ours {
            return Ok(PullRequestOutcome {
                pull,
                action,
                warnings,
            });
        }

        let edit = body::plan_edit(&pull.title, &pull.body, spec, marker);
        let mut is_changed = self.write_text(&pull, &edit)?;

        if !missing_names(&spec.labels, &pull.labels).is_empty() {
            match self.add_labels(&mut pull, spec) {
                Some(warning) => warnings.push(warning),
                None => is_changed = true,
            }
        }

        if edit.reviewers_changed {
            warnings.extend(self.request_reviewers(&mut pull, spec));
        }

        pull.title = edit.title.unwrap_or(pull.title);
        pull.body = edit.body.unwrap_or(pull.body);
        let action = if action == PullRequestAction::Nothing && is_changed {
            PullRequestAction::Updated
        } else {
            action
        };

        Ok(PullRequestOutcome {
            pull,
            action,
            warnings,
        })
    }

    /// Updates the title and leeward's part of the description, and returns whether they have changed.
    /// This never opens a pull request, and leaves labels and reviewers alone.
    pub fn refresh_text(
        &self,
        pull: &PullRequest,
        title: &str,
        text: &str,
        marker: &Marker,
    ) -> anyhow::Result<bool> {
        let content = body::Content {
            title: &normalize_title(title),
            text: &self.api().sanitize(text),
            reviewers: None,
        };
        let edit = body::plan_content_edit(&pull.title, &pull.body, &content, marker);
        if edit == body::PullRequestEdit::default() {
            return Ok(false);
        }

        // A person or another run may have edited, merged or closed it since it was read.
        let is_unchanged = |current: PullRequest| {
            current.state == pull.state && current.title == pull.title && current.body == pull.body
        };
        if !self
            .find(&pull.head, &pull.base, marker)?
            .is_some_and(is_unchanged)
        {
            return Ok(false);
        }
        self.write_text(pull, &edit)
            .map_err(|error| self.to_failure(error))
            .with_context(|| format!("failed to edit pull request {}", pull.number))
    }

    /// Writes the title and the description of `edit`. Returns `false` if it has neither.
    fn write_text(
        &self,
        pull: &PullRequest,
        edit: &body::PullRequestEdit,
    ) -> Result<bool, ApiError> {
        if edit.title.is_none() && edit.body.is_none() {
            return Ok(false);
        }
        self.check_length(edit.body.as_deref().unwrap_or_default(), &pull.url)?;
        let title = edit
            .title
            .as_ref()
            .map(|title| self.format_title(title, pull.state == PullRequestState::Draft));
        self.api()
            .edit(&self.client, pull.number, title, edit.body.as_deref())?;
        Ok(true)
    }

    /// Adds the missing labels. Returns a warning if that fails.
    fn add_labels(&self, pull: &mut PullRequest, spec: &PullRequestSpec) -> Option<Failure> {
        let labels = missing_names(&spec.labels, &pull.labels);
        if labels.is_empty() {
            return None;
        }
        if let Err(error) = self.api().add_labels(&self.client, pull.number, &labels) {
            return Some(self.to_failure(error));
        }
        pull.labels.extend(labels);
        None
    }

    /// Adds the draft prefix to the title of a draft, on forges that use one.
    fn format_title(&self, title: &str, is_draft: bool) -> String {
        match self.project.kind.profile().draft_prefixes.first() {
            Some(prefix) if is_draft => format!("{prefix}{title}"),
            _ => title.to_owned(),
        }
    }

    /// Refuses a description that exceeds the forge's limit. `subject` names the pull request in
    /// the error.
    fn check_length(&self, text: &str, subject: &str) -> Result<(), Failure> {
        let profile = self.project.kind.profile();
        if text.len() <= profile.text_limit {
            return Ok(());
        }

        let length = text.len();
        let limit = profile.text_limit;
        let name = profile.name;
        Err(refused(format!(
            "the text of `{subject}` would have {length} bytes, but {name} allows {limit}"
        ))
        .hint("shorten the text that people added to it"))
    }
}

/// Refuses to update leeward's open pull request if it targets another base.
fn check_same_base(pull: &PullRequest, base: &str) -> Result<(), Failure> {
    if !pull.is_ours || pull.base == base {
        return Ok(());
    }
    let message = format!(
        "pull request {} of this branch is open and goes to `{}`, not to `{base}`",
        pull.number, pull.base
    );
    Err(refused(message).hint(Hint::flag(Flag::INCIDENT, placeholder("ID"))))
}

/// Collapses a title into one line, and truncates it if it is too long.
fn normalize_title(title: &str) -> String {
    let line = title
        .split(|c: char| c.is_whitespace() || c.is_control())
        .filter(|word| !word.is_empty());
    let line = line.collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(MAX_TITLE_CHARS) {
        Some((end, _)) => format!("{}…", line[..end].trim_end()),
        None => line,
    }
}
