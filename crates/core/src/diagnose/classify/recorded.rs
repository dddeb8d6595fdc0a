//! Signatures for what leeward observes itself: the states of objects and the results of probes.
//! They have no pattern, and are recorded by id.
//!
//! The last argument of `signature` and `cause` says where the signature is documented, and appears
//! as `known_from` in JSON output. `OPERATOR_CODE` is the operator's code, `S3_ERRORS` is the list
//! of server errors in docs/internals/conventions.md 5.2, and `LIBRARIES` is the client's own
//! library. For a probe, the client is leeward.
//!
//! [`Specificity::Closing`] is the lowest specificity. Like the closing line of a backup script,
//! such a row shows that something failed, but not why.

use crate::diagnose::classify::signature::LineMeaning::{
    Failed, ProbeNote, Proves, Succeeded, UnusedStorage, UsedEnvironmentKeys,
};
use crate::diagnose::classify::signature::source::{LIBRARIES, OPERATOR_CODE, S3_ERRORS};
use crate::diagnose::classify::signature::{AccessLevel, Signature, Specificity, cause, signature};
use crate::model::cause::Cause::{ClockSkew, ClusterWiring, EndpointUnreachable};
use crate::model::cause::Confidence::{Certain, Likely, Possible};

pub(super) static SIGNATURES: &[Signature] = &[
    signature("backup-succeeded", Succeeded, OPERATOR_CODE),
    signature("backup-fails", Failed, OPERATOR_CODE).specificity(Specificity::Closing),
    // A scheduled backup was due, but there is no Backup object for it.
    signature("no-run", Failed, OPERATOR_CODE).specificity(Specificity::Closing),
    // A setting cannot be used.
    cause("setting", ClusterWiring, Certain, OPERATOR_CODE),
    // The server that responded is not an S3 server.
    cause("probe-no-s3", EndpointUnreachable, Possible, S3_ERRORS),
    // The clock skew is too large for signed requests.
    cause("probe-clock", ClockSkew, Likely, S3_ERRORS),
    // All requests of the probe succeeded.
    signature("probe-fine", Succeeded, LIBRARIES),
    // The levels of access that a probe can confirm.
    signature("probe-answers", Proves(AccessLevel::Reach), LIBRARIES),
    signature("probe-rights", Proves(AccessLevel::List), LIBRARIES),
    signature("probe-wrote", Proves(AccessLevel::Write), LIBRARIES),
    // A request got a server error, or no response.
    signature("probe-errors", Failed, LIBRARIES).specificity(Specificity::Closing),
    signature("probe-unanswered", Failed, LIBRARIES).specificity(Specificity::Closing),
    // The probe used keys from the user's environment, which may differ from those of the storage.
    signature("probe-borrowed", UsedEnvironmentKeys, LIBRARIES),
    // No schedule and no binlog collector uses the probed storage.
    signature("probe-apart", UnusedStorage, LIBRARIES),
    // A remark that is not an error.
    signature("probe-note", ProbeNote, LIBRARIES),
];
