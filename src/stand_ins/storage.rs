//! An S3 server that stores, lists and returns objects, unless it is down.

use std::collections::{BTreeMap, BTreeSet};

use http::header::{AUTHORIZATION, RANGE};
use http::{HeaderValue, Method, StatusCode};
use jiff::Timestamp;
use leeward_core::model::percent::percent_decode;

use super::backup_files::{Files, md5_hex};
use super::http::{Handler, Request, Response, parameter, response};

#[derive(Default)]
pub(crate) struct Storage {
    pub(crate) is_down: bool,
    /// The objects by `BUCKET/KEY`. Every bucket exists.
    objects: BTreeMap<String, Object>,
}

struct Object {
    content: Vec<u8>,
    modified_at: Timestamp,
}

impl Handler for Storage {
    fn handle(&mut self, request: &Request) -> Option<Response> {
        if self.is_down {
            return None;
        }

        let path = percent_decode(request.uri().path().trim_matches('/'));
        let mut response = if path.starts_with("minio/health/") {
            response(StatusCode::OK, "")
        } else if !request.headers().contains_key(AUTHORIZATION) {
            error(StatusCode::FORBIDDEN, "AccessDenied")
        } else if request.method() == Method::PUT {
            // Only the test object of a probe arrives this way, and nothing reads its time.
            let object = Object {
                content: request.body().to_vec(),
                modified_at: Timestamp::UNIX_EPOCH,
            };
            self.objects.insert(path, object);
            response(StatusCode::OK, "")
        } else if request.method() == Method::DELETE {
            self.objects.remove(&path);
            response(StatusCode::NO_CONTENT, "")
        } else if !request.method().is_safe() {
            error(StatusCode::NOT_IMPLEMENTED, "NotImplemented")
        } else if request.uri().query() == Some("lifecycle=") {
            error(StatusCode::NOT_FOUND, "NoSuchLifecycleConfiguration")
        } else if path.contains('/') {
            self.download(&path, request)
        } else {
            self.list(&path, request)
        };

        // leeward tells an S3 server from a proxy by this header.
        let request_id = HeaderValue::from_static("1");
        response
            .headers_mut()
            .insert("x-amz-request-id", request_id);
        Some(response)
    }
}

impl Storage {
    pub(super) fn upload(&mut self, files: Files, modified_at: Timestamp) {
        for (path, content) in files {
            self.objects.insert(
                path,
                Object {
                    content,
                    modified_at,
                },
            );
        }
    }

    pub(crate) fn delete_all_objects(&mut self) {
        self.objects.clear();
    }

    fn download(&self, path: &str, request: &Request) -> Response {
        let Some(Object { content, .. }) = self.objects.get(path) else {
            return error(StatusCode::NOT_FOUND, "NoSuchKey");
        };

        match suffix_length(request) {
            Some(length) => {
                let start = content.len().saturating_sub(length);
                response(StatusCode::PARTIAL_CONTENT, content[start..].to_vec())
            }
            None => response(StatusCode::OK, content.clone()),
        }
    }

    fn list(&self, bucket: &str, request: &Request) -> Response {
        let prefix = parameter(request, "prefix");
        let groups_folders = parameter(request, "delimiter") == "/";

        let mut entries = BTreeSet::new();
        for (path, object) in &self.objects {
            let Some(name) = path.strip_prefix(&format!("{bucket}/{prefix}")) else {
                continue;
            };
            entries.insert(match name.split_once('/') {
                Some((folder, _)) if groups_folders => {
                    format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
                }
                _ => format!(
                    "<Contents><Key>{prefix}{name}</Key><LastModified>{}</LastModified>\
                     <ETag>\"{}\"</ETag><Size>{}</Size></Contents>",
                    object.modified_at,
                    md5_hex(&object.content),
                    object.content.len(),
                ),
            });
        }

        let entries = String::from_iter(entries);
        let body = format!(
            "<ListBucketResult><IsTruncated>false</IsTruncated>{entries}</ListBucketResult>"
        );
        response(StatusCode::OK, body)
    }
}

/// Returns `N` from the header `Range: bytes=-N`.
fn suffix_length(request: &Request) -> Option<usize> {
    let range = request.headers().get(RANGE)?.to_str().ok()?;
    range.strip_prefix("bytes=-")?.parse().ok()
}

fn error(status: StatusCode, code: &str) -> Response {
    response(status, format!("<Error><Code>{code}</Code></Error>"))
}
