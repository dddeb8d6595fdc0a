//! Names and reads the branches on which leeward proposes changes: `leeward/<incident>/<stage>`.
//!
//! The branches are merged into the base, the branch that Flux or Argo CD deploys.
//!
//! Anybody can push such a branch, so an unreadable one does not block other incidents. A merged
//! branch never counts as open again, even if its incident was later removed from the base.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use anyhow::Context as _;
use jiff::Timestamp;
use leeward_adapters::git::{Base, ChangeStatus, Commit, Repository, Tree};
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::name::IncidentId;
use leeward_core::model::path::RepoPath;
use leeward_kustomize::files::{Entry, Files as _};

use super::closed::read_removed_ids;
use super::files::{is_in_overlay_of, read_stage};
use super::is_overlay_folder;

/// Returns the name of the branch that proposes a stage of an incident.
pub(crate) fn branch_name(incident_id: &str, stage: Stage) -> String {
    format!("leeward/{incident_id}/{}", stage.as_str())
}

/// Returns the incident id in the name of one of leeward's branches.
pub(crate) fn incident_id_of(branch: &str) -> Option<&str> {
    branch.split('/').nth(1)
}

/// Returns the incident and the stage of a branch, or `None` if leeward would not give it this name.
pub(crate) fn parse_branch_name(branch: &str) -> Option<(IncidentId, Stage)> {
    let id = incident_id_of(branch)?;
    let stage = Stage::ALL
        .into_iter()
        .find(|stage| branch_name(id, *stage) == branch)?;
    Some((IncidentId::parse(id).ok()?, stage))
}

/// The contents of leeward's local and remote-tracking branches.
#[derive(Debug, Default)]
pub(crate) struct IncidentBranches {
    /// The incidents on unmerged branches, as (branch name, incident).
    pub(crate) open: Vec<(String, Incident)>,
    /// The incident id and the cluster of each of `open`, as its file has them.
    pub(crate) stored_ids: BTreeSet<(String, ClusterId)>,
    /// The newest commit of each unmerged branch.
    pub(crate) open_tips: BTreeMap<String, Commit>,
    /// The newest commit of each merged or squashed branch.
    pub(crate) merged_tips: BTreeMap<String, Commit>,
    /// The incident ids of all branches. A new incident must not reuse one, because it would get
    /// the schedule names of existing backups (docs/internals/operator.md, section 5).
    pub(crate) used_ids: BTreeSet<String>,
    /// A warning for each unreadable branch.
    pub(crate) findings: Vec<Finding>,
    /// Caches the result of [`read_removed_ids`], because a rehearsal names many incidents.
    pub(crate) removed_ids: OnceLock<BTreeSet<String>>,
}

impl IncidentBranches {
    /// Returns [`Self::used_ids`], and the ids of recent incidents whose branches are deleted.
    pub(crate) fn reserved_ids(
        &self,
        repository: &Repository,
        base: &Base,
        now: Timestamp,
    ) -> anyhow::Result<BTreeSet<String>> {
        if let Some(removed) = self.removed_ids.get() {
            return Ok(&self.used_ids | removed);
        }
        let removed = read_removed_ids(repository, base, now)?;
        Ok(&self.used_ids | self.removed_ids.get_or_init(|| removed))
    }

    pub(crate) fn open_incident_ids(&self) -> BTreeSet<&str> {
        valid_incident_ids(&self.open_tips)
    }

    pub(super) fn merged_incident_ids(&self) -> BTreeSet<&str> {
        valid_incident_ids(&self.merged_tips)
    }
}

fn valid_incident_ids(tips: &BTreeMap<String, Commit>) -> BTreeSet<&str> {
    tips.keys()
        .filter_map(|branch| incident_id_of(branch))
        .filter(|id| IncidentId::parse(id).is_ok())
        .collect()
}

/// Reads leeward's branches.
///
/// # Errors
/// Fails if a branch of the incident `required_id` is unreadable. Other unreadable branches become
/// findings.
pub(super) fn read_branches(
    repository: &Repository,
    base: &Base,
    required_id: Option<&str>,
) -> anyhow::Result<IncidentBranches> {
    let mut branches = IncidentBranches::default();

    for (name, tip) in repository.leeward_branches()? {
        let Some(id) = incident_id_of(&name) else {
            continue;
        };
        branches.used_ids.insert(id.to_owned());

        match read_branch(repository, base, id, &tip) {
            Ok(BranchContent::Merged) => {
                branches.merged_tips.insert(name, tip);
            }
            Ok(BranchContent::Open(incidents)) => {
                branches.open.extend(
                    incidents
                        .into_iter()
                        .map(|incident| (name.clone(), incident)),
                );
                branches.open_tips.insert(name, tip);
            }
            Err(error) if required_id == Some(id) => {
                return Err(error.context(format!("failed to read branch `{name}`")));
            }
            Err(error) => {
                let message = format!(
                    "branch `{name}` cannot be read and is left out: {}",
                    error.root_cause()
                );
                branches
                    .findings
                    .push(Finding::warn(ids::BRANCH_UNREADABLE, message));
            }
        }
    }

    Ok(branches)
}

enum BranchContent {
    Merged,
    /// The incident files that the branch adds to the base or changes there.
    Open(Vec<Incident>),
}

fn read_branch(
    repository: &Repository,
    base: &Base,
    id: &str,
    tip: &Commit,
) -> anyhow::Result<BranchContent> {
    if repository.is_ancestor(tip, &base.commit)? || was_squashed(repository, base, id, tip)? {
        return Ok(BranchContent::Merged);
    }

    let tree = repository.tree(tip)?;
    let mut incidents = Vec::new();
    for path in changed_incident_files(repository, &base.commit, tip, id)? {
        if !matches!(tree.entry(&path)?, Some(Entry::File { .. })) {
            continue;
        }

        let bytes = tree.read(&path)?;
        let text =
            std::str::from_utf8(&bytes).with_context(|| format!("failed to read `{path}`"))?;
        let incident = Incident::parse(text).with_context(|| format!("failed to read `{path}`"))?;
        // Stage protect starts an incident, so the history need not be searched for it.
        let has_ended =
            incident.stage != Stage::Protect && has_ended_since(repository, base, tip, &path, id)?;
        if !has_ended && is_overlay_folder(&RepoPath::parse(&path)?.parent(), &incident) {
            incidents.push(incident);
        }
    }

    Ok(BranchContent::Open(incidents))
}

/// Returns whether a cleanup or a failback has deleted an incident file since the branch at `tip` left
/// the base. The branch then has nothing left to propose for that cluster.
fn has_ended_since(
    repository: &Repository,
    base: &Base,
    tip: &Commit,
    path: &str,
    id: &str,
) -> anyhow::Result<bool> {
    match repository.change_status(&base.commit, path, id, &|_content| true)? {
        ChangeStatus::Reverted(removal) if !repository.is_ancestor(&removal, tip)? => {
            repository.is_deleted_by_final_stage(&removal, path)
        }
        _ => Ok(false),
    }
}

/// Returns whether the base ever received the stages of a branch without its commits, as in a
/// squash or rebase merge.
fn was_squashed(
    repository: &Repository,
    base: &Base,
    id: &str,
    tip: &Commit,
) -> anyhow::Result<bool> {
    let Some(merge_base) = repository.merge_base(tip, &base.commit)? else {
        return Ok(false);
    };

    let tree = repository.tree(tip)?;
    let mut proposed_stages = BTreeMap::new();
    for path in changed_incident_files(repository, &merge_base, tip, id)? {
        let stage = read_stage(&tree, &path)?;
        proposed_stages.insert(path, stage);
    }

    // A branch that repairs a merged stage proposes what the base already had when it started.
    // Finding that stage in a later commit of the base would not show that the branch was merged.
    if has_stages(&repository.tree(&merge_base)?, &proposed_stages)? {
        return Ok(false);
    }

    // Look at each commit that the base has and the branch lacks.
    for commit in repository.commits_since(tip, &base.commit)? {
        if has_stages(&repository.tree(&commit)?, &proposed_stages)? {
            return Ok(true);
        }
    }

    Ok(false)
}

/// Returns whether each incident file has reached its stage. `None` stands for a file that a
/// cleanup removes.
fn has_stages(tree: &Tree<'_>, stages: &BTreeMap<String, Option<Stage>>) -> anyhow::Result<bool> {
    for (path, expected) in stages {
        let has_stage = match (read_stage(tree, path)?, *expected) {
            (Some(actual), Some(expected)) => actual.has_reached(expected),
            (None, None) => true,
            _ => false,
        };
        if !has_stage {
            return Ok(false);
        }
    }

    Ok(true)
}

/// Returns the `incident.yaml` files of the incident `id` that differ between two commits.
fn changed_incident_files(
    repository: &Repository,
    before: &Commit,
    after: &Commit,
    id: &str,
) -> anyhow::Result<Vec<String>> {
    let mut paths = repository.changed_paths(before, after)?;
    paths.retain(|path| is_in_overlay_of(path, id) && path.ends_with("/incident.yaml"));
    Ok(paths)
}
