//! Downloads a public file, such as the checksums of a release or a remote file of a
//! kustomization.

use std::time::Duration;

use leeward_core::failure::{Failure, external};
use reqwest::{Url, redirect};

use crate::net::{http_client, small_request};

const MAX_REDIRECTS: usize = 5;

/// Returns the content at `url`. leeward adds no credentials to the request, so it can follow
/// redirects, which forges use for the files of a release.
pub fn fetch(url: &str, timeout: Duration, max_bytes: usize) -> Result<Vec<u8>, Failure> {
    let parsed = Url::parse(url).map_err(|error| external(format!("invalid URL: {error}")))?;
    let url = format!("{}{}", parsed.origin().ascii_serialization(), parsed.path());
    let _timer = tracing::info_span!("download", %url);
    let client = http_client::builder()
        .redirect(redirect::Policy::limited(MAX_REDIRECTS))
        .referer(false)
        .https_only(parsed.scheme() == "https")
        .timeout(timeout);

    let request = small_request::build(client)?.get(parsed);
    let response = small_request::send_with_limit(request, max_bytes)?;
    let status = response.status();
    if !status.is_success() {
        return Err(external(format!("the server answered {status}")));
    }
    Ok(response.into_body())
}
