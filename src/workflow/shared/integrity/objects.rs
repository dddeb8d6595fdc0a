//! Reads single objects, and rejects responses that contradict the listing.

use std::cell::RefCell;
use std::collections::BTreeMap;

use leeward_adapters::s3::{Bucket, object_too_large};
use leeward_core::integrity::MAX_METADATA_BYTES;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::stored_object::StoredObject;

/// Reads each small object of a backup once, so that the content that was verified is also parsed.
pub(super) struct ObjectReader<'a> {
    pub(super) bucket: &'a Bucket,
    results: RefCell<BTreeMap<String, Result<Vec<u8>, RequestError>>>,
}

impl<'a> ObjectReader<'a> {
    pub(super) fn new(bucket: &'a Bucket) -> Self {
        Self {
            bucket,
            results: RefCell::default(),
        }
    }

    /// Reads an object, unless the listing already shows that it is too large.
    pub(super) fn read(
        &self,
        object: &StoredObject,
        limit: usize,
    ) -> Result<Vec<u8>, RequestError> {
        if object.size > limit as u64 {
            return Err(object_too_large(&object.key, limit));
        }

        let download = || {
            let content = self.bucket.read(&object.key, limit)?;
            if content.len() as u64 != object.size {
                return Err(unexpected_size(&object.key));
            }
            Ok(content)
        };
        if limit > MAX_METADATA_BYTES {
            return download();
        }

        let mut results = self.results.borrow_mut();
        results
            .entry(object.key.clone())
            .or_insert_with(download)
            .clone()
    }
}

pub(super) fn unexpected_size(key: &str) -> RequestError {
    let message = "the response does not match the size in the listing";
    name_object(key, RequestError::new(ErrorReason::CannotTell, message))
}

pub(super) fn name_object(key: &str, mut error: RequestError) -> RequestError {
    error.message = format!("`{}`: {}", key.escape_debug(), error.message);
    error
}
