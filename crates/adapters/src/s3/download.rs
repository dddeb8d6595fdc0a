//! Downloads objects, in parallel and without holding more of them in memory than the caller keeps.

use std::num::NonZero;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use futures_util::future::join_all;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::quantity::format_size;
use reqwest::header::{HeaderValue, RANGE};

use super::bucket::{Bucket, Connection};
use super::client::Client;
use super::request::S3Request;

const MAX_THREADS: usize = 4;
const REQUESTS_PER_THREAD: usize = 8;

/// Consumes the content of one object.
pub trait ObjectSink {
    type Output: Send;

    /// Takes the next bytes. An error ends the download.
    fn write(&mut self, bytes: &[u8]) -> Result<(), RequestError>;

    /// Returns whether the rest of the object is not needed.
    fn has_enough(&self) -> bool {
        false
    }

    fn finish(self) -> Self::Output;
}

/// Collects a response until it has more than `length` bytes.
pub(super) struct RangeBuffer {
    bytes: Vec<u8>,
    length: usize,
}

/// Collects an object of at most `limit` bytes.
struct Buffer<'a> {
    key: &'a str,
    bytes: Vec<u8>,
    limit: usize,
}

type Results<S> = Vec<Result<<S as ObjectSink>::Output, RequestError>>;

impl Bucket {
    /// Returns an object of at most `limit` bytes.
    ///
    /// # Errors
    /// The reason is [`ErrorReason::Absent`] if the object does not exist.
    pub fn read(&self, key: &str, limit: usize) -> Result<Vec<u8>, RequestError> {
        self.connection.block_on(self.fetch(
            &self.connection.client,
            key,
            || self.signer.get(key),
            || Buffer::new(key, limit),
        ))
    }

    /// Returns the last `length` bytes of each object, or all of a shorter one. A longer result
    /// is the start of the object instead, from a server that ignores ranges.
    pub fn read_tails(&self, keys: &[&str], length: usize) -> Vec<Result<Vec<u8>, RequestError>> {
        self.request_all(
            keys,
            |key| self.tail_request(key, length),
            |_| RangeBuffer::new(length),
        )
    }

    fn tail_request(&self, key: &str, length: usize) -> S3Request {
        let range = HeaderValue::try_from(format!("bytes=-{length}")).expect("the range is ASCII");
        let mut request = self.signer.get(key);
        request.headers.insert(RANGE, range);
        request
    }

    /// Like [`Self::read`], for many objects in parallel.
    pub fn read_all(&self, keys: &[&str], limit: usize) -> Vec<Result<Vec<u8>, RequestError>> {
        self.download_all(keys, |index| Buffer::new(keys[index], limit))
    }

    /// Passes each object to the sink that `new_sink` creates for its index. Returns one result for
    /// each key.
    ///
    /// After an error other than a missing object, the remaining keys get that error without a
    /// request.
    pub fn download_all<S: ObjectSink>(
        &self,
        keys: &[&str],
        new_sink: impl Fn(usize) -> S + Sync,
    ) -> Results<S> {
        self.request_all(keys, |key| self.signer.get(key), new_sink)
    }

    fn request_all<S: ObjectSink>(
        &self,
        keys: &[&str],
        new_request: impl Fn(&str) -> S3Request + Sync,
        new_sink: impl Fn(usize) -> S + Sync,
    ) -> Results<S> {
        let next_index = AtomicUsize::new(0);
        let first_error = OnceLock::new();

        let take_from_queue = async |client: &Client| {
            let mut results = Vec::new();
            while first_error.get().is_none() {
                let index = next_index.fetch_add(1, Ordering::Relaxed);
                let Some(key) = keys.get(index) else { break };

                let request = || new_request(key);
                let result = self.fetch(client, key, request, || new_sink(index)).await;
                if let Err(error) = &result
                    && error.reason != ErrorReason::Absent
                {
                    first_error.get_or_init(|| error.clone());
                }
                results.push((index, result));
            }
            results
        };
        let run_on = |connection: &Connection| {
            let tasks = (0..REQUESTS_PER_THREAD).map(|_| take_from_queue(&connection.client));
            connection.block_on(join_all(tasks))
        };

        let mut results = thread::scope(|scope| {
            // A thread that cannot create its client leaves the work to the others.
            let run_on_new_connection = || {
                Connection::new(&self.forwards, &self.location, self.timeout())
                    .map(|new| run_on(&new))
            };
            let others: Vec<_> = (1..thread_count(keys.len()))
                .map(|_| scope.spawn(run_on_new_connection))
                .collect();

            let own = run_on(&self.connection);
            let others = others.into_iter().flat_map(|thread| {
                let results = thread.join().expect("a download never panics");
                results.unwrap_or_default()
            });
            own.into_iter().chain(others).flatten().collect::<Vec<_>>()
        });

        // The queue is taken from its start, so the keys without a result are the last ones.
        results.sort_by_key(|(index, _)| *index);
        let mut results: Results<S> = results.into_iter().map(|(_, result)| result).collect();
        if let Some(error) = first_error.get() {
            results.resize_with(keys.len(), || Err(error.clone()));
        }
        results
    }
}

fn thread_count(key_count: usize) -> usize {
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    cores.min(MAX_THREADS).min(key_count / REQUESTS_PER_THREAD)
}

impl<'a> Buffer<'a> {
    fn new(key: &'a str, limit: usize) -> Self {
        Self {
            key,
            bytes: Vec::new(),
            limit,
        }
    }
}

impl ObjectSink for Buffer<'_> {
    type Output = Vec<u8>;

    fn write(&mut self, bytes: &[u8]) -> Result<(), RequestError> {
        if self.bytes.len() + bytes.len() > self.limit {
            return Err(object_too_large(self.key, self.limit));
        }
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    fn finish(self) -> Vec<u8> {
        self.bytes
    }
}

impl RangeBuffer {
    pub(super) fn new(length: usize) -> Self {
        Self {
            bytes: Vec::new(),
            length,
        }
    }
}

impl ObjectSink for RangeBuffer {
    type Output = Vec<u8>;

    fn write(&mut self, bytes: &[u8]) -> Result<(), RequestError> {
        self.bytes.extend_from_slice(bytes);
        Ok(())
    }

    fn has_enough(&self) -> bool {
        self.bytes.len() > self.length
    }

    fn finish(mut self) -> Vec<u8> {
        self.bytes.truncate(self.length + 1);
        self.bytes.shrink_to_fit();
        self.bytes
    }
}

/// Returns the error for an object that exceeds the limit for its kind.
pub fn object_too_large(key: &str, limit: usize) -> RequestError {
    let message = format!(
        "`{}` is larger than the limit of {}",
        key.escape_debug(),
        format_size(limit as u64)
    );
    RequestError::new(ErrorReason::Rejected, message)
}
