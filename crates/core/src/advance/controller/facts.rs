//! The facts that are too costly to read for every cluster in every run.

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::advance::{KeyState, Progress, Rescue, RescueEvidence};
use crate::diagnose::{Cause, Confidence, Mismatch, ProbeSummary, Remedy, TrackRecord};
use crate::integrity::Restorability;
use crate::model::backup::BackupSpec;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::model::observed::{JobState, PodState, RestoreObject};
use crate::model::setting::SuggestedSetting;
use crate::readiness::{OutageRehearsal, TargetCandidate, Uploads};
use crate::report::{DiagnosisReport, PullRequestStatus};
use crate::suggestion::Hint;
use crate::verify::Verdict;

/// A storage with one of these faults can still be read.
pub(super) const WRITE_FAULTS: [Cause; 3] =
    [Cause::StorageFull, Cause::QuotaExceeded, Cause::QuorumLost];

/// A fact, or the cluster's result if it could not be read.
pub(crate) type Read<T> = Result<T, Progress>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// The position of the cluster.
    pub cluster: usize,
    pub fact: Fact,
}

/// Names an entry of [`Facts`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fact {
    /// The merged stage of the incident with this id.
    Verification(String),
    /// The diagnosis of the storage with this name. With `None`, the diagnosis finds the failing
    /// storage itself.
    Diagnosis(Option<String>),
    /// The listing of the cluster's buckets. The value names the Backup to look for, which is the
    /// newest successful one on a storage in use.
    StoredData(Option<String>),
    Restores,
    /// The Jobs of the Backups that are running.
    BackupJobs,
    CollectorEndpoint,
    SettledSpec,
    ClosedRescues {
        storage: String,
        since: Option<Timestamp>,
    },
    StageRejection {
        incident: String,
        stage: Stage,
    },
    Targets(TargetQuery),
    /// The destination on the branch of the unmerged incident with this id.
    Destination(String),
}

impl Fact {
    /// Returns the order in which facts are read, lowest first. `decide` requests only the missing
    /// facts of the lowest rank. One diagnosis can cover many clusters, and all targets are
    /// rehearsed and probed together.
    pub(super) fn rank(&self) -> u8 {
        match self {
            Self::Verification(_) | Self::Restores => 0,
            Self::StoredData(_) | Self::BackupJobs | Self::CollectorEndpoint => 1,
            Self::SettledSpec => 2,
            Self::Diagnosis(_) => 3,
            Self::ClosedRescues { .. } | Self::StageRejection { .. } => 4,
            Self::Targets(_) | Self::Destination(_) => 5,
        }
    }
}

/// The facts that were read for one cluster.
#[derive(Default)]
pub struct Facts {
    pub verifications: BTreeMap<String, Read<Verification>>,
    pub diagnoses: BTreeMap<Option<String>, Read<Diagnosed>>,
    pub stored_data: Option<StoredData>,
    /// An `Err` explains why the Restores could not be listed.
    pub restores: Option<Result<Vec<RestoreObject>, String>>,
    /// By the name of each running Backup that has a Job. An `Err` explains why a Job or its pods
    /// could not be read.
    pub backup_jobs: Option<Result<BTreeMap<String, BackupJob>, String>>,
    /// The URL in the Deployment of the binlog collector, if it has one. An `Err` explains why the
    /// Deployment could not be read.
    pub collector_endpoint: Option<Result<Option<String>, String>>,
    /// The backup settings of the last commit that has had time to roll out. If those equal the
    /// present settings, this holds any different ones that Git has had since. The inner `None`
    /// means that Git did not have the cluster then.
    pub settled_spec: Option<Read<Option<BackupSpec>>>,
    /// The closed pull requests whose branch is gone, by the storage that they would have left.
    pub closed_rescues: BTreeMap<(String, Option<Timestamp>), Read<Vec<Rejection>>>,
    /// By the id of the incident and the name of the stage.
    pub stage_rejections: BTreeMap<(String, &'static str), Read<Option<Rejection>>>,
    pub targets: BTreeMap<TargetQuery, Read<Targets>>,
    /// The worst result of each test, or `None` if the branch changes no destination.
    pub destinations: BTreeMap<String, Option<Finding>>,
}

impl Facts {
    /// Returns when the newest stage was merged. That stage counts as the response to all failures
    /// before this time.
    pub fn merged_at(&self) -> Option<Timestamp> {
        let verifications = self.verifications.values().flatten();
        verifications.filter_map(|stage| stage.merged_at).max()
    }
}

/// The Job of a running Backup.
pub struct BackupJob {
    pub state: JobState,
    /// Empty once the Job has ended.
    pub pods: Vec<PodState>,
}

/// The result of `verify` for a merged stage, with the Backups that exist.
pub struct Verification {
    pub verdict: Verdict,
    /// The name of the Backup that the verdict is about.
    pub backup: Option<String>,
    pub restorability: Option<Restorability>,
    /// When the stage was merged.
    pub merged_at: Option<Timestamp>,
    /// When the backups left their original storage.
    pub left_at: Option<Timestamp>,
    /// When the first backup that proves the stage ended.
    pub first_proof_at: Option<Timestamp>,
    pub change_digest: String,
}

/// The parts of a diagnosis that a decision depends on.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Diagnosed {
    pub cause: Cause,
    pub confidence: Confidence,
    pub remedy: Remedy,
    pub repair: Option<SuggestedSetting>,
    pub track_record: Option<TrackRecord>,
    /// The storages that it blames.
    pub storages: Vec<String>,
    pub started_at: Option<Timestamp>,
    pub last_good_backup: Option<Timestamp>,
    /// Whether a probe has found the same fault, so that it is not limited to one site.
    pub is_confirmed_by_probe: bool,
    /// Whether a probe could do what the logs show as failing.
    pub is_refuted_by_probe: bool,
    /// Whether the logs show another fault than the probe.
    pub is_disputed_by_logs: bool,
    /// Whether uploads exceed a time limit that is generous already, and no test object was stored.
    pub do_uploads_hang: bool,
    pub key: Option<KeyState>,
    pub advice: String,
    pub next: Option<Hint>,
}

impl Diagnosed {
    /// `spec` is the cluster's backup settings in Git. `may_write` says whether the diagnosis was allowed
    /// to write a test object.
    pub fn from_report(report: &DiagnosisReport, spec: &BackupSpec, may_write: bool) -> Self {
        let cause = report.leading_suspect.cause;
        let storages = &report.subject.storages;
        let site = report.site.as_ref();
        let contradiction = report.contradiction.as_ref();
        let contradiction = contradiction.map(|found| &found.contradiction);

        let confirms = |probe: &ProbeSummary| {
            probe.cause == cause && probe.storage.iter().any(|name| storages.contains(name))
        };
        let used = storages.iter().find(|name| spec.uses(name));
        let probe = report
            .probes
            .iter()
            .find(|probe| used.is_some() && probe.storage.as_ref() == used);

        // The diagnosis tries a write if it may and an upload has timed out.
        let is_write_tested = may_write && report.has_exhausted_time_limit() && probe.is_some();
        let fails = |probe: &ProbeSummary| {
            (probe.has_errors || probe.cause != Cause::Healthy)
                && probe.storage.iter().any(|name| storages.contains(name))
        };
        let has_write_failed = is_write_tested && report.probes.iter().any(fails);

        Self {
            cause,
            confidence: report.leading_suspect.confidence,
            remedy: report.remedy,
            repair: report.repair.clone(),
            track_record: report.worked_before.as_ref().map(|record| record.answer),
            storages: storages.clone(),
            started_at: site.and_then(|site| Some(site.failure_period.as_ref()?.started_at)),
            last_good_backup: site
                .and_then(|site| Some(site.last_good_backup.as_ref()?.completed_at)),
            // A name that does not resolve here may do so on another site.
            is_confirmed_by_probe: has_write_failed
                || (cause != Cause::DnsFailure && report.probes.iter().any(confirms)),
            is_refuted_by_probe: contradiction
                .is_some_and(|found| found.kind == Mismatch::OnlyTheLogs),
            is_disputed_by_logs: contradiction
                .is_some_and(|found| found.kind == Mismatch::Different),
            do_uploads_hang: report.has_exhausted_time_limit()
                && (has_write_failed || !is_write_tested),
            key: probe.and_then(|probe| KeyState::find(report.remedy, probe, contradiction)),
            advice: report.advice.clone(),
            next: report.next.clone(),
        }
    }

    pub fn describe_cause(&self) -> String {
        let storage = self.storages.first().map_or("the storage", String::as_str);
        let description = self.cause.description_for(storage);
        format!("{description} ({})", self.cause.name())
    }

    /// Returns whether the storage can still be read, but takes no more data.
    pub(super) fn is_write_fault(&self) -> bool {
        WRITE_FAULTS.contains(&self.cause) || self.do_uploads_hang
    }

    pub(super) fn rescue(&self) -> Rescue {
        let evidence = RescueEvidence {
            remedy: if self.do_uploads_hang {
                Remedy::Failover
            } else {
                self.remedy
            },
            confidence: self.confidence,
            repair: self.repair.as_ref(),
            track_record: self.track_record,
            // A server that is full has the right address, even if it has no backup of this cluster.
            has_good_backup: self.last_good_backup.is_some() || self.is_write_fault(),
        };

        match evidence.decide() {
            // No setting brings back a bucket or its space, but another storage takes the backups.
            Rescue::AskPerson if is_bucket_fault(self.cause) && !self.is_refuted_by_probe => {
                let remedy = Remedy::Failover;
                RescueEvidence { remedy, ..evidence }.decide()
            }
            rescue => rescue,
        }
    }

    /// Returns the action that moves the backups, if the diagnosis calls for one.
    pub(super) fn outage_action(&self) -> Option<Action> {
        match self.rescue() {
            Rescue::Propose(action) if action.is_outage() => Some(action),
            _ => None,
        }
    }
}

/// Makes a diagnosis recommend the move that was decided on. The controller knows of targets and of other
/// clusters, and the diagnosis does not.
pub fn recommend_move(report: &mut DiagnosisReport) {
    if !matches!(report.remedy, Remedy::Failover | Remedy::Buffer) {
        report.remedy = Remedy::Failover;
        report.repair = None;
        "move the backups to a storage that works".clone_into(&mut report.advice);
    }
}

/// Returns whether another storage helps against a fault.
pub(super) fn is_outage(cause: Cause) -> bool {
    cause.remedy() == Remedy::Failover || cause == Cause::TlsExpired || is_bucket_fault(cause)
}

/// Returns whether a fault spares the other buckets of its server.
pub(super) fn is_bucket_fault(cause: Cause) -> bool {
    matches!(cause, Cause::QuotaExceeded | Cause::BucketMissing)
}

/// The result of listing a cluster's buckets. An `Err` explains why a listing was not possible.
pub struct StoredData {
    /// The state of the requested Backup.
    pub backup: Result<Presence, String>,
    pub uploads: Result<Uploads, String>,
}

impl StoredData {
    pub(super) fn is_backup_gone(&self) -> bool {
        self.backup == Ok(Presence::Gone)
    }

    /// Describes the problem if binlogs are due and do not arrive.
    pub(super) fn binlog_problem(&self) -> Option<String> {
        match &self.uploads {
            Ok(Uploads::Missing(problem)) => Some(problem.clone()),
            Ok(Uploads::InOrder | Uploads::Silent) | Err(_) => None,
        }
    }
}

/// Whether a bucket returns the data of a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Presence {
    Readable,
    /// The data is listed, but a download fails with this error.
    Unreadable(String),
    Gone,
}

/// A person's decision against a proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    pub incident: String,
    pub proposed_at: Option<Timestamp>,
    /// It was reverted unless this is a closed pull request.
    pub pull_request: Option<PullRequestStatus>,
    /// Whether leeward has closed the pull request itself, as no longer needed. That does not block
    /// a new proposal, which only needs another incident id.
    pub is_obsolete: bool,
}

/// The failure of a server, for which the cluster's targets are rehearsed and probed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TargetQuery {
    pub endpoint: String,
    /// The only target to try, if the cluster has it.
    pub chosen: Option<String>,
    pub prefers_buffer: bool,
}

#[derive(Default)]
pub struct Targets {
    /// Sorted by `targetOrder`.
    pub rehearsals: Vec<OutageRehearsal>,
    /// The most severe finding of each target's probe.
    pub probes: BTreeMap<String, Finding>,
}

impl Targets {
    pub fn candidates(&self) -> Vec<TargetCandidate<'_>> {
        self.rehearsals
            .iter()
            .map(|rehearsal| TargetCandidate {
                rehearsal,
                probe: self.probes.get(&rehearsal.target),
            })
            .collect()
    }
}
