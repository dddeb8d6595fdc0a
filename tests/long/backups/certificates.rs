//! A certificate that is its own CA is accepted if it is trusted, and is checked like any other.

use std::sync::Arc;

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, ExtendedKeyUsagePurpose, IsCa, KeyPair,
    date_time_ymd,
};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ServerConfig, SupportedProtocolVersion};

use crate::support::exit_code::EXTERNAL;
use crate::support::s3::{FakeS3, is_signed};
use crate::support::url_backups::Fixture;

pub(super) const CA_FILE: [&str; 2] = ["--ca-file", "ca.pem"];

type Edit = fn(&mut CertificateParams);

fn own_ca(edit: Edit) -> (Certificate, KeyPair) {
    let mut params = CertificateParams::new(["127.0.0.1", "s3.test"].map(str::to_owned)).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    edit(&mut params);
    let key = KeyPair::generate().unwrap();
    (params.self_signed(&key).unwrap(), key)
}

/// Starts a healthy storage, and writes its certificate to `ca.pem`.
fn serve(
    certificate: &Certificate,
    key: &KeyPair,
    version: &'static SupportedProtocolVersion,
) -> Fixture {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
    let key = provider.key_provider.load_private_key(key).unwrap();
    let identity = CertifiedKey::new(vec![certificate.der().clone()], key);
    let config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[version])
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));

    let fixture = Fixture::healthy_behind(FakeS3::start_tls(config));
    fixture.home.write("ca.pem", &certificate.pem());
    fixture
}

pub(super) fn healthy_with_tls() -> Fixture {
    let (certificate, key) = own_ca(|_| {});
    serve(&certificate, &key, &TLS13)
}

#[track_caller]
fn assert_rejected(fixture: &Fixture, problem: &str) {
    let run = fixture.verify("pxc", &CA_FILE);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(run.stderr.contains(problem), "{run:?}");
    assert_eq!(fixture.probe(&CA_FILE)["answers"], false);
    assert_eq!(fixture.store.s3.count_requests(is_signed), 0);
}

#[test]
fn it_is_accepted_from_the_bundle_and_from_the_system() {
    let (certificate, key) = own_ca(|_| {});
    for version in [&TLS12, &TLS13] {
        let mut fixture = serve(&certificate, &key, version);
        assert_eq!(fixture.probe(&[])["cause"], "TlsUnknownCa");

        fixture.verify("pxc", &CA_FILE).assert_clean_exit();
        assert_eq!(fixture.probe(&CA_FILE)["cause"], "Healthy");

        fixture.home.set_env("SSL_CERT_FILE", "ca.pem");
        fixture.verify("pxc", &[]).assert_clean_exit();
    }
}

#[test]
fn its_name_dates_and_purpose_are_checked() {
    let cases: [(Edit, &str); 4] = [
        (
            |params| params.subject_alt_names.clear(),
            "not valid for name",
        ),
        (
            |params| params.not_after = date_time_ymd(2001, 1, 1),
            "expired",
        ),
        (
            |params| params.not_before = date_time_ymd(3000, 1, 1),
            "not valid yet",
        ),
        (
            |params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth],
            "InvalidPurpose",
        ),
    ];
    for (edit, problem) in cases {
        let (certificate, key) = own_ca(edit);
        assert_rejected(&serve(&certificate, &key, &TLS13), problem);
    }
}

#[test]
fn the_server_needs_the_trusted_certificate_and_its_key() {
    let (certificate, key) = own_ca(|_| {});
    let (namesake, other_key) = own_ca(|_| {});
    for version in [&TLS12, &TLS13] {
        assert_rejected(&serve(&certificate, &other_key, version), "BadSignature");
    }

    let fixture = serve(&certificate, &key, &TLS13);
    fixture.home.write("ca.pem", &namesake.pem());
    assert_rejected(&fixture, "UnknownIssuer");
    assert_eq!(fixture.probe(&CA_FILE)["cause"], "TlsUnknownCa");
}
