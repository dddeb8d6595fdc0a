//! The S3 servers of a calendar, and their faults.

use std::cell::RefCell;
use std::sync::{Arc, Mutex};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd,
};
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use serde_json::Value;

use super::port::Port;
use crate::advance::judge::truth::{Condition, ServerName};
use crate::support::object_store::ObjectStore;
use crate::support::s3::{FakeS3, s3_error};
use crate::support::stored_backup::Objects;

pub(super) const ORIGINAL: ServerName = "old";
/// The server to which a team may point the storages of [`ORIGINAL`].
pub(super) const REBUILT: ServerName = "rebuilt";
/// The server of an additional schedule.
pub(super) const OFFSITE: ServerName = "offsite";
pub(super) const BINLOGS: ServerName = "logs";
pub(super) const TARGET: ServerName = "new";
pub(super) const SPARE: ServerName = "spare";
/// The only bucket of each server.
pub(super) const BUCKET: &str = "pxc";

type Authority = CertifiedIssuer<'static, KeyPair>;

pub(super) struct Storage {
    pub(super) name: ServerName,
    pub(super) endpoint: String,
    pub(super) store: ObjectStore,
    port: RefCell<Port>,
    condition: Arc<Mutex<Condition>>,
    /// The paths of the backups whose objects are listed, but cannot be downloaded.
    pub(super) unreadable: Arc<Mutex<Vec<String>>>,
}

impl Storage {
    /// Starts a server. Only the original one uses TLS.
    fn start(name: ServerName, authority: &Authority) -> Self {
        let condition = Arc::new(Mutex::new(Condition::Up));
        let server = if name == ORIGINAL {
            FakeS3::start_tls(configure_tls(authority, Arc::clone(&condition)))
        } else {
            FakeS3::start()
        };

        let shared = Arc::clone(&condition);
        let unreadable = Arc::new(Mutex::new(Vec::<String>::new()));
        let paths = Arc::clone(&unreadable);
        let store = ObjectStore::behind(server.with_rule(move |request| {
            match (*shared.lock().unwrap(), request.method.as_str()) {
                (Condition::Full, "PUT") => Some(s3_error(507, "XMinioStorageFull")),
                (_, "GET") if is_below(&request.path, &paths.lock().unwrap()) => {
                    Some(s3_error(500, "InternalError"))
                }
                _ => None,
            }
        }));
        store.put(BUCKET, Objects::new());

        let mut port = Port::reserve();
        port.open(&store.s3.server);
        let scheme = if name == ORIGINAL { "https" } else { "http" };
        Self {
            name,
            endpoint: format!("{scheme}://{}", port.address),
            store,
            port: RefCell::new(port),
            condition,
            unreadable,
        }
    }

    pub(super) fn is_target(&self) -> bool {
        [TARGET, SPARE].contains(&self.name)
    }

    pub(super) fn condition(&self) -> Condition {
        *self.condition.lock().unwrap()
    }

    pub(super) fn set_condition(&self, condition: Condition) {
        *self.condition.lock().unwrap() = condition;
        match condition {
            Condition::Down => self.port.borrow_mut().close(),
            _ => self.port.borrow_mut().open(&self.store.s3.server),
        }
    }

    pub(super) fn delete(&self, prefix: &str) {
        self.store.change(BUCKET, |objects| {
            objects.retain(|key, _| !key.starts_with(prefix));
        });
    }

    /// Returns the log of a backup pod that cannot upload.
    pub(super) fn backup_error(&self) -> Option<String> {
        let url = format!("{}/{BUCKET}?list-type=2", self.endpoint);
        match self.condition() {
            Condition::Up => None,
            Condition::Full => Some("xbcloud: S3 error message: XMinioStorageFull".to_owned()),
            Condition::CertificateExpired => Some(format!(
                "SSL validation failed for {url} [SSL: CERTIFICATE_VERIFY_FAILED] certificate verify \
                 failed: certificate has expired (_ssl.c:1006)"
            )),
            _ => Some(format!("Could not connect to the endpoint URL: \"{url}\"")),
        }
    }

    /// Returns what a binlog collector logs if it cannot upload.
    pub(super) fn collector_error(&self) -> Option<String> {
        let cause = match self.condition() {
            Condition::Up => return None,
            Condition::Full => {
                return Some("put binlog object: Storage backend has reached its minimum free drive threshold.".to_owned());
            }
            Condition::CertificateExpired => {
                "x509: certificate has expired or is not yet valid".to_owned()
            }
            _ => format!(
                "dial tcp {}: connect: connection refused",
                self.port.borrow().address
            ),
        };
        Some(format!(
            "new collector: new storage manager: failed to check if bucket exists: Head \"{}/{BUCKET}/\": {cause}",
            self.endpoint
        ))
    }
}

fn is_below(url_path: &str, folders: &[String]) -> bool {
    let path = url_path.replace("%3A", ":");
    folders.iter().any(|folder| path.contains(folder))
}

pub(super) struct Storages {
    pub(super) all: [Storage; 6],
    pub(super) authority: Authority,
}

impl Storages {
    pub(super) fn start() -> Self {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters
            .distinguished_name
            .push(DnType::CommonName, "Test CA");
        let authority = Authority::self_signed(parameters, KeyPair::generate().unwrap()).unwrap();
        let all = [ORIGINAL, REBUILT, OFFSITE, BINLOGS, TARGET, SPARE]
            .map(|name| Storage::start(name, &authority));
        Self { all, authority }
    }

    pub(super) fn get(&self, name: ServerName) -> &Storage {
        self.all
            .iter()
            .find(|storage| storage.name == name)
            .unwrap()
    }

    /// Resolves the name of a storage in the manifest of a cluster.
    pub(super) fn locate(&self, manifest: &Value, name: &Value) -> Location {
        let s3 = &manifest["spec"]["backup"]["storages"][name.as_str().unwrap()]["s3"];
        let storage = self
            .all
            .iter()
            .find(|storage| s3["endpointUrl"] == storage.endpoint);
        let (_, folder) = s3["bucket"].as_str().unwrap().split_once('/').unwrap();
        Location {
            server: storage.unwrap().name,
            folder: folder.to_owned(),
            s3: s3.clone(),
        }
    }
}

#[derive(Clone, PartialEq)]
pub(super) struct Location {
    pub(super) server: ServerName,
    pub(super) folder: String,
    /// The settings of the storage.
    pub(super) s3: Value,
}

#[derive(Debug)]
struct Certificates {
    valid: Arc<CertifiedKey>,
    expired: Arc<CertifiedKey>,
    condition: Arc<Mutex<Condition>>,
}

impl ResolvesServerCert for Certificates {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(match *self.condition.lock().unwrap() {
            Condition::CertificateExpired => Arc::clone(&self.expired),
            _ => Arc::clone(&self.valid),
        })
    }
}

fn configure_tls(authority: &Authority, condition: Arc<Mutex<Condition>>) -> ServerConfig {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let issue_until = |year| {
        let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
        parameters.not_after = date_time_ymd(year, 1, 1);
        let key = KeyPair::generate().unwrap();
        let chain = vec![parameters.signed_by(&key, authority).unwrap().into()];
        let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
        Arc::new(CertifiedKey::from_der(chain, key, &provider).unwrap())
    };

    // TLS uses the machine's clock, so the dates have to hold for both clocks.
    let certificates = Certificates {
        valid: issue_until(2200),
        expired: issue_until(2020),
        condition,
    };
    ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(certificates))
}
