//! Downloads a small public file, such as the checksums of a release.

use std::time::Duration;

use reqwest::{Url, redirect};

use crate::failure::{Failure, external};
use crate::http_client;

const MAX_BYTES: usize = 1 << 20;
const MAX_REDIRECTS: usize = 5;

/// Returns the text at `url`. The request has no credentials, so it can follow redirects, which
/// forges use for the files of a release.
pub(crate) fn fetch_text(url: &str, timeout: Duration) -> Result<String, Failure> {
    let _timer = tracing::info_span!("download", %url);
    let parsed = Url::parse(url).map_err(|error| external(format!("invalid URL: {error}")))?;
    let server = parsed.origin().ascii_serialization();

    let client = http_client::builder()
        .redirect(redirect::Policy::limited(MAX_REDIRECTS))
        .https_only(parsed.scheme() == "https")
        .timeout(timeout)
        .build()
        .map_err(|_| external("this machine has no CA certificates"))?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| external(format!("failed to start a runtime: {error}")))?;

    let to_failure = |error: reqwest::Error| {
        external(if error.is_redirect() {
            format!("`{server}` redirects too often, or from HTTPS to HTTP")
        } else if error.is_timeout() {
            format!("`{server}` did not answer in time")
        } else {
            http_client::classify_connection_error(&error, &server, "is not trusted here").1
        })
    };
    let result = runtime.block_on(async {
        let mut response = client.get(parsed).send().await.map_err(to_failure)?;
        if !response.status().is_success() {
            let status = response.status();
            return Err(external(format!("the server answered {status}")));
        }

        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(to_failure)? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_BYTES {
                return Err(external("it has more than 1 MiB"));
            }
        }
        Ok(String::from_utf8_lossy(&body).into_owned())
    });

    // A normal drop would wait for a DNS lookup that hangs.
    runtime.shutdown_background();
    result
}
