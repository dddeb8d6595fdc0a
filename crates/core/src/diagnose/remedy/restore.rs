//! Decides what to do about a failed restore.
//!
//! A restore reads with the settings that its Backup has recorded, so no failover, rotation or repair
//! of the cluster's storage helps it.

use std::sync::LazyLock;

use regex::Regex;

use super::advice::{Advice, Check};
use crate::diagnose::kubectl::{Inspection, InspectionTarget};
use crate::diagnose::text::line_text::{contains_any, regex};
use crate::diagnose::{Decision, NextStep, Suspect};
use crate::model::cause::{Cause, Remedy};
use crate::model::job::Job;

const RETRY: &str = "A failed Restore is not retried: commit a new one to a branch, and preview it";

/// The operator reports these errors only before it stops the cluster.
const VALIDATION_ERRORS: &str = "failed to validate restore job|invalid pitr target|consistent recovery with pitr|\
     backupname and backupsource can't";

/// The advice for the signatures whose usual advice names a setting of the storage. The Jobs of a restore
/// take those settings from `spec.pxc`.
const POD_ADVICE: [(&str, &str); 4] = [
    (
        "file-permissions",
        "the pod may not use a file or the data volume. Check the volume's owner, `pxc.podSecurityContext.fsGroup` and \
         `pxc.containerSecurityContext`",
    ),
    (
        "pod-security",
        "the namespace's security policy rejects the pod. Add the quoted settings to `pxc.containerSecurityContext` or \
         `pxc.podSecurityContext`",
    ),
    (
        "resource-quota",
        "a ResourceQuota of the namespace rejects the pod. Raise it, or set the Restore's `resources` to what it requires",
    ),
    (
        "unschedulable",
        "the pod needs a node that can attach `datadir-CLUSTER-pxc-0`. Check that volume's zone, `pxc.nodeSelector`, \
         `pxc.tolerations` and the Restore's `resources`",
    ),
];

static JOB_NAME: LazyLock<Regex> =
    LazyLock::new(|| regex(r"job (?:restore|prepare|pitr)-job-[a-z0-9-]+"));
/// Matches the object in a line of the operator's restore controller.
static RECONCILED_RESTORE: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"pxcrestore.*"namespace": ?"([^"]+)", ?"name": ?"([^"]+)""#));

pub(super) fn decide_for_restore(suspect: &Suspect) -> Decision {
    let mut advice = adapt_advice(suspect);
    let next_step = match advice.check {
        // A restore only reads, so a probe with the key replaces a write probe.
        Some(Check::ProbeWithKey | Check::WriteProbe) => NextStep::Collect(Check::ProbeWithKey),
        _ if advice.remedy == Remedy::LookFurther => NextStep::Inspect(inspect_job(suspect)),
        _ => NextStep::PreviewRestore,
    };
    if !matches!(advice.remedy, Remedy::LookFurther | Remedy::Wait) {
        advice.text = format!("{}. {}. {RETRY}", advice.text, describe_progress(suspect));
    }

    let mut decision = Decision::new(advice, suspect.cause);
    decision.next_step = next_step;
    decision
}

/// Says what the Restore has done to the cluster, and what it may still do.
fn describe_progress(suspect: &Suspect) -> &'static str {
    if contains_any(&suspect.decisive_line.to_lowercase(), VALIDATION_ERRORS) {
        "This error comes before a Restore changes any data, but another attempt may have gone further"
    } else if suspect.job == Some(Job::PointInTimeRecovery) {
        "The data may lack transactions, so keep clients away. If the Restore is `Failed`, set the sizes of `pxc` and the \
         proxy back, because the next one would keep those of the replay"
    } else {
        "The data may already be erased, so keep clients away. Unless `kubectl get pxc-restore` shows `Failed`, the Restore \
         continues after your fix and replaces the data"
    }
}

fn adapt_advice(suspect: &Suspect) -> Advice {
    let mut advice = suspect.advice.clone();
    let signature = suspect
        .citations
        .first()
        .map(|citation| citation.signature.as_str());
    if let Some((_, text)) = POD_ADVICE
        .into_iter()
        .find(|(id, _)| Some(*id) == signature)
    {
        text.clone_into(&mut advice.text);
        return advice;
    }

    let is_general = advice == suspect.cause.into();
    let (remedy, text) = match (suspect.cause, advice.remedy) {
        (_, Remedy::Failover) => (
            Remedy::FixWiring,
            "the restore needs the storage that has the backup, so a failover does not help. Check the `endpointUrl` of the \
             Backup or `backupSource` and the network path to it, or restore a backup from another storage",
        ),
        (_, Remedy::Rotate) => (
            Remedy::FixWiring,
            "put a working key into the Secret that the Backup's `status.s3` or the `backupSource` names; the cluster's current \
             storage may use another Secret",
        ),
        (Cause::BufferFull, _) => (
            Remedy::FreeSpace,
            "the first node's volume has to hold the whole backup, uncompressed. Enlarge the claim `datadir-CLUSTER-pxc-0` \
             itself, because the operator does not resize a paused cluster, and set `pxc.volumeSpec` to the same size",
        ),
        (Cause::DatabaseSide, remedy) if is_general && suspect.job == Some(Job::Restore) => (
            remedy,
            "XtraBackup or MySQL cannot open the restored data. Check that the images are of the backup's series and at least \
             as new, that `pxc.configuration` is that of the original cluster, and that `leeward backups --verify --deep` passes",
        ),
        (Cause::DatabaseSide, remedy) if is_general => (
            remedy,
            "MySQL has stopped the replay. Its reason is in the Job's log above this line, or in `kubectl logs CLUSTER-pxc-0 -c pxc`",
        ),
        (Cause::ConnectionLost | Cause::ClientTimeout, _) => (
            Remedy::FixWiring,
            "the transfer was cut short. Check the network and the timeouts of any proxy",
        ),
        _ => {
            if advice.repair.take().is_some() {
                advice.text += ". A Backup keeps its old settings, so write the new ones into the Restore's `backupSource`";
            }
            return advice;
        }
    };
    Advice::new(remedy, text)
}

/// Asks for the log of the Job that the operator names, else for the state of its Restore, else for the
/// state and the events of the pods.
fn inspect_job(suspect: &Suspect) -> Inspection {
    let named_job = suspect
        .citations
        .iter()
        .find_map(|citation| JOB_NAME.find(&citation.text))
        .map(|found| InspectionTarget::Log("job", found.as_str()["job ".len()..].to_owned()));
    let (namespace, named_restore) = RECONCILED_RESTORE
        .captures(&suspect.decisive_line)
        .map(|captures| {
            let (_, [namespace, name]) = captures.extract();
            (
                namespace,
                InspectionTarget::Description("pxc-restore", name.to_owned()),
            )
        })
        .unzip();

    let prefix = match suspect.job {
        Some(Job::PointInTimeRecovery) => "pitr-job-",
        _ => "restore-job-",
    };
    named_job
        .or(named_restore)
        .and_then(|target| Inspection::new(namespace, target))
        .unwrap_or_else(|| Inspection {
            namespace: None,
            target: InspectionTarget::Description("pod", prefix.to_owned()),
        })
}
