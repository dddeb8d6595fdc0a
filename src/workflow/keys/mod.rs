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
mod context;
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
mod outcome;
mod owned_keys;
mod provide;
mod random_key;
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

use jiff::Timestamp;

use crate::state::Workspace;
use context::KeyContext;
use extra_folders::ExtraFolders;
pub(crate) use holders::{KeyHolders, has_same_key_source};
pub(crate) use outcome::KeyOutcome;
pub(crate) use owned_keys::OwnedKeys;
pub(crate) use replacement::KeyReplacement;
pub(crate) use request::{KeyRequest, KeyStorage};
use rotation::Rotation;
pub(crate) use settings::{KeyAction, KeySettings, RotationOptions};
pub(crate) use users::KeyUsers;
pub(crate) use without_file::RecentChange;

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
            report: context.revoke(workspace, request, new_key, old_keys, git.as_ref())?,
            notes: Vec::new(),
            rotation: None,
        }),
    }
}
