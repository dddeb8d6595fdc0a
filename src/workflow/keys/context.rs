//! The state that the steps of a key replacement share, and their connection to MinIO's admin API.

use std::path::Path;

use jiff::Timestamp;
use jiff::civil::Date;
use leeward_adapters::kubernetes::PortForwards;
use leeward_adapters::s3::{MinioAdmin, S3Credentials, TlsTrust};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::extra_folders::ExtraFolders;
use super::key_file;
use super::live::DeployedClusters;
use super::scope::KeyScope;
use super::secrets::OldKeys;
use super::settings::{KeyAction, KeySettings};
use super::users::KeyUsers;
use crate::state::Workspace;

/// The settings, and everything that both actions read before they contact the storage.
pub(super) struct KeyContext<'a> {
    pub(super) settings: &'a KeySettings,
    pub(super) forwards: PortForwards,
    /// The file that holds the new key, or receives it.
    pub(super) key_file: Option<&'a Path>,
    /// The clusters that get the key, and the S3 folders of their storages.
    pub(super) scope: &'a KeyScope,
    pub(super) live: DeployedClusters,
    /// The S3 folders of earlier Backups and of copies, which the key needs too.
    pub(super) extra_folders: ExtraFolders,
    /// Empty unless the settings ask for the current keys.
    pub(super) current_keys: OldKeys,
    pub(super) admin_keys: Option<S3Credentials>,
    pub(super) now: Timestamp,
}

impl<'a> KeyContext<'a> {
    /// Reads the live clusters in `scope`. The caller adds the key file, the admin's keys and the
    /// extra folders.
    pub(super) fn read(
        workspace: &Workspace,
        settings: &'a KeySettings,
        scope: &'a KeyScope,
        git: Option<&KeyUsers>,
        now: Timestamp,
    ) -> anyhow::Result<Self> {
        let mut live = DeployedClusters::default();
        if let Some(git) = git {
            live = DeployedClusters::read(workspace, settings, git, scope)?;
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
            forwards: workspace.forwards().clone(),
            key_file: None,
            scope,
            live,
            extra_folders: ExtraFolders::default(),
            current_keys,
            admin_keys: None,
            now,
        })
    }

    pub(super) fn key_expiry(&self) -> Option<Date> {
        self.key_file.and_then(key_file::read_expiry)
    }

    /// Connects to MinIO's admin API. Fails for other S3 servers.
    pub(super) fn connect_admin(&self) -> Result<MinioAdmin<'_>, RequestError> {
        let Some(keys) = &self.admin_keys else {
            return Err(RequestError::new(
                ErrorReason::NotRequested,
                "no admin credentials were given",
            )
            .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))));
        };

        MinioAdmin::connect(
            &self.forwards,
            self.scope.server(),
            keys,
            self.settings.timeout,
            self.now,
        )
    }

    /// Converts an error of the storage server into a failure with advice.
    pub(super) fn storage_failure(&self, error: RequestError) -> Failure {
        let file = self.key_file.unwrap_or(Path::new("")).display();
        match error.reason {
            ErrorReason::NotModelled if self.key_file.is_none() => {
                key_file::needs_key_file(format!("`{}`: {}", self.scope.name, error.message))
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
