//! Streams container logs, so that memory use does not depend on their size.
//!
//! An interrupted stream is an error, and so is a response with another media type, such as a
//! proxy's HTML page.

use std::cell::RefCell;
use std::collections::VecDeque;

use futures_util::{StreamExt as _, stream};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::percent::encode_segment;

use super::request_label::RequestLabel;
use super::response::{self, ApiResponse, RawResponse, not_an_api_server};
use super::transport::{ApiRequest, ConnectionLimiter, MAX_IN_FLIGHT, Transport};

const LOG_MEDIA_TYPE: &str = "text/plain";
/// Errors are JSON, and the API server rejects a request that accepts only `text/plain`.
const ACCEPT: &str = "application/json, */*";

/// Selects an instance of a container that may have restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ContainerInstance {
    /// The running or most recent instance.
    Current,
    /// The instance before the last restart, as with `kubectl logs --previous`.
    Previous,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogRequest {
    pub namespace: String,
    pub pod: String,
    pub container: String,
    pub instance: ContainerInstance,
    /// Makes the server send only this many lines from the end.
    pub tail_lines: Option<u64>,
    /// How many bytes from the end `KubeClient::log` keeps.
    pub limit_bytes: usize,
}

impl LogRequest {
    fn to_api_request(&self) -> ApiRequest {
        let Self {
            namespace,
            pod,
            container,
            ..
        } = self;
        let path = format!(
            "/api/v1/namespaces/{}/pods/{}/log",
            encode_segment(namespace),
            encode_segment(pod)
        );
        let previous = if self.instance == ContainerInstance::Previous {
            "&previous=true"
        } else {
            ""
        };
        let tail = self
            .tail_lines
            .map_or_default(|lines| format!("&tailLines={lines}"));
        let path = format!(
            "{path}?container={}{previous}{tail}",
            encode_segment(container)
        );

        ApiRequest {
            accept: ACCEPT,
            ..ApiRequest::get(path)
        }
    }
}

/// Streams logs concurrently. `on_chunk` receives the index of the request and the next bytes of
/// its log.
pub(super) async fn stream_all(
    transport: &Transport,
    requests: &[LogRequest],
    on_chunk: &mut dyn FnMut(usize, &[u8]),
) -> Vec<Result<(), RequestError>> {
    let limiter = ConnectionLimiter::new(requests.len());
    // The streams share the callback. They run on one thread, and none awaits while borrowing it.
    let on_chunk = RefCell::new(on_chunk);
    let reads = requests.iter().enumerate().map(|(index, request)| {
        let on_chunk = &on_chunk;
        limiter.run(async move {
            stream_one(transport, request, &mut |chunk: &[u8]| {
                on_chunk.borrow_mut()(index, chunk);
            })
            .await
        })
    });

    stream::iter(reads).buffered(MAX_IN_FLIGHT).collect().await
}

/// Streams a log and returns its last `limit_bytes` bytes.
pub(super) async fn read_tail(
    transport: &Transport,
    request: &LogRequest,
) -> Result<Vec<u8>, RequestError> {
    let mut tail: VecDeque<u8> = VecDeque::new();
    stream_one(transport, request, &mut |chunk: &[u8]| {
        let chunk = &chunk[chunk.len().saturating_sub(request.limit_bytes)..];
        let excess = (tail.len() + chunk.len()).saturating_sub(request.limit_bytes);
        tail.drain(..excess);
        tail.extend(chunk);
    })
    .await?;
    Ok(tail.into())
}

async fn stream_one(
    transport: &Transport,
    request: &LogRequest,
    on_chunk: &mut dyn FnMut(&[u8]),
) -> Result<(), RequestError> {
    let response = transport
        .send_streaming(&request.to_api_request(), Some(LOG_MEDIA_TYPE), on_chunk)
        .await?;
    if response.code == 200 && response.media_type == LOG_MEDIA_TYPE {
        Ok(())
    } else {
        Err(to_error(&response, request))
    }
}

fn to_error(response: &RawResponse, request: &LogRequest) -> RequestError {
    let label = RequestLabel::new(
        "get",
        "pods/log".to_owned(),
        Some(request.namespace.clone()),
    );
    let no_log = |message: String| RequestError::new(ErrorReason::Absent, message);

    match response::classify(response, &label) {
        ApiResponse::NotFound(_) => no_log(format!(
            "pod `{}/{}` is gone",
            request.namespace, request.pod
        )),
        ApiResponse::Bare404 => not_an_api_server(),
        ApiResponse::Value(_) => {
            RequestError::new(ErrorReason::CannotTell, "the answer is JSON, not a log")
        }
        // The container has not started, or has no previous instance.
        ApiResponse::Error(error)
            if response.code == 400 && error.reason == ErrorReason::Rejected =>
        {
            let status = serde_json::from_slice(&response.body)
                .ok()
                .as_ref()
                .and_then(response::parse_status);
            let server_message =
                status.map_or_default(|status| response::message_suffix(&status, &label));
            no_log(format!("there is no log yet{server_message}"))
        }
        ApiResponse::Error(error) => error,
    }
}
