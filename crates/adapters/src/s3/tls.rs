//! Decides which certificates of a storage are trusted, for every kind of request.
//!
//! `openssl req -x509` creates a server certificate that is its own CA. OpenSSL and Go, and so the
//! backup tools, accept it if it is among the trusted certificates. rustls alone does not.

use std::sync::{Arc, LazyLock, OnceLock};

use leeward_core::failure::{Failure, external, refused};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use reqwest::ClientBuilder;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};
use x509_cert::certificate::{CertificateInner, Raw, TbsCertificateInner};
use x509_cert::der::Decode as _;
use x509_cert::der::oid::db::rfc5280::ID_KP_SERVER_AUTH;
use x509_cert::ext::pkix::{BasicConstraints, ExtendedKeyUsage};

use super::TlsTrust;

/// Only read if a server presents the certificate of a CA.
static SYSTEM_CERTIFICATES: LazyLock<Vec<CertificateDer<'static>>> =
    LazyLock::new(|| rustls_native_certs::load_native_certs().certs);

/// Creating this verifier reads all certificates of the system, so the clients share one.
static SYSTEM_VERIFIER: LazyLock<Option<Arc<dyn ServerCertVerifier>>> = LazyLock::new(|| {
    let provider = Arc::new(aws_lc_rs::default_provider());
    Some(Arc::new(
        rustls_platform_verifier::Verifier::new(provider).ok()?,
    ))
});

/// Accepts what `standard` accepts, and a trusted CA certificate as the server's own.
#[derive(Debug)]
struct StorageVerifier {
    standard: Arc<dyn ServerCertVerifier>,
    /// `None` stands for the system's certificates.
    bundle: Option<Vec<CertificateDer<'static>>>,
}

/// Accepts any certificate and keeps it, which `reqwest` does not do behind a proxy. Never send keys
/// with it.
#[derive(Debug, Default)]
pub(super) struct CertificateRecorder(pub(super) OnceLock<Vec<u8>>);

/// Makes a client verify servers as `trust` requires.
pub(super) fn configure(
    builder: ClientBuilder,
    trust: &TlsTrust,
) -> Result<ClientBuilder, Failure> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = match trust {
        // If the storage's CA bundle was not read, there is nothing to verify against. Callers must
        // not send credentials then.
        TlsTrust::Any | TlsTrust::UnreadBundle { .. } => {
            return Ok(builder.tls_danger_accept_invalid_certs(true));
        }
        TlsTrust::System => StorageVerifier::for_system().ok_or_else(|| {
            external(
                "no certificates of authorities are on this machine, so no server can be trusted",
            )
        }),
        TlsTrust::Bundle(pem) => StorageVerifier::for_bundle(pem, &provider)
            .ok_or_else(|| refused("the CA bundle holds no certificate in PEM")),
    };
    let verifier =
        verifier.map_err(|failure| failure.hint(Hint::flag(Flag::CA_FILE, placeholder("FILE"))))?;

    Ok(with_verifier(builder, Arc::new(verifier)))
}

pub(super) fn with_verifier(
    builder: ClientBuilder,
    verifier: Arc<dyn ServerCertVerifier>,
) -> ClientBuilder {
    let mut config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("the default provider supports the default versions")
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    builder.tls_backend_preconfigured(config)
}

impl StorageVerifier {
    fn for_system() -> Option<Self> {
        Some(Self {
            standard: SYSTEM_VERIFIER.clone()?,
            bundle: None,
        })
    }

    fn for_bundle(pem: &[u8], provider: &Arc<CryptoProvider>) -> Option<Self> {
        let bundle: Vec<_> = CertificateDer::pem_slice_iter(pem)
            .collect::<Result<_, _>>()
            .ok()?;
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(bundle.iter().cloned());

        let builder =
            WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(provider));
        Some(Self {
            standard: builder.build().ok()?,
            bundle: Some(bundle),
        })
    }

    fn trusted_certificates(&self) -> &[CertificateDer<'static>] {
        match &self.bundle {
            Some(bundle) => bundle,
            None => &SYSTEM_CERTIFICATES,
        }
    }
}

impl ServerCertVerifier for StorageVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let result = self.standard.verify_server_cert(
            end_entity,
            intermediates,
            server_name,
            ocsp_response,
            now,
        );
        if result.is_err()
            && let Some(certificate) = parse_ca_certificate(end_entity)
        {
            let fields = certificate.tbs_certificate();
            if self.trusted_certificates().contains(end_entity) {
                check_validity_and_purpose(fields, now)?;
                verify_server_name(&ParsedCertificate::try_from(end_entity)?, server_name)?;
                return Ok(ServerCertVerified::assertion());
            }
            if fields.subject() == fields.issuer() {
                return Err(CertificateError::UnknownIssuer.into());
            }
        }
        result
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

impl ServerCertVerifier for CertificateRecorder {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.0.get_or_init(|| end_entity.to_vec());
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        aws_lc_rs::default_provider()
            .signature_verification_algorithms
            .supported_schemes()
    }
}

/// Returns `None` unless the certificate has `CA:TRUE`.
fn parse_ca_certificate(der: &[u8]) -> Option<CertificateInner<Raw>> {
    let certificate = CertificateInner::<Raw>::from_der(der).ok()?;
    let (_is_critical, constraints) = certificate
        .tbs_certificate()
        .get_extension::<BasicConstraints>()
        .ok()??;
    constraints.ca.then_some(certificate)
}

fn check_validity_and_purpose(
    fields: &TbsCertificateInner<Raw>,
    time: UnixTime,
) -> Result<(), CertificateError> {
    let not_before = UnixTime::since_unix_epoch(fields.validity().not_before.to_unix_duration());
    let not_after = UnixTime::since_unix_epoch(fields.validity().not_after.to_unix_duration());
    if time < not_before {
        return Err(CertificateError::NotValidYetContext { time, not_before });
    }
    if time > not_after {
        return Err(CertificateError::ExpiredContext { time, not_after });
    }

    match fields.get_extension::<ExtendedKeyUsage>() {
        Ok(None) => Ok(()),
        Ok(Some((_, ExtendedKeyUsage(purposes)))) if purposes.contains(&ID_KP_SERVER_AUTH) => {
            Ok(())
        }
        _ => Err(CertificateError::InvalidPurpose),
    }
}
