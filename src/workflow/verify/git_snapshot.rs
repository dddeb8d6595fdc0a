//! The Git side of one poll: the proposal (leeward's commit for one stage of an incident and one
//! cluster), and that cluster as the base branch builds it. The base is the branch that Flux or
//! Argo CD applies.

use anyhow::Context as _;
use leeward_adapters::git::Base;
use leeward_adapters::threads::memo::Memo;
use leeward_core::fleet::Fleet;
use leeward_core::verify::{self, Check, DesiredCluster, ExpectedChange, MergedState};

use super::PollOptions;
use super::desired::build_desired_cluster;
use crate::state::incidents::Proposal;
use crate::state::{Deployment, Workspace};

pub(super) struct GitSnapshot<'a> {
    pub(super) options: &'a PollOptions,
    pub(super) workspace: &'a Workspace,
    pub(super) proposal: &'a Proposal,
    pub(super) desired: &'a DesiredCluster,
    /// Shared by the clusters of one poll.
    pub(super) applied_commits: &'a Memo<String, Deployment>,
    /// All clusters of the base.
    pub(super) fleet: &'a Fleet,
}

impl GitSnapshot<'_> {
    pub(super) fn expected_change(&self) -> ExpectedChange<'_> {
        let storages = match &self.options.storage {
            Some(requested) => std::slice::from_ref(requested),
            None => &self.proposal.target_storages,
        };

        ExpectedChange {
            incident: self.proposal.incident(),
            stage: self.proposal.stage,
            desired: self.desired,
            storages,
            merged_at: self.proposal.bounds.merged_at,
            digest: &self.proposal.bounds.change_digest,
        }
    }

    /// Checks that the proposal's files (its overlay) are merged, and that the built cluster has
    /// their settings.
    pub(super) fn check_merged(&self) -> Check {
        let mut merge = self.proposal.merge.clone();
        if matches!(merge.state, MergedState::Active { .. })
            && let Some(reason) =
                verify::find_missing_change(self.proposal.incident(), &self.desired.cluster.backup)
        {
            merge.state = MergedState::WithoutEffect {
                folder: self.proposal.overlay.folder.to_string(),
                reason,
            };
        }

        verify::check_merged(&merge)
    }

    /// Returns whether a commit is known to build the same cluster object as the base.
    pub(super) fn builds_like_base(&self, commit_id: &str) -> bool {
        if commit_id == self.proposal.base.commit.id {
            return true;
        }

        self.build_at(commit_id)
            .is_ok_and(|other| other.has_same_manifests(self.desired))
    }

    fn build_at(&self, commit_id: &str) -> anyhow::Result<DesiredCluster> {
        let commit = self
            .workspace
            .repository()?
            .commit_by_id(commit_id)
            .context("the commit was not fetched")?;
        let revision = Base {
            name: commit.id.clone(),
            commit,
        };
        let deployment = self.applied_commits.get_or_init(revision.name.clone(), || {
            self.workspace.separate_deployment(&revision)
        });
        build_desired_cluster(
            &deployment,
            &self.proposal.incident().cluster,
            &self.options.overrides,
            &self.workspace.builder(),
        )
    }
}
