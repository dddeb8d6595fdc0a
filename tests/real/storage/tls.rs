//! TLS failures: invalid server certificates, and a client and server that disagree on `http` or
//! `https`.

use serde_json::json;

use super::{StorageCase, start_minio};
use crate::testbed::Testbed;
use crate::testbed::certificate::{CertificateAndKey, TestCa, Validity};
use crate::testbed::s3_server::{S3Options, S3Server};

const LOOPBACK: &[&str] = &["127.0.0.1"];

fn start_tls_minio(
    testbed: &Testbed,
    name: &'static str,
    certificate: CertificateAndKey,
) -> S3Server {
    start_minio(
        testbed,
        name,
        S3Options {
            certificate: Some(certificate),
            ..S3Options::default()
        },
    )
}

pub(crate) fn recommends_no_failover_for_tls_errors(testbed: &Testbed) {
    let folder = testbed.folder("storage-tls");
    let authority = TestCa::new(&folder);
    let ca = folder.join("ca.crt").display().to_string();
    let bundle = json!({"name": "minio-ca", "key": "ca.crt"});
    let valid_server = start_tls_minio(
        testbed,
        "tls-good",
        authority.issue_server_certificate(LOOPBACK, Validity::Current),
    );
    let case_with_ca = |description, endpoint: &str| {
        StorageCase::new(testbed, description, endpoint)
            .s3("caBundle", &bundle)
            .args(&["--ca-file", &ca])
    };
    let result = case_with_ca(
        "a certificate of a known authority",
        &valid_server.endpoint(),
    )
    .assert_diagnosis("Healthy", "nothing");

    assert!(
        result.summary().contains("; certificate until "),
        "{}",
        result.summary()
    );

    StorageCase::new(testbed, "an unknown CA", &valid_server.endpoint())
        .assert_diagnosis("TlsUnknownCa", "fix-wiring");

    // The storage names a CA bundle in a Secret, but leeward is not given its content.
    let without_ca_file = StorageCase::new(
        testbed,
        "an authority whose certificate was not read",
        &valid_server.endpoint(),
    )
    .s3("caBundle", &bundle);
    let result = without_ca_file.assert_diagnosis("CannotTell", "look-further");

    // leeward sends no key to a server that it cannot authenticate, so it tests no permission.
    assert!(
        result.summary().contains("no right tried"),
        "{}",
        result.summary()
    );

    let self_signed = start_tls_minio(testbed, "tls-alone", TestCa::self_signed(LOOPBACK));
    StorageCase::new(
        testbed,
        "a self-signed certificate",
        &self_signed.endpoint(),
    )
    .assert_diagnosis("TlsUnknownCa", "fix-wiring");
    StorageCase::new(testbed, "the same, unverified", &self_signed.endpoint())
        .skip_tls_verification()
        .assert_diagnosis("Healthy", "nothing");

    let expired = start_tls_minio(
        testbed,
        "tls-expired",
        authority.issue_server_certificate(LOOPBACK, Validity::Expired),
    );
    case_with_ca("an expired certificate", &expired.endpoint())
        .assert_diagnosis("TlsExpired", "fix-wiring");
    let without_ca_file = StorageCase::new(
        testbed,
        "an expired one, its authority not read",
        &expired.endpoint(),
    )
    .s3("caBundle", &bundle);
    // The expiry date is readable even without the CA.
    without_ca_file.assert_diagnosis("TlsExpired", "fix-wiring");
    StorageCase::new(testbed, "an expired one, unverified", &expired.endpoint())
        .skip_tls_verification()
        .assert_diagnosis("Healthy", "nothing");

    let not_yet_valid = start_tls_minio(
        testbed,
        "tls-early",
        authority.issue_server_certificate(LOOPBACK, Validity::NotYetValid),
    );
    case_with_ca(
        "a certificate that is not valid yet",
        &not_yet_valid.endpoint(),
    )
    .assert_diagnosis("ClockSkew", "fix-wiring");

    let wrong_name = start_tls_minio(
        testbed,
        "tls-other",
        authority.issue_server_certificate(&["minio.other.example"], Validity::Current),
    );
    case_with_ca("a certificate for another name", &wrong_name.endpoint())
        .assert_diagnosis("TlsNameMismatch", "fix-wiring");

    let http_url = valid_server.endpoint().replace("https:", "http:");
    StorageCase::new(testbed, "http where the server speaks https", &http_url)
        .assert_diagnosis("TlsPlainHttp", "fix-wiring");
    let minio = start_minio(testbed, "tls-none", S3Options::default());
    let https_url = minio.endpoint().replace("http:", "https:");
    StorageCase::new(testbed, "https where the server speaks http", &https_url)
        .assert_diagnosis("TlsPlainHttp", "fix-wiring");
}
