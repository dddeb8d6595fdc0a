//! Summarizes a run as the values from which the core chooses the next command.

use super::{DiagnoseRequest, DiagnosisSubject, ProbeScope};
use crate::diagnose::Observed;
use crate::model::cluster::Cluster;
use crate::next::diagnose::{DiagnoseRun, ProbeChoices};
use crate::next::{FlagOrder, Invocation};

/// Only a diagnosis of a live cluster leads straight to a pull request. A log may belong to another
/// repository than the one in the working directory.
pub(super) fn invocation(request: &DiagnoseRequest, is_on_forge: bool) -> Invocation<'_> {
    let mut invocation = request.repository.invocation(FlagOrder::Diagnosis);
    if request.live.is_some() {
        invocation.opens_pull_request = is_on_forge;
        invocation.access = request.access_flags.clone();
    }
    invocation
}

pub(super) fn summarize<'a>(
    request: &'a DiagnoseRequest,
    invocation: Invocation<'a>,
    cluster: Option<&'a Cluster>,
    observed: Option<&'a Observed>,
    context: Option<&'a str>,
    subject: &'a DiagnosisSubject,
) -> DiagnoseRun<'a> {
    let storage = subject.storage.as_deref();
    let declared_storage = cluster.and_then(|cluster| cluster.backup.storages.get(storage?));
    let probe = &request.probe;
    let files = probe.credentials.iter();

    DiagnoseRun {
        invocation,
        clusters: &subject.clusters,
        storage,
        requested_storage: request.subject.storage.as_deref(),
        target: subject.target.as_deref(),
        object: observed
            .map(|observed| (observed.namespace.as_str(), observed.name.as_str()))
            .or_else(|| Some((cluster?.id.namespace.as_deref()?, cluster?.id.name.as_str()))),
        context,
        is_live: request.live.is_some(),
        has_files: request.has_files(),
        is_on_s3: declared_storage.is_some_and(|storage| storage.kind() == "s3"),
        probe: ProbeChoices {
            is_enabled: probe.scope != ProbeScope::Off,
            url: probe.url(),
            writes: probe.writes,
            has_keys: !probe.credentials.is_empty() || request.reads_secrets,
            named_credentials: files
                .filter_map(|file| Some((file.storage.as_deref()?, file.path.as_path())))
                .collect(),
            flags: request.probe_flags.clone(),
        },
    }
}
