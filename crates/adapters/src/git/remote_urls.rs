//! The URLs of a remote, and a cache that saves asking the `git` program for them again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// The URLs of one remote, after `insteadOf`. They may contain credentials.
#[derive(Clone)]
pub(super) struct RemoteUrls {
    pub(super) fetch: Vec<String>,
    pub(super) push: Vec<String>,
}

/// The URLs that have been read, by the name of their remote. Clones share their contents.
#[derive(Clone, Default)]
pub struct RemoteUrlCache(Arc<Mutex<BTreeMap<String, RemoteUrls>>>);

impl RemoteUrlCache {
    /// Returns the URLs of a remote. A failed read is not cached.
    pub(super) fn get_or_read(
        &self,
        name: &str,
        read: impl FnOnce() -> anyhow::Result<RemoteUrls>,
    ) -> anyhow::Result<RemoteUrls> {
        let mut by_name = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(urls) = by_name.get(name) {
            return Ok(urls.clone());
        }

        let urls = read()?;
        by_name.insert(name.to_owned(), urls.clone());
        Ok(urls)
    }
}
