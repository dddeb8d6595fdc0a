//! Replaces the S3 access key of a backup storage. This takes two runs:
//!
//! 1. [`KeyAction::Provide`] creates a key on MinIO or reads the user's, tests it in every folder
//!    that backups need, and reports the commands that store it in the clusters' Secrets.
//! 2. [`KeyAction::Revoke`] disables the old key, once no cluster uses it.
//!
//! The key file connects the two runs: it holds the new key and names the old ones.

mod access_test;
mod deliveries;
mod extra_folders;
mod key_file;
mod key_file_format;
mod live;
mod old_key_checks;
mod other_clusters;
mod provide;
mod report;
mod request;
mod revoke;
mod scope;
mod secrets;
mod selection;
mod users;
mod warnings;

use jiff::Timestamp;

use crate::failure::{Failure, external, refused};
use crate::files;
use crate::model::live::{ErrorReason, RequestError};
use crate::report::KeyReport;
use crate::s3::{MinioAdmin, S3Credentials};
use crate::state::Workspace;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use extra_folders::ExtraFolders;
use live::DeployedClusters;
use scope::KeyScope;
use secrets::OldKeys;

pub(crate) use request::{KeyAction, KeyRequest, KeyStorage};

pub(crate) struct KeyOutcome {
    pub(crate) report: KeyReport,
    /// Remarks for the user, for example about the key file or a changed policy.
    pub(crate) notes: Vec<String>,
}

/// The request, and everything that both actions read before they contact the storage.
struct KeyContext<'a> {
    request: &'a KeyRequest,
    /// The clusters that get the key, and the S3 folders of their storages.
    scope: &'a KeyScope,
    live: DeployedClusters,
    /// The S3 folders of earlier Backups and of copies, which the key needs too.
    extra_folders: ExtraFolders,
    /// Empty unless the request asks for the current keys.
    current_keys: OldKeys,
    admin_keys: Option<S3Credentials>,
    now: Timestamp,
}

pub(crate) fn run(
    workspace: &Workspace,
    request: &KeyRequest,
    now: Timestamp,
) -> anyhow::Result<KeyOutcome> {
    let (scope, git) = selection::resolve_scope(workspace, request)?;
    let admin_keys = match &request.admin_key_file {
        Some(file) => Some(files::read_keys(file)?),
        None => files::minio_root_keys_from_environment(),
    };
    let new_key = key_file::read(&request.key_file)?;

    let live = match &git {
        Some(git) => DeployedClusters::read(workspace.sites(), request, git, &scope)?,
        None => DeployedClusters::default(),
    };
    let current_keys = if request.reads_current_keys {
        OldKeys::collect(&live)
    } else {
        OldKeys::default()
    };

    // Every folder that is accessed with an old key or the new one has to be covered.
    let mut access_keys = key_file::recorded_old_keys(&request.key_file);
    access_keys.extend_from_slice(&current_keys.keys);
    access_keys.extend(new_key.as_ref().map(|keys| keys.access_key.clone()));
    let extra_folders = match &git {
        Some(git) => ExtraFolders::find(git, &scope, &live, &access_keys),
        None => ExtraFolders::default(),
    };

    let context = KeyContext {
        request,
        scope: &scope,
        live,
        extra_folders,
        current_keys,
        admin_keys,
        now,
    };

    match request.action {
        KeyAction::Provide => context.provide_key(new_key, git.as_ref()),
        KeyAction::Revoke => Ok(KeyOutcome {
            report: context.revoke(new_key, git.as_ref())?,
            notes: Vec::new(),
        }),
    }
}

impl KeyContext<'_> {
    /// Connects to MinIO's admin API. Fails for other S3 servers.
    fn connect_admin(&self) -> Result<MinioAdmin<'_>, RequestError> {
        let Some(keys) = &self.admin_keys else {
            return Err(RequestError::new(
                ErrorReason::NotRequested,
                "no admin credentials were given",
            )
            .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))));
        };

        MinioAdmin::connect(self.scope.server(), keys, self.request.timeout, self.now)
    }

    /// Converts an error of the storage server into a failure with advice.
    fn storage_failure(&self, error: RequestError) -> Failure {
        let file = self.request.key_file.display();
        match error.reason {
            // The server has no admin API that leeward supports.
            ErrorReason::NotModelled => {
                let hint = format!(
                    "make a key there, and write AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=… into {file}"
                );
                refused(format!("`{}`: {}", self.scope.name, error.message)).hint(hint)
            }
            ErrorReason::Conflict => {
                refused(error.message).hint(SuggestedCommand::program("rm").operand(file))
            }
            _ => Failure {
                hint: error.hint,
                ..external(error.message)
            },
        }
    }

    /// Returns the command that creates or tests the key again.
    fn provide_command(&self) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Key).append(&self.request.provide_flags)
    }
}
