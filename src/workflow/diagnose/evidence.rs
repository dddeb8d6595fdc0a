//! Collects the evidence for a diagnosis: bundles (folders that earlier runs saved), log files, the
//! live cluster and S3 probes, in that order. The newest backups are checked while the probes run.

use std::time::{Duration, Instant};

use jiff::Timestamp;

use super::bundle::{self, BundleWriter};
use super::input::LogInput;
use super::probe::{self, StorageSecrets};
use super::shared_reads::SharedReads;
use super::stored_backups::StoredBackupCheck;
use super::{DiagnoseRequest, DiagnosisSubject, ProbeOptions, ProbeScope, live};
use crate::diagnose::{
    ClusterSnapshot, Evidence, Log, Observed, SettingsEvidence, failing_storage,
};
use crate::failure::{Failure, refused, usage};
use crate::model::name::closest_name;
use crate::next::diagnose::{URL_PLACEHOLDER, diagnose_log_file};
use crate::parallel;
use crate::state::sites::ConnectedCluster;
use crate::suggestion::{ArgumentValue, Flag, Hint, placeholder};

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
}

/// Reads all sources of the request. Adds the names of the cluster and the failing storage to
/// `subject`, if the sources reveal them. `cluster` is the live cluster, if it is already connected.
pub(super) fn collect(
    request: &DiagnoseRequest,
    shared: &SharedReads<'_>,
    cluster: Option<&mut ConnectedCluster>,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<CollectedEvidence> {
    let started = Instant::now();
    check_request(request)?;

    let mut settings = SettingsEvidence::default();
    let (mut inputs, mut snapshot) = open_bundles(request, subject, &mut settings)?;
    inputs.extend(LogInput::from_user_paths(&request.logs)?);
    let mut bundle = request
        .save_to
        .as_deref()
        .map(BundleWriter::create)
        .transpose()?;
    let mut observed = snapshot.as_ref().map(Observed::from_snapshot);
    let mut logs = scan_logs(&inputs, observed.as_ref(), bundle.as_mut())?;

    let mut secrets = StorageSecrets::new();
    let mut identity_note = None;
    let mut cluster_access = None;
    let mut connected = match (&cluster, &request.live) {
        (None, Some(access)) => Some(
            shared
                .workspace
                .connect_to_cluster(&subject.clusters, access)?,
        ),
        _ => None,
    };
    if let Some(cluster) = cluster.or(connected.as_mut()) {
        let id = cluster.id.clone();
        let operator_version = cluster.operator_version().map(str::to_owned);
        let mut live = live::collect(request, cluster, subject, now, bundle.as_mut())?;
        live.access.operator_version = operator_version;
        if let Some(id) = id {
            live.access.add_paused_binlog_storage(shared.workspace, &id);
        }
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
            request,
            shared,
            access,
            &secrets,
            failing.as_deref(),
            started,
        )?;
    }

    // A storage that hangs can take all the time of the probes, so the check cannot follow them.
    let (checked_backups, probes) = parallel::join(
        || check.map(|check| check.run(now)),
        || {
            let inputs = ProbeInputs {
                observed: observed.as_ref(),
                secrets: &secrets,
                logs: &logs,
                started,
            };
            run_probes(request, shared, &inputs, subject, now)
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
    let target_region = if request.probe.as_target {
        regions.next().map(|(_, region)| region)
    } else {
        settings.expected_regions.extend(regions);
        None
    };
    logs.extend(scan_logs(&probes, None, bundle.as_mut())?);

    if request.is_stdin_implied && logs.iter().all(|log| log.byte_count == 0) {
        return Err(usage("stdin is empty").hint(diagnose_log_file()).into());
    }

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
    })
}

/// The evidence that was collected before the probes.
struct ProbeInputs<'a> {
    observed: Option<&'a Observed>,
    secrets: &'a StorageSecrets,
    logs: &'a [Log],
    /// The start of the time limit.
    started: Instant,
}

fn run_probes(
    request: &DiagnoseRequest,
    shared: &SharedReads<'_>,
    inputs: &ProbeInputs<'_>,
    subject: &mut DiagnosisSubject,
    now: Timestamp,
) -> anyhow::Result<Vec<LogInput>> {
    Ok(match (&request.probe.scope, inputs.observed) {
        (ProbeScope::Off, _) => Vec::new(),
        (ProbeScope::Url(url), _) => vec![probe::probe_url(url, &request.probe, now)?],
        // `observed` can also come from a bundle, whose storages are not probed.
        (_, Some(observed)) if request.live.is_some() => {
            // Reading the cluster and probing share one time limit.
            let seconds_left = request
                .probe
                .timeout
                .saturating_sub(inputs.started.elapsed())
                .as_secs()
                .max(1);
            let options = ProbeOptions {
                timeout: Duration::from_secs(seconds_left),
                ..request.probe.clone()
            };

            probe::probe_live_cluster(
                observed,
                shared,
                inputs.secrets,
                inputs.logs,
                &options,
                subject,
                now,
            )?
        }
        // Logs and bundles are evidence enough, unless the user asks for a probe.
        (ProbeScope::Auto, _) if request.has_files() => Vec::new(),
        (ProbeScope::Auto | ProbeScope::Storages, _) => {
            probe::probe_declared_cluster(shared, inputs.logs, &request.probe, subject, now)?
        }
    })
}

fn check_request(request: &DiagnoseRequest) -> Result<(), Failure> {
    if request.probe.as_target && request.probe.url().is_none() {
        let hint = Hint::flag(Flag::PROBE, placeholder(URL_PLACEHOLDER));
        return Err(usage("`--as-target` needs the URL of a storage").hint(hint));
    }
    if !request.has_evidence() {
        return Err(usage("there is no evidence").hint(diagnose_log_file()));
    }
    Ok(())
}

/// Returns the logs and Kubernetes objects of the saved bundles.
///
/// # Errors
/// Refuses two sources of objects, because they could contradict each other.
fn open_bundles(
    request: &DiagnoseRequest,
    subject: &mut DiagnosisSubject,
    settings: &mut SettingsEvidence,
) -> anyhow::Result<(Vec<LogInput>, Option<ClusterSnapshot>)> {
    let mut inputs = Vec::new();
    let mut snapshots = Vec::new();
    for folder in &request.bundles {
        let (logs, snapshot) = bundle::open(folder, subject, settings)?;
        inputs.extend(logs);
        snapshots.extend(snapshot);
    }

    let is_live = request.live.is_some();
    let object_source_count = snapshots.len() + usize::from(is_live);
    if object_source_count > 1 {
        let hint = if is_live {
            "leave out --evidence".into()
        } else {
            bundle::evidence_hint()
        };
        return Err(
            refused("two parts of the evidence have the objects of a cluster")
                .hint(hint)
                .into(),
        );
    }

    Ok((inputs, snapshots.pop()))
}

/// Scans each log for errors, and copies it into the bundle if there is one.
fn scan_logs(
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
