//! Keeps the pull requests that await approval mergeable, and their descriptions up to date.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use leeward_adapters::errors::to_failure;
use leeward_adapters::forge::{Forge, Marker};
use leeward_adapters::git::{BranchMerge, ProposalTrailer, Remote};
use leeward_core::advance::Reason;
use leeward_core::advance::controller::Review;
use leeward_core::failure::{Failure, FailureKind, refused};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::incident::Stage;
use leeward_core::model::name::IncidentId;
use leeward_core::report::{AdvanceStep, FindingReport, PullRequestStatus, StepKind};

use super::failures::standalone_hint;
use super::holds::{self, Obstacle};
use super::outcome::Outcome;
use super::proposal_spec::ProposalSpec;
use super::run_log::RunLog;
use super::snapshot::Snapshot;
use super::task::Task;
use crate::state::incidents::{branch_name, parse_branch_name};
use crate::workflow::propose::{OpenProposal, Replanned};
use crate::workflow::shared::new_plan::announce_new_plan;

/// The state of a pull request after its refresh.
enum PullState {
    /// Nothing is known to stand in the way of its merge.
    Mergeable,
    /// This run does not know, so an earlier warning still holds.
    Unknown,
    /// Git can merge it, but a guard refuses the change now.
    Refused(Failure),
    /// Its branch needs a commit that this run could not make.
    Blocked(Failure),
    /// It has a conflict that this run could not resolve.
    Conflicting(Failure),
}

struct PullRefresh<'a> {
    snapshot: &'a Snapshot<'a>,
    remote: &'a Remote<'a>,
    forge: &'a Forge,
    incident: IncidentId,
    stage: Stage,
    pull: &'a PullRequestStatus,
}

pub(super) fn refresh_all(
    snapshot: &Snapshot<'_>,
    remote: &Remote<'_>,
    tasks: &mut [Task<'_>],
    log: &mut RunLog,
) {
    let Some(forge) = &snapshot.forge else {
        return;
    };

    let mut by_branch: BTreeMap<&str, (&PullRequestStatus, Vec<usize>)> = BTreeMap::new();
    for (index, task) in tasks.iter().enumerate().filter(|(_, task)| task.is_read) {
        if let Some((proposal, pull)) = holds::find_open_pull(task) {
            let (_, members) = by_branch
                .entry(&proposal.branch)
                .or_insert((pull, Vec::new()));
            members.push(index);
        }
    }
    let just_proposed: BTreeSet<u64> = tasks
        .iter()
        .filter(|task| task.new_incident.is_some())
        .filter_map(|task| Some(task.pull_request.as_ref()?.number))
        .collect();

    for (branch, (pull, members)) in by_branch {
        // A pull request that must not be merged now, or that this run has replaced, stays as it is.
        let awaits_approval = |&index: &usize| {
            let task = &tasks[index];
            task.reason() == Some(Reason::Approval)
                && task.new_incident.is_none()
                && task.review != Some(Review::DestinationFails)
        };
        if members.iter().all(awaits_approval)
            && !just_proposed.contains(&pull.number)
            && let Some((incident, stage)) = parse_branch_name(branch)
        {
            let refresh = PullRefresh {
                snapshot,
                remote,
                forge,
                incident,
                stage,
                pull,
            };
            match refresh.run(log) {
                Ok(state) => refresh.record(&state, tasks, &members, log),
                Err(error) => refresh.warn("was not refreshed", &to_failure(&error), log),
            }
        }
    }
}

impl PullRefresh<'_> {
    fn branch(&self) -> String {
        branch_name(self.incident.as_str(), self.stage)
    }

    fn run(&self, log: &mut RunLog) -> anyhow::Result<PullState> {
        let Snapshot {
            repository,
            base,
            base_branch,
            ..
        } = self.snapshot;
        let branch = self.branch();
        let marker = Marker::new(&self.incident, self.stage);
        let pull = self.forge.find(&branch, base_branch, &marker)?;
        let pull = pull.filter(|pull| pull.state.is_open() && pull.base == *base_branch);
        let (Some(pull), Some(tip)) = (pull, self.remote.published_tip(&branch)?) else {
            return Ok(PullState::Unknown);
        };

        let ancestor = repository
            .merge_base(&tip, &base.commit)?
            .context("its branch and the base have no commit in common")?;
        let merge = repository.predict_merge(&ancestor, &base.commit, &tip)?;
        let proposal = OpenProposal {
            workspace: self.snapshot.workspace,
            pull: &pull,
            tip: &tip,
            ancestor: &ancestor,
            merge: &merge,
            now: self.snapshot.now,
        };
        let result = self.refresh(&proposal, log);

        let BranchMerge::Conflict(path) = &merge else {
            self.comment(Obstacle::Conflict, None, log);
            return result;
        };
        let failure = match result {
            Ok(PullState::Refused(failure) | PullState::Blocked(failure)) => failure,
            Ok(PullState::Mergeable) => {
                self.comment(Obstacle::Conflict, None, log);
                return Ok(PullState::Mergeable);
            }
            Ok(state) => return Ok(state),
            Err(error) => to_failure(&error),
        };
        let message = format!(
            "`{}` conflicts with `{base_branch}`: {}",
            path.escape_debug(),
            failure.message
        );
        // The jobs of all sites share this comment, and each may fail for another cause. So the
        // comment names only the conflict, and not `failure`.
        if failure.kind != FailureKind::External {
            let reason =
                format!("`{path}` conflicts with `{base_branch}`, and leeward cannot resolve that");
            self.comment(Obstacle::Conflict, Some(&reason), log);
        }
        Ok(PullState::Conflicting(Failure { message, ..failure }))
    }

    fn refresh(&self, proposal: &OpenProposal<'_>, log: &mut RunLog) -> anyhow::Result<PullState> {
        let snapshot = self.snapshot;
        let has_conflict = matches!(proposal.merge, BranchMerge::Conflict(_));
        let clusters = self.find_clusters(proposal)?;
        // Unless there is a conflict, leave the pull request alone if this run has not read all its
        // clusters. Otherwise the jobs of two sites would overwrite each other's description in
        // every run.
        if !has_conflict
            && clusters
                .iter()
                .any(|cluster| snapshot.observation(cluster).is_err())
        {
            return Ok(PullState::Unknown);
        }

        let spec = ProposalSpec {
            incident: Some(self.incident.to_string()),
            stage: self.stage,
            rescue: None,
        };
        let plan = match proposal.plan_again(spec.to_request(snapshot, &clusters)?)? {
            Replanned::Planned(plan) => *plan,
            Replanned::Refused(failure) => return Ok(PullState::Refused(failure)),
            Replanned::Manual(reason) if has_conflict => return Err(refused(reason).into()),
            Replanned::Manual(_) => return Ok(PullState::Mergeable),
        };

        let url = &self.pull.url;
        let to_step = |message| AdvanceStep {
            kind: StepKind::PullRequest,
            message,
            clusters: clusters
                .iter()
                .map(|cluster| cluster.id.to_string())
                .collect(),
        };
        let cause = if has_conflict {
            "it conflicted with the base"
        } else {
            "its change was out of date"
        };
        let needs_commit = plan.needs_commit;
        if snapshot.request.is_dry_run {
            if needs_commit {
                if let Err(error) = proposal.prepare(&plan) {
                    return Ok(PullState::Blocked(to_failure(&error)));
                }
                log.steps
                    .push(to_step(format!("Would plan {url} again, because {cause}.")));
            }
            return Ok(PullState::Unknown);
        }

        let mut commit = proposal.tip.clone();
        if needs_commit {
            commit = match proposal.push(&plan, self.remote, self.forge, snapshot.request.signing) {
                Ok(Some(commit)) => commit,
                Ok(None) => return Ok(PullState::Unknown),
                Err(error) => return Ok(PullState::Blocked(to_failure(&error))),
            };
            log.steps
                .push(to_step(format!("Planned {url} again, because {cause}.")));
            if let Err(error) = announce_new_plan(self.forge, self.pull.number, &commit, cause) {
                log.warn(ids::COMMENT_FAILED, &error);
            }
        }
        match proposal.update_description(plan, &commit, self.forge, snapshot.forge_kind) {
            Ok(true) if !needs_commit => log
                .steps
                .push(to_step(format!("Updated the description of {url}."))),
            Ok(_) => {}
            Err(error) => self.warn("keeps its text", &to_failure(&error), log),
        }
        Ok(PullState::Mergeable)
    }

    /// Returns all clusters of the proposal in their order, including those that this run did not read.
    fn find_clusters(&self, proposal: &OpenProposal<'_>) -> anyhow::Result<Vec<&Cluster>> {
        let Snapshot {
            repository,
            base,
            clusters,
            ..
        } = self.snapshot;
        let names = repository
            .find_trailer(
                proposal.tip,
                &base.commit,
                self.incident.as_str(),
                ProposalTrailer::Clusters,
            )?
            .ok_or_else(|| refused("no commit on its branch names the clusters"))?;
        let by_name: BTreeMap<String, &Cluster> = clusters
            .iter()
            .map(|cluster| (cluster.id.to_string(), cluster))
            .collect();

        let deployment = self.snapshot.workspace.base()?;

        // Spaces separate the cluster ids, but the folder in an id can contain spaces too. So join
        // words until they form a known id.
        let mut found = Vec::new();
        let mut name = String::new();
        for word in names.split_inclusive(' ') {
            name.push_str(word);
            let written = name.trim_end();
            let find_former = || by_name.get(&deployment.update_selector(written));
            if let Some(cluster) = by_name.get(written).or_else(find_former) {
                found.push(*cluster);
                name.clear();
            }
        }
        if found.is_empty() || !name.is_empty() {
            return Err(refused("the base no longer builds all of its clusters").into());
        }
        Ok(found)
    }

    fn record(
        &self,
        state: &PullState,
        tasks: &mut [Task<'_>],
        members: &[usize],
        log: &mut RunLog,
    ) {
        match state {
            PullState::Mergeable => self.comment(Obstacle::Plan, None, log),
            PullState::Refused(failure) => {
                self.warn("would not be proposed now", failure, log);
                self.comment(Obstacle::Plan, Some(&failure.message), log);
            }
            PullState::Blocked(_) => {
                let reason = "the change is out of date, and leeward could not update the branch";
                self.comment(Obstacle::Plan, Some(reason), log);
            }
            PullState::Conflicting(_) | PullState::Unknown => {}
        }

        if let PullState::Blocked(failure) | PullState::Conflicting(failure) = state {
            for &index in members {
                tasks[index].record(Outcome::Outdated {
                    url: self.pull.url.clone(),
                    branch: self.branch(),
                    base_branch: self.snapshot.base_branch.clone(),
                    failure: failure.clone(),
                });
            }
        }
    }

    fn comment(&self, obstacle: Obstacle, reason: Option<&str>, log: &mut RunLog) {
        holds::update_obstacle(self.snapshot, self.pull.number, obstacle, reason, log);
    }

    fn warn(&self, result: &str, failure: &Failure, log: &mut RunLog) {
        let message = format!("{} {result}: {}", self.pull.url, failure.message);
        let finding =
            Finding::warn(ids::PULL_REQUEST_STALE, message).optional_hint(standalone_hint(failure));
        log.findings.push(FindingReport::new(&finding));
    }
}
