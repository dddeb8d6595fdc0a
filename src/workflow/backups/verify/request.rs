//! The input of a verification: where the backups are, and how to read them.

use std::path::PathBuf;
use std::time::Duration;

use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::suggestion::{Arguments, Subcommand, SuggestedCommand};

use super::restores::RestoreRequest;
use crate::workflow::shared::integrity::CheckOptions;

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

/// The backups below a URL.
pub(crate) struct UrlSource {
    pub(crate) url: String,
    /// `None` searches for binlogs below `url`.
    pub(crate) binlogs_url: Option<String>,
    pub(crate) binlogs_credentials_file: Option<PathBuf>,
    pub(crate) region: Option<String>,
    pub(crate) verifies_tls: bool,
    pub(crate) restore: Option<RestoreRequest>,
    /// The site that forwards a port, if a URL names a Service.
    pub(crate) site: Option<SiteAccess>,
}

impl VerificationRequest {
    /// Returns the command of this run without some of its flags.
    pub(super) fn rerun(&self, without: &[&str]) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Backups)
            .append(&self.rerun_flags)
            .without(without)
    }
}
