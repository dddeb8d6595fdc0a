//! The S3 adapter: probes storages, lists and reads objects, tests permissions, and manages MinIO access
//! keys.
//!
//! A probe sends the requests that a backup would send and returns a log for `diagnose`. It only
//! reads, unless a write test is requested. Credentials go only to the configured endpoint and are
//! redacted from its responses. All public functions block; async code stays inside this module.
//!
//! A storage can be a Service that this machine reaches only through a port forward. So leeward calls
//! the functions that end in `_via`, which take the port forwards of the command.

mod admin;
mod bucket;
mod certificate;
mod client;
pub mod cloud_credentials;
mod connectivity;
mod credentials;
mod credentials_file;
mod dialect;
mod dialect_search;
mod download;
mod exchange;
mod fetch;
mod http_probe;
mod key_text;
mod lifecycle;
mod list;
mod list_page;
mod list_query;
mod location;
mod multipart;
mod permissions;
mod policy;
mod probe_recorder;
mod proxy;
mod refusal;
mod request;
mod request_kind;
mod resolver;
mod response;
mod route;
mod runtime;
mod send;
mod sign;
mod stalled;
mod storage_probe;
mod tls;
mod versions;
mod write_probe;
mod xml;

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::model::probe::{ProbeFinding, ProbeLog};

use crate::kubernetes::PortForwards;
use crate::threads::parallel;
pub use admin::{Account, MinioAdmin, is_access_key_rejected};
pub use bucket::{Bucket, TimeLimits};
pub use credentials::S3Credentials;
pub use download::{ObjectSink, object_too_large};
pub use list_query::ListQuery;
pub use location::{AddressingStyle, S3Location, TlsTrust, UnsupportedStorage};
pub use permissions::{PermissionReport, test_permissions};
pub use policy::backup_policy;
use probe_recorder::ProbeRecorder;
use route::{Route, RouteError};
use runtime::block_on;
use send::time_left;
pub use stalled::StalledServers;
pub use storage_probe::{StorageProbe, test_object_name};

/// Probes all locations in parallel and returns one log for each, within `timeout`.
///
/// # Errors
/// An entry is an error only if no request could be made, for example because the CA bundle is
/// invalid.
pub fn probe(
    forwards: &PortForwards,
    requests: &[StorageProbe],
    timeout: Duration,
    now: Timestamp,
) -> Vec<Result<ProbeLog, Failure>> {
    let deadline = Instant::now() + timeout;
    parallel::map_on_threads(requests.len(), requests, |request| {
        block_on(probe_location(forwards, request, deadline, now))?
    })
}

async fn probe_location(
    forwards: &PortForwards,
    request: &StorageProbe,
    deadline: Instant,
    now: Timestamp,
) -> Result<ProbeLog, Failure> {
    let mut recorder = ProbeRecorder::default();
    recorder
        .log
        .push_finding(ProbeFinding::Context, &request.location.describe());
    match &request.keys {
        Ok(keys) if keys.is_from_environment => {
            recorder.log.push_finding(ProbeFinding::EnvironmentKeys, "");
        }
        Ok(keys) => recorder
            .log
            .push_finding(ProbeFinding::Context, &format!("keys {}", keys.origin)),
        Err(_) => recorder
            .log
            .push_finding(ProbeFinding::Context, "keys none"),
    }

    let endpoint = &request.location.endpoint;
    let route = match request.address {
        Some(address) => Ok(Route::Pinned(address)),
        None => Route::find(forwards, &request.location, time_left(deadline)),
    };
    match route {
        Ok(route @ Route::Pinned(_)) => {
            http_probe::run(request, route, deadline, now, &mut recorder).await?;
        }
        Ok(Route::Direct) => {
            if connectivity::probe_connection(endpoint, deadline, &mut recorder).await {
                http_probe::run(request, Route::Direct, deadline, now, &mut recorder).await?;
            }
            recorder.add_summary("no proxy");
        }
        Ok(Route::Proxy(proxy)) => {
            let url = proxy.endpoint.url();
            recorder.log.push_finding(ProbeFinding::Proxy, url);
            recorder.log.proxy_hint = Some(proxy.bypass_command.clone().into());
            recorder.add_summary(format!("name and connection through the proxy {url}"));
            match connectivity::probe_proxy(&proxy.endpoint, deadline).await {
                Ok(()) => {
                    let route = Route::Proxy(proxy);
                    http_probe::run(request, route, deadline, now, &mut recorder).await?;
                }
                Err(cause) => recorder.add_proxy_failure(cause),
            }
        }
        Ok(Route::Forward(forward)) => {
            let service = forward.description().to_owned();
            recorder.add_summary(format!("through a port forward to {service}"));
            recorder.log.forward = Some(service);
            http_probe::run(
                request,
                Route::Forward(forward),
                deadline,
                now,
                &mut recorder,
            )
            .await?;
        }
        Err(RouteError::Outage(reason)) => {
            recorder.log.push_service_outage(endpoint.url(), &reason);
            recorder.add_summary(reason);
        }
        // Record the failure in the log instead of returning an error. An error would make the
        // caller discard the logs of the pods too, and so prevent a recovery.
        Err(RouteError::NoForward(failure)) => {
            // Set the hint only after `add_proxy_failure`, which would copy it into the summary.
            // The summary has no room for it, and the message already names what is missing.
            recorder.add_proxy_failure(&failure.message);
            recorder.log.proxy_hint = failure.hint;
        }
        Err(RouteError::InvalidProxy(failure)) => {
            recorder.log.proxy_hint = failure.hint;
            recorder.add_proxy_failure(&failure.message);
        }
    }

    Ok(recorder.finish())
}
