//! S3 servers on the loopback interface that refuse one kind of request.

use crate::support::http::{Request, Response, Server};
use crate::support::s3_client_output::{HOST_ID, OBJECT, Operation, REQUEST_ID};
use crate::support::s3_errors::{BareStatus, S3Error};

const EMPTY_LISTING: &str = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";

/// Starts a server that answers `operation` with `error`, and accepts the requests that lead to it.
pub(super) fn refusing(operation: Operation, error: S3Error) -> Server {
    Server::start(move |request| {
        if operation_of(request) == Some(operation) {
            xml(error.status, &error.xml())
        } else {
            success(request)
        }
    })
}

/// Starts a server that answers the bucket check as MinIO does, with the error in headers.
pub(super) fn refusing_like_minio(error: S3Error) -> Server {
    Server::always(
        Response::new(error.status, "")
            .with_header("x-minio-error-code", error.code)
            .with_header("x-minio-error-desc", &format!("\"{}\"", error.message)),
    )
}

/// Starts a server that answers with only a status line, which minio-go quotes.
pub(super) fn refusing_without_body(response: BareStatus) -> Server {
    let BareStatus { status, reason, .. } = response;
    let head =
        format!("HTTP/1.1 {status} {reason}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
    Server::always(Response::Raw(head.into_bytes()))
}

fn operation_of(request: &Request) -> Option<Operation> {
    match request.method.as_str() {
        "PUT" => Some(Operation::Upload),
        // `mc` deletes with a `POST` request.
        "DELETE" | "POST" => Some(Operation::Deletion),
        "GET" if request.parameter("prefix").is_some() => Some(Operation::Listing),
        _ => None,
    }
}

fn success(request: &Request) -> Response {
    if request.query.contains("location") {
        xml(200, "<LocationConstraint/>")
    } else if request.query.contains("object-lock") {
        xml(200, "<ObjectLockConfiguration/>")
    } else if request.method == "HEAD" && request.path.ends_with(OBJECT) {
        Response::new(200, "")
            .with_header("last-modified", "Sun, 22 Nov 2026 03:00:00 GMT")
            .with_header("etag", "\"d41d8cd98f00b204e9800998ecf8427e\"")
    } else {
        xml(200, EMPTY_LISTING)
    }
}

fn xml(status: u16, body: &str) -> Response {
    Response::new(status, body)
        .with_content_type("application/xml")
        .with_header("x-amz-request-id", REQUEST_ID)
        .with_header("x-amz-id-2", HOST_ID)
}
