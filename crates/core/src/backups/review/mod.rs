//! Decides which Backups of a cluster may be deleted. Every command takes its answer from here.
//!
//! The candidates are the Backups on storages that the cluster no longer writes to, and leeward's test
//! backups on any storage. A candidate goes only if no [`Hold`] applies to it.
//! The data of a person's own Backup without a finalizer stays in the bucket, and the script says so.

mod decision;
mod incidents;
mod retention;

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::Value;

use super::BackupData;
use super::restore_points::{Period, merge, possible_period, proven_periods, subtract};
use crate::failure::{Failure, refused, usage};
use crate::integrity::{CheckedBackup, Restorability};
use crate::model::backup::{BackupSpec, Schedule, Storage, unknown_backup_type};
use crate::model::name::parse_object_name;
use crate::model::observed::{BackupObject, RestoreObject};
use crate::suggestion::{Flag, Hint, placeholder};
pub use decision::{DeletionPlan, Expiry};
pub(crate) use decision::{Hold, Release, Verdict};
pub use incidents::IncidentFacts;

/// The value of `--delete-script` that gives up every candidate on the selected storages.
pub(crate) const ALL_BACKUPS: &str = "all";

/// The facts that decide which Backups of one cluster may be deleted.
#[derive(Clone, Copy)]
pub struct DeletionReview<'a> {
    pub namespace: &'a str,
    /// The name of the cluster.
    pub cluster: &'a str,
    /// All Backups of the cluster, oldest first.
    pub backups: &'a [BackupObject],
    pub spec: &'a BackupSpec,
    /// Whether the cluster is paused or not ready, as after a Restore that has failed halfway.
    pub is_stopped: bool,
    /// The Restores of the cluster's namespace, or `None` if they were not read.
    pub restores: Option<&'a [RestoreObject]>,
    /// The Restores of other namespaces and sites, as far as they were read. They can name a backup by
    /// its address.
    pub foreign_restores: &'a [SiteRestores],
    pub incidents: &'a IncidentFacts,
    /// The Backups that this run has checked in their buckets.
    pub checked: &'a [CheckedBackup],
    /// Limits the candidates to these storages, unless it is empty.
    pub storages: &'a [String],
    /// The Backups that a person gives up before their time: their names, or `all`.
    pub given_up: &'a [String],
    pub now: Timestamp,
}

/// The Restores of one site.
pub struct SiteRestores {
    /// The kubeconfig context, or `None` for the cluster's own site.
    pub context: Option<String>,
    pub restores: Vec<RestoreObject>,
    /// The clusters of all namespaces, whose storages a Restore can name. `None` if they were not read.
    pub clusters: Option<Vec<Value>>,
}

impl SiteRestores {
    /// Returns whether a pending Restore names a storage of its cluster as the source of its binlogs.
    pub fn needs_clusters(&self) -> bool {
        RestoreObject::list_pending(&self.restores)
            .any(|restore| restore.spec["pitr"]["backupSource"]["storageName"].is_string())
    }

    /// Returns whether `restore` may replay the binlogs in `bucket`, which includes their folder.
    fn may_replay(&self, restore: &RestoreObject, bucket: &str) -> bool {
        let pitr = &restore.spec["pitr"];
        if pitr.is_null() {
            return false;
        }
        let source = &pitr["backupSource"];
        if !source["s3"]["bucket"].is_null() {
            return is_same_address(&source["s3"]["bucket"], bucket);
        }

        let (Some(name), Some(clusters)) = (source["storageName"].as_str(), &self.clusters) else {
            return true;
        };
        let storage = clusters
            .iter()
            .find(|cluster| {
                cluster["metadata"]["namespace"] == restore.meta.namespace.as_str()
                    && cluster["metadata"]["name"] == restore.cluster.as_str()
            })
            .and_then(|cluster| cluster["spec"]["backup"]["storages"].get(name));
        match storage {
            Some(storage) => is_same_address(&storage["s3"]["bucket"], bucket),
            // The Job of a running Restore keeps the address of a storage that has been removed.
            None => !restore.is_finished(),
        }
    }
}

impl<'a> DeletionReview<'a> {
    /// Returns the Backups for which [`Self::decide`] has a verdict.
    pub(crate) fn candidates(self) -> impl Iterator<Item = &'a BackupObject> {
        self.backups.iter().filter(move |backup| {
            self.is_selected(&backup.storage)
                && (backup.tested_change.is_some() || !self.spec.uses(&backup.storage))
                // kubectl could read any other name as a flag.
                && parse_object_name("Backup", &backup.meta.name).is_ok()
        })
    }

    /// Refuses a value of `given_up` that selects no candidate, and `all` without a storage.
    pub fn check_given_up(self) -> Result<(), Failure> {
        for name in self.given_up {
            if self.candidates().any(|backup| backup.meta.name == *name) {
                continue;
            }
            if name != ALL_BACKUPS {
                let message = format!(
                    "`{}` is neither a test backup nor a Backup on a selected storage that the cluster has left",
                    name.escape_debug()
                );
                let hint =
                    "`--delete-script` without a name lists the Backups that you can give up";
                return Err(refused(message).hint(hint));
            }
            if self.storages.is_empty() {
                return Err(usage("`--delete-script all` needs `--storage`")
                    .hint(Hint::flag(Flag::STORAGE, placeholder("NAME"))));
            }
        }
        Ok(())
    }

    /// Gives each candidate a verdict. Binlogs are decided afterwards, by what stays.
    pub fn decide(self) -> DeletionPlan {
        let mut plan = DeletionPlan {
            backups: self
                .candidates()
                .map(|backup| (backup.clone(), self.judge(backup)))
                .collect(),
            used_storages: (self.storages.iter())
                .filter(|storage| self.spec.uses(storage))
                .cloned()
                .collect(),
            failed_check: self.describe_failed_check(),
            ..DeletionPlan::default()
        };
        self.hold_shared_data(&mut plan);

        let remaining = self.successful().filter(|backup| !plan.deletes(backup));
        let remaining = self.periods_of(remaining);
        let lost = plan
            .released()
            .flat_map(|(backup, _)| self.own_periods(backup, &remaining));
        plan.lost_restore_points = merge(lost.collect());
        plan
    }

    /// Returns the unused storages to which a failed-back incident has sent binlogs.
    pub fn binlog_storages(self) -> impl Iterator<Item = &'a Storage> {
        let mut targets = self.incidents.left_storages.iter();
        let is_selected = targets.any(|name| self.is_selected(name));
        self.spec.storages.values().filter(move |storage| {
            is_selected
                && self.incidents.binlog_storages.contains(&storage.name)
                && !self.spec.uses(&storage.name)
        })
    }

    /// Returns a reason to keep the binlogs of `storage` that needs no comparison of their contents.
    pub fn hold_binlogs(self, storage: &Storage, plan: &DeletionPlan) -> Option<String> {
        let Some(restores) = self.restores else {
            return Some("the Restores were not read".to_owned());
        };
        let may_replay = |restore: &&RestoreObject| {
            !restore.spec["pitr"].is_null() || self.has_stopped_cluster(restore)
        };
        if let Some(restore) = RestoreObject::list_pending(restores).find(may_replay) {
            return Some(format!("Restore `{}` may need them", restore.meta.name));
        }

        let bucket = storage.value["s3"]["bucket"].as_str().unwrap_or_default();
        if let Some(name) = self.find_foreign_restore(|site, other| site.may_replay(other, bucket))
        {
            return Some(format!("Restore `{name}` may need them"));
        }

        if !BackupData::is_reachable(storage, self.namespace) {
            return Some("they may be behind a Service whose name comes from a Secret".to_owned());
        }

        let location = storage.binlog_location();
        let mut storages = self.spec.storages.values();
        if let Some(used) = storages
            .find(|other| self.spec.uses(&other.name) && other.binlog_location() == location)
        {
            return Some(format!("the storage `{}` uses that folder", used.name));
        }

        let is_left_behind = |backup: &&BackupObject| {
            self.incidents.left_storages.contains(&backup.storage) && !plan.deletes(backup)
        };
        if let Some(backup) = self.backups.iter().find(is_left_behind) {
            return Some(format!("Backup `{}` stays", backup.meta.name));
        }

        let mut schedules = self.spec.schedules.iter();
        let keeper = schedules.find(|schedule| matches!(schedule.retention(), (Some(_), false)))?;
        Some(format!(
            "the retention of `{}` leaves the data of its backups, which may need them",
            keeper.name
        ))
    }

    fn judge(self, backup: &'a BackupObject) -> Verdict {
        if backup.meta.deletion_requested_at.is_some() {
            return Err(Hold::BeingDeleted);
        }
        if !backup.state.is_finished() {
            return Err(Hold::Unfinished);
        }
        if let Some(name) = self.find_restore(backup) {
            return Err(Hold::Restore(name));
        }

        if let Some(name) = self.find_unknown_type(backup) {
            return Err(Hold::UnknownType(name.to_owned()));
        }

        let is_given_up = self.is_given_up(backup);
        let promise = self.find_promise(backup);
        if !is_given_up && let Some(hold) = promise {
            return Err(hold);
        }
        self.check_replacement(backup)?;
        if self.restores.is_none() {
            return Err(Hold::RestoresNotRead);
        }

        let verdict = match promise {
            Some(hold) => Err(hold),
            None if !backup.is_restorable() => Ok(Release::Failed),
            None if backup.tested_change.is_some() => self.judge_test_backup(backup),
            None => Ok(Release::Expired),
        };
        match verdict {
            Err(hold) if is_given_up => Ok(Release::GivenUp(hold)),
            other => other,
        }
    }

    /// Returns the unknown type of a Backup, or of one that may build on it. The operator deletes the
    /// incremental backups together with their base, which is on the same storage.
    fn find_unknown_type(self, backup: &'a BackupObject) -> Option<&'a str> {
        let mut backups = self
            .backups
            .iter()
            .filter(|other| other.storage == backup.storage);
        let of_dependent = backups
            .find_map(|other| unknown_backup_type(&other.spec))
            .or_else(|| {
                self.spec
                    .schedules_on(&backup.storage)
                    .find_map(Schedule::unknown_type)
            });
        unknown_backup_type(&backup.spec).or(of_dependent.filter(|_| backup.is_restorable()))
    }

    fn is_given_up(self, backup: &BackupObject) -> bool {
        let is_name = |name: &String| self.backups.iter().any(|other| other.meta.name == *name);
        self.given_up
            .iter()
            .any(|name| *name == backup.meta.name || (name == ALL_BACKUPS && !is_name(name)))
    }

    /// Names a Restore that reads the Backup, or that has left its cluster without data.
    fn find_restore(self, backup: &BackupObject) -> Option<String> {
        let has_address = |spec: &Value| {
            is_same_address(&spec["backupSource"]["destination"], &backup.destination)
        };
        let own = RestoreObject::list_pending(self.restores?).find(|restore| {
            restore.spec["backupName"] == backup.meta.name.as_str()
                || has_address(&restore.spec)
                || self.has_stopped_cluster(restore)
        });
        own.map(|restore| restore.meta.name.clone())
            .or_else(|| self.find_foreign_restore(|_, restore| has_address(&restore.spec)))
    }

    /// Names a pending Restore of another namespace or site that `matches`.
    fn find_foreign_restore(
        self,
        matches: impl Fn(&SiteRestores, &RestoreObject) -> bool,
    ) -> Option<String> {
        self.foreign_restores.iter().find_map(|site| {
            let mut pending = RestoreObject::list_pending(&site.restores);
            let meta = &pending.find(|restore| matches(site, restore))?.meta;
            let name = format!("{}/{}", meta.namespace, meta.name);
            Some(match &site.context {
                Some(context) => format!("{context} {name}"),
                None => name,
            })
        })
    }

    /// Returns whether a pending Restore may have erased this cluster, which then needs every backup.
    fn has_stopped_cluster(self, restore: &RestoreObject) -> bool {
        restore.cluster == self.cluster && (!restore.is_finished() || self.is_stopped)
    }

    /// Returns a hold that a person can lift by giving the Backup up.
    fn find_promise(self, backup: &BackupObject) -> Option<Hold> {
        let open_incident = self.incidents.storages_in_play.get(&backup.storage);
        let open_incident = open_incident.cloned().map(Hold::Incident);

        if backup.tested_change.is_none() {
            let Some(name) = &backup.schedule else {
                return Some(Hold::OnDemand);
            };
            if backup.is_restorable() {
                let Some(schedule) = self.schedule_of(backup) else {
                    // An open incident has only renamed the schedule.
                    return open_incident.or_else(|| Some(Hold::UnknownSchedule(name.clone())));
                };
                let expiry = self.promised_expiry(backup);
                if expiry != Expiry::Due {
                    return Some(Hold::Retention(schedule.name.clone(), expiry));
                }
            }
        }

        let is_record = backup.is_probe_backup()
            && backup.is_restorable()
            && backup.storage_passed_at.is_empty()
            && self.spec.uses(&backup.storage);
        open_incident.or(is_record.then_some(Hold::ProbeRecord))
    }

    /// Requires a newer backup outside the storages to free. It has to be complete in its bucket, unless
    /// `backup` has failed.
    fn check_replacement(self, backup: &BackupObject) -> Result<(), Hold> {
        if self.replacements(backup).next().is_none() {
            return Err(Hold::NoNewerBackup);
        }
        if backup.is_restorable() && self.replaced_at(backup).is_none() {
            return Err(Hold::NoCompleteBackup);
        }
        Ok(())
    }

    fn replacements(self, backup: &BackupObject) -> impl Iterator<Item = &'a BackupObject> {
        let ended_at = backup.ended_at();
        self.successful()
            .filter(move |other| other.ended_at() > ended_at && !self.is_to_free(&other.storage))
    }

    /// Returns the time of the first complete replacement.
    fn replaced_at(self, backup: &BackupObject) -> Option<Timestamp> {
        let is_complete = |other: &&BackupObject| {
            self.result_of(other)
                .is_some_and(Restorability::is_complete)
        };
        let complete = self.replacements(backup).filter(is_complete);
        complete.filter_map(BackupObject::ended_at).min()
    }

    /// Decides whether a test backup may be deleted. It has no schedule, so its restore points are
    /// kept as long as those of the most frequent schedule. Another backup covers these restore
    /// points only if it stays at least as long.
    fn judge_test_backup(self, backup: &BackupObject) -> Verdict {
        let expiry = self.promised_expiry(backup);
        if expiry == Expiry::Due {
            return Ok(Release::Expired);
        }
        if self.is_damaged(backup) {
            return Ok(Release::Damaged);
        }

        let covers = self
            .successful()
            .filter(|other| other.tested_change.is_none() && self.earliest_expiry(other) >= expiry)
            .filter(|other| !self.is_given_up(other) || !self.is_to_free(&other.storage));
        if self
            .own_periods(backup, &self.periods_of(covers))
            .is_empty()
        {
            Ok(Release::Covered)
        } else {
            Err(Hold::RestorePoints(expiry))
        }
    }

    /// Keeps each released Backup that shares its objects with a Backup that stays. Backups that
    /// start in the same second share their objects (docs/internals/operator.md 12.2).
    fn hold_shared_data(self, plan: &mut DeletionPlan) {
        let released: BTreeSet<String> = plan
            .released()
            .map(|(backup, _)| backup.meta.name.clone())
            .collect();
        for (backup, verdict) in &mut plan.backups {
            let shares_data = |other: &&BackupObject| {
                !backup.destination.is_empty()
                    && other.destination == backup.destination
                    && other.endpoint() == backup.endpoint()
                    && !released.contains(&other.meta.name)
            };
            if verdict.is_ok()
                && let Some(other) = self.backups.iter().find(shares_data)
            {
                *verdict = Err(Hold::SharedData(other.meta.name.clone()));
            }
        }
    }

    /// Explains why the newest Backup that could replace the others has not passed its check.
    fn describe_failed_check(self) -> Option<String> {
        let remaining = self
            .successful()
            .filter(|backup| !self.is_to_free(&backup.storage));
        let newest = remaining.max_by_key(|backup| backup.ended_at())?;
        let result = self.result_of(newest)?;
        (!result.is_complete()).then(|| format!("Backup `{}` is {}", newest.meta.name, result.data))
    }

    /// Returns the times that `backup` may restore, apart from the `covered` ones.
    pub(super) fn own_periods(self, backup: &BackupObject, covered: &[Period]) -> Vec<Period> {
        let replaced_at = self.replaced_at(backup).filter(|_| backup.is_restorable());
        replaced_at
            .and_then(|time| possible_period(backup, self.result_of(backup), time))
            .map_or_default(|period| subtract(period, covered))
    }

    fn periods_of(self, backups: impl Iterator<Item = &'a BackupObject>) -> Vec<Period> {
        proven_periods(backups.filter_map(|backup| self.result_of(backup)))
    }

    fn is_selected(self, storage: &String) -> bool {
        self.storages.is_empty() || self.storages.contains(storage)
    }

    fn is_to_free(self, storage: &String) -> bool {
        self.is_selected(storage) && !self.spec.uses(storage)
    }

    fn successful(self) -> impl Iterator<Item = &'a BackupObject> {
        self.backups.iter().filter(|backup| backup.is_restorable())
    }

    fn is_damaged(self, backup: &BackupObject) -> bool {
        self.result_of(backup)
            .is_some_and(|result| result.damage().is_some())
    }

    fn result_of(self, backup: &BackupObject) -> Option<&'a Restorability> {
        let mut checked = self.checked.iter();
        let found = checked.find(|checked| checked.name == backup.meta.name)?;
        Some(&found.restorability)
    }
}

/// Compares an address in a Restore with a known one, ignoring `s3://` and extra slashes.
fn is_same_address(written: &Value, address: &str) -> bool {
    fn segments(address: &str) -> impl Iterator<Item = &str> {
        let path = address.strip_prefix("s3://").unwrap_or(address);
        path.split('/').filter(|segment| !segment.is_empty())
    }
    written
        .as_str()
        .is_some_and(|written| segments(written).eq(segments(address)))
}

#[cfg(test)]
mod tests;
