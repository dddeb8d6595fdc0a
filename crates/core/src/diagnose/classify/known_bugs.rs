//! Distinctive errors that bugs cause. For a bug of the operator, `version_check/bugs.yaml` adds
//! the affected versions and the workaround to the advice.

use super::operator::COLLECTOR_RESPONDS;
use crate::diagnose::classify::signature::source::{BUG_REPORTS, OPERATOR_CODE};
use crate::diagnose::classify::signature::{Signature, cause};
use crate::diagnose::parse::Client;
use crate::model::cause::Cause::{
    ClientTimeout, ClusterWiring, DatabaseSide, RequestRefused, S3Dialect,
};
use crate::model::cause::Confidence::{Certain, Likely};
use crate::model::cause::Remedy::FixWiring;
use crate::model::setting::Setting;

const ADVICE_OBJECT_NAME: &str = "the name of an object is not valid. Remove any doubled, \
     leading or final slash from the bucket or container";

pub(super) static SIGNATURES: &[Signature] = &[
    cause("invalid-job", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("secretkeyref.name: invalid value: \"\"")
        .advise(
            FixWiring,
            "the storage has no `credentialsSecret`, so the operator creates an invalid Job. Set it",
        ),
    cause("invalid-job", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("must be no more than 63 char")
        .advise(
            FixWiring,
            "a name that the operator derives is longer than 63 characters. Shorten the name of the storage, the Backup, \
             the Restore or the cluster",
        ),
    cause("operator-exec", ClusterWiring, Likely, BUG_REPORTS)
        .until(&[COLLECTOR_RESPONDS])
        .phrases("check binlog gaps in pod")
        .advise(
            FixWiring,
            "the operator's `exec` into the binlog collector failed at the Kubernetes API; no storage was involved. If the \
             collector's pod is not running, read its log",
        ),
    cause("object-name", ClusterWiring, Likely, BUG_REPORTS)
        .codes("InvalidUri")
        .advise(FixWiring, ADVICE_OBJECT_NAME),
    cause("object-name", RequestRefused, Likely, BUG_REPORTS)
        .phrases("object name contains unsupported characters")
        .advise(FixWiring, ADVICE_OBJECT_NAME),
    cause("memory", ClusterWiring, Likely, OPERATOR_CODE)
        .phrases("nil pointer dereference|runtime error: index out of range")
        .advise(
            FixWiring,
            "the program has crashed, which is a bug in it and not in the storage. Look for a missing section in the object \
             that it was working on, and report the stack trace to Percona if the newest operator crashes too",
        ),
    cause("insecure-transport", DatabaseSide, Certain, BUG_REPORTS)
        .phrases("connections using insecure transport are prohibited")
        .advise(
            FixWiring,
            "the database has `require_secure_transport` on, and this client connects without TLS",
        ),
    cause("own-deadline", ClientTimeout, Likely, BUG_REPORTS)
        .phrases("context deadline exceeded")
        .with("get gtid set")
        .without("put cache|binlog cache")
        .advise_repair(
            Setting::CollectorTimeout,
            Some("3600"),
            "the binlog collector ran out of time while the database listed the GTIDs of its binlogs. Raise \
             `pitr.timeoutSeconds`, or keep fewer binlogs",
        ),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS)
        .phrases("with object lock parameters|missing required header for this request: content-md5")
        .client(Client::Xbcloud)
        .advise(
            FixWiring,
            "a bucket with Object Lock needs a `Content-MD5` checksum, which xbcloud sends from 8.0.35-33 (PXB-3199). \
             Use a newer `backup.image`, or a bucket without default retention",
        ),
];
