//! The systems around leeward in `leeward demo`: a forge, S3 storages, and Kubernetes sites.
//!
//! Each one is a server on loopback, so leeward uses its real clients. They implement only the
//! requests of the demo, hold no real data, and check no credentials.

mod api_server;
mod backup_files;
mod flux;
mod forge;
mod http;
mod operator;
mod site;
mod storage;

use serde_json::Value;

pub(crate) use forge::{Forge, PROJECT, PullRequest};
pub(crate) use http::Server;
pub(crate) use site::{Site, kubeconfig};
pub(crate) use storage::Storage;

/// Returns the string at a JSON pointer, or an empty one.
fn text_at<'a>(object: &'a Value, pointer: &str) -> &'a str {
    let value = object.pointer(pointer);
    value.and_then(Value::as_str).unwrap_or_default()
}
