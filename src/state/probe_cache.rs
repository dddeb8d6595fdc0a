//! Shares probes between the clusters of a run.
//!
//! A server that does not respond is probed once. One that responds is probed once for each bucket,
//! prefix and key, because its policies can differ for each.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::kubernetes::PortForwards;
use leeward_adapters::s3::{AddressingStyle, StalledServers, StorageProbe, probe};
use leeward_adapters::threads::memo::Memo;
use leeward_adapters::threads::parallel;
use leeward_core::failure::Failure;
use leeward_core::model::finding::Finding;
use leeward_core::model::probe::ProbeLog;
use leeward_core::redact::Resolved;
use secrecy::ExposeSecret as _;
use sha2::{Digest as _, Sha256};

type ProbeResult = Result<ProbeLog, Failure>;

/// The time limit for further probes of a server on which one has timed out. Such a server may answer
/// its health checks, and hang on every bucket.
const TIMEOUT_AFTER_STALL: Duration = Duration::from_secs(2);

pub(crate) struct ProbeCache {
    pub(crate) forwards: PortForwards,
    /// The first probe of each server.
    by_server: Memo<String, ProbeResult>,
    by_request: Memo<Vec<u8>, ProbeResult>,
    pub(crate) stalled: StalledServers,
    /// By their message, so that each appears once and in a stable order.
    proxy_findings: Mutex<BTreeMap<String, Finding>>,
}

impl ProbeCache {
    pub(crate) fn new(forwards: &PortForwards) -> Self {
        Self {
            forwards: forwards.clone(),
            by_server: Memo::default(),
            by_request: Memo::default(),
            stalled: StalledServers::default(),
            proxy_findings: Mutex::default(),
        }
    }

    /// Like [`probe`], but reuses earlier results.
    pub(crate) fn probe(
        &self,
        requests: &[StorageProbe],
        timeout: Duration,
        now: Timestamp,
    ) -> Vec<ProbeResult> {
        parallel::map_on_threads(requests.len(), requests, |request| {
            self.probe_one(request, timeout, now)
        })
    }

    pub(crate) fn probe_one(
        &self,
        request: &StorageProbe,
        timeout: Duration,
        now: Timestamp,
    ) -> ProbeResult {
        let send = || {
            let result = self
                .by_request
                .get_or_init(request_key(request), || self.send(request, timeout, now));
            ProbeResult::clone(&result)
        };

        match &*self.by_server.get_or_init(server_key(request), send) {
            Ok(log) if !log.has_response() => Ok(log.clone()),
            _ => send(),
        }
    }

    fn send(&self, request: &StorageProbe, mut timeout: Duration, now: Timestamp) -> ProbeResult {
        if self.stalled.contains(&request.location) {
            timeout = timeout.min(TIMEOUT_AFTER_STALL);
        }

        let started = Instant::now();
        let result = probe(&self.forwards, std::slice::from_ref(request), timeout, now).remove(0);
        if started.elapsed() >= timeout {
            self.stalled.insert(&request.location);
        }
        let server = Resolved::new(request.location.endpoint.authority());
        if let Ok(log) = &result
            && let Some(finding) = log.proxy_finding(&server.to_string())
        {
            self.lock_proxy_findings()
                .insert(finding.message.clone(), finding);
        }
        result
    }

    /// Returns a finding for each server that was probed through a proxy.
    pub(crate) fn proxy_findings(&self) -> Vec<Finding> {
        self.lock_proxy_findings().values().cloned().collect()
    }

    fn lock_proxy_findings(&self) -> MutexGuard<'_, BTreeMap<String, Finding>> {
        self.proxy_findings
            .lock()
            .expect("no thread panics with the lock")
    }
}

/// Returns the settings that decide whether a request gets a response.
fn server_key(request: &StorageProbe) -> String {
    let location = &request.location;
    let bucket_in_host = (location.style == AddressingStyle::Host).then_some(&location.bucket);
    format!(
        "{:?}",
        (
            &location.endpoint,
            request.address,
            bucket_in_host,
            &location.trust
        )
    )
}

/// Returns a digest of everything that a probe sends or logs, so that the map holds no key.
fn request_key(request: &StorageProbe) -> Vec<u8> {
    let origin = request.keys.as_ref().map(|keys| &keys.origin);
    let writes = request.test_object.is_some();
    let mut digest = Sha256::new();
    digest.update(format!(
        "{:?}",
        (&request.location, request.address, origin, writes)
    ));
    if let Ok(keys) = &request.keys {
        for secret in [&keys.access_key, &keys.secret_key]
            .into_iter()
            .chain(&keys.token)
        {
            digest.update([0]);
            digest.update(secret.expose_secret());
        }
    }
    digest.finalize().to_vec()
}
