//! Summarizes a run as the values from which the core chooses the next command.

use leeward_adapters::s3::{S3Location, TlsTrust};
use leeward_core::model::cluster::Cluster;
use leeward_core::next_step::Invocation;
use leeward_core::next_step::diagnose::{DiagnoseRun, ProbeChoices};

use super::evidence::CollectedEvidence;
use super::{DiagnosisOptions, DiagnosisSubject, ProbeScope};

/// Returns the settings for the suggested command. That command opens a pull request only after the
/// diagnosis of a live cluster, because a log may belong to another repository than the one in the
/// working directory.
pub(super) fn invocation(options: &DiagnosisOptions, is_on_forge: bool) -> Invocation<'_> {
    let mut invocation = options.repository.invocation();
    if options.live.is_some() {
        invocation.opens_pull_request = is_on_forge;
        invocation.access = options.access_flags.clone();
    }
    invocation
}

pub(super) fn summarize<'a>(
    options: &'a DiagnosisOptions,
    invocation: Invocation<'a>,
    cluster: Option<&'a Cluster>,
    collected: &'a CollectedEvidence,
    subject: &'a DiagnosisSubject,
) -> DiagnoseRun<'a> {
    let storage = subject.storage.as_deref();
    let declared_storage = cluster.and_then(|cluster| cluster.backup.storages.get(storage?));
    let probe = &options.probe;
    let files = probe.credentials.iter();

    DiagnoseRun {
        invocation,
        clusters: &subject.clusters,
        storage,
        requested_storage: options.subject.storage.as_deref(),
        target: subject.target.as_deref(),
        object: (collected.evidence.observed.as_ref())
            .map(|observed| (observed.namespace.as_str(), observed.name.as_str()))
            .or_else(|| Some((cluster?.id.namespace.as_deref()?, cluster?.id.name.as_str()))),
        context: collected.context.as_deref(),
        is_live: options.live.is_some(),
        has_files: collected.has_files,
        is_on_s3: declared_storage.is_some_and(|storage| storage.kind() == "s3"),
        probe: ProbeChoices {
            is_enabled: probe.scope != ProbeScope::Off,
            url: probe.url(),
            is_of_service: probe.url().is_some_and(|url| {
                let location = S3Location::parse(url, &probe.region, TlsTrust::System);
                location.is_ok_and(|location| location.endpoint.service_port().is_some())
            }),
            writes: probe.writes,
            has_keys: !probe.credentials.is_empty() || options.reads_secrets,
            named_credentials: files
                .filter_map(|file| Some((file.storage.as_deref()?, file.path.as_path())))
                .collect(),
            flags: options.probe_flags.clone(),
        },
    }
}
