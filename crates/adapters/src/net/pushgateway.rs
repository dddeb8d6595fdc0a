//! Sends metrics to a Prometheus Pushgateway.

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use leeward_core::failure::{Failure, external, usage};
use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, Url};

use crate::net::small_request;

const MAX_URL_BYTES: usize = 4096;
const TIMEOUT: Duration = Duration::from_secs(5);
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(500))
    .with_max_times(2);

/// The metrics of one run, in the text format.
pub enum Metrics {
    /// Replaces everything in the group.
    Complete(String),
    /// Replaces only the metrics with the same names. The others stay, so that a failed run does
    /// not resolve an alert.
    Partial(String),
}

/// The address of a group of metrics. It can contain a password.
pub struct Group(Url);

impl Group {
    /// Labels with an empty value are left out.
    pub fn new(gateway: &str, job: &str, labels: &[(&str, &str)]) -> Result<Self, Failure> {
        let invalid = || {
            usage(
                "the address is not a URL such as `https://pushgateway.example:9091`, or its password is not percent-encoded",
            )
        };
        if gateway.len() > MAX_URL_BYTES {
            return Err(usage("the address has more than 4 KiB"));
        }
        let mut url = Url::parse(gateway).map_err(|_| invalid())?;
        if !["http", "https"].contains(&url.scheme()) {
            return Err(invalid());
        }
        // Refuse an `@` after the host. If a password contains an unescaped `/`, `?` or `#`, the
        // parser takes the text before that character for the host and port.
        let after_host = [Some(url.path()), url.query(), url.fragment()];
        if after_host
            .into_iter()
            .flatten()
            .any(|part| part.contains('@'))
        {
            return Err(usage("the password in the address is not percent-encoded"));
        }

        let prefix = url
            .path()
            .trim_end_matches('/')
            .trim_end_matches("/metrics");
        let mut segments = vec![format!("{prefix}/metrics/job/{job}")];
        for (name, value) in labels.iter().filter(|(_, value)| !value.is_empty()) {
            segments.push(format!("{name}@base64/{}", URL_SAFE_NO_PAD.encode(value)));
        }
        url.set_path(&segments.join("/"));
        Ok(Self(url))
    }

    pub fn push(&self, metrics: &Metrics) -> Result<(), Failure> {
        let server = self.0.origin().ascii_serialization();
        let _timer = tracing::info_span!("pushgateway", %server);

        let mut result = self.send(metrics);
        for delay in BACKOFF.build() {
            if result
                .as_ref()
                .is_ok_and(|status| !status.is_server_error())
            {
                break;
            }
            std::thread::sleep(delay);
            result = self.send(metrics);
        }

        match result? {
            status if status.is_success() => Ok(()),
            status => Err(external(format!("`{server}` answered {status}"))),
        }
    }

    fn send(&self, metrics: &Metrics) -> Result<http::StatusCode, Failure> {
        let (method, text) = match metrics {
            Metrics::Complete(text) => (Method::PUT, text),
            Metrics::Partial(text) => (Method::POST, text),
        };
        // The builder turns the user and the password of the URL into a header.
        let request = small_request::build(small_request::client(&self.0, TIMEOUT)?)?
            .request(method, self.0.clone())
            .header(CONTENT_TYPE, "text/plain; version=0.0.4")
            .body(text.to_owned());
        Ok(small_request::send_blocking(request)?.status())
    }
}
