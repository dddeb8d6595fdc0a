//! Verifies that backups can be restored: those of live clusters, or those below a bucket URL.
//!
//! This workflow only reads.

mod clusters;
mod live;
mod restores;
mod search;
mod url;

use std::path::PathBuf;
use std::time::Duration;

use crate::integrity::IntegrityVerdict;
use crate::kubernetes::KubeOptions;
use crate::report::BackupVerificationReport;
use crate::state::Workspace;
use crate::suggestion::{Arguments, Flag, Subcommand, SuggestedCommand};
use crate::workflow::shared::integrity::CheckOptions;

pub(crate) use live::{suggest_full_backup, verify_connected};
pub(crate) use restores::RestoreRequest;
pub(crate) use url::UrlSource;

pub(crate) struct VerificationRequest {
    pub(crate) source: VerificationSource,
    /// `None` selects all clusters.
    pub(crate) cluster: Option<String>,
    pub(crate) credentials_file: Option<PathBuf>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) options: CheckOptions,
    /// How long a storage may take for one response.
    pub(crate) timeout: Duration,
    /// The flags of this run, for the commands that the report suggests.
    pub(crate) rerun_flags: Arguments,
}

pub(crate) enum VerificationSource {
    Live(LiveSource),
    Url(UrlSource),
}

/// The Backup objects of live clusters.
pub(crate) struct LiveSource {
    /// Limits the check to the backups on these storages, unless it is empty.
    pub(crate) storages: Vec<String>,
    pub(crate) reads_secrets: bool,
    pub(crate) access: KubeOptions,
}

pub(crate) struct VerificationOutcome {
    pub(crate) report: BackupVerificationReport,
    /// Remarks for the user, such as the binlogs that belong to no backup.
    pub(crate) notes: Vec<String>,
}

pub(crate) fn run(
    workspace: &Workspace,
    request: &VerificationRequest,
) -> anyhow::Result<VerificationOutcome> {
    let mut outcome = match &request.source {
        VerificationSource::Live(source) => live::verify(workspace, request, source)?,
        VerificationSource::Url(source) => url::verify(request, source)?,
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

impl VerificationRequest {
    /// Returns the command of this run without some of its flags.
    fn rerun(&self, without: &[&str]) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Backups)
            .append(&self.rerun_flags)
            .without(without)
    }
}
