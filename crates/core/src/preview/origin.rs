//! What a root is made from: a repository, and which revision of it, as Flux' sources and Argo CD's Applications write that.
//! Read with the settings; whether merging moves it is asked later. Must never take a tag for a branch.

pub(super) use crate::model::revision::Revision;

/// What a root is made from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Origin {
    /// The address of the repository.
    pub(super) address: Option<String>,
    pub(super) revision: Revision,
}
