//! Builds and signs the S3 requests that leeward sends.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use jiff::Timestamp;
use leeward_core::failure::{Failure, refused};
use leeward_core::redact::Redactor;
use reqwest::header::HeaderMap;
use reqwest::{Method, Url};

use super::dialect::{Dialect, path_style_url, virtual_host_url};
use super::list_page::Cursor;
use super::request_kind::RequestKind;
use super::sign::{canonical_query, encode_key, sign_request};
use super::{ListQuery, S3Credentials, S3Location};

pub(super) struct S3Request {
    pub(super) kind: RequestKind,
    pub(super) method: Method,
    pub(super) url: Url,
    pub(super) headers: HeaderMap,
    pub(super) body: Vec<u8>,
    /// Removes this request's credentials from the response, because servers and proxies may echo
    /// them.
    pub(super) redactor: Redactor,
}

impl S3Request {
    pub(super) fn unsigned(kind: RequestKind, method: Method, url: Url) -> Self {
        Self {
            kind,
            method,
            url,
            headers: HeaderMap::new(),
            body: Vec::new(),
            redactor: Redactor::default(),
        }
    }
}

/// Builds signed requests for one bucket.
pub(super) struct RequestSigner {
    pub(super) server_url: Url,
    path_style_url: Url,
    virtual_host_url: Option<Url>,
    has_bucket_in_host: AtomicBool,
    lists_with_v1: AtomicBool,
    region: String,
    /// Empty, or ends with a slash.
    prefix: String,
    /// Without credentials, requests stay unsigned.
    credentials: Option<S3Credentials>,
    pub(super) renews_cloud_credentials: bool,
    /// The time of the signatures.
    now: Timestamp,
    series: Option<LongSeries>,
}

/// The state of a signer for thousands of requests over hours.
struct LongSeries {
    /// A signature expires after 15 minutes, so its time advances from here.
    started: Instant,
    /// One redactor for all requests, because building one for each signature would take longer
    /// than the request. It knows the credentials, but not the signatures.
    redactor: Redactor,
}

impl RequestSigner {
    /// # Errors
    /// Fails if the endpoint is not a valid URL, or if the credentials cannot be sent in a header.
    pub(super) fn new(
        location: &S3Location,
        credentials: Option<&S3Credentials>,
        now: Timestamp,
    ) -> Result<Self, Failure> {
        let invalid_endpoint = || {
            refused(format!(
                "`{}` is no endpoint that can be asked",
                location.endpoint.resolved_url()
            ))
        };
        let server_url = Url::parse(location.endpoint.url()).map_err(|_| invalid_endpoint())?;
        if credentials.is_some_and(|keys| !keys.can_sign()) {
            return Err(refused(
                "the keys hold a character that no key has, such as a line break",
            ));
        }

        let prefix = if location.prefix.is_empty() {
            String::new()
        } else {
            format!("{}/", location.prefix)
        };
        let dialect = Dialect::first(location);
        Ok(Self {
            server_url,
            path_style_url: path_style_url(location).ok_or_else(invalid_endpoint)?,
            virtual_host_url: virtual_host_url(location),
            has_bucket_in_host: dialect.has_bucket_in_host.into(),
            lists_with_v1: dialect.lists_with_v1.into(),
            region: location.region.clone(),
            prefix,
            credentials: credentials.cloned(),
            renews_cloud_credentials: false,
            now,
            series: None,
        })
    }

    pub(super) fn for_long_series(self) -> Self {
        let secrets = self
            .credentials
            .iter()
            .flat_map(S3Credentials::exposed_values);
        let series = LongSeries {
            started: Instant::now(),
            redactor: Redactor::new(secrets),
        };
        Self {
            series: Some(series),
            ..self
        }
    }

    /// Returns the form of the next request.
    pub(super) fn dialect(&self) -> Dialect {
        Dialect {
            has_bucket_in_host: self.has_bucket_in_host.load(Ordering::Relaxed),
            lists_with_v1: self.lists_with_v1.load(Ordering::Relaxed),
        }
    }

    pub(super) fn has_virtual_host(&self) -> bool {
        self.virtual_host_url.is_some()
    }

    pub(super) fn switch_to_virtual_host(&self) {
        self.has_bucket_in_host.store(true, Ordering::Relaxed);
    }

    pub(super) fn switch_to_v1(&self) {
        self.lists_with_v1.store(true, Ordering::Relaxed);
    }

    /// Returns the key of an object below the prefix.
    pub(super) fn object_key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Returns MinIO's health checks and an anonymous `HeadBucket`. With credentials, adds a signed
    /// `HeadBucket` and a listing.
    pub(super) fn read_only_requests(&self) -> Vec<S3Request> {
        let health = |kind, path: &str| {
            S3Request::unsigned(
                kind,
                Method::GET,
                self.server_url.join(path).expect("the path is a constant"),
            )
        };
        let mut requests = vec![
            health(RequestKind::Liveness, "/minio/health/live"),
            health(RequestKind::ClusterHealth, "/minio/health/cluster"),
            S3Request::unsigned(
                RequestKind::AnonymousHead,
                Method::HEAD,
                self.bucket_url(self.dialect()),
            ),
        ];

        if self.credentials.is_some() {
            requests.push(self.head_bucket());
            // Use the kind `List` even for a V1 request, so that the log has the same line for both
            // versions of the listing.
            requests.push(S3Request {
                kind: RequestKind::List,
                ..self.list_one(&self.prefix, self.dialect())
            });
        }

        requests
    }

    pub(super) fn head_bucket(&self) -> S3Request {
        self.sign(S3Request::unsigned(
            RequestKind::Head,
            Method::HEAD,
            self.bucket_url(self.dialect()),
        ))
    }

    pub(super) fn make_bucket(&self) -> S3Request {
        self.sign(S3Request::unsigned(
            RequestKind::CreateBucket,
            Method::PUT,
            self.bucket_url(self.dialect()),
        ))
    }

    pub(super) fn get_lifecycle(&self) -> S3Request {
        let mut url = self.bucket_url(self.dialect());
        url.set_query(Some(&canonical_query(&[("lifecycle", "")])));
        self.sign(S3Request::unsigned(
            RequestKind::Lifecycle,
            Method::GET,
            url,
        ))
    }

    pub(super) fn list_versions(&self, prefix: &str) -> S3Request {
        let mut url = self.bucket_url(self.dialect());
        url.set_query(Some(&canonical_query(&[
            ("prefix", prefix),
            ("versions", ""),
        ])));
        self.sign(S3Request::unsigned(
            RequestKind::ListVersions,
            Method::GET,
            url,
        ))
    }

    /// Requests a page of a listing. `cursor` comes from the previous page.
    pub(super) fn list(&self, query: ListQuery<'_>, cursor: Option<&Cursor>) -> S3Request {
        let mut dialect = self.dialect();
        let position = match cursor {
            Some(Cursor::Token(token)) => {
                dialect.lists_with_v1 = false;
                Some(("continuation-token", token.as_str()))
            }
            Some(Cursor::Marker(marker)) => {
                dialect.lists_with_v1 = true;
                Some(("marker", marker.as_str()))
            }
            None if dialect.lists_with_v1 => query.after.map(|key| ("marker", key)),
            None => query.after.map(|key| ("start-after", key)),
        };

        let mut fields = vec![("prefix", query.prefix)];
        fields.extend(query.is_one_level.then_some(("delimiter", "/")));
        fields.extend(position);
        self.list_request(fields, dialect)
    }

    /// Lists at most one object.
    pub(super) fn list_one(&self, prefix: &str, dialect: Dialect) -> S3Request {
        self.list_request(vec![("max-keys", "1"), ("prefix", prefix)], dialect)
    }

    fn list_request(&self, mut fields: Vec<(&str, &str)>, dialect: Dialect) -> S3Request {
        let kind = if dialect.lists_with_v1 {
            RequestKind::ListV1
        } else {
            fields.push(("list-type", "2"));
            RequestKind::List
        };
        let mut url = self.bucket_url(dialect);
        url.set_query(Some(&canonical_query(&fields)));
        self.sign(S3Request::unsigned(kind, Method::GET, url))
    }

    pub(super) fn put(&self, key: &str, body: Vec<u8>) -> S3Request {
        self.sign(S3Request {
            body,
            ..S3Request::unsigned(RequestKind::Put, Method::PUT, self.object_url(key))
        })
    }

    pub(super) fn get(&self, key: &str) -> S3Request {
        self.sign(S3Request::unsigned(
            RequestKind::Get,
            Method::GET,
            self.object_url(key),
        ))
    }

    pub(super) fn delete(&self, key: &str) -> S3Request {
        self.sign(S3Request::unsigned(
            RequestKind::Delete,
            Method::DELETE,
            self.object_url(key),
        ))
    }

    /// Deletes one version of an object in a versioned bucket.
    pub(super) fn delete_version(&self, key: &str, version: &str) -> S3Request {
        let mut url = self.object_url(key);
        url.set_query(Some(&canonical_query(&[("versionId", version)])));
        self.sign(S3Request::unsigned(
            RequestKind::Delete,
            Method::DELETE,
            url,
        ))
    }

    /// Lists at most one object with the original `ListObjects` API.
    pub(super) fn list_v1(&self) -> S3Request {
        self.list_one(
            &self.prefix,
            Dialect {
                lists_with_v1: true,
                ..self.dialect()
            },
        )
    }

    pub(super) fn list_without_prefix(&self, dialect: Dialect) -> S3Request {
        self.list_request(Vec::new(), dialect)
    }

    /// Starts a multipart upload.
    pub(super) fn create_upload(&self, key: &str) -> S3Request {
        self.multipart_request(
            RequestKind::CreateUpload,
            Method::POST,
            key,
            &[("uploads", "")],
            Vec::new(),
        )
    }

    /// Uploads the first and only part.
    pub(super) fn upload_part(&self, key: &str, upload_id: &str, body: Vec<u8>) -> S3Request {
        self.multipart_request(
            RequestKind::UploadPart,
            Method::PUT,
            key,
            &[("partNumber", "1"), ("uploadId", upload_id)],
            body,
        )
    }

    pub(super) fn complete_upload(&self, key: &str, upload_id: &str, etag: &str) -> S3Request {
        let body = format!(
            "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
        );
        self.multipart_request(
            RequestKind::CompleteUpload,
            Method::POST,
            key,
            &[("uploadId", upload_id)],
            body.into_bytes(),
        )
    }

    pub(super) fn abort_upload(&self, key: &str, upload_id: &str) -> S3Request {
        self.multipart_request(
            RequestKind::AbortUpload,
            Method::DELETE,
            key,
            &[("uploadId", upload_id)],
            Vec::new(),
        )
    }

    fn multipart_request(
        &self,
        kind: RequestKind,
        method: Method,
        key: &str,
        fields: &[(&str, &str)],
        body: Vec<u8>,
    ) -> S3Request {
        let mut url = self.object_url(key);
        url.set_query(Some(&canonical_query(fields)));
        self.sign(S3Request {
            body,
            ..S3Request::unsigned(kind, method, url)
        })
    }

    fn bucket_url(&self, dialect: Dialect) -> Url {
        match &self.virtual_host_url {
            Some(url) if dialect.has_bucket_in_host => url.clone(),
            _ => self.path_style_url.clone(),
        }
    }

    fn object_url(&self, key: &str) -> Url {
        let mut url = self.bucket_url(self.dialect());
        url.set_path(&format!("{}{}", url.path(), encode_key(key)));
        url
    }

    /// Returns the current cloud credentials, if this signer renews them. If the renewal fails, the
    /// request is signed with the original credentials, and the server reports when they have
    /// expired.
    fn renewed_credentials(&self) -> Option<S3Credentials> {
        if !self.renews_cloud_credentials {
            return None;
        }
        let credentials = super::cloud_credentials::load(&self.region).ok()?;
        credentials.filter(S3Credentials::can_sign)
    }

    /// Signs the request if there are credentials.
    pub(super) fn sign(&self, request: S3Request) -> S3Request {
        let renewed = self.renewed_credentials();
        let Some(credentials) = renewed.as_ref().or(self.credentials.as_ref()) else {
            return request;
        };
        let elapsed = self.series.as_ref().map(|series| series.started.elapsed());
        let now = self
            .now
            .checked_add(elapsed.unwrap_or_default())
            .unwrap_or(self.now);

        // Signing fails only for a URL that is no valid URI. The HTTP client reports that error.
        let Ok((headers, signature)) = sign_request(credentials, &self.region, now, &request)
        else {
            return request;
        };
        S3Request {
            headers,
            redactor: match &self.series {
                Some(series) => series.redactor.clone(),
                None => redactor(credentials, &signature),
            },
            ..request
        }
    }
}

fn redactor(credentials: &S3Credentials, signature: &str) -> Redactor {
    Redactor::new(credentials.exposed_values().chain([signature]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All three credentials contain `sesame`, so that one search finds any of them.
    fn example_redactor() -> Redactor {
        let value = |name: &str| {
            let text = match name {
                "AWS_ACCESS_KEY_ID" => "sesame-key",
                "AWS_SECRET_ACCESS_KEY" => "sesame/secret+1",
                _ => "sesame+token/==",
            };
            Some(text.to_owned())
        };

        let signature = "5e5a3e0123456789";
        redactor(
            &S3Credentials::from_variables(value, "x").unwrap(),
            signature,
        )
    }

    #[test]
    fn redacts_echoed_credentials_in_any_encoding() {
        for text in [
            "key sesame-key, secret sesame/secret+1, token sesame+token/==, signature 5e5a3e0123456789",
            "login?rd=https%3A%2F%2Fm%2Fb%3FX-Amz-Security-Token%3Dsesame%2Btoken%2F%3D%3D%26X-Amz-Signature%3D5e5a3e0123456789",
            "login?rd=X-Amz-Security-Token%253Dsesame%252btoken%252F%253D%253D",
            "{\"token\":\"sesame+token\\/==\"}",
            "<a href=\"?t=sesame&#43;token&#x2F;==\">",
            "sesame%2Fsecret%2B1",
        ] {
            let redacted = example_redactor().redact_external_message(text, 999);
            assert!(
                !redacted.contains("sesame")
                    && !redacted.contains("5e5a3e")
                    && redacted.contains("***"),
                "{redacted}"
            );
        }
    }

    #[test]
    fn leaves_other_text_undecoded() {
        assert_eq!(
            example_redactor().redact_external_message("100% of a+b", 99),
            "100% of a+b"
        );
        assert_eq!(
            Redactor::default().redact_external_message("a%2Fb", 99),
            "a%2Fb"
        );
    }
}
