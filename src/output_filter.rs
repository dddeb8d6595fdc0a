//! The one [`SecretFilter`] of the process. It learns from every cluster that is read from Git or
//! from an API server, and everything that leaves the process passes through it: the terminal, files,
//! commits, the forge and metrics.
//!
//! It is global, like the masks of a CI runner, so that a new command or format cannot forget it.

use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use serde_json::Value;

use crate::model::cluster::Cluster;
use crate::model::substitution::Substitution;
use crate::redact::SecretFilter;

static FILTER: LazyLock<Mutex<SecretFilter>> = LazyLock::new(Mutex::default);

/// Adds a cluster from Git.
pub(crate) fn declare(cluster: &Cluster, substitution: Option<&Substitution>) {
    lock().declare(cluster, substitution);
}

/// Adds the response of an API server, which is an object or a list.
pub(crate) fn observe(response: &Value) {
    let kind = response["kind"].as_str().unwrap_or_default();
    let mut filter = lock();
    match (kind.strip_suffix("List"), response["items"].as_array()) {
        (Some(kind), Some(items)) => items.iter().for_each(|item| filter.observe(kind, item)),
        _ => filter.observe(kind, response),
    }
}

/// Returns `text` without the values that clusters get from Secrets.
pub(crate) fn apply(text: &str) -> String {
    lock().redact(text)
}

/// Returns whether `text` has a value that a cluster gets from a Secret.
pub(crate) fn has_secret(text: &str) -> bool {
    apply(text) != text
}

fn lock() -> MutexGuard<'static, SecretFilter> {
    FILTER.lock().unwrap_or_else(PoisonError::into_inner)
}
