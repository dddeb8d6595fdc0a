//! A repository that several threads can read.

use std::path::{Path, PathBuf};

use leeward_adapters::git::{BlobCache, RemoteUrlCache, Repository};
use thread_local::ThreadLocal;

/// A repository with one handle for each thread. A libgit2 handle cannot be shared, so each thread
/// opens its own on first use.
pub(super) struct SharedRepository {
    path: PathBuf,
    handles: ThreadLocal<Repository>,
    blobs: BlobCache,
    remote_urls: RemoteUrlCache,
}

impl SharedRepository {
    pub(super) fn new(path: PathBuf) -> Self {
        Self {
            path,
            handles: ThreadLocal::new(),
            blobs: BlobCache::default(),
            remote_urls: RemoteUrlCache::default(),
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the handle of the current thread.
    pub(super) fn handle(&self) -> anyhow::Result<&Repository> {
        self.handles.get_or_try(|| {
            let repository = Repository::open(&self.path)?;
            Ok(repository.with_caches(self.blobs.clone(), self.remote_urls.clone()))
        })
    }
}
