//! Creates throwaway TLS certificates for the API server, its clients and the S3 servers.

use std::path::{Path, PathBuf};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, date_time_ymd,
};

/// A certificate authority (CA) that writes its files to a folder.
pub(crate) struct TestCa {
    issuer: CertifiedIssuer<'static, KeyPair>,
    folder: PathBuf,
}

pub(crate) enum CertificateUsage<'a> {
    /// A server with these host names and IP addresses.
    Server(&'a [&'a str]),
    /// A client, optionally in a Kubernetes group.
    Client(Option<&'a str>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Validity {
    Current,
    Expired,
    NotYetValid,
    Until(jiff::civil::Date),
}

/// A certificate and its key, as PEM.
#[derive(Debug, Clone)]
pub(crate) struct CertificateAndKey {
    pub(crate) certificate: String,
    pub(crate) key: String,
}

impl TestCa {
    /// Creates a CA and writes `ca.crt`. Also writes `accounts.key` and `accounts.pub`, for service
    /// account tokens.
    pub(crate) fn new(folder: &Path) -> Self {
        Self::named(folder, "leeward-testbed")
    }

    /// Like [`Self::new`], with this common name.
    pub(crate) fn named(folder: &Path, name: &str) -> Self {
        let mut params = CertificateParams::default();
        params.distinguished_name = subject(name, None);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![
            KeyUsagePurpose::KeyCertSign,
            KeyUsagePurpose::DigitalSignature,
        ];
        let issuer = CertifiedIssuer::self_signed(params, generate_key()).unwrap();
        write(folder, "ca.crt", &issuer.pem());

        let accounts = generate_key();
        write(folder, "accounts.key", &accounts.serialize_pem());
        write(folder, "accounts.pub", &accounts.public_key_pem());
        Self {
            issuer,
            folder: folder.to_owned(),
        }
    }

    /// Issues a server certificate for these host names and IP addresses.
    pub(crate) fn issue_server_certificate(
        &self,
        names: &[&str],
        validity: Validity,
    ) -> CertificateAndKey {
        let (params, key) = server_params(names, validity);
        let certificate = params.signed_by(&key, &self.issuer).unwrap().pem();
        CertificateAndKey {
            certificate,
            key: key.serialize_pem(),
        }
    }

    /// Creates a self-signed server certificate.
    pub(crate) fn self_signed(names: &[&str]) -> CertificateAndKey {
        let (params, key) = server_params(names, Validity::Current);
        CertificateAndKey {
            certificate: params.self_signed(&key).unwrap().pem(),
            key: key.serialize_pem(),
        }
    }

    /// Issues a certificate with the common name `name`, and writes it to `NAME.crt` and
    /// `NAME.key`.
    pub(crate) fn sign(&self, name: &str, purpose: &CertificateUsage<'_>) -> CertificateAndKey {
        let (names, group, usage) = match purpose {
            CertificateUsage::Server(names) => (*names, None, ExtendedKeyUsagePurpose::ServerAuth),
            CertificateUsage::Client(group) => {
                (&[][..], *group, ExtendedKeyUsagePurpose::ClientAuth)
            }
        };
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let mut params = CertificateParams::new(names).unwrap();
        params.distinguished_name = subject(name, group);
        params.extended_key_usages = vec![usage];

        let key = generate_key();
        let certificate = params.signed_by(&key, &self.issuer).unwrap().pem();
        let pair = CertificateAndKey {
            certificate,
            key: key.serialize_pem(),
        };

        let file = name.replace(':', "-");
        write(&self.folder, &format!("{file}.crt"), &pair.certificate);
        write(&self.folder, &format!("{file}.key"), &pair.key);
        pair
    }
}

/// Returns the parameters and a new key for a server certificate.
fn server_params(names: &[&str], validity: Validity) -> (CertificateParams, KeyPair) {
    let mut params = CertificateParams::new(
        names
            .iter()
            .map(|name| (*name).to_owned())
            .collect::<Vec<_>>(),
    )
    .unwrap();
    params.distinguished_name = subject("a server of a test", None);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let (start_year, end_year) = match validity {
        Validity::Current | Validity::Until(_) => (2020, 2099),
        Validity::Expired => (2020, 2021),
        Validity::NotYetValid => (2098, 2099),
    };
    params.not_before = date_time_ymd(start_year, 1, 1);
    params.not_after = match validity {
        Validity::Until(day) => date_time_ymd(
            day.year().into(),
            day.month().unsigned_abs(),
            day.day().unsigned_abs(),
        ),
        _ => date_time_ymd(end_year, 1, 1),
    };

    (params, generate_key())
}

fn generate_key() -> KeyPair {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap()
}

fn subject(name: &str, group: Option<&str>) -> DistinguishedName {
    let mut subject = DistinguishedName::new();
    subject.push(DnType::CommonName, name);
    if let Some(group) = group {
        subject.push(DnType::OrganizationName, group);
    }
    subject
}

fn write(folder: &Path, name: &str, text: &str) {
    std::fs::write(folder.join(name), text).unwrap();
}
