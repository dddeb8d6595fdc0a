//! Endpoints that do not respond: a stopped or frozen server, a wrong port, dropped packets, and an
//! unknown host name.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use super::{StorageCase, start_minio};
use crate::testbed::Testbed;
use crate::testbed::s3_server::S3Options;
use crate::testbed::sandbox::free_port;

/// An upper bound for the connections that fill the backlog of a listener.
const MAX_BACKLOG: usize = 8;

/// A listener whose backlog is full, so that new connections time out as if packets were dropped.
struct BlackHole {
    listener: TcpListener,
    backlog: Vec<TcpStream>,
}

impl BlackHole {
    fn new() -> Self {
        let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
        let socket = rustix::net::socket(
            rustix::net::AddressFamily::INET,
            rustix::net::SocketType::STREAM,
            None,
        )
        .unwrap();
        rustix::net::bind(&socket, &any_port).unwrap();
        rustix::net::listen(&socket, 0).unwrap();
        let listener = TcpListener::from(socket);

        let address = listener.local_addr().unwrap();
        let connect = || TcpStream::connect_timeout(&address, Duration::from_millis(300)).ok();
        let backlog: Vec<TcpStream> = (0..MAX_BACKLOG).map_while(|_| connect()).collect();
        assert!(
            backlog.len() < MAX_BACKLOG,
            "the listener's backlog does not fill up"
        );
        Self { listener, backlog }
    }

    fn endpoint(&self) -> String {
        format!("http://{}", self.listener.local_addr().unwrap())
    }
}

pub(crate) fn recommends_failover_for_an_unreachable_endpoint(testbed: &Testbed) {
    let mut minio = start_minio(testbed, "storage-reach", S3Options::default());
    let result = StorageCase::new(testbed, "a healthy server", &minio.endpoint())
        .assert_diagnosis("Healthy", "nothing");
    assert!(
        result.summary().contains("MinIO ok; bucket ok; list ok;"),
        "{}",
        result.summary()
    );

    minio.pause().unwrap();
    StorageCase::new(testbed, "a server that hangs", &minio.endpoint())
        .timeout_seconds(2)
        .assert_diagnosis("EndpointUnreachable", "failover");
    minio.unpause().unwrap();

    minio.stop();
    let result = StorageCase::new(testbed, "a stopped server", &minio.endpoint())
        .assert_diagnosis("EndpointUnreachable", "failover");
    assert_eq!(
        result.summary(),
        "name ok (127.0.0.1); connection refused, 3 times, so nothing more was asked; no proxy"
    );

    let closed_port = format!("http://127.0.0.1:{}", free_port());
    StorageCase::new(testbed, "the wrong port", &closed_port)
        .assert_diagnosis("EndpointUnreachable", "failover");

    let hole = BlackHole::new();
    let other_holes: Vec<_> = (0..5).map(|_| BlackHole::new()).collect();
    let other_endpoints: Vec<String> = other_holes.iter().map(BlackHole::endpoint).collect();
    let result = StorageCase::new(testbed, "a black hole", &hole.endpoint())
        .timeout_seconds(2)
        .assert_diagnosis("EndpointUnreachable", "failover");

    assert!(
        result.summary().contains("timed out"),
        "{} ({} connections in the backlog)",
        result.summary(),
        hole.backlog.len()
    );

    // Six probes in sequence would take 18 seconds, so this shows that they run in parallel.
    StorageCase::new(testbed, "six black holes", &hole.endpoint())
        .other_storages(&other_endpoints)
        .timeout_seconds(3)
        .assert_diagnosis("EndpointUnreachable", "failover");

    StorageCase::new(
        testbed,
        "an unknown host name",
        "http://no-such-host.invalid:9000",
    )
    .timeout_seconds(2)
    .assert_diagnosis("DnsFailure", "failover");

    minio.restart().unwrap();
    StorageCase::new(testbed, "the restarted server", &minio.endpoint())
        .assert_diagnosis("Healthy", "nothing");
}
