//! The result of a check that could not be made, which is neither damage nor success.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::live::{ErrorReason, RequestError};
use crate::suggestion::Hint;

/// The reason why something was not checked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Unchecked {
    /// The kind of obstacle.
    pub reason: ErrorReason,
    /// The obstacle, for people.
    #[serde(rename = "fact")]
    pub message: String,
    /// A flag or right that makes the check possible.
    pub hint: Option<Hint>,
}

impl Unchecked {
    pub fn new(reason: ErrorReason, message: impl Into<String>) -> Self {
        RequestError::new(reason, message).into()
    }
}

impl From<RequestError> for Unchecked {
    fn from(error: RequestError) -> Self {
        Self {
            reason: error.reason,
            message: error.message,
            hint: error.hint,
        }
    }
}
