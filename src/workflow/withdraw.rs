//! Withdraws a proposal, which is one unmerged stage of an incident: deletes its local and remote
//! branch and closes its pull request.
//!
//! A merged stage is refused, and so is a branch with commits that leeward did not write.

use std::time::Duration;

use leeward_adapters::errors::to_external_failure;
use leeward_adapters::forge::{
    self, Marker, PullRequestAction, PullRequestOutcome, PullRequestState,
};
use leeward_adapters::git::{Base, BranchDeletion, Remote, Repository};
use leeward_core::failure::{Failure, refused};
use leeward_core::lifecycle::{
    self, BackupEvidence, FailbackCondition, IncidentState, Rollout, Undo,
};
use leeward_core::model::git_address::GitAddress;
use leeward_core::model::incident::{Incident, Stage};
use leeward_core::model::name::{IncidentId, closest_name};
use leeward_core::plan::new_incident_command;
use leeward_core::redact;
use leeward_core::report::{RemoteRemoval, Removal, WithdrawalReport};
use leeward_core::suggestion::{Arguments, Flag, Hint, Subcommand, SuggestedCommand};

use crate::state::incidents::{
    IncidentBranches, IncidentStages, Incidents, branch_name, incident_id_of,
};
use crate::state::{RepositoryOptions, Workspace};
use crate::workflow::shared::forges::{connect, detect_project, pull_request_result};

#[derive(Clone)]
pub(crate) struct WithdrawRequest {
    pub(crate) repository: RepositoryOptions,
    pub(crate) incident: IncidentId,
    /// `None` selects the only proposed stage.
    pub(crate) stage: Option<Stage>,
    /// `None` selects the default remote.
    pub(crate) remote: Option<String>,
    /// `None` detects the forge from the remote's address.
    pub(crate) forge: Option<forge::ForgeKind>,
    /// The time limit for each call of Git and of the forge.
    pub(crate) timeout: Duration,
}

pub(crate) struct WithdrawOutcome {
    pub(crate) report: WithdrawalReport,
    /// Set if the remote branch or the pull request remains.
    pub(crate) failure: Option<Failure>,
    pub(crate) notes: Vec<String>,
}

pub(crate) fn withdraw(request: &WithdrawRequest) -> anyhow::Result<WithdrawOutcome> {
    let workspace = Workspace::with_timeout(&request.repository, request.timeout);
    let repository = workspace.repository()?;
    let remote = fetch_remote(repository, request)?;
    if let Some(base) = find_other_base(&workspace, request)? {
        let mut request = request.clone();
        request.repository.base = Some(base);
        return withdraw(&request);
    }
    let base = workspace.base()?;

    // An unreadable branch is no error here, because deleting it fails later and names the commit
    // that broke it.
    let incidents = Incidents::read(base, None)?;
    let incident = select_incident(&incidents, request)?;
    let stages = IncidentStages::read(&incidents, incident.as_str())?;

    Withdrawal {
        request,
        incident,
        repository,
        remote,
        base: base.revision.clone(),
        branches: incidents.branches,
        stages,
    }
    .run()
}

/// Returns the base that a branch of the incident records, unless that is the default or the request names one.
fn find_other_base(
    workspace: &Workspace,
    request: &WithdrawRequest,
) -> anyhow::Result<Option<String>> {
    if request.repository.base.is_some() {
        return Ok(None);
    }

    let repository = workspace.repository()?;
    let branches = repository.leeward_branches()?;
    let id = request.incident.as_str();
    match branches
        .iter()
        .find(|(name, _)| incident_id_of(name) == Some(id))
    {
        Some((_, tip)) => repository.find_other_base(tip, &workspace.base()?.revision.commit),
        None => Ok(None),
    }
}

/// Returns the requested incident. If that has nothing to withdraw, returns the buffer or failover
/// of the same outage that has.
fn select_incident(
    incidents: &Incidents<'_>,
    request: &WithdrawRequest,
) -> anyhow::Result<IncidentId> {
    let branches = &incidents.branches;
    let has_proposal = |id: &str| {
        Stage::ALL
            .into_iter()
            .filter(|stage| request.stage.is_none_or(|requested| requested == *stage))
            .any(|stage| branches.open_tips.contains_key(&branch_name(id, stage)))
    };
    let requested = request.incident.as_str();
    // An unreadable branch is not among the open ones, but it is what the user has to hear about.
    if has_proposal(requested) || !branches.findings.is_empty() {
        return Ok(request.incident.clone());
    }

    let mut linked = Vec::from_iter(incidents.find_linked_ids(requested)?);
    linked.retain(|id| has_proposal(id));
    match linked.as_slice() {
        [] => Ok(request.incident.clone()),
        [only] => Ok(IncidentId::parse(only)?),
        [first, ..] => {
            let message = format!(
                "incident `{requested}` has several proposals, under the ids `{}`",
                linked.join("`, `")
            );
            let withdraw = SuggestedCommand::leeward(Subcommand::Withdraw).operand(first);
            Err(refused(message).hint(withdraw).into())
        }
    }
}

/// Fetches from the remote and returns it. Returns `None` for a repository without remotes.
fn fetch_remote<'a>(
    repository: &'a Repository,
    request: &WithdrawRequest,
) -> anyhow::Result<Option<Remote<'a>>> {
    if request.remote.is_none() && repository.remotes()?.is_empty() {
        return Ok(None);
    }

    let remote = repository.open_remote(request.remote.as_deref(), request.timeout)?;
    remote.fetch_base_and_proposals(
        request
            .repository
            .base
            .as_deref()
            .map(|base| remote.short_branch_name(base)),
    )?;
    Ok(Some(remote))
}

/// A request together with the state of Git before anything is deleted.
struct Withdrawal<'a> {
    request: &'a WithdrawRequest,
    incident: IncidentId,
    repository: &'a Repository,
    remote: Option<Remote<'a>>,
    base: Base,
    branches: IncidentBranches,
    stages: IncidentStages,
}

impl Withdrawal<'_> {
    fn run(&self) -> anyhow::Result<WithdrawOutcome> {
        let stage = self.select_stage()?;
        let branch = branch_name(self.incident.as_str(), stage);
        let deletion = self
            .repository
            .withdraw(&branch, &self.base.name, self.remote.as_ref())?;

        let mut notes = Vec::new();
        let (pull_request, forge_failure) =
            match self.close_pull_request(&branch, stage, &deletion, &mut notes) {
                Ok(pull_request) => (pull_request, None),
                Err(error) => (None, Some(to_external_failure(&error))),
            };

        let was_closed = pull_request
            .as_ref()
            .is_some_and(|result| result.action == PullRequestAction::Closed);
        let was_withdrawn =
            deletion.local_tip.is_some() || deletion.remote_tip.is_some() || was_closed;
        // Nothing was open and no stage was named, so the user must mean the merged stage.
        if !was_withdrawn
            && self.request.stage.is_none()
            && let Some(merged) = self.stages.latest_merged()
        {
            return Err(self.already_merged_error(merged.stage).into());
        }

        // Either the id is mistyped or the proposal is already gone. Listing the open incidents
        // helps in both cases.
        let found_nothing = !was_withdrawn && deletion.failure.is_none() && forge_failure.is_none();
        let open_ids = if found_nothing {
            self.open_incident_ids()
        } else {
            Vec::new()
        };

        // `Protect` is the first stage. Without it, nothing deals with the outage any more.
        let needs_new_plan = stage == Stage::Protect && was_withdrawn && forge_failure.is_none();

        let report = WithdrawalReport {
            incident: self.incident.to_string(),
            stage,
            branch,
            commit: deletion
                .remote_tip
                .as_ref()
                .or(deletion.local_tip.as_ref())
                .map(|commit| commit.id.clone()),
            local: if deletion.local_tip.is_some() {
                Removal::Removed
            } else {
                Removal::Absent
            },
            remote: self
                .remote
                .as_ref()
                .map(|remote| describe_remote(remote, &deletion)),
            pull_request: pull_request
                .map(|result| pull_request_result(&result.pull, result.action)),
            next: Some(self.suggest_next(open_ids.first(), needs_new_plan)),
            open_incidents: open_ids,
        };

        // The first failure decides the exit code. A second one becomes a note.
        let mut failures = deletion.failure.into_iter().chain(forge_failure);
        let failure = failures.next();
        notes.extend(failures.map(|failure| failure.message));
        Ok(WithdrawOutcome {
            report,
            failure,
            notes,
        })
    }

    fn select_stage(&self) -> Result<Stage, Failure> {
        match (self.request.stage, self.stages.proposed.as_slice()) {
            // This includes a merged stage that is proposed again, as a repair.
            (Some(stage), proposed) if proposed.contains(&stage) => Ok(stage),
            (Some(stage), _) if self.stages.is_merged(stage) => {
                Err(self.already_merged_error(stage))
            }
            (Some(stage), _) => Ok(stage),
            (None, [only]) => Ok(*only),
            // No stage is known to be proposed, but the next one may still have a pull request
            // or an unreadable branch.
            (None, []) => {
                let first_unmerged = Stage::ALL
                    .into_iter()
                    .find(|stage| !self.stages.is_merged(*stage));
                first_unmerged.ok_or_else(|| self.already_merged_error(Stage::Cleanup))
            }
            (None, [.., latest]) => {
                let message = format!("several stages of `{}` are proposed", self.incident);
                Err(refused(message).hint(Hint::flag(Flag::STAGE, latest.as_str())))
            }
        }
    }

    fn already_merged_error(&self, stage: Stage) -> Failure {
        let message = format!(
            "stage {} of `{}` is merged into {}",
            stage.as_str(),
            self.incident,
            self.base.name
        );
        let nothing_to_withdraw = || {
            refused(format!("{message}: there is nothing to withdraw"))
                .hint(self.command_for_incident(Subcommand::Status))
        };
        let Some(incident) = self.stages.latest_merged() else {
            return nothing_to_withdraw();
        };

        let state = IncidentState::new(incident, incident.pitr.was_enabled);
        match lifecycle::undo(state, Rollout::Merged(BackupEvidence::Unknown)) {
            // `propose` refuses that failback until a backup has succeeded on the original storage.
            Undo::Failback(FailbackCondition::BackupOnOriginalStorage)
                if self.stages.incident_to_undo == incident.id
                    && incident.writes_to_target()
                    && let Some(storage) = incident.original_storages().first() =>
            {
                let test_backup = self
                    .command_for_incident(Subcommand::Verify)
                    .switch(Flag::TEST_BACKUP)
                    .flag(Flag::TEST_STORAGE, storage);
                refused(format!(
                    "{message}: only a failback takes it back, once a backup has succeeded on `{storage}`"
                ))
                .hint(test_backup)
            }
            Undo::Failback(_) => {
                let id = &self.stages.incident_to_undo;
                let mut failback = SuggestedCommand::leeward(Subcommand::Propose)
                    .flag(Flag::INCIDENT, id)
                    .flag(Flag::STAGE, Stage::Failback.as_str());
                // An earlier incident can have more clusters than this one.
                if *id != incident.id {
                    failback = failback.append(&select_clusters(&self.stages.merged));
                }
                refused(format!("{message}: only another proposal takes it back")).hint(failback)
            }
            Undo::NewIncident => {
                let Some(storage) = incident.affected.storages.first() else {
                    return nothing_to_withdraw();
                };
                let merged = self.stages.merged.iter();
                let failed_back = merged.filter(|other| other.stage == incident.stage);
                let plan = new_incident_command(
                    incident.action,
                    storage,
                    &incident.destination.target,
                    &incident.settings,
                )
                .append(&select_clusters(failed_back));
                refused(format!("{message}: only a new incident takes it back")).hint(plan)
            }
            Undo::Withdraw | Undo::Revert | Undo::LaterIncidentFirst | Undo::Nothing => {
                nothing_to_withdraw()
            }
        }
    }

    fn close_pull_request(
        &self,
        branch: &str,
        stage: Stage,
        deletion: &BranchDeletion,
        notes: &mut Vec<String>,
    ) -> anyhow::Result<Option<PullRequestOutcome>> {
        // A remote that is a local path has no pull requests.
        let Some(remote) = self
            .remote
            .as_ref()
            .filter(|remote| GitAddress::parse(remote.url()).is_some())
        else {
            return Ok(None);
        };

        let timeout = self.request.timeout;
        let forge = match detect_project(remote, self.request.forge)
            .and_then(|project| connect(project, timeout))
        {
            Ok(forge) => forge,
            // A branch that is not on the remote usually has no pull request either.
            Err(error) if deletion.remote_tip.is_none() && deletion.failure.is_none() => {
                notes.push(format!(
                    "pull requests of `{branch}` were not looked for: {}",
                    error.message
                ));
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };

        let marker = Marker::new(&self.incident, stage);
        let Some(result) =
            forge.close(branch, remote.short_branch_name(&self.base.name), &marker)?
        else {
            return Ok(None);
        };

        if deletion.remote_tip.is_some() && self.was_merged_since_fetch(&result.pull.state)? {
            let message = format!("the pull request of `{branch}` was merged in the meantime");
            return Err(refused(message)
                .hint(self.command_for_incident(Subcommand::Status))
                .into());
        }

        Ok(Some(result))
    }

    /// Returns whether a pull request has a merge that the fetched base lacks, or may lack.
    fn was_merged_since_fetch(&self, state: &PullRequestState) -> anyhow::Result<bool> {
        Ok(match state {
            PullRequestState::Merged {
                commit: Some(commit),
            } => !self.repository.has_ancestor_id(&self.base.commit, commit)?,
            PullRequestState::Merged { commit: None } => true,
            PullRequestState::Open | PullRequestState::Draft | PullRequestState::Closed => false,
        })
    }

    /// Returns the incidents that have an unmerged branch, starting with the id most similar to the
    /// requested one.
    fn open_incident_ids(&self) -> Vec<String> {
        let mut ids: Vec<&str> = self.branches.open_incident_ids().into_iter().collect();
        let most_similar = closest_name(self.incident.as_str(), ids.iter().copied());
        // `false` sorts first, and the other ids keep their order.
        ids.sort_by_key(|id| Some(*id) != most_similar);
        ids.into_iter().map(str::to_owned).collect()
    }

    fn suggest_next(&self, similar_id: Option<&String>, needs_new_plan: bool) -> Hint {
        let command = match (similar_id, &self.stages.failed_storage) {
            (Some(id), _) => SuggestedCommand::leeward(Subcommand::Withdraw)
                .operand(id)
                .optional_flag(Flag::REMOTE, self.request.remote.as_ref()),
            // Backups still go to the failed storage.
            (None, Some(storage)) if needs_new_plan => {
                SuggestedCommand::leeward(Subcommand::Plan).flag(Flag::STORAGE, storage)
            }
            (None, _) => SuggestedCommand::leeward(Subcommand::Status),
        };

        Hint::from(self.request.repository.apply_to(command))
            .redacted(redact::redact_url_credentials)
    }

    fn command_for_incident(&self, subcommand: Subcommand) -> SuggestedCommand {
        SuggestedCommand::leeward(subcommand).flag(Flag::INCIDENT, &self.incident)
    }
}

/// Returns a `--cluster` flag for the cluster of each incident file.
fn select_clusters<'a>(incidents: impl IntoIterator<Item = &'a Incident>) -> Arguments {
    let mut flags = Arguments::new();
    for incident in incidents {
        flags = flags.flag(Flag::CLUSTER, incident.cluster.to_selector());
    }
    flags
}

fn describe_remote(remote: &Remote<'_>, deletion: &BranchDeletion) -> RemoteRemoval {
    let removal = match (&deletion.remote_tip, &deletion.failure) {
        (Some(_), _) => Removal::Removed,
        (None, Some(_)) => Removal::Failed,
        (None, None) => Removal::Absent,
    };

    RemoteRemoval {
        name: remote.name().to_owned(),
        removal,
    }
}
