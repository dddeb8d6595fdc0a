//! Chooses how this machine reaches a storage: directly, through a proxy, or through a port forward.
//!
//! A proxy or a forward can fail by itself. So behind either, a broken connection is no evidence about
//! the storage.

use std::net::SocketAddr;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use leeward_core::failure::{Failure, external};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::location::Endpoint;
use leeward_core::model::port_forward::ServicePort;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::S3Location;
use super::proxy::Proxy;
use super::request_kind::RequestKind;
use super::resolver::{FixedResolver, ServiceResolver};
use super::response::S3Response;
use crate::kubernetes::{ForwardError, PortForward, PortForwards, is_in_pod};
use crate::net::http_client;

/// The time limit for a DNS lookup. Without it, a name in `.local` would fail only after multicast
/// DNS has timed out.
const MAX_LOOKUP_TIME: Duration = Duration::from_secs(2);

pub(super) enum Route {
    Direct,
    /// A direct connection to this address, whatever the host name resolves to.
    Pinned(SocketAddr),
    Proxy(Box<Proxy>),
    Forward(PortForward),
}

/// The reason why no request can be sent.
pub(super) enum RouteError {
    /// The storage's Service has no backend, so the pods cannot connect either.
    Outage(String),
    /// This machine cannot resolve the storage's Service, and no port was forwarded.
    NoForward(Failure),
    /// The variables of this machine name a proxy that cannot be used.
    InvalidProxy(Failure),
}

impl Route {
    /// Forwards a port only to a Service that this machine cannot resolve. That may take `timeout`.
    pub(super) fn find(
        forwards: &PortForwards,
        location: &S3Location,
        timeout: Duration,
    ) -> Result<Self, RouteError> {
        let endpoint = &location.endpoint;
        let mut forward_failure = None;

        if let Some(service) = endpoint.service_port() {
            let is_resolvable = look_up(forwards, endpoint, timeout);
            if is_resolvable != Some(true) {
                match forward(forwards, endpoint, &service, timeout) {
                    Ok(Some(forward)) => return Ok(Self::Forward(forward)),
                    Ok(None) => {}
                    // Keep the failure only if the lookup has really failed. If it was just slow, a
                    // direct connection may still work.
                    Err(RouteError::NoForward(failure)) => {
                        forward_failure = is_resolvable.map(|_| failure);
                    }
                    Err(outage) => return Err(outage),
                }
            }
        }

        // Use a proxy even if the port forward has failed, because a proxy inside the site can
        // resolve the name of the Service.
        let proxy = Proxy::for_location(location).map_err(RouteError::InvalidProxy)?;
        match (proxy, forward_failure) {
            (Some(proxy), _) => Ok(Self::Proxy(Box::new(proxy))),
            (None, Some(failure)) => Err(RouteError::NoForward(failure)),
            (None, None) => Ok(Self::Direct),
        }
    }

    pub(super) fn proxy(&self) -> Option<&Proxy> {
        match self {
            Self::Proxy(proxy) => Some(proxy),
            Self::Direct | Self::Pinned(_) | Self::Forward(_) => None,
        }
    }

    /// Returns a builder for a client of `endpoint` that uses this route and no other.
    pub(super) fn client_builder(&self, endpoint: &Endpoint) -> reqwest::ClientBuilder {
        let builder = http_client::builder()
            .no_proxy()
            .dns_resolver(ServiceResolver(endpoint.clone()));
        match self {
            Self::Direct => builder,
            Self::Pinned(address) => builder.dns_resolver(FixedResolver(*address)),
            Self::Proxy(proxy) => builder.proxy(proxy.settings.clone()),
            Self::Forward(forward) => builder.unix_socket(forward.socket()),
        }
    }

    /// Describes a transport error, unless it is known to come from the storage.
    pub(super) fn explain_error(&self, error: &reqwest::Error) -> Option<String> {
        let is_from_tls =
            http_client::causes(error).any(<dyn std::error::Error>::is::<rustls::Error>);
        match self {
            Self::Direct | Self::Pinned(_) => None,
            Self::Proxy(proxy) => proxy.explain_error(error),
            Self::Forward(_) if is_from_tls => None,
            Self::Forward(forward) => Some(match forward.last_error() {
                Some(ForwardError::Absent(message) | ForwardError::Outage(message)) => message,
                Some(ForwardError::Failed(error)) => error.message,
                None => "the connection was closed".to_owned(),
            }),
        }
    }

    /// Describes a response that a proxy may have written. A forward writes none.
    pub(super) fn explain_response(
        &self,
        kind: RequestKind,
        response: &S3Response,
    ) -> Option<String> {
        self.proxy()
            .and_then(|_| Proxy::explain_response(kind, response))
    }

    /// Returns the error for a request that got no response from the storage, or `None` for a direct
    /// connection.
    pub(super) fn error(&self, reason: ErrorReason, cause: &str) -> Option<RequestError> {
        match self {
            Self::Direct | Self::Pinned(_) => None,
            Self::Proxy(proxy) => Some(proxy.error(reason, cause)),
            Self::Forward(forward) => {
                let message = format!(
                    "the port forward to {} delivered no response from the storage: {cause}",
                    forward.description()
                );
                Some(RequestError::new(reason, message))
            }
        }
    }
}

impl From<RouteError> for Failure {
    fn from(error: RouteError) -> Self {
        match error {
            RouteError::Outage(message) => external(message),
            RouteError::NoForward(failure) | RouteError::InvalidProxy(failure) => failure,
        }
    }
}

impl From<RouteError> for RequestError {
    fn from(error: RouteError) -> Self {
        match error {
            RouteError::Outage(message) => Self::new(ErrorReason::Unreachable, message),
            RouteError::NoForward(failure) | RouteError::InvalidProxy(failure) => {
                Self::new(ErrorReason::CannotTell, failure.message).optional_hint(failure.hint)
            }
        }
    }
}

/// Returns whether this machine resolves the endpoint, or `None` if the lookup takes too long.
fn look_up(forwards: &PortForwards, endpoint: &Endpoint, timeout: Duration) -> Option<bool> {
    // A run waits for each slow name only once.
    if forwards.is_lookup_slow(&endpoint.server()) {
        return None;
    }

    // A lookup cannot be cancelled, so it runs on a thread that can be abandoned.
    let (sender, receiver) = mpsc::channel();
    let resolver = ServiceResolver(endpoint.clone());
    thread::spawn(move || sender.send(resolver.can_resolve()));

    let result = receiver.recv_timeout(MAX_LOOKUP_TIME.min(timeout / 2)).ok();
    if result.is_none() {
        forwards.record_slow_lookup(endpoint.server());
    }
    result
}

/// Opens a port forward to the Service. Returns `None` if no forward applies, so that the caller
/// treats the name like any other that does not resolve. That is the case if the host may be an
/// ordinary DNS name and no such Service is found, or if leeward runs in a pod and the endpoint has
/// no site.
fn forward(
    forwards: &PortForwards,
    endpoint: &Endpoint,
    service: &ServicePort,
    timeout: Duration,
) -> Result<Option<PortForward>, RouteError> {
    let no_forward = |reason: &str, hint: Option<Hint>| {
        let message = format!("this machine needs a port forward to {service}, but {reason}");
        Err(RouteError::NoForward(external(message).optional_hint(hint)))
    };

    let Some(site) = endpoint.site() else {
        if is_in_pod() || !service.is_certain {
            return Ok(None);
        }
        let hint = Hint::flag(Flag::CONTEXT, placeholder("NAME"));
        return no_forward("no single site is selected", Some(hint));
    };

    match forwards.open(site, service, timeout) {
        Ok(forward) => Ok(Some(forward)),
        Err(ForwardError::Absent(_)) if !service.is_certain => Ok(None),
        Err(ForwardError::Absent(message)) => {
            let hint = "check the storage's address, and that the context is that of its site";
            no_forward(&message, Some(hint.into()))
        }
        Err(ForwardError::Outage(message)) => Err(RouteError::Outage(message)),
        Err(ForwardError::Failed(error)) => no_forward(&error.message, error.hint),
    }
}
