//! The forms that a request can have: where the bucket's name goes, and which version of
//! `ListObjects` it uses.

use reqwest::Url;

use super::{AddressingStyle, S3Location};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Dialect {
    pub(super) has_bucket_in_host: bool,
    pub(super) lists_with_v1: bool,
}

impl Dialect {
    /// Returns the form of the first request.
    pub(super) fn first(location: &S3Location) -> Self {
        Self {
            has_bucket_in_host: location.style == AddressingStyle::Host
                && virtual_host_url(location).is_some(),
            lists_with_v1: false,
        }
    }
}

/// Returns `https://HOST/BUCKET/`, or `None` if the endpoint is not a valid URL.
pub(super) fn path_style_url(location: &S3Location) -> Option<Url> {
    let mut url = Url::parse(location.endpoint.url()).ok()?;
    url.set_path(&format!("/{}/", location.bucket));
    Some(url)
}

/// Returns `https://BUCKET.HOST/`, or `None` if the bucket has to be in the path.
pub(super) fn virtual_host_url(location: &S3Location) -> Option<Url> {
    let bucket = &location.bucket;
    let is_allowed = match location.style {
        AddressingStyle::ForcedPath => false,
        // Amazon's wildcard certificate covers only one label.
        AddressingStyle::Host => !bucket.contains('.'),
        AddressingStyle::Path => true,
    };
    let is_host_name = bucket
        .chars()
        .all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-' | '.'));

    let mut url = Url::parse(location.endpoint.url()).ok()?;
    let host = format!("{bucket}.{}", url.domain()?);
    url.set_host(Some(&host)).ok()?;
    (is_allowed && is_host_name).then_some(url)
}

/// Returns the bucket's URL in [`Dialect::first`].
pub(super) fn first_bucket_url(location: &S3Location) -> Option<Url> {
    if Dialect::first(location).has_bucket_in_host {
        virtual_host_url(location)
    } else {
        path_style_url(location)
    }
}

#[cfg(test)]
mod tests {
    use leeward_core::model::backup::Storage;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_settings_and_the_name_decide_where_the_bucket_goes() {
        let custom = Some("https://s3.test");
        for (endpoint, bucket, forces_path, first_url, has_virtual_host) in [
            (
                None,
                "pxc",
                false,
                "https://pxc.s3.eu-west-1.amazonaws.com/",
                true,
            ),
            (
                None,
                "pxc",
                true,
                "https://s3.eu-west-1.amazonaws.com/pxc/",
                false,
            ),
            (
                None,
                "pxc.a",
                false,
                "https://s3.eu-west-1.amazonaws.com/pxc.a/",
                false,
            ),
            (custom, "pxc", false, "https://s3.test/pxc/", true),
            (custom, "pxc", true, "https://s3.test/pxc/", false),
            (
                Some("http://192.0.2.1"),
                "pxc",
                false,
                "http://192.0.2.1/pxc/",
                false,
            ),
        ] {
            let s3 = json!({
                "endpointUrl": endpoint,
                "bucket": bucket,
                "region": "eu-west-1",
                "forcePathStyle": forces_path,
            });
            let storage = Storage {
                name: "a".to_owned(),
                value: json!({"type": "s3", "s3": s3}),
            };
            let location = S3Location::from_storage(&storage).unwrap();

            assert_eq!(first_bucket_url(&location).unwrap().as_str(), first_url);
            assert_eq!(
                virtual_host_url(&location).is_some(),
                has_virtual_host,
                "{s3}"
            );
        }
    }
}
