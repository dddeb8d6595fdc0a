//! Judges the guarantees of `advance`, for the model and for the calendar.
//!
//! It judges each cluster and each schedule by itself.
//!
//! The judge compares what a team sees, a [`Run`], with the [`Truth`] of a simulated world. It uses no
//! type, reason or finding of leeward. Each of its exceptions has a comment that starts with "Limit",
//! and has to be stated in `docs/reference/advance.md`.

mod alarms;
mod danger;
mod deadline;
mod deletions;
mod limits;
mod pulls;
pub(crate) mod run;
pub(crate) mod score;
mod silence;
mod timers;
pub(crate) mod truth;
mod way_out;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use self::danger::{Danger, list_dangers};
use self::deadline::Exposures;
use self::pulls::Proposal;
use self::run::{PullRequest, Run};
use self::score::{Rule, Score};
use self::timers::Timers;
use self::truth::{ServerName, Truth};

#[derive(Default)]
pub(crate) struct Judge {
    pub(crate) score: Score,
    now: Timestamp,
    outages: Timers<ServerName>,
    /// The outages as they appear from run to run.
    probed_outages: Timers<ServerName>,
    /// The last moment at which a server had a lasting fault.
    last_outage_at: Option<Timestamp>,
    /// The dangers of each cluster.
    dangers: Timers<(String, Danger)>,
    /// The dangers without a response.
    silences: Timers<(String, Danger)>,
    /// The dangers that existed when the last run failed.
    alerted: Vec<(String, Danger)>,
    exposures: Exposures,
    open_pulls: Vec<PullRequest>,
    /// When each server was last broken during a run.
    last_broken: BTreeMap<ServerName, Timestamp>,
    /// When a run could last see that each server was broken.
    last_seen_broken: BTreeMap<ServerName, Timestamp>,
    /// The clusters that have tested a hidden server since its last fault.
    contact_tests: BTreeSet<String>,
    /// By the number of the pull request.
    proposals: BTreeMap<u64, Proposal>,
}

impl Judge {
    /// Notes when faults begin and end. Call it whenever the world may have changed.
    pub(crate) fn watch(&mut self, truth: &Truth) {
        self.now = truth.now;
        let servers = truth.servers.iter().map(|server| server.name);
        self.outages
            .update(servers.filter(|server| !truth.is_up(server)), truth.now);

        if truth
            .servers
            .iter()
            .any(|server| self.has_lasting_outage(server.name))
        {
            self.last_outage_at = Some(truth.now);
        }
        if truth
            .servers
            .iter()
            .any(|server| server.is_hidden && !truth.is_up(server.name))
        {
            self.contact_tests.clear();
        }

        let mut dangers = Vec::new();
        for cluster in &truth.clusters {
            for danger in list_dangers(truth, cluster) {
                dangers.push((cluster.name.clone(), danger));
            }
        }
        self.dangers.update(dangers, truth.now);
        self.watch_silences(truth);
        self.watch_exposures(truth);
    }

    /// Notes what the probes of a run can see, even if that run is killed.
    pub(crate) fn watch_probes(&mut self, truth: &Truth) {
        let servers = truth.servers.iter().map(|server| server.name);
        self.probed_outages.update(
            servers.filter(|server| truth.is_visibly_broken(server)),
            truth.now,
        );
        self.end_apparent_exposures(truth);
    }

    /// Judges a run by the state of the world just after it.
    pub(crate) fn check_run(&mut self, truth: &Truth, run: &Run) {
        self.score.runs += 1;
        self.watch_probes(truth);
        self.alerted.clear();
        self.open_pulls = run.open_pulls().cloned().collect();
        self.watch(truth);
        self.check_silence(truth, run);
        self.check_deadline(truth, run);
        self.check_alarm(truth, run);
        self.check_pulls(truth, run);
        for cluster in &truth.clusters {
            self.check_test_backups(truth, cluster, run);
            self.check_deletions(truth, cluster, run);
        }

        for server in &truth.servers {
            if !truth.is_up(server.name) {
                self.last_broken.insert(server.name, truth.now);
            }
            if truth.is_reachable && truth.is_visibly_broken(server.name) {
                self.last_seen_broken.insert(server.name, truth.now);
            }
        }
    }

    fn report(&mut self, rule: Rule, problem: impl Into<String>) {
        let times = self.score.violations.entry((rule, problem.into()));
        times.or_default().push(self.now);
    }
}
