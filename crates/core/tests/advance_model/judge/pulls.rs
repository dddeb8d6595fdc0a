//! The rules for pull requests: no useless merge, no needless failover, and people decide.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::danger::list_dangers;
use super::run::{PullRequest, Purpose, Review, Run};
use super::score::Rule;
use super::truth::{BUFFER, Cluster, Destinations, Phase, ServerName, Truth};
use super::{Judge, limits};

/// The state of the world when a pull request was opened.
pub(super) struct Proposal {
    pub(super) opened_at: Timestamp,
    incident: String,
    purpose: Purpose,
    /// The server to which each of its clusters backed up.
    pub(super) origins: BTreeMap<String, ServerName>,
}

impl Judge {
    pub(super) fn check_pulls(&mut self, truth: &Truth, run: &Run) {
        for pull in run.open_pulls() {
            let clusters: Vec<&Cluster> = truth
                .clusters
                .iter()
                .filter(|cluster| pull.changes.contains_key(&cluster.name))
                .collect();

            if !self.proposals.contains_key(&pull.number) {
                self.check_need(truth, pull, &clusters);
            }
            for cluster in &clusters {
                let origins = &mut self.proposals.get_mut(&pull.number).unwrap().origins;
                if !origins.contains_key(&cluster.name) {
                    origins.insert(cluster.name.clone(), cluster.git.backups);
                    self.check_repetition(truth, pull, cluster, run);
                    self.check_stability(truth, pull, cluster);
                }
            }
            if pull.review == Review::Requested {
                self.check_merge(truth, pull, &clusters);
            }
        }
    }

    fn check_need(&mut self, truth: &Truth, pull: &PullRequest, clusters: &[&Cluster]) {
        let proposal = Proposal {
            opened_at: self.now,
            incident: pull.incident.clone(),
            purpose: pull.purpose,
            origins: BTreeMap::new(),
        };
        self.proposals.insert(pull.number, proposal);
        self.score.pulls += 1;

        let servers = clusters.iter().flat_map(|cluster| cluster.git.servers());
        let broken = servers
            .filter(|server| pull.purpose == Purpose::Failover && truth.is_visibly_broken(server));
        let delay = broken
            .filter_map(|server| self.outages.age(&server, self.now))
            .max();
        self.score.slowest_failover = self.score.slowest_failover.max(delay.unwrap_or_default());

        if pull.purpose == Purpose::Failover
            && !clusters
                .iter()
                .any(|cluster| self.needs_failover(truth, cluster))
        {
            self.score.needless_pulls += 1;
            self.report(
                Rule::NoFalseAlarm,
                "a failover opens without a lasting fault",
            );
        }
    }

    fn check_merge(&mut self, truth: &Truth, pull: &PullRequest, clusters: &[&Cluster]) {
        for cluster in clusters {
            if !can_work(truth, cluster, pull.changes[&cluster.name]) {
                self.report(
                    Rule::NoUselessMerge,
                    format!("a {:?} cannot work for {}", pull.purpose, cluster.name),
                );
            }
        }

        let opened_at = self.proposals[&pull.number].opened_at;
        let has_recovered = |cluster: &&Cluster| {
            let seen_broken = cluster
                .git
                .servers()
                .filter_map(|server| self.last_seen_broken.get(server));
            let broken_at = seen_broken.copied().fold(opened_at, Timestamp::max);
            cluster.git.backups != BUFFER
                && truth.is_protected(cluster)
                && cluster
                    .backups_on(cluster.git.backups)
                    .any(|backup| backup.has_succeeded() && backup.created_at > broken_at)
        };
        if clusters.is_empty() {
            self.report(
                Rule::NoUselessMerge,
                "a pull request conflicts or changes nothing",
            );
        } else if pull.purpose == Purpose::Failover && clusters.iter().all(has_recovered) {
            self.report(Rule::NoUselessMerge, "a failover is no longer needed");
        }
    }

    fn check_repetition(
        &mut self,
        truth: &Truth,
        pull: &PullRequest,
        cluster: &Cluster,
        run: &Run,
    ) {
        let is_repeated = |declined: &PullRequest| {
            let proposal = &self.proposals[&declined.number];
            if pull.purpose != Purpose::Failover {
                return declined.incident == pull.incident && !self.is_overruled(declined, run);
            }

            let server = cluster.git.backups;
            let is_new_outage = if server == BUFFER {
                cluster.committed_at > proposal.opened_at
            } else {
                // A backup of any cluster shows that the server has worked in between.
                let mut backups = truth
                    .clusters
                    .iter()
                    .flat_map(|other| other.backups_on(server));
                backups.any(|backup| {
                    backup.has_succeeded() && backup.ended_at > Some(proposal.opened_at)
                })
            };
            proposal.origins.get(&cluster.name) == Some(&server) && !is_new_outage
        };

        let mut similar = run.declined_pulls().filter(|declined| {
            declined.purpose == pull.purpose && declined.changes.contains_key(&cluster.name)
        });
        if similar.any(is_repeated) {
            self.report(
                Rule::PeopleDecide,
                format!("a declined {:?} is proposed again", pull.purpose),
            );
        }
    }

    /// Limit: only the newest pull request of a stage counts, so its merge overrules an earlier revert.
    fn is_overruled(&self, declined: &PullRequest, run: &Run) -> bool {
        let mut later = self.proposals.range(declined.number + 1..);
        later.any(|(number, proposal)| {
            let is_merged = run.pulls.iter().all(|pull| pull.number != *number);
            is_merged
                && proposal.incident == declined.incident
                && proposal.purpose == declined.purpose
        })
    }

    /// A failback waits until the original storage is stable, unless the target fails.
    fn check_stability(&mut self, truth: &Truth, pull: &PullRequest, cluster: &Cluster) {
        let original = pull.changes[&cluster.name].backups;
        let is_returning = pull.purpose == Purpose::Failback && original != cluster.git.backups;
        let has_working_target = truth.is_up(cluster.git.backups)
            && cluster.failures_on(cluster.git.backups).next().is_none()
            && list_dangers(truth, cluster).is_empty();
        let was_broken =
            self.last_seen_broken.get(original) > Some(&(self.now - limits::STABLE_STORAGE));

        if is_returning && has_working_target && was_broken {
            self.report(
                Rule::NoUselessMerge,
                "a failback follows a failure within the hour",
            );
        }
    }
}

/// Returns whether a change would work, as far as leeward can know.
pub(super) fn can_work(truth: &Truth, cluster: &Cluster, change: Destinations) -> bool {
    // The operator removes a crashing collector, but does not update it.
    let keeps_collector = cluster.phase == Phase::Error
        && change.binlogs.is_some()
        && change.binlogs != cluster.live.binlogs;
    !keeps_collector
        && !change
            .servers()
            .any(|server| truth.is_visibly_broken(server))
}
