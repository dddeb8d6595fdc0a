//! Probes S3 storages from this machine with the requests that a backup makes. Each probe produces a log.
//!
//! Pods may reach a storage differently than this machine does, so the report lists probes and pod logs separately.

mod credentials;
mod failing_storage;
mod storages;

use jiff::Timestamp;

use super::input::LogInput;
use super::{DiagnosisSubject, ProbeOptions};
use crate::diagnose::{self, Log, Observed, PROBE};
use crate::s3::{Ask, Place, Trust, probe};
use crate::workflow::declared_clusters::Git;
use crate::workflow::files::certificates;
pub(super) use credentials::StorageSecrets;
use credentials::{DefaultKeys, NO_KEY};
use storages::probe_storages;

pub(super) fn probe_url(url: &str, options: &ProbeOptions, now: Timestamp) -> anyhow::Result<LogInput> {
    let trust = match certificates(options.ca_file.as_deref())? {
        _ if options.skips_tls_verification => Trust::Any,
        Some(pem) => Trust::Bundle(pem),
        None => Trust::Machine,
    };
    let location = Place::parse(url, &options.region, trust)?;
    let defaults = DefaultKeys::read(options)?;
    let keys = defaults.file.or(defaults.environment).ok_or_else(|| NO_KEY.to_owned());
    let mut request = Ask { place: location, keys, marker: test_object_name(options)?, as_target: options.as_target };

    let send = |request: &Ask| probe(std::slice::from_ref(request), options.timeout, now).remove(0);
    let mut log = send(&request)?;

    // A server may respond with the region that it expects. A new target can simply use that region.
    if let Some(region) = log.region.take()
        && options.as_target
        && region != request.place.region
    {
        request.place.region = region;
        log = send(&request)?;
    }
    log.region = options.as_target.then_some(request.place.region);
    Ok(LogInput::from_probe(PROBE, log))
}

/// Probes the storages that Git declares for the subject's cluster.
pub(super) fn probe_declared_cluster(
    git: &Git<'_>,
    logs: &[Log],
    options: &ProbeOptions,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    let declared = git.known()?;
    let cluster = declared.one(&subject.clusters)?;
    subject.clusters = vec![declared.shown(&cluster.id)];

    probe_storages(&cluster.backup, &StorageSecrets::new(), logs, options, subject, now)
}

/// Probes the storages of the live cluster. If its object could not be read, probes those in Git, if there are any.
pub(super) fn probe_live_cluster(
    observed: &Observed,
    git: &Git<'_>,
    secrets: &StorageSecrets,
    logs: &[Log],
    options: &ProbeOptions,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    if observed.cluster.is_none() {
        return match git.known().ok().and_then(|declared| declared.one(&subject.clusters).ok()) {
            Some(cluster) => probe_storages(&cluster.backup, &StorageSecrets::new(), logs, options, subject, now),
            None => Ok(Vec::new()),
        };
    }

    let Some(spec) = observed.block.as_ref().filter(|spec| !spec.storages.is_empty()) else { return Ok(Vec::new()) };
    if subject.storage.is_none() {
        subject.storage = diagnose::failing_storage(observed);
    }
    probe_storages(spec, secrets, logs, options, subject, now)
}

/// Returns a random name for the object that a probe writes, or `None` if the probe only reads.
fn test_object_name(options: &ProbeOptions) -> anyhow::Result<Option<String>> {
    if !options.writes && !options.as_target {
        return Ok(None);
    }
    let random = getrandom::u64().map_err(|error| anyhow::anyhow!("no random name for the marker: {error}"))?;
    Ok(Some(format!("leeward-probe-{random:016x}")))
}
