//! Searches the history of the base branch for the commits that merged, edited or reverted an
//! incident's overlay.
//!
//! The overlay consists of a patch for the cluster and of `incident.yaml`, which records the stage
//! that the recovery has reached.

use std::sync::Arc;

use leeward_adapters::git::{Base, ChangeStatus, Commit, Repository};
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::path::RepoPath;
use leeward_core::model::yaml::has_same_values;
use leeward_kustomize::files::Files as _;

use super::files::{INCIDENT_FILE, parse_stage};

/// The history of one overlay on the base branch.
pub(super) struct OverlayHistory<'a> {
    pub(super) repository: &'a Repository,
    pub(super) base: &'a Base,
    pub(super) folder: &'a RepoPath,
    pub(super) incident: &'a Incident,
}

/// A commit that took an incident back to an earlier stage.
pub(super) struct StageRevert {
    pub(super) removed_stage: Stage,
    pub(super) commit: Commit,
}

impl OverlayHistory<'_> {
    /// Finds out when the incident reached `stage` or a later stage.
    pub(super) fn trace_stage(&self, stage: Stage) -> anyhow::Result<ChangeStatus> {
        self.trace_incident_file(&|bytes| {
            parse_stage(bytes).is_some_and(|recorded| recorded.has_reached(stage))
        })
    }

    /// Returns the commit that added the incident to the base, at any stage.
    pub(super) fn find_addition(&self) -> anyhow::Result<Option<Commit>> {
        Ok(merging_commit(self.trace_existence()?))
    }

    /// Returns the commit that removed the incident from the base.
    pub(super) fn find_removal(&self) -> anyhow::Result<Option<Commit>> {
        Ok(match self.trace_existence()? {
            ChangeStatus::Reverted(commit) => Some(commit),
            ChangeStatus::Merged { .. } | ChangeStatus::NeverMerged => None,
        })
    }

    /// Finds out when the incident file appeared or disappeared, whatever its content.
    fn trace_existence(&self) -> anyhow::Result<ChangeStatus> {
        self.trace_incident_file(&|_content| true)
    }

    /// Returns the revert, if the incident came to its current stage from a later one.
    pub(super) fn find_stage_revert(&self) -> anyhow::Result<Option<StageRevert>> {
        let current_stage = self.incident.stage;
        let trace = self.trace_incident_file(&|bytes| parse_stage(bytes) == Some(current_stage))?;
        let Some(commit) = merging_commit(trace) else {
            return Ok(None);
        };

        // Read the stage just before that commit. The first commit of a repository has no parent.
        let Ok(Some(parent)) = self.repository.previous_commit(&commit) else {
            return Ok(None);
        };
        let file = self.folder.join(INCIDENT_FILE)?;
        let Some(previous_file) = self.read_at(&parent, &file)? else {
            return Ok(None);
        };

        Ok(match parse_stage(&previous_file) {
            Some(previous_stage) if !current_stage.has_reached(previous_stage) => {
                Some(StageRevert {
                    removed_stage: previous_stage,
                    commit,
                })
            }
            _ => None,
        })
    }

    /// Names an overlay file that was deleted or edited by hand, and the commit of the edit.
    pub(super) fn describe_manual_edit(&self) -> anyhow::Result<Option<String>> {
        let tree = self.repository.tree(&self.base.commit)?;

        for file in self.overlay_files()? {
            let Ok(content) = tree.read(file.as_str()) else {
                return Ok(Some(format!("`{file}` is gone")));
            };

            // Find the commit that gave the file its current content.
            let trace = self.trace_file(&file, &|bytes| has_same_values(bytes, &content))?;

            if let Some(commit) = merging_commit(trace)
                && !self.is_generated_commit(&commit)?
                && !self.has_generated_content(&file, &content)?
            {
                return Ok(Some(format!("`{file}` by {}", describe_commit(&commit))));
            }
        }

        Ok(None)
    }

    /// Returns whether a commit comes from leeward. A squash merge can drop leeward's commit
    /// trailer, so a commit that changes all overlay files together counts too.
    fn is_generated_commit(&self, commit: &Commit) -> anyhow::Result<bool> {
        if self
            .repository
            .is_incident_commit(commit, &self.incident.id)?
        {
            return Ok(true);
        }

        for file in self.overlay_files()? {
            if !self.is_changed_by(commit, &file)? {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Returns whether a file has the content that leeward last wrote, as it does after a manual
    /// edit was reverted.
    fn has_generated_content(&self, file: &RepoPath, content: &[u8]) -> anyhow::Result<bool> {
        let stage_merge = merging_commit(self.trace_stage(self.incident.stage)?);
        let newest_with_trailer = self
            .repository
            .latest_incident_commit(&self.base.commit, &self.incident.id)?;

        // leeward's last version of the file is in one of these two commits.
        for commit in newest_with_trailer.into_iter().chain(stage_merge) {
            let earlier = self.read_at(&commit, file)?;
            if earlier.is_some_and(|earlier| has_same_values(&earlier, content))
                && self.is_generated_commit(&commit)?
            {
                return Ok(true);
            }
        }

        Ok(false)
    }

    /// Returns the content of a file in an earlier commit, in which it may have another path.
    fn read_at(&self, commit: &Commit, file: &RepoPath) -> anyhow::Result<Option<Arc<[u8]>>> {
        let tree = self.repository.tree(commit)?;
        let paths = self.repository.paths_of(&self.base.commit, file.as_str())?;
        Ok(paths.iter().find_map(|path| tree.read(path).ok()))
    }

    /// Returns whether a commit changed a file, which may have had another path then.
    fn is_changed_by(&self, commit: &Commit, file: &RepoPath) -> anyhow::Result<bool> {
        for path in self.repository.paths_of(&self.base.commit, file.as_str())? {
            if self.repository.is_changed_by(commit, &path)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn overlay_files(&self) -> anyhow::Result<[RepoPath; 2]> {
        Ok([
            self.folder.join("backup-patch.yaml")?,
            self.folder.join(INCIDENT_FILE)?,
        ])
    }

    fn trace_incident_file(
        &self,
        condition: &dyn Fn(&[u8]) -> bool,
    ) -> anyhow::Result<ChangeStatus> {
        self.trace_file(&self.folder.join(INCIDENT_FILE)?, condition)
    }

    /// Finds the commit since which the content of a file meets `condition`, or no longer does.
    fn trace_file(
        &self,
        file: &RepoPath,
        condition: &dyn Fn(&[u8]) -> bool,
    ) -> anyhow::Result<ChangeStatus> {
        self.repository.change_status(
            &self.base.commit,
            file.as_str(),
            &self.incident.id,
            condition,
        )
    }
}

/// Returns the merge commit of a change, or its own commit if it reached the base without one.
fn merging_commit(trace: ChangeStatus) -> Option<Commit> {
    match trace {
        ChangeStatus::Merged { commit, merge } => merge.or(commit),
        ChangeStatus::Reverted(_) | ChangeStatus::NeverMerged => None,
    }
}

pub(super) fn describe_commit(commit: &Commit) -> String {
    format!("{} `{}`", commit.short_id(), commit.summary)
}
