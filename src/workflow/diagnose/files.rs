//! Opens the files of a request: bundles (folders that earlier runs saved), log files, and the bundle
//! that this run saves.

use leeward_core::diagnose::{ClusterSnapshot, Observed, SettingsEvidence};
use leeward_core::failure::refused;

use super::bundle::{self, BundleWriter};
use super::evidence::{FileEvidence, scan_logs};
use super::input::LogInput;
use super::{DiagnoseRequest, DiagnosisSubject};

/// Reads the files, and adds the names that bundles record to `subject`.
pub(super) fn open(
    request: &DiagnoseRequest,
    subject: &mut DiagnosisSubject,
) -> anyhow::Result<FileEvidence> {
    let mut settings = SettingsEvidence::default();
    let (mut inputs, snapshot) = open_bundles(request, subject, &mut settings)?;
    inputs.extend(LogInput::from_user_paths(&request.logs)?);
    let mut bundle = request
        .save_to
        .as_deref()
        .map(BundleWriter::create)
        .transpose()?;
    let observed = snapshot.as_ref().map(Observed::from_snapshot);
    let logs = scan_logs(&inputs, observed.as_ref(), bundle.as_mut())?;

    Ok(FileEvidence {
        logs,
        settings,
        snapshot,
        observed,
        bundle,
        has_files: request.has_files(),
    })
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

    let is_live = request.options.live.is_some();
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
