//! The visible result of one run of `advance`. Its test backups are among those of the clusters.

use std::collections::BTreeMap;

use super::truth::Destinations;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Failover,
    Resume,
    Failback,
    Cleanup,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Review {
    /// The pull request is open, and the run asks people to merge it.
    Requested,
    /// It is open, but the run does not ask for the merge.
    Held,
    /// People have closed or reverted it.
    Declined,
}

#[derive(Debug, Clone)]
pub(crate) struct PullRequest {
    pub(crate) number: u64,
    /// The incident in the name of its branch.
    pub(crate) incident: String,
    pub(crate) purpose: Purpose,
    pub(crate) review: Review,
    /// Where each cluster that it changes would write after the merge.
    pub(crate) changes: BTreeMap<String, Destinations>,
}

#[derive(Default)]
pub(crate) struct Alarm {
    pub(crate) message: String,
    pub(crate) advice: String,
}

#[derive(Default)]
pub(crate) struct Run {
    /// Whether the exit code is not 0.
    pub(crate) has_failed: bool,
    /// The message and the advice for each cluster that makes the run fail, by the cluster's name. If the
    /// run ends with an error, every cluster has an entry.
    pub(crate) alarms: BTreeMap<String, Alarm>,
    /// The pull requests that are open or declined.
    pub(crate) pulls: Vec<PullRequest>,
    /// The cluster and the name of each Backup that a printed command deletes.
    pub(crate) deletions: Vec<(String, String)>,
    /// Whether the deletions come from commands with `--read-secrets`, which need no such setting.
    pub(crate) has_keys_for_deletions: bool,
}

impl Run {
    pub(crate) fn fails_for(&self, cluster: &str) -> bool {
        self.has_failed && self.alarms.contains_key(cluster)
    }

    pub(crate) fn open_pulls(&self) -> impl Iterator<Item = &PullRequest> {
        self.pulls
            .iter()
            .filter(|pull| pull.review != Review::Declined)
    }

    pub(crate) fn declined_pulls(&self) -> impl Iterator<Item = &PullRequest> {
        self.pulls
            .iter()
            .filter(|pull| pull.review == Review::Declined)
    }
}
