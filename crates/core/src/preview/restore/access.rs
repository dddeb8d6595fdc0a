//! Checks that the Jobs of a Restore get the keys and the TLS settings that their storages need.
//!
//! Each Job has one `VERIFY_TLS` and only the CA of the backup, although the replay reads two
//! storages (docs/internals/operator.md 8).

use serde_json::Value;

use super::PendingRestore;
use super::decryption::effective_options;
use super::pending::backup_spec;
use super::review::Review;
use crate::model::backup::Storage;
use crate::model::container_options::variables;
use crate::model::live::LiveData;

/// A storage that a Job reads with stricter TLS settings than the storage's own.
struct TlsMismatch {
    /// The storage with the settings of the Job.
    storage: Storage,
    /// Whether the storage names a CA and the Job has none. A probe cannot refute that, because this
    /// machine may trust the CA.
    lacks_ca: bool,
    message: String,
    hint: String,
}

impl PendingRestore {
    /// Returns the storages for which only a test connection can show whether a Job of the Restore
    /// trusts the certificate. Each has the TLS settings of the Job instead of its own.
    pub fn storages_to_probe(&self, live: &LiveData) -> Vec<Storage> {
        self.backup_storages(live)
            .iter()
            .flat_map(|backup| self.find_tls_mismatches(backup, live))
            .filter(|mismatch| !mismatch.lacks_ca)
            .map(|mismatch| mismatch.storage)
            .collect()
    }

    /// Returns the `containerOptions` that the Jobs get.
    pub(super) fn container_options(&self, live: &LiveData) -> Value {
        let storage = self
            .backup(live)
            .and_then(|backup| self.current_storage(&backup.storage, live));
        effective_options(Some(self.spec()), storage.as_ref()).clone()
    }

    fn current_storage(&self, name: &str, live: &LiveData) -> Option<Storage> {
        backup_spec(self.cluster(live)?)?.storages.remove(name)
    }

    /// Returns the storage of the backup or, if the Backup was not read, those that it may be on.
    /// This uses the cluster from before the merge. A Backup keeps the settings that it has
    /// recorded, so correcting the storage in the same merge does not help.
    fn backup_storages(&self, live: &LiveData) -> Vec<Storage> {
        let Some(spec) = backup_spec(self.cluster_before_merge(live).unwrap_or(&Value::Null))
        else {
            return Vec::new();
        };
        if let Some(backup) = self.backup(live) {
            let mut storage = backup.recorded_storage(&spec);
            if self.backup_id().is_none() {
                "backupSource".clone_into(&mut storage.name);
            }
            return vec![storage];
        }

        let gets_backups = |storage: &&Storage| {
            if spec.schedules.is_empty() {
                spec.pitr.storage.as_ref() != Some(&storage.name)
            } else {
                spec.schedules_on(&storage.name).next().is_some()
            }
        };
        spec.storages
            .values()
            .filter(gets_backups)
            .cloned()
            .collect()
    }

    /// Returns `VERIFY_TLS` of the restore Job or the replay Job. The operator ignores the value that
    /// a Backup has recorded.
    fn job_verifies_tls(&self, backup: &Storage, is_replay: bool, live: &LiveData) -> bool {
        let name = self
            .text("/backupSource/storageName")
            .unwrap_or(&backup.name);
        let storage = self.current_storage(name, live);
        let options = effective_options(Some(self.spec()), storage.as_ref());
        if let Some(variable) = variables(options).find(|variable| variable["name"] == "VERIFY_TLS")
        {
            return variable["value"] != "false";
        }

        let from_storage =
            |name: &str| self.current_storage(name, live)?.value["verifyTLS"].as_bool();
        let from_source = |source: &Value| {
            source["verifyTLS"]
                .as_bool()
                .or_else(|| from_storage(source["storageName"].as_str()?))
        };
        from_source(&self.spec()["pitr"]["backupSource"])
            .filter(|_| is_replay)
            .or_else(|| from_source(&self.spec()["backupSource"]))
            .or_else(|| from_storage(name))
            .unwrap_or(true)
    }

    fn find_tls_mismatches(&self, backup: &Storage, live: &LiveData) -> Vec<TlsMismatch> {
        if backup.kind() != "s3" {
            return Vec::new();
        }
        let job_ca = ca_bundle(backup);
        let with_job_settings = |storage: &Storage| {
            let mut storage = storage.clone();
            storage.value["verifyTLS"] = true.into();
            storage.value["s3"]["caBundle"] = job_ca.clone();
            storage
        };
        let name = &backup.name;
        let replay_verifies = self.has_pitr() && self.job_verifies_tls(backup, true, live);
        let any_job_verifies = replay_verifies || self.job_verifies_tls(backup, false, live);

        let mut mismatches = Vec::new();
        if any_job_verifies && uses_tls(backup) && !backup.verifies_tls() {
            mismatches.push(TlsMismatch {
                storage: with_job_settings(backup),
                lacks_ca: false,
                message: format!("the backup on `{name}` has `verifyTLS: false`, but a Job of its Restore verifies the certificate"),
                hint: format!("give `{name}` a `caBundle` and take a new backup, or set `verifyTLS: false` on it and on the storage of the binlogs"),
            });
        }
        if replay_verifies
            && let Some(binlogs) = self.binlog_storage(live).filter(uses_tls)
            && ![&Value::Null, job_ca].contains(&ca_bundle(&binlogs))
        {
            mismatches.push(TlsMismatch {
                storage: with_job_settings(&binlogs),
                lacks_ca: job_ca.is_null(),
                message: format!("the replay of binlogs does not get the `caBundle` of `{}`, only that of the backup on `{name}`", binlogs.name),
                hint: format!("give `{name}` a `caBundle` with the CAs of both servers, which needs operator 1.19; an existing Backup keeps the Secret that it has recorded"),
            });
        }
        mismatches
    }
}

impl Review<'_> {
    pub(super) fn check_access(&mut self) {
        let binlogs = self.restore.binlog_storage(self.live);
        for backup in self.restore.backup_storages(self.live) {
            self.check_credentials(&backup, "fails or hangs", "set `s3.credentialsSecret`; restore a Backup that was taken without it through `backupSource`");
            if let Some(binlogs) = &binlogs {
                self.check_storage_kinds(&backup, binlogs);
            }
            self.check_ca_support(&backup);
            for mismatch in self.restore.find_tls_mismatches(&backup, self.live) {
                self.check_trust(mismatch);
            }
        }
        if let Some(binlogs) = &binlogs {
            self.check_credentials(
                binlogs,
                "hangs after the data is erased",
                "set `s3.credentialsSecret` there",
            );
        }
    }

    fn check_credentials(&mut self, storage: &Storage, effect: &str, hint: &str) {
        let has_secret = storage
            .credentials_secret()
            .is_some_and(|name| !name.is_empty());
        if storage.kind() != "s3" || has_secret {
            return;
        }

        let name = &storage.name;
        let may_have_unread_keys = self.restore.live_cluster(self.live).is_none()
            && self.restore.current_storage(name, self.live).is_some()
            && self
                .restore
                .declared_cluster
                .as_ref()
                .is_some_and(|cluster| cluster.has_unread_values);
        if may_have_unread_keys {
            return self.skip(
                &format!("whether `{name}` has a key"),
                "the release has values that are not in Git",
            );
        }
        self.fail(
            format!("`{name}` has no `credentialsSecret`, so a Restore from it {effect}: unlike a backup, it cannot use an IAM role"),
hint,
);
    }

    fn check_ca_support(&mut self, backup: &Storage) {
        if let Some(operator) = self.versions.operator.filter(|version| version.minor < 19)
            && uses_tls(backup)
            && ca_bundle(backup).is_object()
            && self.restore.job_verifies_tls(backup, false, self.live)
        {
            self.fail(
                format!("operator {operator} does not give the `caBundle` of `{}` to a Restore", backup.name),
                "upgrade the operator to 1.19, or remove `caBundle` if the images already trust the CA",
            );
        }
    }

    fn check_storage_kinds(&mut self, backup: &Storage, binlogs: &Storage) {
        if matches!(
            (backup.kind(), binlogs.kind()),
            ("s3", "azure") | ("azure", "s3")
        ) {
            self.fail(
                format!("the operator cannot replay binlogs from `{}` after a backup on `{}`, because their types differ", binlogs.name, backup.name),
                "keep both on S3 or both on Azure",
            );
        }
    }

    fn check_trust(&mut self, mismatch: TlsMismatch) {
        let TlsMismatch {
            storage,
            lacks_ca,
            message,
            hint,
        } = mismatch;
        let mut probes = self
            .evidence
            .bucket
            .iter()
            .flat_map(|bucket| &bucket.tls_probes);
        match probes.find(|probe| probe.storage == storage) {
            Some(probe) if probe.is_trusted => {}
            None if !lacks_ca => self.may_fail(
                format!("{message}; leeward did not test whether that works"),
                hint,
            ),
            _ => self.fail(
                format!("{message}, so the Restore fails after it has stopped the cluster"),
                hint,
            ),
        }
    }
}

fn uses_tls(storage: &Storage) -> bool {
    storage.kind() == "s3" && storage.value["s3"].is_object() && !storage.uses_plain_http()
}

fn ca_bundle(storage: &Storage) -> &Value {
    &storage.value["s3"]["caBundle"]
}
