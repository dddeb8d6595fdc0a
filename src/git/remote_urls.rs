//! Reads the URLs of a remote with the `git` program, which applies all of the user's configuration.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::Context as _;

use super::program::GitProgram;

/// The URLs of one remote, after `insteadOf`. They may contain credentials.
#[derive(Clone)]
pub(super) struct RemoteUrls {
    pub(super) fetch: Vec<String>,
    pub(super) push: Vec<String>,
}

impl RemoteUrls {
    pub(super) fn read(program: &GitProgram, name: &str) -> anyhow::Result<Self> {
        let read_lines = |args: &[&str]| {
            program
                .run_local(args)
                .map(|output| output.lines().map(str::to_owned).collect())
                .with_context(|| format!("failed to read the address of remote `{name}`"))
        };

        Ok(Self {
            fetch: read_lines(&["remote", "get-url", "--all", "--", name])?,
            push: read_lines(&["remote", "get-url", "--push", "--all", "--", name])?,
        })
    }
}

/// The URLs that have been read, by the name of their remote. Clones share their contents.
#[derive(Clone, Default)]
pub(crate) struct RemoteUrlCache(Arc<Mutex<BTreeMap<String, RemoteUrls>>>);

impl RemoteUrlCache {
    /// Returns the URLs of a remote. A failed read is not cached.
    pub(super) fn get_or_read(
        &self,
        program: &GitProgram,
        name: &str,
    ) -> anyhow::Result<RemoteUrls> {
        let mut by_name = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(urls) = by_name.get(name) {
            return Ok(urls.clone());
        }

        let urls = RemoteUrls::read(program, name)?;
        by_name.insert(name.to_owned(), urls.clone());
        Ok(urls)
    }
}
