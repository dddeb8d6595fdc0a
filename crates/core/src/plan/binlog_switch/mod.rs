//! Checks the location that a stage is about to send binlogs to: the target at stage `resume`, and
//! the original storage at stage `failback`.
//!
//! A binlog collector that cannot use its location stops every backup
//! (docs/internals/operator.md 9), and one with a stale cache loses transactions. Such an
//! *obstacle* refuses the stage. The exception is the first failback, which still returns the
//! schedules and leaves the binlogs as they are.

mod cache;
mod evidence;
mod expiry;

use cache::Freshness;
pub use cache::{BinlogCache, cache_key};
pub use evidence::{BinlogEvidence, CacheFile, ClusterHistory, FinishedRestore, LocationState};

use super::failback_proof::{must_pause_pitr, proof_command};
use super::guard::find_different_setting;
use super::request::PlanSubject;
use crate::backups::{ClusterSite, delete_file_command};
use crate::model::backup::Storage;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Incident, Stage};
use crate::model::live::ErrorReason;
use crate::model::port_forward::ServicePort;
use crate::model::version::Quirk;
use crate::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};

/// Returns the storage that starts to receive binlogs at `stage`, if there is one.
pub fn find_next_binlog_storage(stage: Stage, subject: &PlanSubject) -> Option<&Storage> {
    BinlogSwitch::find(stage, subject).map(|switch| switch.storage)
}

/// Returns the refusal of binlogs on `storage`, which has no Secret.
pub(super) fn refuse_missing_secret(storage: &Storage) -> Finding {
    let name = &storage.name;
    let message = format!(
        "storage `{name}` has no Secret, and the binlog collector cannot get its keys from a role"
    );
    let field = format!("storages.{name}.{}.credentialsSecret", storage.kind());
    Finding::refuse(ids::PITR_WITHOUT_SECRET, message).hint(field)
}

/// A change that starts the binlog collector on a storage that it does not use now.
pub(super) struct BinlogSwitch<'a> {
    stage: Stage,
    subject: &'a PlanSubject,
    /// The incident's record on the deployed branch.
    merged: &'a Incident,
    storage: &'a Storage,
}

impl<'a> BinlogSwitch<'a> {
    pub(super) fn find(stage: Stage, subject: &'a PlanSubject) -> Option<Self> {
        let merged = subject.incident_in_base.as_ref()?;
        let name = match stage {
            Stage::Resume if merged.redirects_binlogs() => &merged.destination.binlog_storage,
            Stage::Failback if !must_pause_pitr(merged, subject) => {
                subject.without_overlay.backup.active_pitr_storage()?
            }
            Stage::Protect | Stage::Resume | Stage::Failback | Stage::Cleanup => return None,
        };

        let current = &subject.current.backup;
        if current.active_pitr_storage() == Some(name) {
            return None;
        }

        Some(Self {
            stage,
            subject,
            merged,
            storage: current.storages.get(name)?,
        })
    }

    /// Returns whether the location is known to be unfit.
    pub(super) fn is_blocked(&self) -> bool {
        self.find_obstacle().is_some()
    }

    /// Reports the obstacle, or else the risks of the switch and the checks that were not possible.
    pub(super) fn check(&self) -> Vec<Finding> {
        if let Some(obstacle) = self.find_obstacle() {
            return vec![self.downgrade_on_first_failback(obstacle)];
        }

        let mut findings: Vec<Finding> = self.check_expiry().into_iter().collect();
        // At stage `resume`, the backup has tested the same bucket and Secret, and the folder is
        // normally new.
        if self.stage == Stage::Failback {
            findings.extend(self.warn_unproven_access());
        }
        findings.extend(self.warn_unchecked_cache());
        findings
    }

    fn is_first_failback(&self) -> bool {
        self.stage == Stage::Failback && self.merged.stage != Stage::Failback
    }

    /// Turns an obstacle into a warning if the stage can go ahead without the binlogs.
    fn downgrade_on_first_failback(&self, obstacle: Finding) -> Finding {
        if !self.is_first_failback() {
            return obstacle;
        }

        let consequence = match self.subject.current.backup.active_pitr_storage() {
            Some(storage) => format!("binlogs stay on `{storage}`"),
            None => "point-in-time recovery stays off".to_owned(),
        };
        Finding {
            level: Level::Warn,
            message: format!(
                "{consequence} until a second failback: {}",
                obstacle.message
            ),
            ..obstacle
        }
    }

    fn find_obstacle(&self) -> Option<Finding> {
        self.find_access_problem()
            .or_else(|| self.find_stale_cache())
            .or_else(|| self.find_proof_on_volume())
            .or_else(|| self.find_unchecked_repair())
    }

    /// Refuses a second failback if no read of the location was attempted. The first failback found
    /// the location unfit, so leeward has to try to read it again.
    fn find_unchecked_repair(&self) -> Option<Finding> {
        self.merged.binlogs_remain_on.as_ref()?;
        let message = format!(
            "the first failback found that `{}` cannot take binlogs, and it was not checked again",
            self.storage.name
        );
        (!self.subject.binlogs.location.was_attempted()).then(|| {
            Finding::refuse(ids::BINLOG_LOCATION_UNFIT, message)
                .hint(Hint::switch(Flag::READ_SECRETS))
        })
    }

    fn find_access_problem(&self) -> Option<Finding> {
        let name = &self.storage.name;
        let secret = match self.storage.credentials_secret() {
            Some(secret) => format!("Secret `{}`", self.storage.resolved(secret)),
            None if !self.subject.current.unread_values().is_empty() => "the Secret".to_owned(),
            // At stage `resume`, the guard for the target reports this.
            None => {
                return (self.stage == Stage::Failback && !self.storage.is_volume())
                    .then(|| refuse_missing_secret(self.storage));
            }
        };
        let bucket = match self.storage.bucket() {
            Some(bucket) => format!("bucket `{}`", self.storage.resolved(bucket)),
            None => "the bucket".to_owned(),
        };

        let (message, hint): (String, Hint) = match &self.subject.binlogs.location {
            LocationState::SecretMissing => (
                format!("{secret} of `{name}` does not exist"),
                format!("create {secret} with keys for {bucket}").into(),
            ),
            LocationState::SecretIncomplete(reason) => (
                format!("the keys of `{name}` are incomplete: {reason}"),
                format!("put keys for {bucket} into {secret}").into(),
            ),
            LocationState::KeyRefused(reason) => (
                format!("`{name}` refuses the keys of {secret}: {reason}"),
                self.probe_command().into(),
            ),
            LocationState::BucketMissing => {
                let hint = if self.subject.current.is_address_unknown(self.storage) {
                    format!("create {bucket} on the server of `{name}`")
                } else {
                    format!("create {bucket} on `{}`", self.storage.resolved_endpoint())
                };
                (format!("{bucket} of `{name}` does not exist"), hint.into())
            }
            LocationState::NotRequested | LocationState::Unread(_) | LocationState::Read { .. } => {
                return None;
            }
        };

        Some(Finding::refuse(ids::BINLOG_LOCATION_UNFIT, message).hint(hint))
    }

    fn find_stale_cache(&self) -> Option<Finding> {
        let Freshness::Stale(evidence) = self.cache_freshness() else {
            return None;
        };

        let recheck = if self.is_first_failback() || self.subject.binlogs.location.was_attempted() {
            ""
        } else {
            ". With `--read-secrets`, leeward sees that it is gone"
        };
        let message = format!(
            "the collector's GTID cache on `{}` is stale, because {evidence}. Remove it, or restores can skip transactions{recheck}",
            self.storage.name
        );
        Some(Finding::refuse(ids::BINLOG_CACHE_STALE, message).hint(self.remove_cache_command()))
    }

    /// Refuses the switch if the backup that proves the stage is on a volume. Such a backup does
    /// not show that the collector can use S3.
    fn find_proof_on_volume(&self) -> Option<Finding> {
        let proven = self
            .proven_storage()
            .filter(|storage| storage.is_volume())?;
        let message = format!(
            "a backup on the volumes of `{}` does not prove that `{}` can store binlogs",
            proven.name, self.storage.name
        );
        Some(
            Finding::refuse(ids::BINLOGS_UNPROVEN, message)
                .hint(proof_command(self.subject, self.merged)),
        )
    }

    /// Returns the storage of the backup that is the proof of the stage. If the user only named the
    /// backup, this is the first storage on which it would count.
    fn proven_storage(&self) -> Option<&Storage> {
        let spec = &self.subject.current.backup;
        match self.subject.proof.storage() {
            Some(name) => spec.storages.get(name),
            None if self.stage == Stage::Failback => spec
                .storages
                .get(super::failback_proof_storages(self.merged, spec).first()?),
            None => None,
        }
    }

    fn cache_freshness(&self) -> Freshness {
        if !self.subject.rules.has_quirk(Quirk::CachesGtidSets) {
            return Freshness::Current;
        }

        let evidence = &self.subject.binlogs;
        let LocationState::Read { cache, .. } = &evidence.location else {
            return self.unread_cache_freshness();
        };
        match cache {
            CacheFile::Absent => Freshness::Current,
            CacheFile::Invalid => Freshness::Stale("it cannot be parsed".to_owned()),
            CacheFile::Present(cache) => {
                cache.freshness(&evidence.history, evidence.cache_in_use.as_ref())
            }
        }
    }

    /// Judges a cache that could not be read. No binlog has reached a failed storage since its
    /// outage, so a later restore has made the cache there stale.
    fn unread_cache_freshness(&self) -> Freshness {
        if self.stage == Stage::Resume {
            return Freshness::Current;
        }
        // If a second failback has tried to read the storage and failed, report `Unknown`. `Stale`
        // would refuse the stage, and the user could never show from this machine that the cache is
        // gone.
        let cannot_be_shown =
            !self.is_first_failback() && self.subject.binlogs.location.was_attempted();
        if cannot_be_shown || !self.merged.action.is_outage() {
            return Freshness::Unknown;
        }

        let opened_at = self.merged.opening_time();
        opened_at
            .and_then(|opened_at| self.subject.binlogs.history.find_restore_after(opened_at))
            .map_or(Freshness::Unknown, |restore| {
                Freshness::Stale(format!(
                    "Restore `{}` finished during the incident",
                    restore.name
                ))
            })
    }

    fn warn_unchecked_cache(&self) -> Option<Finding> {
        if self.cache_freshness() != Freshness::Unknown {
            return None;
        }

        let state = match &self.subject.binlogs.location {
            LocationState::Read { .. } => "may be stale",
            _ => "was not read",
        };
        let message = format!(
            "the collector's GTID cache on `{}` {state}: after a restore or a rebuilt node, it makes restores skip \
             transactions. Remove it before the merge; the collector writes a new one",
            self.storage.name
        );
        Some(
            Finding::warn(ids::BINLOG_CACHE_NOT_CHECKED, message).hint(self.remove_cache_command()),
        )
    }

    /// Warns if neither the backup nor a read has used the collector's bucket with its Secret.
    fn warn_unproven_access(&self) -> Option<Finding> {
        let location = &self.subject.binlogs.location;
        let (reason, hint) = match location {
            LocationState::Read {
                used_own_secret: true,
                ..
            } => return None,
            LocationState::Unread(error) if error.reason != ErrorReason::NotRequested => {
                (format!(" ({})", error.message), error.hint.clone())
            }
            _ => (String::new(), Some(Hint::switch(Flag::READ_SECRETS))),
        };

        let proven = self.proven_storage()?;
        // A read with other keys has tested everything but the Secret.
        let only_keys = matches!(location, LocationState::Read { .. });
        let (setting, _) = find_different_setting(proven, self.storage, only_keys)?;
        let message = format!(
            "{setting} of `{}` differs from that of `{}` and was not checked{reason}: if the binlog collector cannot use it, \
             every backup stops",
            self.storage.name, proven.name
        );
        Some(Finding::warn(ids::BINLOGS_UNPROVEN, message).optional_hint(hint))
    }

    fn probe_command(&self) -> SuggestedCommand {
        SuggestedCommand::leeward(Subcommand::Diagnose)
            .flag(Flag::CLUSTER, &self.subject.current.id)
            .flag(Flag::STORAGE, &self.storage.name)
            .flag(Flag::CONTEXT, placeholder("NAME"))
            .switch(Flag::PROBE)
            .switch(Flag::READ_SECRETS)
    }

    /// Returns the command that deletes the cache. It takes its keys from the `AWS_*` variables.
    fn remove_cache_command(&self) -> Hint {
        let storage = self.storage;
        if self.subject.current.is_address_unknown(storage) {
            let key = storage.resolved(cache_key(storage));
            return format!("delete `{key}` from storage `{}`", storage.name).into();
        }

        let (bucket, _) = storage.binlog_folder();
        let path = format!("{bucket}/{}", cache_key(storage));
        // Describe the deletion in words if the name of the Service is secret. Only a port forward
        // reaches that Service, and its command would show the name.
        let namespace = self.subject.current.id.namespace.as_deref();
        let is_secret_service = storage.resolved_endpoint().is_secret()
            && ServicePort::parse(&storage.endpoint(), namespace).is_some();
        if storage.kind() != "s3" || storage.location_variable().is_some() || is_secret_service {
            let path = storage.resolved(path);
            return format!("delete `{path}` from storage `{}`", storage.name).into();
        }

        let site = ClusterSite {
            cluster: &self.subject.current.id.name,
            namespace,
            access_flags: &self.subject.access_flags,
        };
        delete_file_command(storage, &path, site).into()
    }
}
