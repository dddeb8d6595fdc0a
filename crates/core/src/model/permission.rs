//! Whether an access key may perform an S3 operation.

/// The result of trying one S3 operation with a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Permission {
    Allowed,
    Refused {
        /// The S3 error code, or the HTTP status if the response has no code.
        code: String,
    },
    /// The test was inconclusive, for example because of a timeout or a server error.
    Unknown {
        reason: String,
    },
}
