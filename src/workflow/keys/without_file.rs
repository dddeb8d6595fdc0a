//! Creates and revokes keys without a key file, as a pipeline has to.
//!
//! Each run that finds no proposed key creates a random one, and the push of the branch decides a
//! race: the loser deletes its key and continues with the winner's. A killed run leaves its key to
//! [`OwnedKeys::delete_unused`].

use std::collections::BTreeMap;

use jiff::SignedDuration;
use leeward_adapters::errors::to_failure;
use leeward_adapters::git::Remote;
use leeward_adapters::s3::{MinioAdmin, S3Credentials};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::keys::delivery::Delivery;
use leeward_core::keys::{ProposedKeyState, ScopedCluster};
use leeward_core::model::incident::Stage;
use leeward_core::model::new_key::NewKey;
use leeward_core::model::path::RepoPath;
use leeward_core::model::server_key::KeyOrigin;
use leeward_core::redact::Resolved;
use leeward_core::report::KeyOperation;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use secrecy::{ExposeSecret as _, SecretString};

use super::context::KeyContext;
use super::folder_access::PolicyKind;
use super::key_file::needs_key_file;
use super::owned_keys::{OwnedKeys, digest_of};
use super::rotation::{Rotation, list_encrypted_files};
use super::secrets::is_same_key;
use super::{KeyOutcome, random_key};
use crate::state::incidents::Incidents;
use crate::workflow::recovery::ProposedKey;

/// The time that a merged Secret may take to reach its cluster.
const DELIVERY_TIME: SignedDuration = SignedDuration::from_mins(30);

/// Somebody may have replaced the key in Git already.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` has just changed, and may hold a new key")]
pub(crate) struct RecentChange(RepoPath);

impl Rotation<'_> {
    pub(super) fn run_without_file(&self) -> anyhow::Result<KeyOutcome> {
        let context = self.context;
        let deliveries = self.plan_encrypted_deliveries()?;

        let mut files = Vec::new();
        for path in list_encrypted_files(&deliveries)?.into_keys() {
            if context.settings.is_unattended && self.was_recently_edited(&path)? {
                return Err(RecentChange(path).into());
            }
            files.push(path.to_string());
        }
        let repository = self.workspace.repository()?;
        let remote =
            repository.open_remote(self.options.remote.as_deref(), context.settings.timeout)?;
        let owned = context.list_owned_keys()?;

        let mut outcome = match self.continue_proposal(&owned, &files)? {
            Some(outcome) => outcome,
            None => self.propose_new_key(&remote, &deliveries)?,
        };
        // `advance` does this at the end of every run.
        if !context.settings.is_unattended {
            let note = owned
                .delete_unused(self.workspace, &remote)
                .unwrap_or_else(|error| {
                    Some(format!(
                        "unused keys may remain: {}",
                        to_failure(&error).message
                    ))
                });
            outcome.notes.extend(note);
        }
        Ok(outcome)
    }

    /// Refuses a key that leeward cannot put into every Secret by itself.
    pub(super) fn plan_encrypted_deliveries(&self) -> anyhow::Result<Vec<Delivery>> {
        self.check_scope()?;
        let deliveries = self.context.plan_deliveries(self.git, false)?;
        if let Some(manual) = deliveries
            .iter()
            .find(|delivery| delivery.encryption.is_none())
        {
            let reason = format!("a person has to put the key into {}", manual.summary());
            return Err(needs_key_file(reason).into());
        }
        Ok(deliveries)
    }

    pub(super) fn key_origin(&self, remote: &Remote<'_>) -> anyhow::Result<KeyOrigin> {
        Ok(KeyOrigin {
            digest: digest_of(self.workspace, remote, &self.context.scope.endpoint)?,
            created_at: self.context.now,
        })
    }

    fn propose_new_key(
        &self,
        remote: &Remote<'_>,
        deliveries: &[Delivery],
    ) -> anyhow::Result<KeyOutcome> {
        let context = self.context;
        let origin = self.key_origin(remote)?;
        let key = random_key::generate()?;
        // Encrypt and plan before the key is registered, so that a missing program or a refused
        // plan leaves no key on the server.
        let proposed = self.prepare(&key, deliveries, true)?;
        let outcome = context.register_and_test(&key, &origin)?;
        if outcome.report.works != Some(true) {
            return Ok(outcome);
        }

        let result = self.publish(&proposed, outcome);
        if result.is_ok() {
            return result;
        }
        // Publishing has failed. Delete this key only if a branch proposes another key instead.
        // Otherwise the push may have arrived despite the error, and the key has to stay.
        let records = self.list_proposed_keys()?;
        if records.is_empty() || records.contains(&proposed.record) {
            return result;
        }
        let note = context.discard_key(&key);
        let Some(mut outcome) =
            self.continue_proposal(&context.list_owned_keys()?, &proposed.record.files)?
        else {
            return result;
        };
        outcome
            .notes
            .push(format!("another run has proposed its key first; {note}"));
        Ok(outcome)
    }

    /// Publishes the key that an unmerged branch already has in `files`, if it is among the admin's
    /// active keys. Otherwise returns `None`. If a branch proposes any other key, the planner
    /// refuses a second rotation.
    fn continue_proposal(
        &self,
        owned: &OwnedKeys<'_>,
        files: &[String],
    ) -> anyhow::Result<Option<KeyOutcome>> {
        let is_usable = |record: &NewKey| {
            record.files == files
                && owned.state(&record.fingerprint, false) == ProposedKeyState::Active
        };
        let Some(record) = self.list_proposed_keys()?.into_iter().find(is_usable) else {
            return Ok(None);
        };

        let mut report = self.context.build_report(KeyOperation::Tested, &[]);
        report.warnings = self.context.list_warnings();
        let key = ProposedKey {
            record,
            files: BTreeMap::new(),
            is_from_file: false,
            creator: None,
        };
        let outcome = KeyOutcome {
            report,
            notes: Vec::new(),
            rotation: None,
        };
        self.publish(&key, outcome).map(Some)
    }

    /// Returns the keys that unmerged branches now propose for the storages of this rotation.
    fn list_proposed_keys(&self) -> anyhow::Result<Vec<NewKey>> {
        let mut open = Incidents::read(self.workspace.base()?, None)?.branches.open;
        open.retain(|(_, incident)| {
            let is_affected = |scoped: &ScopedCluster| {
                let mut storages = scoped.storages.iter();
                incident.cluster.matches_id(&scoped.cluster.id)
                    && storages.any(|storage| incident.affected.storages.contains(&storage.name))
            };
            incident.stage == Stage::Protect && self.context.scope.clusters.iter().any(is_affected)
        });
        let incidents = open.into_iter();
        Ok(incidents
            .filter_map(|(_, incident)| incident.cause.new_key)
            .collect())
    }

    /// Returns whether the base had another version of a file within [`DELIVERY_TIME`].
    fn was_recently_edited(&self, path: &RepoPath) -> anyhow::Result<bool> {
        let repository = self.workspace.repository()?;
        let mut commit = self.workspace.base()?.revision.commit.clone();
        while self
            .context
            .now
            .duration_since(repository.commit_time(&commit)?)
            < DELIVERY_TIME
            && let Some(parent) = repository.previous_commit(&commit)?
        {
            if repository
                .changed_paths(&parent, &commit)?
                .iter()
                .any(|changed| changed == path.as_str())
            {
                return Ok(true);
            }
            commit = parent;
        }
        Ok(false)
    }
}

impl KeyContext<'_> {
    fn require_admin(&self) -> Result<&S3Credentials, Failure> {
        self.admin_keys.as_ref().ok_or_else(|| {
            refused("without a key file, leeward needs the credentials of a MinIO admin")
                .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE")))
        })
    }

    pub(super) fn list_owned_keys(&self) -> Result<OwnedKeys<'_>, Failure> {
        OwnedKeys::list(
            &self.forwards,
            self.scope,
            self.require_admin()?,
            self.settings,
            self.now,
        )
        .map_err(|error| self.storage_failure(error))
    }

    /// Creates the key and tests it. Deletes it again unless it works.
    pub(super) fn register_and_test(
        &self,
        key: &S3Credentials,
        origin: &KeyOrigin,
    ) -> anyhow::Result<KeyOutcome> {
        let old_keys = &self.current_keys.keys;
        let names: Vec<&str> = old_keys.iter().map(SecretString::expose_secret).collect();
        let description = origin.describe(&names);
        if description.len() > MinioAdmin::MAX_DESCRIPTION_BYTES {
            let reason = format!(
                "MinIO cannot record {} old keys with the new one",
                names.len()
            );
            return Err(needs_key_file(reason).into());
        }
        self.register_key(key, PolicyKind::Narrow, Some(&description))
            .map_err(|error| self.storage_failure(error))?;

        let mut tests = self.test_key(key)?;
        self.widen_new_key(key, Some(&description), &mut tests)?;
        let mut notes = self.current_keys.notes.clone();
        notes.extend(self.describe_missed_folders());
        let folder_warnings = self.downgrade_optional_failures(&mut tests);

        let mut report = self.build_report(KeyOperation::Created, &tests);
        if report.works == Some(true) {
            report.warnings = [folder_warnings, self.list_warnings()].concat();
            report.warnings.extend(self.warn_about_root(key));
        } else {
            notes.push(self.discard_key(key));
        }
        Ok(KeyOutcome {
            report,
            notes,
            rotation: None,
        })
    }

    /// Deletes a key that this run has created and not pushed. Returns a note for the user.
    fn discard_key(&self, key: &S3Credentials) -> String {
        match self.delete_key(key) {
            Ok(()) => "leeward has deleted the key again".to_owned(),
            Err(error) => format!("the key could not be deleted: {}", error.message),
        }
    }

    /// Returns the key that all live Secrets of the storage hold.
    pub(super) fn find_key_in_use(&self) -> Result<S3Credentials, Failure> {
        if let Some((id, reason)) = self.live.unread.first_key_value() {
            let message = format!("the key of `{id}` is not known: {}", reason.message);
            return Err(Failure {
                message,
                ..reason.clone()
            });
        }

        let mut keys = Vec::new();
        for cluster in self.live.clusters() {
            let secrets = cluster
                .secrets
                .iter()
                .filter(|(name, _)| cluster.rotated_secrets.contains(*name));
            for (name, secret) in secrets {
                let secret = secret.as_ref().map_err(|error| Failure {
                    hint: error.hint.clone(),
                    ..external(error.message.clone())
                })?;
                keys.push(
                    S3Credentials::from_secret(secret, format!("Secret `{}`", Resolved::new(name)))
                        .map_err(needs_key_file)?,
                );
            }
        }

        let key = keys
            .pop()
            .ok_or_else(|| needs_key_file("no Secret of the storage exists"))?;
        if keys
            .iter()
            .any(|other| !is_same_key(&other.access_key, &key.access_key))
        {
            let message =
                "the Secrets of the storage hold different keys, so one may still be the old key";
            let hint = "finish the open rotations; if each Secret then has a new key of its own, disable the old one with `mc admin`";
            return Err(refused(message).hint(hint));
        }
        Ok(key)
    }

    /// Asks the storage which access keys `key` has replaced.
    pub(super) fn find_replaced_keys(
        &self,
        key: &S3Credentials,
    ) -> Result<Vec<SecretString>, Failure> {
        self.require_admin()?;
        let mut replaced = Vec::new();
        if random_key::is_generated(key) {
            replaced = self
                .connect_admin()
                .and_then(|admin| admin.replaced_keys(key))
                .map_err(|error| self.storage_failure(error))?;
        }
        if replaced.is_empty() {
            return Err(needs_key_file(
                "the storage does not record an old key for the one in the Secrets",
            ));
        }
        Ok(replaced)
    }
}
