//! Runs the guards that depend only on a cluster's settings, for a change that leeward has not
//! planned.

use super::{cluster, pitr, schedule, shared_location, storage, volume};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level};
use crate::model::version::VersionRules;
use crate::plan::schedule_name;

/// Reports the settings that stop backups or binlogs, or that make them overwrite each other.
pub(crate) fn check_settings(cluster: &Cluster, rules: VersionRules) -> Vec<Finding> {
    let backup = &cluster.backup;
    let mut findings = storage::check_storage_references(backup);

    let is_used = |storage: &&Storage| backup.uses(&storage.name);
    for storage in backup.storages.values().filter(is_used) {
        findings.extend(storage::check_address(cluster, storage, Level::Refuse));
        findings.extend(storage::check_ignored_fields(rules, storage));
        if storage.is_volume() {
            findings.extend(volume::check_claim(backup, storage, Level::Refuse));
        }
    }

    for entry in &backup.schedules {
        findings.extend(schedule::check_cron(entry, rules));
        findings.extend(schedule_name::check_length(&entry.name).err());
    }
    findings.extend(schedule::check_backup_names(backup, Level::Refuse));
    findings.extend(shared_location::check_own_writers(cluster));

    findings.extend(pitr::check_settings(cluster, rules));
    findings.extend(cluster::check_paused(cluster));
    findings
}
