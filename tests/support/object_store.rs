//! A fake S3 server with content: it lists and returns the objects that a test has put there.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::{Arc, Mutex};

use percent_encoding::percent_decode_str;

use crate::support::http::{Request, Response};
use crate::support::s3::{FakeS3, reads_marker, s3_error};
use crate::support::stored_backup::{Objects, md5_hex};

/// The time at which all objects were written: shortly before the clock of the tests.
const MODIFIED_AT: &str = "2026-11-22T09:59:00.000Z";
/// Small pages make every test follow continuation tokens.
const PAGE_SIZE: usize = 10;

/// The version of `ListObjects` in which the server responds, whichever the client asks for.
#[derive(Clone, Copy, Default)]
pub(crate) enum ListVersion {
    V1 {
        has_next_marker: bool,
    },
    #[default]
    V2,
}

#[derive(Default)]
struct StoreState {
    buckets: BTreeMap<String, Objects>,
    /// The `ETag`s that differ from the digest of the content, by key.
    etags: BTreeMap<String, String>,
    /// The storage classes other than `STANDARD`, by key.
    classes: BTreeMap<String, &'static str>,
    /// The responses that replace downloads, by key.
    responses: BTreeMap<String, Response>,
    /// Replaces [`MODIFIED_AT`].
    modified_at: Option<String>,
    /// The response to a request for the lifecycle rules of any bucket.
    lifecycle: Option<Response>,
    is_encrypted: bool,
    /// Whether uploads and deletions change the buckets.
    is_writable: bool,
    list_version: ListVersion,
}

pub(crate) struct ObjectStore {
    /// The server. It records the requests, and can be made to fail.
    pub(crate) s3: FakeS3,
    state: Arc<Mutex<StoreState>>,
}

impl ObjectStore {
    /// Starts a server without buckets.
    pub(crate) fn start() -> Self {
        Self::behind(FakeS3::start())
    }

    /// Serves the objects for the `GET` requests that no rule of `s3` answers.
    pub(crate) fn behind(s3: FakeS3) -> Self {
        let state = Arc::new(Mutex::new(StoreState::default()));
        let shared_state = Arc::clone(&state);
        let s3 = s3.with_rule(move |request| shared_state.lock().unwrap().respond(request));
        Self { s3, state }
    }

    pub(crate) fn endpoint(&self) -> String {
        self.s3.endpoint()
    }

    /// Sets the server's clock, and the modification time of all objects.
    pub(crate) fn set_clock(&self, now: jiff::Timestamp) {
        self.s3.set_clock(now);
        self.state.lock().unwrap().modified_at = Some(now.to_string());
    }

    /// Adds objects, and creates the bucket if necessary.
    pub(crate) fn put(&self, bucket: &str, objects: Objects) {
        self.change(bucket, |stored| stored.extend(objects));
    }

    pub(crate) fn change(&self, bucket: &str, change: impl FnOnce(&mut Objects)) {
        let mut state = self.state.lock().unwrap();
        change(state.buckets.entry(bucket.to_owned()).or_default());
    }

    /// Changes the last byte of an object but not its `ETag`, as a failing disk does.
    pub(crate) fn corrupt_silently(&self, bucket: &str, key: &str) {
        let mut state = self.state.lock().unwrap();
        let content = state.buckets.get_mut(bucket).unwrap().get_mut(key).unwrap();
        let etag = md5_hex(content);
        *content.last_mut().unwrap() ^= 1;
        state.etags.insert(key.to_owned(), etag);
    }

    /// Gives an object the `ETag` of a multipart upload, which is no digest.
    pub(crate) fn mark_as_multipart(&self, key: &str) {
        let etag = format!("{}-1", md5_hex(key.as_bytes()));
        self.state
            .lock()
            .unwrap()
            .etags
            .insert(key.to_owned(), etag);
    }

    pub(crate) fn set_storage_class(&self, key: &str, class: &'static str) {
        self.state
            .lock()
            .unwrap()
            .classes
            .insert(key.to_owned(), class);
    }

    /// Replaces the download of an object, which stays in the listing.
    pub(crate) fn set_download(&self, key: &str, response: Response) {
        self.state
            .lock()
            .unwrap()
            .responses
            .insert(key.to_owned(), response);
    }

    /// Gives every bucket a rule that deletes the objects under `prefix` after `days`.
    pub(crate) fn expire_after(&self, prefix: &str, days: u32) {
        let rules = format!(
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>{prefix}</Prefix></Filter>\
             <Expiration><Days>{days}</Days></Expiration></Rule></LifecycleConfiguration>"
        );
        self.state.lock().unwrap().lifecycle = Some(Response::new(200, rules));
    }

    pub(crate) fn deny_lifecycle_rules(&self) {
        self.state.lock().unwrap().lifecycle = Some(s3_error(403, "AccessDenied"));
    }

    pub(crate) fn set_list_version(&self, version: ListVersion) {
        self.state.lock().unwrap().list_version = version;
    }

    /// Stores uploads and carries out deletions, which are otherwise only acknowledged.
    pub(crate) fn accept_writes(&self) {
        self.state.lock().unwrap().is_writable = true;
    }

    pub(crate) fn objects(&self, bucket: &str) -> Objects {
        self.state.lock().unwrap().buckets[bucket].clone()
    }

    /// Gives all objects `ETag`s that only look like MD5 digests, as SSE-KMS does.
    pub(crate) fn encrypt(&self) {
        self.state.lock().unwrap().is_encrypted = true;
    }
}

impl StoreState {
    fn respond(&mut self, request: &Request) -> Option<Response> {
        // Unless this store keeps uploads, the `FakeS3` has the object of a write probe.
        let needs_uploads = request.method != "GET" || reads_marker(request);
        if (needs_uploads && !self.is_writable) || request.path.starts_with("/minio/") {
            return None;
        }

        let path = decode(&request.path);
        let (bucket, key) = match request
            .header("host")
            .and_then(|host| host.split_once(".s3.test"))
        {
            Some((bucket, _port)) => (bucket, &path[1..]),
            None => path[1..].split_once('/').unwrap_or((&path[1..], "")),
        };
        if request.method != "GET" {
            return self.handle_object(request, bucket, key);
        }
        let Some(objects) = self.buckets.get(bucket) else {
            return Some(s3_error(404, "NoSuchBucket"));
        };
        if request.parameter("lifecycle").is_some() {
            let no_rules = || s3_error(404, "NoSuchLifecycleConfiguration");
            return Some(self.lifecycle.clone().unwrap_or_else(no_rules));
        }
        if key.is_empty() {
            return Some(Response::new(200, self.list(objects, request)));
        }

        if let Some(response) = self.responses.get(key) {
            return Some(response.clone());
        }
        let Some(content) = objects.get(key) else {
            return Some(s3_error(404, "NoSuchKey"));
        };
        let range = request.header("range");
        Some(
            match range.and_then(|range| range.strip_prefix("bytes=-")) {
                Some(length) => {
                    let start = content.len().saturating_sub(length.parse().unwrap());
                    Response::new(206, content[start..].to_vec())
                }
                None => Response::new(200, content.clone()),
            },
        )
    }

    /// Answers the requests with which rclone writes, inspects and deletes one object.
    fn handle_object(&mut self, request: &Request, bucket: &str, key: &str) -> Option<Response> {
        let objects = self.buckets.get_mut(bucket).filter(|_| !key.is_empty())?;
        let with_etag = |response: Response, content: &[u8]| {
            response.with_header("etag", &format!("\"{}\"", md5_hex(content)))
        };

        match (request.method.as_str(), objects.get(key)) {
            ("PUT", _) => {
                objects.insert(key.to_owned(), request.body.clone());
                Some(with_etag(Response::new(200, ""), &request.body))
            }
            ("DELETE", _) => {
                objects.remove(key);
                Some(Response::new(204, ""))
            }
            ("HEAD", Some(content)) => {
                Some(with_etag(Response::new(200, content.clone()), content))
            }
            ("HEAD", None) => Some(Response::new(404, "")),
            _ => None,
        }
    }

    fn list(&self, objects: &Objects, request: &Request) -> String {
        let parameter = |name| decode(request.parameter(name).unwrap_or_default());
        let (prefix, delimiter) = (parameter("prefix"), parameter("delimiter"));
        let (token, token_element) = match self.list_version {
            ListVersion::V1 { has_next_marker } => {
                (parameter("marker"), has_next_marker.then_some("NextMarker"))
            }
            // rclone asks for the first version.
            ListVersion::V2 if self.is_writable && request.parameter("list-type").is_none() => {
                (parameter("marker"), Some("NextMarker"))
            }
            ListVersion::V2 => (
                parameter("continuation-token").max(parameter("start-after")),
                Some("NextContinuationToken"),
            ),
        };

        // With a delimiter, the objects of a folder become one entry: their common prefix.
        let entries: BTreeSet<&str> = objects
            .keys()
            .filter_map(|key| {
                let rest = key.strip_prefix(&prefix)?;
                let folder_end = rest.find(&delimiter).filter(|_| !delimiter.is_empty());
                Some(folder_end.map_or(&key[..], |end| &key[..=prefix.len() + end]))
            })
            .filter(|entry| **entry > *token)
            .collect();
        let page: Vec<&str> = entries.iter().copied().take(PAGE_SIZE).collect();

        let modified_at = self.modified_at.as_deref().unwrap_or(MODIFIED_AT);
        let is_truncated = entries.len() > PAGE_SIZE;
        let mut xml = format!("<ListBucketResult><IsTruncated>{is_truncated}</IsTruncated>");
        if is_truncated && let Some(element) = token_element {
            let last = escape(page[PAGE_SIZE - 1]);
            write!(xml, "<{element}>{last}</{element}>").unwrap();
        }
        for entry in page {
            let name = escape(entry);
            match objects.get(entry) {
                Some(content) => write!(
                    xml,
                    "<Contents><Key>{name}</Key><LastModified>{modified_at}</LastModified>\
                     <ETag>&#34;{}&#34;</ETag><Size>{}</Size><StorageClass>{}</StorageClass></Contents>",
                    self.etag(entry, content),
                    content.len(),
self.classes.get(entry).unwrap_or(&"STANDARD")
                ),
                None => write!(
                    xml,
                    "<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>"
                ),
            }
            .unwrap();
        }
        xml + "</ListBucketResult>"
    }

    fn etag(&self, key: &str, content: &[u8]) -> String {
        match self.etags.get(key) {
            _ if self.is_encrypted => md5_hex(key.as_bytes()),
            Some(etag) => etag.clone(),
            None => md5_hex(content),
        }
    }
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8().unwrap().into_owned()
}

fn escape(text: &str) -> String {
    quick_xml::escape::escape(text).into_owned()
}
