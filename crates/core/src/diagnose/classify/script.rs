//! The lines that frame a backup's log: normal output, and the lines that report a failure without
//! its reason.

use super::operator::COLLECTOR_RESPONDS;
use crate::diagnose::classify::signature::LineMeaning::{
    BinlogStarted, Connected, Failed, FalseAlarm, ManualCommand, ScriptCommand, ServerHeader,
    Succeeded, UploadAbandoned,
};
use crate::diagnose::classify::signature::Specificity::{Closing, Summary};
use crate::diagnose::classify::signature::source::{
    BUG_REPORTS, LIBRARIES, OPERATOR_CODE, OPERATOR_DOCS,
};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::remedy::advice::Check;
use crate::model::cause::Cause::{BufferFull, ClusterWiring, DatabaseSide};
use crate::model::cause::Confidence::{Likely, Possible};
use crate::model::cause::Remedy::{FixWiring, LookAtDatabase};

/// Lines that report no failure, whatever else they contain.
pub(super) static NORMAL_LINES: &[Signature] = &[
    // Recognize these progress lines first, because the name of a table or file in them could match
    // any other signature.
    signature("file-names", FalseAlarm, OPERATOR_DOCS).phrases(
        "successfully deleted chunk|successfully downloaded chunk|ms before retrying|\
         streaming ./|] done:|streaming <stdin>",
    ),
    // The scripts run with `set -x`, so their commands appear in the log.
    signature("trace", FalseAlarm, LIBRARIES).phrases("+ grep |+ echo "),
    signature("scripted", ScriptCommand, OPERATOR_DOCS).phrases("+ mc -c |+ aws "),
    signature("typed", ManualCommand, LIBRARIES)
        .phrases("aws s3 |aws s3api |aws --endpoint|aws --profile")
        .without("error"),
    signature("expected", FalseAlarm, OPERATOR_DOCS)
        .phrases("backup is incomplete|backup doesn't contain last file with prefix")
        .advise_check(
            Check::BackupLogs,
            "`backup is incomplete` is harmless only after the small `sst_info` upload, where every run prints it. After \
             the data, the stream ended early, or an old xbcloud overlooked compressed files (PXB-2279). The end of the \
             pod's whole log shows whether the backup failed",
        ),
    signature("binlog-started", BinlogStarted, OPERATOR_CODE)
        .phrases("starting to process binlog")
        .without("error")
        .advise_check(
            Check::Cluster,
            "the log shows the start of this upload, but neither its end nor an error. If no line follows for minutes, \
             the collector hangs",
        ),
    signature("server-log", ServerHeader, LIBRARIES).phrases("api: system|deploymentid: |useragent: |:cmd.").without("error"),
    // The collector and the scripts ask for objects that need not exist.
    signature("expected", FalseAlarm, OPERATOR_DOCS)
        .phrases("warning: cache file|object does not exist|keyring_vault.conf: no such file|error: context canceled"),
    // The collector logs this whenever it changes to a node that it has not read before.
    signature("expected", FalseAlarm, OPERATOR_CODE).phrases("invalidate cache: failed to find cache for"),
    // A node without data logs this, and then gets a full state transfer.
    signature("expected", FalseAlarm, LIBRARIES).phrases("failed to prepare for incremental state transfer"),
    // MySQL logs this in every container without `CAP_SYS_NICE`.
    signature("expected", FalseAlarm, LIBRARIES).phrases("mbind: operation not permitted"),
    // The operator retries after a conflicting update.
    signature("expected", FalseAlarm, OPERATOR_CODE).phrases("the object has been modified"),
    signature("first-consumer", FalseAlarm, OPERATOR_CODE)
        .phrases("waitforfirstconsumer|waiting for first consumer|externalprovisioning")
        .without("failedscheduling|provisioningfailed"),
    signature("connected", Connected, OPERATOR_DOCS).phrases("xbcloud: successfully connected"),
    // `Upload completed` is not listed, because xbcloud also prints it for `sst_info`, which is
    // uploaded before the data.
    signature("succeeded", Succeeded, OPERATOR_CODE)
        .phrases("backup was finished successfully|backup created successfully"),
    // The inner script prints this whatever its exit code.
    signature("succeeded", Succeeded, OPERATOR_CODE).phrases("[info] backup finished").specificity(Closing),
];

const ADVICE_BROKEN_TRANSFER: &str = "the transfer from the donor node broke, and the storage reported no error. Check the \
     donor pod for restarts, failed probes and lack of memory, and read its `/var/lib/mysql/innobackup.backup.log`. A \
     NetworkPolicy or a service mesh must let the donor reach the backup pod on port 4444";

/// The lines with which a backup script, garbd or a Job ends after any error. Those with a cause
/// count only if no error precedes them.
pub(super) static CLOSING_LINES: &[Signature] = &[
    // Hanging uploads also occupy donor nodes (docs/internals/operator.md 12.29).
    cause("no-donor", DatabaseSide, Likely, OPERATOR_DOCS)
        .phrases("cannot find node for backup|cannot get cluster size")
        .specificity(Closing)
        .advise(
            LookAtDatabase,
            "no database node could serve as the donor. Check that the nodes are `Synced`, that no other backup or \
             state transfer occupies them, and that the user `xtrabackup` can log in",
        ),
    cause("sst", DatabaseSide, Likely, OPERATOR_DOCS)
        .phrases(
            "donor disappeared|sst request failure|sst request failed|donor is no longer in the cluster|\
             state transfer request failed|will never receive state",
        )
        .specificity(Closing)
        .advise(LookAtDatabase, ADVICE_BROKEN_TRANSFER),
    cause("cut-stream", DatabaseSide, Likely, OPERATOR_CODE)
        .phrases("maybe the donor interrupted the connection|sst file not found")
        .specificity(Closing)
        .advise(LookAtDatabase, ADVICE_BROKEN_TRANSFER),
    // A shell reports the signal that has ended a program as 128 plus its number. This is SIGKILL.
    cause("generic-failure", ClusterWiring, Possible, OPERATOR_CODE)
        .phrases("garbd exited with 137")
        .specificity(Closing)
        .advise(FixWiring, super::cluster::ADVICE_KILLED),
    cause("port-in-use", ClusterWiring, Likely, LIBRARIES).phrases("address already in use").with("socat[").advise(
        FixWiring,
        "socat cannot open its port in the pod. Check for a sidecar or an earlier process that listens on it",
    ),
    // socat writes the stream to the next program in the same pod.
    signature("closed-pipe", Failed, OPERATOR_CODE)
        .phrases("broken pipe")
        .with(" write(1,")
        .specificity(Summary)
        .advise_check(
            Check::Cluster,
            "the program that reads the stream inside the pod has exited. The pod's state and events show whether it was killed",
        ),
    // The stream from the donor breaks when either end of it exits.
    cause("broken-stream", DatabaseSide, Possible, BUG_REPORTS)
        .phrases("broken pipe|connection reset by peer|xb_stream_")
        .with("socat[|xtrabackup: |[xtrabackup]|xb_stream_")
        .without("://")
        .specificity(Closing)
        .advise(LookAtDatabase, ADVICE_BROKEN_TRANSFER),
    cause("generic-failure", DatabaseSide, Possible, OPERATOR_DOCS)
        .phrases("backup was unsuccessful: generic failure|garbd exited with|socat(1) failed")
        .specificity(Closing)
        .advise(
            LookAtDatabase,
            "the script prints this line after any failure. If the lines before it name none, read the donor node's \
             log and its `/var/lib/mysql/innobackup.backup.log`",
        ),
    cause("socat-2", BufferFull, Likely, OPERATOR_DOCS)
        .phrases("socat(2) failed")
        .specificity(Closing),
    cause("empty-backup", BufferFull, Possible, OPERATOR_DOCS)
        .phrases("backup is empty|empty backup")
        .specificity(Closing)
        .advise_check(
            Check::BackupLogs,
            "the script found no backup data, which follows any failed transfer or upload. Look for an error earlier \
             in the log; if the backup goes to a volume, check its free space",
        ),
    // The cause is only `Possible`. A failed listing also leads to these messages, because the
    // script then tries to delete the backup.
    cause("backup-not-found", ClusterWiring, Possible, OPERATOR_CODE)
        .phrases(
            "doesn't exists!|backup not found|no backups found|backup files not found|download failed. cannot list|no binlogs to recover|\
             nor xtrabackup_info objects found",
        )
        .specificity(Closing)
        .advise(
            FixWiring,
            "the backup or its binlogs are not at this location. Check the destination, bucket and prefix; `leeward backups \
             --verify` lists what the storage has",
        ),
    signature("unsuccessful", Failed, OPERATOR_CODE)
        .phrases(
            "backup was unsuccessful|backup was finished unsuccess|process completed with error|\
             exception in creating receive loop|state: failed|backup failed\t|\"backup failed\"|backup failed {",
        )
        .specificity(Closing),
];

/// The lines with which a client or the operator reports an error, if they lack its reason.
pub(super) static SUMMARIES: &[Signature] = &[
    signature("gave-up", UploadAbandoned, OPERATOR_DOCS)
        .phrases("failed to upload chunk|no more retries for|error uploading md5")
        .specificity(Summary)
        .advise_check(
            Check::WriteProbe,
            "xbcloud gave up an upload, and the log does not show why. A probe that writes shows whether the storage \
             accepts uploads",
        ),
    // These lines have the lowest specificity, because xbcloud also prints them if its input ends
    // early.
    signature("gave-up", UploadAbandoned, OPERATOR_DOCS)
        .phrases("xbcloud: upload failed|xbcloud: delete failed|xbcloud: download failed")
        .specificity(Closing),
    signature("xbcloud-probe", Failed, OPERATOR_DOCS)
        .phrases("probe failed.|please check your credentials and endpoint settings")
        .specificity(Summary)
        .advise_check(
            Check::ProbeWithKey,
            "xbcloud prints this for any failure of its first request, without the reason: a refused key, a policy, \
             the region or the endpoint. A probe with the key that backups use shows which. xbcloud before 8.0.9 \
             also fails so with a working key (PXB-1978)",
        ),
    // With the feature gate `XtrabackupSidecar`, the Job only asks a database pod to upload.
    signature("sidecar", Failed, OPERATOR_CODE)
        .phrases("failed to receive response: %w|failed to create backup: %w")
        .specificity(Summary)
        .advise_check(
            Check::SidecarLog,
            "this backup ran inside a database pod, and the log of that pod's container `xtrabackup` has the cause",
        ),
    signature("collector-gone", Failed, OPERATOR_CODE)
        .until(&[COLLECTOR_RESPONDS])
        .phrases("no binlog collector pods|exec binlog collector pod")
        .specificity(Closing)
        .advise_check(
            Check::Cluster,
            "the operator cannot reach the binlog collector. Its pod and the log of its previous run show why",
        ),
    signature("collector-gone", Failed, OPERATOR_CODE)
        .phrases(
            "backofflimitexceeded|specified backoff limit|crashloopbackoff|back-off restarting failed container",
        )
        .specificity(Closing)
        .advise_check(
            Check::Cluster,
            "a pod keeps failing, and only its own log has the reason",
        ),
];
