//! Creates incident records from three sources: the base branch, leeward's unmerged branches, and
//! the history of incidents that were merged and removed again.
//!
//! There is one record for each incident and cluster. An incident goes through stages (protect,
//! resume, failback, cleanup), and each stage is proposed on a branch of its own.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::git::{Base, ChangeStatus, Repository};
use leeward_core::discovery::{self, IncidentFile};
use leeward_core::lifecycle::has_resume_stage;
use leeward_core::model::finding::Finding;
use leeward_core::model::incident::{FoundIncident, Incident, Stage};
use leeward_core::model::path::RepoPath;
use leeward_core::report::{IncidentGitState, format_duration};

use super::branches::{IncidentBranches, branch_name, incident_id_of};
use super::closed::list_removed_files;
use super::files::{INCIDENT_FILE, read_overlays, read_stage};
use super::history::{OverlayHistory, StageRevert, describe_commit};
use super::open_branch::OpenBranch;
use super::record::{IncidentRecord, ProposedBranch, RecordKey};
use super::{Incidents, describe_misplaced, is_overlay_folder};
use crate::state::Deployment;

/// A branch without a new commit for this long counts as abandoned.
const ABANDONED_AFTER: SignedDuration = SignedDuration::from_hours(7 * 24);

pub(super) struct IncidentSearch<'a> {
    deployment: &'a Deployment,
    repository: &'a Repository,
    base: &'a Base,
    branches: &'a IncidentBranches,
    now: Timestamp,
    /// The branch name and incident file of the latest proposed stage of each record.
    latest_proposals: BTreeMap<RecordKey, (&'a str, &'a Incident)>,
    open_branches: BTreeMap<&'a str, OpenBranch<'a>>,
}

impl<'a> IncidentSearch<'a> {
    pub(super) fn new(incidents: &'a Incidents<'a>, now: Timestamp) -> Self {
        let Incidents {
            deployment,
            repository,
            base,
            branches,
            ..
        } = incidents;

        let mut latest_proposals: BTreeMap<RecordKey, (&str, &Incident)> = BTreeMap::new();
        for (branch, incident) in &branches.open {
            let key = RecordKey::new(incident);
            let is_latest_so_far = latest_proposals
                .get(&key)
                .is_none_or(|(_, other)| incident.stage.has_reached(other.stage));
            if is_latest_so_far {
                latest_proposals.insert(key, (branch, incident));
            }
        }

        let open_branches = branches.open_tips.iter().map(|(name, tip)| {
            let name = name.as_str();
            (name, OpenBranch::new(repository, &base.commit, name, tip))
        });

        Self {
            deployment,
            repository,
            base,
            branches,
            now,
            latest_proposals,
            open_branches: open_branches.collect(),
        }
    }

    /// Returns the incidents of the base, and a finding for each incident file in an unexpected
    /// folder.
    pub(super) fn find_merged(
        &self,
        files: &[IncidentFile],
    ) -> anyhow::Result<(Vec<IncidentRecord>, Vec<Finding>)> {
        let mut records = Vec::new();
        let mut findings = Vec::new();

        for file in files {
            let folder = file.path.parent();
            match file.parse() {
                Ok(incident) if is_overlay_folder(&folder, &incident) => {
                    records.push(self.merged_record(&folder, &incident)?);
                }
                Ok(incident) => findings.push(describe_misplaced(file, &incident)),
                Err(error) => {
                    let message = format!("`{}` cannot be read: {}", file.path, error.message);
                    records.push(IncidentRecord::unreadable(&folder, &file.root, message));
                }
            }
        }

        Ok((records, findings))
    }

    fn merged_record(
        &self,
        folder: &RepoPath,
        incident: &Incident,
    ) -> anyhow::Result<IncidentRecord> {
        let history = self.history(folder, incident);
        let (state, message) = match history.describe_manual_edit()? {
            Some(edit) => (
                IncidentGitState::Edited,
                format!("in {}, edited by hand since: {edit}", self.base.name),
            ),
            None => (
                IncidentGitState::InBase,
                format!("in {}{}", self.base.name, merge_suffix(&history)?),
            ),
        };

        let mut record = IncidentRecord::new(incident.clone(), folder.clone(), state, message);

        let proposed = match self.latest_proposals.get(&RecordKey::new(incident)) {
            Some((branch, proposal)) => Some(self.proposed_branch(branch, proposal.stage)?),
            None => self
                .find_repair_branch(&history)?
                .or(self.find_cleanup_branch(folder, incident)?),
        };
        if let Some(branch) = &proposed
            && branch.is_abandoned()
        {
            record.append_to_message(&format!(
                "{} is proposed{}",
                branch.name,
                staleness_suffix(branch)
            ));
        }

        record.proposed = proposed;

        // An incident may be back at its first stage because a later stage was reverted.
        if incident.stage == Stage::Protect
            && has_resume_stage(incident)
            && let Some(StageRevert {
                removed_stage,
                commit,
            }) = history.find_stage_revert()?
        {
            record.append_to_message(&format!(
                "{} took stage {} out",
                describe_commit(&commit),
                removed_stage.as_str()
            ));
            record.before_revert = Some(Incident {
                stage: removed_stage,
                ..incident.clone()
            });
        }

        if let Some(commit) = history.find_addition()? {
            record.merged_at = Some(self.repository.commit_time(&commit)?);
        }

        Ok(record)
    }

    /// Finds a branch that proposes the cleanup. It has no incident file that could name its stage,
    /// because it deletes the one in `folder`.
    fn find_cleanup_branch(
        &self,
        folder: &RepoPath,
        incident: &Incident,
    ) -> anyhow::Result<Option<ProposedBranch>> {
        let branch = branch_name(&incident.id, Stage::Cleanup);
        let Some(open) = self.open_branches.get(branch.as_str()) else {
            return Ok(None);
        };
        let Some(merge_base) = open.merge_base()? else {
            return Ok(None);
        };

        let file = folder.join(INCIDENT_FILE)?;
        let stage_at_start = read_stage(&self.repository.tree(merge_base)?, file.as_str())?;
        let stage_at_tip = read_stage(&self.repository.tree(open.tip)?, file.as_str())?;
        let removes_current_stage =
            stage_at_start == Some(incident.stage) && stage_at_tip.is_none();
        if !removes_current_stage {
            return Ok(None);
        }

        self.proposed_branch(&branch, Stage::Cleanup).map(Some)
    }

    /// Finds a branch that proposes the merged stage again: it starts after the merge and changes
    /// the cluster's root.
    fn find_repair_branch(
        &self,
        history: &OverlayHistory<'_>,
    ) -> anyhow::Result<Option<ProposedBranch>> {
        let incident = history.incident;
        let branch = branch_name(&incident.id, incident.stage);
        let Some(open) = self.open_branches.get(branch.as_str()) else {
            return Ok(None);
        };
        let Some(merge) = history.find_addition()? else {
            return Ok(None);
        };

        let root = RepoPath::parse(&incident.cluster.root)?;
        if !open.changes_folder(&root)? || !open.contains(&merge)? {
            return Ok(None);
        }

        self.proposed_branch(&branch, incident.stage).map(Some)
    }

    fn proposed_branch(&self, name: &str, stage: Stage) -> anyhow::Result<ProposedBranch> {
        let open = &self.open_branches[name];
        let tip = open.tip.clone();
        let age = self.now.duration_since(self.repository.commit_time(&tip)?);

        Ok(ProposedBranch {
            stage,
            name: name.to_owned(),
            revision: open.revision()?.clone(),
            tip,
            stale_for: (age > ABANDONED_AFTER).then_some(age),
            is_pull_request_closed: false,
        })
    }

    /// Returns the incidents on unmerged branches, except the `known` ones.
    pub(super) fn find_proposed(
        &self,
        known: &BTreeSet<RecordKey>,
    ) -> anyhow::Result<Vec<IncidentRecord>> {
        let mut records = Vec::new();

        for (key, &(name, incident)) in &self.latest_proposals {
            if known.contains(key) {
                continue;
            }

            let branch = self.proposed_branch(name, incident.stage)?;
            let folder = RepoPath::parse(&incident.cluster.root)?
                .join("recovery")?
                .join(&incident.id)?;
            let state = if branch.is_abandoned() {
                IncidentGitState::Abandoned
            } else {
                IncidentGitState::Proposed
            };

            let staleness = staleness_suffix(&branch);
            let removal = removal_suffix(&self.history(&folder, incident))?;
            let message = format!(
                "proposed on {name}{staleness}, not in {}{removal}",
                self.base.name
            );

            let record = IncidentRecord::new(incident.clone(), folder, state, message);
            records.push(IncidentRecord {
                proposed: Some(branch),
                ..record
            });
        }

        Ok(records)
    }

    /// Returns the incidents that were merged and removed again, except the `known` ones, each at
    /// its latest stage.
    pub(super) fn find_removed(
        &self,
        known: &BTreeSet<RecordKey>,
    ) -> anyhow::Result<Vec<IncidentRecord>> {
        let mut records = self.find_on_merged_branches(known)?;

        let tree = self.repository.tree(&self.base.commit)?;

        // Forges often delete merged branches, so the recent history is searched too.
        for file in list_removed_files(self.repository, self.base, self.now)? {
            let Some(incident) = Incident::from_bytes(&file.bytes) else {
                continue;
            };
            let Ok(path) = RepoPath::parse(&file.path) else {
                continue;
            };

            let incident = self.deployment.update_incident(incident);

            // This file was a copy, or the incident has been merged or proposed again.
            if known.contains(&RecordKey::new(&incident)) {
                continue;
            }

            let incident =
                discovery::follow_moved_root(&tree, &path, &incident).unwrap_or(incident);
            let folder = path.parent();
            let key = RecordKey::new(&incident);
            if known.contains(&key)
                || !is_overlay_folder(&folder, &incident)
                || covers_stage(records.get(&key), incident.stage)
            {
                continue;
            }

            // This file has a later stage than any record so far, and replaces that record. The
            // record's message is kept, because it may name the merged branch.
            let message = match records.get(&key) {
                Some(earlier) => earlier.message.clone(),
                None => format!(
                    "it was in {}; {} removed it",
                    self.base.name,
                    describe_commit(&file.commit)
                ),
            };

            records.insert(
                key,
                IncidentRecord::new(incident, folder, IncidentGitState::Removed, message),
            );
        }

        let mut removed = Vec::new();
        for mut record in records.into_values() {
            let file = record.incident_file();
            if !self.repository.was_moved_away(&self.base.commit, &file)? {
                self.read_removal(&mut record)?;
                removed.push(record);
            }
        }

        clear_settled_reverts(&mut removed);
        Ok(removed)
    }

    /// Records when the incident was removed, and whether a revert did that, as opposed to a cleanup
    /// or a failback.
    fn read_removal(&self, record: &mut IncidentRecord) -> anyhow::Result<()> {
        let Some(incident) = &record.incident else {
            return Ok(());
        };
        let Some(commit) = self.history(&record.folder, incident).find_removal()? else {
            return Ok(());
        };

        record.removed_at = Some(self.repository.commit_time(&commit)?);
        let file = record.incident_file();
        if self.repository.is_deleted_by_final_stage(&commit, &file)? {
            record.before_revert = None;
        }
        Ok(())
    }

    /// Returns the incidents whose branch was merged, except the `known` ones. The base must have
    /// lost them since.
    fn find_on_merged_branches(
        &self,
        known: &BTreeSet<RecordKey>,
    ) -> anyhow::Result<BTreeMap<RecordKey, IncidentRecord>> {
        let mut records = BTreeMap::new();

        for (branch, tip) in &self.branches.merged_tips {
            let Some(id) = incident_id_of(branch) else {
                continue;
            };
            let overlays = read_overlays(&self.repository.tree(tip)?, id)?;
            for FoundIncident { folder, incident } in self.deployment.update_overlays(overlays) {
                let key = RecordKey::new(&incident);
                if known.contains(&key) || covers_stage(records.get(&key), incident.stage) {
                    continue;
                }

                let removal = removal_suffix(&self.history(&folder, &incident))?;
                let message = format!(
                    "{branch} was merged, but is no longer in {}{removal}",
                    self.base.name
                );
                records.insert(
                    key,
                    IncidentRecord::new(incident, folder, IncidentGitState::Removed, message),
                );
            }
        }

        Ok(records)
    }

    fn history<'b>(&'b self, folder: &'b RepoPath, incident: &'b Incident) -> OverlayHistory<'b> {
        OverlayHistory {
            repository: self.repository,
            base: self.base,
            folder,
            incident,
        }
    }
}

/// Marks a revert as harmless if another incident for the same cluster and storage has run to its
/// end since then.
fn clear_settled_reverts(removed: &mut [IncidentRecord]) {
    let mut reverted = Vec::new();
    let mut finished: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for record in removed {
        if record.is_harmful_revert() {
            reverted.push(record);
        } else if let Some(removal) = record.removal() {
            let cluster = removal.incident.cluster.group_key();
            finished.entry(cluster).or_default().push(removal);
        }
    }

    for record in reverted {
        if let Some(revert) = record.removal()
            && let Some(others) = finished.get(&revert.incident.cluster.group_key())
            && others
                .iter()
                .any(|other| revert.is_settled_by_incident(other))
        {
            record.before_revert = None;
        }
    }
}

/// Returns whether there already is a record at `stage` or a later one.
fn covers_stage(record: Option<&IncidentRecord>, stage: Stage) -> bool {
    let incident = record.and_then(|record| record.incident.as_ref());
    incident.is_some_and(|incident| incident.stage.has_reached(stage))
}

// Each suffix below continues a message, and is empty if there is nothing to add.

fn merge_suffix(history: &OverlayHistory<'_>) -> anyhow::Result<String> {
    let ChangeStatus::Merged { commit, merge } = history.trace_stage(history.incident.stage)?
    else {
        return Ok(String::new());
    };

    let since = commit.map_or_default(|commit| format!(" since {}", commit.short_id()));
    let merged_by = merge.map_or_default(|merge| format!(", merged by {}", merge.short_id()));
    Ok(since + &merged_by)
}

fn removal_suffix(history: &OverlayHistory<'_>) -> anyhow::Result<String> {
    let removal = history.find_removal()?;
    Ok(removal.map_or_default(|commit| format!("; {} removed it", describe_commit(&commit))))
}

fn staleness_suffix(branch: &ProposedBranch) -> String {
    branch
        .stale_for
        .map_or_default(|age| format!(" and unchanged for {}", format_duration(age.as_secs())))
}
