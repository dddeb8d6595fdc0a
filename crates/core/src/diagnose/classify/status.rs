//! Signatures for the states of objects in the output of `kubectl`, and for lines that only show
//! which job is running.

use crate::diagnose::classify::signature::LineMeaning::{Failed, FalseAlarm, JobMarker};
use crate::diagnose::classify::signature::source::OPERATOR_CODE;
use crate::diagnose::classify::signature::{Signature, Specificity, signature};
use crate::diagnose::parse::JOB_MARKERS;
use crate::diagnose::remedy::advice::Check;

/// Like the closing line of a script, a state shows that something is wrong, but not why.
const fn state(id: &'static str, advice: &'static str) -> Signature {
    signature(id, Failed, OPERATOR_CODE)
        .specificity(Specificity::Closing)
        .advise_check(Check::BackupLogs, advice)
}

pub(in crate::diagnose) static JOB_MARKER: Signature =
    signature("job", JobMarker, OPERATOR_CODE).phrases(JOB_MARKERS);

pub(in crate::diagnose) static SUCCEEDED: Signature = signature("object-succeeded", FalseAlarm, OPERATOR_CODE).advise_check(
    Check::Cluster,
    "the newest run has succeeded. This text does not show whether the next one is overdue, or whether the data is complete",
);
pub(in crate::diagnose) static RESTORED: Signature = signature("object-succeeded", FalseAlarm, OPERATOR_CODE).advise_check(
    Check::Cluster,
    "the newest Restore has succeeded. This text does not show whether the cluster has the data that you expect",
);
pub(in crate::diagnose) static RETRIED: Signature = signature("pod-retried", FalseAlarm, OPERATOR_CODE).advise_check(
    Check::BackupLogs,
    "this pod failed, but a later one has completed. If that happens often, the failed pod's log shows why",
);
pub(in crate::diagnose) static FAILED: Signature = state(
    "object-failed",
    "the status shows the failure, but not its reason, which the next command fetches",
);
pub(in crate::diagnose) static UNFINISHED: Signature = state(
    "object-unfinished",
    "the Job has not completed. Its log shows whether it makes progress, hangs or has failed",
);
pub(in crate::diagnose) static NOT_STARTED: Signature = state(
    "backup-not-started",
    "the operator starts no backup while the cluster is not `ready`, a restore runs, or another backup holds the lock. \
     Its log shows which",
);
pub(in crate::diagnose) static BACKUP_BLOCKS_OTHERS: Signature = state(
    "backup-blocks-others",
    "with `allowParallel: false`, later backups can wait behind this one. Read the log of its pod, and delete the Backup \
     and its Job only if it has failed or makes no progress",
);
pub(in crate::diagnose) static POD_WAITS: Signature = state(
    "pod-waits",
    "the pod is not running. The events show why: scheduling, a volume, a Secret or an image",
);
pub(in crate::diagnose) static POD_NOT_READY: Signature = state(
    "pod-not-ready",
    "a container of the pod is not ready, and its log shows why. A Job also stays so if a service mesh's sidecar outlives it",
);
pub(in crate::diagnose) static RESTORE_NOT_STARTED: Signature = state(
    "restore-not-started",
    "the operator has not begun the restore, so the data is untouched. It stays so if the cluster has no `spec.backup`, \
     or if the operator is down or does not watch this namespace. The operator's log shows which",
);
pub(in crate::diagnose) static RESTORE_STOPS_CLUSTER: Signature = state(
    "restore-unfinished",
    "the operator waits until the database pods and all volumes but the first are gone. If that lasts, check whether Flux, \
     Argo CD or another controller resets `spec.pause`, and whether a pod or volume hangs in `Terminating`. The \
     Restore erases the data as soon as they are gone",
);
pub(in crate::diagnose) static RESTORE_RUNS: Signature = state(
    "restore-unfinished",
    "the log of the restore's Job shows whether it makes progress. If that Job has completed, the operator waits for one \
     node without a proxy: stop Flux, Argo CD or any other controller from resetting `spec.pause` and the sizes",
);
pub(in crate::diagnose) static RESTORE_STARTS_CLUSTER: Signature = state(
    "restore-unfinished",
    "the data is restored, and the operator waits for the cluster to be ready. If that lasts, read the first node's log. \
     The usual reasons are system passwords that differ from those in the backup, and CRDs that are older than the operator",
);
