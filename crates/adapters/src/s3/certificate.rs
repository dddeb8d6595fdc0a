//! Fetches and describes a server's TLS certificate, even an untrusted one, to explain TLS errors.
//!
//! The request carries no credentials. Nothing here decides whether a server is trusted.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use jiff::Timestamp;
use leeward_core::model::location::Endpoint;
use leeward_core::model::probe::ValidityPeriod;
use reqwest::{Method, Url};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::der::Decode as _;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::name::Name;
use x509_cert::time::Time;

use super::proxy::Proxy;
use super::route::Route;
use super::send::{time_left, without_query};
use super::tls::{CertificateRecorder, with_verifier};

const MAX_NAME_CHARS: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CertificateInfo {
    subject: String,
    issuer: String,
    /// The DNS names and IP addresses in the Subject Alternative Name extension.
    names: Vec<String>,
    /// The start of the validity period.
    valid_from: Timestamp,
    /// The end of the validity period.
    valid_until: Timestamp,
}

/// Returns the server's certificate, or `None` if it cannot be read before the deadline.
pub(super) async fn fetch(
    endpoint: &Endpoint,
    route: &Route,
    url: &Url,
    deadline: Instant,
) -> Option<CertificateInfo> {
    // Do not fetch through an HTTPS proxy. This client accepts any certificate, including the
    // proxy's, so it could send the proxy's password to an impostor.
    if url.scheme() != "https" || route.proxy().is_some_and(Proxy::uses_tls) {
        return None;
    }
    let recorder = Arc::new(CertificateRecorder::default());
    let client = with_verifier(route.client_builder(endpoint), recorder.clone())
        .build()
        .ok()?;

    let _timer = tracing::info_span!("storage HEAD", url = %without_query(url));
    let request = client.request(Method::HEAD, url.clone()).send();
    tokio::time::timeout(time_left(deadline), request)
        .await
        .ok()?
        .ok()?;
    CertificateInfo::from_der(recorder.0.get()?)
}

impl CertificateInfo {
    pub(super) fn from_der(der: &[u8]) -> Option<Self> {
        let signed = CertificateInner::<Raw>::from_der(der).ok()?;
        // The part that is "to be signed" has all fields except the signature.
        let certificate = signed.tbs_certificate();
        let extension = certificate.get_extension::<SubjectAltName>().ok()?;
        let names = extension
            .iter()
            .flat_map(|(_is_critical, SubjectAltName(names))| names)
            .filter_map(alt_name_text)
            .collect();
        let time = |time: Time| {
            Timestamp::from_second(time.to_unix_duration().as_secs().try_into().ok()?).ok()
        };
        let validity = certificate.validity();

        Some(Self {
            subject: display_name(certificate.subject()),
            issuer: display_name(certificate.issuer()),
            names,
            valid_from: time(validity.not_before)?,
            valid_until: time(validity.not_after)?,
        })
    }

    pub(super) fn describe(&self) -> String {
        let Self {
            subject,
            issuer,
            valid_from: from,
            valid_until: until,
            ..
        } = self;
        let signer_phrase = if issuer == subject {
            "signed by itself".to_owned()
        } else {
            format!("signed by {issuer}")
        };

        format!(
            "certificate of {subject}, {signer_phrase}, for {}, from {from} until {until}",
            self.name_list()
        )
    }

    /// Checks the validity period and the host name. Problems are worded like TLS errors, which
    /// `diagnose` recognizes.
    pub(super) fn problems(&self, host: &str, now: Timestamp) -> Vec<String> {
        let mut problems = Vec::new();
        if now > self.valid_until {
            problems.push(format!(
                "certificate has expired: it was good until {}",
                self.valid_until
            ));
        }

        if now < self.valid_from {
            problems.push(format!(
                "certificate is not yet valid: it is good from {}",
                self.valid_from
            ));
        }

        if !self.names.iter().any(|name| matches_host(name, host)) {
            problems.push(format!(
                "certificate is not valid for name {host}: it is for {}",
                self.name_list()
            ));
        }

        problems
    }

    pub(super) fn validity(&self) -> ValidityPeriod {
        ValidityPeriod {
            from: self.valid_from,
            until: self.valid_until,
        }
    }

    /// Follows the issuers through a CA bundle, and returns the validity of the one that expires
    /// first. Returns `None` if the bundle has several CAs and none is the direct issuer.
    pub(super) fn issuer_validity(&self, bundle: &[u8]) -> Option<ValidityPeriod> {
        let mut authorities: Vec<Self> = CertificateDer::pem_slice_iter(bundle)
            .filter_map(|der| Self::from_der(&der.ok()?))
            .collect();
        // A renewed CA replaces an older one with the same name.
        authorities.sort_by_key(|authority| authority.valid_until);
        let mut by_subject: BTreeMap<&str, &Self> = authorities
            .iter()
            .map(|authority| (authority.subject.as_str(), authority))
            .collect();
        if by_subject.len() == 1 {
            return authorities.last().map(Self::validity);
        }

        std::iter::successors(Some(self), |issued| {
            by_subject.remove(issued.issuer.as_str())
        })
        .skip(1)
        .map(Self::validity)
        .min_by_key(|validity| validity.until)
    }

    pub(super) fn expiry_date(&self) -> String {
        self.valid_until.strftime("%F").to_string()
    }

    fn name_list(&self) -> String {
        if self.names.is_empty() {
            "no name".to_owned()
        } else {
            sanitize(&self.names.join(", "))
        }
    }
}

fn alt_name_text(name: &GeneralName) -> Option<String> {
    match name {
        GeneralName::DnsName(name) => Some(sanitize(name.as_str())),
        GeneralName::IpAddress(bytes) => {
            let bytes = bytes.as_bytes();
            let address = match <[u8; 4]>::try_from(bytes) {
                Ok(ipv4) => IpAddr::from(ipv4),
                Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
            };
            Some(address.to_string())
        }
        _ => None,
    }
}

/// Returns the common name, or the full distinguished name if there is none.
fn display_name(name: &Name) -> String {
    let common = name.common_name().ok().flatten();
    let text = common.map_or_else(
        || name.to_string(),
        |common| format!("CN={}", common.value()),
    );
    if text.is_empty() {
        "nobody named".to_owned()
    } else {
        sanitize(&text)
    }
}

/// Truncates untrusted text and replaces its control characters.
fn sanitize(text: &str) -> String {
    text.chars()
        .take(MAX_NAME_CHARS)
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

/// Returns whether a name in a certificate covers `host`. A leading `*.` matches one label.
fn matches_host(name: &str, host: &str) -> bool {
    let host = host.trim_matches(['[', ']']).trim_end_matches('.');
    match name.strip_prefix("*.") {
        Some(rest) => host
            .split_once('.')
            .is_some_and(|(_, domain)| domain.eq_ignore_ascii_case(rest)),
        None => name.eq_ignore_ascii_case(host),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate() -> CertificateInfo {
        CertificateInfo {
            subject: "CN=minio".to_owned(),
            issuer: "CN=ours".to_owned(),
            names: vec!["*.a.example".to_owned(), "10.0.0.1".to_owned()],
            valid_from: "2026-11-22T00:00:00Z".parse().unwrap(),
            valid_until: "2026-11-23T00:00:00Z".parse().unwrap(),
        }
    }

    #[test]
    fn parses_a_der_certificate() {
        let names = ["minio.a.example", "10.0.0.1", "::1"].map(str::to_owned);
        let mut params = rcgen::CertificateParams::new(names).unwrap();
        params
            .distinguished_name
            .push(rcgen::DnType::CommonName, "minio \u{1b}[31m");
        (params.not_before, params.not_after) = (
            rcgen::date_time_ymd(2026, 1, 1),
            rcgen::date_time_ymd(2027, 1, 1),
        );
        let der = params
            .self_signed(&rcgen::KeyPair::generate().unwrap())
            .unwrap();
        let line = CertificateInfo::from_der(der.der()).unwrap().describe();
        let expected = "certificate of CN=minio  [31m, signed by itself, for minio.a.example, 10.0.0.1, ::1, \
                    from 2026-01-01T00:00:00Z until 2027-01-01T00:00:00Z";

        assert_eq!(line, expected);
        assert_eq!(CertificateInfo::from_der(b"no certificate"), None);
    }

    #[test]
    fn only_the_issuer_in_a_bundle_counts() {
        let expiry_year = |authorities: &[(&str, i32)]| {
            let to_pem = |&(name, year): &(&str, i32)| {
                let mut params = rcgen::CertificateParams::default();
                params
                    .distinguished_name
                    .push(rcgen::DnType::CommonName, name);
                params.not_after = rcgen::date_time_ymd(year, 1, 1);
                params
                    .self_signed(&rcgen::KeyPair::generate().unwrap())
                    .unwrap()
                    .pem()
            };
            let bundle: String = authorities.iter().map(to_pem).collect();
            let validity = certificate().issuer_validity(bundle.as_bytes())?;
            Some(validity.until.to_zoned(jiff::tz::TimeZone::UTC).year())
        };

        assert_eq!(expiry_year(&[("ours", 2020), ("other", 2040)]), Some(2020));
        assert_eq!(
            expiry_year(&[("ours", 2030), ("ours", 2020), ("other", 2021)]),
            Some(2030)
        );
        assert_eq!(expiry_year(&[("root", 2020)]), Some(2020));
        assert_eq!(expiry_year(&[("root", 2020), ("other", 2040)]), None);
    }

    #[test]
    fn describes_a_certificate_from_a_ca() {
        let line = "certificate of CN=minio, signed by CN=ours, for *.a.example, 10.0.0.1, \
                    from 2026-11-22T00:00:00Z until 2026-11-23T00:00:00Z";
        assert_eq!(certificate().describe(), line);
    }

    #[test]
    fn reports_a_wrong_host_and_invalid_dates() {
        let problems = |host: &str, now: &str| certificate().problems(host, now.parse().unwrap());
        assert_eq!(
            problems("minio.a.example", "2026-11-22T10:00:00Z"),
            Vec::<String>::new()
        );
        assert_eq!(
            problems("10.0.0.1", "2026-11-22T10:00:00Z"),
            Vec::<String>::new()
        );
        assert!(
            problems("a.example", "2026-11-22T10:00:00Z")[0]
                .starts_with("certificate is not valid for name a.example")
        );
        assert!(
            problems("b.c.a.example", "2026-11-22T10:00:00Z")[0].contains("is not valid for name")
        );
        assert!(
            problems("x.a.example", "2026-11-24T10:00:00Z")[0]
                .starts_with("certificate has expired")
        );
        assert!(
            problems("x.a.example", "2026-11-21T10:00:00Z")[0]
                .starts_with("certificate is not yet valid")
        );
    }
}
