//! The proxy between this machine and a storage, and the failures that may be the proxy's own.
//!
//! A proxy reports a dead storage in the same way as a host that it cannot resolve or may not reach.
//! So behind a proxy, only a certificate or an S3 response is evidence about the storage.

use leeward_core::failure::{Failure, external};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::location::Endpoint;
use leeward_core::redact::{Redactor, redact_quoted};
use reqwest::Url;

use super::S3Location;
use super::dialect::first_bucket_url;
use super::request_kind::RequestKind;
use super::response::{MAX_MESSAGE_CHARS, S3Response, ServerKind};
use crate::net::http_client::{self, proxy};

#[derive(Clone)]
pub(super) struct Proxy {
    /// The address without the user and the password.
    pub(super) endpoint: Endpoint,
    pub(super) settings: reqwest::Proxy,
    /// The shell command that makes leeward connect to the storage directly.
    pub(super) bypass_command: String,
}

impl Proxy {
    /// Returns the proxy for all requests to `location`, or `None` for a direct connection.
    ///
    /// # Errors
    /// Fails if the variable does not hold the URL of an HTTP or HTTPS proxy.
    pub(super) fn for_location(location: &S3Location) -> Result<Option<Self>, Failure> {
        // The signer reports an invalid endpoint.
        let server =
            first_bucket_url(location).and_then(|url| url.as_str().parse::<http::Uri>().ok());
        let Some(server) = server else {
            return Ok(None);
        };
        let Some(url) = proxy::from_environment(&server)? else {
            return Ok(None);
        };

        // For a short Service name, also bypass the proxy if `NO_PROXY` covers the full name.
        // `NO_PROXY` usually lists `.svc`, and not each short name.
        if location.endpoint.service_name().is_some()
            && let Ok(service) = format!(
                "{}://{}",
                server.scheme_str().unwrap_or("http"),
                location.endpoint.server()
            )
            .parse()
            && proxy::from_environment(&service)?.is_none()
        {
            return Ok(None);
        }

        let bypass_command = proxy::bypass_command(server.host().unwrap_or_default());
        let unsupported = || {
            external("the proxy for this storage is not a valid `http` or `https` URL; SOCKS is not supported")
                .hint(bypass_command.clone())
        };
        let url = Url::parse(&url.to_string()).map_err(|_| unsupported())?;
        Ok(Some(Self {
            endpoint: Endpoint::parse(&url.origin().ascii_serialization())
                .map_err(|_| unsupported())?,
            settings: reqwest::Proxy::all(url).map_err(|_| unsupported())?,
            bypass_command,
        }))
    }

    pub(super) fn uses_tls(&self) -> bool {
        self.endpoint.url().starts_with("https://")
    }

    /// Describes a transport error, unless it is known to come from the storage.
    pub(super) fn explain_error(&self, error: &reqwest::Error) -> Option<String> {
        // With two TLS connections, the error does not say whose certificate was rejected.
        if http_client::is_certificate_error(error) && !self.uses_tls() {
            return None;
        }
        // The innermost error is that of the socket, the tunnel or TLS, none of which knows the URL.
        let cause = http_client::causes(error).last()?.to_string();
        Some(Redactor::default().redact_to_single_line(&redact_quoted(&cause), MAX_MESSAGE_CHARS))
    }

    /// Describes a response that a proxy may have written. Its body is never quoted, because error
    /// pages can repeat the `Proxy-Authorization` header.
    pub(super) fn explain_response(kind: RequestKind, response: &S3Response) -> Option<String> {
        let may_be_from_proxy = match response.status {
            _ if response.server_kind == ServerKind::S3 => false,
            407 | 500.. => true,
            // Even a real storage may answer an unsigned request or a `HeadBucket` without any sign
            // of S3, so do not blame the proxy.
            _ if !kind.is_signed() || kind == RequestKind::Head => false,
            300.. => true,
            _ => kind.is_listing(),
        };
        may_be_from_proxy.then(|| format!("status {}", response.status))
    }

    /// Returns the error for a request that got no response from the storage.
    pub(super) fn error(&self, reason: ErrorReason, cause: &str) -> RequestError {
        let message = format!(
            "the proxy {} delivered no response from the storage: {cause}",
            self.endpoint.url()
        );
        RequestError::new(reason, message).hint(self.bypass_command.clone())
    }
}
