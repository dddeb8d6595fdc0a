//! Reads the report of `leeward backups --verify`, and tests each of its claims with a restore.

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::commands::CONTEXT;
use super::environment::RestoreEnv;
use super::jobs::{stopping_at, with_binlogs};
use super::workload::{Rows, count_transactions_before};
use crate::support::exit_code::EXTERNAL;
use crate::support::restore::assert_restore_warning;

/// The part of the report that is about the test's cluster.
pub(super) struct BackupReport(Value);

impl BackupReport {
    /// Returns the state of a backup's data, such as `complete`.
    #[track_caller]
    pub(super) fn data_state(&self, backup: &str) -> &str {
        self.restorability(backup)["data"]["state"]
            .as_str()
            .unwrap()
    }

    /// Asserts the result of comparing a backup with the binlogs on `storage`, such as `gap`.
    #[track_caller]
    pub(super) fn assert_binlogs(&self, backup: &str, storage: &str, state: &str) {
        let binlogs = self.binlogs(backup, storage);
        assert_eq!(binlogs["state"], state, "`{backup}`: {:#}", self.0);
    }

    /// Returns a backup and a binlog storage that the report names for a restore to `time`.
    #[track_caller]
    fn sources_for(&self, time: Timestamp) -> (&str, &str) {
        let covers = |range: &&Value| {
            (parse_time(&range["from"])..=parse_time(&range["until"])).contains(&time)
        };
        let range = items(&self.0["ranges"]).iter().find(covers);
        let range = range.unwrap_or_else(|| panic!("no range has {time}: {:#}", self.0));
        (
            range["backups"][0].as_str().unwrap(),
            range["binlog_storage"].as_str().unwrap(),
        )
    }

    /// Returns the number of transactions in all gaps between a backup and the newest binlog.
    #[track_caller]
    pub(super) fn missing_transactions(&self, backup: &str, storage: &str) -> u64 {
        let gaps = items(&self.binlogs(backup, storage)["gaps"]).iter();
        gaps.map(|gap| gap["transactions"].as_u64().unwrap()).sum()
    }

    /// Returns the number of transactions that follow a backup without a gap.
    #[track_caller]
    fn replayed_transactions(&self, backup: &str, storage: &str) -> u64 {
        self.binlogs(backup, storage)["transactions"]
            .as_u64()
            .unwrap()
    }

    #[track_caller]
    fn restorability(&self, backup: &str) -> &Value {
        let backups = items(&self.0["backups"]);
        let found = backups.iter().find(|entry| entry["name"] == backup);
        &found.unwrap_or_else(|| panic!("`{backup}` is not in {:#}", self.0))["restorability"]
    }

    #[track_caller]
    fn binlogs(&self, backup: &str, storage: &str) -> &Value {
        let checks = items(&self.restorability(backup)["binlogs"]);
        let found = checks.iter().find(|check| check["storage"] == storage);
        found.unwrap_or_else(|| panic!("`{backup}` lacks `{storage}`: {:#}", self.0))
    }
}

impl RestoreEnv<'_> {
    /// Runs `backups --verify` and asserts its exit code.
    #[track_caller]
    pub(super) fn verify_backups(&mut self, extra_args: &[&str], code: i32) -> BackupReport {
        let cluster = self.incident.cluster_id();
        let args = [
            "backups",
            "--verify",
            "--read-secrets",
            "--cluster",
            &cluster,
        ];
        let mut report = self.run_json(&[&args[..], &CONTEXT, extra_args].concat(), code);
        BackupReport(report["clusters"][0].take())
    }

    /// Asserts that the report calls these binlogs continuous, and that a restore returns exactly
    /// the transactions that it counts. Returns their number, with those of the backup.
    #[track_caller]
    pub(super) fn assert_continuous(
        &self,
        report: &BackupReport,
        backup: &str,
        storage: &str,
    ) -> u64 {
        report.assert_binlogs(backup, storage, "continuous");
        let promised =
            self.backed_up_transactions[backup] + report.replayed_transactions(backup, storage);

        self.assert_restores(&with_binlogs(self.manifest_for(backup), storage), promised);
        promised
    }

    /// Asserts that a range includes `time`, and that its backup and binlogs restore that time.
    #[track_caller]
    pub(super) fn assert_range_restores(&self, report: &BackupReport, time: Timestamp) {
        let (backup, storage) = report.sources_for(time);
        let manifest = with_binlogs(self.manifest_for(backup), storage);
        self.assert_restores_to(&manifest, backup, time);
    }

    /// Asserts that the collector's last write advances although the database is idle. leeward
    /// reports that time only once an upload is overdue, so its clock is set ahead.
    #[track_caller]
    pub(super) fn assert_idle_collector_keeps_writing(&mut self, backup: &str, storage: &str) {
        let [first, second] = [(); 2].map(|()| {
            self.wait_for_uploads();
            let later = self.mark_time() + SignedDuration::from_mins(10);
            let args = ["backups", "--verify", "--read-secrets", "--format=json"];
            let mut command = self.incident.leeward(&[&args[..], &CONTEXT].concat());
            command.args(["--cluster", &self.incident.cluster_id()]);
            command.env("LEEWARD_NOW", later.to_string());

            let finished = self.run(command);
            assert_eq!(finished.code, EXTERNAL, "{}", finished.stdout);
            let mut report: Value = serde_json::from_str(&finished.stdout).unwrap();
            let report = BackupReport(report["clusters"][0].take());
            report.binlogs(backup, storage).clone()
        });

        let last_write = |binlogs: &Value| parse_time(&binlogs["collector_stopped_at"]);
        assert_eq!(first["last_transaction"], second["last_transaction"]);
        assert!(last_write(&first) < last_write(&second), "{second:#}");
    }

    /// Asserts that the report finds a gap in these binlogs, that a restore across it skips exactly
    /// the transactions that the report counts, and that a restore up to the gap skips none.
    #[track_caller]
    pub(super) fn assert_gap(&self, report: &BackupReport, backup: &str, storage: &str) {
        report.assert_binlogs(backup, storage, "gap");
        let binlogs = report.binlogs(backup, storage);
        let manifest = with_binlogs(self.manifest_for(backup), storage);

        assert_restore_warning(
            &self.incident.preview_restore(&manifest).1,
            "restore-target-missed",
        );

        // The recoverer succeeds in spite of the gap.
        let rows = self.restore_elsewhere(&manifest).unwrap();
        self.print_result(&manifest, &rows);
        assert_eq!(
            rows.skipped_transactions(),
            report.missing_transactions(backup, storage),
            "{binlogs:#}"
        );

        let before_gap =
            self.backed_up_transactions[backup] + report.replayed_transactions(backup, storage);
        assert_eq!(rows.transactions_before_gap(), before_gap, "{binlogs:#}");

        if !binlogs["until"].is_null() {
            self.assert_restores_to(&manifest, backup, parse_time(&binlogs["until"]));
        }
    }

    /// Asserts that a Restore of `verify` returns the backup, and all the binlogs that it names.
    #[track_caller]
    pub(super) fn assert_manifest_skips_nothing(&self, report: &BackupReport, manifest: &Value) {
        let backup = manifest["spec"]["backupName"].as_str().unwrap();
        let storage = manifest["spec"]["pitr"]["backupSource"]["storageName"].as_str();
        let replayed = storage.map_or(0, |storage| report.replayed_transactions(backup, storage));
        self.assert_restores(manifest, self.backed_up_transactions[backup] + replayed);
    }

    /// Asserts that a Restore returns the state after `transactions` transactions.
    #[track_caller]
    pub(super) fn assert_restores(&self, manifest: &Value, transactions: u64) {
        let rows = self.restore_elsewhere(manifest).unwrap();
        self.print_result(manifest, &rows);
        rows.assert_state_after(transactions);
    }

    /// Asserts that a Restore of `backup` that stops at `time` returns the state at that time.
    #[track_caller]
    pub(super) fn assert_restores_to(&self, manifest: &Value, backup: &str, time: Timestamp) {
        let before = count_transactions_before(self.database(), time);
        // Times have whole seconds, so the backup can include a later transaction of that second.
        let expected = before.max(self.backed_up_transactions[backup]);
        self.assert_restores(&stopping_at(manifest, time), expected);
    }

    pub(super) fn print_result(&self, manifest: &Value, rows: &Rows) {
        let spec = &manifest["spec"];
        let backup = spec["backupName"].as_str().unwrap_or("a copy");
        let target = spec["pitr"]["date"]
            .as_str()
            .or(spec["pitr"]["type"].as_str());
        println!(
            "{}: restored {backup} to {}: {} transactions, {} skipped",
            self.name,
            target.unwrap_or("its end"),
            rows.transactions(),
            rows.skipped_transactions()
        );
    }
}

#[track_caller]
pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().unwrap()
}

fn parse_time(time: &Value) -> Timestamp {
    time.as_str().unwrap().parse().unwrap()
}
