//! The Git source of a deployed folder, in a form common to Flux and Argo CD.

pub(crate) use crate::model::revision::Revision;

/// The repository and revision that a controller follows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FollowedSource {
    /// The URL of the repository.
    pub(crate) address: Option<String>,
    pub(crate) revision: Revision,
}
