//! Decides what to do about a failed restore.
//!
//! A restore reads with the settings that its Backup has recorded, so no failover, rotation or repair
//! of the cluster's storage helps it.

use std::sync::LazyLock;

use regex::Regex;

use super::advice::{Advice, Check};
use crate::diagnose::kubectl::{Inspection, InspectionTarget};
use crate::diagnose::text::line_text::regex;
use crate::diagnose::{Decision, NextStep, Suspect};
use crate::model::cause::{Cause, Remedy};
use crate::model::job::Job;

const RETRY: &str = "If its Job has started, the data may be erased or partly restored, so keep clients away. A failed \
     Restore is not retried: commit a new one to a branch, and preview it";

static JOB_NAME: LazyLock<Regex> =
    LazyLock::new(|| regex(r"job (?:restore|prepare|pitr)-job-[a-z0-9-]+"));

pub(super) fn decide_for_restore(suspect: &Suspect) -> Decision {
    let mut advice = adapt_advice(suspect);
    let next_step = match advice.check {
        // A restore only reads.
        Some(Check::ProbeWithKey | Check::WriteProbe) => NextStep::Collect(Check::ProbeWithKey),
        _ if advice.remedy == Remedy::LookFurther => NextStep::Inspect(inspect_job(suspect)),
        _ => NextStep::PreviewRestore,
    };
    if !matches!(advice.remedy, Remedy::LookFurther | Remedy::Wait) {
        advice.text = format!("{}. {RETRY}", advice.text);
    }

    let mut decision = Decision::new(advice, suspect.cause);
    decision.next_step = next_step;
    decision
}

fn adapt_advice(suspect: &Suspect) -> Advice {
    let mut advice = suspect.advice.clone();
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
            "enlarge the data volume of the first node (`pxc.volumeSpec`): it has to hold the whole backup, uncompressed",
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
    Advice {
        remedy,
        text: text.to_owned(),
        repair: None,
        check: None,
    }
}

/// Asks for the log of the Job that the operator names, or else for the state and the events of its pods.
fn inspect_job(suspect: &Suspect) -> Inspection {
    let named_job = suspect
        .citations
        .iter()
        .find_map(|citation| JOB_NAME.find(&citation.text));
    let prefix = match suspect.job {
        Some(Job::PointInTimeRecovery) => "pitr-job-",
        _ => "restore-job-",
    };
    Inspection {
        namespace: None,
        target: match named_job {
            Some(found) => InspectionTarget::Log("job", found.as_str()["job ".len()..].to_owned()),
            None => InspectionTarget::Description("pod", prefix.to_owned()),
        },
    }
}
