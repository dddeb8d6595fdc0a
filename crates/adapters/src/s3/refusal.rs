//! Turns the refusal of a read into an error that quotes the server, and whose hint follows the cause
//! (docs/internals/conventions.md 5.2).

use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::redact::redact_quoted;

use super::response::S3Response;

/// Garage reports an unknown key and a wrong secret key as `AccessDenied`, with these messages.
const GARAGE_KEY_ERRORS: [&str; 2] = ["Forbidden: No such key", "Forbidden: Invalid signature"];
/// Garage has no policies, and reports a missing right with these words.
const GARAGE_DENIAL: &str = "not allowed for this key";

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

pub(super) fn refusal_error(kind: ReadKind, response: &S3Response) -> RequestError {
    let (action, permission) = match kind {
        ReadKind::List => ("refuses to list the objects", "s3:ListBucket"),
        ReadKind::Get => ("does not return an object", "s3:GetObject"),
        ReadKind::Lifecycle => ("does not return the rules", "s3:GetLifecycleConfiguration"),
    };
    let status = response.status;
    let code = response
        .code
        .as_deref()
        .unwrap_or("without an S3 error code");
    // A response without a code may be the whole error page of a proxy.
    let quote = if response.code.is_none() || response.message.is_empty() {
        String::new()
    } else {
        format!(": {}", redact_quoted(&response.message))
    };
    let error = |reason| {
        RequestError::new(
            reason,
            format!("the storage {action} ({status} {code}{quote})"),
        )
    };

    let says = |words: &str| response.message.contains(words);
    match (status, code) {
        _ if KEY_ERROR_CODES.contains(&code) || GARAGE_KEY_ERRORS.into_iter().any(says) => {
            error(ErrorReason::Unauthorized).hint("use a key that this storage accepts")
        }
        (_, "RequestTimeTooSkewed") => error(ErrorReason::CannotTell)
            .hint("correct the clock of this machine or of the storage"),
        (_, "AuthorizationHeaderMalformed") => {
            let region = response.region.as_deref().map(redact_quoted);
            let hint = region.map(|region| format!("use the region `{region}`, which the server expects"));
            error(ErrorReason::CannotTell).hint(hint.unwrap_or_else(|| "check the region".to_owned()))
        }
        (_, "NoSuchBucket") => error(ErrorReason::Absent).hint("check the name of the bucket"),
        (_, "InvalidObjectState") => error(ErrorReason::CannotTell).hint(
            "restore the archived objects, and exclude the folder from the bucket's lifecycle transitions",
        ),
        (_, "NoSuchKey") if kind == ReadKind::List => error(ErrorReason::CannotTell)
            .hint("if the host name starts with the bucket, move the bucket to the start of the path"),
        (403, _) if says(GARAGE_DENIAL) => error(ErrorReason::Forbidden)
            .hint("let the key read the bucket, with `garage bucket allow`"),
        (403, _) => error(ErrorReason::Forbidden)
            .hint(format!("allow `{permission}` on the bucket and its prefix")),
        (404, _) if kind == ReadKind::Get => error(ErrorReason::Absent),
        _ => error(ErrorReason::CannotTell),
    }
}

#[cfg(test)]
mod tests {
    use leeward_core::redact::Redactor;
    use reqwest::header::HeaderMap;

    use super::*;
    use crate::s3::request_kind::RequestKind;

    fn refuse(status: u16, code: &str, message: &str) -> RequestError {
        let body = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
        let response = S3Response::parse(
            RequestKind::List,
            status,
            &HeaderMap::new(),
            body.as_bytes(),
            &Redactor::default(),
        );
        refusal_error(ReadKind::List, &response)
    }

    #[test]
    fn the_hint_follows_the_cause_and_the_server() {
        for (status, code, message, hint) in [
            (403, "AccessDenied", "Access Denied.", "s3:ListBucket"),
            (
                403,
                "AccessDenied",
                "Forbidden: Operation is not allowed for this key.",
                "garage bucket allow",
            ),
            (
                403,
                "AccessDenied",
                "Forbidden: No such key: GK1",
                "use a key",
            ),
            (
                403,
                "AccessDenied",
                "Forbidden: Invalid signature",
                "use a key",
            ),
            (403, "RequestTimeTooSkewed", "", "clock"),
            (
                400,
                "AuthorizationHeaderMalformed",
                "unexpected scope: x",
                "region",
            ),
        ] {
            let error = refuse(status, code, message);
            assert!(error.hint_text().unwrap().contains(hint), "{error:?}");
            assert!(error.message.contains(message), "{error:?}");
        }
    }

    #[test]
    fn each_code_that_blames_the_key_is_unauthorized() {
        for code in KEY_ERROR_CODES {
            assert_eq!(
                refuse(403, code, "").reason,
                ErrorReason::Unauthorized,
                "{code}"
            );
        }
    }
}
