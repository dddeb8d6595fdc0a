//! Names an object to read, and how much of it.

use leeward_core::model::object::ObjectId;

/// How much of an object to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadDetail {
    Whole,
    /// Only `apiVersion`, `kind` and `metadata`. The API server does not send the rest.
    MetadataOnly,
}

/// An object to read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadRequest {
    pub id: ObjectId,
    pub detail: ReadDetail,
}
