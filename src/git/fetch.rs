//! What the remote has now, brought here: our branch and the base, into the references that follow them, and nothing else.
//! Reads first and fetches only what differs. Also where a proposal starts: from a branch that this remote has, since what
//! lies below it is published with it. Must never take "not fetched" for "not there", nor another remote's branch for this one's.

use std::thread::sleep;

use anyhow::Context as _;
use git2::{Oid, Reference};

use super::publish::pause;
use super::remote::{Listed, Obstacle, Remote, Trouble};
use super::revision::{Base, Commit};
use crate::failure::{Failure, refused};

/// How often a fetch that another process was in the way of is tried.
const TRIES: u32 = 5;

/// What the remote has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Seen {
    /// Where the branch stands; its history is here.
    pub(super) tip: Option<Oid>,
    /// Whether the remote has no branch at all.
    pub(super) is_empty: bool,
}

impl Remote<'_> {
    /// Returns the revision that a proposal to this remote starts from: `REMOTE/BRANCH` of the branch that was typed, or of
    /// the remote's default, as far as it answers as it is now; a commit as typed where the remote has it.
    ///
    /// # Errors
    /// Refuses what the remote does not have, and a default that cannot be told; fails when git cannot be run.
    pub fn start(&self, typed: Option<&str>) -> anyhow::Result<String> {
        let typed = typed.filter(|typed| self.bare(typed) != "HEAD" || *typed == "HEAD");
        let branch = typed.map(|typed| self.bare(typed)).filter(|branch| is_branch(branch));
        let told = self.freshen(branch)?;
        if let Some(known) = branch.or(told.as_deref().filter(|_| typed.is_none()))
            && self.repository.reference(&format!("refs/remotes/{}/{known}", self.name))?.is_some()
        {
            return Ok(format!("{}/{known}", self.name));
        }
        let Some(typed) = typed else {
            let default = self.repository.remote_base(&self.name).context("failed to choose the base")?;
            return Ok(default.name);
        };
        let base = self.repository.base(Some(typed))?;
        if self.has(&base)? { Ok(typed.to_owned()) } else { Err(self.unpublished(typed).into()) }
    }

    /// Returns the name of a branch without that of this remote before it.
    pub fn bare<'a>(&self, name: &'a str) -> &'a str {
        let name = name.strip_prefix("refs/heads/").or(name.strip_prefix("refs/remotes/")).unwrap_or(name);
        name.strip_prefix(&self.name).and_then(|rest| rest.strip_prefix('/')).unwrap_or(name)
    }

    /// Returns whether a branch that the remote was last seen with holds a commit.
    fn has(&self, base: &Base) -> anyhow::Result<bool> {
        for name in self.repository.names_of(&format!("refs/remotes/{}/*", self.name))? {
            let tip = self.repository.reference(&name)?.and_then(|reference| reference.target());
            if let Some(tip) = tip
                && self.repository.contains(tip, base.commit.oid()?)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The refusal of a base that would be published by the way.
    fn unpublished(&self, typed: &str) -> Failure {
        let default = self.repository.remote_base(&self.name);
        let hint = default.map_or_else(|_| format!("git fetch {}", self.name), |base| format!("--base {}", base.name));
        let typed = typed.escape_debug();
        refused(format!("`{typed}` is not on `{}`; pushing would publish it too", self.name)).hint(hint)
    }

    /// Brings the base (`None`: the remote's default branch) and all of leeward's branches up to date, as far as the remote
    /// answers: which incidents are open is told by them. Whether it answers is said when something is pushed. Returns the
    /// branch that the base is, `None` where neither a note nor the remote tells its default.
    pub fn freshen(&self, base: Option<&str>) -> anyhow::Result<Option<String>> {
        let base = base.map(str::to_owned).or(self.repository.default_branch(&self.name)?);
        let brought = Trouble::or(self.brought(&self.name, &[base.as_deref()]))?;
        let Ok(Listed { head, .. }) = brought else { return Ok(base) };
        let spec = format!("+refs/heads/leeward/*:{}", self.followed(&self.address, "leeward/*"));
        let mut args = vec!["fetch", "--quiet", "--no-tags", "--no-write-fetch-head", "--refmap=", "--prune", "--"];
        args.extend([self.address.as_str(), spec.as_str()]);
        // Another process may be in the way; what is missing then is fetched by name before the push.
        drop(self.program.remote(&args)?);
        Ok(base.or(head))
    }

    /// Returns whether a branch that is fetched still stands at a commit there; not where the remote does not answer.
    pub fn is_at(&self, branch: &str, commit: &Commit) -> anyhow::Result<bool> {
        let name = format!("refs/heads/{branch}");
        let id = commit.oid()?;
        let listed = Trouble::or(self.list(&self.name, std::slice::from_ref(&name)))?;
        Ok(listed.is_ok_and(|listed| listed.found.contains(&(name, id))))
    }

    /// Brings a branch and the base (`None`: the remote's default branch) up to date.
    pub(super) fn refresh(&self, branch: &str, base: Option<&str>) -> anyhow::Result<Result<Seen, Trouble>> {
        let mut answer = Trouble::or(self.refreshed(branch, base))?;
        for attempt in 1..TRIES {
            // Another process locked or moved the references here, or the branch went between reading and fetching.
            let Err(Trouble { obstacle: Obstacle::Broken, .. }) = answer else { break };
            sleep(pause(attempt) / 4);
            answer = Trouble::or(self.refreshed(branch, base))?;
        }
        Ok(answer)
    }

    /// Brings them up to date, once: the branch from where it is pushed to, the base from where it is fetched from.
    fn refreshed(&self, branch: &str, base: Option<&str>) -> anyhow::Result<Seen> {
        let base = base.map(str::to_owned).or(self.repository.default_branch(&self.name)?);
        let is_one = self.address == self.name;
        if !is_one {
            self.brought(&self.name, &[base.as_deref()])?;
        }
        let asked = [Some(branch), base.as_deref()];
        let found = self.brought(&self.address, if is_one { &asked } else { &asked[..1] })?.found;
        let is_there = found.iter().any(|(name, _)| *name == format!("refs/heads/{branch}"));
        if !is_there {
            self.repository.forget_published(&self.followed(&self.address, branch))?;
        }
        // What was fetched may be newer than what was listed.
        let tip = if is_there { self.noted(&self.followed(&self.address, branch))? } else { None };
        let may_be_empty = tip.is_none() && found.is_empty();
        let heads = ["ls-remote", "--heads", "--", self.address.as_str()];
        Ok(Seen { tip, is_empty: may_be_empty && self.ask(&heads)?.trim().is_empty() })
    }

    /// Fetches those of some branches (`None`: the one that the head names) that stand elsewhere than noted; returns what is
    /// at the address.
    fn brought(&self, address: &str, branches: &[Option<&str>]) -> anyhow::Result<Listed> {
        let names: Vec<String> = branches.iter().flatten().map(|branch| format!("refs/heads/{branch}")).collect();
        let Listed { found, head } = self.list(address, &names)?;
        let mut specs = Vec::new();
        for branch in branches.iter().filter_map(|branch| branch.or(head.as_deref())) {
            let is_it = |name: &str| {
                name == format!("refs/heads/{branch}") || (name == "HEAD" && head.as_deref() == Some(branch))
            };
            let Some((_, tip)) = found.iter().find(|(name, _)| is_it(name)) else { continue };
            let followed = self.followed(address, branch);
            if self.noted(&followed)? != Some(*tip) {
                specs.push(format!("+refs/heads/{branch}:{followed}"));
            }
        }
        self.fetch(address, specs)?;
        Ok(Listed { found, head })
    }

    /// Fetches by refspecs alone.
    fn fetch(&self, address: &str, mut specs: Vec<String>) -> anyhow::Result<()> {
        specs.sort();
        specs.dedup();
        if specs.is_empty() {
            return Ok(());
        }
        // An empty `--refmap` keeps the remote's own settings from moving more than these.
        let mut args = vec!["fetch", "--quiet", "--no-tags", "--no-write-fetch-head", "--refmap=", "--", address];
        args.extend(specs.iter().map(String::as_str));
        self.ask(&args).map(drop)
    }

    /// Returns where a branch of the remote was last seen, by the reference that follows it.
    fn noted(&self, followed: &str) -> anyhow::Result<Option<Oid>> {
        Ok(self.repository.reference(followed)?.and_then(|reference| reference.target()))
    }
}

/// Returns whether a text can be a branch of a remote; its `HEAD` is another's name.
fn is_branch(text: &str) -> bool {
    text != "HEAD" && Reference::is_valid_name(&format!("refs/heads/{text}"))
}
