//! Lists the objects under a prefix, page by page.
//!
//! An incomplete listing is always an error, because callers conclude from it that a backup is
//! missing.

use std::collections::HashSet;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::ops::ControlFlow;

use encoding_rs::UTF_8;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::stored_object::StoredObject;

use super::bucket::Bucket;
use super::download::RangeBuffer;
use super::list_page::{Cursor, FolderListing, ObjectPage, parse_page};
use super::list_query::ListQuery;

/// A page holds up to 1,000 objects.
const MAX_PAGES: usize = 100_000;
/// A page can be empty if its objects were deleted from a bucket with versioning.
const MAX_EMPTY_PAGES: usize = 1000;
const MAX_PAGE_BYTES: usize = 8 * 1024 * 1024;
/// The most objects and subfolders of one listing that are held in memory.
const MAX_COLLECTED_ENTRIES: usize = 2_000_000;

/// Notices a listing that would never end.
#[derive(Default)]
struct LoopGuard {
    hasher: RandomState,
    seen: HashSet<u64>,
    empty_pages: usize,
}

impl Bucket {
    /// Returns all objects whose keys start with `prefix`.
    ///
    /// # Errors
    /// Fails if the server denies the request or does not return the complete listing. The reason
    /// is [`ErrorReason::Absent`] if the bucket does not exist.
    pub fn list(&self, prefix: &str) -> Result<Vec<StoredObject>, RequestError> {
        Ok(self.list_with_classes(prefix)?.objects)
    }

    /// Like [`Self::list`], and also says which objects are archived.
    pub fn list_with_classes(&self, prefix: &str) -> Result<FolderListing, RequestError> {
        self.list_matching(ListQuery::below(prefix), |_| true)
    }

    /// Lists one level of a folder, which is empty for the top of the bucket.
    ///
    /// The listing holds only the objects that `keep` accepts.
    ///
    /// # Errors
    /// As for [`Self::list`].
    pub fn list_folder(
        &self,
        folder: &str,
        keep: impl FnMut(&StoredObject) -> bool,
    ) -> Result<FolderListing, RequestError> {
        let prefix = folder_prefix(folder);
        let query = ListQuery {
            is_one_level: true,
            ..ListQuery::below(&prefix)
        };
        let mut listing = self.list_matching(query, keep)?;

        // A key with two slashes in a row would make the folder its own child.
        listing.subfolders.retain(|path| path.len() > prefix.len());
        // A V1 server may repeat the subfolder with which the previous page ended.
        listing.subfolders.dedup();
        Ok(listing)
    }

    /// Returns whether the key of any object starts with `prefix`.
    pub fn has_objects(&self, prefix: &str) -> Result<bool, RequestError> {
        self.any_page(ListQuery::below(prefix), |page| !page.objects.is_empty())
    }

    /// Returns whether a folder has an object or a subfolder, apart from those of `backups`.
    pub fn has_children(&self, folder: &str, backups: &[&str]) -> Result<bool, RequestError> {
        let prefix = folder_prefix(folder);
        let query = ListQuery {
            is_one_level: true,
            ..ListQuery::below(&prefix)
        };
        let is_other = |path: &str| !backups.iter().any(|backup| path.starts_with(backup));
        self.any_page(query, |page| {
            // Some tools create a folder as an empty object.
            page.objects
                .iter()
                .any(|object| !object.key.ends_with('/') && is_other(&object.key))
                || page
                    .subfolders
                    .iter()
                    .any(|path| path.len() > prefix.len() && is_other(path))
        })
    }

    /// Collects the subfolders, and the objects that `keep` accepts.
    pub fn list_matching(
        &self,
        query: ListQuery<'_>,
        mut keep: impl FnMut(&StoredObject) -> bool,
    ) -> Result<FolderListing, RequestError> {
        let mut listing = FolderListing::default();
        let is_too_large = self.any_page(query, |mut page| {
            for object in page.objects.into_iter().filter(&mut keep) {
                listing
                    .archived_keys
                    .extend(page.archived_keys.take(&object.key));
                listing.objects.push(object);
            }
            listing.subfolders.extend(page.subfolders);
            listing.objects.len() + listing.subfolders.len() > MAX_COLLECTED_ENTRIES
        })?;

        if is_too_large {
            return Err(incomplete_list(&format!(
                "has more than {MAX_COLLECTED_ENTRIES} entries"
            )));
        }
        Ok(listing)
    }

    /// Lists until `predicate` accepts a page, and returns whether it did.
    fn any_page(
        &self,
        query: ListQuery<'_>,
        mut predicate: impl FnMut(FolderListing) -> bool,
    ) -> Result<bool, RequestError> {
        let mut is_found = false;
        self.for_each_page(query, |page| {
            is_found = predicate(page);
            if is_found {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        Ok(is_found)
    }

    /// Passes each page to `visit`, until that ends the listing.
    pub fn for_each_page(
        &self,
        query: ListQuery<'_>,
        mut visit: impl FnMut(FolderListing) -> ControlFlow<()>,
    ) -> Result<(), RequestError> {
        let mut guard = LoopGuard::default();
        let mut cursor = None;
        for _ in 0..MAX_PAGES {
            let page = self.fetch_page(query, cursor.as_ref())?;
            guard.check(&page)?;
            let ObjectPage { mut listing, next } = page;

            let last_key = listing.objects.last().map(|object| object.key.as_str());
            cursor = match (next, last_key) {
                (_, Some(key)) if query.ends_before(key) => None,
                // The first page ends before the requested range, so this V1 server has ignored
                // `start-after`. Skip ahead by passing the start of the range as the marker.
                (Some(Cursor::Marker(_)), Some(key))
                    if cursor.is_none() && query.starts_after(key) =>
                {
                    query.after.map(|start| Cursor::Marker(start.to_owned()))
                }
                (next, _) => next,
            };

            listing.objects.retain(|object| {
                !query.starts_after(&object.key) && !query.ends_before(&object.key)
            });
            if visit(listing).is_break() || cursor.is_none() {
                return Ok(());
            }
        }
        Err(incomplete_list(&format!(
            "does not end within {MAX_PAGES} pages"
        )))
    }

    fn fetch_page(
        &self,
        query: ListQuery<'_>,
        cursor: Option<&Cursor>,
    ) -> Result<ObjectPage, RequestError> {
        let body = self.connection.block_on(self.fetch(
            &self.connection.client,
            query.prefix,
            || self.signer.list(query, cursor),
            || RangeBuffer::new(MAX_PAGE_BYTES),
        ))?;

        parse_page(&UTF_8.decode(&body).0).ok_or_else(|| {
            let qualifier = if body.len() > MAX_PAGE_BYTES {
                "too large to be"
            } else {
                "not"
            };
            let message = format!("the answer is {qualifier} the list of a bucket");
            match self.connection.client.route.proxy() {
                Some(proxy) => proxy.error(ErrorReason::CannotTell, &message),
                None => RequestError::new(ErrorReason::CannotTell, message),
            }
        })
    }
}

impl LoopGuard {
    fn check(&mut self, page: &ObjectPage) -> Result<(), RequestError> {
        let FolderListing {
            objects,
            subfolders,
            ..
        } = &page.listing;
        // A server that ignores the cursor may still return a new one each time.
        let repeats_object = objects
            .first()
            .is_some_and(|object| self.has_seen(&object.key));
        let repeats_cursor = page
            .next
            .as_ref()
            .is_some_and(|cursor| self.has_seen(cursor));
        if repeats_object || repeats_cursor {
            return Err(incomplete_list("does not end: it repeats a page"));
        }

        self.empty_pages += usize::from(objects.is_empty() && subfolders.is_empty());
        if self.empty_pages > MAX_EMPTY_PAGES {
            return Err(incomplete_list(&format!(
                "does not end within {MAX_EMPTY_PAGES} empty pages"
            )));
        }
        Ok(())
    }

    /// Only hashes are kept, because the server chooses the length of the values.
    fn has_seen(&mut self, value: impl Hash) -> bool {
        !self.seen.insert(self.hasher.hash_one(value))
    }
}

fn folder_prefix(folder: &str) -> String {
    let slash = if folder.is_empty() { "" } else { "/" };
    format!("{folder}{slash}")
}

fn incomplete_list(problem: &str) -> RequestError {
    RequestError::new(
        ErrorReason::CannotTell,
        format!("the storage's list {problem}"),
    )
}
