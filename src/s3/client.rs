//! The HTTP client for one storage. Probes, listings, downloads and MinIO's admin API all use it, so
//! they agree on the proxy and on the trusted certificates.

use super::proxy::Proxy;
use super::resolver::ServiceResolver;
use super::{S3Location, TlsTrust, tls};
use crate::failure::{Failure, external};
use crate::http_client;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::location::Endpoint;

/// Like the backup pods, the client follows no redirects.
pub(super) struct Client {
    pub(super) http: reqwest::Client,
    pub(super) proxy: Option<Proxy>,
}

impl Client {
    /// # Errors
    /// Fails if the proxy's URL is invalid, or if there is no certificate to trust.
    pub(super) fn new(location: &S3Location) -> Result<Self, Failure> {
        let proxy = Proxy::for_location(location)?;
        let has_tls_proxy = proxy.as_ref().is_some_and(Proxy::uses_tls);
        let trust = match &location.trust {
            // Both connections share their TLS settings, as in Go. The proxy gets a password, so
            // only the user may turn its verification off.
            TlsTrust::UnreadBundle { .. } if has_tls_proxy => &TlsTrust::System,
            configured => configured,
        };

        let builder = builder_for(&location.endpoint, proxy.as_ref());
        let builder = if location.uses_tls() || has_tls_proxy {
            tls::configure(builder, trust)?
        } else {
            // Plain HTTP must work on a machine without CA certificates.
            builder.tls_certs_only([])
        };
        let http = builder
            .build()
            .map_err(|_| external("failed to create the HTTP client for the storage"))?;
        Ok(Self { http, proxy })
    }

    /// Returns the error for a timeout while waiting for `awaited`.
    pub(super) fn timeout_error(&self, awaited: &str) -> RequestError {
        match &self.proxy {
            Some(proxy) => proxy.error(ErrorReason::TimedOut, "timed out"),
            None => RequestError::new(
                ErrorReason::TimedOut,
                format!("the storage did not return {awaited} in time"),
            ),
        }
    }
}

/// Returns a builder for a client of `endpoint` that uses `proxy` and no other.
pub(super) fn builder_for(endpoint: &Endpoint, proxy: Option<&Proxy>) -> reqwest::ClientBuilder {
    let builder = http_client::builder()
        .no_proxy()
        .dns_resolver(ServiceResolver(endpoint.clone()));
    match proxy {
        Some(proxy) => builder.proxy(proxy.settings.clone()),
        None => builder,
    }
}
