//! Probes S3 storages from this machine with the requests that a backup makes. Each probe produces
//! a log.
//!
//! Pods may reach a storage differently than this machine does, so the report lists probes and pod
//! logs separately.

mod credentials;
mod failing_storage;
mod storages;

use jiff::Timestamp;
use leeward_adapters::kubernetes::PortForwards;
use leeward_adapters::s3::{self, S3Location, StorageProbe, TlsTrust, probe};
use leeward_core::diagnose::{self, Log, Observed, PROBE_LOG_NAME};
use leeward_core::failure::refused;
use leeward_core::model::backup::Storage;
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::input::LogInput;
use super::shared_reads::SharedReads;
use super::{DiagnosisSubject, ProbeOptions};
use crate::state::files::{keys_from_environment, read_ca_file, read_keys};
use crate::workflow::shared::integrity::StorageSecrets;
pub(super) use credentials::load_keys;
use credentials::{NO_KEY, find_file};
use storages::{ProbedCluster, probe_storages};

pub(super) fn probe_url(
    forwards: &PortForwards,
    url: &str,
    options: &ProbeOptions,
    now: Timestamp,
) -> anyhow::Result<LogInput> {
    let trust = match read_ca_file(options.ca_file.as_deref())? {
        _ if options.skips_tls_verification => TlsTrust::Any,
        Some(pem) => TlsTrust::Bundle(pem),
        None => TlsTrust::System,
    };
    let mut location = S3Location::parse(url, &options.region, trust)?;
    location.endpoint.set_site(options.site.as_ref());
    let keys = match find_file(options, None) {
        Some(file) => Ok(read_keys(file)?),
        None => keys_from_environment().ok_or_else(|| NO_KEY.to_owned()),
    };
    let mut request = StorageProbe {
        location,
        keys,
        test_object: test_object_name(options)?,
        is_new_target: options.as_target,
        address: None,
    };

    let send = |request: &StorageProbe| {
        probe(
            forwards,
            std::slice::from_ref(request),
            options.timeout,
            now,
        )
        .remove(0)
    };
    let mut log = send(&request)?;

    // A new recovery target is probed again in the region that the server expects, so that the
    // report can recommend it.
    if options.as_target {
        if let Some(region) = log.region.take()
            && region != request.location.region
        {
            request.location.region = region;
            log = send(&request)?;
        }
        log.region = Some(request.location.region);
    }
    Ok(LogInput::from_probe(PROBE_LOG_NAME, log))
}

/// Probes the storages that Git declares for the subject's cluster.
pub(super) fn probe_declared_cluster(
    shared: &SharedReads<'_>,
    logs: &[Log],
    options: &ProbeOptions,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    let declared = shared.workspace.load_clusters(&subject.clusters)?;
    let cluster = declared.select_one(&subject.clusters)?;
    subject.clusters = vec![declared.selector(&cluster.id)];

    // Refuse a storage whose endpoint or bucket still has a variable or a placeholder. The probe
    // would fail, and would wrongly blame the setting in Git.
    let is_unknown = |storage: &&Storage| {
        let (bucket, _) = storage.bucket_and_prefix();
        storage.has_unresolved_endpoint() || bucket.contains(['$', '[', '<'])
    };
    let mut storages = cluster.backup.storages.values();
    if let Some(storage) =
        storages.find(|storage| cluster.backup.uses(&storage.name) && is_unknown(storage))
    {
        let message = format!(
            "only the live cluster has the address of storage `{}`",
            storage.name
        );
        let hint = Hint::flag(Flag::CONTEXT, placeholder("NAME"));
        return Err(refused(message).hint(hint).into());
    }

    let probed = ProbedCluster {
        namespace: cluster.id.namespace.as_deref(),
        site: None,
        spec: &cluster.backup,
        secrets: &StorageSecrets::new(),
    };
    probe_storages(shared, probed, logs, options, subject, now)
}

/// Probes the storages of the live cluster. If its object could not be read, probes those in Git,
/// if there are any.
pub(super) fn probe_live_cluster(
    observed: &Observed,
    shared: &SharedReads<'_>,
    secrets: &StorageSecrets,
    logs: &[Log],
    options: &ProbeOptions,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    if observed.cluster.is_none() {
        let declared = shared.workspace.load_clusters(&subject.clusters).ok();
        let Some(cluster) =
            declared.and_then(|declared| declared.select_one(&subject.clusters).ok())
        else {
            return Ok(Vec::new());
        };
        let probed = ProbedCluster {
            namespace: Some(&observed.namespace),
            site: options.site.as_ref(),
            spec: &cluster.backup,
            secrets: &StorageSecrets::new(),
        };
        return probe_storages(shared, probed, logs, options, subject, now);
    }

    let Some(spec) = observed
        .backup_spec
        .as_ref()
        .filter(|spec| !spec.storages.is_empty())
    else {
        return Ok(Vec::new());
    };

    if subject.storage.is_none() {
        subject.storage = diagnose::failing_storage(observed);
    }

    let probed = ProbedCluster {
        namespace: Some(&observed.namespace),
        site: options.site.as_ref(),
        spec,
        secrets,
    };
    probe_storages(shared, probed, logs, options, subject, now)
}

/// Returns a random name for the object that a probe writes, or `None` if the probe only reads.
fn test_object_name(options: &ProbeOptions) -> anyhow::Result<Option<String>> {
    if !options.writes && !options.as_target {
        return Ok(None);
    }
    Ok(Some(s3::test_object_name()?))
}
