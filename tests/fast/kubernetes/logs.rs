//! Reading container logs: request options, the size limit, errors and retries.

use leeward_adapters::kubernetes::{ContainerInstance, LogRequest};
use leeward_core::model::live::{ErrorReason, RequestError};
use serde_json::json;

use super::fixtures::{healthy_api_with, quoting_error, truncated_headers, typed_response};
use crate::support::http::Response;
use crate::support::kube_api::responses::{
    failure, failure_with_details, page_not_found, plain_text,
};

const LOG_URL: &str = "/api/v1/namespaces/pxc/pods/xb-1/log?container=xtrabackup";

fn log_request(pod: &str) -> LogRequest {
    LogRequest {
        namespace: "pxc".to_owned(),
        pod: pod.to_owned(),
        container: "xtrabackup".to_owned(),
        instance: ContainerInstance::Current,
        tail_lines: None,
        limit_bytes: 100,
    }
}

fn log_response(log: &str) -> Response {
    plain_text(200, log)
}

/// Reads the log from a server that gives this response.
fn read_log(response: Response) -> Result<String, RequestError> {
    let api = healthy_api_with([(LOG_URL, response)]);
    let log = api
        .client()
        .log(&log_request("xb-1"))
        .map(|log| String::from_utf8(log).unwrap());
    log.map_err(|error| api.mask_error(error))
}

#[test]
fn log_options_become_query_parameters() {
    let url = format!("{LOG_URL}&previous=true&tailLines=7");
    let api = healthy_api_with([(url.as_str(), log_response("one\ntwo\n"))]);
    let request = LogRequest {
        instance: ContainerInstance::Previous,
        tail_lines: Some(7),
        ..log_request("xb-1")
    };
    assert_eq!(api.client().log(&request), Ok(b"one\ntwo\n".to_vec()));

    let requests = api.requests();
    assert_eq!(api.sorted_requests(), [format!("GET {url}")]);
    assert_eq!(requests[0].headers["accept"], "application/json, */*");
}

#[test]
fn an_empty_log_is_not_an_error() {
    assert_eq!(read_log(log_response("")), Ok(String::new()));
}

#[test]
fn the_size_limit_keeps_the_end_of_a_log() {
    // `log_request` sets a limit of 100 bytes.
    let end = "0123456789".repeat(10);
    let long = "x".repeat(10_000_000) + &end;
    assert_eq!(read_log(log_response(&long)), Ok(end));
    let exact = "x".repeat(100);
    assert_eq!(read_log(log_response(&exact)), Ok(exact));
}

#[test]
fn each_failure_to_read_a_log_has_its_own_error() {
    let denied = "pods \"xb-1\" is forbidden: User \"dev\" cannot get resource \"pods/log\" in API group \"\" in the namespace \"pxc\"";
    let not_started =
        "container \"xtrabackup\" in pod \"xb-1\" is waiting to start: CreateContainerConfigError";
    let kubelet_error = "Get \"https://10.0.0.1:10250/containerLogs/pxc/xb-1/xtrabackup\": dial tcp 10.0.0.1:10250: connect: connection refused";
    let server_hint = "`server` and `proxy-url` of the cluster in the kubeconfig";
    for (response, expected) in [
        (
            failure(403, "Forbidden", denied),
            RequestError::new(
                ErrorReason::Forbidden,
                "user `dev` may not `get` `pods/log` in namespace `pxc`",
            )
            .hint("grant verb `get` on `pods/log` in namespace `pxc`"),
        ),
        (
            failure(400, "BadRequest", not_started),
            RequestError::new(
                ErrorReason::Absent,
                format!("there is no log yet: {not_started}"),
            ),
        ),
        (
            failure_with_details(
                404,
                "NotFound",
                "pods \"xb-1\" not found",
                json!({"name": "xb-1", "kind": "pods"}),
            ),
            RequestError::new(ErrorReason::Absent, "pod `pxc/xb-1` is gone"),
        ),
        (
            failure(500, "InternalError", kubelet_error),
            quoting_error(
                ErrorReason::CannotTell,
                "the API server failed (500)",
                kubelet_error,
            ),
        ),
        (
            typed_response(200, "text/html", "<html>log in</html>"),
            RequestError::new(
                ErrorReason::CannotTell,
                "the answer (200) is `text/html`, so it is not from an API server",
            )
            .hint(server_hint),
        ),
        (
            Response::json(200, &json!({"a": 1})),
            RequestError::new(ErrorReason::CannotTell, "the answer is JSON, not a log"),
        ),
        (
            page_not_found(),
            RequestError::new(
                ErrorReason::CannotTell,
                "got 404: the configured server does not look like a Kubernetes API server",
            )
            .hint(server_hint),
        ),
        (
            Response::Stall,
            RequestError::new(
                ErrorReason::TimedOut,
                "`SERVER` did not answer completely within 3 s",
            ),
        ),
    ] {
        assert_eq!(read_log(response.clone()), Err(expected), "{response:?}");
    }
}

#[test]
fn a_partly_received_log_is_an_error_and_is_not_retried() {
    let truncated = "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: 100\r\n\r\nline 1\nline 2\n";
    let connection_error = RequestError::new(
        ErrorReason::Unreachable,
        "the connection to `SERVER` broke before the answer was complete",
    );
    assert_eq!(
        read_log(Response::Raw(truncated.into())),
        Err(connection_error.clone())
    );

    // When streaming, the caller keeps the lines that arrived. A retry would deliver them twice.
    let api = healthy_api_with([
        (LOG_URL, Response::Raw(truncated.into())),
        (
            "/api/v1/namespaces/pxc/pods/xb-2/log?container=xtrabackup",
            log_response("whole\n"),
        ),
    ]);
    let mut received = [String::new(), String::new()];
    let results = api.client().stream_logs(
        &[log_request("xb-1"), log_request("xb-2")],
        &mut |index, block| {
            received[index] += std::str::from_utf8(block).unwrap();
        },
    );

    let results: Vec<_> = results
        .into_iter()
        .map(|result| result.map_err(|error| api.mask_error(error)))
        .collect();
    assert_eq!(results, [Err(connection_error), Ok(())]);
    assert_eq!(received, ["line 1\nline 2\n", "whole\n"]);
    assert_eq!(api.sorted_requests().len(), 2);
}

#[test]
fn a_log_is_retried_if_no_byte_of_it_arrived() {
    for first_response in [truncated_headers(), Response::json(429, "{}")] {
        let api = healthy_api_with([(LOG_URL, log_response("here\n"))]);
        api.respond_once(LOG_URL, first_response);

        assert_eq!(
            api.client().log(&log_request("xb-1")),
            Ok(b"here\n".to_vec())
        );
    }
}
