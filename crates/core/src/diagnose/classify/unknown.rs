//! Classifies an error that matches no row of the tables, by its parsed parts alone.

use super::operator::DATABASE_RUNS;
use crate::diagnose::classify::signature::LineMeaning::Failed;
use crate::diagnose::classify::signature::Specificity::General;
use crate::diagnose::classify::signature::source::{
    BUG_REPORTS, LIBRARIES, OPERATOR_CODE, S3_ERRORS,
};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::parse::{Client, ParsedLine, Peer, Step};
use crate::diagnose::remedy::advice::Check;
use crate::diagnose::text::line_text::contains_any;
use crate::model::cause::Cause::{DatabaseSide, RequestRefused, ServerError};
use crate::model::cause::Confidence::{Certain, Likely, Possible};
use crate::model::cause::Remedy::LookAtDatabase;

const NETWORK_ERRORS: &str = "connection refused|i/o timeout|no such host|no route to host|connection reset by peer|\
     connection timed out|context deadline exceeded|certificate|name or service not known|server misbehaving";

static SERVER_ERROR: Signature =
    cause("server-error", ServerError, Likely, BUG_REPORTS).specificity(General);
static REFUSED_REQUEST: Signature =
    cause("refused", RequestRefused, Likely, S3_ERRORS).specificity(General);
static BAD_REQUEST: Signature = cause("refused", RequestRefused, Possible, S3_ERRORS)
    .specificity(General)
    .advise_check(
        Check::ProbeWithKey,
        "the storage is up and rejects the request without a reason. The usual ones are a wrong region, a malformed key \
         (still in base64, or with a newline), an expired token and `http` on an `https` port. A probe with the key \
         shows which",
    );
static EMPTY_RESPONSE: Signature = cause("refused", RequestRefused, Possible, S3_ERRORS)
    .specificity(General)
    .advise_check(
        Check::WriteProbe,
        "the storage returned an error without a message, as Ceph does, and this client does not print the error code. A \
         probe that writes shows it",
    );
/// A response with neither a status nor a known code. xbcloud and minio-go print no status, so the
/// response may also be a server error.
static UNKNOWN_RESPONSE: Signature =
    cause("refused", RequestRefused, Possible, S3_ERRORS).specificity(General);

static DATABASE_NETWORK: Signature = cause("database-network", DatabaseSide, Certain, BUG_REPORTS).until(DATABASE_RUNS).advise(
    LookAtDatabase,
    "a database node or its sidecar cannot be reached. Check its pod, its Service, its TLS certificates and the \
     network policies; the storage is not involved",
);
static DATABASE_QUERY: Signature = cause("collector-database", DatabaseSide, Likely, BUG_REPORTS)
    .until(DATABASE_RUNS)
    .specificity(General);
/// Any other error of the database. The cause is only `Possible`, because Galera also logs errors
/// when a failed upload ends its state transfer.
static DATABASE_ERROR: Signature = cause("mysqld-error", DatabaseSide, Possible, LIBRARIES)
    .until(DATABASE_RUNS)
    .specificity(General);

static KUBERNETES_ERROR: Signature = signature("kubernetes-api", Failed, LIBRARIES)
    .until(DATABASE_RUNS)
    .specificity(General)
    .advise_check(
        Check::Cluster,
        "this error comes from Kubernetes, and no storage was involved. If it repeats, check the pod or node that it \
         names, or the API server and the network path to it",
    );
static OPERATOR_ERROR: Signature = signature("unexplained", Failed, OPERATOR_CODE)
    .specificity(General)
    .advise_check(
        Check::Cluster,
        "leeward does not know this error of the operator. The state of the cluster's objects shows whether it stops \
         anything",
    );
static STORAGE_ERROR: Signature = signature("headline", Failed, BUG_REPORTS)
    .specificity(General)
    .advise_check(
        Check::WriteProbe,
        "a request to the storage failed for a reason that leeward does not know. A probe with the key that backups use \
         shows whether the storage works",
    );
static UNEXPLAINED: Signature = signature("unexplained", Failed, LIBRARIES)
    .specificity(General)
    .advise_check(
        Check::Cluster,
        "leeward does not know this error. Find its reason before you change a storage or a key",
    );

/// Returns the class of an error, or `None` if the line reports none.
pub(super) fn classify(line: &ParsedLine) -> Option<&'static Signature> {
    let fields = &line.fields;
    if let Some(message) = &line.response {
        match (fields.status, &fields.code) {
            (Some(500..), _) => return Some(&SERVER_ERROR),
            (Some(400), None) => return Some(&BAD_REQUEST),
            (Some(_), _) | (None, Some(_)) => return Some(&REFUSED_REQUEST),
            (None, None) if message.is_empty() => return Some(&EMPTY_RESPONSE),
            (None, None) if line.is_error() => return Some(&UNKNOWN_RESPONSE),
            (None, None) => {}
        }
    }

    let is_query = fields.step == Some(Step::QueryDatabase);
    Some(match line.peer {
        _ if !line.is_error() => return None,
        Peer::Database if contains_any(&line.text, NETWORK_ERRORS) => &DATABASE_NETWORK,
        Peer::Database if is_query => &DATABASE_QUERY,
        Peer::Database => &DATABASE_ERROR,
        Peer::Kubernetes => &KUBERNETES_ERROR,
        Peer::Storage => &STORAGE_ERROR,
        Peer::Unknown if fields.client == Some(Client::Operator) => &OPERATOR_ERROR,
        Peer::Unknown => &UNEXPLAINED,
    })
}
