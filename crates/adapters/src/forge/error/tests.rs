//! Tests the conversion of failed responses into errors.

use super::*;

/// Returns the error for a response. The token that has to be redacted is `c4nary-c4nary`.
fn parse_error(code: u16, media_type: &str, body: &str) -> ApiError {
    let response = ForgeResponse {
        token: crate::forge::response::TokenHeaders::default(),
        code,
        media_type: media_type.to_owned(),
        retry_after: None,
        is_rate_limited: code == 429,
        token_worked_before: false,
        has_next_page: false,
        total_items: None,
        body: body.into(),
    };

    let redactor = Redactor::new(["c4nary-c4nary"]);
    parse_response(&response, "`GET /x` on `h`", &redactor).unwrap_err()
}

#[test]
fn classifies_status_codes() {
    for (code, kind) in [
        (400, ApiErrorKind::Rejected),
        (401, ApiErrorKind::Unauthorized),
        (403, ApiErrorKind::Forbidden),
        (404, ApiErrorKind::NotFound),
        (409, ApiErrorKind::Conflict),
        (410, ApiErrorKind::Gone),
        (412, ApiErrorKind::Rejected),
        (422, ApiErrorKind::Rejected),
        (429, ApiErrorKind::RateLimited),
        (500, ApiErrorKind::Server),
        (503, ApiErrorKind::Server),
        (302, ApiErrorKind::InvalidResponse),
        (200, ApiErrorKind::InvalidResponse),
    ] {
        assert_eq!(parse_error(code, "text/plain", "x").kind, kind, "{code}");
    }
}

#[test]
fn only_an_objection_to_the_source_branch_is_an_unknown_branch() {
    let kind = |body: &str| parse_error(400, "application/json", body).kind;

    assert_eq!(
        kind(r#"{"message": {"source_branch": ["n'existe pas"]}}"#),
        ApiErrorKind::UnknownBranch
    );
    for body in [
        r#"{"message": {"target_branch": ["does not exist"]}}"#,
        r#"{"message": "source_branch does not exist"}"#,
        r#"{"error": "source_branch is missing"}"#,
        r#"["source_branch"]"#,
    ] {
        assert_eq!(kind(body), ApiErrorKind::Rejected, "{body}");
    }
}

#[test]
fn error_message_is_one_line_without_tokens_or_control_characters() {
    let json = "application/json";
    for (body, expected) in [
        (
            r#"{"message":"Validation Failed","errors":[{"resource":"PullRequest","code":"custom","message":"No commits between main and x"}],"documentation_url":"https://d"}"#,
            "Validation Failed; No commits between main and x",
        ),
        (
            r#"{"message":"Validation Failed","errors":[{"resource":"PullRequest","field":"head","code":"invalid"}]}"#,
            "Validation Failed; `head` is invalid",
        ),
        (
            r#"{"message":["Another open merge request already exists: !6"]}"#,
            "Another open merge request already exists: !6",
        ),
        (
            r#"{"message":{"title":["can't be blank"],"base":["is odd"]}}"#,
            "base is odd; title can't be blank",
        ),
        (
            r#"{"error":"insufficient_scope","error_description":"needs more","scope":"api"}"#,
            "insufficient_scope; needs more",
        ),
        (
            r#"{"errors":null,"message":"not c4nary-c4nary\u001b[31m\nred","url":"https://u/api/swagger"}"#,
            "not *** [31m red",
        ),
        ("{}", ""),
    ] {
        let line = if expected.is_empty() {
            String::new()
        } else {
            format!(": {expected}")
        };
        assert_eq!(
            parse_error(422, json, body).failure.message,
            format!("`GET /x` on `h` returned 422{line}")
        );
    }

    assert_eq!(
        parse_error(502, "text/html", "<html><title>Bad c4nary-c4nary</title>")
            .failure
            .message,
        "`GET /x` on `h` returned 502: Bad ***"
    );
    assert_eq!(
        parse_error(200, "text/html", "<html>").failure.message,
        "`GET /x` on `h` returned a non-JSON response (`text/html`)"
    );
}
