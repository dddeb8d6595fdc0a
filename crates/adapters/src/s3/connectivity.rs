//! The first steps of a storage probe: DNS resolution and a plain TCP connection, both limited by
//! the deadline.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use leeward_core::model::location::Endpoint;
use leeward_core::model::service::is_service;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::probe_recorder::ProbeRecorder;
use super::resolver::ServiceResolver;
use super::send::time_left;

const MAX_ADDRESSES: usize = 8;
/// A refused connection is retried, because a restarting server refuses connections for a moment.
const MAX_ATTEMPTS: usize = 3;
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Records the results of both steps and returns whether the endpoint accepts connections.
pub(super) async fn probe_connection(
    endpoint: &Endpoint,
    deadline: Instant,
    recorder: &mut ProbeRecorder,
) -> bool {
    let url = endpoint.url();
    let _timer = tracing::info_span!("connect to", url = %endpoint.resolved_url());
    let reason = match resolve(endpoint, deadline).await {
        Ok(addresses) => {
            let ips: Vec<String> = addresses
                .iter()
                .map(|address| address.ip().to_string())
                .collect();
            recorder
                .log
                .push_line(format!("name: {url} is {}", ips.join(", ")));
            recorder.add_summary(format!("name ok ({})", ips.join(", ")));
            return connect(url, &addresses, deadline, recorder).await;
        }
        Err(reason) => reason,
    };

    // A cluster-internal name may still resolve for the pods, so do not log it as a DNS error.
    if is_service(endpoint.authority(), |_| false) {
        recorder.log.push_line(format!(
            "name: {url}: not asked, only a pod can ask this name"
        ));
        recorder.add_summary("only a pod can ask this name, so nothing was asked");
    } else {
        recorder.log.push_line(format!("name: {url}: {reason}"));
        recorder.add_summary("the name has no address, so nothing more was asked");
    }

    false
}

/// Tests the connection to a proxy, which resolves the storage's name and connects to it itself.
///
/// # Errors
/// Returns the step that failed.
pub(super) async fn probe_proxy(proxy: &Endpoint, deadline: Instant) -> Result<(), &'static str> {
    let _timer = tracing::info_span!("connect to the proxy", url = %proxy.url());
    let addresses = resolve(proxy, deadline)
        .await
        .map_err(|_| "the proxy's name has no address")?;
    connect_to_any(&addresses, deadline)
        .await
        .map_err(|_| "the proxy accepts no connection")?;
    Ok(())
}

/// Returns at least one address, or the reason why there is none.
async fn resolve(endpoint: &Endpoint, deadline: Instant) -> Result<Vec<SocketAddr>, String> {
    let (host, port) = endpoint.authority().rsplit_once(':').unwrap_or_default();
    let resolver = ServiceResolver(endpoint.clone());
    let lookup = resolver.lookup(host, port.parse().unwrap_or_default());
    let addresses = timeout(time_left(deadline), lookup)
        .await
        .map_err(|_| "failed to resolve in time".to_owned())?
        .map_err(|error| format!("failed to resolve: {error}"))?;
    if addresses.is_empty() {
        return Err("no such host".to_owned());
    }
    Ok(addresses)
}

/// Records the connection attempts and returns whether one succeeded.
async fn connect(
    url: &str,
    addresses: &[SocketAddr],
    deadline: Instant,
    recorder: &mut ProbeRecorder,
) -> bool {
    let is_refused =
        |(_, error): &(SocketAddr, Error)| error.kind() == ErrorKind::ConnectionRefused;
    let mut attempt_count = 1;
    let errors = loop {
        let errors = match connect_to_any(addresses, deadline).await {
            Ok(address) => {
                recorder
                    .log
                    .push_line(format!("connection: {url} ({}) is taken", address.ip()));
                recorder.add_summary("connection ok");
                recorder.log.address = Some(address);
                recorder.log.has_reached_host = true;
                return true;
            }
            Err(errors) => errors,
        };

        let should_retry = attempt_count < MAX_ATTEMPTS
            && errors.iter().all(is_refused)
            && time_left(deadline) > RETRY_DELAY;
        if !should_retry {
            break errors;
        }

        sleep(RETRY_DELAY).await;
        attempt_count += 1;
    };

    recorder.log.has_reached_host = errors.iter().any(is_refused);
    for (address, error) in &errors {
        recorder
            .log
            .push_line(format!("connection: {url} ({}): {error}", address.ip()));
    }

    let summary = match errors.first() {
        Some(error) if is_refused(error) => format!("connection refused, {attempt_count} times"),
        Some((_, error)) if error.kind() == ErrorKind::TimedOut => {
            "connection timed out".to_owned()
        }
        _ => "no connection".to_owned(),
    };
    recorder.add_summary(format!("{summary}, so nothing more was asked"));

    false
}

/// Connects to all addresses concurrently. Returns the first that accepts, or else the error for
/// each.
async fn connect_to_any(
    addresses: &[SocketAddr],
    deadline: Instant,
) -> Result<SocketAddr, Vec<(SocketAddr, Error)>> {
    let attempt = async |address: &SocketAddr| {
        let timed_out = |_| Err(Error::new(ErrorKind::TimedOut, "connection timed out"));
        (
            *address,
            timeout(time_left(deadline), TcpStream::connect(address))
                .await
                .unwrap_or_else(timed_out),
        )
    };

    let mut attempts: FuturesUnordered<_> =
        addresses.iter().take(MAX_ADDRESSES).map(attempt).collect();
    let mut errors = Vec::new();
    while let Some((address, outcome)) = attempts.next().await {
        match outcome {
            Ok(_) => return Ok(address),
            Err(error) => errors.push((address, error)),
        }
    }

    Err(errors)
}
