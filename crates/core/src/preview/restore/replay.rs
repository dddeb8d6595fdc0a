//! Checks the `pitr` part of a Restore: whether the binlogs take the backup to its target.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use serde_json::json;

use super::PendingRestore;
use super::pending::backup_spec;
use super::review::Review;
use crate::integrity::{BinlogCheck, Continuity, GtidSet, Replay, backup_start_time};
use crate::model::backup::Storage;
use crate::model::finding::ids;
use crate::model::live::LiveData;
use crate::model::observed::BackupObject;
use crate::preview::diff::normalize::annotation;
use crate::version_check::known_bugs;

const DATE_FORMAT: &str = "%Y-%m-%d %H:%M:%S";
const REACHES_TARGET: &str = "whether the binlogs reach the target without a gap";

/// Where the replay ends.
#[derive(Clone, Copy)]
enum Target<'a> {
    Latest,
    Date(Timestamp),
    /// The replay stops before this GTID.
    Transaction(&'a str),
    /// The replay leaves out this GTID set.
    Skip(&'a str),
}

impl PendingRestore {
    /// Parses the point at which the replay ends.
    ///
    /// # Errors
    /// Returns the correction for an invalid `pitr`.
    fn target(&self) -> Result<Target<'_>, &'static str> {
        let gtid = self.text("/pitr/gtid");
        match self.text("/pitr/type") {
            Some("latest") => Ok(Target::Latest),
            Some("date") => self
                .text("/pitr/date")
                .and_then(parse_date)
                .map(Target::Date)
                .ok_or(
                    "set `pitr.date` to an existing day and time in UTC, as `\"YYYY-MM-DD HH:MM:SS\"` with the quotes: kustomize rewrites an unquoted date",
                ),
            Some("transaction") => gtid
                .filter(|gtid| GtidSet::parse(gtid).is_ok() && split_gtid(gtid).is_some())
                .map(Target::Transaction)
                .ok_or("write `pitr.gtid` as `UUID:NUMBER`"),
            Some("skip") => gtid
                .filter(|set| GtidSet::parse(set).is_ok())
                .map(Target::Skip)
                .ok_or("write `pitr.gtid` as a GTID set, such as `UUID:5-7`"),
            _ => Err("set `pitr.type` to `latest`, `date`, `transaction` or `skip`"),
        }
    }

    pub(super) fn describe_replay(&self) -> String {
        match self.target() {
            _ if !self.has_pitr() => "every change since that backup is lost".to_owned(),
            Ok(Target::Latest) => "`pitr` asks for all uploaded binlogs".to_owned(),
            Ok(Target::Date(time)) => {
                format!("`pitr` asks for the binlogs up to {time}, and later changes are lost")
            }
            Ok(Target::Transaction(gtid)) => {
                format!("`pitr` asks for the binlogs before `{gtid}`, and later changes are lost")
            }
            Ok(Target::Skip(set)) => format!("`pitr` asks for all uploaded binlogs except `{set}`"),
            Err(_) => "`pitr` has no valid target".to_owned(),
        }
    }

    /// Returns the storage that `pitr.backupSource` describes or names.
    pub(super) fn binlog_storage(&self, live: &LiveData) -> Option<Storage> {
        let source = &self.spec()["pitr"]["backupSource"];
        if let Some(kind) = ["s3", "azure"]
            .into_iter()
            .find(|kind| source[kind].is_object())
        {
            return Some(Storage {
                name: "pitr.backupSource".to_owned(),
                value: json!({"type": kind, kind: source[kind], "verifyTLS": source["verifyTLS"]}),
            });
        }
        backup_spec(self.cluster(live)?)?
            .storages
            .remove(source["storageName"].as_str()?)
    }
}

impl Review<'_> {
    pub(super) fn check_replay(&mut self) {
        if !self.restore.has_pitr() {
            return;
        }
        let target = match self.restore.target() {
            Ok(target) => target,
            Err(correction) => {
                let message = "`pitr` has no valid target, which an operator before 1.20 notices only after it has erased the data";
                return self.fail(message, correction);
            }
        };

        let end = self
            .restore
            .text("/pitr/date")
            .or(self.restore.text("/pitr/gtid"));
        if matches!(target, Target::Latest) && end.is_some() {
            self.fail(
                "type `latest` does not stop at `pitr.date` or `pitr.gtid`: operator 1.20 refuses them, and older ones replay everything",
                "set `pitr.type` to `date` or `transaction`, or remove those fields",
            );
        }

        let bugs = known_bugs().iter().filter(|bug| bug.affects_every_replay());
        self.findings
            .extend(bugs.filter_map(|bug| bug.to_finding(self.versions)));
        if let Target::Date(date) = target
            && self.evidence.now.is_some_and(|now| date > now)
        {
            self.warn(
                ids::RESTORE_TARGET_MISSED,
                "`pitr.date` is in the future",
                "choose a date in the past, and write it in UTC",
            );
        }
        if let Some(backup) = self.restore.backup(self.live) {
            self.check_backup_allows_replay(&backup);
            if let Target::Date(date) = target {
                self.check_date(date, &backup);
            }
        }
        if !self.check_binlog_storage() {
            return;
        }

        // The manifests may suggest that the binlogs belong to another cluster. Skip that check if
        // the bucket shows that the binlogs continue the backup.
        if !self.has_continuing_binlogs() && self.check_binlog_owner() {
            return;
        }

        match (self.versions.replay_restriction(), &self.evidence.bucket) {
            (Some(continuity), _) => self.report_restriction(&continuity),
            (None, Err(error)) => {
                self.compare_with_collector();
                self.skip_unread(REACHES_TARGET, error);
            }
            (None, Ok(bucket)) => {
                for binlogs in &bucket.restorability.binlogs {
                    self.check_binlogs(binlogs, target);
                }
            }
        }
    }

    /// Returns `false` if the Restore is known to name no storage with binlogs.
    fn check_binlog_storage(&mut self) -> bool {
        let name = self.restore.text("/pitr/backupSource/storageName");
        let cluster = self.restore.cluster(self.live);
        let problem = match (self.restore.binlog_storage(self.live), name) {
            (Some(storage), _) if storage.bucket().is_some() => return true,
            (None, Some(_)) if cluster.is_none() => return true,
            (None, Some(name)) => format!("the cluster has no storage `{name}`"),
            _ => "`pitr.backupSource` names no bucket".to_owned(),
        };
        let collector_storage = cluster
            .and_then(backup_spec)
            .and_then(|spec| spec.pitr.storage);
        let hint = match collector_storage {
            Some(name) => format!("set `pitr.backupSource.storageName: {name}`"),
            None => "add `pitr.backupSource.s3` with the bucket of the binlogs".to_owned(),
        };
        self.fail(format!("{problem}, so the Restore finds no binlogs"), hint);
        false
    }

    /// Warns if `pitr` names the storage of the full backups instead of that of the binlogs.
    fn compare_with_collector(&mut self) {
        if let Some(name) = self.restore.text("/pitr/backupSource/storageName")
            && let Some(spec) = self.restore.cluster(self.live).and_then(backup_spec)
            && let Some(active) = spec.active_pitr_storage().filter(|active| *active != name)
            && spec
                .schedules
                .iter()
                .any(|schedule| schedule.storage == name)
        {
            self.warn(
                ids::RESTORE_TARGET_MISSED,
                format!("storage `{name}` gets full backups, but the binlogs go to `{active}`"),
                format!("set `pitr.backupSource.storageName: {active}`, unless the binlogs went to `{name}` at that time"),
            );
        }
    }

    fn check_backup_allows_replay(&mut self, backup: &BackupObject) {
        if backup.is_on_volume() {
            self.fail(
                "the operator cannot replay binlogs after a backup on a volume",
                "remove `pitr`, or choose a backup on S3",
            );
        }

        let has_gap_marker = self
            .evidence
            .bucket
            .as_ref()
            .is_ok_and(|bucket| bucket.restorability.pitr_refused);
        if backup.pitr_ready != Some(false) && !has_gap_marker {
            return;
        }
        let gap = "the operator has seen a gap in the binlogs after this backup";
        let hint = "choose a backup from after the gap";
        if annotation(&self.restore.manifest, "percona.com/unsafe-pitr").is_none() {
            self.fail(
                format!("{gap}, and refuses `pitr`"),
                format!("{hint}, or remove `pitr`"),
            );
        } else if !self.has_compared_binlogs() {
            self.warn(
                ids::RESTORE_TARGET_MISSED,
                format!("{gap}, and a replay across it silently lacks transactions"),
                hint,
            );
        }
    }

    fn check_date(&mut self, date: Timestamp, backup: &BackupObject) {
        let finished_at = match &self.evidence.bucket {
            Ok(bucket) => bucket.restorability.finished_at,
            Err(_) => backup
                .completed_at
                .or_else(|| backup_start_time(&backup.destination)),
        };
        if let Some(end) = finished_at.filter(|end| date < *end) {
            let message = format!(
                "`pitr.date` is earlier than the backup from {end}, and a restore cannot go back from there"
            );
            return self.warn(
                ids::RESTORE_TARGET_MISSED,
                message,
                "choose an older backup",
            );
        }

        // The operator updates `latestRestorableTime` only in the newest Backup, and ignores it for a
        // `backupSource`.
        if self.restore.backup_id().is_none() {
            return;
        }
        match backup.latest_restorable_time {
            Some(latest) if date <= latest => {}
            Some(latest) if self.is_operator_at_least(20) || !self.has_compared_binlogs() => self.warn(
                ids::RESTORE_TARGET_MISSED,
                format!("`pitr.date` is after the Backup's `latestRestorableTime`, {latest}; operator 1.20 refuses that, and older ones stop where the binlogs end"),
                format!("choose a newer Backup, or a date up to `{}`", latest.strftime(DATE_FORMAT)),
            ),
            None if self.is_operator_at_least(20) => self.fail(
                "the Backup has no `latestRestorableTime`, so the operator refuses any `pitr.date`",
                "restore the same backup through `backupSource`",
            ),
            Some(_) | None => {}
        }
    }

    fn has_compared_binlogs(&self) -> bool {
        self.replays().next().is_some()
    }

    fn has_continuing_binlogs(&self) -> bool {
        self.replays().any(|replay| replay.transactions > 0)
    }

    fn replays(&self) -> impl Iterator<Item = &Replay> {
        let checks = self
            .evidence
            .bucket
            .iter()
            .flat_map(|bucket| &bucket.restorability.binlogs);
        checks.filter_map(|check| check.continuity.replay())
    }

    /// Reports binlogs that were not compared, or that the cluster's versions cannot replay.
    fn report_restriction(&mut self, continuity: &Continuity) {
        if let Continuity::NotChecked(unchecked) = continuity {
            return self.skip(REACHES_TARGET, &unchecked.message);
        }
        // The message already names an upgrade that would help.
        let hint = match continuity.required_upgrade() {
            Some(_) => "merge that upgrade before the Restore, or remove `pitr`",
            None => "choose another backup, or remove `pitr`",
        };
        self.warn(
            ids::BINLOGS_UNUSABLE,
            format!("the binlogs {continuity}"),
            hint,
        );
    }

    fn check_binlogs(&mut self, binlogs: &BinlogCheck, target: Target<'_>) {
        let continuity = &binlogs.continuity;
        let is_reached = match (continuity.replay(), target) {
            (None, _) if *continuity == Continuity::Pending => false,
            (None, _) => return self.report_restriction(continuity),
            (Some(_), Target::Latest | Target::Skip(_)) => !continuity.is_broken(),
            (Some(replay), Target::Date(date)) => Some(date) <= replay.until,
            (Some(replay), Target::Transaction(gtid)) => includes(replay, gtid),
        };
        if is_reached {
            return;
        }

        let hint = match continuity.replay().and_then(|replay| replay.until) {
            Some(until) => format!(
                "choose another backup, or `type: date` with a date up to `{}`",
                until.strftime(DATE_FORMAT)
            ),
            None => {
                "name the storage that has the binlogs of this backup, or remove `pitr`".to_owned()
            }
        };
        let message = format!(
            "the restore misses its target, and may still report success: {}",
            binlogs.describe()
        );
        self.warn(ids::RESTORE_TARGET_MISSED, message, hint);
    }
}

/// Accepts only the spelling that the operator does, with all leading zeros.
fn parse_date(text: &str) -> Option<Timestamp> {
    let time = Offset::UTC
        .to_timestamp(DateTime::strptime(DATE_FORMAT, text).ok()?)
        .ok()?;
    (time.strftime(DATE_FORMAT).to_string() == text).then_some(time)
}

fn split_gtid(gtid: &str) -> Option<(&str, u64)> {
    let (source, number) = gtid.rsplit_once(':')?;
    Some((source, number.parse().ok()?))
}

/// Returns whether a transaction is among those that follow the backup without a gap.
fn includes(replay: &Replay, gtid: &str) -> bool {
    let last = replay.last_transaction.as_deref().and_then(split_gtid);
    split_gtid(gtid)
        .zip(last)
        .is_some_and(|((source, number), (last_source, last_number))| {
            source.eq_ignore_ascii_case(last_source)
                && number <= last_number
                && last_number - number < replay.transactions
        })
}
