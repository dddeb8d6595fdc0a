//! Which proposal is followed, as Git has it now: its incident, stage and cluster, and what became of it in the base.
//! Reads Git alone. Must never say of a proposal that it is in effect where nothing includes it.

use std::collections::BTreeMap;

use super::choose::{chosen, in_context, one_cluster, stage, unknown, unproposed};
use crate::cli::ProposalArgs;
use crate::discovery::{self, kustomization};
use crate::failure::{refused, usage};
use crate::git::{Base, Commit, Landing, Repository, Tree};
use crate::kustomize::files::{Entry, Files as _};
use crate::model::incident::{FoundIncident, Incident, Stage};
use crate::model::name::IncidentId;
use crate::model::path::RepoPath;
use crate::model::shell::quoted;
use crate::plan::repair_command;
use crate::verify::{Carries, Merged, MergedState};
use crate::workflow::recovery::{Bounds, bounds, branches_of, config_in, placed};

/// A proposal and where it stands.
pub(super) struct Proposal {
    pub(super) base: Base,
    /// The storages that backups go to.
    pub(super) homes: Vec<String>,
    /// The storages that the cluster left, each with the incident: backups may return there.
    pub(super) left: BTreeMap<String, String>,
    /// The incident that brings the backups home: the one that moved them first.
    pub(super) first: String,
    /// Its incident, as the base has it where it does.
    pub(super) standing: FoundIncident,
    /// The stage that is verified.
    pub(super) stage: Stage,
    /// What became of it.
    pub(super) merged: Merged,
    /// What tells the backups that prove it as the base has it.
    pub(super) bounds: Bounds,
}

impl Proposal {
    /// Finds the proposal that flags name. `context` selects among the clusters of the incident.
    ///
    /// # Errors
    /// Refuses what no branch and no base knows, and what could be several.
    pub(super) fn find(repository: &Repository, args: &ProposalArgs, context: Option<&str>) -> anyhow::Result<Self> {
        if args.stage == Some(Stage::Cleanup) {
            return Err(usage("stage cleanup changes nothing in the cluster that can be verified")
                .hint("leeward status")
                .into());
        }
        let base = repository.base(args.base.as_deref())?;
        let asked = args.incident.as_deref();
        asked.map(IncidentId::parse).transpose()?;
        let tree = repository.tree(&base.commit)?;
        let in_base = incidents(&tree)?;
        let branches = branches_of(repository, &base, asked)?;
        if in_base.is_empty() && branches.open.is_empty() || asked.is_some() {
            refuse_unread(&tree, asked)?;
        }
        let has_had = |id: &str| -> anyhow::Result<bool> { Ok(repository.newest_ours(&base.commit, id)?.is_some()) };
        let id = chosen(args, &in_base, &branches, &has_had)?;
        refuse_unread(&tree, Some(&id))?;
        let moves: Vec<Incident> = in_base.iter().map(|one| one.incident.clone()).filter(Incident::has_moved).collect();
        let standing: Vec<FoundIncident> = in_base.into_iter().filter(|one| one.incident.id == id).collect();
        let mut proposed = Vec::new();
        for stage in [Stage::Protect, Stage::Resume, Stage::Failback] {
            let name = format!("leeward/{id}/{}", stage.word());
            // One that was merged must never bring an incident back that was taken out since, unless it is asked for.
            let merged = branches.merged.get(&name).filter(|_| asked.is_some());
            if let Some(tip) = branches.tips.get(&name).or(merged) {
                proposed.push(Branch::read(repository, tip, &id, Some(stage))?);
            }
        }
        if standing.is_empty()
            && proposed.is_empty()
            && let Some(tip) = repository.newest_ours(&base.commit, &id)?
        {
            proposed.push(Branch::read(repository, &tip, &id, None)?);
        }
        let all: Vec<&FoundIncident> =
            standing.iter().chain(proposed.iter().flat_map(|branch| &branch.incidents)).collect();
        let cluster = one_cluster(&in_context(all, args, &config_in(&tree)?.unwrap_or_default(), context), args)?;
        let of_cluster =
            |all: &[FoundIncident]| all.iter().find(|one| one.incident.cluster.shown() == cluster).cloned();
        let standing = of_cluster(&standing);
        let stage = stage(args, standing.as_ref(), &proposed);
        let branch = format!("leeward/{id}/{}", stage.word());
        let tip = proposed.iter().find(|branch| branch.stage == stage);
        let known = standing.clone().filter(|standing| standing.incident.stage >= stage);
        let Some(file) = known.or_else(|| of_cluster(&tip?.incidents)).or(standing) else {
            return Err(unknown(args, &id, stage).into());
        };
        let became = became(repository, &base, (&file, stage), branches.tips.get(&branch), args)?;
        let became = became.ok_or_else(|| unproposed(args, &file.incident, stage))?;
        let merged = Merged { base: base.name.clone(), branch, state: became };
        let bounds = bounds(repository, &base.commit, (&file.folder, &file.incident))?;
        let homes = file.incident.homes();
        let of_cluster = moves.iter().filter(|one| one.cluster.is_same_cluster(&file.incident.cluster));
        let left = of_cluster.flat_map(|one| one.old_homes().into_iter().map(|storage| (storage, one.id.clone())));
        let left = left.collect();
        let first = first(&moves, &file.incident);
        Ok(Self { base, homes, left, first, standing: file, stage, merged, bounds })
    }

    /// Returns what a commit, as a controller names it, has of the proposal.
    pub(super) fn carried(&self, repository: &Repository, id: &str) -> anyhow::Result<Carries> {
        let Some(commit) = repository.commit_by_id(id) else { return Ok(Carries::Unknown) };
        let tree = repository.tree(&commit)?;
        if has_stage(&tree, &self.standing, self.stage)? && included(&tree, &self.standing)?.is_none() {
            return Ok(Carries::Yes);
        }
        // A commit of Argo CD's hydrator holds manifests, and names the commit that they were made from.
        dry_commit(&tree)?.map_or(Ok(Carries::No), |dry| self.carried(repository, &dry))
    }
}

/// Returns the commit that a hydrator's manifests were made from.
fn dry_commit(tree: &Tree<'_>) -> anyhow::Result<Option<String>> {
    let path = "hydrator.metadata";
    let Some(Entry::File { .. }) = tree.entry(path)? else { return Ok(None) };
    let metadata: serde_json::Value = serde_json::from_slice(&tree.read(path)?).unwrap_or_default();
    Ok(metadata["drySha"].as_str().map(str::to_owned))
}

/// What a branch of leeward's has of an incident.
pub(super) struct Branch {
    pub(super) stage: Stage,
    incidents: Vec<FoundIncident>,
}

impl Branch {
    /// Reads what a branch has of an incident; of one that is gone, the stage is that of its files.
    fn read(repository: &Repository, tip: &Commit, id: &str, stage: Option<Stage>) -> anyhow::Result<Self> {
        let mut incidents = incidents(&repository.tree(tip)?)?;
        incidents.retain(|one| one.incident.id == id);
        let newest = incidents.iter().map(|one| one.incident.stage).max();
        Ok(Self { stage: stage.or(newest).unwrap_or(Stage::Protect), incidents })
    }
}

/// Returns the incident by which backups left home, which an outage may have moved on several times.
fn first(moves: &[Incident], incident: &Incident) -> String {
    let is_before = |one: &&Incident| {
        one.action.is_outage()
            && one.cluster.is_same_cluster(&incident.cluster)
            && one.opened_at < incident.opened_at
            && incident.starts_at(one)
    };
    moves.iter().find(is_before).map_or_else(|| incident.id.clone(), |earlier| first(moves, earlier))
}

/// Returns the incidents that stand where leeward puts them: never one that somebody else wrote elsewhere.
fn incidents(tree: &Tree<'_>) -> anyhow::Result<Vec<FoundIncident>> {
    let files = discovery::incidents(tree, &tree.walk()?)?;
    let found =
        files.iter().filter_map(|file| Some(FoundIncident { folder: file.path.parent(), incident: file.read().ok()? }));
    Ok(found.filter(|one| placed(&one.folder, &one.incident)).collect())
}

/// Refuses the first incident file that cannot be read, of those of one incident where it is named.
fn refuse_unread(tree: &Tree<'_>, id: Option<&str>) -> anyhow::Result<()> {
    let folder = id.map(|id| format!("recovery/{id}/")).unwrap_or_default();
    for file in discovery::incidents(tree, &tree.walk()?)? {
        if let Some(why) = file.read().err().filter(|_| file.path.as_str().contains(&folder)) {
            let hint = format!("git log -p -- {}", quoted(file.path.as_str()));
            return Err(refused(format!("`{}` cannot be read: {}", file.path, why.fact)).hint(hint).into());
        }
    }
    Ok(())
}

/// Returns what became of a proposal; `None` where it was never made.
fn became(
    repository: &Repository,
    base: &Base,
    (file, stage): (&FoundIncident, Stage),
    tip: Option<&Commit>,
    args: &ProposalArgs,
) -> anyhow::Result<Option<MergedState>> {
    let holds = |bytes: &[u8]| Incident::of_bytes(bytes).is_some_and(|incident| incident.stage >= stage);
    let path = file.folder.join("incident.yaml")?;
    let short = |commit: &Commit| commit.short().to_owned();
    Ok(Some(match repository.landing(&base.commit, path.as_str(), &file.incident.id, &holds)? {
        Landing::Stands { commit, merge } => match included(&repository.tree(&base.commit)?, file)? {
            Some(kustomization) => MergedState::Inactive {
                kustomization,
                again: repair_command(&file.incident).in_repository(&args.repo, args.base.as_deref()).to_string(),
            },
            None => MergedState::Stands { commit: commit.as_ref().map(short), merge: merge.as_ref().map(short) },
        },
        Landing::TakenOut(by) => match tip {
            // Proposed again since.
            Some(tip) => MergedState::Open { tip: short(tip) },
            None => MergedState::TakenOut { by: short(&by), summary: by.summary },
        },
        Landing::Never => match tip {
            Some(tip) => MergedState::Open { tip: short(tip) },
            None if repository.is_shallow() => MergedState::CutOff,
            None => return Ok(None),
        },
    }))
}

/// Returns whether a tree has the files of an incident at a stage or a later one.
fn has_stage(tree: &Tree<'_>, file: &FoundIncident, stage: Stage) -> anyhow::Result<bool> {
    let path = file.folder.join("incident.yaml")?;
    let Some(Entry::File { .. }) = tree.entry(path.as_str())? else { return Ok(false) };
    let bytes = tree.read(path.as_str())?;
    Ok(Incident::of_bytes(&bytes).is_some_and(|incident| incident.stage >= stage))
}

/// Returns the kustomization of the root where it does not include the overlay; `None` where it does.
fn included(tree: &Tree<'_>, file: &FoundIncident) -> anyhow::Result<Option<String>> {
    let root = RepoPath::parse(&file.incident.cluster.root)?;
    let Some(path) = kustomization::in_folder(tree, &root)? else { return Ok(Some(root.to_string())) };
    let Some(discovery::Resolved { real, .. }) = discovery::resolve(tree, &path)? else {
        return Ok(Some(path.to_string()));
    };
    let read = kustomization::Kustomization::parse(&path, &tree.read(real.as_str())?)?;
    let items = file.items();
    let is_item = |text: &str| items.iter().any(|item| text.trim_start_matches("./").trim_end_matches('/') == item);
    let patches = read.field("patches").and_then(|patches| patches.as_array()).into_iter().flatten();
    let mut patches = patches.filter_map(|patch| patch["path"].as_str());
    let is_included = read.includes().any(is_item) || patches.any(is_item);
    Ok((!is_included).then(|| path.to_string()))
}
