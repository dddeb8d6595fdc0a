//! Taking a proposal back: leeward's own branch goes from the remote and from here. Must never take a commit along that
//! somebody else made, not even one that is pushed at this moment.

use std::thread::sleep;

use anyhow::Context as _;
use git2::{BranchType, Oid};

use super::branch::{incident_of, set_aside};
use super::fault::fault;
use super::history::is_untouched;
use super::open::Repository;
use super::publish::{TRIES, pause};
use super::push::{Push, Turn, words};
use super::remote::Remote;
use super::revision::Commit;
use crate::failure::{Failure, outside, refused};
use crate::model::shell::quoted;

/// What became of a branch that was to go.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Withdrawn {
    /// Where it stood here; `None` where it was not.
    pub here: Option<Commit>,
    /// Where it stood at the remote; `None` where it was not, or still is.
    pub there: Option<Commit>,
    /// Why the remote still has it, or may have it.
    pub failure: Option<Failure>,
}

impl Repository {
    /// Removes a branch of leeward from a remote and from here. One that the base has is left alone: it proposes nothing.
    ///
    /// # Errors
    /// Refuses, with nothing changed, a branch that is checked out, and one with a commit that somebody else made.
    pub fn withdraw(&self, branch: &str, base: &str, remote: Option<&Remote<'_>>) -> anyhow::Result<Withdrawn> {
        self.refuse_checked_out(branch)?;
        self.refuse_locked(branch)?;
        let tip = self.tip(&format!("refs/heads/{branch}"))?;
        let here = tip.map(|tip| self.own(branch, (tip, base), || set_aside(branch))).transpose()?.flatten();
        let (there, failure) = remote.map(|remote| remote.remove(branch, base)).transpose()?.unwrap_or_default();
        if let Some(here) = &here {
            self.remove_branch(branch, here).with_context(|| format!("failed to remove branch `{branch}`"))?;
        }
        Ok(Withdrawn { here, there, failure })
    }

    /// Returns the newest commit of a branch if the base lacks something of it.
    ///
    /// # Errors
    /// Refuses a commit that is not leeward's own; `keep` returns the command that keeps it under another name.
    fn own(&self, branch: &str, (tip, base): (Oid, &str), keep: impl Fn() -> String) -> anyhow::Result<Option<Commit>> {
        let base = self.base(Some(base))?.commit.oid()?;
        if self.contains(base, tip)? {
            return Ok(None);
        }
        for commit in self.commits(tip, &[base])? {
            let commit = commit?;
            if is_untouched(&commit, incident_of(branch)) {
                continue;
            }
            if self.is_shallow() && self.fork(base, tip)?.is_none() {
                let fact = format!("this shallow clone does not have the commit where `{branch}` left the base");
                return Err(refused(fact).hint("git fetch --unshallow").into());
            }
            let commit = Commit::of(&commit);
            let fact = format!("somebody else made commit {} `{}` on `{branch}`", commit.short(), commit.summary);
            return Err(refused(fact).hint(keep()).into());
        }
        Ok(Some(Commit::of(&self.commit_of(tip)?)))
    }

    /// Removes a branch here, with its settings, if it still stands at a commit.
    fn remove_branch(&self, branch: &str, expected: &Commit) -> anyhow::Result<()> {
        let mut found = self.raw.find_branch(branch, BranchType::Local).map_err(fault)?;
        if found.get().target() != Some(expected.oid()?) {
            let fact = "somebody moved it in the meantime; nothing was removed here";
            return Err(outside(fact).hint("run the command again").into());
        }
        // Fails if it moved since it was read.
        Ok(found.delete().map_err(fault)?)
    }
}

impl Remote<'_> {
    /// Removes a branch of leeward that still stands where it was checked; begins again if somebody moved it.
    fn remove(&self, branch: &str, base: &str) -> anyhow::Result<(Option<Commit>, Option<Failure>)> {
        for round in 0..TRIES {
            sleep(pause(round));
            let tip = match self.refresh(branch, Some(self.bare(base)))? {
                Ok(seen) => seen.tip,
                Err(trouble) => return Ok((None, self.left(&Push::of(trouble), branch, None))),
            };
            let own = tip.map(|tip| self.repository.own(branch, (tip, base), || self.keep(branch, tip)));
            let Some(own) = own.transpose()?.flatten() else { return Ok((None, None)) };
            match self.push(None, branch, tip, if round + 1 < TRIES { Turn::More } else { Turn::Last })? {
                Push::Moved { .. } => {}
                push if push.is_there() => {
                    self.repository.forget_published(&self.followed(&self.address, branch))?;
                    return Ok((Some(own), None));
                }
                push => return Ok((None, self.left(&push, branch, tip))),
            }
        }
        let fact = format!("gave up: `{branch}` on `{}` kept changing; nothing was removed", self.name);
        Err(outside(fact).hint("run the command again").into())
    }

    /// Returns the command that keeps what somebody committed under another name, in place of leeward's branch.
    fn keep(&self, branch: &str, tip: Oid) -> String {
        let kept = branch.replace('/', "-");
        let remote = quoted(&self.name);
        format!(
            "git push --atomic --force-with-lease={branch}:{tip} {remote} {tip}:refs/heads/kept-{kept} :refs/heads/{branch}"
        )
    }

    /// Returns the failure of a branch that the remote still has, or may have.
    fn left(&self, push: &Push, branch: &str, tip: Option<Oid>) -> Option<Failure> {
        // A commit that somebody pushes before this is typed has to win.
        let lease = tip.map(|tip| format!("--force-with-lease={branch}:{tip} ")).unwrap_or_default();
        let (said, hint) = match push {
            Push::Refused { said, .. } | Push::AuthFailed { said } => {
                (said, format!("git push {lease}{} :refs/heads/{branch}", quoted(&self.name)))
            }
            Push::Unreachable { said } | Push::Unclear { said } => (said, "run the command again".to_owned()),
            Push::Pushed | Push::AlreadyThere | Push::Moved { .. } => return None,
        };
        let fact = format!("`{branch}` may still be on `{}`: {}", self.name, words(said));
        Some(outside(fact).hint(hint))
    }
}
