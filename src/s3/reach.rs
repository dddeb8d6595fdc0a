//! The name and the connection of an endpoint, by the system's resolver and a plain socket. A resolver or a black hole that
//! never answers is left behind when the time is over.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{sleep, timeout};

use super::Record;
use super::send::left;
use crate::model::location::Endpoint;

/// How many addresses are tried, at once.
const ADDRESSES: usize = 8;
/// How often who is refused asks: a server that is being replaced refuses for a moment.
const ATTEMPTS: usize = 3;
/// How long it waits before it asks again.
const PAUSE: Duration = Duration::from_millis(100);

/// Records what name and connection came to; returns whether the endpoint takes connections.
pub(super) async fn reach(endpoint: &Endpoint, end: Instant, record: &mut Record) -> bool {
    let url = endpoint.url();
    let _call = tracing::info_span!("connect to", %url);
    let found = timeout(left(end), lookup_host(endpoint.authority())).await;
    let why = match found.map(|found| found.map(Iterator::collect::<Vec<_>>)) {
        Ok(Ok(addresses)) if !addresses.is_empty() => {
            let shown: Vec<String> = addresses.iter().map(|address| address.ip().to_string()).collect();
            record.log.line(format!("name: {url} is {}", shown.join(", ")));
            record.step(format!("name ok ({})", shown.join(", ")));
            return connect(url, &addresses, end, record).await;
        }
        Ok(Ok(_)) => "no such host".to_owned(),
        Ok(Err(error)) => format!("failed to resolve: {error}"),
        Err(_) => "failed to resolve in time".to_owned(),
    };
    // That such a name has no address here says nothing of the pods.
    if is_inside(endpoint.authority()) {
        record.log.line(format!("name: {url}: not asked, only a pod can ask this name"));
        record.step("only a pod can ask this name, so nothing was asked");
    } else {
        record.log.line(format!("name: {url}: {why}"));
        record.step("the name has no address, so nothing more was asked");
    }
    false
}

/// Returns whether only the pods of a cluster can resolve a name: that of a Service, or one without a dot.
fn is_inside(authority: &str) -> bool {
    let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host).trim_end_matches('.');
    let is_service = [".svc", ".svc.cluster.local"].iter().any(|end| host.ends_with(end));
    is_service || !host.contains(['.', ':'])
}

/// Records what connections to addresses came to; returns whether one was taken.
async fn connect(url: &str, addresses: &[SocketAddr], end: Instant, record: &mut Record) -> bool {
    let is_refused = |(_, error): &(SocketAddr, Error)| error.kind() == ErrorKind::ConnectionRefused;
    let mut attempt = 1;
    let refusals = loop {
        let refusals = match first_taken(addresses, end).await {
            Ok(address) => {
                record.log.line(format!("connection: {url} ({}) is taken", address.ip()));
                record.step("connection ok");
                return true;
            }
            Err(refusals) => refusals,
        };
        if attempt == ATTEMPTS || !refusals.iter().all(is_refused) || left(end) <= PAUSE {
            break refusals;
        }
        sleep(PAUSE).await;
        attempt += 1;
    };
    for (address, error) in &refusals {
        record.log.line(format!("connection: {url} ({}): {error}", address.ip()));
    }
    let word = match refusals.first() {
        Some(refusal) if is_refused(refusal) => format!("connection refused, {attempt} times"),
        Some((_, error)) if error.kind() == ErrorKind::TimedOut => "connection timed out".to_owned(),
        _ => "no connection".to_owned(),
    };
    record.step(format!("{word}, so nothing more was asked"));
    false
}

/// Tries every address at once; returns the first that takes a connection, else why the others do not.
async fn first_taken(addresses: &[SocketAddr], end: Instant) -> Result<SocketAddr, Vec<(SocketAddr, Error)>> {
    let attempt = async |address: &SocketAddr| {
        let late = |_| Err(Error::new(ErrorKind::TimedOut, "connection timed out"));
        (*address, timeout(left(end), TcpStream::connect(address)).await.unwrap_or_else(late))
    };
    let mut attempts: FuturesUnordered<_> = addresses.iter().take(ADDRESSES).map(attempt).collect();
    let mut refusals = Vec::new();
    while let Some((address, outcome)) = attempts.next().await {
        match outcome {
            Ok(_) => return Ok(address),
            Err(error) => refusals.push((address, error)),
        }
    }
    Err(refusals)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_the_names_that_only_a_pod_can_ask() {
        for name in ["minio:9000", "minio.minio.svc:9000", "minio.minio.svc.cluster.local:80", "minio.minio.svc.:80"] {
            assert!(is_inside(name), "{name}");
        }
        for name in ["minio.a.example:9000", "10.0.0.1:9000", "[::1]:9000", "svc.example:80"] {
            assert!(!is_inside(name), "{name}");
        }
    }
}
