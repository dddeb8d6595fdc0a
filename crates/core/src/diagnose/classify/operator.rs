//! The states in which the operator holds a backup back, as its log and a Backup's status name them.

use crate::diagnose::classify::signature::LineMeaning::{Failed, Progress};
use crate::diagnose::classify::signature::source::{OPERATOR_CODE, OPERATOR_DOCS};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::parse::Client;
use crate::diagnose::remedy::advice::Check;
use crate::model::cause::Cause::{BackupWaiting, ClusterWiring, DatabaseSide};
use crate::model::cause::Confidence::{Certain, Likely, Possible};
use crate::model::cause::Remedy::{FixWiring, LookAtDatabase, Wait};

pub(in crate::diagnose) const BACKUP_STARTED: &str = "proceeds";
pub(in crate::diagnose) const BACKUP_ENDED: &str = "backup-ended";
pub(super) const COLLECTOR_RESPONDS: &str = "collector-responds";
const BACKUP_PROCEEDS: &[&str] = &[BACKUP_STARTED, BACKUP_ENDED];
/// The signatures that show that the database runs and that the operator reaches the API server.
/// The operator logs these lines only while both are true.
pub(super) const DATABASE_RUNS: &[&str] = &[BACKUP_STARTED, BACKUP_ENDED, COLLECTOR_RESPONDS];
pub(in crate::diagnose) const LOCK_SIGNATURE: &str = "waits-for-lock";
/// The id of the signature for the removal of a schedule. One such line is normal, but repeated
/// lines show a fault.
pub(in crate::diagnose) const SCHEDULE_SIGNATURE: &str = "schedule-removed";

pub(super) static SIGNATURES: &[Signature] = &[
    signature(BACKUP_STARTED, Progress, OPERATOR_CODE)
        .phrases("resuming backup job|created a new backup job")
        .client(Client::Operator),
    signature(BACKUP_ENDED, Progress, OPERATOR_CODE).phrases("backup succeeded").client(Client::Operator),
    signature(COLLECTOR_RESPONDS, Progress, OPERATOR_CODE).phrases("updated pitr timelines"),
    cause("not-ready", DatabaseSide, Certain, OPERATOR_CODE)
        .at_any_level()
        .until(BACKUP_PROCEEDS)
        .phrases(
            "cluster is not ready for backup|scheduled backup is not created|no ready pxc|\
             must be true to run backup on cluster with status",
        )
        .topics("cluster is not ready")
        .advise(
            LookAtDatabase,
            "the operator starts no backup until the cluster is `ready`. Find the pod that is not ready: a database node, a \
             proxy or the binlog collector. `unsafeFlags.backupIfUnhealthy` allows a backup from one ready node",
        ),
    cause("suspended", DatabaseSide, Likely, OPERATOR_CODE)
        .at_any_level()
        .until(BACKUP_PROCEEDS)
        .phrases("suspending backup job|suspended deadline seconds exceeded|didn't resume in suspendeddeadline")
        .advise(
            LookAtDatabase,
            "the operator suspends a backup while a database node is not ready, and fails it after \
             `suspendedDeadlineSeconds`. Find out why the node restarts; the backup's load may fail its probes",
        ),
    cause(SCHEDULE_SIGNATURE, ClusterWiring, Likely, OPERATOR_CODE)
        .at_any_level()
        .phrases("deleting outdated backup job")
        .advise(
            FixWiring,
            "the operator removes a schedule again and again, so it never starts a backup. Look for a cluster of the same \
             name in another namespace, and for two tools that write different schedules",
        ),
    cause(LOCK_SIGNATURE, BackupWaiting, Possible, OPERATOR_CODE)
        .at_any_level()
        .until(BACKUP_PROCEEDS)
        .phrases("another backup is holding the lock|backup already running|backup is already running")
        .advise(
            Wait,
            "with `allowParallel: false`, a backup starts when the running one has ended. If that one hangs, diagnose it \
             and then delete it",
        ),
    cause("waits-for-restore", BackupWaiting, Likely, OPERATOR_CODE)
        .at_any_level()
        .phrases("concurrent restore job|concurent restore job")
        .advise(
            Wait,
            "another Restore of this cluster has not ended. Wait for it, or delete it if it hangs, then create this \
             one again",
        ),
    signature("deadline", Failed, OPERATOR_DOCS)
        .phrases("starting deadline seconds exceeded|didn't start in startingdeadline")
        .advise_check(
            Check::Cluster,
            "the backup waited longer than `startingDeadlineSeconds`, for the lock of another backup or for the \
             cluster to be `ready`; it sent no request to the storage. Check both, or raise the deadline",
        ),
    signature("deadline", Failed, OPERATOR_DOCS)
        .phrases("running deadline seconds exceeded|running deadline exceeded|didn't start running in")
        .advise_check(
            Check::Cluster,
            "the backup was still `Starting` after `runningDeadlineSeconds`. If the operator had suspended it while the \
             cluster was not ready, raise that deadline above the duration of a backup. Otherwise its pod did not \
             start, and the pod's events show why: its image, its Secret, its volume or scheduling",
        ),
    signature("deadline", Failed, OPERATOR_DOCS)
        .phrases("job was active longer than specified deadline")
        .advise_check(
            Check::Cluster,
            "the Job ran longer than `activeDeadlineSeconds`. Its pod's log shows whether it hung; if it was only \
             slow, raise the deadline",
        ),
];
