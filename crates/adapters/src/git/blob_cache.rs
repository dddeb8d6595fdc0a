//! A bounded cache of file contents. Builds of different roots read the same files many times.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use git2::Oid;

const MAX_BLOB_BYTES: usize = 128 * 1024;
const MAX_TOTAL_BYTES: usize = 32 * 1024 * 1024;

/// Clones share their contents, also across threads. Nothing is ever evicted.
#[derive(Debug, Clone, Default)]
pub struct BlobCache(Arc<Mutex<CachedBlobs>>);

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

    /// Returns whether the largest cacheable blob still fits.
    pub(super) fn has_room(&self) -> bool {
        self.lock().total_bytes + MAX_BLOB_BYTES <= MAX_TOTAL_BYTES
    }

    /// Ignores poisoning, because a panic in another thread leaves the cached blobs valid.
    fn lock(&self) -> MutexGuard<'_, CachedBlobs> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_room_as_long_as_it_keeps_the_largest_blob() {
        let cache = BlobCache::default();
        let blob = Arc::from(vec![0; MAX_BLOB_BYTES]);

        for number in 0..=MAX_TOTAL_BYTES / MAX_BLOB_BYTES {
            let id: Oid = format!("{number:040x}").parse().unwrap();
            let had_room = cache.has_room();
            cache.insert(id, &blob);
            assert_eq!(cache.get(id).is_some(), had_room);
        }
        assert!(!cache.has_room());
    }
}
