//! The incidents on leeward's branches: which are open there, and which ids are spent.
//! Anybody may push a branch: one that cannot be read must never stop a recovery it has no part in, and one that was merged
//! must never bring an incident back that was taken out of the base since.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;

use super::placed;
use crate::git::{Base, Commit, Repository, Tree};
use crate::kustomize::files::{Entry, Files as _};
use crate::model::finding::Finding;
use crate::model::incident::{Incident, Stage};
use crate::model::path::RepoPath;

/// What leeward's branches hold.
#[derive(Debug, Default)]
pub struct Branches {
    /// The open incidents, each with its branch.
    pub open: Vec<(String, Incident)>,
    /// The newest commit of each branch that was not merged.
    pub tips: BTreeMap<String, Commit>,
    /// The branches that were merged, squashed or not, with their newest commits.
    pub merged: BTreeMap<String, Commit>,
    /// The ids that name a branch, merged or not: a new incident must not take them again, since their schedule names
    /// are those of backups that exist (docs/operator.md 5).
    pub taken: BTreeSet<String>,
    /// What could not be read.
    pub findings: Vec<Finding>,
}

/// Reads the branches; one that cannot be read is a finding, unless it is that of the incident asked for.
pub fn read(repository: &Repository, base: &Base, asked: Option<&str>) -> anyhow::Result<Branches> {
    let mut branches = Branches::default();
    for (name, tip) in repository.leeward_branches()? {
        let Some(id) = name.split('/').nth(1) else { continue };
        branches.taken.insert(id.to_owned());
        match opened(repository, base, id, &tip) {
            Ok(None) => drop(branches.merged.insert(name, tip)),
            Ok(Some(incidents)) => {
                branches.open.extend(incidents.into_iter().map(|incident| (name.clone(), incident)));
                branches.tips.insert(name, tip);
            }
            Err(error) if asked == Some(id) => return Err(error.context(format!("failed to read branch `{name}`"))),
            Err(error) => {
                let fact = format!("branch `{name}` cannot be read and is left out: {}", error.root_cause());
                branches.findings.push(Finding::warn("branch-unreadable", fact));
            }
        }
    }
    Ok(branches)
}

/// Returns the incidents that a branch adds to the base; `None` if the branch was merged.
fn opened(repository: &Repository, base: &Base, id: &str, tip: &Commit) -> anyhow::Result<Option<Vec<Incident>>> {
    if repository.is_ancestor(tip, &base.commit)? || was_squashed(repository, base, id, tip)? {
        return Ok(None);
    }
    let tree = repository.tree(tip)?;
    let mut open = Vec::new();
    for path in changed(repository, (&base.commit, tip), id)? {
        if !matches!(tree.entry(&path)?, Some(Entry::File { .. })) {
            continue;
        }
        let bytes = tree.read(&path)?;
        let text = std::str::from_utf8(&bytes).with_context(|| format!("failed to read `{path}`"))?;
        let incident = Incident::parse(text).with_context(|| format!("failed to read `{path}`"))?;
        open.extend(placed(&RepoPath::parse(&path)?.parent(), &incident).then_some(incident));
    }
    Ok(Some(open))
}

/// Returns whether the base got what a branch does to its incident without the branch's commits, as a squash or a rebase
/// leaves it. That it was taken out again since changes nothing.
fn was_squashed(repository: &Repository, base: &Base, id: &str, tip: &Commit) -> anyhow::Result<bool> {
    let Some(fork) = repository.merge_base(tip, &base.commit)? else { return Ok(false) };
    let tree = repository.tree(tip)?;
    let mut wanted = Vec::new();
    for path in changed(repository, (&fork, tip), id)? {
        wanted.push((stage(&tree, &path)?, path));
    }
    let has_all = |commit: &Commit| -> anyhow::Result<bool> {
        let tree = repository.tree(commit)?;
        for (wanted, path) in &wanted {
            let found = stage(&tree, path)?;
            // The last stage removes the file.
            if found < *wanted || wanted.is_none() && found.is_some() {
                return Ok(false);
            }
        }
        Ok(true)
    };
    // A stage can be proposed once more on a base that has it.
    if has_all(&fork)? {
        return Ok(false);
    }
    for commit in repository.commits_since(tip, &base.commit)? {
        if has_all(&commit)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the files of an incident that differ between two commits.
fn changed(repository: &Repository, (before, after): (&Commit, &Commit), id: &str) -> anyhow::Result<Vec<String>> {
    let mut paths = repository.changed_paths(before, after)?;
    let folder = format!("/recovery/{id}/");
    paths.retain(|path| format!("/{path}").contains(&folder) && path.ends_with("/incident.yaml"));
    Ok(paths)
}

/// Returns the stage that a file of an incident has; `None` if there is no such file.
fn stage(tree: &Tree<'_>, path: &str) -> anyhow::Result<Option<Stage>> {
    let Some(Entry::File { .. }) = tree.entry(path)? else { return Ok(None) };
    Ok(Incident::of_bytes(&tree.read(path)?).map(|incident| incident.stage))
}
