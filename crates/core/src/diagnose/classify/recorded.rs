//! Signatures for what leeward observes itself: the states of objects and the results of probes.
//! They have no pattern, and are recorded by id.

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
    signature("no-run", Failed, OPERATOR_CODE).specificity(Specificity::Closing),
    cause("setting", ClusterWiring, Certain, OPERATOR_CODE),
    cause("probe-no-s3", EndpointUnreachable, Possible, S3_ERRORS),
    cause("probe-clock", ClockSkew, Likely, S3_ERRORS),
    signature("probe-fine", Succeeded, LIBRARIES),
    signature("probe-answers", Proves(AccessLevel::Reach), LIBRARIES),
    signature("probe-rights", Proves(AccessLevel::List), LIBRARIES),
    signature("probe-wrote", Proves(AccessLevel::Write), LIBRARIES),
    signature("probe-errors", Failed, LIBRARIES).specificity(Specificity::Closing),
    signature("probe-unanswered", Failed, LIBRARIES).specificity(Specificity::Closing),
    signature("probe-borrowed", UsedEnvironmentKeys, LIBRARIES),
    signature("probe-apart", UnusedStorage, LIBRARIES),
    signature("probe-note", ProbeNote, LIBRARIES),
];
