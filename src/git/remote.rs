//! The remote that is pushed to: which one, under which address, and what keeps it from answering.
//! Must never show an address with its user, nor put one among the arguments of a program.

use std::time::Duration;

use anyhow::Context as _;
use git2::Oid;

use super::fault::fault;
use super::open::Repository;
use super::program::Program;
use super::refusal::meaning;
use super::settings::{Settings, variable};
use crate::failure::{Failure, refused};
use crate::model::name::nearest;
use crate::model::percent::decoded;
use crate::model::url::without_user;
use crate::process::{End, Ended};
use crate::redact::{FORGE_TOKENS, Redactor};

/// A remote that is asked and pushed to.
pub struct Remote<'repo> {
    pub(super) repository: &'repo Repository,
    /// The program that goes there.
    pub(super) program: Program,
    pub(super) name: String,
    /// What git is told to go to: the name, or that of the remote's other address, the one for pushes.
    pub(super) address: String,
    /// Where that is, without a user.
    url: String,
    /// What must not be shown.
    pub(super) redactor: Redactor,
}

/// What kept a remote from answering.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// It does not accept who asks, or who it is was not told.
    Denied,
    /// There is no repository at the address.
    Missing,
    /// No connection came about.
    Down,
    /// It broke off, or ended without a word that is known.
    Broken,
    TimeOver,
}

/// A remote that did not answer, with what was said.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the remote did not answer")]
pub(super) struct Trouble {
    /// What kept it.
    pub(super) obstacle: Obstacle,
    /// What was said, as it may be shown.
    pub(super) said: Vec<String>,
}

/// What a remote has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Listed {
    /// The references that were asked for, by their full names, and `HEAD`.
    pub(super) found: Vec<(String, Oid)>,
    /// The branch that its head names.
    pub(super) head: Option<String>,
}

impl Trouble {
    /// Returns an answer, or why there is none; any other failure stays one.
    pub(super) fn or<T>(answer: anyhow::Result<T>) -> anyhow::Result<Result<T, Self>> {
        answer.map_or_else(|error| error.downcast().map(Err), |answer| Ok(Ok(answer)))
    }
}

/// The most lines of what was said that are kept, and the most characters of one.
const SAID: (usize, usize) = (12, 300);
/// What git and ssh say, and what it means; the first that is found counts.
const WORDS: [(Obstacle, &str); 6] = [
    (Obstacle::Denied, "authentication failed|could not read username|could not read password|prompts disabled"),
    (
        Obstacle::Denied,
        "permission denied|access denied|access to this repository|invalid credentials|error: 401|error: 403",
    ),
    (Obstacle::Denied, "host key verification failed|too many authentication failures"),
    (Obstacle::Missing, "repository not found|' not found|error: 404|a git repository|does not exist"),
    (Obstacle::Down, "could not resolve|failed to connect|couldn't connect|connection refused|connection timed out"),
    (Obstacle::Down, "no route to host|network is unreachable|certificate"),
];

impl Repository {
    /// Returns the remote of a name, or the one that counts: the checked-out branch's, else `origin`, else the only one.
    /// `time` is how long each call that uses the network may take.
    ///
    /// # Errors
    /// Refuses a name that is no remote's, a choice that cannot be made, and a remote that is pushed to several places;
    /// fails when the `git` program is not there or too old.
    pub fn remote_for(&self, name: Option<&str>, time: Duration) -> anyhow::Result<Remote<'_>> {
        let name = self.remote_name(name).context("failed to choose the remote")?;
        let mut program = Program::find(self, time)?;
        let context = || format!("failed to read the address of remote `{name}`");
        let fetched = urls(&program, &["remote", "get-url", "--all", "--", &name]).with_context(context)?;
        let pushed = urls(&program, &["remote", "get-url", "--push", "--all", "--", &name]).with_context(context)?;
        let redactor = Redactor::new(credentials(&self.settings()?, fetched.iter().chain(&pushed))?);
        let [url] = pushed.as_slice() else { return Err(several(&name, pushed.len()).into()) };
        // A remote that mirrors takes no single branch.
        program.set(&format!("remote.{name}.mirror"), "false");
        let address = if fetched.first() == Some(url) { name.clone() } else { format!("leeward-{name}") };
        if address != name {
            program.set(&format!("remote.{address}.url"), url);
        }
        Ok(Remote { repository: self, program, name, address, url: without_user(url).into_owned(), redactor })
    }

    /// Returns where the remote that counts is pushed to, `insteadOf` applied, without a user; `None` where none counts. Asks
    /// no program and no network.
    pub fn remote_url(&self) -> anyhow::Result<Option<String>> {
        let Ok(name) = self.remote_name(None) else { return Ok(None) };
        let context = || format!("failed to read the address of remote `{name}`");
        let remote = self.raw.find_remote(&name).map_err(fault).with_context(context)?;
        let url = remote.pushurl().map_err(fault).with_context(context)?.or(remote.url().ok());
        Ok(url.map(|url| without_user(url).into_owned()))
    }

    fn remote_name(&self, name: Option<&str>) -> anyhow::Result<String> {
        let names = self.remotes()?;
        if let Some(name) = name {
            if names.iter().any(|known| known == name) {
                return Ok(name.to_owned());
            }
            let fact = format!("there is no remote `{}`", name.escape_debug());
            return Err(match nearest(name, names.iter().map(String::as_str)).or(names.first().map(String::as_str)) {
                Some(nearest) => refused(fact).hint(format!("--remote {nearest}")),
                None => refused(fact).hint(format!("git remote add {name} URL")),
            }
            .into());
        }
        let flag = || {
            names.first().map_or_else(|| "git remote add origin URL".to_owned(), |first| format!("--remote {first}"))
        };
        let chosen = self.remote().map_err(|error| match error.downcast::<Failure>() {
            Ok(failure) => failure.hint(flag()).into(),
            Err(error) => error,
        })?;
        match chosen {
            Some(name) => Ok(name),
            None if names.is_empty() => Err(refused("the repository has no remote").hint(flag()).into()),
            None => Err(refused("a bare mirror follows no remote by itself").hint(flag()).into()),
        }
    }
}

impl Remote<'_> {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns where it is pushed to, `insteadOf` applied, without user and password: for a person, and to tell the forge.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the name of the reference that follows a branch of an address. What the address for pushes has under the name
    /// of a branch that is fetched from elsewhere must not pass for that.
    pub(super) fn followed(&self, address: &str, branch: &str) -> String {
        let is_fetched = address == self.name || branch.starts_with("leeward/");
        let folder = if is_fetched { "refs/remotes" } else { "refs/leeward" };
        format!("{folder}/{}/{branch}", self.name)
    }

    /// Runs git with arguments that only read from a remote, and returns what it printed.
    pub(super) fn ask(&self, args: &[&str]) -> anyhow::Result<String> {
        let ended = self.program.remote(args)?;
        if ended.end == End::Success { Ok(ended.output) } else { Err(self.trouble(&ended).into()) }
    }

    /// Asks an address for references by their full names; what is not there is left out.
    pub(super) fn list(&self, address: &str, names: &[String]) -> anyhow::Result<Listed> {
        let mut args = vec!["ls-remote", "--symref", "--", address, "HEAD"];
        args.extend(names.iter().map(String::as_str));
        let output = self.ask(&args)?;
        let mut found = Vec::new();
        let mut head = None;
        for (id, name) in output.lines().filter_map(|line| line.split_once('\t')) {
            if let Some(target) = id.strip_prefix("ref: ").filter(|_| name == "HEAD") {
                // What it says becomes part of a refspec.
                let target = target.strip_prefix("refs/heads/").filter(|_| git2::Reference::is_valid_name(target));
                head = target.map(str::to_owned);
            } else if name == "HEAD" || names.iter().any(|asked| asked == name) {
                found.push((
                    name.to_owned(),
                    Oid::from_str(id).map_err(fault).context("failed to read what the remote lists")?,
                ));
            }
        }
        Ok(Listed { found, head })
    }

    /// Returns where a branch of the remote stands now.
    pub(super) fn tip(&self, branch: &str) -> anyhow::Result<Option<Oid>> {
        let name = format!("refs/heads/{branch}");
        let found = self.list(&self.address, std::slice::from_ref(&name))?.found;
        Ok(found.into_iter().find(|(found, _)| *found == name).map(|(_, id)| id))
    }

    /// Returns what kept the remote from answering, by what was said.
    pub(super) fn trouble(&self, ended: &Ended) -> Trouble {
        let mut said = self.said(&ended.errors);
        if ended.end == End::TimeOver {
            said.push(format!("no answer within {} s", self.program.time.as_secs_f32()));
            return Trouble { obstacle: Obstacle::TimeOver, said };
        }
        let text = ended.errors.to_lowercase();
        Trouble { obstacle: meaning(&text, &WORDS).unwrap_or(Obstacle::Broken), said }
    }

    /// Returns the lines that say something of what git and the other side said, as they may be shown.
    pub(super) fn said(&self, text: &str) -> Vec<String> {
        let lines = text.split(['\n', '\r']).map(|line| line.trim_start_matches("remote:").trim());
        let says = |line: &&str| !line.is_empty() && !line.starts_with("hint:") && !line.chars().all(|c| c == '=');
        lines.filter(says).take(SAID.0).map(|line| self.redactor.message(line, SAID.1)).collect()
    }
}

/// Returns the credentials that git is given: in addresses, in headers of the settings, in the environment.
fn credentials<'a>(settings: &Settings, urls: impl Iterator<Item = &'a String>) -> anyhow::Result<Vec<String>> {
    let mut found = Vec::new();
    for user in urls.filter_map(|url| Some(url.split_once("://")?.1.split('/').next()?.rsplit_once('@')?.0)) {
        // A token may stand for the user, with nothing or with a constant for its password.
        let secret = user.split_once(':').filter(|(_, password)| !["", "x-oauth-basic"].contains(password));
        let secret = secret
            .map_or_else(|| user.trim_end_matches(":x-oauth-basic").trim_end_matches(':'), |(_, password)| password);
        found.extend([secret.to_owned(), decoded(secret)]);
    }
    found.retain(|secret| secret != "git");
    let headers = settings.headers()?;
    found.extend(headers.iter().flat_map(|header| header.split_whitespace().skip(1)).map(str::to_owned));
    found.extend(FORGE_TOKENS.iter().filter_map(|name| variable(name)));
    Ok(found)
}

/// Returns the addresses that git prints.
fn urls(program: &Program, args: &[&str]) -> anyhow::Result<Vec<String>> {
    Ok(program.local(args)?.lines().map(str::to_owned).collect())
}

/// The refusal of a remote that is several.
fn several(name: &str, count: usize) -> Failure {
    let fact = format!("remote `{name}` has {count} push addresses, which cannot be updated together");
    refused(fact).hint("--remote NAME")
}
