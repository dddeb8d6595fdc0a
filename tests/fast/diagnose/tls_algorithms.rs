//! The S3 probe and the Kubernetes client accept P-521 keys and ECDSA signatures with SHA-512.
//!
//! The certificates come from `openssl`: `rcgen` cannot combine SHA-512 with P-256 or P-384.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned, SupportedProtocolVersion};
use serde_json::{Value, json};

use crate::diagnose::probe as diagnose_probe;
use crate::kubernetes::static_api as api;
use crate::support::repo::World;

#[derive(Debug)]
struct Algorithms {
    ca_curve: &'static str,
    server_curve: &'static str,
    digest: &'static str,
}

const CASES: [Algorithms; 5] = [
    Algorithms { ca_curve: "prime256v1", server_curve: "secp521r1", digest: "sha256" },
    Algorithms { ca_curve: "secp521r1", server_curve: "prime256v1", digest: "sha256" },
    Algorithms { ca_curve: "secp521r1", server_curve: "secp521r1", digest: "sha512" },
    Algorithms { ca_curve: "prime256v1", server_curve: "prime256v1", digest: "sha512" },
    Algorithms { ca_curve: "secp384r1", server_curve: "secp384r1", digest: "sha512" },
];

/// Writes `server.pem`, its issuer `ca.pem`, and `other.pem`, a CA with the same name and another key.
fn create_certificates(world: &World, algorithms: &Algorithms) {
    let Algorithms { ca_curve, server_curve, digest } = algorithms;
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

    let output = world.command("sh").args(["-ec", &script]).current_dir(world.top()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Starts a TLS proxy in front of an HTTP server and returns the URL through the proxy.
fn start_proxy(world: &World, url: &str, version: &'static SupportedProtocolVersion) -> String {
    let certificate = CertificateDer::from_pem_file(world.top().join("server.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(world.top().join("server.key")).unwrap();
    let builder = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    let builder = builder.with_protocol_versions(&[version]).unwrap().with_no_client_auth();
    let config = Arc::new(builder.with_single_cert(vec![certificate], key).unwrap());

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let backend = url.split('/').nth(2).unwrap().to_owned();
    let proxied = url.replace(&format!("http://{backend}"), &format!("https://{}", listener.local_addr().unwrap()));

    std::thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            let stream = StreamOwned::new(ServerConnection::new(Arc::clone(&config)).unwrap(), socket);
            let backend = backend.clone();
            std::thread::spawn(move || forward_requests(stream, &backend));
        }
    });

    proxied
}

/// Forwards requests without a body until the client disconnects.
fn forward_requests(stream: StreamOwned<ServerConnection, TcpStream>, backend: &str) -> io::Result<()> {
    let mut client = BufReader::new(stream);
    let mut request = String::new();

    while client.read_line(&mut request)? > 0 {
        if request.ends_with("\r\n\r\n") {
            let mut server = TcpStream::connect(backend)?;
            server.write_all(request.as_bytes())?;
            server.shutdown(Shutdown::Write)?;
            io::copy(&mut server, client.get_mut())?;
            request.clear();
        }
    }

    Ok(())
}

#[test]
fn the_probe_verifies_each_algorithm() {
    let world = World::empty();
    let (backend, _) = diagnose_probe::server(Box::new(diagnose_probe::sound));

    for algorithms in &CASES {
        create_certificates(&world, algorithms);

        for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
            let url = start_proxy(&world, &backend, version);

            for (ca, is_trusted) in [("../ca.pem", true), ("../other.pem", false)] {
                let args = ["diagnose", "--probe", &url, "--ca-file", ca, "--format", "json"];
                let run = world.leeward_with(&args, &diagnose_probe::KEYS);
                let report: Value = serde_json::from_str(&run.stdout).unwrap();
                assert_eq!(report["cause"] == "Healthy", is_trusted, "{algorithms:?}, {version:?}: {run:?}");
            }
        }
    }
}

#[test]
fn the_kubernetes_client_verifies_each_algorithm() {
    let world = World::gitops();
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "cluster1", "namespace": "pxc-a"}, "spec": {"crVersion": "1.20.0"},
    });
    let responses = [
        (api::path("pxc-a", "perconaxtradbclusters", "cluster1"), cluster),
        (api::path("pxc-a", "perconaxtradbclusterbackups", ""), api::backups(&[])),
    ];
    let path = api::server(&world, responses);
    let mut kubeconfig: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let backend = kubeconfig["clusters"][0]["cluster"]["server"].as_str().unwrap().to_owned();

    // The client also has to load a client key on each curve.
    kubeconfig["users"][0]["user"] = json!({"client-certificate": "server.pem", "client-key": "server.key"});

    for algorithms in &CASES {
        create_certificates(&world, algorithms);
        let url = start_proxy(&world, &backend, &rustls::version::TLS13);

        for (ca, code) in [("ca.pem", 0), ("other.pem", 4)] {
            kubeconfig["clusters"][0]["cluster"] = json!({"server": url, "certificate-authority": ca});
            std::fs::write(&path, kubeconfig.to_string()).unwrap();

            let run =
                world.leeward(&["backups", "--cluster", "pxc-a/cluster1", "--kubeconfig", path.to_str().unwrap()]);
            assert_eq!(run.code, code, "{algorithms:?}: {run:?}");
        }
    }
}
