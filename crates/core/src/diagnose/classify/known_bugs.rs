//! Bugs of the operator and of xbcloud that have a distinctive error. The advice names the release
//! that fixes each.

use crate::diagnose::classify::signature::source::{BUG_REPORTS, OPERATOR_CODE};
use crate::diagnose::classify::signature::{Signature, cause};
use crate::diagnose::parse::Client;
use crate::model::cause::Cause::{ClientTimeout, ClusterWiring, DatabaseSide, S3Dialect};
use crate::model::cause::Confidence::{Certain, Likely};
use crate::model::cause::Remedy::FixWiring;
use crate::model::setting::Setting;

pub(super) static SIGNATURES: &[Signature] = &[
    cause("invalid-job", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("secretkeyref.name: invalid value: \"\"")
        .advise(
            FixWiring,
            "the storage has no `credentialsSecret`, and this operator then creates an invalid Job (K8SPXC-1382). Set \
             `credentialsSecret`; to use an IAM role instead, upgrade the operator to 1.18.0 or newer",
        ),
    cause("invalid-job", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("must be no more than 63 char")
        .advise(
            FixWiring,
            "a name that the operator derives is longer than 63 characters. Shorten the name of the storage, the \
             Backup or the cluster. Operator 1.16.0 puts the storage's name in twice, which 1.16.1 fixes (K8SPXC-1536)",
        ),
    cause("operator-exec", ClusterWiring, Likely, BUG_REPORTS)
        .phrases("check binlog gaps in pod")
        .advise(
            FixWiring,
            "the operator's `exec` into the binlog collector failed at the Kubernetes API; no storage was involved. \
             Upgrade the operator to 1.16.0 or newer (K8SPXC-1503). If the collector's pod is not running, read its log",
        ),
    cause("object-name", ClusterWiring, Likely, BUG_REPORTS)
        .codes("InvalidUri")
        .advise(
            FixWiring,
            "the name of an object is not valid; the storage works. Up to 1.15, the binlog collector puts a line break \
             into `last-binlog-set-…`: upgrade the operator to 1.16.0 or newer. Otherwise, check the container's name",
        ),
    cause("memory", ClusterWiring, Likely, OPERATOR_CODE)
        .phrases("nil pointer dereference")
        .advise(
            FixWiring,
            "this is a bug in the operator or the collector, not in the storage. It is known if `pitr.resources` is set \
             without memory (not fixed in 1.20.0: add `requests.memory`), and for a Restore without a storage or \
             `backupSource` (fixed in 1.16.0 and 1.20.0). Otherwise, upgrade or report it",
        ),
    cause("insecure-transport", DatabaseSide, Certain, BUG_REPORTS)
        .phrases("connections using insecure transport are prohibited")
        .advise(
            FixWiring,
            "the database requires TLS, which the binlog collector supports from operator 1.18.0 (K8SPXC-1347). Upgrade \
             the operator, or turn off `require_secure_transport`",
        ),
    cause("own-deadline", ClientTimeout, Likely, BUG_REPORTS)
        .phrases("context deadline exceeded")
        .with("get gtid set")
        .without("put cache|binlog cache")
        .advise_repair(
            Setting::CollectorTimeout,
            Some("3600"),
            "the binlog collector ran out of time while the database listed the GTIDs of its binlogs. Raise \
             `pitr.timeoutSeconds`, or keep fewer binlogs. From operator 1.17.0, it caches them (K8SPXC-1546)",
        ),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS)
        .phrases("with object lock parameters|missing required header for this request: content-md5")
        .client(Client::Xbcloud)
        .advise(
            FixWiring,
            "a bucket with Object Lock needs a `Content-MD5` checksum, which xbcloud sends from 8.0.35-33 (PXB-3199). \
             Use a newer `backup.image`, or a bucket without default retention; key and storage work",
        ),
];
