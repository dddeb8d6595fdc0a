//! Decides whether the storage that an incident left is stable enough for a failback.
//!
//! The storage has to respond, take a full backup, and then pass the probe of every run for a while.
//! If runs are rare, the period lasts until several have probed it. A failed probe restarts both the
//! period and the count. Runs share no files, so the results are recorded as annotations on that Backup.

use jiff::{SignedDuration, Timestamp};

use super::test_backups::Attempts;
use super::{Progress, Reason};
use crate::model::duration::{format_duration, format_time};
use crate::model::observed::{BackupObject, BackupState};
use crate::model::symptoms::BackupClock;
use crate::suggestion::SuggestedCommand;

/// How long the original storage has to work, unless `leeward.yaml` sets another period.
pub(crate) const DEFAULT_STABLE_PERIOD: SignedDuration = SignedDuration::from_hours(1);

/// The number of passed probes that a failback needs. The last is that of the proposing run, so it is
/// not recorded.
const REQUIRED_PROBES: usize = 3;

/// The storage that a cluster's backups were moved away from.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OriginalStorage<'a> {
    /// The entries that the schedules used. The first one takes the test backup.
    pub(crate) storages: &'a [String],
    /// When the backups left it.
    pub(crate) left_at: Option<Timestamp>,
    /// When the current stage was merged. No run has probed the storage before.
    pub(crate) watched_since: Option<Timestamp>,
    pub(crate) change_digest: &'a str,
    /// All Backups of the cluster.
    pub(crate) backups: &'a [BackupObject],
    pub(crate) stable_period: SignedDuration,
    /// The `verify` command that takes a test backup on it.
    pub(crate) test_backup: &'a SuggestedCommand,
}

/// The step towards a failback from a storage that responds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FailbackStep {
    TakeTestBackup,
    Stay(Progress),
    /// The storage has been stable since this time.
    Propose(Timestamp),
}

impl<'a> OriginalStorage<'a> {
    pub(crate) fn name(&self) -> &'a str {
        self.storages.first().map_or("", String::as_str)
    }

    /// Returns the first backup that succeeded here after the incident. It starts the stable period,
    /// and records failed probes.
    pub(crate) fn first_good_backup(&self) -> Option<&'a BackupObject> {
        self.new_backups()
            .filter(|backup| backup.is_restorable())
            .min_by_key(|backup| backup.meta.created_at)
    }

    /// Like [`Self::decide`], but also requires several probes. The caller has to store
    /// [`Self::probes_to_record`].
    pub(crate) fn decide_with_probes(&self, now: Timestamp) -> FailbackStep {
        let due = match self.decide(now) {
            FailbackStep::Propose(due) if !self.stable_period.is_zero() => due,
            step => return step,
        };

        let probes = self.counted_probes(now);
        if probes.len() >= REQUIRED_PROBES {
            let last_recorded = probes[REQUIRED_PROBES - 2];
            return FailbackStep::Propose(due.max(self.next_probe_at(last_recorded)));
        }

        let name = self.name();
        let message = format!(
            "{name} has received a backup, and has passed {} of {REQUIRED_PROBES} probes",
            probes.len()
        );
        let next = probes.last().map_or(now, |last| self.next_probe_at(*last));
        let event = format!("another probe of {name}, after {}", format_time(next));
        FailbackStep::Stay(Progress::new(Reason::Stabilizing, message).waiting_for(event))
    }

    /// Returns the times to store on [`Self::first_good_backup`] after a successful probe, or `None` if
    /// that probe adds nothing.
    pub(crate) fn probes_to_record(&self, now: Timestamp) -> Option<Vec<Timestamp>> {
        let probes = self.counted_probes(now);
        let is_needed = !self.stable_period.is_zero() && probes.len() < REQUIRED_PROBES;
        (is_needed && probes.last() == Some(&now)).then_some(probes)
    }

    /// Returns the passed probes since the last failure, including the one at `now`, but without those
    /// that follow another too closely.
    fn counted_probes(&self, now: Timestamp) -> Vec<Timestamp> {
        let Some(good_backup) = self.first_good_backup() else {
            return Vec::new();
        };
        let works_since = self.works_since(good_backup);

        let mut counted: Vec<Timestamp> = Vec::new();
        for &time in good_backup.storage_passed_at.iter().chain([&now]) {
            let is_spaced = counted
                .last()
                .is_none_or(|last| time >= self.next_probe_at(*last));
            if is_spaced && Some(time) > works_since && time <= now {
                counted.push(time);
            }
        }
        counted
    }

    /// Returns the earliest time at which another probe counts. Probes have to be spaced out,
    /// because a burst of runs, as after several merges, says no more about a storage than a single
    /// run.
    fn next_probe_at(&self, previous: Timestamp) -> Timestamp {
        previous
            .saturating_add(self.stable_period / 4)
            .unwrap_or(previous)
    }

    /// Returns the start of the stable period.
    fn works_since(&self, good_backup: &BackupObject) -> Option<Timestamp> {
        let failures = self.new_backups().flat_map(|backup| {
            let failed_at = backup
                .ended_at()
                .filter(|_| backup.state == BackupState::Failed);
            [failed_at, backup.storage_failed_at]
        });
        failures
            .chain([good_backup.ended_at(), self.watched_since])
            .flatten()
            .max()
    }

    /// Decides the next step after a successful probe, by the backups and the stable period alone.
    pub(crate) fn decide(&self, now: Timestamp) -> FailbackStep {
        let name = self.name();
        let Some(good_backup) = self.first_good_backup() else {
            return self.request_backup(now);
        };

        let works_since = self.works_since(good_backup).unwrap_or(now);
        let due = works_since
            .saturating_add(self.stable_period)
            .unwrap_or(works_since);
        if now >= due || self.stable_period.is_zero() {
            return FailbackStep::Propose(due);
        }

        let message = format!("{name} has received a backup, and works again");
        let event = format!(
            "{name} to work for {}, until {}",
            format_duration(self.stable_period.as_secs()),
            format_time(due)
        );
        FailbackStep::Stay(Progress::new(Reason::Stabilizing, message).waiting_for(event))
    }

    fn request_backup(&self, now: Timestamp) -> FailbackStep {
        let name = self.name();

        // Two full backups at once would double the load on the database.
        let running = (self.new_backups())
            .find(|backup| !backup.state.is_finished())
            .or_else(|| {
                let mut recent = self.backups.iter().filter(|backup| self.is_new(backup));
                recent.find(|backup| backup.state == BackupState::Running)
            });
        if let Some(backup) = running {
            let message = format!(
                "{name} responds again; `{}` on {} has not finished",
                backup.meta.name, backup.storage
            );
            if BackupClock::without_queue(now).is_stuck(backup) {
                let progress = Progress::new(Reason::Verification, message);
                return FailbackStep::Stay(progress.hint(self.test_backup.clone()));
            }
            let progress = Progress::new(Reason::Backup, message);
            return FailbackStep::Stay(progress.waiting_for(format!("a backup on {name}")));
        }

        let problem = format!("{name} responds, but the test backup there failed");
        let attempts = Attempts::find(self.backups, self.storages, self.change_digest);
        match attempts.check(&problem, self.test_backup, now) {
            Ok(()) => FailbackStep::TakeTestBackup,
            Err(progress) => FailbackStep::Stay(progress),
        }
    }

    pub(crate) fn new_backups(&self) -> impl Iterator<Item = &'a BackupObject> + use<'a> {
        let original = *self;
        self.backups.iter().filter(move |backup| {
            original.storages.contains(&backup.storage) && original.is_new(backup)
        })
    }

    /// Returns whether a Backup was made after the incident's merge. A test backup always is, whatever
    /// the clocks say.
    fn is_new(&self, backup: &BackupObject) -> bool {
        match &backup.tested_change {
            Some(tested) if tested.digest == self.change_digest => true,
            _ => backup.meta.created_at > self.left_at,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::observed::STORAGE_PASSED_ANNOTATION;
    use crate::suggestion::Subcommand;

    const BACKUP_END: Timestamp = Timestamp::constant(1_795_341_600, 0);

    fn minute(count: i64) -> Timestamp {
        BACKUP_END + SignedDuration::from_mins(count)
    }

    /// Returns the first good backup on the original storage, with this record of passed probes.
    fn good_backup(passed_at: &str) -> BackupObject {
        BackupObject::from_value(&json!({
            "metadata": {
                "name": "test",
                "creationTimestamp": minute(-5),
                "annotations": {STORAGE_PASSED_ANNOTATION: passed_at},
            },
            "spec": {"storageName": "old"},
            "status": {"state": "Succeeded", "completed": BACKUP_END},
        }))
    }

    /// Plays a run whose probe passes, and records that on `backup`. Returns whether the run proposes
    /// the failback.
    fn pass_probe(backup: &mut BackupObject, now: Timestamp) -> bool {
        let storage = OriginalStorage {
            storages: &["old".to_owned()],
            left_at: Some(minute(-600)),
            watched_since: Some(minute(-500)),
            change_digest: "digest",
            backups: std::slice::from_ref(backup),
            stable_period: DEFAULT_STABLE_PERIOD,
            test_backup: &SuggestedCommand::leeward(Subcommand::Verify),
        };
        let step = storage.decide_with_probes(now);
        if let Some(times) = storage.probes_to_record(now) {
            backup.storage_passed_at = times;
        }

        match step {
            FailbackStep::Propose(_) => true,
            FailbackStep::Stay(progress) if progress.reason == Reason::Stabilizing => false,
            step => panic!("{step:?}"),
        }
    }

    /// Returns the first of these minutes at which a run proposes the failback.
    fn first_proposal(backup: &mut BackupObject, runs: &[i64]) -> Option<i64> {
        runs.iter()
            .copied()
            .find(|&run| pass_probe(backup, minute(run)))
    }

    #[test]
    fn frequent_runs_wait_for_the_stable_period() {
        let runs = [1, 20, 40, 59, 60, 61];
        assert_eq!(first_proposal(&mut good_backup(""), &runs), Some(60));
    }

    #[test]
    fn rare_runs_need_three_probes() {
        let runs = [120, 240, 360, 480];
        assert_eq!(first_proposal(&mut good_backup(""), &runs), Some(360));
    }

    #[test]
    fn a_failed_probe_restarts_the_count() {
        let mut backup = good_backup("");
        assert_eq!(first_proposal(&mut backup, &[120, 240]), None);

        backup.storage_failed_at = Some(minute(360));

        assert_eq!(first_proposal(&mut backup, &[480, 600, 720]), Some(720));
    }

    #[test]
    fn a_burst_of_runs_counts_as_one_probe() {
        let runs = [120, 121, 134, 135, 149, 150];
        assert_eq!(first_proposal(&mut good_backup(""), &runs), Some(150));
    }

    #[test]
    fn invalid_and_future_times_are_not_probes() {
        let mut backup =
            good_backup("soon,2030-01-01T00:00:00Z,2031-01-01T00:00:00Z,2032-01-01T00:00:00Z");
        assert_eq!(first_proposal(&mut backup, &[120, 140, 160]), Some(160));
    }
}
