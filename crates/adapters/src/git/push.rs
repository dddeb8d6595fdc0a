//! Makes one attempt to update or delete a remote branch.
//!
//! `--force-with-lease` makes the push a compare-and-swap. It would also allow rewriting history,
//! so this module checks for a fast-forward itself. A push succeeds only if the remote confirms it
//! or is seen to have the commit.

use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use git2::Oid;
use leeward_core::failure::{Failure, external};
use leeward_core::suggestion::SuggestedCommand;

use super::commit_info::Commit;
use super::porcelain::{RefStatus, parse_ref_status};
use super::rejection::{PushRejection, is_race};
use super::remote::{Remote, RemoteError, RemoteErrorKind};

/// The time that a server gets to finish a push for which it has reported no status.
const UNCONFIRMED_PUSH_DELAY: Duration = Duration::from_millis(250);

/// The result of a push. `messages` holds the redacted output of Git and the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PushOutcome {
    Pushed,
    /// The remote branch was already in the requested state.
    AlreadyThere,
    /// Another push moved the branch first. Nothing was overwritten.
    Moved {
        /// The last known tip, or `None` if the branch was deleted or could not be read.
        to: Option<String>,
    },
    /// The remote rejected the push.
    Refused {
        reason: PushRejection,
        messages: Vec<String>,
    },
    /// The remote did not respond and does not have the commit.
    Unreachable {
        messages: Vec<String>,
    },
    /// The remote did not accept the credentials.
    AuthFailed {
        messages: Vec<String>,
    },
    /// The connection ended after the commit was sent, and the remote could not be read again.
    Unconfirmed {
        messages: Vec<String>,
    },
}

/// Whether the caller will try again after a lost race.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    WillRetry,
    /// An apparent race is reported as a rejection if the branch has not actually moved.
    Last,
}

impl Remote<'_> {
    /// Fast-forwards a remote branch from `expected` to `commit`. If `commit` is `None`, deletes
    /// the branch.
    pub(super) fn push(
        &self,
        commit: Option<Oid>,
        branch: &str,
        expected: Option<Oid>,
        attempt_kind: Attempt,
    ) -> anyhow::Result<PushOutcome> {
        if expected == commit {
            return Ok(PushOutcome::AlreadyThere);
        }

        if let (Some(commit), Some(expected)) = (commit, expected) {
            anyhow::ensure!(
                self.repository.history_contains(commit, expected)?,
                "internal error: the push would write over `{expected}`"
            );
        }

        let name = format!("refs/heads/{branch}");
        // An empty id means "must not exist" in the lease, and "delete" in the refspec.
        let id_or_empty = |id: Option<Oid>| id.map_or_default(|id| id.to_string());
        let lease = format!("--force-with-lease={name}:{}", id_or_empty(expected));
        let refspec = format!("{}:{name}", id_or_empty(commit));
        let result = self.program.run_remote(&[
            "push",
            "--porcelain",
            "--no-verify",
            &lease,
            "--",
            &self.push_remote_name,
            &refspec,
        ])?;

        Ok(match parse_ref_status(&result.stdout, &name) {
            RefStatus::Updated => PushOutcome::Pushed,
            RefStatus::UpToDate => PushOutcome::AlreadyThere,
            RefStatus::Rejected(reason) => {
                let mut messages = self.redacted_lines(&server_lines(&result.stderr));
                messages.extend(self.redacted_lines(&reason));

                // A permanent error, such as a stale lock file, can read like a race. So the last
                // attempt counts as a race only if the branch is not seen at `expected` any more.
                let lost_race = is_race(&reason, &messages)
                    && match attempt_kind {
                        Attempt::WillRetry => true,
                        Attempt::Last => RemoteError::catch(self.tip(branch))? != Ok(expected),
                    };
                if lost_race {
                    return Ok(PushOutcome::Moved { to: None });
                }

                PushOutcome::Refused {
                    reason: PushRejection::from_messages(&reason, &messages),
                    messages,
                }
            }
            RefStatus::Unknown => {
                self.check_unconfirmed_push(commit, branch, expected, self.classify_error(&result))?
            }
        })
    }

    /// Determines the result of a push that reported no status, by reading the remote branch.
    fn check_unconfirmed_push(
        &self,
        commit: Option<Oid>,
        branch: &str,
        expected: Option<Oid>,
        error: RemoteError,
    ) -> anyhow::Result<PushOutcome> {
        // These errors occur before anything is sent.
        if matches!(
            error.kind,
            RemoteErrorKind::Denied | RemoteErrorKind::Missing | RemoteErrorKind::Unreachable
        ) {
            return Ok(PushOutcome::from_error(error));
        }

        sleep(UNCONFIRMED_PUSH_DELAY);
        Ok(match RemoteError::catch(self.tip(branch))? {
            Ok(tip) if tip == commit => PushOutcome::Pushed,
            Ok(tip) if tip == expected => PushOutcome::from_error(error),
            Ok(_) => PushOutcome::Moved { to: None },
            Err(read_error) => PushOutcome::Unconfirmed {
                messages: [error.messages, read_error.messages].concat(),
            },
        })
    }
}

impl PushOutcome {
    /// Returns the result for a remote that failed before it received the commit.
    pub(super) fn from_error(error: RemoteError) -> Self {
        match error.kind {
            RemoteErrorKind::Denied => Self::AuthFailed {
                messages: error.messages,
            },
            _ => Self::Unreachable {
                messages: error.messages,
            },
        }
    }

    /// Returns whether the remote has the commit.
    pub fn is_success(&self) -> bool {
        matches!(self, Self::Pushed | Self::AlreadyThere)
    }
}

impl Remote<'_> {
    /// Returns the error to report for a push, or `None` if it succeeded.
    pub(super) fn push_failure(
        &self,
        push: &PushOutcome,
        branch: &str,
        commit: &Commit,
    ) -> Option<Failure> {
        let remote = &self.name;

        // Collecting the components removes the trailing slash.
        let folder: PathBuf = self.repository.folder().components().collect();
        let git = |subcommand| {
            SuggestedCommand::git(subcommand)
                .in_repository(&folder, None)
                .operand(remote)
        };
        let manual_push = git("push").operand(format!("{}:refs/heads/{branch}", commit.id));

        Some(match push {
            PushOutcome::Pushed | PushOutcome::AlreadyThere => return None,
            PushOutcome::Moved { to } => {
                let now = to
                    .as_ref()
                    .map_or_default(|to| format!(" (now at `{to:.7}`)"));
                let message = format!(
                    "gave up: `{branch}` on `{remote}` kept changing{now}; nothing was overwritten"
                );
                external(message).hint("run the command again")
            }
            PushOutcome::Refused { reason, messages } => {
                let message = format!(
                    "`{remote}` rejected branch `{branch}`: {}",
                    join_messages(messages)
                );
                external(message).hint(reason.hint(branch).unwrap_or_else(|| manual_push.into()))
            }
            PushOutcome::Unreachable { messages } => external(format!(
                "cannot reach `{remote}`, so the commit is only in this repository: {}",
                join_messages(messages)
            ))
            .hint(manual_push),
            PushOutcome::AuthFailed { messages } => external(format!(
                "authentication to `{remote}` failed: {}",
                join_messages(messages)
            ))
            .hint(manual_push),
            PushOutcome::Unconfirmed { messages } => external(format!(
                "whether `{remote}` accepted branch `{branch}` is not known: {}",
                join_messages(messages)
            ))
            .hint(git("ls-remote").operand(format!("refs/heads/{branch}"))),
        })
    }
}

/// Returns the lines of stderr that came from the server, or all of it if there are none.
fn server_lines(stderr: &str) -> String {
    let lines: Vec<&str> = stderr
        .lines()
        .filter(|line| line.starts_with("remote:"))
        .collect();
    if lines.is_empty() {
        stderr.to_owned()
    } else {
        lines.join("\n")
    }
}

pub(super) fn join_messages(messages: &[String]) -> String {
    // Hooks and ssh frame their messages with lines that have no text.
    let has_text = |line: &&str| {
        line.trim_start_matches("error:")
            .contains(char::is_alphanumeric)
    };
    let messages: Vec<&str> = messages
        .iter()
        .map(String::as_str)
        .filter(has_text)
        .collect();
    if messages.is_empty() {
        "git gave no reason".to_owned()
    } else {
        messages.join("; ")
    }
}
