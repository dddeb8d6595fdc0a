//! Plays the history of a cluster on one MySQL server, and records its backup and its binlogs.
//!
//! `gtid_next` gives each transaction the UUID that Galera would. The binlogs are the server's own
//! files, and the server computes their GTID sets. A backup is a copy of the rows.

use std::fmt::Write as _;
use std::path::Path;

use jiff::{SignedDuration, Timestamp};

use super::mysql::MysqlServer;
use crate::support::stored_backup::{BackupFiles, Objects, expand_uuids};

#[derive(Clone, Copy)]
pub(super) enum Step {
    /// Commits the transactions from the first number to the second. See [`expand_uuids`] for the
    /// sources.
    Commit(&'static str, u64, u64),
    /// Closes the current binlog and uploads it.
    Upload,
    /// Closes the current binlog without an upload.
    Expire,
    /// Takes a backup. Only the last one is uploaded.
    BackUp,
    /// Returns to the last backup, which discards all later transactions.
    Restore,
}

/// The content of the database.
#[derive(Default)]
pub(super) struct Snapshot {
    /// The rows as SQL tuples. Each transaction inserts one, and overwrites the row `last`.
    pub(super) rows: String,
    gtid_set: String,
}

pub(super) struct History {
    pub(super) objects: Objects,
    pub(super) backup_path: String,
    pub(super) backup: Snapshot,
    pub(super) end: Snapshot,
}

impl Snapshot {
    pub(super) fn take(database: &MysqlServer) -> Self {
        let rows = database.query(
            "SELECT CONCAT('(', QUOTE(id), ',', QUOTE(gtid), ')') FROM shop.log ORDER BY id",
        );
        Self {
            rows,
            gtid_set: executed_set(database),
        }
    }

    pub(super) fn restore(&self, database: &MysqlServer) {
        database.query("DELETE FROM shop.log");
        if !self.rows.is_empty() {
            let rows = self.rows.replace('\n', ",");
            database.query(&format!("INSERT INTO shop.log VALUES {rows}"));
        }
        database.query(&format!(
            "RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = '{}'",
            self.gtid_set
        ));
    }
}

impl History {
    /// Each step takes one minute. The keys of all objects start with `folder`.
    pub(super) fn play(
        database: &MysqlServer,
        data_dir: &Path,
        folder: &str,
        steps: &[Step],
    ) -> Self {
        database.query(
            "CREATE DATABASE IF NOT EXISTS shop;
             CREATE TABLE IF NOT EXISTS shop.log (id VARCHAR(40) PRIMARY KEY, gtid TEXT)",
        );
        let mut backup = Snapshot::default();
        backup.restore(database);

        let mut objects = Objects::new();
        let mut backup_path = String::new();
        let mut now: Timestamp = "2020-11-22T03:00:00Z".parse().unwrap();
        let mut binlog_start = now;
        let mut earlier_set = String::new();
        for step in steps {
            now += SignedDuration::from_mins(1);
            match *step {
                Step::Commit(source, first, last) => commit(database, source, first, last),
                Step::BackUp => {
                    backup = Snapshot::take(database);
                    backup_path = format!("{folder}/db-{}-full", now.strftime("%Y-%m-%d-%H:%M:%S"));
                }
                Step::Restore => backup.restore(database),
                Step::Expire => drop(database.query("FLUSH BINARY LOGS")),
                Step::Upload => {
                    let status = database.query("SHOW BINARY LOG STATUS; FLUSH BINARY LOGS");
                    let (file, _) = status.split_once('\t').unwrap();
                    let set = database.query(&format!(
                        "SELECT GTID_SUBTRACT(@@gtid_executed, '{earlier_set}')"
                    ));
                    let key = format!("{folder}/binlogs/binlog_{}_0", binlog_start.as_second());
                    objects.insert(format!("{key}-gtid-set"), set.into_bytes());
                    objects.insert(key, std::fs::read(data_dir.join(file)).unwrap());
                }
            }

            if matches!(step, Step::Upload | Step::Expire | Step::Restore) {
                binlog_start = now;
                earlier_set = executed_set(database);
            }
        }

        objects.extend(BackupFiles::with_set(&backup.gtid_set).objects(&backup_path));
        Self {
            objects,
            backup_path,
            backup,
            end: Snapshot::take(database),
        }
    }
}

fn commit(database: &MysqlServer, source: &str, first: u64, last: u64) {
    let mut sql = String::new();
    for number in first..=last {
        let gtid = format!("{source}:{number}");
        let statement = if source == "NODE" {
            // What only one node executes is maintenance, and changes no rows.
            "ANALYZE TABLE shop.log".to_owned()
        } else {
            format!("REPLACE INTO shop.log VALUES ('{gtid}', ''), ('last', '{gtid}')")
        };
        writeln!(
            sql,
            "SET gtid_next = '{}'; {statement};",
            expand_uuids(&gtid)
        )
        .unwrap();
    }
    database.query(&sql);
}

fn executed_set(database: &MysqlServer) -> String {
    database.query("SELECT @@gtid_executed").replace('\n', "")
}
