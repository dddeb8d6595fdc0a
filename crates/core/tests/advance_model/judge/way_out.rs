//! Always a way out: merges get backups running, and every incident ends.

use jiff::Timestamp;

use super::Judge;
use super::run::Run;
use super::score::Rule;
use super::silence::is_in_progress;
use super::truth::{Backup, Cluster, Condition, Creator, Truth};

/// While nothing changes, a cluster needs two pull requests for each storage at most.
const MAX_PULLS_PER_CLUSTER: usize = 8;

impl Judge {
    /// Judges a world whose faults have lasted since `start`, while people have only merged.
    pub(crate) fn check_way_out(&mut self, truth: &Truth, run: &Run, start: Timestamp) {
        for cluster in &truth.clusters {
            let has_backup = truth.has_recent_backup(cluster)
                || cluster.backups.iter().any(|backup| {
                    backup.creator == Creator::Schedule && is_in_progress(backup, self.now)
                });
            let is_running = has_backup && cluster.live.servers().all(|server| truth.is_up(server));
            let is_left_to_people =
                run.fails_for(&cluster.name) && needs_more_than_merges(truth, cluster, run);
            if !is_running && !is_left_to_people {
                self.report(
                    Rule::AlwaysAWayOut,
                    format!("merges do not rescue {}", cluster.name),
                );
            }

            let pulls = self.proposals.values().filter(|proposal| {
                proposal.opened_at >= start && proposal.origins.contains_key(&cluster.name)
            });
            if pulls.count() > MAX_PULLS_PER_CLUSTER {
                self.report(
                    Rule::AlwaysAWayOut,
                    format!("{} gets too many pull requests", cluster.name),
                );
            }
        }
    }

    /// Judges a world whose faults ended long ago, and whose people have followed all advice.
    pub(crate) fn check_end(&mut self, truth: &Truth, run: &Run) {
        if !Self::is_settled(truth, run) {
            self.report(Rule::AlwaysAWayOut, "the incident does not end");
        }
    }

    /// Returns whether every cluster is protected, and nothing is left to do.
    pub(crate) fn is_settled(truth: &Truth, run: &Run) -> bool {
        !run.has_failed
            && run.open_pulls().next().is_none()
            && truth
                .clusters
                .iter()
                .all(|cluster| truth.is_protected(cluster) && !cluster.has_incident)
    }
}

fn needs_more_than_merges(truth: &Truth, cluster: &Cluster, run: &Run) -> bool {
    let original = truth.server(cluster.declared.backups);
    let has_working_target = truth
        .servers
        .iter()
        .any(|server| server.is_target && truth.is_up(server.name));

    // Limit: the test backups on a storage that cannot be probed have growing pauses.
    let failed_tests = cluster
        .backups_on(original.name)
        .filter(|backup| backup.creator == Creator::Leeward && !backup.has_succeeded());
    let is_return_unnoticed = original.is_hidden && failed_tests.count() >= 3;
    let can_return = truth.is_up(original.name) && !is_return_unnoticed;

    // Limit: only a person can tell the outage of a storage that has never worked from a wrong address.
    let has_witness = truth.clusters.iter().any(|other| {
        other.git.backups != original.name && (other.site == cluster.site || !original.is_hidden)
    });
    let has_worked = has_witness || cluster.backups.iter().any(Backup::has_succeeded);

    // Limit: only a person can replace a key, resume Flux, or take back a decision.
    let is_blocked = truth.server(cluster.live.backups).condition == Condition::RefusesKey
        || !cluster.is_applied
        || run
            .declined_pulls()
            .any(|pull| pull.changes.contains_key(&cluster.name));

    is_blocked || !has_worked || !(has_working_target || can_return)
}
