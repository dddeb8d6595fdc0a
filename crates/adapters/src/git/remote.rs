//! Selects the remote to push to, lists its references, and classifies connection errors.
//!
//! A remote URL can contain credentials. They are never displayed or passed as a command-line
//! argument.

use std::time::Duration;

use anyhow::Context as _;
use git2::Oid;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::name::closest_name;
use leeward_core::model::percent::percent_decode;
use leeward_core::model::raw_url::RawUrl;
use leeward_core::model::url::without_user;
use leeward_core::redact::{FORGE_TOKENS, Redactor};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::branch_name::is_proposal_branch;
use super::config::{GitConfig, env_variable};
use super::error::git_error;
use super::open::Repository;
use super::program::GitProgram;
use super::rejection::classify;
use super::remote_urls::RemoteUrls;
use crate::system::process::{ExitReason, ProcessOutput};

/// A remote to fetch from and push to.
pub struct Remote<'repo> {
    pub(super) repository: &'repo Repository,
    pub(super) program: GitProgram,
    pub(super) name: String,
    /// The remote name to use for pushes: `name`, or a temporary remote if the push URL differs
    /// from the fetch URL.
    pub(super) push_remote_name: String,
    /// The push URL without credentials.
    url: String,
    /// Redacts credentials in the output of Git.
    pub(super) redactor: Redactor,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RemoteErrorKind {
    /// Authentication or host key verification failed.
    Denied,
    /// There is no repository at the address.
    Missing,
    /// No connection could be established.
    Unreachable,
    /// The connection was interrupted, or the error is not recognized.
    InterruptedOrUnknown,
    TimedOut,
}

/// A failed attempt to contact the remote.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the remote did not answer")]
pub(super) struct RemoteError {
    pub(super) kind: RemoteErrorKind,
    /// The redacted output of Git and the server.
    pub(super) messages: Vec<String>,
}

/// The result of `git ls-remote`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RemoteRefs {
    /// The full names and ids of `HEAD` and of the requested references that exist.
    pub(super) refs: Vec<(String, Oid)>,
    /// The remote's default branch.
    pub(super) default_branch: Option<String>,
}

impl RemoteError {
    /// Moves a `RemoteError` into the inner result for the caller to handle. Other errors stay in
    /// the outer one.
    pub(super) fn catch<T>(result: anyhow::Result<T>) -> anyhow::Result<Result<T, Self>> {
        match result {
            Ok(value) => Ok(Ok(value)),
            Err(error) => error.downcast().map(Err),
        }
    }
}

const MAX_MESSAGE_LINES: usize = 12;
const MAX_LINE_CHARS: usize = 300;
/// The phrases that Git and SSH use for each kind of error, in the format of [`classify`].
const ERROR_PHRASES: [(RemoteErrorKind, &str); 6] = [
    (
        RemoteErrorKind::Denied,
        "authentication failed|could not read username|could not read password|prompts disabled",
    ),
    (
        RemoteErrorKind::Denied,
        "permission denied|access denied|access to this repository|invalid credentials|error: 401|error: 403",
    ),
    (
        RemoteErrorKind::Denied,
        "host key verification failed|too many authentication failures",
    ),
    (
        RemoteErrorKind::Missing,
        "repository not found|' not found|error: 404|a git repository|does not exist",
    ),
    (
        RemoteErrorKind::Unreachable,
        "could not resolve|failed to connect|couldn't connect|connection refused|connection timed out",
    ),
    (
        RemoteErrorKind::Unreachable,
        "no route to host|network is unreachable|certificate",
    ),
];

impl Repository {
    /// Returns the named remote. The default is the checked-out branch's remote, then `origin`,
    /// then the only one. `timeout` limits each network call.
    ///
    /// # Errors
    /// Refuses an unknown name, an ambiguous default, and a remote with several push URLs.
    /// Fails if the `git` program is missing or too old.
    pub fn open_remote(&self, name: Option<&str>, timeout: Duration) -> anyhow::Result<Remote<'_>> {
        let name = self
            .remote_name(name)
            .context("failed to choose the remote")?;
        let mut program = GitProgram::find(self, timeout)?;
        let urls = match &self.remote_urls {
            Some(cache) => cache.get_or_read(&name, || read_urls(&program, &name))?,
            None => read_urls(&program, &name)?,
        };
        let redactor = Redactor::new(credentials(
            &self.config()?,
            urls.fetch.iter().chain(&urls.push),
        )?);
        let [url] = urls.push.as_slice() else {
            return Err(multiple_push_urls_error(&name, urls.push.len()).into());
        };

        // Git refuses to push a single branch to a remote that is configured as a mirror.
        program.set_config(&format!("remote.{name}.mirror"), "false");

        // `git fetch` and `git ls-remote` use only the fetch URL. To read a different push URL,
        // define a temporary remote for it.
        let push_remote_name = if urls.fetch.first() == Some(url) {
            name.clone()
        } else {
            let temporary = format!("leeward-{name}");
            program.set_config(&format!("remote.{temporary}.url"), url);
            temporary
        };

        Ok(Remote {
            repository: self,
            program,
            name,
            push_remote_name,
            url: without_user(url).into_owned(),
            redactor,
        })
    }

    /// Returns the push URL of the default remote, after `insteadOf` and without credentials.
    /// This needs neither the `git` program nor the network.
    pub fn remote_url(&self) -> anyhow::Result<Option<String>> {
        self.named_remote_url(None)
    }

    /// Like [`Self::remote_url`], for the remote `name`. `None` selects the default remote.
    pub fn named_remote_url(&self, name: Option<&str>) -> anyhow::Result<Option<String>> {
        let Ok(name) = self.remote_name(name) else {
            return Ok(None);
        };

        let context = || format!("failed to read the address of remote `{name}`");
        let remote = self
            .raw
            .find_remote(&name)
            .map_err(git_error)
            .with_context(context)?;
        let url = remote
            .pushurl()
            .map_err(git_error)
            .with_context(context)?
            .or(remote.url().ok());

        Ok(url.map(|url| without_user(url).into_owned()))
    }

    /// Returns `name` if that remote exists, or the default remote if `name` is `None`.
    pub fn remote_name(&self, name: Option<&str>) -> anyhow::Result<String> {
        let names = self.remotes()?;
        if let Some(name) = name {
            if names.iter().any(|known| known == name) {
                return Ok(name.to_owned());
            }

            let message = format!("there is no remote `{}`", name.escape_debug());
            let suggestion = closest_name(name, names.iter().map(String::as_str))
                .or(names.first().map(String::as_str));
            return Err(match suggestion {
                Some(nearest) => refused(message).hint(Hint::flag(Flag::REMOTE, nearest)),
                None => refused(message).hint(
                    SuggestedCommand::git("remote")
                        .operand("add")
                        .operand(name)
                        .operand(placeholder("URL")),
                ),
            }
            .into());
        }

        let hint = || match names.first() {
            Some(first) => Hint::flag(Flag::REMOTE, first),
            None => SuggestedCommand::git("remote")
                .operand("add")
                .operand("origin")
                .operand(placeholder("URL"))
                .into(),
        };

        // If the default is ambiguous, replace the hint of the refusal with one for `--remote`.
        let default_remote =
            self.default_remote()
                .map_err(|error| match error.downcast::<Failure>() {
                    Ok(failure) => failure.hint(hint()).into(),
                    Err(error) => error,
                })?;

        match default_remote {
            Some(name) => Ok(name),
            None if names.is_empty() => {
                Err(refused("the repository has no remote").hint(hint()).into())
            }
            None => Err(refused("a bare mirror follows no remote by itself")
                .hint(hint())
                .into()),
        }
    }
}

impl Remote<'_> {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the push URL, after `insteadOf` and without credentials.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the local reference that tracks `branch` of the remote `remote_name`.
    ///
    /// A separate push URL can have its own `main`, which must not overwrite the `main` of the
    /// fetch URL. So its branches go under `refs/leeward`, except for leeward's proposal branches.
    pub(super) fn tracking_ref(&self, remote_name: &str, branch: &str) -> String {
        let folder = if remote_name == self.name || is_proposal_branch(branch) {
            "refs/remotes"
        } else {
            "refs/leeward"
        };
        format!("{folder}/{}/{branch}", self.name)
    }

    /// Runs a Git command that reads from the remote, and returns its stdout.
    pub(super) fn query(&self, args: &[&str]) -> anyhow::Result<String> {
        let result = self.program.run_remote(args)?;
        if result.exit == ExitReason::Success {
            Ok(result.stdout)
        } else {
            Err(self.classify_error(&result).into())
        }
    }

    /// Lists `HEAD` and the references with these full names.
    pub(super) fn list(&self, remote_name: &str, names: &[String]) -> anyhow::Result<RemoteRefs> {
        let mut args = vec!["ls-remote", "--symref", "--", remote_name, "HEAD"];
        args.extend(names.iter().map(String::as_str));
        let output = self.query(&args)?;
        let mut refs = Vec::new();
        let mut default_branch = None;
        // A line is `ID<tab>NAME`, or `ref: refs/heads/main<tab>HEAD` for the default branch.
        for (id, name) in output.lines().filter_map(|line| line.split_once('\t')) {
            if name == "HEAD"
                && let Some(target) = id.strip_prefix("ref: ")
            {
                // The name comes from the server and becomes part of a refspec, so validate it.
                default_branch = match target.strip_prefix("refs/heads/") {
                    Some(branch) if git2::Reference::is_valid_name(target) => {
                        Some(branch.to_owned())
                    }
                    _ => None,
                };
            } else if name == "HEAD" || names.iter().any(|requested| requested == name) {
                refs.push((
                    name.to_owned(),
                    Oid::from_str(id)
                        .map_err(git_error)
                        .context("failed to read what the remote lists")?,
                ));
            }
        }

        Ok(RemoteRefs {
            refs,
            default_branch,
        })
    }

    /// Returns whether the remote has the reference with this full name.
    pub fn has_reference(&self, name: &str) -> anyhow::Result<bool> {
        let refs = self.list(&self.push_remote_name, &[name.to_owned()])?.refs;
        Ok(refs.iter().any(|(listed, _)| listed == name))
    }

    /// Queries the remote for the current tip of a branch.
    pub(super) fn tip(&self, branch: &str) -> anyhow::Result<Option<Oid>> {
        let name = format!("refs/heads/{branch}");
        let refs = self
            .list(&self.push_remote_name, std::slice::from_ref(&name))?
            .refs;
        Ok(refs
            .into_iter()
            .find(|(listed_name, _)| *listed_name == name)
            .map(|(_, id)| id))
    }

    pub(super) fn classify_error(&self, result: &ProcessOutput) -> RemoteError {
        let mut messages = self.redacted_lines(&result.stderr);
        if result.exit == ExitReason::TimedOut {
            messages.push(format!(
                "no answer within {} s",
                self.program.timeout.as_secs_f32()
            ));
            return RemoteError {
                kind: RemoteErrorKind::TimedOut,
                messages,
            };
        }

        let text = result.stderr.to_lowercase();
        RemoteError {
            kind: classify(&text, &ERROR_PHRASES).unwrap_or(RemoteErrorKind::InterruptedOrUnknown),
            messages,
        }
    }

    /// Returns the informative lines of Git's output, redacted and shortened.
    pub(super) fn redacted_lines(&self, text: &str) -> Vec<String> {
        let lines = text
            .split(['\n', '\r'])
            .map(|line| line.trim_start_matches("remote:").trim());
        let is_informative = |line: &&str| {
            !line.is_empty() && !line.starts_with("hint:") && !line.chars().all(|c| c == '=')
        };

        lines
            .filter(is_informative)
            .take(MAX_MESSAGE_LINES)
            .map(|line| self.redactor.redact_external_message(line, MAX_LINE_CHARS))
            .collect()
    }
}

/// Reads the URLs of a remote with the `git` program, which applies all of the user's configuration.
fn read_urls(program: &GitProgram, name: &str) -> anyhow::Result<RemoteUrls> {
    let read_lines = |args: &[&str]| {
        program
            .run_local(args)
            .map(|output| output.lines().map(str::to_owned).collect())
            .with_context(|| format!("failed to read the address of remote `{name}`"))
    };

    Ok(RemoteUrls {
        fetch: read_lines(&["remote", "get-url", "--all", "--", name])?,
        push: read_lines(&["remote", "get-url", "--push", "--all", "--", name])?,
    })
}

/// Returns the secrets to redact, from remote URLs, configured HTTP headers and token variables.
pub(super) fn credentials<'a>(
    config: &GitConfig,
    urls: impl Iterator<Item = &'a String>,
) -> anyhow::Result<Vec<String>> {
    let mut secrets = Vec::new();
    for user in urls.filter_map(|url| user_info(url)) {
        let secret = match user.split_once(':') {
            Some((_, password)) if !["", "x-oauth-basic"].contains(&password) => password,
            // Without a real password, the user name may be a token. `x-oauth-basic` is GitHub's
            // placeholder password for that case.
            _ => user
                .trim_end_matches(":x-oauth-basic")
                .trim_end_matches(':'),
        };
        secrets.extend([secret.to_owned(), percent_decode(secret)]);
    }

    // `git` is the usual SSH user name, not a token.
    secrets.retain(|secret| secret != "git");

    // In a header such as `Authorization: Bearer TOKEN`, every word after the name is redacted.
    let headers = config.headers()?;
    secrets.extend(
        headers
            .iter()
            .flat_map(|header| header.split_whitespace().skip(1))
            .map(str::to_owned),
    );

    secrets.extend(FORGE_TOKENS.iter().filter_map(|name| env_variable(name)));
    Ok(secrets)
}

/// Returns the `USER:PASSWORD` part of a URL. An address in the style of `scp` has no password.
fn user_info(url: &str) -> Option<&str> {
    let url = RawUrl::new(url);
    url.scheme().and(url.user_info())
}

fn multiple_push_urls_error(name: &str, count: usize) -> Failure {
    let message =
        format!("remote `{name}` has {count} push addresses, which cannot be updated together");
    refused(message).hint(Hint::flag(Flag::REMOTE, placeholder("NAME")))
}
