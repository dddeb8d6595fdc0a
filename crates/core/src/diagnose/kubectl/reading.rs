//! The state of an object, as one line of `kubectl` output shows it.

use super::inspection::Inspection;
use crate::diagnose::classify::signature::Signature;
use crate::model::job::Job;

/// The meaning of one line of a table or a description.
pub(in crate::diagnose) enum Reading {
    /// The line is about an object that works, or that has nothing to do with backups.
    Irrelevant,
    Status(ObjectStatus),
}

/// The state of an object, as a line of evidence. The object has usually failed or is stuck, but
/// `signature` can also stand for a success or a job marker.
pub(in crate::diagnose) struct ObjectStatus {
    pub(in crate::diagnose) signature: &'static Signature,
    pub(in crate::diagnose) job: Option<Job>,
    /// The line to cite.
    pub(in crate::diagnose) text: String,
    pub(in crate::diagnose) detail: StatusDetail,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::diagnose) struct StatusDetail {
    /// A summary of the related rows, such as the last good backup.
    pub(in crate::diagnose) summary: Option<String>,
    pub(in crate::diagnose) inspection: Option<Inspection>,
}
