//! The HTTP part of a storage probe, which sends the requests of a backup and logs their results.
//!
//! The health checks, `HeadBucket`, a listing and the certificate check run concurrently. The
//! optional write test follows, but only if the server responded.

use std::time::Instant;

use futures_util::future::{join, join_all};
use jiff::Timestamp;
use leeward_core::failure::Failure;
use leeward_core::model::probe::ProbeFinding;
use reqwest::Url;

use super::certificate::{self, CertificateInfo};
use super::client::Client;
use super::dialect::Dialect;
use super::dialect_search::adapt_to_listing;
use super::exchange::{Exchange, copy_list_error_to_head};
use super::probe_recorder::ProbeRecorder;
use super::request::RequestSigner;
use super::request_kind::RequestKind;
use super::response::ServerKind;
use super::route::Route;
use super::send::send;
use super::{S3Credentials, S3Location, StorageProbe, TlsTrust, multipart, write_probe};

/// The clock difference up to which S3 accepts a signature.
const MAX_CLOCK_SKEW_SECONDS: i64 = 15 * 60;

/// Sends the requests of a probe and records their results.
pub(super) async fn run(
    probe: &StorageProbe,
    route: Route,
    deadline: Instant,
    now: Timestamp,
    recorder: &mut ProbeRecorder,
) -> Result<(), Failure> {
    let location = &probe.location;
    let client = Client::new(location, route)?;
    let signer = RequestSigner::new(location, usable_credentials(probe), now)?;

    let (mut exchanges, certificate) = join(
        send_reads(&client, &signer, deadline),
        certificate::fetch(
            &location.endpoint,
            &client.route,
            &signer.server_url,
            deadline,
        ),
    )
    .await;
    if !matches!(client.route, Route::Direct | Route::Pinned(_)) {
        if let Some(cause) = find_route_failure(&client.route, &exchanges) {
            recorder.add_proxy_failure(&cause);
            return Ok(());
        }
        recorder.log.has_reached_host = true;
    }
    record_certificate(location, certificate.as_ref(), now, recorder);
    record_dialect(location, signer.dialect(), recorder);
    record_reads(location, &exchanges, recorder);

    if let Some(name) = &probe.test_object
        && usable_credentials(probe).is_some()
        && is_safe_to_write(&exchanges)
    {
        exchanges
            .extend(write_probe::run(&client, location, &signer, name, deadline, recorder).await);

        if probe.is_new_target && exchanges.iter().all(Exchange::is_ok) {
            let object_key = signer.object_key(&format!("{name}-parts"));
            let upload = multipart::run(&client, &signer, &object_key, deadline, recorder).await;
            for exchange in upload {
                recorder.add_exchange(&exchange, location);
                exchanges.push(exchange);
            }
        }
    }

    if let Some(region) = exchanges
        .iter()
        .find_map(|exchange| exchange.response.as_ref().ok()?.region.clone())
    {
        recorder.log.region = Some(region);
    }
    record_conclusion(probe, &exchanges, now, recorder);
    Ok(())
}

/// Sends the read-only requests concurrently, then interprets each response in the light of the
/// others.
async fn send_reads(client: &Client, signer: &RequestSigner, deadline: Instant) -> Vec<Exchange> {
    let mut exchanges = loop {
        let requests = signer.read_only_requests().into_iter();
        let exchanges = join_all(requests.map(|request| send(client, request, deadline))).await;
        match exchanges.iter().find(|exchange| exchange.kind.is_listing()) {
            Some(listing) if adapt_to_listing(listing, client, signer, deadline).await => {}
            _ => break exchanges,
        }
    };

    // Whether the server is S3 is decided from all responses together.
    let server_kinds: Vec<ServerKind> = exchanges
        .iter()
        .filter_map(|exchange| exchange.response.as_ref().ok())
        .map(|response| response.server_kind)
        .collect();
    for exchange in &mut exchanges {
        exchange.is_not_s3 = is_not_s3(&server_kinds);
    }

    copy_list_error_to_head(&mut exchanges);
    exchanges
}

/// Returns the failure if a proxy or a port forward may have caused the results of `reads`. They
/// are then no evidence about the storage.
fn find_route_failure(route: &Route, reads: &[Exchange]) -> Option<String> {
    if let Some(cause) = reads.iter().find_map(|read| read.proxy_failure.clone()) {
        return Some(cause);
    }

    // A proxy that denies the host gives every request the same error page. So behind a proxy, at
    // least one result has to be recognizable as the storage's.
    route.proxy()?;
    let is_from_storage = |read: &Exchange| match &read.response {
        Ok(response) => response.server_kind == ServerKind::S3,
        Err(_rejected_certificate) => true,
    };
    let status = reads.first()?.status()?;
    (!reads.iter().any(is_from_storage)).then(|| format!("status {status}"))
}

/// Adds a note for each form of request that the server has refused: path style or `ListObjectsV2`.
/// Some backup tools support only that form.
fn record_dialect(location: &S3Location, dialect: Dialect, recorder: &mut ProbeRecorder) {
    if dialect.has_bucket_in_host != Dialect::first(location).has_bucket_in_host {
        let note = "the server accepts the bucket only in the host name, so a client that uses path style fails";
        recorder.log.push_finding(ProbeFinding::Note, note);
    }
    if dialect.lists_with_v1 {
        let note = "the server rejects ListObjectsV2, so a client without ListObjects (v1) fails";
        recorder.log.push_finding(ProbeFinding::Note, note);
    }
}

/// Returns whether at least one response was conclusive and none of them looked like S3.
fn is_not_s3(server_kinds: &[ServerKind]) -> bool {
    server_kinds.contains(&ServerKind::NotS3) && !server_kinds.contains(&ServerKind::S3)
}

/// Returns whether the server responded, may be S3, and did not report the bucket as missing.
fn is_safe_to_write(reads: &[Exchange]) -> bool {
    let has_response = reads.iter().any(|read| read.response.is_ok());
    let is_not_s3 = reads.iter().any(|read| read.is_not_s3);
    // SeaweedFS would create a missing bucket on the first write.
    let is_bucket_missing = reads.iter().any(Exchange::is_not_found);
    has_response && !is_not_s3 && !is_bucket_missing
}

/// Returns the credentials, unless the server cannot be authenticated because its CA bundle was not
/// read.
fn usable_credentials(probe: &StorageProbe) -> Option<&S3Credentials> {
    if probe.location.uses_tls() && matches!(probe.location.trust, TlsTrust::UnreadBundle { .. }) {
        return None;
    }
    probe.keys.as_ref().ok()
}

/// Records the certificate. Without the CA bundle the TLS client checks nothing, so name and dates
/// are checked here.
fn record_certificate(
    location: &S3Location,
    certificate: Option<&CertificateInfo>,
    now: Timestamp,
    recorder: &mut ProbeRecorder,
) {
    let Some(certificate) = certificate else {
        return;
    };

    recorder
        .log
        .push_finding(ProbeFinding::Context, &certificate.describe());
    if matches!(location.trust, TlsTrust::UnreadBundle { .. }) {
        // The endpoint shortens the name of a Service, but a client verifies it as it is written.
        let url = Url::parse(location.endpoint.url()).ok();
        let host = url.as_ref().and_then(Url::host_str).unwrap_or_default();
        for problem in certificate.problems(host, now) {
            recorder
                .log
                .push_line(format!("tls: {}: {problem}", location.endpoint.url()));
        }
    }

    recorder.log.certificate = Some(certificate.validity());
    if let TlsTrust::Bundle(pem) = &location.trust {
        recorder.log.ca_certificate = certificate.issuer_validity(pem);
    }
    recorder.add_summary(format!("certificate until {}", certificate.expiry_date()));
}

/// Records the read-only requests. If all of them failed with the same transport error, it is
/// logged once.
fn record_reads(location: &S3Location, exchanges: &[Exchange], recorder: &mut ProbeRecorder) {
    let first_exchange = exchanges
        .first()
        .expect("every probe sends the health checks");
    let has_unanswered = exchanges.iter().any(|exchange| exchange.response.is_err());
    let has_same_error =
        |other: &Exchange| other.response.as_ref().err() == first_exchange.response.as_ref().err();

    if has_unanswered && exchanges.iter().all(has_same_error) {
        recorder.log.add_result(&first_exchange.to_result(location));
        recorder.add_summary("no answer");
    } else {
        for exchange in exchanges {
            recorder.log.add_result(&exchange.to_result(location));
        }

        // `send_reads` has set this flag to the same value in every exchange.
        if first_exchange.is_not_s3 {
            recorder
                .log
                .push_finding(ProbeFinding::NotS3, location.endpoint.url());
            recorder.add_summary("what answers is no server of S3");
        } else if exchanges.iter().any(|exchange| exchange.response.is_ok()) {
            recorder.log.push_finding(ProbeFinding::Responds, "");
        }

        recorder.add_summary(minio_health_summary(exchanges));

        if exchanges.iter().any(Exchange::is_server_error) {
            recorder.log.push_finding(ProbeFinding::ServerErrors, "");
        }
    }

    if has_unanswered {
        recorder.log.push_finding(ProbeFinding::Unanswered, "");
    }

    let answered = exchanges
        .iter()
        .filter(|exchange| exchange.response.is_ok());
    for summary in answered.filter_map(Exchange::summary) {
        recorder.add_summary(summary);
    }
}

fn minio_health_summary(exchanges: &[Exchange]) -> String {
    let status = |kind| {
        exchanges
            .iter()
            .find(|exchange| exchange.kind == kind)
            .and_then(Exchange::status)
    };
    match (
        status(RequestKind::Liveness),
        status(RequestKind::ClusterHealth),
    ) {
        (Some(200), Some(200)) => "MinIO ok".to_owned(),
        (_, Some(status @ 500..)) | (Some(status @ 500..), _) => format!("MinIO {status}"),
        _ => "no MinIO, or it does not say".to_owned(),
    }
}

/// Records the clock skew from the `Date` header. It only counts as a problem if no signature was
/// accepted.
fn record_clock_skew(
    location: &S3Location,
    exchanges: &[Exchange],
    now: Timestamp,
    recorder: &mut ProbeRecorder,
) {
    let Some(seconds_ahead) = exchanges
        .iter()
        .find_map(|exchange| exchange.clock_offset(now))
    else {
        return;
    };

    let is_skewed = seconds_ahead.abs() > MAX_CLOCK_SKEW_SECONDS;
    let is_signature_accepted = exchanges.iter().any(Exchange::is_signature_accepted);
    let direction = if seconds_ahead > 0 {
        "ahead of"
    } else {
        "behind"
    };
    let skew = format!(
        "the server's clock is {} s {direction} this machine's",
        seconds_ahead.abs()
    );
    let remark = if is_skewed && is_signature_accepted {
        ", signatures taken all the same"
    } else {
        ""
    };
    recorder.add_summary(format!("clock {seconds_ahead:+} s{remark}"));

    if is_skewed && is_signature_accepted {
        recorder.log.push_finding(
            ProbeFinding::Note,
            &format!("{skew}, and it takes signatures of this time all the same"),
        );
    } else if is_skewed {
        let url = location.endpoint.url();
        recorder.log.push_finding(
            ProbeFinding::ClockDiffers,
            &format!("{url}: by its Date header {skew}"),
        );
    }
}

/// Records the overall result, the credentials that were used, and the latency.
fn record_conclusion(
    probe: &StorageProbe,
    exchanges: &[Exchange],
    now: Timestamp,
    recorder: &mut ProbeRecorder,
) {
    record_clock_skew(&probe.location, exchanges, now, recorder);
    match (usable_credentials(probe), &probe.keys) {
        (Some(keys), _) => {
            if exchanges.iter().all(Exchange::is_ok) {
                let (finding, detail) = match probe.test_object {
                    Some(_) => (ProbeFinding::WritesWork, ""),
                    None => (ProbeFinding::ReadsWork, "; no write was tried"),
                };
                recorder.log.push_finding(finding, detail);
            }

            recorder.add_summary(format!("keys {}", keys.origin));
            if probe.test_object.is_none() {
                recorder.add_summary("no write tried");
            }
        }
        // There are keys, but they were withheld from a server that could not be authenticated.
        (None, Ok(_)) => {
            recorder.log.push_finding(
                ProbeFinding::Context,
                "the server is not known, so no key was sent to it",
            );
            recorder.add_summary("no right tried");
        }
        (None, Err(reason)) => {
            recorder.log.push_finding(
                ProbeFinding::Context,
                &format!("{reason}, so no right was tried"),
            );
            recorder.add_summary(format!("{reason}, no right tried"));
        }
    }

    if let Some(fastest) = exchanges
        .iter()
        .filter(|exchange| exchange.response.is_ok())
        .map(|exchange| exchange.duration)
        .min()
    {
        recorder.add_summary(format!("answers in {} ms", fastest.as_millis()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_s3_response_outweighs_web_pages() {
        assert!(is_not_s3(&[ServerKind::NotS3, ServerKind::NotS3]));
        assert!(!is_not_s3(&[ServerKind::NotS3, ServerKind::S3]));
        assert!(!is_not_s3(&[ServerKind::Unknown]));
        assert!(!is_not_s3(&[]));
    }

    #[test]
    fn a_certificate_is_compared_with_the_host_as_it_is_written() {
        let names = ["store.tenant.svc.cluster.local".to_owned()];
        let issued = rcgen::generate_simple_self_signed(names).unwrap();
        let certificate = CertificateInfo::from_der(issued.cert.der()).unwrap();

        for (host, is_valid) in [
            ("store.tenant.svc.cluster.local", true),
            ("store.tenant.svc", false),
        ] {
            let trust = TlsTrust::UnreadBundle {
                secret: "ca".to_owned(),
                key: "ca.crt".to_owned(),
            };
            let location =
                S3Location::from_url("--probe", &format!("https://{host}/pxc"), None, trust)
                    .unwrap();
            let mut recorder = ProbeRecorder::default();

            let now = "2027-01-01T00:00:00Z".parse().unwrap();
            record_certificate(&location, Some(&certificate), now, &mut recorder);

            let has_problem = recorder
                .log
                .lines()
                .any(|(line, _)| line.starts_with("tls: "));
            assert_eq!(has_problem, !is_valid, "{host}");
        }
    }
}
