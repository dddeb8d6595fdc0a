//! The state of one incident for one cluster. The search in Git creates the record, and `status`
//! refines it with the results of builds and with pull requests.

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::git::Commit;
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::path::RepoPath;
use leeward_core::report::IncidentGitState;
use leeward_core::verify::RemovedIncident;

use super::branch_name;
use super::files::INCIDENT_FILE;

pub(crate) struct IncidentRecord {
    pub(crate) id: String,
    /// The content of `incident.yaml`, or `None` if it is unreadable.
    pub(crate) incident: Option<Incident>,
    /// The folder of the overlay, which holds the incident's patch: `<root>/recovery/<id>`.
    pub(crate) folder: RepoPath,
    pub(crate) state: IncidentGitState,
    /// Explains `state` to the user.
    pub(crate) message: String,
    pub(crate) proposed: Option<ProposedBranch>,
    /// The id of a later incident that moved the backups again.
    pub(crate) superseded_by: Option<String>,
    /// The incident as it was before one or all of its stages were reverted.
    pub(crate) before_revert: Option<Incident>,
    /// When the incident was added to the base, if the history goes back that far.
    pub(crate) merged_at: Option<Timestamp>,
    /// When the incident was removed from the base, if the history goes back that far.
    pub(super) removed_at: Option<Timestamp>,
}

impl IncidentRecord {
    /// Returns whether a revert of this incident broke the backups. Until `status` has cleared
    /// `before_revert` for the harmless ones, every revert counts.
    pub(crate) fn is_harmful_revert(&self) -> bool {
        self.before_revert.is_some()
    }

    pub(crate) fn removal(&self) -> Option<RemovedIncident<'_>> {
        Some(RemovedIncident {
            incident: self.incident.as_ref()?,
            removed_at: self.removed_at?,
        })
    }

    pub(super) fn new(
        incident: Incident,
        folder: RepoPath,
        state: IncidentGitState,
        message: String,
    ) -> Self {
        let was_removed_from_base = state == IncidentGitState::Removed;
        Self {
            id: incident.id.clone(),
            before_revert: was_removed_from_base.then(|| incident.clone()),
            incident: Some(incident),
            folder,
            state,
            message,
            proposed: None,
            superseded_by: None,
            merged_at: None,
            removed_at: None,
        }
    }

    /// Creates the record of an unreadable incident file. The id comes from its folder,
    /// `<root>/recovery/<id>`.
    pub(super) fn unreadable(folder: &RepoPath, root: &RepoPath, message: String) -> Self {
        let relative_path = folder.relative_to(root).unwrap_or_default();
        let id = relative_path.split('/').nth(1).unwrap_or(relative_path);

        Self {
            id: id.to_owned(),
            incident: None,
            folder: folder.clone(),
            state: IncidentGitState::Unreadable,
            message,
            proposed: None,
            superseded_by: None,
            before_revert: None,
            merged_at: None,
            removed_at: None,
        }
    }

    pub(crate) fn append_to_message(&mut self, detail: &str) {
        self.message.push_str("; ");
        self.message.push_str(detail);
    }

    /// Returns the name of the branch that proposed the current stage.
    pub(crate) fn branch(&self) -> String {
        let stage = self
            .incident
            .as_ref()
            .map_or(Stage::Protect, |incident| incident.stage);
        branch_name(&self.id, stage)
    }

    pub(crate) fn incident_file(&self) -> String {
        format!("{}/{INCIDENT_FILE}", self.folder)
    }

    /// Returns the folder of the kustomization that the overlay belongs to.
    pub(crate) fn root(&self) -> &str {
        let (root, _) = self
            .folder
            .as_str()
            .rsplit_once(&format!("recovery/{}", self.id))
            .unwrap_or_default();
        root.trim_end_matches('/')
    }

    /// Returns whether the overlay is merged and, as far as is known, in effect.
    pub(crate) fn is_active(&self) -> bool {
        matches!(
            self.state,
            IncidentGitState::InBase | IncidentGitState::Edited
        )
    }

    /// Returns whether `folder` holds this record's overlay.
    ///
    /// The overlay can be in a subfolder for its cluster, named `<name>` or `<namespace>.<name>`.
    /// For an unmerged incident, `self.folder` lacks that last part, so the subfolder matches too.
    pub(super) fn has_overlay_in(&self, folder: &RepoPath) -> bool {
        let Some(Incident { cluster, .. }) = &self.incident else {
            return false;
        };
        // In folder names, `-` stands for a namespace that Git does not specify.
        let namespace = if cluster.namespace.is_empty() {
            "-"
        } else {
            cluster.namespace.as_str()
        };
        let is_named_after_cluster = folder.name() == cluster.name
            || folder.name() == format!("{namespace}.{}", cluster.name);

        *folder == self.folder || (is_named_after_cluster && folder.parent() == self.folder)
    }
}

/// An unmerged branch of an incident.
#[derive(Debug, Clone)]
pub(crate) struct ProposedBranch {
    pub(crate) stage: Stage,
    pub(crate) name: String,
    /// The name to pass to Git. It starts with the remote if there is no local branch.
    pub(crate) revision: String,
    pub(crate) tip: Commit,
    /// The age of `tip`, if it is old enough for the branch to count as abandoned.
    pub(crate) stale_for: Option<SignedDuration>,
    pub(crate) is_pull_request_closed: bool,
}

impl ProposedBranch {
    pub(crate) fn is_abandoned(&self) -> bool {
        self.stale_for.is_some() || self.is_pull_request_closed
    }
}

/// Identifies the record of an incident and a cluster.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RecordKey {
    incident_id: String,
    cluster: String,
}

impl RecordKey {
    pub(super) fn new(incident: &Incident) -> Self {
        Self {
            incident_id: incident.id.clone(),
            cluster: incident.cluster.to_selector(),
        }
    }
}
