//! One push of one commit to one branch, or of its removal: with a lease on the value that was read, forward only, and never taken for done
//! unless the remote said so or is seen to have it. Must never write over a commit: git takes a lease that holds as leave
//! to go any way, so that the way is checked here.

use std::path::PathBuf;
use std::thread::sleep;

use git2::Oid;

use super::porcelain::{Fate, fate};
use super::publish::pause;
use super::refusal::{Bar, is_race};
use super::remote::{Obstacle, Remote, Trouble};
use super::revision::Commit;
use crate::failure::{Failure, outside};
use crate::model::shell::quoted;

/// What became of a push.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Push {
    /// The remote took the commit.
    Pushed,
    /// The remote had it already.
    AlreadyThere,
    /// Somebody else was faster each time; nothing was written over.
    Moved {
        /// Where the branch stood when it was read last; `None` where it was gone or could not be read.
        to: Option<String>,
    },
    /// The remote does not take it.
    Refused {
        /// What stands against it.
        bar: Bar,
        /// What it said, as it may be shown.
        said: Vec<String>,
    },
    /// The remote did not answer; it has not taken the commit.
    Unreachable {
        /// What was said, as it may be shown.
        said: Vec<String>,
    },
    /// The remote does not accept who pushes.
    AuthFailed {
        /// What was said, as it may be shown.
        said: Vec<String>,
    },
    /// The connection ended after the commit was sent, and the remote could not be read again.
    Unclear {
        /// What was said, as it may be shown.
        said: Vec<String>,
    },
}

/// Whether another push may follow one that a race stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    /// Another may.
    More,
    /// It is the last: a race in which nobody else moved the branch is none.
    Last,
}

impl Remote<'_> {
    /// Pushes a commit to a branch that must stand at `expected`, from which the commit descends; `None` removes the branch.
    pub(super) fn push(
        &self,
        commit: Option<Oid>,
        branch: &str,
        expected: Option<Oid>,
        turn: Turn,
    ) -> anyhow::Result<Push> {
        if expected == commit {
            return Ok(Push::AlreadyThere);
        }
        if let (Some(commit), Some(expected)) = (commit, expected) {
            anyhow::ensure!(
                self.repository.contains(commit, expected)?,
                "internal error: the push would write over `{expected}`"
            );
        }
        let name = format!("refs/heads/{branch}");
        let text = |id: Option<Oid>| id.map(|id| id.to_string()).unwrap_or_default();
        let lease = format!("--force-with-lease={name}:{}", text(expected));
        let spec = format!("{}:{name}", text(commit));
        let ended = self.program.remote(&["push", "--porcelain", "--no-verify", &lease, "--", &self.address, &spec])?;
        Ok(match fate(&ended.output, &name) {
            Fate::Taken => Push::Pushed,
            Fate::Same => Push::AlreadyThere,
            Fate::Rejected(reason) => {
                let mut said = self.said(&remarks(&ended.errors));
                said.extend(self.said(&reason));
                let is_race = is_race(&reason, &said);
                if is_race && (turn == Turn::More || Trouble::or(self.tip(branch))? != Ok(expected)) {
                    return Ok(Push::Moved { to: None });
                }
                Push::Refused { bar: Bar::of(&reason, &said), said }
            }
            Fate::Unknown => self.read_again(commit, branch, expected, self.trouble(&ended))?,
        })
    }

    /// Decides by what the remote has, where what it did is not known.
    fn read_again(
        &self,
        commit: Option<Oid>,
        branch: &str,
        expected: Option<Oid>,
        trouble: Trouble,
    ) -> anyhow::Result<Push> {
        if matches!(trouble.obstacle, Obstacle::Denied | Obstacle::Missing | Obstacle::Down) {
            return Ok(Push::of(trouble));
        }
        sleep(pause(1));
        Ok(match Trouble::or(self.tip(branch))? {
            Ok(tip) if tip == commit => Push::Pushed,
            Ok(tip) if tip == expected => Push::of(trouble),
            Ok(_) => Push::Moved { to: None },
            Err(again) => Push::Unclear { said: [trouble.said, again.said].concat() },
        })
    }
}

impl Push {
    /// Returns what a remote that could not be asked comes to, where nothing was sent.
    pub(super) fn of(trouble: Trouble) -> Self {
        match trouble.obstacle {
            Obstacle::Denied => Self::AuthFailed { said: trouble.said },
            _ => Self::Unreachable { said: trouble.said },
        }
    }

    /// Returns whether the remote has the commit.
    pub fn is_there(&self) -> bool {
        matches!(self, Self::Pushed | Self::AlreadyThere)
    }
}

impl Remote<'_> {
    /// Returns the failure (exit 4) of a push that did not get there; `None` where it did.
    pub(super) fn failure(&self, push: &Push, branch: &str, commit: &Commit) -> Option<Failure> {
        let remote = &self.name;
        let at = quoted(&self.repository.folder().components().collect::<PathBuf>().to_string_lossy());
        let spec = quoted(&format!("{}:refs/heads/{branch}", commit.id));
        let by_hand = format!("git -C {at} push {} {spec}", quoted(remote));
        Some(match push {
            Push::Pushed | Push::AlreadyThere => return None,
            Push::Moved { to } => {
                let now = to.as_ref().map(|to| format!(" (now at `{to:.7}`)")).unwrap_or_default();
                let fact = format!("gave up: `{branch}` on `{remote}` kept changing{now}; nothing was overwritten");
                outside(fact).hint("run the command again")
            }
            Push::Refused { bar, said } => {
                let fact = format!("`{remote}` rejected branch `{branch}`: {}", words(said));
                outside(fact).hint(bar.way_out(branch).map_or(by_hand, str::to_owned))
            }
            Push::Unreachable { said } => {
                outside(format!("cannot reach `{remote}`, so the commit is only in this repository: {}", words(said)))
                    .hint(by_hand)
            }
            Push::AuthFailed { said } => {
                outside(format!("authentication to `{remote}` failed: {}", words(said))).hint(by_hand)
            }
            Push::Unclear { said } => {
                outside(format!("whether `{remote}` accepted branch `{branch}` is not known: {}", words(said)))
                    .hint(format!("git -C {at} ls-remote {remote} refs/heads/{branch}"))
            }
        })
    }
}

/// Returns the lines of the other side where it said something, else all.
fn remarks(errors: &str) -> String {
    let remarks: Vec<&str> = errors.lines().filter(|line| line.starts_with("remote:")).collect();
    if remarks.is_empty() { errors.to_owned() } else { remarks.join("\n") }
}

pub(super) fn words(said: &[String]) -> String {
    if said.is_empty() { "git gave no reason".to_owned() } else { said.join("; ") }
}
