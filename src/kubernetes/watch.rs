//! Waiting for objects to change: one watch each; the first event that is newer than what was read ends the wait. What
//! changed is read again, so an event is never taken for a state. Must never wait beyond the time given, and never end
//! early because somebody may not watch, or a watch broke: that would be asking without a pause.

use std::future::pending;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use http_body_util::BodyExt as _;
use serde_json::Value;
use tokio::time::timeout;

use super::Cluster;
use super::locate;
use super::wire::{Call, Wire};
use crate::model::object::ObjectId;
use crate::model::percent::segment;

/// The largest event that is read.
const EVENT_MAX: usize = 8 << 20;

/// An object to watch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Watched {
    /// Which.
    pub id: ObjectId,
    /// The version that was read: `metadata.resourceVersion`.
    pub version: String,
}

impl Watched {
    /// Returns what watches an object that was read; `None` where it says no version.
    pub fn of(id: &ObjectId, object: &Value) -> Option<Self> {
        let version = object.pointer("/metadata/resourceVersion")?.as_str()?;
        Some(Self { id: id.clone(), version: version.to_owned() })
    }
}

/// Waits until one of some objects changes, or the time is over.
pub(super) async fn changed(cluster: &Cluster, objects: &[Watched], most: Duration) {
    let _wait = tracing::info_span!("wait for a change", at_most = ?most);
    let each = objects.iter().filter_map(|watched| {
        let located = locate::object(cluster, &watched.id).ok()??;
        let name = segment(&watched.id.name);
        let seconds = most.as_secs() + 1;
        // Without a version: the API server forgets old ones, and an object may not have changed for weeks.
        let query = format!("watch=true&fieldSelector=metadata.name%3D{name}&timeoutSeconds={seconds}");
        let path = format!("{}?{query}", located.place_path());
        Some(one(&cluster.wire, Call { is_repeated: false, ..Call::get(path) }, &watched.version))
    });
    let mut under_way: FuturesUnordered<_> = each.collect();
    let first = async {
        if under_way.next().await.is_none() {
            pending::<()>().await;
        }
    };
    // Whether it changed or the time is over, it is read next.
    drop(timeout(most, first).await);
}

/// Waits for the first event of a watch that is news; for ever if there is none.
async fn one(wire: &Wire, call: Call, version: &str) {
    let _call = wire.span(&call);
    if let Ok((head, mut body)) = wire.respond(&call).await
        && head.code == 200
    {
        let mut read: Vec<u8> = Vec::new();
        while let Some(Ok(frame)) = body.frame().await
            && read.len() <= EVENT_MAX
        {
            read.extend(frame.data_ref().into_iter().flatten());
            while let Some(end) = read.iter().position(|byte| *byte == b'\n') {
                let event: Vec<u8> = read.drain(..=end).collect();
                if is_news(&serde_json::from_slice(&event).unwrap_or_default(), version) {
                    return;
                }
            }
        }
    }
    pending::<()>().await;
}

/// Returns whether an event tells of a newer version. A watch begins with the object as it is; one that breaks ends with an
/// `ERROR`.
fn is_news(event: &Value, version: &str) -> bool {
    let number = |version: &str| version.parse::<u64>().ok();
    let seen = event.pointer("/object/metadata/resourceVersion").and_then(Value::as_str);
    let is_known = seen.is_some_and(|seen| seen == version || number(seen) < number(version));
    event["type"].is_string() && event["type"] != "ERROR" && !is_known
}
