//! The S3 probe and the Kubernetes client accept P-521 keys and ECDSA signatures with SHA-512.
//!
//! The certificates come from `openssl`: `rcgen` cannot combine SHA-512 with P-256 or P-384.

use std::sync::Arc;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, SupportedProtocolVersion};
use serde_json::{Value, json};

use crate::support::exit_code::EXTERNAL;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::TestRepo;
use crate::support::s3::{FakeS3, KEY_VARIABLES};

#[derive(Debug)]
struct Algorithms {
    ca_curve: &'static str,
    server_curve: &'static str,
    digest: &'static str,
}

const CASES: [Algorithms; 5] = [
    Algorithms {
        ca_curve: "prime256v1",
        server_curve: "secp521r1",
        digest: "sha256",
    },
    Algorithms {
        ca_curve: "secp521r1",
        server_curve: "prime256v1",
        digest: "sha256",
    },
    Algorithms {
        ca_curve: "secp521r1",
        server_curve: "secp521r1",
        digest: "sha512",
    },
    Algorithms {
        ca_curve: "prime256v1",
        server_curve: "prime256v1",
        digest: "sha512",
    },
    Algorithms {
        ca_curve: "secp384r1",
        server_curve: "secp384r1",
        digest: "sha512",
    },
];

/// Writes `server.pem`, its issuer `ca.pem`, and `other.pem`, a CA with the same name and another
/// key.
fn create_certificates(repo: &TestRepo, algorithms: &Algorithms) {
    let Algorithms {
        ca_curve,
        server_curve,
        digest,
    } = algorithms;
    let script = format!(
        "for ca in ca other; do
            openssl ecparam -genkey -noout -name {ca_curve} -out $ca.key
            openssl req -x509 -new -{digest} -key $ca.key -subj /CN=ca -out $ca.pem
        done
        echo subjectAltName=IP:127.0.0.1 > extensions
        openssl ecparam -genkey -noout -name {server_curve} -out server.key
        openssl req -new -key server.key -subj /CN=server |
            openssl x509 -req -{digest} -CA ca.pem -CAkey ca.key -set_serial 1 -extfile extensions -out server.pem"
    );

    let output = repo
        .command("sh")
        .args(["-ec", &script])
        .current_dir(repo.temp_dir())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Returns a TLS configuration with the certificate from [`create_certificates`].
fn server_config(repo: &TestRepo, version: &'static SupportedProtocolVersion) -> ServerConfig {
    let certificate = CertificateDer::from_pem_file(repo.temp_dir().join("server.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(repo.temp_dir().join("server.key")).unwrap();
    let builder = ServerConfig::builder_with_provider(Arc::new(
        rustls::crypto::aws_lc_rs::default_provider(),
    ));
    let builder = builder
        .with_protocol_versions(&[version])
        .unwrap()
        .with_no_client_auth();
    builder.with_single_cert(vec![certificate], key).unwrap()
}

#[test_with::executable(openssl)]
#[test]
fn the_probe_verifies_each_algorithm() {
    let repo = TestRepo::empty();

    for algorithms in &CASES {
        create_certificates(&repo, algorithms);

        for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
            let url = FakeS3::start_tls(server_config(&repo, version)).probe_url();

            for (ca, is_trusted) in [("../ca.pem", true), ("../other.pem", false)] {
                let args = [
                    "diagnose",
                    "--probe",
                    &url,
                    "--ca-file",
                    ca,
                    "--format",
                    "json",
                ];

                let run = repo.leeward_with_env(&args, &KEY_VARIABLES);
                let report = run.json();
                assert_eq!(
                    report["cause"] == "Healthy",
                    is_trusted,
                    "{algorithms:?}, {version:?}: {run:?}"
                );
            }
        }
    }
}

#[test_with::executable(openssl)]
#[test]
fn the_kubernetes_client_verifies_each_algorithm() {
    let repo = TestRepo::gitops();
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "cluster1", "namespace": "pxc-a"},
        "spec": {"crVersion": "1.20.0"},
    });
    let api = FakeKubeApi::start(vec![cluster]);
    let path = repo.temp_dir().join("kubeconfig");
    let mut kubeconfig: Value = serde_yaml::from_str(&api.kubeconfig()).unwrap();

    // The client also has to load a client key on each curve.
    kubeconfig["users"][0]["user"] =
        json!({"client-certificate": "server.pem", "client-key": "server.key"});

    for algorithms in &CASES {
        create_certificates(&repo, algorithms);
        let url = api.listen_tls(server_config(&repo, &rustls::version::TLS13));

        for (ca, code) in [("ca.pem", 0), ("other.pem", EXTERNAL)] {
            kubeconfig["clusters"][0]["cluster"] =
                json!({"server": url, "certificate-authority": ca});
            std::fs::write(&path, kubeconfig.to_string()).unwrap();

            let run = repo.leeward(&[
                "backups",
                "--cluster",
                "pxc-a/cluster1",
                "--kubeconfig",
                path.to_str().unwrap(),
            ]);
            assert_eq!(run.code, code, "{algorithms:?}: {run:?}");
        }
    }
}
