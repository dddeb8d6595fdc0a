//! Verifies that backups can be restored: those of live clusters, or those below a bucket URL.
//!
//! This workflow only reads.

mod clusters;
mod live;
mod outcome;
mod request;
mod restores;
mod search;
mod url;

use leeward_core::integrity::IntegrityVerdict;
use leeward_core::suggestion::Flag;

use crate::state::Workspace;
pub(crate) use live::{suggest_full_backup, verify_connected};
pub(crate) use outcome::VerificationOutcome;
pub(crate) use request::{LiveSource, UrlSource, VerificationRequest, VerificationSource};
pub(crate) use restores::RestoreRequest;

pub(crate) fn run(
    workspace: &Workspace,
    request: &VerificationRequest,
) -> anyhow::Result<VerificationOutcome> {
    let mut outcome = match &request.source {
        VerificationSource::Live(source) => live::verify(workspace, request, source)?,
        VerificationSource::Url(source) => url::verify(workspace.forwards(), request, source)?,
    };

    let report = &mut outcome.report;
    report.next = report.next_steps().into_iter().next().cloned();

    let needs_download = report.verdict != IntegrityVerdict::Failed
        && (report.backups()).any(|backup| backup.restorability.has_unverified_checksums());
    if needs_download && report.next.is_none() {
        report.next = Some(request.rerun(&[]).switch(Flag::DEEP).into());
    }
    Ok(outcome)
}
