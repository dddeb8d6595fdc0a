//! An S3 endpoint, bucket and prefix, parsed from a URL or from a storage in a cluster's
//! `spec.backup.storages`.
//!
//! A location holds no credentials, and errors never show the user information of a URL.

use leeward_core::failure::{Failure, refused};
use leeward_core::model::backup::Storage;
use leeward_core::model::location::{Endpoint, EndpointError, mask_user_info, region_from_url};
use leeward_core::model::percent::percent_decode;
use leeward_core::model::raw_url::RawUrl;
use leeward_core::model::target;
use leeward_core::redact::{Resolved, redact_quoted};
use leeward_core::suggestion::{Flag, Hint, placeholder};

/// The region that the operator's backup scripts use if a storage sets none
/// (docs/internals/operator.md 1).
const DEFAULT_REGION: &str = "us-west-2";
/// The region for a URL that implies none. Most S3 servers accept it.
const URL_REGION: &str = "us-east-1";

/// Everything except credentials that is needed to send requests to a bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct S3Location {
    pub endpoint: Endpoint,
    pub bucket: String,
    /// The key prefix without surrounding slashes. May be empty.
    pub prefix: String,
    /// The region that requests are signed for.
    pub region: String,
    pub style: AddressingStyle,
    pub trust: TlsTrust,
}

/// How a URL names the bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressingStyle {
    /// `https://host/bucket`, used for every custom endpoint. If the server refuses it,
    /// `https://bucket.host` is tried.
    Path,
    /// `https://bucket.host`, used for Amazon S3. A bucket with a dot in its name goes into the path.
    Host,
    /// Only `https://host/bucket`, for a storage with `forcePathStyle`.
    ForcedPath,
}

/// How the server's certificate is verified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TlsTrust {
    /// Against the system's CAs.
    System,
    /// Against this PEM bundle only.
    Bundle(Vec<u8>),
    /// Not at all (`verifyTLS: false`).
    Any,
    /// The CA bundle in this Secret was not read. The server cannot be authenticated, so it must
    /// not get credentials.
    UnreadBundle { secret: String, key: String },
}

/// The reason why a storage cannot be contacted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UnsupportedStorage {
    /// The storage has this `type` instead of `s3`.
    Kind(String),
    /// A setting is invalid, or the operator would misread it (docs/internals/operator.md 12.24).
    Setting(String),
}

impl S3Location {
    /// Returns whether the server is on this machine, as behind `kubectl port-forward`.
    pub fn is_loopback(&self) -> bool {
        let url = reqwest::Url::parse(self.endpoint.url()).ok();
        let host = url.as_ref().and_then(reqwest::Url::host_str);
        host.is_some_and(crate::net::http_client::is_loopback)
    }

    /// Parses `https://host[:port]/bucket[/prefix]`.
    ///
    /// # Errors
    /// Fails if the endpoint or the bucket is missing or invalid.
    pub fn parse(url: &str, region: &str, trust: TlsTrust) -> Result<Self, Failure> {
        let hint = &Hint::flag(Flag::PROBE, placeholder("https://HOST:PORT/BUCKET"));
        refuse_query(url).map_err(|failure| failure.hint(hint))?;
        let parts = RawUrl::new(url);
        let path = parts.path().strip_prefix('/').unwrap_or_default();
        let (bucket, prefix) = path.split_once('/').unwrap_or((path, ""));
        let invalid_endpoint =
            |error: EndpointError| refused(format!("the place to probe {error}")).hint(hint);

        let endpoint = Endpoint::parse(parts.without_path()).map_err(invalid_endpoint)?;
        let bucket = target::parse_bucket(bucket).map_err(|failure| failure.hint(hint))?;
        let prefix = prefix.trim_matches('/').to_owned();
        Ok(Self {
            endpoint,
            bucket,
            prefix,
            region: region.to_owned(),
            style: AddressingStyle::Path,
            trust,
        })
    }

    /// Parses the value of `flag`: `https://host[:port]/bucket[/prefix]`, or `s3://bucket[/prefix]`
    /// for Amazon S3.
    ///
    /// # Errors
    /// Fails if the URL is invalid, or if it is an `s3://` URL and there is no region.
    pub fn from_url(
        flag: &str,
        url: &str,
        region: Option<&str>,
        trust: TlsTrust,
    ) -> Result<Self, Failure> {
        let hint = &Hint::flag(flag, placeholder("https://HOST/BUCKET/PREFIX"));
        refuse_query(url).map_err(|failure| failure.hint(hint))?;
        let invalid = |reason: &str| {
            let url = mask_user_info(url);
            refused(format!("`{}` {reason}", url.escape_debug())).hint(hint)
        };
        let region = region.map(target::parse_region).transpose()?;
        let parts = RawUrl::new(url);
        let scheme = parts.scheme().ok_or_else(|| invalid("is not a URL"))?;

        let (server, path, style) = if scheme == "s3" {
            // Require a region instead of assuming Amazon S3. The URL may be the `destination` of a
            // Backup, which has the form `s3://…` on every server.
            let region = region
                .as_ref()
                .ok_or_else(|| invalid("names no server; for Amazon S3, add `--region`"))?;
            let server = format!("https://s3.{region}.amazonaws.com");
            (
                server,
                parts.without_scheme().to_owned(),
                AddressingStyle::Host,
            )
        } else {
            let server = parts.without_path().to_owned();
            let path = parts.path().strip_prefix('/').unwrap_or_default();
            (server, percent_decode(path), AddressingStyle::Path)
        };

        let endpoint = Endpoint::parse(&server).map_err(|error| match error {
            EndpointError::UserInfo => invalid("contains a key, which belongs in a file"),
            _ => invalid("does not start with a valid `https://HOST`"),
        })?;
        let (bucket, prefix) = path.split_once('/').unwrap_or((&path, ""));
        Ok(Self {
            bucket: target::parse_bucket(bucket).map_err(|_| invalid("has no valid bucket"))?,
            prefix: prefix.trim_matches('/').to_owned(),
            region: region
                .or_else(|| region_from_url(&server))
                .unwrap_or_else(|| URL_REGION.to_owned()),
            endpoint,
            style,
            trust,
        })
    }

    /// Interprets the settings of a storage as the operator does.
    ///
    /// # Errors
    /// Fails if the storage is not S3 or has an invalid setting.
    pub fn from_storage(storage: &Storage) -> Result<Self, UnsupportedStorage> {
        if storage.kind() != "s3" {
            return Err(UnsupportedStorage::Kind(storage.kind().to_owned()));
        }

        let region = storage
            .string_field("region")
            .unwrap_or(DEFAULT_REGION)
            .to_owned();
        let (url, bucket_path) = storage.url_and_bucket();
        let (endpoint, mut style) = match url {
            Some(url) => (
                parse_endpoint("endpointUrl", &mask_user_info(url), url)?,
                AddressingStyle::Path,
            ),
            None => (
                parse_endpoint(
                    "region",
                    &region,
                    &format!("https://s3.{region}.amazonaws.com"),
                )?,
                AddressingStyle::Host,
            ),
        };
        if storage.value["s3"]["forcePathStyle"] == true {
            style = AddressingStyle::ForcedPath;
        }

        // The `bucket` setting can be `BUCKET/PATH`. The `prefix` setting is appended to that path.
        let bucket_path = bucket_path.unwrap_or_default();
        let (bucket, bucket_prefix) = bucket_path.split_once('/').unwrap_or((bucket_path, ""));
        let invalid_setting =
            |failure: Failure| UnsupportedStorage::Setting(redact_quoted(&failure.message));
        let prefixes = [
            target::parse_prefix(bucket_prefix).map_err(invalid_setting)?,
            target::parse_prefix(storage.string_field("prefix").unwrap_or_default())
                .map_err(invalid_setting)?,
        ];
        let prefix_parts: Vec<&str> = prefixes
            .iter()
            .map(String::as_str)
            .filter(|part| !part.is_empty())
            .collect();

        Ok(Self {
            endpoint,
            bucket: target::parse_bucket(bucket).map_err(invalid_setting)?,
            prefix: prefix_parts.join("/"),
            region: target::parse_region(&region).map_err(invalid_setting)?,
            style,
            trust: tls_trust(storage),
        })
    }

    pub fn uses_tls(&self) -> bool {
        self.endpoint.url().starts_with("https://")
    }

    /// Returns `bucket` or `bucket/prefix`.
    pub fn path(&self) -> String {
        let slash = if self.prefix.is_empty() { "" } else { "/" };
        format!("{}{slash}{}", self.bucket, self.prefix)
    }

    /// Wraps a setting or a path of this location for output, so that it is hidden if it may come
    /// from a Secret.
    pub fn resolved(&self, value: impl AsRef<str>) -> Resolved {
        Resolved::at(self.endpoint.authority(), value)
    }

    pub fn resolved_path(&self) -> Resolved {
        self.resolved(self.path())
    }

    /// Returns the location in the form that [`Self::from_url`] parses.
    pub fn url(&self) -> String {
        match self.style {
            AddressingStyle::Path | AddressingStyle::ForcedPath => {
                format!("{}/{}", self.endpoint.url(), self.path())
            }
            AddressingStyle::Host => format!("s3://{}", self.path()),
        }
    }

    /// Returns the line about this location in the log of a probe.
    pub(super) fn describe(&self) -> String {
        let trust_description = match &self.trust {
            _ if !self.uses_tls() => "none needed".to_owned(),
            TlsTrust::System => "as this machine trusts them".to_owned(),
            TlsTrust::Bundle(_) => "of the given bundle alone".to_owned(),
            TlsTrust::Any => "any (verifyTLS: false)".to_owned(),
            TlsTrust::UnreadBundle { secret, key } => {
                format!("any, since key `{key}` of Secret `{secret}` was not read")
            }
        };

        format!(
            "place {} s3://{} in {}; certificates: {trust_description}",
            self.endpoint.url(),
            self.resolved_path(),
            self.resolved(&self.region)
        )
    }
}

/// Refuses an HTTP URL with a query. The error does not quote the URL, because the query of a
/// presigned URL grants access.
fn refuse_query(url: &str) -> Result<(), Failure> {
    if url.contains('?') && !url.starts_with("s3://") {
        return Err(refused(
            "the URL of a bucket cannot have a query, so leave out `?` and what follows",
        ));
    }
    Ok(())
}

/// Parses `url`. An error blames the setting `field` and shows `shown_value` as its value.
fn parse_endpoint(
    field: &str,
    shown_value: &str,
    url: &str,
) -> Result<Endpoint, UnsupportedStorage> {
    Endpoint::parse(url).map_err(|error| {
        UnsupportedStorage::Setting(format!(
            "`{field}` `{}` {error}",
            Resolved::new(shown_value).to_string().escape_debug()
        ))
    })
}

fn tls_trust(storage: &Storage) -> TlsTrust {
    let ca_bundle_field = |field: &str| {
        storage
            .value
            .pointer(&format!("/s3/caBundle/{field}"))
            .and_then(serde_json::Value::as_str)
    };

    match (ca_bundle_field("name"), ca_bundle_field("key")) {
        _ if !storage.verifies_tls() => TlsTrust::Any,
        (Some(secret), Some(key)) => TlsTrust::UnreadBundle {
            secret: secret.to_owned(),
            key: key.to_owned(),
        },
        _ => TlsTrust::System,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn location_for(s3: &Value) -> Result<S3Location, UnsupportedStorage> {
        S3Location::from_storage(&Storage {
            name: "minio-a".to_owned(),
            value: json!({"type": "s3", "s3": s3}),
        })
    }

    #[test]
    fn amazon_urls_get_their_region_from_the_flag_or_the_host() {
        let parse = |url, region| S3Location::from_url("--url", url, region, TlsTrust::System);

        let short = parse("s3://pxc/a/b/", Some("eu-west-1")).unwrap();
        assert_eq!(short.endpoint.url(), "https://s3.eu-west-1.amazonaws.com");
        assert_eq!(
            (short.style, short.url().as_str()),
            (AddressingStyle::Host, "s3://pxc/a/b")
        );
        assert!(parse("s3://pxc/a/b", None).is_err());

        let long = parse("https://s3.eu-west-2.amazonaws.com/pxc", None).unwrap();
        assert_eq!(long.region, "eu-west-2");
    }

    #[test]
    fn parses_a_url() {
        let location = S3Location::parse(
            "https://minio.a.example:9000/pxc-a/c1/daily/",
            "r",
            TlsTrust::System,
        )
        .unwrap();

        assert_eq!(location.endpoint.url(), "https://minio.a.example:9000");
        assert_eq!(
            (location.bucket.as_str(), location.prefix.as_str()),
            ("pxc-a", "c1/daily")
        );
    }

    #[test]
    fn rejects_an_invalid_url_without_showing_its_password() {
        for url in [
            "minio:9000/b",
            "https://minio",
            "https://minio/",
            "https://u:p@minio/b",
            "ftp://minio/b",
        ] {
            let failure = S3Location::parse(url, "r", TlsTrust::System).unwrap_err();
            assert!(!failure.message.contains("u:p"), "{failure}");
        }
    }

    #[test]
    fn reads_every_form_of_bucket_and_prefix_as_the_operator_does() {
        for (s3, expected) in [
            (json!({"bucket": "b"}), "s3://b"),
            (json!({"bucket": "b/c1/daily/"}), "s3://b/c1/daily"),
            (json!({"bucket": "b", "prefix": "c1/"}), "s3://b/c1"),
            (
                json!({"bucket": "b/c1", "prefix": "daily"}),
                "s3://b/c1/daily",
            ),
        ] {
            let mut s3 = s3;
            s3["endpointUrl"] = json!("https://minio:9000/");
            let line = location_for(&s3).unwrap().describe();
            assert!(
                line.starts_with(&format!(
                    "place https://minio:9000 {expected} in {DEFAULT_REGION};"
                )),
                "{line}"
            );
        }
    }

    #[test]
    fn reads_the_tls_settings_and_the_region() {
        // `verifyTLS` is a field of the storage itself. All other settings are under `s3`.
        let location_with = |settings: Value| {
            let mut value =
                json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": "https://minio"}});
            let fields = settings.as_object().unwrap().clone();
            for (name, field) in fields {
                if name == "verifyTLS" {
                    value[name] = field;
                } else {
                    value["s3"][name] = field;
                }
            }

            S3Location::from_storage(&Storage {
                name: "a".to_owned(),
                value,
            })
            .unwrap()
        };

        let bundle = json!({"name": "minio-ca", "key": "ca.crt"});
        let unread = TlsTrust::UnreadBundle {
            secret: "minio-ca".to_owned(),
            key: "ca.crt".to_owned(),
        };
        assert_eq!(location_with(json!({"caBundle": bundle})).trust, unread);
        assert_eq!(
            location_with(json!({"caBundle": bundle, "verifyTLS": false})).trust,
            TlsTrust::Any
        );
        assert_eq!(
            location_with(json!({"verifyTLS": true, "region": "eu-1"})).region,
            "eu-1"
        );
    }

    #[test]
    fn a_storage_without_an_endpoint_is_on_amazon() {
        let amazon = location_for(&json!({"bucket": "b", "region": "eu-central-1"})).unwrap();
        assert_eq!(
            (amazon.endpoint.url(), amazon.style),
            (
                "https://s3.eu-central-1.amazonaws.com",
                AddressingStyle::Host
            )
        );
    }

    #[test]
    fn rejects_settings_that_the_operator_would_misread() {
        let setting_error = |s3: Value| match location_for(&s3) {
            Err(UnsupportedStorage::Setting(reason)) => reason,
            other => panic!("{other:?}"),
        };
        let url_error = |url: &str| setting_error(json!({"bucket": "b", "endpointUrl": url}));
        assert_eq!(
            url_error("minio:9000"),
            "`endpointUrl` `minio:9000` has no scheme, such as `https://`"
        );
        assert_eq!(
            url_error("https://minio/b"),
            "`endpointUrl` `https://minio/b` has a path: bucket and prefix have fields of their own"
        );
        assert!(!url_error("https://key:sesame@minio").contains("sesame"));
        assert!(
            setting_error(json!({"endpointUrl": "https://minio"})).starts_with("bucket is empty")
        );

        let slash = json!({"bucket": "b", "endpointUrl": "https://minio", "prefix": "/c1"});
        assert_eq!(setting_error(slash), "prefix `/c1` starts with a slash");
    }

    #[test]
    fn rejects_a_storage_that_is_not_s3() {
        let azure = Storage {
            name: "a".to_owned(),
            value: json!({"type": "azure", "azure": {}}),
        };

        assert_eq!(
            S3Location::from_storage(&azure),
            Err(UnsupportedStorage::Kind("azure".to_owned()))
        );
    }
}
