//! AWS Signature Version 4.
//!
//! Like the backup tools, leeward signs in headers. A presigned URL would put credentials where
//! servers and proxies log them, and could expire sooner than a backup's signature.

use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Url;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use secrecy::ExposeSecret as _;
use sha2::{Digest as _, Sha256};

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
const ALGORITHM: &str = "AWS4-HMAC-SHA256";

pub(super) fn encode_key(key: &str) -> String {
    utf8_percent_encode(key, KEY_ESCAPES).to_string()
}

/// Returns the fields percent-encoded and sorted, as the signature requires.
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
) -> (HeaderMap, String) {
    let time = now.strftime("%Y%m%dT%H%M%SZ").to_string();
    let day = now.strftime("%Y%m%d").to_string();
    let scope = format!("{day}/{region}/s3/aws4_request");

    let body_hash = hex(&Sha256::digest(&request.body));
    let mut amz_headers = vec![
        ("x-amz-content-sha256", body_hash.as_str()),
        ("x-amz-date", time.as_str()),
    ];
    amz_headers.extend(
        credentials
            .token
            .as_ref()
            .map(|token| ("x-amz-security-token", token.expose_secret())),
    );

    // The signed headers have to be in alphabetical order. The HTTP client adds `host` itself.
    let host = host(&request.url);
    let mut signed_headers = vec![("host", host.as_str())];
    signed_headers.extend_from_slice(&amz_headers);
    let header_lines: Vec<String> = signed_headers
        .iter()
        .map(|(name, value)| format!("{name}:{value}\n"))
        .collect();
    let header_names = signed_headers
        .iter()
        .map(|(name, _)| *name)
        .collect::<Vec<_>>()
        .join(";");

    let path = request.url.path();
    let query = request.url.query().unwrap_or_default();
    let canonical_request = format!(
        "{}\n{path}\n{query}\n{}\n{header_names}\n{body_hash}",
        request.method,
        header_lines.concat()
    );
    let string_to_sign = format!(
        "{ALGORITHM}\n{time}\n{scope}\n{}",
        hex(&Sha256::digest(canonical_request))
    );

    // The signing key is a chain of HMACs over the day, the region, `s3` and `aws4_request`.
    let secret = format!("AWS4{}", credentials.secret_key.expose_secret());
    let signing_key = scope
        .split('/')
        .fold(secret.into_bytes(), |signing_key, part| {
            hmac_sha256(&signing_key, part)
        });
    let signature = hex(&hmac_sha256(&signing_key, &string_to_sign));

    let access_key = credentials.access_key.expose_secret();
    let authorization = format!(
        "{ALGORITHM} Credential={access_key}/{scope},SignedHeaders={header_names},Signature={signature}"
    );
    let mut headers: HeaderMap = amz_headers
        .iter()
        .map(|(name, value)| (HeaderName::from_static(name), sensitive_header(value)))
        .collect();
    headers.insert(AUTHORIZATION, sensitive_header(&authorization));
    (headers, signature)
}

/// Returns a header value that `Debug` output hides.
fn sensitive_header(text: &str) -> HeaderValue {
    let mut value =
        HeaderValue::from_str(text).expect("keys that no header takes are refused before");
    value.set_sensitive(true);
    value
}

/// Returns the value of the `Host` header.
fn host(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    url.port()
        .map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
}

fn hmac_sha256(key: &[u8], text: &str) -> Vec<u8> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(text.as_bytes());
    mac.finalize().into_bytes().to_vec()
}

pub fn hex(bytes: &[u8]) -> String {
    let digits: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    digits.concat()
}

#[cfg(test)]
mod tests {
    use reqwest::Method;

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
    }

    #[test]
    fn signs_as_the_published_example_does() {
        let (headers, signature) = sign_example_list(None);
        assert_eq!(
            signature,
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
        );

        let authorization = "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,\
                             SignedHeaders=host;x-amz-content-sha256;x-amz-date,Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7";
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
