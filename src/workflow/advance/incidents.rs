//! Finds the next step of each cluster in each of its open incidents.

use jiff::Timestamp;

use super::diagnosis::Diagnoser;
use super::original_storage::{OriginalStorages, suggest_staying};
use super::snapshot::{LiveCluster, NotRead, Snapshot};
use super::task::{NextStage, Step, Task, await_approval, complete_hint, report_error};
use super::verification::{self, Verdicts, Verification};
use crate::advance::{Progress, Reason, StageStep};
use crate::git::ChangeStatus;
use crate::kustomize::files::Files as _;
use crate::lifecycle::{NextStep, Rollout};
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::report::{ProposalStatus, PullRequestStatus};
use crate::suggestion::Subcommand;
use crate::workflow::status::OpenIncident;

/// Returns at least one task for each cluster. Only failed probes are written here.
pub(super) fn list_tasks<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &mut Diagnoser<'a>,
) -> Vec<Task<'a>> {
    let verdicts = Verdicts::read(snapshot);
    let mut originals = OriginalStorages::new(snapshot, diagnoser);
    let mut tasks = Vec::new();

    for cluster in &snapshot.clusters {
        let live = match snapshot.live(cluster) {
            Ok(live) => live,
            Err(reason) => {
                tasks.push(report_unread(snapshot, cluster, &reason));
                continue;
            }
        };

        let count = tasks.len();
        let incidents = snapshot.incidents.get(&cluster.id).into_iter().flatten();
        tasks.extend(incidents.filter_map(|open| {
            let subject = ClusterIncident {
                snapshot,
                cluster,
                live,
                open,
            };
            subject.to_task(&verdicts, &mut originals)
        }));
        if tasks.len() == count {
            let progress = Progress::new(Reason::NoFailure, "no failed backup");
            tasks.push(Task::new(cluster, progress));
        }
    }

    suggest_staying(snapshot, &mut tasks);
    tasks
}

fn report_unread<'a>(
    snapshot: &'a Snapshot<'a>,
    cluster: &'a Cluster,
    reason: &NotRead<'_>,
) -> Task<'a> {
    let progress = match reason {
        NotRead::OtherSite => Progress::new(Reason::OtherSite, "on another site; not read"),
        NotRead::Failed(failure) => {
            let hint = complete_hint(
                failure.hint.as_ref(),
                &snapshot.command(Subcommand::Advance),
            );
            Progress::new(Reason::RequestFailed, &failure.message).hint(hint)
        }
    };

    let mut incidents = snapshot.incidents.get(&cluster.id).into_iter().flatten();
    Task {
        incident: incidents.rfind(|open| open.is_merged() || open.rollout == Rollout::Proposed),
        is_read: false,
        ..Task::new(cluster, progress)
    }
}

/// One cluster in one incident.
#[derive(Clone, Copy)]
pub(super) struct ClusterIncident<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    pub(super) cluster: &'a Cluster,
    pub(super) live: LiveCluster<'a>,
    pub(super) open: &'a OpenIncident,
}

impl<'a> ClusterIncident<'a> {
    /// Returns `None` if the incident needs no attention of its own.
    fn to_task(
        self,
        verdicts: &Verdicts<'_>,
        originals: &mut OriginalStorages<'_, '_>,
    ) -> Option<Task<'a>> {
        let mut merged_at = None;
        let step = match self.open.rollout {
            Rollout::Proposed => Step::Report(self.await_first_merge()?),
            Rollout::Merged(_) => {
                let step = self.find_merge_time().and_then(|time| {
                    merged_at = time;
                    self.continue_merged(time, verdicts, originals)
                });
                let verify = self.snapshot.verify_command(self.cluster, self.id());
                step.unwrap_or_else(|error| Step::Report(report_error(&error, &verify)))
            }
            Rollout::Drifted | Rollout::Unbuildable => Step::Report(self.report_overlay()),
            // A revert matters only if backups fail, which `rescue` finds out.
            Rollout::Superseded | Rollout::Reverted | Rollout::Removed => return None,
        };

        Some(Task {
            cluster: self.cluster,
            is_read: true,
            incident: Some(self.open),
            merged_at,
            step,
            new_incident: None,
            pull_request: self.unmerged_pull_request().map(|(_, pull)| pull.clone()),
        })
    }

    pub(super) fn id(&self) -> &'a str {
        &self.open.incident.id
    }

    /// Returns the proposal that is open or was closed. A branch without such a pull request was
    /// left by an interrupted run, and is proposed again when its stage is due.
    fn unmerged_pull_request(&self) -> Option<(&'a ProposalStatus, &'a PullRequestStatus)> {
        let proposal = self.open.proposal.as_ref()?;
        let pull = proposal.pull_request.as_ref()?;
        (pull.is_open() || pull.is_closed()).then_some((proposal, pull))
    }

    fn await_first_merge(&self) -> Option<Progress> {
        let (_, pull) = self.unmerged_pull_request()?;
        if !pull.is_open() {
            return None;
        }

        let incident = &self.open.incident;
        let opened_at = incident.opened_at.parse::<Timestamp>().ok();
        let new_backup = self.live.backups.iter().find(|backup| {
            backup.is_restorable()
                && backup.meta.created_at > opened_at
                && incident.affected.storages.contains(&backup.storage)
        });

        Some(match new_backup.filter(|_| incident.action.is_outage()) {
            Some(backup) => {
                let summary = format!(
                    "`{}` has succeeded on {} since, so the proposal may not be needed",
                    backup.meta.name, backup.storage
                );
                let withdraw = self.snapshot.command(Subcommand::Withdraw);
                await_approval(summary, pull).hint(withdraw.operand(self.id()))
            }
            None => await_approval("", pull),
        })
    }

    fn report_overlay(&self) -> Progress {
        match self.unmerged_pull_request() {
            Some((_, pull)) if pull.is_open() => await_approval(&self.open.description, pull),
            _ => {
                let status = self.snapshot.command(Subcommand::Status);
                Progress::new(Reason::Overlay, &self.open.description)
                    .hint(status.flag("--incident", self.id()))
            }
        }
    }

    fn continue_merged(
        &self,
        merged_at: Option<Timestamp>,
        verdicts: &Verdicts<'_>,
        originals: &mut OriginalStorages<'_, '_>,
    ) -> anyhow::Result<Step> {
        let verification = verification::check(self, verdicts, merged_at)?;
        let proposal = self.unmerged_pull_request();

        if let Some((proposal, pull)) = proposal
            && pull.is_open()
        {
            let is_return =
                proposal.stage == Stage::Failback && self.open.incident.writes_to_target();
            let warning = is_return.then(|| originals.recheck(self, &verification, pull));
            let summary = match verification.step {
                StageStep::Proven { summary, .. } => summary,
                StageStep::Stay(progress) => progress.message,
                StageStep::TakeTestBackup => String::new(),
            };
            let progress = warning
                .flatten()
                .unwrap_or_else(|| await_approval(summary, pull));
            return Ok(Step::Report(progress));
        }

        Ok(match &verification.step {
            StageStep::Stay(progress) => Step::Report(progress.clone()),
            StageStep::TakeTestBackup => Step::TakeTestBackup(None),
            StageStep::Proven { .. } if self.open.is_stage_reverted => {
                let propose = self.snapshot.propose_command(self.id(), Stage::Resume);
                Step::Report(Progress::new(Reason::Declined, &self.open.description).hint(propose))
            }
            StageStep::Proven { next, summary } => {
                self.continue_proven(*next, summary, &verification, originals)
            }
        })
    }

    fn continue_proven(
        &self,
        next: NextStep,
        summary: &str,
        verification: &Verification,
        originals: &mut OriginalStorages<'_, '_>,
    ) -> Step {
        match next {
            NextStep::Propose(stage) => Step::Propose(NextStage {
                incident: self.id().to_owned(),
                stage,
                ready_at: verification.proven_at,
                summary: summary.to_owned(),
            }),
            NextStep::AwaitOriginalStorage => originals.next_step(self, verification, summary),
            NextStep::Done
            | NextStep::Review
            | NextStep::TakeTestBackup
            | NextStep::Verify
            | NextStep::Repair
            | NextStep::FixBuild
            | NextStep::FollowLaterIncident
            | NextStep::Diagnose => Step::Report(Progress::new(Reason::NoFailure, summary)),
        }
    }

    /// Returns when `incident.yaml` got its current content, which changes with each stage.
    fn find_merge_time(&self) -> anyhow::Result<Option<Timestamp>> {
        let Snapshot {
            repository, base, ..
        } = self.snapshot;
        let file = &self.open.incident_file;
        let current = repository.tree(&base.commit)?.read(file)?.to_vec();

        let status =
            repository.change_status(&base.commit, file, self.id(), &|bytes| bytes == current)?;
        let ChangeStatus::Merged { commit, merge } = status else {
            return Ok(None);
        };
        (merge.or(commit))
            .map(|commit| repository.commit_time(&commit))
            .transpose()
    }
}
