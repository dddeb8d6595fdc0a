//! AWS Signature Version 4.
//!
//! Like the backup tools, leeward signs in headers. A presigned URL would put credentials where
//! servers and proxies log them, and could expire sooner than a backup's signature.

use aws_credential_types::Credentials;
use aws_sigv4::http_request::{
    PayloadChecksumKind, PercentEncodingMode, SignableBody, SignableRequest, SigningError,
    SigningSettings, UriPathNormalizationMode, sign,
};
use aws_sigv4::sign::v4;
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{HeaderMap, HeaderValue};
use secrecy::ExposeSecret as _;

use super::S3Credentials;
use super::request::S3Request;

/// Everything except the unreserved characters is percent-encoded.
const QUERY_ESCAPES: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');
/// Object keys keep their slashes.
const KEY_ESCAPES: &AsciiSet = &QUERY_ESCAPES.remove(b'/');
pub(super) fn encode_key(key: &str) -> String {
    utf8_percent_encode(key, KEY_ESCAPES).to_string()
}

/// Returns the fields percent-encoded and sorted, so that the server sees them as they are signed.
pub(super) fn canonical_query(fields: &[(&str, &str)]) -> String {
    let encoded = |text: &str| utf8_percent_encode(text, QUERY_ESCAPES).to_string();
    let mut fields: Vec<String> = fields
        .iter()
        .map(|(name, value)| format!("{}={}", encoded(name), encoded(value)))
        .collect();
    fields.sort();
    fields.join("&")
}

/// Returns the headers that sign a request, and the signature.
pub(super) fn sign_request(
    credentials: &S3Credentials,
    region: &str,
    now: Timestamp,
    request: &S3Request,
) -> Result<(HeaderMap, String), SigningError> {
    let token = credentials.token.as_ref();
    let identity = Credentials::new(
        credentials.access_key.expose_secret(),
        credentials.secret_key.expose_secret(),
        token.map(|token| token.expose_secret().to_owned()),
        None,
        "leeward",
    )
    .into();
    let params = v4::SigningParams::builder()
        .identity(&identity)
        .region(region)
        .name("s3")
        .time(now.into())
        .settings(s3_settings())
        .build()
        .expect("every required parameter is set");
    let signable = SignableRequest::new(
        request.method.as_str(),
        request.url.as_str(),
        std::iter::empty(),
        SignableBody::Bytes(&request.body),
    )?;

    let (instructions, signature) = sign(signable, &params.into())?.into_parts();
    let mut headers = HeaderMap::new();
    for header in instructions.into_parts().0 {
        headers.insert(header.name(), sensitive_header(header.value()));
    }
    Ok((headers, signature))
}

/// Unlike other services of AWS, S3 signs the path as it is sent, and requires the hash of the body.
fn s3_settings() -> SigningSettings {
    let mut settings = SigningSettings::default();
    settings.percent_encoding_mode = PercentEncodingMode::Single;
    settings.uri_path_normalization_mode = UriPathNormalizationMode::Disabled;
    settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
    settings
}

/// Returns a header value that `Debug` output hides.
fn sensitive_header(text: &str) -> HeaderValue {
    let mut value =
        HeaderValue::from_str(text).expect("keys that no header takes are refused before");
    value.set_sensitive(true);
    value
}

#[cfg(test)]
mod tests {
    use reqwest::header::AUTHORIZATION;
    use reqwest::{Method, Url};

    use super::super::request_kind::RequestKind;
    use super::*;

    /// Returns the credentials of the example in the AWS documentation.
    fn example_credentials(token: Option<&str>) -> S3Credentials {
        let value = |name: &str| match name {
            "AWS_ACCESS_KEY_ID" => Some("AKIAIOSFODNN7EXAMPLE".to_owned()),
            "AWS_SECRET_ACCESS_KEY" => Some("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".to_owned()),
            _ => token.map(str::to_owned),
        };
        S3Credentials::from_variables(value, "x").unwrap()
    }

    fn sign_example_list(token: Option<&str>) -> (HeaderMap, String) {
        let query = canonical_query(&[("prefix", "J"), ("max-keys", "2")]);
        let url = Url::parse(&format!("https://examplebucket.s3.amazonaws.com/?{query}")).unwrap();
        let request = S3Request::unsigned(RequestKind::List, Method::GET, url);
        sign_request(
            &example_credentials(token),
            "us-east-1",
            "2013-05-24T00:00:00Z".parse().unwrap(),
            &request,
        )
        .unwrap()
    }

    #[test]
    fn signs_as_the_published_example_does() {
        let (headers, signature) = sign_example_list(None);
        assert_eq!(
            signature,
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
        );

        let authorization = "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, \
                             SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7";
        assert_eq!(headers[AUTHORIZATION].to_str().unwrap(), authorization);
        assert!(
            headers.values().all(HeaderValue::is_sensitive),
            "{headers:?}"
        );
    }

    #[test]
    fn a_session_token_is_signed_and_sent_as_a_header() {
        let (headers, _) = sign_example_list(Some("sesame+/="));
        assert_eq!(headers["x-amz-security-token"], "sesame+/=");
        let names = "SignedHeaders=host;x-amz-content-sha256;x-amz-date;x-amz-security-token,";
        assert!(headers[AUTHORIZATION].to_str().unwrap().contains(names));
    }

    #[test]
    fn encodes_queries_and_keys_canonically() {
        assert_eq!(
            canonical_query(&[("prefix", "c 1/+~"), ("list-type", "2")]),
            "list-type=2&prefix=c%201%2F%2B~"
        );
        assert_eq!(encode_key("c1/ä b"), "c1/%C3%A4%20b");
    }
}
