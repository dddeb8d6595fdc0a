//! Replaces the S3 access key of a backup storage. This takes two runs:
//!
//! 1. [`KeyAction::Provide`] creates a key on MinIO or reads the user's, tests it in every folder
//!    that backups need, and reports the commands that store it in the clusters' Secrets.
//! 2. [`KeyAction::Revoke`] disables the old key, once no cluster uses it.
//!
//! With `--pr`, the first run also encrypts the Secrets and opens a pull request (`rotation`).
//!
//! The key file connects the two runs: it holds the new key and names the old ones. Without a file,
//! the Secrets hold the key and the storage names the old ones (`without_file`). `advance` enters
//! there, through [`KeyReplacement`], and finds leftover keys through [`OwnedKeys`]. `check`
//! takes the same steps up to the pull request (`rehearsal`).

mod admins;
mod deliveries;
mod encrypt;
mod extra_folders;
mod folder_access;
mod holders;
mod key_file;
mod key_file_format;
mod live;
mod new_key;
mod old_key_checks;
mod other_addresses;
mod other_clusters;
mod owned_keys;
mod provide;
mod rehearsal;
mod replacement;
mod report;
mod request;
mod revoke;
mod rotation;
mod scope;
mod secrets;
mod selection;
mod settings;
mod users;
mod variables;
mod warnings;
mod without_file;

use std::path::Path;

use jiff::Timestamp;
use jiff::civil::Date;

use crate::failure::{Failure, external, refused};
use crate::model::live::{ErrorReason, RequestError};
use crate::report::KeyReport;
use crate::s3::{MinioAdmin, S3Credentials, TlsTrust};
use crate::state::Workspace;
use crate::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use crate::workflow::recovery::RecoveryOutcome;
use extra_folders::ExtraFolders;
use live::DeployedClusters;
use rotation::Rotation;
use scope::KeyScope;
use secrets::OldKeys;

pub(crate) use holders::{KeyHolders, has_same_key_source};
pub(crate) use owned_keys::OwnedKeys;
pub(crate) use replacement::KeyReplacement;
pub(crate) use request::{KeyRequest, KeyStorage};
pub(crate) use settings::{KeyAction, KeySettings, RotationOptions};
pub(crate) use users::KeyUsers;
pub(crate) use without_file::RecentChange;

pub(crate) struct KeyOutcome {
    pub(crate) report: KeyReport,
    /// Remarks for the user, for example about the key file or a changed policy.
    pub(crate) notes: Vec<String>,
    /// The result of proposing the key, if that was requested and the key works.
    pub(crate) rotation: Option<RecoveryOutcome>,
}

impl KeyOutcome {
    /// Describes a key that has not passed its test.
    pub(crate) fn into_failure(self) -> Failure {
        let message = [vec![self.report.describe_verdict()], self.notes]
            .concat()
            .join("; ");
        let is_certain = self.report.works.is_some();
        if is_certain {
            refused(message)
        } else {
            external(message)
        }
    }
}

/// The settings, and everything that both actions read before they contact the storage.
struct KeyContext<'a> {
    settings: &'a KeySettings,
    /// The file that holds the new key, or receives it.
    key_file: Option<&'a Path>,
    /// The clusters that get the key, and the S3 folders of their storages.
    scope: &'a KeyScope,
    live: DeployedClusters,
    /// The S3 folders of earlier Backups and of copies, which the key needs too.
    extra_folders: ExtraFolders,
    /// Empty unless the settings ask for the current keys.
    current_keys: OldKeys,
    admin_keys: Option<S3Credentials>,
    now: Timestamp,
}

pub(crate) fn run(
    workspace: &Workspace,
    request: &KeyRequest,
    now: Timestamp,
) -> anyhow::Result<KeyOutcome> {
    let fetched = rotation::fetch_base(workspace, request)?;
    let workspace = fetched.as_ref().unwrap_or(workspace);
    let (scope, git) = selection::resolve_scope(workspace, request)?;
    let admin_keys = admins::find(request.admin_key_file.as_deref(), &scope)?;
    let mut new_key = key_file::read(&request.key_file)?;

    let mut context = KeyContext::read(workspace, &request.settings, &scope, git.as_ref(), now)?;
    context.key_file = request.has_key_file().then_some(&request.key_file);
    context.admin_keys = admin_keys;

    let action = request.settings.action;
    let mut old_keys = key_file::recorded_old_keys(&request.key_file);
    if action == KeyAction::Revoke && !request.has_key_file() {
        let key = context.find_key_in_use()?;
        old_keys = context.find_replaced_keys(&key)?;
        new_key = Some(key);
    }

    // Every folder that is accessed with an old key or the new one has to be covered.
    let mut access_keys = old_keys.clone();
    access_keys.extend_from_slice(&context.current_keys.keys);
    access_keys.extend(new_key.as_ref().map(|keys| keys.access_key.clone()));
    if let Some(git) = &git {
        context.extra_folders = ExtraFolders::find(git, &scope, &context.live, &access_keys);
    }

    match (action, request.rotation.as_ref().zip(git.as_ref())) {
        (KeyAction::Provide, Some((options, git))) => {
            let rotation = Rotation {
                context: &context,
                workspace,
                git,
                options,
            };
            if request.has_key_file() {
                rotation.run_with_file(request, new_key)
            } else {
                rotation.run_without_file()
            }
        }
        (KeyAction::Provide, None) => {
            let (_, outcome) = context.provide_key(request, new_key, git.as_ref())?;
            Ok(outcome)
        }
        (KeyAction::Revoke, _) => Ok(KeyOutcome {
            report: context.revoke(workspace.sites(), request, new_key, old_keys, git.as_ref())?,
            notes: Vec::new(),
            rotation: None,
        }),
    }
}

impl<'a> KeyContext<'a> {
    /// Reads the live clusters in `scope`. The caller adds the key file, the admin's keys and the
    /// extra folders.
    fn read(
        workspace: &Workspace,
        settings: &'a KeySettings,
        scope: &'a KeyScope,
        git: Option<&KeyUsers>,
        now: Timestamp,
    ) -> anyhow::Result<Self> {
        let mut live = DeployedClusters::default();
        if let Some(git) = git {
            live = DeployedClusters::read(workspace.sites(), settings, git, scope)?;
            if settings.action == KeyAction::Revoke {
                live.read_other_users(git);
            }
        }
        let current_keys = if settings.reads_current_keys {
            OldKeys::collect(&live)
        } else {
            OldKeys::default()
        };

        Ok(Self {
            settings,
            key_file: None,
            scope,
            live,
            extra_folders: ExtraFolders::default(),
            current_keys,
            admin_keys: None,
            now,
        })
    }

    fn key_expiry(&self) -> Option<Date> {
        self.key_file.and_then(key_file::read_expiry)
    }

    /// Connects to MinIO's admin API. Fails for other S3 servers.
    fn connect_admin(&self) -> Result<MinioAdmin<'_>, RequestError> {
        let Some(keys) = &self.admin_keys else {
            return Err(RequestError::new(
                ErrorReason::NotRequested,
                "no admin credentials were given",
            )
            .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))));
        };

        MinioAdmin::connect(self.scope.server(), keys, self.settings.timeout, self.now)
    }

    /// Converts an error of the storage server into a failure with advice.
    fn storage_failure(&self, error: RequestError) -> Failure {
        let file = self.key_file.unwrap_or(Path::new("")).display();
        match error.reason {
            ErrorReason::NotModelled if self.key_file.is_none() => {
                without_file::needs_key_file(format!("`{}`: {}", self.scope.name, error.message))
            }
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
            ErrorReason::Unreachable if !self.settings.is_unattended => {
                let hint = error.hint.or_else(|| self.suggest_connection_flags());
                external(error.message).optional_hint(hint)
            }
            _ => Failure {
                hint: error.hint,
                ..external(error.message)
            },
        }
    }

    /// Names the flags that a connection to the server may lack.
    fn suggest_connection_flags(&self) -> Option<Hint> {
        let server = self.scope.server();
        let mut advice = Vec::new();
        if server.endpoint.service_port().is_some() && server.endpoint.site().is_none() {
            advice.push("if the server is a Service, add `--context NAME`");
        }
        if server.uses_tls() && server.trust == TlsTrust::System {
            advice.push("if its CA is private, add `--ca-file FILE`");
        }
        (!advice.is_empty()).then(|| advice.join("; ").into())
    }
}
