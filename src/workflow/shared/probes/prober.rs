//! Probes storages with the keys in a cluster's Secrets, and asks MinIO when a key expires.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use leeward_adapters::kubernetes::{KubeClient, ListResult};
use leeward_adapters::s3::{
    MinioAdmin, S3Credentials, S3Location, StorageProbe, TlsTrust, test_object_name,
};
use leeward_adapters::threads::memo::Memo;
use leeward_core::diagnose::{Cause, diagnose_probe};
use leeward_core::failure::{Failure, FailureKind};
use leeward_core::model::backup::Storage;
use leeward_core::model::finding::ids;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::model::probe::ProbeLog;
use leeward_core::preview::restore::TlsProbe;
use leeward_core::readiness::{CheckKind, CheckResult, Health, KeyExpiry, Readiness, check_access};
use secrecy::ExposeSecret as _;
use sha2::{Digest as _, Sha256};

use super::{RunClock, list_storage_classes};
use crate::state::ProbeCache;
use crate::state::sites::ClusterStorages;
use crate::workflow::shared::integrity::StorageKeys;

pub(crate) const SECRET_ACCESS_HINT: &str = "for the jobs, run `leeward rbac --script | sh`; for another account, grant `get` on the Secrets of the storages and targets by name";
const IGNORED_TOKEN_HINT: &str =
    "use a key without `AWS_SESSION_TOKEN`, which backups ignore before `crVersion` 1.20.0";

/// The server, its site, and a digest of the access key.
type KeyId = (String, Option<SiteAccess>, Vec<u8>);

pub(crate) struct Prober {
    pub(super) keys: StorageKeys,

    clock: RunClock,
    cache: Arc<ProbeCache>,
    /// By context.
    storage_classes: Memo<Option<String>, ListResult>,
    key_expiries: Mutex<BTreeMap<KeyId, KeyExpiry>>,
}

pub(crate) struct ProbedStorage {
    pub(crate) location: S3Location,
    pub(crate) log: ProbeLog,
    /// The keys that were sent, or the reason why none were.
    credentials: Result<S3Credentials, RequestError>,
    uses_cloud_credentials: bool,
    /// Whether the key was refused, and its Secret has a session token that backups ignore.
    lacks_token: bool,
}

impl Prober {
    pub(crate) fn new(keys: StorageKeys, clock: RunClock, cache: Arc<ProbeCache>) -> Self {
        Self {
            keys,
            clock,
            cache,
            storage_classes: Memo::default(),
            key_expiries: Mutex::default(),
        }
    }

    /// Probes a storage. Without keys, that still tests the connection and reads the certificate.
    ///
    /// # Errors
    /// Fails if no request can be sent.
    pub(crate) fn probe<'a>(
        &self,
        cluster: impl Into<Option<ClusterStorages<'a>>>,
        storage: &Storage,
        writes: bool,
    ) -> Result<ProbedStorage, RequestError> {
        self.probe_at(cluster.into(), storage, writes, None)
    }

    /// Like [`Self::probe`], but connects only to `address` if there is one.
    fn probe_at(
        &self,
        cluster: Option<ClusterStorages<'_>>,
        storage: &Storage,
        writes: bool,
        address: Option<SocketAddr>,
    ) -> Result<ProbedStorage, RequestError> {
        let to_error = |failure: Failure| {
            let reason = match failure.kind {
                FailureKind::External => ErrorReason::CannotTell,
                FailureKind::Usage | FailureKind::Refused => ErrorReason::Rejected,
            };
            RequestError::new(reason, failure.message)
        };
        let location = self.keys.locate(cluster, storage)?;
        let from_cloud = self.keys.cloud_credentials(cluster, storage, &location);
        let uses_cloud_credentials = matches!(from_cloud, Some(Ok(_)));
        let mut credentials = from_cloud.unwrap_or_else(|| self.keys.credentials(cluster, storage));
        if let TlsTrust::UnreadBundle { secret, key } = &location.trust
            && location.uses_tls()
            && let Some(Err(error)) = self.keys.read_ca(cluster, secret, key)
        {
            credentials = Err(error);
        }

        let test_object = writes.then(test_object_name).transpose();
        let mut request = StorageProbe {
            location,
            keys: credentials.clone().map_err(|_| "no key".to_owned()),
            test_object: test_object.map_err(to_error)?,
            is_new_target: false,
            address,
        };
        let send = |request: &StorageProbe| {
            self.cache
                .probe_one(request, self.keys.timeout, self.clock.now())
                .map_err(to_error)
        };
        let mut log = send(&request)?;

        // If the storage rejects this machine's cloud credentials, probe again without a key. The
        // pods have another identity, so that rejection must not count against the storage.
        if uses_cloud_credentials && diagnose_probe(&log).cause.is_credential_failure() {
            let message = format!(
                "`{}` rejects the cloud credentials of this machine; the pods have their own",
                storage.name
            );
            credentials = Err(RequestError::new(ErrorReason::CannotTell, message)
                .hint("check them with `aws sts get-caller-identity`, and give that identity access to the bucket"));
            request.keys = Err("no key".to_owned());
            log = send(&request)?;
        }

        let with_token = cluster.map(ClusterStorages::with_session_token);
        let lacks_token = credentials.as_ref().is_ok_and(|sent| sent.token.is_none())
            && diagnose_probe(&log).cause.is_credential_failure()
            && self
                .keys
                .credentials(with_token, storage)
                .is_ok_and(|keys| keys.token.is_some());

        Ok(ProbedStorage {
            location: request.location,
            log,
            credentials,
            uses_cloud_credentials,
            lacks_token,
        })
    }

    /// Returns whether `target` is on the server of `source`, whatever their host names are.
    ///
    /// One address can lead to several servers, as with an ingress. So the target's bucket and key must
    /// also work under the other name. That request is pinned to the target's address, so that
    /// another answer from DNS cannot lead the key elsewhere.
    pub(crate) fn is_same_server(
        &self,
        cluster: ClusterStorages<'_>,
        source: &Storage,
        target: &Storage,
    ) -> bool {
        let address_of = |storage| self.probe(cluster, storage, false).ok()?.log.address;
        let address = address_of(source);
        if address.is_none() || address != address_of(target) {
            return false;
        }

        let mut renamed = target.clone();
        renamed.value["s3"]["endpointUrl"] = source.url_and_bucket().0.into();
        self.probe_at(Some(cluster), &renamed, false, address)
            .is_ok_and(|probed| probed.health() == Health::Works)
    }

    /// Lists the `StorageClasses` of a site once.
    pub(crate) fn storage_classes(&self, client: &KubeClient) -> Arc<ListResult> {
        let context = client.context().map(str::to_owned);
        self.storage_classes
            .get_or_init(context, || list_storage_classes(client))
    }

    /// Tests the certificates of storages. A probe that fails for another reason has no result.
    pub(crate) fn probe_tls(
        &self,
        cluster: ClusterStorages<'_>,
        storages: Vec<Storage>,
    ) -> Vec<TlsProbe> {
        let probe = |storage| {
            let health = self
                .probe(cluster, &storage, false)
                .map_or(Health::NotProbed, |probed| probed.health());
            let is_trusted = health == Health::Works;
            let is_rejected = matches!(
                health.fault(),
                Some(Cause::TlsExpired | Cause::TlsNameMismatch | Cause::TlsUnknownCa)
            );
            (is_trusted || is_rejected).then_some(TlsProbe {
                storage,
                is_trusted,
            })
        };
        storages.into_iter().filter_map(probe).collect()
    }

    /// Asks for the expiry of a key that the server has accepted.
    pub(crate) fn key_expiry(&self, probed: &ProbedStorage) -> KeyExpiry {
        if probed.uses_cloud_credentials {
            return KeyExpiry::Unknown;
        }
        // The server does not report the expiry of a session token.
        let Ok(credentials @ S3Credentials { token: None, .. }) = &probed.credentials else {
            return KeyExpiry::Unknown;
        };
        let digest = Sha256::digest(credentials.access_key.expose_secret());
        let (server, site) = probed.location.endpoint.server_on_site();
        let id = (server, site, digest.to_vec());

        // Hold the lock during the request, so that only one runs at a time. Decrypting a response
        // takes 64 MiB of memory.
        let mut known = self
            .key_expiries
            .lock()
            .expect("no thread panics with the lock");
        *known.entry(id).or_insert_with(|| {
            MinioAdmin::connect(
                &self.cache.forwards,
                &probed.location,
                credentials,
                self.keys.timeout,
                self.clock.now(),
            )
            .and_then(|admin| admin.own_expiry())
            .map_or(KeyExpiry::Unknown, |time| {
                time.map_or(KeyExpiry::Never, KeyExpiry::At)
            })
        })
    }
}

impl ProbedStorage {
    /// Names the key that was sent, or says why there was none.
    pub(super) fn describe_key(&self, reads_secrets: bool) -> Result<&str, &str> {
        match &self.credentials {
            Ok(_) if self.uses_cloud_credentials => Ok("this machine's cloud identity"),
            Ok(_) if reads_secrets => Ok("the Secret's key"),
            Ok(_) => Ok("the key of `--credentials`"),
            Err(error) if error.reason == ErrorReason::NotRequested && !reads_secrets => {
                Err("`readSecrets` is off")
            }
            Err(error) => Err(&error.message),
        }
    }

    pub(crate) fn health(&self) -> Health {
        let lacks_key = self.credentials.as_ref().is_err_and(|error| {
            matches!(error.reason, ErrorReason::Absent | ErrorReason::Rejected)
        });
        match Health::from_probe(&self.log) {
            Health::Responds if lacks_key => Health::Fails(Cause::SecretMissing),
            health => health,
        }
    }

    /// Checks that the storage accepts the key. Messages call the storage `name`.
    pub(crate) fn check_access(
        &self,
        check: CheckKind,
        name: &str,
        storage: &Storage,
    ) -> CheckResult {
        let mut verdict = check_access(check, name, storage, &self.log);
        if let Some(result) = &mut verdict
            && result.state == Readiness::Ready
            && self.uses_cloud_credentials
        {
            result.message.push_str(
                "; that is this machine's cloud identity, and the role of the pods was not tested",
            );
        }
        if self.lacks_token {
            verdict = verdict.map(|result| result.hint(IGNORED_TOKEN_HINT));
        }
        match &self.credentials {
            Ok(_) => verdict.unwrap_or_else(|| {
                check.cannot_tell(format!(
                    "`{name}` gave a response that leeward does not know"
                ))
            }),
            Err(error) if error.reason == ErrorReason::Absent => check
                .not_ready(ids::SECRET_MISSING, &error.message)
                .hint("create it in the cluster's namespace"),
            Err(error) if error.reason == ErrorReason::Rejected => check
                .not_ready(ids::SECRET_INCOMPLETE, &error.message)
                .hint("correct the entries of the Secret"),
            Err(error) if error.reason == ErrorReason::Forbidden => verdict
                .unwrap_or_else(|| check.cannot_tell(&error.message).hint(SECRET_ACCESS_HINT)),
            Err(error) => verdict.unwrap_or_else(|| check.prevented_by(&error.clone().into())),
        }
    }
}

/// Reports an error of [`Prober::probe`].
pub(crate) fn report_unsent_probe(
    check: CheckKind,
    name: &str,
    error: RequestError,
) -> CheckResult {
    if error.reason != ErrorReason::Rejected {
        return check.prevented_by(&error.into());
    }
    check
        .not_ready("settings-invalid", format!("`{name}`: {}", error.message))
        .hint("correct its address, or the Secret with its key or CA")
}
