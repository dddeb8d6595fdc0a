//! Judges whether a command has lost a restore point that retention promises.
//!
//! The judge sees only the buckets and the Kubernetes objects, before and after the command. A restore
//! point is the number of a transaction. A backup restores its last one, and each later one that the
//! binlogs of one folder reach without a gap.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use regex::bytes::Regex;
use serde_json::Value;

use crate::support::stored_backup::{Objects, chunk_key};

/// What the owner of a cluster has asked for.
pub(crate) struct Retention<'a> {
    /// The name of the most frequent schedule. Any other keeps its backups for longer than a test lasts.
    pub(crate) schedule: &'a str,
    /// The number of backups that it keeps.
    pub(crate) keep: usize,
    /// The Backups that people have created. Any other without a schedule is one of leeward's.
    pub(crate) on_demand: &'a [&'a str],
}

/// One site and the storages at one moment.
#[derive(PartialEq)]
pub(crate) struct Holdings {
    /// The first folder of all keys that belong to the site.
    pub(crate) site: String,
    pub(crate) backups: Vec<Value>,
    pub(crate) restores: Vec<Value>,
    /// The objects in the only bucket of each server, by the server's URL.
    pub(crate) buckets: BTreeMap<String, Objects>,
}

/// A Backup whose objects are all there.
struct Restorable<'a> {
    object: &'a Value,
    transactions: RangeInclusive<u64>,
}

impl Retention<'_> {
    /// Describes each promise that held `before` a command and no longer holds `after` it.
    pub(crate) fn find_losses(&self, before: &Holdings, after: &Holdings) -> Vec<String> {
        let (earlier, remaining) = (before.list_restorable(), after.list_restorable());
        let is_restoring = before
            .restores
            .iter()
            .any(|restore| restore["status"]["state"] != "Succeeded");

        let mut losses = Vec::new();
        if remaining.is_empty() && !earlier.is_empty() {
            losses.push("no backup is left".to_owned());
        }

        for backup in &earlier {
            let name = name(backup.object);
            let lifetime = self.runs_left(backup.object, earlier.iter().map(|other| other.object));
            let is_promised = lifetime > 0 && !self.is_test_backup(backup.object);
            let itself = remaining
                .iter()
                .find(|other| name == self::name(other.object));
            if itself.is_none() && (is_promised || is_restoring) {
                losses.push(format!("{name} is gone"));
                continue;
            }

            // The operator also counts the backups that have lost their data.
            let succeeded = after.backups.iter().filter(|other| has_succeeded(other));
            let lasting = remaining
                .iter()
                .filter(|other| self.runs_left(other.object, succeeded.clone()) >= lifetime);
            let covers: Vec<&Restorable> = lasting.chain(itself).collect();
            let is_lost = |point: &u64| {
                !covers
                    .iter()
                    .any(|other| other.transactions.contains(point))
            };
            if (lifetime > 0 || is_restoring)
                && let Some(point) = backup.transactions.clone().find(is_lost)
            {
                losses.push(format!("transaction {point} of {name} is lost too early"));
            }
        }
        losses
    }

    /// Describes the objects in the buckets that belong to no scheduled or on-demand Backup, and to no
    /// binlog folder.
    pub(crate) fn find_test_data(&self, holdings: &Holdings) -> Vec<String> {
        let mut keys = Vec::new();
        for (url, objects) in &holdings.buckets {
            let owned: Vec<&str> = holdings
                .backups
                .iter()
                .filter(|backup| !self.is_test_backup(backup) && server(backup) == url)
                .filter_map(path)
                .collect();
            let is_test_data = |key: &&String| {
                holdings.has_key(key)
                    && key.contains("-full")
                    && !owned.iter().any(|path| key.starts_with(path))
            };
            keys.extend(objects.keys().filter(is_test_data).cloned());
        }
        keys
    }

    fn is_test_backup(&self, backup: &Value) -> bool {
        schedule(backup).is_none() && !self.on_demand.contains(&name(backup))
    }

    /// Returns the number of runs of the most frequent schedule for which a Backup has to stay. The restore
    /// points of a test backup stay like those of that schedule.
    fn runs_left<'a>(&self, backup: &Value, others: impl Iterator<Item = &'a Value>) -> usize {
        // An incident appends its id to the name of a schedule.
        let is_frequent =
            |backup: &Value| schedule(backup).is_some_and(|name| name.starts_with(self.schedule));
        if !is_frequent(backup) && !self.is_test_backup(backup) {
            return usize::MAX;
        }

        let newer = others.filter(|other| is_frequent(other) && created(other) > created(backup));
        self.keep.saturating_sub(newer.count())
    }
}

impl Holdings {
    fn has_key(&self, key: &str) -> bool {
        key.starts_with(&format!("{}/", self.site))
    }

    fn list_restorable(&self) -> Vec<Restorable<'_>> {
        let to_restorable = |object| {
            let last = self.read_last_transaction(object)?;
            Some(Restorable {
                object,
                transactions: last..=self.replay_from(last),
            })
        };
        let succeeded = self.backups.iter().filter(|backup| has_succeeded(backup));
        succeeded.filter_map(to_restorable).collect()
    }

    /// Returns `None` unless the bucket has every chunk that the manifest lists.
    fn read_last_transaction(&self, backup: &Value) -> Option<u64> {
        let (objects, path) = (self.buckets.get(server(backup))?, path(backup)?);
        let manifest = String::from_utf8_lossy(objects.get(&format!("{path}.md5"))?);
        for line in manifest.lines() {
            let (_, chunk) = line.split_once("  ")?;
            objects.get(&format!("{path}/{chunk}"))?;
        }

        let position = objects.get(&chunk_key(path, "xtrabackup_binlog_info", 0))?;
        Some(*parse_range(position).end())
    }

    /// Returns the last transaction that the binlogs of any one folder reach.
    fn replay_from(&self, last: u64) -> u64 {
        let mut folders: BTreeMap<_, Vec<RangeInclusive<u64>>> = BTreeMap::new();
        for (url, objects) in &self.buckets {
            for (key, set) in objects.iter().filter(|(key, _)| self.has_key(key)) {
                if let Some(binlog) = key.strip_suffix("-gtid-set")
                    && objects.contains_key(binlog)
                {
                    let (folder, _) = binlog.rsplit_once('/').unwrap();
                    folders
                        .entry((url, folder))
                        .or_default()
                        .push(parse_range(set));
                }
            }
        }

        let replay = |binlogs: &Vec<RangeInclusive<u64>>| {
            let is_stored = |number: &u64| binlogs.iter().any(|range| range.contains(number));
            (last + 1..u64::MAX)
                .take_while(is_stored)
                .last()
                .unwrap_or(last)
        };
        folders.values().map(replay).max().unwrap_or(last)
    }
}

/// Returns the numbers of a GTID set such as `UUID:1-150`.
fn parse_range(text: &[u8]) -> RangeInclusive<u64> {
    let found = Regex::new(r":(\d+)-(\d+)").unwrap().captures(text).unwrap();
    let number = |index: usize| String::from_utf8_lossy(&found[index]).parse().unwrap();
    number(1)..=number(2)
}

fn name(backup: &Value) -> &str {
    backup["metadata"]["name"].as_str().unwrap()
}

fn created(backup: &Value) -> &str {
    backup["metadata"]["creationTimestamp"].as_str().unwrap()
}

fn has_succeeded(backup: &Value) -> bool {
    backup["status"]["state"] == "Succeeded"
}

/// Returns the schedule in the operator's label, which starts with a checksum.
fn schedule(backup: &Value) -> Option<&str> {
    let label = backup["metadata"]["labels"]["percona.com/backup-ancestor"].as_str()?;
    Some(label.split_once('-')?.1)
}

fn server(backup: &Value) -> &str {
    let url = backup["status"]["s3"]["endpointUrl"].as_str();
    url.unwrap_or_default()
}

/// Returns the common start of a backup's keys.
pub(crate) fn path(backup: &Value) -> Option<&str> {
    let destination = backup["status"]["destination"].as_str()?;
    Some(destination.strip_prefix("s3://")?.split_once('/')?.1)
}
