//! What became of a change in a base: by which commit it came, and by which it went again, told by what one file holds
//! along the base's own line of commits. Merged, squashed and rebased changes look alike there.
//! Must never take the end of a shallow clone for the commit that brought something.

use std::cell::RefMut;
use std::collections::HashMap;
use std::path::Path;

use anyhow::Context as _;
use git2::{ErrorCode, Oid};
use jiff::Timestamp;

use super::delta::{self, differing, shown};
use super::fault::fault;
use super::history::is_of;
use super::open::Repository;
use super::revision::Commit;
use super::tree::{LINK, SUBMODULE, Tree};

/// How many commits of the base's own line are looked at.
const FAR: usize = 20_000;
/// How many of them are compared with the one before.
const NEAR: usize = 2_000;

/// What became of a change in a base.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Landing {
    /// The base has it.
    Stands {
        /// The commit that made the change; `None` where the history is cut off before it.
        commit: Option<Commit>,
        /// The merge that brought it, where it is a commit of its own.
        merge: Option<Commit>,
    },
    /// The base had it, and this commit took it out.
    TakenOut(Commit),
    /// The base never had it, as far as its history is here.
    Never,
}

/// A file that a commit of the base's line took out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Removed {
    pub commit: Commit,
    /// Where the file was.
    pub path: String,
    /// What it held.
    pub bytes: Vec<u8>,
}

/// The line of a base: its commits, each the first parent of the one before it. It is followed once for every file that is
/// asked for, and only as far as one of them needs.
#[derive(Default)]
pub(super) struct Line {
    /// The commits, the newest first.
    commits: Vec<Oid>,
    /// The positions of the commits that changed a file.
    changes: HashMap<delta::Path, Vec<usize>>,
    /// What commits did to incidents, by whether those stand.
    turned: HashMap<(Oid, bool, String), Landing>,
}

impl Repository {
    /// Returns what became of a change in a base: `holds` says whether the bytes of `file` have it; `incident` is whose
    /// trailer tells leeward's commit in a merge.
    pub fn landing(
        &self,
        base: &Commit,
        file: &str,
        incident: &str,
        holds: &dyn Fn(&[u8]) -> bool,
    ) -> anyhow::Result<Landing> {
        let line = &mut *self.line(base)?;
        let stands = self.held(line.commits[0], file, holds)?;
        let mut nth = 0;
        loop {
            match line.changes.get(file.as_bytes()).and_then(|found| found.get(nth)).copied() {
                Some(position) => {
                    let commit = line.commits[position];
                    let parent = line.commits[position + 1];
                    if self.held(parent, file, holds)? != stands {
                        // One commit may bring an incident of a thousand clusters, and name them all.
                        let key = (commit, stands, incident.to_owned());
                        if !line.turned.contains_key(&key) {
                            line.turned.insert(key.clone(), self.turned(stands, (parent, commit), incident)?);
                        }
                        return Ok(line.turned[&key].clone());
                    }
                    nth += 1;
                }
                None if self.follow(line)? => {}
                None => return self.at_start(stands, &line.commits),
            }
        }
    }

    /// Returns the line of a base, as far as it was followed.
    fn line(&self, base: &Commit) -> anyhow::Result<RefMut<'_, Line>> {
        let mut line = self.line.borrow_mut();
        let base = base.oid()?;
        if line.commits.first() != Some(&base) {
            *line = Line { commits: vec![base], ..Line::default() };
        }
        Ok(line)
    }

    /// Follows a line by one commit; returns whether there is one.
    fn follow(&self, line: &mut Line) -> anyhow::Result<bool> {
        let position = line.commits.len() - 1;
        let last = line.commits[position];
        let Some(parent) = self.first_parent(last)?.filter(|_| position < FAR) else { return Ok(false) };
        let before = self.commit_of(parent)?.tree_id();
        let after = self.commit_of(last)?.tree_id();
        for path in differing(&self.raw, Some(before), Some(after))?.into_keys() {
            line.changes.entry(path).or_default().push(position);
        }
        line.commits.push(parent);
        Ok(true)
    }

    /// Returns whether a commit has the trailer by which leeward marks its own for an incident.
    pub fn is_leewards(&self, commit: &Commit, incident: &str) -> anyhow::Result<bool> {
        Ok(is_of(&self.commit_of(commit.oid()?)?, incident))
    }

    /// Returns whether a file differs between a commit and its first parent.
    pub fn is_changed_by(&self, commit: &Commit, file: &str) -> anyhow::Result<bool> {
        let leaf = |id: Oid| Ok::<_, anyhow::Error>(Tree::new(&self.raw, self.commit_of(id)?.tree_id()).leaf(file)?);
        let parent = self.first_parent(commit.oid()?)?;
        Ok(parent.map(leaf).transpose()?.flatten() != leaf(commit.oid()?)?)
    }

    /// Returns what became of a change that the history, as far as it is here, has from its start or not at all.
    fn at_start(&self, stands: bool, line: &[Oid]) -> anyhow::Result<Landing> {
        if !stands {
            return Ok(Landing::Never);
        }
        let first = line.last().filter(|_| !self.is_shallow() && line.len() <= FAR);
        let commit = first.map(|first| Ok::<_, anyhow::Error>(Commit::of(&self.commit_of(*first)?))).transpose()?;
        Ok(Landing::Stands { commit, merge: None })
    }

    /// Returns what a commit did that has the change where its parent has not, or the other way round.
    fn turned(&self, stands: bool, (parent, id): (Oid, Oid), incident: &str) -> anyhow::Result<Landing> {
        let commit = self.commit_of(id)?;
        if !stands {
            return Ok(Landing::TakenOut(Commit::of(&commit)));
        }
        if commit.parent_count() < 2 {
            return Ok(Landing::Stands { commit: Some(Commit::of(&commit)), merge: None });
        }
        let known = [parent];
        let mut merged = self.commits(id, &known)?;
        let ours = merged.find(|commit| commit.as_ref().map_or(true, |commit| is_of(commit, incident))).transpose()?;
        Ok(Landing::Stands { commit: ours.as_ref().map(Commit::of), merge: Some(Commit::of(&commit)) })
    }

    /// Returns the files of a name that commits of the base's line took out, the newest first, as far back as a moment.
    pub fn removed(&self, base: &Commit, name: &str, since: Timestamp) -> anyhow::Result<Vec<Removed>> {
        let mut found = Vec::new();
        let mut last = base.oid()?;
        for _ in 0..NEAR {
            let commit = self.commit_of(last)?;
            let parent = self.first_parent(last)?;
            let Some(parent) = parent.filter(|_| commit.time().seconds() >= since.as_second()) else { break };
            let before = self.commit_of(parent)?.tree_id();
            for (path, sides) in differing(&self.raw, Some(before), Some(commit.tree_id()))? {
                let path = shown(&path);
                let (Some(was), None) = (sides.before, sides.after) else { continue };
                if !path.ends_with(&format!("/{name}")) || [LINK, SUBMODULE].contains(&was.mode) {
                    continue;
                }
                let read = self.raw.find_blob(was.id).map_err(fault);
                let bytes =
                    read.with_context(|| format!("failed to read `{path}` of commit `{parent}`"))?.content().to_vec();
                found.push(Removed { commit: Commit::of(&commit), path, bytes });
            }
            last = parent;
        }
        Ok(found)
    }

    /// Returns whether a commit has the change.
    fn held(&self, id: Oid, file: &str, holds: &dyn Fn(&[u8]) -> bool) -> anyhow::Result<bool> {
        let context = || format!("failed to read `{file}` of commit `{id}`");
        let tree = self.commit_of(id)?.tree().map_err(fault).with_context(context)?;
        let blob = match tree.get_path(Path::new(file)) {
            Ok(entry) => self.raw.find_blob(entry.id()),
            Err(error) if error.code() == ErrorCode::NotFound => return Ok(false),
            Err(error) => Err(error),
        };
        Ok(holds(blob.map_err(fault).with_context(context)?.content()))
    }

    /// Returns the first parent of a commit; `None` at the start of the history that is here.
    fn first_parent(&self, id: Oid) -> anyhow::Result<Option<Oid>> {
        let commit = self.commit_of(id)?;
        let parent = commit.parent_ids().next();
        // At the end of a shallow clone a parent is named and not here.
        Ok(parent.filter(|parent| self.raw.find_commit(*parent).is_ok()))
    }

    /// Returns the newest commit of leeward for an incident in the history of a base.
    pub fn newest_ours(&self, base: &Commit, incident: &str) -> anyhow::Result<Option<Commit>> {
        for commit in self.commits(base.oid()?, &[])?.take(FAR) {
            let commit = commit?;
            if is_of(&commit, incident) {
                return Ok(Some(Commit::of(&commit)));
            }
        }
        Ok(None)
    }

    /// Returns the commit of an id as somebody else wrote it, `None` where it is not here.
    pub fn commit_by_id(&self, id: &str) -> Option<Commit> {
        let commit = self.raw.find_commit(Oid::from_str(id).ok()?).ok()?;
        Some(Commit::of(&commit))
    }
}
