//! Finds the next step of each cluster in each of its open incidents.

use jiff::Timestamp;

use super::diagnosis::Diagnoser;
use super::original_storage::{OriginalStorages, suggest_staying};
use super::snapshot::{NotRead, ObservedCluster, Snapshot};
use super::task::{NextStage, Step, Task, await_approval, complete_hint, report_error};
use super::verification::{self, Verdicts, Verification};
use crate::advance::{Progress, Reason, StageStep};
use crate::git::ChangeStatus;
use crate::kustomize::files::Files as _;
use crate::lifecycle::{NextStep, Rollout};
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::report::{ProposalStatus, PullRequestStatus};
use crate::suggestion::{Flag, Subcommand};
use crate::workflow::status::OpenIncident;

/// Returns at least one task for each cluster. Only failed probes are written here.
pub(super) fn list_tasks<'a>(
    snapshot: &'a Snapshot<'a>,
    diagnoser: &Diagnoser<'a>,
) -> Vec<Task<'a>> {
    let verdicts = Verdicts::read(snapshot);
    let verified: Vec<Vec<VerifiedIncident<'a>>> = snapshot
        .clusters
        .iter()
        .map(|cluster| verify_incidents(snapshot, cluster, &verdicts))
        .collect();
    let watching: Vec<ClusterIncident<'a>> = verified
        .iter()
        .flatten()
        .filter(|incident| incident.watches_original_storage())
        .map(|incident| incident.subject)
        .collect();
    let originals = OriginalStorages::probe(snapshot, diagnoser, &watching);

    let mut tasks = Vec::new();
    for (cluster, incidents) in snapshot.clusters.iter().zip(verified) {
        if let Err(reason) = snapshot.live(cluster) {
            tasks.push(report_unread(snapshot, cluster, &reason));
            continue;
        }

        let count = tasks.len();
        tasks.extend(
            incidents
                .into_iter()
                .filter_map(|incident| incident.into_task(&originals)),
        );
        if tasks.len() == count {
            let progress = Progress::new(Reason::NoFailure, "no failed backup");
            tasks.push(Task::new(cluster, progress));
        }
    }

    suggest_staying(snapshot, &mut tasks);
    tasks
}

/// Returns nothing for a cluster that was not read.
fn verify_incidents<'a>(
    snapshot: &'a Snapshot<'a>,
    cluster: &'a Cluster,
    verdicts: &Verdicts<'_>,
) -> Vec<VerifiedIncident<'a>> {
    let Ok(live) = snapshot.live(cluster) else {
        return Vec::new();
    };

    let mut verified = Vec::new();
    for open in snapshot.incidents.get(&cluster.id).into_iter().flatten() {
        let subject = ClusterIncident {
            snapshot,
            cluster,
            live,
            open,
        };
        let mut merged_at = None;
        let verification = matches!(open.rollout, Rollout::Merged(_)).then(|| {
            merged_at = subject.find_merge_time()?;
            verification::check(&subject, verdicts, merged_at)
        });
        verified.push(VerifiedIncident {
            subject,
            merged_at,
            verification,
        });
    }
    verified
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
    pub(super) live: ObservedCluster<'a>,
    pub(super) open: &'a OpenIncident,
}

struct VerifiedIncident<'a> {
    subject: ClusterIncident<'a>,
    merged_at: Option<Timestamp>,
    /// `None` unless a stage is merged and in effect.
    verification: Option<anyhow::Result<Verification>>,
}

impl<'a> VerifiedIncident<'a> {
    /// Returns whether the next step depends on a probe of the storage that the incident has left.
    fn watches_original_storage(&self) -> bool {
        let Some(Ok(verification)) = &self.verification else {
            return false;
        };
        self.subject.has_failback_under_review()
            || matches!(
                verification.step,
                StageStep::Proven {
                    next: NextStep::AwaitOriginalStorage,
                    ..
                }
            )
    }

    /// Returns `None` if the incident needs no attention of its own.
    fn into_task(self, originals: &OriginalStorages<'_>) -> Option<Task<'a>> {
        let subject = self.subject;
        let step = match subject.open.rollout {
            Rollout::Proposed => Step::Report(subject.await_first_merge()?),
            Rollout::Merged(_) => match self.verification.expect("each merged stage is verified") {
                Ok(verification) => subject.continue_merged(verification, originals),
                Err(error) => {
                    let verify = subject
                        .snapshot
                        .verify_command(subject.cluster, subject.id());
                    Step::Report(report_error(&error, &verify))
                }
            },
            Rollout::Drifted | Rollout::Unbuildable => Step::Report(subject.report_overlay()),
            // A revert matters only if backups fail, which `rescue` finds out.
            Rollout::Superseded | Rollout::Reverted | Rollout::Removed => return None,
        };

        Some(Task {
            cluster: subject.cluster,
            is_read: true,
            incident: Some(subject.open),
            merged_at: self.merged_at,
            silence: None,
            step,
            new_incident: None,
            pull_request: subject
                .unmerged_pull_request()
                .map(|(_, pull)| pull.clone()),
        })
    }
}

impl<'a> ClusterIncident<'a> {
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
        pull.is_open().then(|| await_approval("", pull))
    }

    fn report_overlay(&self) -> Progress {
        match self.unmerged_pull_request() {
            Some((_, pull)) if pull.is_open() => await_approval(&self.open.description, pull),
            _ => {
                let status = self.snapshot.command(Subcommand::Status);
                Progress::new(Reason::Overlay, &self.open.description)
                    .hint(status.flag(Flag::INCIDENT, self.id()))
            }
        }
    }

    fn has_failback_under_review(&self) -> bool {
        self.open.incident.writes_to_target()
            && self
                .unmerged_pull_request()
                .is_some_and(|(proposal, pull)| proposal.stage == Stage::Failback && pull.is_open())
    }

    fn continue_merged(
        &self,
        verification: Verification,
        originals: &OriginalStorages<'_>,
    ) -> Step {
        if let Some((_, pull)) = self.unmerged_pull_request()
            && pull.is_open()
        {
            let warning = self
                .has_failback_under_review()
                .then(|| originals.recheck(self, &verification, pull));
            let summary = match verification.step {
                StageStep::Proven { summary, .. } => summary,
                StageStep::Stay(progress) => progress.message,
                StageStep::TakeTestBackup => String::new(),
            };
            let progress = warning
                .flatten()
                .unwrap_or_else(|| await_approval(summary, pull));
            return Step::Report(progress);
        }

        match &verification.step {
            StageStep::Stay(progress) => Step::Report(progress.clone()),
            StageStep::TakeTestBackup => Step::TakeTestBackup(None),
            StageStep::Proven { .. } if self.open.is_stage_reverted => {
                let propose = self.snapshot.propose_command(self.id(), Stage::Resume);
                Step::Report(Progress::new(Reason::Declined, &self.open.description).hint(propose))
            }
            StageStep::Proven { next, summary } => {
                self.continue_proven(*next, summary, &verification, originals)
            }
        }
    }

    fn continue_proven(
        &self,
        next: NextStep,
        summary: &str,
        verification: &Verification,
        originals: &OriginalStorages<'_>,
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
