//! Decides what to do about a diagnosis: the remedy, the advice and the next step.
//!
//! The leading suspect's [`Advice`] is the starting point. The rest of the evidence can overrule
//! it: a probe that disagrees, the storage's track record, or a Backup that waits for something.

use super::advice::{Advice, Check};
use super::repair::{fill_value, fit_to_cluster};
use super::restore::decide_for_restore;
use crate::diagnose::clock::PitrState;
use crate::diagnose::context::waiting::advice_for_waiting;
use crate::diagnose::diagnosis::Diagnosis;
use crate::diagnose::evidence::Evidence;
use crate::diagnose::kubectl::Inspection;
use crate::diagnose::objects::history::is_failing;
use crate::diagnose::objects::object_logs::backup_log_name;
use crate::diagnose::objects::observed::{BACKUPS_LABEL, Observed};
use crate::diagnose::probe::comparison::{Mismatch, ProbeSummary};
use crate::diagnose::probe::results::PROBE_LOG_NAME;
use crate::diagnose::settings::failing_storage::FailingStorage;
use crate::diagnose::settings::settings_evidence::SettingsEvidence;
use crate::diagnose::settings::worked_before::{
    TrackRecord, WorkedBefore, find_track_record, find_untried_changes, list_changes,
};
use crate::diagnose::weigh::suspect::Suspect;
use crate::integrity::RestoreVersions;
use crate::model::cause::{Cause, Confidence, Remedy};
use crate::model::duration::format_duration;
use crate::model::incident::Action;
use crate::model::job::Job;
use crate::model::observed::BackupState;
use crate::model::setting::SuggestedSetting;
use crate::model::version::{Version, VersionSource};
use crate::redact::Resolved;

const OVERDUE_BINLOGS: &str = "if the database has had writes since the backup, find out from the log of the binlog collector why it does not upload";
const STOPPED_COLLECTOR: &str =
    "find out from the pod and the log of the binlog collector why it has stopped";
const OLDER_BACKUP: &str = "a new full backup replaces the damaged one; until then, a restore has to start from an older backup and replay its binlogs";
/// For a buffer, which keeps backups on persistent volumes until an S3 storage is available.
const BUFFER: &str = "move backups to volumes, because no other S3 storage is known; point-in-time recovery stays off until \
    backups are on S3 again";
const NO_TARGET: &str = "move the backups to a bucket on another server, or to volumes until you have one; point-in-time \
    recovery is off on volumes";
const EXPIRED_CERTIFICATE: &str =
    "renew the storage's certificate, or move the backups to another storage until it is renewed";
const UNUSABLE_TARGET: &str = "repair this storage, or choose another one";
const UNTESTED_TARGET: &str =
    "remove the obstacle that the probe names, and test the storage again";
/// The logs blame a storage that leeward's own probe can use.
const PROBE_SUCCEEDED: &str = "let one backup run and read its log: if it succeeds, the storage works again; if it fails, only the \
    cluster cannot use the storage";
/// The pods cannot connect to a storage that leeward's own probe can reach.
const PROBE_CONNECTED: &str = "let one backup run and read its log: if it succeeds, the storage works again; if it fails, check the \
    NetworkPolicies, egress rules and DNS of the pods, because the storage answers from here";
/// Only a client outside the cluster saw the problem.
const ONLY_PROBE_FAILED: &str = "check scheme, host and port of the endpoint, and any proxy in front of it; no backup logged the \
    problem, only another client, which is not enough to move backups";
/// The storage refused a key that may not be the one that backups use.
const OTHER_KEY: &str = "try the key that backups use: the refused one may be another";
/// The storage refused a signature, and no probe has tried the key.
const POSSIBLE_PROXY: &str = "try the key from here, without a proxy in front of the storage: if it works, the proxy changes the \
    requests; if it is refused, give backups the secret key that belongs to the access key";
const UNKNOWN_STATUS_ERROR: &str = "the operator failed the Backup with the quoted error, and does not retry it. A new backup \
    shows whether the error lasts";
const WRITE_UNTESTED: &str = "no write was tried, and a full storage can still be read";
const NEVER_CONNECTED: &str = "check the host, port and region of the storage, and the NetworkPolicies and egress rules of the pods; \
    nothing shows an outage, so do not move backups";
const NEVER_CONNECTED_FROM_PODS: &str = "the storage answers from here, but never has for the pods: check their NetworkPolicies, egress \
    rules and DNS; do not move backups";
/// The `IF_OUTAGE` texts are conditions, which precede the advice to fail over.
const IF_OUTAGE: &str = "first find out whether a backup to this address ever succeeded (`leeward diagnose --context NAME`). If none \
    did, or if the endpoint, its port or a NetworkPolicy has changed since, correct that. Only if this is an outage";
const IF_OUTAGE_LIVE: &str = "first find out whether a backup to this address ever succeeded. If none did, or if the endpoint, its \
    port or a NetworkPolicy has changed since, correct that. Only if this is an outage";
const IF_BINLOG_OUTAGE: &str =
    "if binlogs used to arrive at this address and no NetworkPolicy has changed, this is an outage";
const IF_OUTAGE_UNCHANGED: &str = "if backups to this address used to succeed and no NetworkPolicy has changed, this is an outage";

/// The user's flags that affect the next step.
#[derive(Debug, Clone, Copy, Default)]
pub struct Intent {
    /// Whether the user has named a storage to move backups to.
    pub has_target: bool,
    /// Whether the probed storage is a possible target, and has no backups yet.
    pub is_target_test: bool,
}

/// The result of [`decide_remedy`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    pub remedy: Remedy,
    /// The condition under which the remedy helps.
    condition: Option<&'static str>,
    pub(super) text: String,
    /// The sources of the bugs that the advice names.
    pub(crate) known_bugs: Vec<String>,
    /// Set if one of those bugs is the cause of an otherwise unknown error.
    pub(crate) bug_confidence: Option<Confidence>,
    /// The setting that `--action repair` should change.
    pub repair: Option<SuggestedSetting>,
    /// Whether the storage ever worked, if a wrong setting could explain the cause.
    pub worked_before: Option<WorkedBefore>,
    pub next_step: NextStep,
    /// The storage to repair, if it is known.
    pub storage: Option<String>,
    /// The operator's version, if it is known and differs from `crVersion`.
    pub operator_version: Option<Version>,
}

/// The step that follows a diagnosis.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NextStep {
    Nothing,
    /// Plan a failover, a buffer on new volumes or a rotation.
    Recover(Action),
    /// Plan the change of a setting.
    Repair(SuggestedSetting),
    TakeBackup,
    /// Collect a particular piece of evidence.
    Collect(Check),
    /// Look at newer or other evidence than this diagnosis had.
    LookFurther,
    /// Diagnose again after the user has fixed the cause.
    ConfirmFix,
    /// Test the new target again.
    RetestTarget,
    /// Review the commit with this id.
    ReviewCommit(String),
    ListNetworkPolicies,
    /// Diagnose the output of a `kubectl` command.
    Inspect(Inspection),
    /// Check the corrected Restore before it is merged.
    PreviewRestore,
}

impl Decision {
    /// Returns the advice with its condition, without a final full stop.
    pub(crate) fn advice(&self) -> String {
        match self.condition {
            Some(condition) => format!("{condition}: {}", self.text),
            None => self.text.clone(),
        }
    }

    /// Replaces a failover with a buffer on volumes, for a repository that has no S3 target.
    pub fn fall_back_to_buffer(&mut self) {
        if self.remedy == Remedy::Failover {
            self.remedy = Remedy::Buffer;
            BUFFER.clone_into(&mut self.text);
        }
    }

    /// Suggests a buffer on new volumes as the next step of a failover that has no target at all.
    pub fn offer_new_buffer(&mut self) {
        if self.next_step == NextStep::Recover(Action::Failover) {
            self.next_step = NextStep::Recover(Action::Buffer);
            NO_TARGET.clone_into(&mut self.text);
        }
    }

    pub(super) fn new(advice: Advice, cause: Cause) -> Self {
        let has_value = |repair: &&SuggestedSetting| repair.value.is_some();
        // Prefer a repair whose value is known. A repair without a value comes after a check,
        // because the check may find that value.
        let next_step = (advice.repair.as_ref().filter(has_value).cloned())
            .map(NextStep::Repair)
            .or(advice.check.map(NextStep::Collect))
            .or(advice.repair.clone().map(NextStep::Repair))
            .or(advice.remedy.action().map(NextStep::Recover))
            .unwrap_or(match advice.remedy {
                Remedy::Nothing => NextStep::Nothing,
                Remedy::LookFurther => NextStep::LookFurther,
                _ if cause == Cause::NotRestorable => NextStep::TakeBackup,
                _ => NextStep::ConfirmFix,
            });

        Self {
            remedy: advice.remedy,
            condition: None,
            text: advice.text,
            known_bugs: Vec::new(),
            bug_confidence: None,
            repair: advice.repair,
            worked_before: None,
            next_step,
            storage: None,
            operator_version: None,
        }
    }
}

/// Decides the remedy and the next step for `diagnosis`.
///
/// `versions` are those that Git declares. Those of the live cluster take precedence.
pub fn decide_remedy(
    diagnosis: &Diagnosis,
    evidence: &Evidence,
    settings: &SettingsEvidence,
    intent: Intent,
    mut versions: RestoreVersions,
) -> Decision {
    if intent.is_target_test {
        return decide_for_target(diagnosis);
    }

    let leading = &diagnosis.leading_suspect;
    let mut decision = if leading.job.is_some_and(Job::is_restore) {
        decide_for_restore(leading)
    } else {
        decide_for_backups(diagnosis, evidence, settings, intent)
    };
    for fact in leading.doubt.iter().chain(&leading.status.summary) {
        decision.text = format!("{fact}; {}", decision.text);
    }
    if let Some(inspection) = &leading.status.inspection {
        decision.next_step = NextStep::Inspect(inspection.clone());
    }

    if let Some(observed) = &evidence.observed {
        versions = versions.with_operator_pods(&observed.operators);
        if let Some(cluster) = &observed.cluster {
            versions.cr_version = RestoreVersions::parse(None, &cluster.cr_version).cr_version;
        }
    }
    decision.name_known_bugs(leading, versions);
    decision
}

fn decide_for_backups(
    diagnosis: &Diagnosis,
    evidence: &Evidence,
    settings: &SettingsEvidence,
    intent: Intent,
) -> Decision {
    let leading = &diagnosis.leading_suspect;
    let storage = FailingStorage::new(diagnosis, evidence, settings);
    let record = find_track_record(diagnosis, evidence, &storage, settings);
    let mut advice = (find_untried_changes(diagnosis, evidence, &storage))
        .map(|(backup, changes)| {
            let changes = list_changes(&changes);
            look_further(&format!(
                "let one backup run: the settings have changed since Backup `{backup}` failed ({changes})"
            ))
        })
        .or_else(|| advice_for_mistake(diagnosis, record.as_ref()?))
        .or_else(|| advice_for_weak_evidence(diagnosis))
        .or_else(|| advice_for_expired_certificate(leading, record.as_ref()?))
        .or_else(|| advice_from_objects(diagnosis, evidence.observed.as_ref()?))
        .unwrap_or_else(|| leading.advice.clone());
    if needs_probe_keys(diagnosis, evidence) {
        advice.check = Some(Check::ProbeWithKey);
    }
    fill_value(&mut advice, leading, &storage, settings);
    fit_to_cluster(&mut advice, &storage);

    let mut decision = Decision::new(advice, leading.cause);
    if let Some(record) = &record {
        apply_track_record(&mut decision, record, &storage, diagnosis, evidence, intent);
    }
    // Reading the cluster again would only show the same status.
    if decision.next_step == NextStep::Collect(Check::Cluster)
        && is_unknown_status_error(leading, evidence)
    {
        UNKNOWN_STATUS_ERROR.clone_into(&mut decision.text);
        decision.next_step = NextStep::TakeBackup;
    }
    let differing_versions = storage.rules.filter(|rules| {
        rules.operator_source == VersionSource::Given
            && rules.operator.minor != rules.cr_version.minor
    });
    Decision {
        worked_before: record,
        storage: storage.name,
        operator_version: differing_versions.map(|rules| rules.operator),
        ..decision
    }
}

/// Returns whether the suspect quotes an unknown error from the status of a failed Backup.
fn is_unknown_status_error(suspect: &Suspect, evidence: &Evidence) -> bool {
    let mut backups = evidence
        .observed
        .iter()
        .flat_map(|observed| &observed.backups);
    suspect.has_unknown_error
        && backups.any(|backup| {
            backup.state == BackupState::Failed
                && suspect.citations[0].source == backup_log_name(backup)
        })
}

/// Decides the next step after the test of a possible target. No backups go there yet, so neither a
/// failover nor `--action repair` applies to it.
fn decide_for_target(diagnosis: &Diagnosis) -> Decision {
    let leading = &diagnosis.leading_suspect;
    let mut advice = advice_for_weak_evidence(diagnosis).unwrap_or_else(|| leading.advice.clone());
    if advice.remedy == Remedy::Failover && leading.cause == Cause::ServerError {
        // Keep the text, which says what to check on the server, and change only the remedy.
        advice.remedy = Remedy::FixWiring;
    } else if advice.remedy == Remedy::Failover {
        advice = Advice::new(Remedy::FixWiring, UNUSABLE_TARGET);
    } else if leading.cause == Cause::CannotTell {
        advice = look_further(UNTESTED_TARGET);
    }
    Decision {
        repair: None,
        next_step: match leading.cause {
            Cause::Healthy => NextStep::Nothing,
            _ => NextStep::RetestTarget,
        },
        ..Decision::new(advice, leading.cause)
    }
}

/// Returns the advice if the track record points to a wrong setting.
fn advice_for_mistake(diagnosis: &Diagnosis, record: &WorkedBefore) -> Option<Advice> {
    let leading = &diagnosis.leading_suspect;
    let has_probe_succeeded = has_probe_succeeded(diagnosis);
    // If the probe has succeeded with the current settings, the server accepts them from the pods
    // too. Only the network path can differ, so only a connection failure can still come from a
    // wrong setting.
    if has_probe_succeeded && !leading.cause.is_connection_failure() {
        return None;
    }

    match (record.answer, record.changes.first()) {
        (TrackRecord::Changed, Some(change)) if !change.undo_weakens_tls(leading.cause) => {
            let repair = change.undo();
            let undo = match (&change.from, &record.commit) {
                (Some(value), _) => {
                    format!("set `{}` back to `{}`", change.field, Resolved::new(value))
                }
                (None, Some(commit)) => format!("revert commit {}", commit.short_id()),
                (None, None) => format!("remove `{}` again", change.field),
            };
            let otherwise = if leading.advice.remedy == Remedy::Failover {
                "check the new host and port, and the NetworkPolicies of the pods"
            } else {
                &leading.advice.text
            };
            let text = format!("{undo}. If the change was intended: {otherwise}");
            Some(Advice {
                repair,
                ..Advice::new(Remedy::FixWiring, &text)
            })
        }
        (TrackRecord::NeverWorked, _) if leading.advice.remedy == Remedy::Failover => {
            let text = if has_probe_succeeded {
                NEVER_CONNECTED_FROM_PODS
            } else {
                NEVER_CONNECTED
            };
            Some(Advice::new(Remedy::FixWiring, text))
        }
        _ => None,
    }
}

/// Returns the advice to check further, if the evidence is too weak to act on.
fn advice_for_weak_evidence(diagnosis: &Diagnosis) -> Option<Advice> {
    let leading = &diagnosis.leading_suspect;
    if has_probe_succeeded(diagnosis) {
        return Some(look_further(if is_network_failure(leading.cause) {
            PROBE_CONNECTED
        } else {
            PROBE_SUCCEEDED
        }));
    }

    let try_key = |text| Advice {
        check: Some(Check::ProbeWithKey),
        ..look_further(text)
    };
    let is_only_from_here = leading.is_only_possible_from_here();
    match leading.advice.remedy {
        Remedy::Failover if is_only_from_here => Some(look_further(ONLY_PROBE_FAILED)),
        Remedy::Rotate if leading.may_be_a_proxy() => Some(try_key(POSSIBLE_PROXY)),
        Remedy::Rotate if is_only_from_here => Some(try_key(OTHER_KEY)),
        Remedy::Nothing if leading.confidence == Confidence::Possible => Some(Advice {
            check: is_only_from_here.then_some(Check::WriteProbe),
            ..Advice::new(Remedy::Nothing, WRITE_UNTESTED)
        }),
        _ => None,
    }
}

/// Treats the expired certificate of a storage that has worked as an outage, because only the
/// server's owner can renew it.
fn advice_for_expired_certificate(leading: &Suspect, record: &WorkedBefore) -> Option<Advice> {
    let is_outage = leading.cause == Cause::TlsExpired
        && record.answer == TrackRecord::Worked
        && !leading.is_only_possible_from_here();
    is_outage.then(|| Advice::new(Remedy::Failover, EXPIRED_CERTIFICATE))
}

/// Returns the advice that follows from waiting Backups, or from the backups in their buckets.
fn advice_from_objects(diagnosis: &Diagnosis, observed: &Observed) -> Option<Advice> {
    let leading = &diagnosis.leading_suspect;
    if let Some((remedy, text)) = advice_for_waiting(observed, leading.cause) {
        return Some(Advice {
            check: Some(Check::Cluster),
            ..Advice::new(remedy, &text)
        });
    }

    if leading.cause == Cause::CannotTell
        && !leading.has_unknown_error
        && let Some(text) = advice_for_stuck_backup(observed)
    {
        return Some(Advice {
            text,
            ..leading.advice.clone()
        });
    }

    let clock = observed.risk_clock(&[])?;
    let text = match leading.cause {
        Cause::Healthy => match clock.overdue_binlogs?.collector_stopped_at {
            Some(_) => STOPPED_COLLECTOR,
            None => OVERDUE_BINLOGS,
        },
        Cause::NotRestorable if clock.point_in_time.state == PitrState::RestorableUntil => {
            OLDER_BACKUP
        }
        _ => return None,
    };
    Some(Advice::new(leading.advice.remedy, text))
}

/// Names the newest Backup that should have ended by now, unless a later one has ended.
fn advice_for_stuck_backup(observed: &Observed) -> Option<String> {
    let newest_first = observed.backups.iter().rev();
    let backup = newest_first
        .take_while(|backup| !backup.state.is_finished())
        .find(|backup| is_failing(observed, backup))?;
    let age = observed.read_at.duration_since(backup.meta.created_at?);
    Some(format!(
        "Backup `{}` on `{}` is still {} after {}. Read the log of its Job `{}`, and end that Job if it hangs",
        backup.meta.name,
        backup.storage,
        backup.state,
        format_duration(age.as_secs()),
        backup.job_name()
    ))
}

/// Adjusts `decision` to whether the storage ever worked with its current settings. If that is
/// unknown, the advice to fail over gets a condition. If a mistake is likely but `--action repair`
/// cannot undo it, the next step is to review the commit or the network policies.
fn apply_track_record(
    decision: &mut Decision,
    record: &WorkedBefore,
    storage: &FailingStorage<'_>,
    diagnosis: &Diagnosis,
    evidence: &Evidence,
    intent: Intent,
) {
    let observed = evidence.observed.as_ref();
    let lacks_next_step = decision.next_step == NextStep::ConfirmFix;
    match record.answer {
        TrackRecord::Unknown if decision.remedy == Remedy::Failover => {
            if storage.has_only_binlogs {
                decision.condition = Some(IF_BINLOG_OUTAGE);
                return;
            }
            if record.unchanged_since.is_some() {
                decision.condition = Some(IF_OUTAGE_UNCHANGED);
                return;
            }

            let has_backups = observed.is_some_and(|found| !found.failed_to_read(BACKUPS_LABEL));
            let (condition, check) = if has_backups {
                (IF_OUTAGE_LIVE, NextStep::ListNetworkPolicies)
            } else {
                (IF_OUTAGE, NextStep::Collect(Check::Cluster))
            };
            decision.condition = Some(condition);
            // Programs run the suggested next command, so it normally stays the plan of the
            // failover. Suggest the check instead if the user has named no target, and either the
            // storage is not identified or a recent commit may be at fault.
            let is_identified = observed.is_some() || !storage.declared.is_empty();
            if !intent.has_target && (!is_identified || record.commit.is_some()) {
                decision.next_step = check;
            }
        }
        TrackRecord::Changed if lacks_next_step => {
            if let Some(commit) = &record.commit {
                decision.next_step = NextStep::ReviewCommit(commit.short_id());
            }
        }
        TrackRecord::NeverWorked
            if lacks_next_step && is_network_failure(diagnosis.leading_suspect.cause) =>
        {
            decision.next_step = NextStep::ListNetworkPolicies;
        }
        _ => {}
    }
}

/// Returns whether the only evidence is the probe of a URL, which had no keys to test with.
fn needs_probe_keys(diagnosis: &Diagnosis, evidence: &Evidence) -> bool {
    let lacks_keys = |probe: &ProbeSummary| {
        probe.cause == Cause::CannotTell
            && probe.server_responded
            && !probe.has_errors
            && !probe.proxy_failed
    };
    evidence.observed.is_none()
        && evidence.logs.iter().all(|log| log.name == PROBE_LOG_NAME)
        && diagnosis.probes.iter().any(lacks_keys)
}

/// Returns whether the probe could do what the logs show as failing.
fn has_probe_succeeded(diagnosis: &Diagnosis) -> bool {
    (diagnosis.contradiction).is_some_and(|found| found.kind == Mismatch::OnlyTheLogs)
}

fn is_network_failure(cause: Cause) -> bool {
    matches!(cause, Cause::EndpointUnreachable | Cause::DnsFailure)
}

fn look_further(text: &str) -> Advice {
    Advice::new(Remedy::LookFurther, text)
}
