//! Decides what follows when pods report that a storage refuses their key.

use jiff::Timestamp;
use serde_json::Value;

use super::symptoms::is_stuck;
use super::test_backups::Attempts;
use super::{Progress, Reason};
use crate::diagnose::{Contradiction, Mismatch, ProbeSummary, Remedy};
use crate::model::backup::BackupSpec;
use crate::model::cause::Confidence;
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::model::new_key::fingerprint;
use crate::model::object::ObjectId;
use crate::model::observed::{BackupObject, BackupState, ClusterState};
use crate::model::version::VersionRules;
use crate::suggestion::SuggestedCommand;
use crate::verify::{ProofCriteria, TestBackup};

/// Keeps the name of a test backup within what old operators use for its Job.
const DIGEST_CHARS: usize = 8;

/// The result of probing the storage with the key that is now in the Secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyState {
    /// The storage refuses that key too.
    Refused,
    /// The storage accepts it, so the pods have used another one.
    Replaced,
}

impl KeyState {
    /// Returns `None` if the failure is not about a key, or if the probe cannot tell.
    pub fn find(
        remedy: Remedy,
        probe: &ProbeSummary,
        contradiction: Option<&Contradiction>,
    ) -> Option<Self> {
        let is_over = contradiction.is_some_and(|found| {
            found.kind == Mismatch::OnlyTheLogs && found.log_cause.remedy() == Remedy::Rotate
        });
        if is_over {
            return Some(Self::Replaced);
        }

        let is_confirmed =
            probe.cause.remedy() == Remedy::Rotate && probe.confidence > Confidence::Possible;
        (remedy == Remedy::Rotate && is_confirmed).then_some(Self::Refused)
    }
}

/// Returns whether the binlog collector may still hold the key that `storage` had before.
pub fn needs_collector_restart(spec: &BackupSpec, storage: &str, backups: &[BackupObject]) -> bool {
    let key_source = |name: &str| {
        let storage = spec.storages.get(name)?;
        Some((storage.endpoint(), storage.credentials_secret()))
    };
    let newest = |state: BackupState, is_test: bool| {
        backups
            .iter()
            .filter(|backup| backup.state == state && backup.tested_change.is_some() == is_test)
            .filter_map(|backup| backup.meta.created_at)
            .max()
    };
    // A rotation tests only one storage, so a failure on another one outlasts it.
    let last_failure = newest(BackupState::Failed, false);
    let is_rotated = last_failure.is_some() && newest(BackupState::Succeeded, true) > last_failure;

    !is_rotated
        && spec
            .active_pitr_storage()
            .is_some_and(|binlogs| key_source(binlogs) == key_source(storage))
}

/// The backup that tries a replaced key where nothing in Git has to change.
pub struct KeyTest<'a> {
    pub cluster: &'a Cluster,
    pub state: &'a ClusterState,
    /// All Backups of the cluster.
    pub backups: &'a [BackupObject],
    pub storage: &'a str,
    pub rules: VersionRules,
    /// The command for a person, if test backups keep failing.
    pub diagnose: &'a SuggestedCommand,
}

impl KeyTest<'_> {
    /// Returns the Backup to create, or the reason why none is due. Two runs choose the same name.
    pub fn next_backup(&self, now: Timestamp) -> Result<(ObjectId, Value), Progress> {
        let on_storage = || {
            self.backups
                .iter()
                .filter(|backup| backup.storage == self.storage)
        };
        let running =
            on_storage().find(|backup| !backup.state.is_finished() && !is_stuck(backup, now));
        if let Some(backup) = running {
            let message = format!(
                "the key works again, and `{}` is {}",
                backup.meta.name, backup.state
            );
            return Err(Progress::new(Reason::Backup, message).waiting_for("a backup"));
        }

        // The attempts count from the last success that was not a test.
        let last_success = on_storage()
            .filter(|backup| {
                backup.state == BackupState::Succeeded && backup.tested_change.is_none()
            })
            .filter_map(|backup| backup.meta.created_at)
            .max();
        let since = last_success.map_or(0, Timestamp::as_second);
        let subject = format!("{} {} {since}", self.cluster.id, self.storage);
        let digest = &fingerprint(subject.as_bytes())[..DIGEST_CHARS];
        let storages = [self.storage.to_owned()];
        let problem =
            "the key in the Secret works from here, but the cluster still shows a failure";
        Attempts::find(self.backups, &storages, digest).check(problem, self.diagnose, now)?;

        let label = format!("key-{digest}");
        let name = (1..=self.backups.len() + 1)
            .map(|number| format!("leeward-{label}-{number}"))
            .find(|name| self.backups.iter().all(|backup| backup.meta.name != *name))
            .expect("there are more names than Backups");
        let test = TestBackup {
            stage: Stage::Protect,
            namespace: &self.state.meta.namespace,
            criteria: ProofCriteria {
                incident: &label,
                cluster: &self.state.meta.name,
                storages: &storages,
                merged_at: None,
                change_digest: digest,
                spec: &self.cluster.backup,
                settings: &[],
            },
            storage: self.storage,
            rules: self.rules,
        };
        Ok(test.manifest(&name))
    }
}
