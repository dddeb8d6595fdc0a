//! A network error calls for a failover or a rotation only if its peer was the storage.

use std::path::{Path, PathBuf};

use leeward_core::diagnose::{Cause, Confidence, Side};
use regex::Regex;

use super::corpus::{all_excerpts, diagnose_with_endpoints, sorted_entries};
use crate::support::data;

/// The host, IP address and port of each peer, and whether leeward can know that it is no storage.
const PEERS: [(&str, &str, u16, bool); 6] = [
    ("db-pxc-0.db-pxc.shop", "10.0.4.30", 3306, true),
    (
        "db-pxc-1.db-pxc.shop.svc.cluster.local",
        "10.0.4.31",
        6450,
        true,
    ),
    ("kubernetes.default.svc", "10.96.0.1", 443, true),
    ("10.96.0.1", "10.96.0.1", 443, true),
    ("other.example.net", "192.0.2.77", 443, false),
    ("other.example.net", "192.0.2.77", 9000, false),
];

/// Replaces the peer in each network error of the logs. Returns the number of those errors.
fn assert_no_certain_recovery(logs: impl Iterator<Item = PathBuf>) -> usize {
    let url = Regex::new(r"(https?://)[\w.:\[\]-]*\w").unwrap();
    let address = Regex::new(r"(dial tcp |->)[\w.:\[\]-]+:\d+").unwrap();
    let name =
        Regex::new(r"(lookup |host='|resolve host: |resolve ')[\w.-]+|(onnect to )[\w.-]+( port)")
            .unwrap();

    let mut count = 0;
    for log in logs {
        let text = String::from_utf8_lossy(&std::fs::read(&log).unwrap()).into_owned();
        for line in text.lines().filter(|line| {
            [&url, &address, &name]
                .iter()
                .any(|form| form.is_match(line))
        }) {
            let cause = diagnose_with_endpoints(line.as_bytes(), &[])
                .leading_suspect
                .cause;
            let is_network_error = matches!(
                cause,
                Cause::EndpointUnreachable | Cause::DnsFailure | Cause::ConnectionLost
            ) || cause.name().starts_with("Tls");
            if !is_network_error {
                continue;
            }

            count += 1;
            for (host, ip, port, is_known) in PEERS {
                let line = url.replace_all(line, format!("${{1}}{host}:{port}"));
                let line = address.replace_all(&line, format!("${{1}}{ip}:{port}"));
                let line = name.replace_all(&line, format!("${{1}}${{2}}{host}${{3}}"));
                for endpoints in [&[][..], &["minio.example:443"]] {
                    let suspect =
                        diagnose_with_endpoints(line.as_bytes(), endpoints).leading_suspect;
                    let calls_for_recovery = suspect.advice.remedy.action().is_some();
                    let is_wrong = calls_for_recovery
                        && (is_known || suspect.confidence == Confidence::Certain);
                    assert!(!is_wrong, "{}: {line}\n{suspect:?}", log.display());
                }
            }
        }
    }
    count
}

fn logs_in(folder: &Path) -> impl Iterator<Item = PathBuf> {
    sorted_entries(folder)
        .into_iter()
        .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
}

#[test]
fn another_peer_in_the_test_logs_is_no_certain_outage() {
    let reports = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/reports/fresh");
    let count = assert_no_certain_recovery(all_excerpts().chain(logs_in(&reports)));
    assert!(count >= 30, "{count}");
}

#[test_with::path(../shared/data/reports)]
#[test]
fn another_peer_in_the_shared_reports_is_no_certain_outage() {
    assert!(assert_no_certain_recovery(logs_in(&data::folder("reports"))) > 0);
}

#[test]
fn an_unknown_host_is_blamed_only_once_it_is_known_as_a_storage() {
    let line = r#"ERROR Post "https://nas.example/x": dial tcp 192.0.2.1:443: connect: connection refused"#;

    let alone = diagnose_with_endpoints(line.as_bytes(), &[]).leading_suspect;
    assert_eq!(
        (alone.cause.side(), &*alone.citations[0].text),
        (Side::None, line)
    );

    let known = diagnose_with_endpoints(line.as_bytes(), &["nas.example:443"]).leading_suspect;
    assert_eq!(
        (known.cause, known.confidence),
        (Cause::EndpointUnreachable, Confidence::Likely)
    );
}
