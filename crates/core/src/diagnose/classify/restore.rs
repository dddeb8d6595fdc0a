//! Errors of the operator's restore controller, the restore Job and the recoverer, which replays
//! binlogs.

use super::operator::DATABASE_RUNS;
use crate::diagnose::classify::signature::LineMeaning::Failed;
use crate::diagnose::classify::signature::Specificity::Closing;
use crate::diagnose::classify::signature::source::{BUG_REPORTS, LIBRARIES, OPERATOR_CODE};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::remedy::advice::Check;
use crate::model::cause::Cause::{ClusterWiring, DatabaseSide, RequestRefused};
use crate::model::cause::Confidence::{Certain, Likely};
use crate::model::cause::Remedy::{FixWiring, LookAtDatabase};

pub(super) static SIGNATURES: &[Signature] = &[
    // The controller.
    cause("backup-gone", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("get backup ")
        .with("\" not found")
        .without("secret")
        .advise(
            FixWiring,
            "the Backup in `backupName` is gone or is in another namespace; retention may have deleted it. If its data is \
             still in the storage, restore from `backupSource`: `leeward backups --verify --url URL` lists what is there",
        ),
    cause("backup-unfinished", ClusterWiring, Certain, OPERATOR_CODE).phrases("didn't finished yet").advise(
        FixWiring,
        "the Backup in `backupName` has not succeeded. Wait for it, or choose one that `kubectl get pxc-backup` shows as \
         `Succeeded`",
    ),
    cause("restore-source", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("backupname and backupsource can't|pxccluster can't be empty")
        .advise(FixWiring, "set `pxcCluster` in the Restore, and exactly one of `backupName` and `backupSource`"),
    cause("restore-source", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases(
            "nil s3 backup status|nil azure |unknown backup storage type|storage type was specified in status|\
             unknown destination",
        )
        .advise(
            FixWiring,
            "`backupSource` does not describe its storage. Start `destination` with `s3://`, `azure://` or `pvc/`, and add \
             an `s3` or `azure` block with the bucket, endpoint and Secret; `storageName` alone is not enough",
        ),
    cause("restore-source", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("no bucket in storage|container name is not specified in storage|pitr.backupsource.storagename")
        .advise(
            FixWiring,
            "the Restore does not say where the binlogs are. Set `pitr.backupSource.storageName` to the cluster's \
             `pitr.storageName`, or give `pitr.backupSource` an `s3` block with the bucket",
        ),
    cause("restore-source", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("undefined backup section|no storage section")
        .advise(FixWiring, "give the cluster a `spec.backup` with an image and a storage; a restore needs them too"),
    cause("restore-source", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("pitr restore is not supported for pvc")
        .advise(FixWiring, "binlogs cannot be replayed after a backup on a volume. Remove `pitr`, or choose a backup on S3"),
    cause("restore-gap", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("doesn't guarantee consistent recovery")
        .advise(
            FixWiring,
            "the binlogs after this backup have a gap. Choose a later backup, or remove `pitr`. Use `percona.com/unsafe-pitr` \
             only with a date before the gap, which `leeward backups --verify` shows",
        ),
    cause("restore-target", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("after the latest restorable time|latest restorable time is not known")
        .advise(
            FixWiring,
            "the operator accepts only a `pitr.date` up to the Backup's `status.latestRestorableTime`. Choose an earlier date \
             in UTC or a newer Backup, or restore through `backupSource`",
        ),
    cause("outdated-crd", ClusterWiring, Likely, BUG_REPORTS).at_any_level().phrases("unknown field \"status.").advise(
        FixWiring,
        "the CRDs are older than the operator, so the API server drops what the operator records; `helm upgrade` does not \
         update them. Apply `deploy/crd.yaml` of the operator's version. After a restore, also set the cluster's sizes again",
    ),
    signature("restore-unfinished", Failed, OPERATOR_CODE)
        .phrases("exceeded wait limit")
        .with("shutdown pods|shutdown pvc")
        .advise_check(
            Check::Cluster,
            "the operator waits until the database pods and all volumes but the first are gone. `kubectl get pods,pvc` shows \
             what is left: a controller may reset `spec.pause`, or a finalizer may hold an object in `Terminating`. Unless \
             the Restore is `Failed`, it erases the data as soon as they are gone",
        ),
    cause("restore-job-gone", ClusterWiring, Likely, OPERATOR_CODE)
        .phrases("failed to get restore job|failed to get pitr job|failed to get prepare job")
        .with("\" not found")
        .without("secret")
        .advise(
            FixWiring,
            "the operator does not find its Job. A single such line is harmless. If it repeats, something has deleted the \
             Job: remove the Restore from Git and the cluster, and restore again before you use the data",
        ),
    signature("restore-unfinished", Failed, OPERATOR_CODE)
        .phrases("exceeded wait limit")
        .advise_check(
            Check::Cluster,
            "the cluster did not stop or start in time. Check whether a controller resets `spec.pause`, and read the first \
             node's log: it does not get ready if the system passwords differ from those in the backup",
        ),
    signature("restore-unfinished", Failed, OPERATOR_CODE)
        .until(DATABASE_RUNS)
        .phrases("waiting for cluster to start")
        .specificity(Closing)
        .advise_check(
            Check::Cluster,
            "the operator waits for the restored cluster. If that lasts, check whether a controller resets `spec.pause` or \
             the sizes, and read the first node's log: the system passwords may differ from those in the backup",
        ),
    // The restore Job.
    cause("restore-volume-source", ClusterWiring, Likely, OPERATOR_CODE).phrases(":3307, ").with("socat[").advise(
        FixWiring,
        "the Job cannot reach the pod `restore-src-*`, which serves the backup's volume. Check that this pod runs and has \
         mounted the volume, and that NetworkPolicies allow port 3307",
    ),
    cause("restore-series", ClusterWiring, Certain, LIBRARIES)
        .phrases("redo log was created with|invalid mysql server downgrade|invalid mysql server upgrade")
        .advise(
            FixWiring,
            "the data is from another version of MySQL. Use a `pxc.image` and a `backup.image` of the series that wrote it, \
             at least as new as that version, and upgrade afterwards",
        ),
    cause("restore-download", RequestRefused, Likely, BUG_REPORTS)
        .phrases("download failed. cannot download")
        .specificity(Closing)
        .advise(
            FixWiring,
            "xbcloud could not download one object. Check that `destination` is the whole path of the backup, and that \
             `leeward backups --verify` finds it complete",
        ),
    cause("restore-incomplete", ClusterWiring, Likely, LIBRARIES)
        .phrases("xtrabackup_checkpoints|xtrabackup_logfile|backup-my.cnf|sst info not found")
        .with("cannot open|failed to read|no such file|not found")
        .specificity(Closing)
        .advise(
            FixWiring,
            "XtraBackup finds no complete backup in its folder: the download failed, `destination` is wrong, or the files \
             are still compressed or encrypted. Run `leeward backups --verify`, and pass the backup's `--decompress` or \
             `--decrypt` options in `containerOptions.args.xbstream`",
        ),
    cause("restore-stream", ClusterWiring, Likely, LIBRARIES)
        .phrases("wrong chunk magic|invalid checksum at offset")
        .specificity(Closing)
        .advise(
            FixWiring,
            "the data is not a valid xbstream: the sender failed, or the backup is damaged. Read the sender's log, and run \
             `leeward backups --verify --deep`",
        ),
    cause("backup-encryption", ClusterWiring, Likely, LIBRARIES)
        .phrases("libgcrypt cipher key|both encryption key and key file|invalid plaintext hash|wrong encryption key")
        .advise(
            FixWiring,
            "XtraBackup cannot use its encryption key. Pass exactly one of `--encrypt-key` and `--encrypt-key-file` in \
             `containerOptions`, without a final newline. A restore needs the key that wrote the backup",
        ),
    cause("restore-not-empty", ClusterWiring, Likely, LIBRARIES)
        .phrases("original data directory|errno 17|errcode: 17")
        .advise(
            FixWiring,
            "the target folder still has files. Make sure that no database pod runs during the restore, and start from an \
             empty folder",
        ),
    // The recoverer.
    cause("restore-target", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("wrong recover type|parse date:|parse datetime|parse transaction num to restore|date is required for type")
        .advise(
            FixWiring,
            "`pitr` has no valid target. Use type `latest`, type `date` with `YYYY-MM-DD HH:MM:SS` in UTC, or type \
             `transaction` with a `gtid` of the form `UUID:NUMBER`",
        ),
    cause("restore-target", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases("restore to transaction before backup")
        .advise(FixWiring, "the backup already has the transaction in `pitr.gtid`. Choose an older backup"),
    cause("restore-no-binlogs", ClusterWiring, Likely, OPERATOR_CODE).phrases("no objects for prefix binlog_").advise(
        FixWiring,
        "`pitr.backupSource` has no binlogs that continue this backup. Point it at the bucket and folder of the cluster's \
         `pitr.storageName`. If nothing was written or uploaded since the backup, restore without `pitr`",
    ),
    cause("restore-no-position", ClusterWiring, Likely, OPERATOR_CODE)
        .phrases(
            "no info files in|gtid data in backup|can't find current gtid|no xtrabackup_info objects|no sst_info or|\
             invalid start gtidset",
        )
        .advise(
            FixWiring,
            "the recoverer cannot read the backup's GTID position. Check `destination`, and that `NAME.sst_info` is beside \
             the backup. Otherwise choose a backup that follows a write, or restore without `pitr`",
        ),
    cause("replay-packet", DatabaseSide, Certain, LIBRARIES).phrases("packet bigger than").advise(
        LookAtDatabase,
        "a statement is larger than MySQL accepts. Set `max_allowed_packet=1G` in `pxc.configuration`",
    ),
    cause("replay-conflict", DatabaseSide, Certain, BUG_REPORTS)
        .phrases("duplicate entry|can't find record in|' already exists")
        .with(" at line ")
        .advise(
            LookAtDatabase,
            "a replayed transaction conflicts with the data: applications wrote during the replay, or the binlogs do not \
             continue this backup. Stop all applications that write, and run `leeward backups --verify`",
        ),
];
