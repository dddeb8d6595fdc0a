//! Parsed tree objects, and a bounded cache of them.
//!
//! libgit2 does not cache a tree larger than 4 KiB. Without this cache, looking up one file in each
//! subfolder of a large folder takes quadratic time.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use git2::Oid;

use super::tree_item::TreeItem;

/// The cache is emptied when its folders have more entries than this.
const MAX_CACHED_ENTRIES: usize = 100_000;

/// The entries of one tree object, sorted by name.
pub(super) struct Folder(Vec<(Box<str>, TreeItem)>);

impl Folder {
    /// Converts a name that is not UTF-8 to its lossy form, as it appears in listings.
    fn from_raw(tree: &git2::Tree<'_>) -> Self {
        let mut entries: Vec<(Box<str>, TreeItem)> = tree
            .iter()
            .map(|entry| {
                let name = String::from_utf8_lossy(entry.name_bytes());
                (name.into(), TreeItem::from_entry(&entry))
            })
            .collect();
        entries.sort_by(|left, right| left.0.cmp(&right.0));
        Self(entries)
    }

    pub(super) fn find(&self, name: &str) -> Option<TreeItem> {
        let index = self.0.partition_point(|(other, _)| &**other < name);
        let (found, item) = self.0.get(index)?;
        (&**found == name).then_some(*item)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, TreeItem)> {
        self.0.iter().map(|(name, item)| (&**name, *item))
    }
}

/// Clones share their contents.
#[derive(Clone, Default)]
pub(super) struct FolderCache(Arc<Mutex<CachedFolders>>);

#[derive(Default)]
struct CachedFolders {
    by_id: HashMap<Oid, Arc<Folder>>,
    entry_count: usize,
}

impl FolderCache {
    pub(super) fn read(&self, raw: &git2::Repository, id: Oid) -> Result<Arc<Folder>, git2::Error> {
        let mut cached = self.lock();
        if let Some(folder) = cached.by_id.get(&id) {
            return Ok(Arc::clone(folder));
        }

        let folder = Arc::new(Folder::from_raw(&raw.find_tree(id)?));
        if cached.entry_count > MAX_CACHED_ENTRIES {
            *cached = CachedFolders::default();
        }
        cached.entry_count += folder.0.len();
        cached.by_id.insert(id, Arc::clone(&folder));
        Ok(folder)
    }

    /// Ignores poisoning, because a panic in another thread leaves the cached folders valid.
    fn lock(&self) -> MutexGuard<'_, CachedFolders> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
