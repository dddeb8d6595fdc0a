//! The HTTP client for one storage. Probes, listings, downloads and MinIO's admin API all use it, so
//! they agree on the route and on the trusted certificates.

use leeward_core::failure::{Failure, external};
use leeward_core::model::live::{ErrorReason, RequestError};

use super::proxy::Proxy;
use super::route::Route;
use super::{S3Location, TlsTrust, tls};

/// Like the backup pods, the client follows no redirects.
pub(super) struct Client {
    pub(super) http: reqwest::Client,
    pub(super) route: Route,
}

impl Client {
    /// # Errors
    /// Fails if there is no certificate to trust.
    pub(super) fn new(location: &S3Location, route: Route) -> Result<Self, Failure> {
        let has_tls_proxy = route.proxy().is_some_and(Proxy::uses_tls);
        let trust = match &location.trust {
            // The connections to the proxy and to the storage share their TLS settings, as in Go.
            // An unread bundle would turn verification off for both, so use the system's CAs
            // instead. The proxy gets a password, so only the user may turn its verification off.
            TlsTrust::UnreadBundle { .. } if has_tls_proxy => &TlsTrust::System,
            configured => configured,
        };

        let builder = route.client_builder(&location.endpoint);
        let builder = if location.uses_tls() || has_tls_proxy {
            tls::configure(builder, trust)?
        } else {
            // Plain HTTP must work on a machine without CA certificates.
            builder.tls_certs_only([])
        };
        let http = builder
            .build()
            .map_err(|_| external("failed to create the HTTP client for the storage"))?;
        Ok(Self { http, route })
    }

    /// Returns the error for a timeout while waiting for `awaited`.
    pub(super) fn timeout_error(&self, awaited: &str) -> RequestError {
        let reason = ErrorReason::TimedOut;
        self.route.error(reason, "timed out").unwrap_or_else(|| {
            RequestError::new(
                reason,
                format!("the storage did not return {awaited} in time"),
            )
        })
    }
}
