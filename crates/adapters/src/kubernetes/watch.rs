//! Waits for objects to change, with one watch per object.
//!
//! An event only ends the wait, and the caller then reads the objects again. A forbidden or broken
//! watch does not end it, because the caller would then poll in a tight loop.

use std::future::pending;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use http_body_util::BodyExt as _;
use leeward_core::model::object::ObjectId;
use leeward_core::model::percent::encode_segment;
use serde_json::Value;
use tokio::time::timeout;

use super::api_server::ApiServer;
use super::locate;
use super::transport::{ApiRequest, Transport};

const MAX_EVENT_BYTES: usize = 8 * 1024 * 1024;

/// An object to watch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WatchedObject {
    pub(crate) id: ObjectId,
    /// The `metadata.resourceVersion` that the caller has already seen.
    pub(crate) resource_version: String,
}

impl WatchedObject {
    /// Returns `None` if `object` has no resource version.
    pub fn from_object(id: &ObjectId, object: &Value) -> Option<Self> {
        let version = object.pointer("/metadata/resourceVersion")?.as_str()?;
        Some(Self {
            id: id.clone(),
            resource_version: version.to_owned(),
        })
    }
}

/// Returns when one of the objects changes, or after `max_wait`.
pub(super) async fn wait_for_change(
    server: &ApiServer,
    objects: &[WatchedObject],
    max_wait: Duration,
) {
    let _timer = tracing::info_span!("wait for a change", at_most = ?max_wait);
    let watches = objects.iter().filter_map(|watched| {
        let address = locate::address_of(server, &watched.id).ok()??;
        let name = encode_segment(&watched.id.name);
        // Round up, so that the server does not end the watch before `max_wait`.
        let seconds = max_wait.as_secs() + 1;

        // The request has no `resourceVersion`, because the server may no longer accept the version
        // of an object that rarely changes. The first event then has the current state.
        let query =
            format!("watch=true&fieldSelector=metadata.name%3D{name}&timeoutSeconds={seconds}");
        let path = format!("{}?{query}", address.collection_path());
        Some(wait_for_event(
            &server.transport,
            ApiRequest {
                allows_retry: false,
                ..ApiRequest::get(path)
            },
            &watched.resource_version,
        ))
    });

    let mut watches: FuturesUnordered<_> = watches.collect();
    let first_change = async {
        if watches.next().await.is_none() {
            // There is nothing to watch, so wait for the timeout.
            pending::<()>().await;
        }
    };

    // A timeout is not an error: the caller reads again in either case.
    drop(timeout(max_wait, first_change).await);
}

/// Completes when the object is newer than `seen_version`, and never if the watch fails or ends.
async fn wait_for_event(transport: &Transport, request: ApiRequest, seen_version: &str) {
    let _span = transport.span(&request);
    if let Ok((head, mut body)) = transport.open(&request).await
        && head.code == 200
    {
        let mut buffer: Vec<u8> = Vec::new();
        while let Some(Ok(frame)) = body.frame().await
            && buffer.len() <= MAX_EVENT_BYTES
        {
            buffer.extend(frame.data_ref().into_iter().flatten());
            // Each line is one event.
            while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
                let event: Vec<u8> = buffer.drain(..=end).collect();
                if is_change(
                    &serde_json::from_slice(&event).unwrap_or_default(),
                    seen_version,
                ) {
                    return;
                }
            }
        }
    }

    pending::<()>().await;
}

/// Ignores `ERROR` events and versions that were already seen, such as that in the first event of
/// every watch.
fn is_change(event: &Value, seen_version: &str) -> bool {
    // Resource versions are increasing numbers in practice.
    let as_number = |version: &str| version.parse::<u64>().ok();
    let event_version = event
        .pointer("/object/metadata/resourceVersion")
        .and_then(Value::as_str);
    let is_already_seen = event_version.is_some_and(|event_version| {
        event_version == seen_version || as_number(event_version) < as_number(seen_version)
    });
    event["type"].is_string() && event["type"] != "ERROR" && !is_already_seen
}
