//! Looks up the pull requests of leeward's branches on the forge (GitHub, GitLab or Gitea).

use std::collections::BTreeMap;
use std::time::Duration;

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::forge::{self, Forge, Marker, PullRequest, PullRequestState};
use leeward_adapters::git::{Base, Repository};
use leeward_core::failure::Failure;
use leeward_core::model::name::IncidentId;
use leeward_core::report::{IncidentGitState, ProposalStatus, PullRequestStatus};

use crate::state::incidents::{IncidentRecord, ProposedBranch, branch_name};
use crate::workflow::shared::forges::{self, state_name};

pub(crate) struct PullRequestLookup {
    /// Whether to contact the forge. Links for opening a pull request are computed either way.
    pub(crate) is_enabled: bool,
    /// `None` selects the default remote.
    pub(crate) remote: Option<String>,
    /// `None` detects the forge from the remote's address.
    pub(crate) forge: Option<forge::ForgeKind>,
    pub(crate) timeout: Duration,
}

#[derive(Default)]
pub(super) struct PullRequests {
    by_branch: BTreeMap<String, PullRequest>,
    compare_urls: BTreeMap<String, String>,
    /// The error that ended the lookup early. The results before it are kept.
    pub(super) failure: Option<Failure>,
}

impl PullRequests {
    pub(super) fn read(
        repository: &Repository,
        base: &Base,
        records: &[IncidentRecord],
        lookup: &PullRequestLookup,
    ) -> Self {
        let mut pull_requests = Self::default();

        // Errors, such as a repository without a forge, count only if the user asked for pull
        // requests.
        if let Err(error) = pull_requests.load(repository, base, records, lookup)
            && lookup.is_enabled
        {
            pull_requests.failure = Some(to_external_failure(&error));
        }

        pull_requests
    }

    fn load(
        &mut self,
        repository: &Repository,
        base: &Base,
        records: &[IncidentRecord],
        lookup: &PullRequestLookup,
    ) -> anyhow::Result<()> {
        let remote = repository.open_remote(lookup.remote.as_deref(), lookup.timeout)?;
        let project = forges::detect_project(&remote, lookup.forge)?;
        let base_branch = remote.short_branch_name(&base.name);

        for branch in records.iter().filter_map(|record| record.proposed.as_ref()) {
            self.compare_urls.insert(
                branch.name.clone(),
                project.compare_url(base_branch, &branch.name),
            );
        }

        if lookup.is_enabled {
            self.query_forge(
                &forges::connect(project, lookup.timeout)?,
                base_branch,
                records,
            )?;
        }

        Ok(())
    }

    /// Finds the pull requests of the current and the proposed stage of each incident.
    fn query_forge(
        &mut self,
        forge: &Forge,
        base_branch: &str,
        records: &[IncidentRecord],
    ) -> anyhow::Result<()> {
        let mut stages = Vec::new();
        for record in records {
            if let Some(incident) = &record.incident {
                stages.push((&record.id, incident.stage));
            }
            if let Some(branch) = &record.proposed {
                stages.push((&record.id, branch.stage));
            }
        }

        // The clusters of an incident share their pull requests, so look each one up only once.
        stages.sort_by_key(|&(id, stage)| (id, stage.position()));
        stages.dedup();

        for (id, stage) in stages {
            let branch = branch_name(id, stage);
            let marker = Marker::new(&IncidentId::parse(id)?, stage);
            if let Some(pull_request) = forge.find(&branch, base_branch, &marker)? {
                self.by_branch.insert(branch, pull_request);
            }
        }

        Ok(())
    }

    pub(super) fn to_report(&self, branch: &str) -> Option<PullRequestStatus> {
        let PullRequest {
            number, url, state, ..
        } = self.by_branch.get(branch)?;
        Some(PullRequestStatus {
            number: *number,
            url: url.clone(),
            state: state_name(state).to_owned(),
        })
    }

    pub(super) fn proposal_status(
        &self,
        repository: &Repository,
        branch: &ProposedBranch,
    ) -> anyhow::Result<ProposalStatus> {
        let pull_request = self.to_report(&branch.name);

        Ok(ProposalStatus {
            stage: branch.stage,
            branch: branch.name.clone(),
            is_abandoned: branch.is_abandoned(),
            commit: branch.tip.id.clone(),
            committed_at: repository.commit_time(&branch.tip)?.to_string(),
            compare_url: if pull_request.is_none() {
                self.compare_url(&branch.name)
            } else {
                None
            },
            pull_request,
        })
    }

    /// Returns the web page on which the user can open a pull request for a branch.
    pub(super) fn compare_url(&self, branch: &str) -> Option<String> {
        self.compare_urls.get(branch).cloned()
    }

    /// Marks a proposal as abandoned if its pull request was closed without a merge.
    pub(super) fn mark_closed(&self, records: &mut [IncidentRecord]) {
        for record in records {
            let Some(branch) = &mut record.proposed else {
                continue;
            };

            let Some(PullRequest {
                number,
                state: PullRequestState::Closed,
                ..
            }) = self.by_branch.get(&branch.name)
            else {
                continue;
            };

            branch.is_pull_request_closed = true;

            if matches!(
                record.state,
                IncidentGitState::Proposed | IncidentGitState::Abandoned
            ) {
                record.state = IncidentGitState::Abandoned;
                record.append_to_message(&format!("pull request {number} was closed"));
            } else {
                // The incident is already in the base branch, so its own state does not change.
                let detail = format!("pull request {number} of {} was closed", branch.name);
                record.append_to_message(&detail);
            }
        }
    }
}
