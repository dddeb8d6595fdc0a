//! Turns the refusal of a read into an error whose reason and hint follow the S3 error code
//! (docs/internals/conventions.md 5.2).

use crate::model::live::{ErrorReason, RequestError};

/// The codes that blame the keys themselves, whoever sends them.
pub(super) const KEY_ERROR_CODES: [&str; 5] = [
    "InvalidAccessKeyId",
    "SignatureDoesNotMatch",
    "ExpiredToken",
    "InvalidTokenId",
    "XAdminUserNotFound",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ReadKind {
    List,
    Get,
    Lifecycle,
}

pub(super) fn refusal_error(kind: ReadKind, status: u16, code: Option<&str>) -> RequestError {
    let (action, permission) = match kind {
        ReadKind::List => ("refuses to list the objects", "s3:ListBucket"),
        ReadKind::Get => ("does not return an object", "s3:GetObject"),
        ReadKind::Lifecycle => ("does not return the rules", "s3:GetLifecycleConfiguration"),
    };
    let code = code.unwrap_or("without an S3 error code");
    let error =
        |reason| RequestError::new(reason, format!("the storage {action} ({status} {code})"));

    match (status, code) {
        _ if KEY_ERROR_CODES.contains(&code) => {
            error(ErrorReason::Unauthorized).hint("use a key that this storage accepts")
        }
        (_, "RequestTimeTooSkewed") => error(ErrorReason::CannotTell)
            .hint("correct the clock of this machine or of the storage"),
        (_, "NoSuchBucket") => error(ErrorReason::Absent).hint("check the name of the bucket"),
        (_, "InvalidObjectState") => error(ErrorReason::CannotTell).hint(
            "restore the archived objects, and exclude the folder from the bucket's lifecycle transitions",
        ),
        (_, "NoSuchKey") if kind == ReadKind::List => error(ErrorReason::CannotTell)
            .hint("if the host name starts with the bucket, move the bucket to the start of the path"),
        (403, _) => error(ErrorReason::Forbidden)
            .hint(format!("allow `{permission}` on the bucket and its prefix")),
        (404, _) if kind == ReadKind::Get => error(ErrorReason::Absent),
        _ => error(ErrorReason::CannotTell),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_denied_permission_suggests_a_policy() {
        let suggests_policy = |code| {
            let hint = refusal_error(ReadKind::List, 403, Some(code)).hint_text();
            hint.unwrap().contains("s3:ListBucket")
        };

        assert!(suggests_policy("AccessDenied"));
        assert!(!suggests_policy("SignatureDoesNotMatch"));
        assert!(!suggests_policy("RequestTimeTooSkewed"));
    }
}
