//! Collects the evidence for a diagnosis from the live cluster and S3 probes, in that order. The
//! newest backups are checked while the probes run.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_adapters::threads::parallel;
use leeward_core::diagnose::{
    ClusterSnapshot, Evidence, Log, Observed, SettingsEvidence, failing_storage,
};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::name::closest_name;
use leeward_core::suggestion::{ArgumentValue, Flag, Hint};

use super::bundle::BundleWriter;
use super::input::LogInput;
use super::shared_reads::SharedReads;
use super::stored_backups::StoredBackupCheck;
use super::{DiagnosisOptions, DiagnosisSubject, ProbeOptions, ProbeScope, live, probe};
use crate::state::sites::ConnectedCluster;
use crate::workflow::shared::integrity::StorageSecrets;

/// What log files and bundles contribute to a diagnosis.
#[derive(Default)]
pub(super) struct FileEvidence {
    pub(super) logs: Vec<Log>,
    pub(super) settings: SettingsEvidence,
    pub(super) snapshot: Option<ClusterSnapshot>,
    /// The content of `snapshot`.
    pub(super) observed: Option<Observed>,
    /// The bundle that receives the logs of this run.
    pub(super) bundle: Option<BundleWriter>,
    /// Whether any file was read.
    pub(super) has_files: bool,
}

pub(super) struct CollectedEvidence {
    pub(super) evidence: Evidence,
    /// The evidence about settings from probes and bundles. Git has not been read yet.
    pub(super) settings: SettingsEvidence,
    /// The Kubernetes objects, from the live cluster or from a bundle.
    pub(super) snapshot: Option<ClusterSnapshot>,
    /// The bundle that this run saves. It holds the logs, and the caller has to finish it.
    pub(super) bundle: Option<BundleWriter>,
    /// The region with which a new target was probed.
    pub(super) target_region: Option<String>,
    /// A note for the user, if the live cluster may be a namesake of the one in Git.
    pub(super) identity_note: Option<String>,
    /// The kubeconfig context from which the live cluster was read.
    pub(super) context: Option<String>,
    pub(super) has_files: bool,
}

/// Adds the live cluster and the probes to `files`. Adds the names of the cluster and the failing
/// storage to `subject`, if the sources reveal them. `cluster` is the live cluster, if it is already
/// connected, and `started` is the start of the time limit.
pub(super) fn collect(
    options: &DiagnosisOptions,
    shared: &SharedReads<'_>,
    cluster: Option<&mut ConnectedCluster>,
    files: FileEvidence,
    subject: &mut DiagnosisSubject,
    started: Instant,
    now: Timestamp,
) -> anyhow::Result<CollectedEvidence> {
    let FileEvidence {
        mut logs,
        mut settings,
        mut snapshot,
        mut observed,
        mut bundle,
        has_files,
    } = files;

    let mut secrets = StorageSecrets::new();
    let mut identity_note = None;
    let mut cluster_access = None;
    let mut connected = match (&cluster, &options.live) {
        (None, Some(access)) if has_files || !probes_only_url(options, subject) => Some(
            shared
                .workspace
                .connect_to_cluster(&subject.clusters, access)?,
        ),
        _ => None,
    };
    if let Some(cluster) = cluster.or(connected.as_mut()) {
        let id = cluster.id.clone();
        let mut live = live::collect(options, cluster, subject, now, bundle.as_mut())?;
        live.access.id = id;
        live.access.add_paused_binlog_storage(shared.workspace);
        logs.extend(live.logs);
        secrets = live.secrets;
        identity_note = live.identity_note;
        cluster_access = Some(live.access);
        observed = Some(Observed::from_snapshot(&live.snapshot));
        snapshot = Some(live.snapshot);
    }

    if let Some(observed) = &observed {
        check_storage_exists(observed, subject)?;
    }

    let mut context = None;
    let mut check = None;
    if let Some(access) = cluster_access {
        context = access.client.context().map(str::to_owned);
        let failing = (subject.storage.clone()).or_else(|| failing_storage(&access.unmasked));
        check = StoredBackupCheck::prepare(
            options,
            shared,
            access,
            &secrets,
            failing.as_deref(),
            started,
        )?;
    }

    // Check the backups in parallel with the probes. Both share one time limit, which a probe of a
    // storage that hangs can use up.
    let (checked_backups, probes) = parallel::join(
        || check.map(|check| check.run(now)),
        || {
            let inputs = ProbeInputs {
                observed: observed.as_ref(),
                secrets: &secrets,
                logs: &logs,
                has_files,
                started,
            };
            run_probes(options, shared, &inputs, subject, now)
        },
    );
    let probes = probes?;
    if let (Some(snapshot), Some(results)) = (&mut snapshot, checked_backups) {
        snapshot.checked_backups = results;
        snapshot.mask();
        observed = Some(Observed::from_snapshot(snapshot));
    }

    let mut regions =
        (probes.iter()).filter_map(|probe| Some((probe.name.clone(), probe.expected_region()?)));
    let target_region = if options.probe.as_target {
        regions.next().map(|(_, region)| region)
    } else {
        settings.expected_regions.extend(regions);
        None
    };
    logs.extend(scan_logs(&probes, None, bundle.as_mut())?);

    let evidence = Evidence {
        logs,
        observed,
        storage: subject.storage.clone(),
        endpoints: Vec::new(),
    };

    Ok(CollectedEvidence {
        evidence,
        settings,
        snapshot,
        bundle,
        target_region,
        identity_note,
        context,
        has_files,
    })
}

/// Returns whether the run is about a URL alone. The API server then only forwards a port.
fn probes_only_url(options: &DiagnosisOptions, subject: &DiagnosisSubject) -> bool {
    options.probe.url().is_some() && (subject.clusters.is_empty() || options.probe.as_target)
}

/// The evidence that was collected before the probes.
struct ProbeInputs<'a> {
    observed: Option<&'a Observed>,
    secrets: &'a StorageSecrets,
    logs: &'a [Log],
    has_files: bool,
    /// The start of the time limit.
    started: Instant,
}

fn run_probes(
    options: &DiagnosisOptions,
    shared: &SharedReads<'_>,
    inputs: &ProbeInputs<'_>,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    let on_site = ProbeOptions {
        site: options.live.as_ref().map(KubeOptions::site),
        ..options.probe.clone()
    };

    Ok(match (&options.probe.scope, inputs.observed) {
        (ProbeScope::Off, _) => Vec::new(),
        (ProbeScope::Url(url), _) => vec![probe::probe_url(
            shared.workspace.forwards(),
            url,
            &on_site,
            now,
        )?],
        // `observed` can also come from a bundle, whose storages are not probed.
        (_, Some(observed)) if options.live.is_some() => {
            // Reading the cluster and probing share one time limit.
            let seconds_left = options
                .probe
                .timeout
                .saturating_sub(inputs.started.elapsed())
                .as_secs()
                .max(1);
            let remaining = ProbeOptions {
                timeout: Duration::from_secs(seconds_left),
                ..on_site
            };

            probe::probe_live_cluster(
                observed,
                shared,
                inputs.secrets,
                inputs.logs,
                &remaining,
                subject,
                now,
            )?
        }
        // Logs and bundles are evidence enough, unless the user asks for a probe.
        (ProbeScope::Auto, _) if inputs.has_files => Vec::new(),
        (ProbeScope::Auto | ProbeScope::Storages, _) => {
            probe::probe_declared_cluster(shared, inputs.logs, &options.probe, subject, now)?
        }
    })
}

/// Scans each log for errors, and copies it into the bundle if there is one.
pub(super) fn scan_logs(
    inputs: &[LogInput],
    observed: Option<&Observed>,
    mut bundle: Option<&mut BundleWriter>,
) -> anyhow::Result<Vec<Log>> {
    let mut logs = Vec::new();
    for input in inputs {
        let file = bundle
            .as_mut()
            .map(|bundle| bundle.add_log(&input.name, input.origin.as_ref()))
            .transpose()?;
        logs.push(input.scan(observed, file)?);
    }
    Ok(logs)
}

/// Refuses a storage that neither the cluster nor one of its Backups names.
fn check_storage_exists(observed: &Observed, subject: &DiagnosisSubject) -> Result<(), Failure> {
    let (Some(storage), Some(spec)) = (&subject.storage, &observed.backup_spec) else {
        return Ok(());
    };
    let has_backups = observed
        .backups
        .iter()
        .any(|backup| backup.storage == *storage);
    if has_backups || spec.storages.contains_key(storage) {
        return Ok(());
    }

    let names: Vec<&str> = spec.storages.keys().map(String::as_str).collect();
    let message = format!(
        "`{}` has no storage `{storage}`; it has `{}`",
        observed.qualified_name(),
        names.join("`, `")
    );
    let suggestion = ArgumentValue::known_or(closest_name(storage, names), "NAME");
    Err(refused(message).hint(Hint::flag(Flag::STORAGE, suggestion)))
}
