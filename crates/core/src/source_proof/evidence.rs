//! The evidence from live objects for or against the source of a cluster.

use super::{Contradiction, LiveRelease};
use crate::model::finding::Finding;
use crate::model::object::ObjectId;

pub(super) enum LiveEvidence {
    Confirms(String),
    /// Something else deploys the cluster.
    Contradicts(Contradiction),
    /// The site has no cluster like the one that the source builds.
    Missing(String),
    /// The search has failed, or the cluster may run on another site.
    Inconclusive(String),
    /// The live cluster fits the source, but its tool does not record which files it has read.
    Fits(Option<String>),
    /// A change to the source may not reach the cluster.
    Doubtful(String),
    /// The answer depends on an object that was not found or not read.
    Unread(ObjectId),
    /// Exactly one release has the settings of the values file.
    Release(Box<LiveRelease>),
}

impl LiveEvidence {
    pub(super) fn other_source(refusal: Finding) -> Self {
        Self::Contradicts(refusal.into())
    }

    pub(super) fn ignores_overlay(refusal: Finding) -> Self {
        Self::Contradicts(Contradiction {
            refusal,
            is_applied_as_is: true,
        })
    }
}
