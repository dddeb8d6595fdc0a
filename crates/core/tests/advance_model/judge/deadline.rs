//! One deadline: a cluster that has had dangers for three hours fails the run, whatever is under way.

use jiff::{SignedDuration, Timestamp};

use super::danger::list_dangers;
use super::run::Run;
use super::score::Rule;
use super::silence::is_in_progress;
use super::timers::Timers;
use super::truth::{Cluster, Phase, Truth};
use super::{Judge, limits};

/// For how long each cluster has been without protection.
#[derive(Default)]
pub(super) struct Exposures {
    /// The time that counts towards the deadline. It starts again with each restore of a cluster.
    counted: Timers<(String, Option<Timestamp>)>,
    /// The time since the last failing run, with the exceptions of the deadline.
    without_alarm: Timers<String>,
    /// The time as it appears from run to run.
    apparent: Timers<String>,
    /// The clusters for which the last run has failed.
    alarmed: Vec<String>,
}

impl Judge {
    /// Returns whether a cluster is about to reach its deadline, or has just done so.
    pub(crate) fn is_deadline_near(&self) -> bool {
        let window =
            limits::DEADLINE - limits::LASTING_FAULT..=limits::DEADLINE + limits::SILENCE * 2;
        let mut ages = self.exposures.counted.ages(self.now);
        ages.any(|age| window.contains(&age))
    }

    pub(super) fn watch_exposures(&mut self, truth: &Truth) {
        let mut counted = Vec::new();
        let mut without_alarm = Vec::new();
        for cluster in &truth.clusters {
            if list_dangers(truth, cluster).is_empty() {
                continue;
            }
            if !self.exposures.alarmed.contains(&cluster.name) {
                without_alarm.push(cluster.name.clone());
            }
            // Limit: the time of a restore does not count.
            if cluster.phase != Phase::Restoring {
                counted.push((cluster.name.clone(), cluster.restored_at));
            }
        }

        let exposures = &mut self.exposures;
        let longest = exposures
            .without_alarm
            .ages(truth.now)
            .max()
            .unwrap_or_default();
        self.score.longest_without_alarm = self.score.longest_without_alarm.max(longest);
        exposures.without_alarm.update(without_alarm, truth.now);
        exposures.counted.update(counted, truth.now);
        exposures.apparent.start(list_exposed(truth), truth.now);
    }

    /// Notes that a run has seen which clusters are protected.
    pub(super) fn end_apparent_exposures(&mut self, truth: &Truth) {
        if truth.is_reachable {
            self.exposures
                .apparent
                .update(list_exposed(truth), truth.now);
        }
    }

    /// Returns whether the deadline is a reason to fail the run for a cluster.
    pub(super) fn has_missed_deadline(&self, cluster: &Cluster) -> bool {
        self.exposures.apparent.age(&cluster.name, self.now) >= Some(limits::DEADLINE)
    }

    pub(super) fn check_deadline(&mut self, truth: &Truth, run: &Run) {
        self.exposures.alarmed = run
            .alarms
            .keys()
            .filter(|name| run.fails_for(name))
            .cloned()
            .collect();
        for cluster in &truth.clusters {
            let key = (cluster.name.clone(), cluster.restored_at);
            let age = self.exposures.counted.age(&key, self.now);
            let age = age.unwrap_or(SignedDuration::ZERO);
            if run.fails_for(&cluster.name) || self.has_first_attempt(cluster) {
                continue;
            }

            let longest = &mut self.score.longest_counted_without_alarm;
            *longest = age.max(*longest);
            // A run has to see the danger before its time can start.
            if age > limits::DEADLINE + limits::SILENCE {
                self.report(
                    Rule::OneDeadline,
                    format!("{} stays in danger", cluster.name),
                );
            }
        }
    }

    /// Returns whether a backup runs, and neither one of its pods nor the Backup before it has failed.
    fn has_first_attempt(&self, cluster: &Cluster) -> bool {
        cluster.backups.iter().any(|backup| {
            is_in_progress(backup, self.now)
                && backup.failed_pods == 0
                && cluster.failures_on(backup.server).next().is_none()
        })
    }
}

/// Returns the clusters that a run need not take for protected.
fn list_exposed(truth: &Truth) -> Vec<String> {
    let is_exposed = |cluster: &&Cluster| {
        !list_dangers(truth, cluster).is_empty()
            || cluster.failures_on(cluster.live.backups).next().is_some()
    };
    let clusters = truth.clusters.iter().filter(is_exposed);
    clusters.map(|cluster| cluster.name.clone()).collect()
}
