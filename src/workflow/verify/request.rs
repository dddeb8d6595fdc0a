//! The input of the `verify` command.

use std::path::PathBuf;
use std::time::Duration;

use leeward_core::integrity::Depth;
use leeward_core::suggestion::Arguments;

use super::PollOptions;
use crate::state::incidents::ProposalQuery;
use crate::workflow::shared::integrity::DownloadProgress;

pub(crate) struct VerifyRequest {
    pub(crate) proposal: ProposalQuery,
    /// Whether to run `git fetch` before each poll.
    pub(crate) fetch: bool,
    /// The remote to fetch from. `None` selects the default remote.
    pub(crate) remote: Option<String>,

    pub(crate) poll: PollOptions,
    /// The time limit for the whole wait. With zero, there is only one poll.
    pub(crate) timeout: Duration,

    pub(crate) depth: Depth,
    pub(crate) on_download: DownloadProgress,
    /// A file with access keys for reading the objects of the backup.
    pub(crate) credentials_file: Option<PathBuf>,
    /// A PEM file with the CA of the storage.
    pub(crate) ca_file: Option<PathBuf>,

    /// Where to write the verdict as JSON.
    pub(crate) verdict_file: Option<PathBuf>,
    /// Where to write manifests that restore the best backups.
    pub(crate) restore_file: Option<PathBuf>,

    /// The flags that give a suggested command the same `poll.access`.
    pub(crate) access_flags: Arguments,
    /// The flags that make another run of `verify` read and write the same things, except
    /// `proposal` and `poll.backup`.
    pub(crate) rerun_flags: Arguments,
}
