//! A bounded cache of file contents. Builds of different roots read the same files many times.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use git2::Oid;

const MAX_BLOB_BYTES: usize = 128 * 1024;
const MAX_TOTAL_BYTES: usize = 8 * 1024 * 1024;

/// Clones share their contents, also across threads. Nothing is ever evicted.
#[derive(Debug, Clone, Default)]
pub(crate) struct BlobCache(Arc<Mutex<CachedBlobs>>);

#[derive(Debug, Default)]
struct CachedBlobs {
    by_id: HashMap<Oid, Arc<[u8]>>,
    total_bytes: usize,
}

impl BlobCache {
    pub(super) fn get(&self, id: Oid) -> Option<Arc<[u8]>> {
        self.lock().by_id.get(&id).cloned()
    }

    /// Caches a blob, unless it is too large or the cache is full.
    pub(super) fn insert(&self, id: Oid, bytes: &Arc<[u8]>) {
        let mut cached = self.lock();
        if bytes.len() > MAX_BLOB_BYTES || cached.total_bytes + bytes.len() > MAX_TOTAL_BYTES {
            return;
        }

        if cached.by_id.insert(id, Arc::clone(bytes)).is_none() {
            cached.total_bytes += bytes.len();
        }
    }

    /// Ignores poisoning, because a panic in another thread leaves the cached blobs valid.
    fn lock(&self) -> MutexGuard<'_, CachedBlobs> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
