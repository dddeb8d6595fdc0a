//! Recognizes which job a line is from, by its wording or by the name of a pod.

use std::sync::LazyLock;

use regex::Regex;

use crate::diagnose::text::line_text::{contains_any, regex};
use crate::model::job::Job;

/// The phrases that make a line worth recording only for the job that it shows. A log has few such
/// lines.
pub(in crate::diagnose) const JOB_MARKERS: &str = "xbcloud put|+ garbd_opts=|garbd --address|garbd was started|socat was started|\
     xbcloud get|/datadir/pxc_sst|rm -rf /datadir|--prepare|--move-back|--copy-back|run recover|starting point-in-time-recovery|\
     current gtid set is|run binlog collector|running binlog collector|backup restore request|perconaxtradbclusterrestore|\
     pkg/controller/pxcrestore|pkg/controller/pxc/|logs(|--apply-log|--backup=1|\
     kubectl |k logs |oc logs |stopping cluster|starting restore";

/// The first matching row wins. The operator's rows come before those of the pods, because its lines
/// also name pods.
const PHRASES: [(Job, &str); 9] = [
    (
        Job::Deletion,
        "deleting backup from|failed to delete backup|failed to delete old backup|delete from s3|delete from azure|\
         finalizers for backup|not delete backup",
    ),
    (
        Job::PointInTimeRecovery,
        "run recover|point-in-time-recovery|point-in-time recovering|error: recover:|recoverer|current gtid set is|\
         run pitr|pitr-job-|invalid pitr target|replaying binlog",
    ),
    (
        Job::Restore,
        "pxcrestore|psrestore|perconaxtradbclusterrestore|perconaservermysqlrestore|backup restore request|restore job|\
         run restore|restore-job-|prepare-job-|restore-src-|xb-restore-|consistent recovery with pitr",
    ),
    (
        Job::Backup,
        "pxcbackup|psbackup|perconaxtradbclusterbackup-controller|backup job|scheduled backup",
    ),
    (
        Job::Operator,
        "pxc-controller|reconciler error|\"reconcileid\"|pkg/controller/pxc/",
    ),
    (
        Job::Collector,
        "binlog collector|collect binlog files|new collector:|new controller:|init collector:|last-binlog-set|\
         gap detected in|starting to process binlog|binlog-server|binlog_server",
    ),
    (
        Job::Backup,
        "xbcloud put|garbd|socat was started|[sst script]|backup was |backup.sh|cannot find node for backup|\
         xbcloud: upload failed|failed to upload chunk|failed to upload object|--backup=1",
    ),
    (
        Job::Restore,
        "xbcloud get|/datadir|--prepare|--move-back|--copy-back|download failed.|recovery-cloud.sh|recovery-s3.sh|\
         recovery-pvc|prepare_restored_cluster|--apply-log",
    ),
    (
        Job::Operator,
        "percona-xtradb-cluster-operator-|pxc-operator-",
    ),
];

static BACKUP_POD: LazyLock<Regex> = LazyLock::new(|| regex(r"(?:^|[\s/])xb-[a-z0-9]"));
static COLLECTOR_POD: LazyLock<Regex> =
    LazyLock::new(|| regex(r"-pitr-[a-z0-9]{6,10}-[a-z0-9]{5}(?:[^a-z0-9.-]|$)"));

/// Returns the job that a line or a pod's name shows by itself.
pub(in crate::diagnose) fn detect_job(line: &str) -> Option<Job> {
    let line = line.to_ascii_lowercase();
    match PHRASES
        .iter()
        .find(|(_, phrases)| contains_any(&line, phrases))
    {
        Some((job, _)) => Some(*job),
        None if BACKUP_POD.is_match(&line) => Some(Job::Backup),
        None => COLLECTOR_POD.is_match(&line).then_some(Job::Collector),
    }
}
