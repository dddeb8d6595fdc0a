//! Probes all storages of a cluster in parallel under one deadline, each with its own settings.

use jiff::Timestamp;
use leeward_adapters::s3::{S3Location, StorageProbe, UnsupportedStorage, probe};
use leeward_core::diagnose::{Log, diagnose_probe, error_lines, probe_log_name};
use leeward_core::failure::{Failure, refused, usage};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::live::ErrorReason;
use leeward_core::model::name::closest_name;
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::model::probe::{ProbeFinding, ProbeLog};
use leeward_core::next_step::diagnose::URL_PLACEHOLDER;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, placeholder};

use super::credentials::{NO_KEY, load_keys};
use super::{failing_storage, test_object_name};
use crate::workflow::diagnose::input::LogInput;
use crate::workflow::diagnose::shared_reads::SharedReads;
use crate::workflow::diagnose::{DiagnosisSubject, ProbeOptions};
use crate::workflow::shared::integrity::{StorageKeys, StorageSecrets};

const TOKEN_NEEDS_TLS: &str =
    "leeward does not send the environment's session token over plain http";

const FOREIGN_KEY: &str = "the environment's key is refused and may not be the cluster's";

/// The cluster whose storages are probed.
#[derive(Clone, Copy)]
pub(super) struct ProbedCluster<'a> {
    pub(super) namespace: Option<&'a str>,
    /// `None` if only Git was read.
    pub(super) site: Option<&'a SiteAccess>,
    pub(super) spec: &'a BackupSpec,
    pub(super) secrets: &'a StorageSecrets,
}

/// Returns a probe log for each storage. Adds the failing storage to `subject`, if the logs or the
/// probes reveal it.
///
/// # Errors
/// Refuses unknown storage names, and files without keys.
pub(super) fn probe_storages(
    shared: &SharedReads<'_>,
    cluster: ProbedCluster<'_>,
    logs: &[Log],
    options: &ProbeOptions,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    let ProbedCluster { spec, secrets, .. } = cluster;
    check_storage_names(spec, options, subject)?;
    if subject.storage.is_none() {
        subject.storage = failing_storage::from_logs(spec, logs);
    }

    let failing = subject.storage.as_deref();
    let keys = load_keys(spec, secrets, options, failing)?;
    let mut requests = Vec::new();
    let mut plans = Vec::new();
    for storage in spec.storages.values() {
        // If the failing storage is known, the test object is written only there.
        let may_write = failing.is_none_or(|name| name == storage.name);
        let test_object = test_object_name(options)?.filter(|_| may_write);
        // Storages with the same location and keys share a request.
        let request = plan_probe(storage, cluster, &keys, test_object);
        plans.push((
            storage,
            request.map(|request| add_request(&mut requests, request)),
        ));
    }

    let send = |requests: &[StorageProbe]| match &shared.probes {
        Some(cache) => cache.probe(requests, options.timeout, now),
        None => probe(shared.workspace.forwards(), requests, options.timeout, now),
    };
    let mut results = send(&requests);
    for (request, result) in requests.iter().zip(&mut results) {
        if result.as_ref().is_ok_and(has_refused_foreign_key) {
            let without_key = StorageProbe {
                keys: Err(FOREIGN_KEY.to_owned()),
                ..request.clone()
            };
            *result = send(&[without_key]).remove(0);
        }
    }

    let mut probes = Vec::new();
    for (storage, plan) in plans {
        let mut log = ProbeLog::default();
        if !is_relevant(spec, storage) {
            log.push_finding(ProbeFinding::UnusedStorage, "");
        }

        let result = match plan {
            Ok(index) => results[index]
                .clone()
                .unwrap_or_else(|failure| skipped_log(&failure.message)),
            Err(skip_log) => *skip_log,
        };

        probes.push((storage.name.as_str(), log.followed_by(result)));
    }

    // Let the probes pick the failing storage only if the logs blame none. Otherwise the logs could
    // be about one storage while a different one happens to be down now.
    if subject.storage.is_none() && error_lines(logs).is_none() {
        subject.storage = failing_storage::from_probes(spec, &probes);
    }
    Ok(probes
        .into_iter()
        .map(|(name, log)| LogInput::from_probe(&probe_log_name(name), log))
        .collect())
}

/// Returns whether the storage has refused a key from the environment. That proves nothing, because
/// the key may belong to any other account. A log that names a leftover test object must not be replaced.
fn has_refused_foreign_key(log: &ProbeLog) -> bool {
    log.contains(ProbeFinding::EnvironmentKeys)
        && !log.contains(ProbeFinding::Leftover)
        && diagnose_probe(log).cause.is_credential_failure()
}

fn check_storage_names(
    spec: &BackupSpec,
    options: &ProbeOptions,
    subject: &DiagnosisSubject,
) -> Result<(), Failure> {
    let names: Vec<&str> = spec.storages.keys().map(String::as_str).collect();
    if names.is_empty() {
        return Err(refused("the cluster has no storages")
            .hint(Hint::flag(Flag::PROBE, placeholder(URL_PLACEHOLDER))));
    }

    let unknown_storage = |name: &str| {
        usage(format!(
            "the cluster has no storage `{}`, only `{}`",
            name.escape_debug(),
            names.join("`, `")
        ))
    };

    if let Some(name) = subject
        .storage
        .as_deref()
        .filter(|name| !names.contains(name))
    {
        let suggestion = ArgumentValue::known_or(closest_name(name, names.iter().copied()), "NAME");
        return Err(unknown_storage(name).hint(Hint::flag(Flag::STORAGE, suggestion)));
    }

    for name in options
        .credentials
        .iter()
        .filter_map(|file| file.storage.as_deref())
    {
        if !names.contains(&name) {
            return Err(unknown_storage(name)
                .hint(Hint::flag(Flag::CREDENTIALS, placeholder("STORAGE=FILE"))));
        }
    }

    Ok(())
}

/// Returns the request for a storage, or a log that says why it cannot be probed.
fn plan_probe(
    storage: &Storage,
    cluster: ProbedCluster<'_>,
    sources: &StorageKeys,
    test_object: Option<String>,
) -> Result<StorageProbe, Box<ProbeLog>> {
    let mut location = S3Location::from_storage(storage).map_err(|error| match error {
        UnsupportedStorage::Kind(kind) => {
            skipped_log(&format!("a storage of type `{}`", kind.escape_debug()))
        }
        UnsupportedStorage::Setting(message) => {
            let mut log = ProbeLog::default();
            log.push_finding(ProbeFinding::WrongSetting, &message);
            log.followed_by(skipped_log("its settings are wrong"))
        }
    })?;
    location.endpoint.set_namespace(cluster.namespace);
    location.endpoint.set_site(cluster.site);

    let keys = match sources.credentials(None, storage) {
        Ok(keys) if keys.would_expose_token(&location) => Err(TOKEN_NEEDS_TLS.to_owned()),
        Ok(keys) => Ok(keys),
        Err(error) if error.reason == ErrorReason::NotRequested => Err(NO_KEY.to_owned()),
        Err(error) => {
            // The line is worded like the event of a pod that needs the Secret.
            let name = storage.credentials_secret().unwrap_or_default();
            let mut log = ProbeLog::default();
            log.push_line(match error.reason {
                ErrorReason::Absent => format!("secret \"{name}\": not found"),
                _ => error.message,
            });
            return Err(log.followed_by(skipped_log("its Secret is wrong")).into());
        }
    };

    Ok(StorageProbe {
        location: sources.trust_ca(None, location),
        keys,
        test_object,
        is_new_target: false,
        address: None,
    })
}

/// Adds a request and returns its index. It is merged into one with the same location and keys,
/// which then writes if either of them does.
fn add_request(requests: &mut Vec<StorageProbe>, request: StorageProbe) -> usize {
    let key_origin = |request: &StorageProbe| request.keys.clone().map(|keys| keys.origin);
    let is_same = |other: &StorageProbe| {
        other.location == request.location && key_origin(other) == key_origin(&request)
    };
    if let Some(index) = requests.iter().position(is_same) {
        requests[index].test_object = requests[index].test_object.take().or(request.test_object);
        return index;
    }

    requests.push(request);
    requests.len() - 1
}

fn skipped_log(reason: &str) -> ProbeLog {
    let mut log = ProbeLog::default();
    log.push_finding(ProbeFinding::Summary, &format!("not asked: {reason}"));
    log
}

/// Returns whether a failure of the storage could explain failing backups: it is an S3 storage in
/// use, or any S3 storage if none is in use.
fn is_relevant(spec: &BackupSpec, storage: &Storage) -> bool {
    let is_used = |storage: &Storage| storage.kind() == "s3" && spec.uses(&storage.name);
    let is_any_used = spec.storages.values().any(is_used);
    if is_any_used {
        is_used(storage)
    } else {
        storage.kind() == "s3"
    }
}
