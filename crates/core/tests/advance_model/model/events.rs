//! The events of a history, and the two phases that end it.

use jiff::SignedDuration;
use leeward_core::model::incident::Stage;
use leeward_core::model::path::RepoPath;

use super::act::Outcome;
use super::cluster::{Cluster, Fate};
use super::world::{Place, PullState, World};
use crate::judge::Judge;
use crate::judge::run::Run;
use crate::judge::truth::Condition;

/// While the faults last, merges alone get the backups running within this many runs. A full storage
/// shows only at a scheduled backup, and each target can be full.
const RUNS_TO_RESCUE: usize = 36;
/// Once the faults have ended and people follow the advice, every cluster is protected within this many
/// runs. The longest pause between two test backups takes 48 of them.
const RUNS_TO_PROTECT: usize = 72;
/// The cleanup may wait for the retention of the backups from the outage.
const RUNS_TO_END: usize = 160;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    /// `advance` runs, and people merge what it asks for.
    Run,
    /// `advance` runs while nobody is there to merge.
    UnattendedRun,
    KilledRun,
    Storage(Place, Condition),
    /// A working server is down for the moment of one run.
    Restart(Place),
    /// A restore of the first cluster has just ended.
    Restore,
    LoseData(Place),
    /// People close every open pull request.
    Close,
    /// People revert the last merge.
    Revert,
    /// Someone suspends Flux for the first cluster, and patches its schedule.
    Patch,
    AddCluster,
    /// The first cluster is replaced by one with another name and no Backups.
    RenameCluster,
    MoveFolder,
}

impl Event {
    pub(crate) fn disturbances() -> Vec<Self> {
        let mut events = vec![
            Self::UnattendedRun,
            Self::KilledRun,
            Self::Restart(Place::Old),
            Self::Restart(Place::New),
            Self::Restore,
            Self::Close,
            Self::Revert,
            Self::Patch,
            Self::AddCluster,
            Self::RenameCluster,
            Self::MoveFolder,
        ];
        for place in Place::SERVERS {
            let conditions = [
                Condition::Up,
                Condition::Down,
                Condition::Full,
                Condition::RefusesKey,
            ];
            events.extend(conditions.map(|condition| Self::Storage(place, condition)));
            events.push(Self::LoseData(place));
        }
        events
    }
}

impl World {
    pub(crate) fn apply(&mut self, event: Event) {
        self.log.push(format!("{event:?}"));
        match event {
            Event::Run | Event::UnattendedRun | Event::KilledRun | Event::Restart(_) => {
                self.run(event, false);
            }
            Event::Restore => {
                self.clusters[0].restored_at = Some(self.now - SignedDuration::from_mins(1));
            }
            Event::Storage(place, condition) => self.conditions[place as usize] = condition,
            Event::LoseData(place) => self.lose_data(place),
            Event::Close => {
                for pull in self
                    .pulls
                    .iter_mut()
                    .filter(|pull| pull.state == PullState::Open)
                {
                    pull.state = PullState::Closed(self.now);
                }
            }
            Event::Revert => self.revert(),
            Event::Patch => {
                let cluster = &mut self.clusters[0];
                cluster.is_suspended = true;
                cluster.live.backups = Place::Spare;
                cluster.live.binlogs = None;
            }
            Event::AddCluster if self.clusters.len() < 4 => {
                let cluster = self.new_cluster();
                self.clusters.push(cluster);
            }
            Event::AddCluster => {}
            Event::RenameCluster => {
                self.clusters[0] = self.new_cluster();
                for pull in &mut self.pulls {
                    pull.changes.remove(&0);
                }
                self.close_outdated_pulls();
            }
            Event::MoveFolder => {
                let id = &mut self.clusters[0].id;
                id.root = RepoPath::parse(&format!("moved/{}", id.root)).unwrap();
            }
        }
    }

    fn new_cluster(&self) -> Cluster {
        let name = format!("db-{}", self.log.len());
        Cluster::new("eu", &name, self.setup.original_settings(), self.now)
    }

    fn lose_data(&mut self, place: Place) {
        for cluster in &mut self.clusters {
            for backup in &cluster.backups {
                if backup.storage == place.name() && backup.is_restorable() {
                    cluster.fates.insert(backup.meta.name.clone(), Fate::Lost);
                }
            }
        }
    }

    fn revert(&mut self) {
        let merges = self
            .clusters
            .iter()
            .filter_map(|cluster| cluster.before_merge.as_ref());
        let Some(number) = merges.map(|(_, number)| *number).max() else {
            return;
        };
        let pull = &mut self.pulls[number];
        pull.state = PullState::Reverted(self.now);

        for cluster in &mut self.clusters {
            if let Some((overlays, _)) = cluster.before_merge.take_if(|(_, last)| *last == number) {
                let removed = cluster
                    .overlay(&pull.incident)
                    .filter(|_| pull.stage == Stage::Protect);
                cluster.reverted.extend(removed.cloned());
                cluster.commit(overlays, self.now);
            }
        }
        self.close_outdated_pulls();
    }

    fn run(&mut self, event: Event, follows_advice: bool) -> Run {
        let conditions = self.conditions;
        if let Event::Restart(place) = event
            && self.condition(place) == Condition::Up
        {
            self.conditions[place as usize] = Condition::Down;
            self.reconcile();
        }

        let outcomes = self.advance(event == Event::KilledRun);
        self.record(&outcomes);
        let run = self.describe_run(&outcomes);
        if event == Event::KilledRun {
            self.judge.watch_probes(&self.truth());
        } else {
            self.judge.check_run(&self.truth(), &run);
        }
        self.conditions = conditions;

        if event == Event::Run {
            for number in self.list_requested_merges(&outcomes) {
                self.merge(number);
            }
        }
        if follows_advice {
            self.follow_advice(&outcomes);
        }
        self.pass_time();
        run
    }

    fn record(&mut self, outcomes: &[Outcome]) {
        for Outcome {
            cluster,
            progress,
            pull,
            ..
        } in outcomes
        {
            let pull = pull.map(|number| (number, self.pulls[number].stage));
            self.log.push(format!(
                "  {} {cluster} {:?} {pull:?} {:?}: {} {:?}",
                self.now,
                self.clusters[*cluster].live,
                progress.reason,
                progress.message,
                progress.waiting_for
            ));
        }
    }

    /// Lets the faults last while people only merge. Then ends them, while people follow all advice.
    /// Panics if the history has broken a rule.
    pub(crate) fn finish(&mut self) {
        self.log.push("the faults last".to_owned());
        let start = self.now;
        let mut run = Run::default();
        for _ in 0..RUNS_TO_RESCUE {
            run = self.run(Event::Run, false);
        }
        self.judge.check_way_out(&self.truth(), &run, start);

        self.log.push("the faults end".to_owned());
        self.conditions = [Condition::Up; 4];
        for count in 0..RUNS_TO_END {
            run = self.run(Event::Run, true);
            let truth = self.truth();
            let is_protected = truth
                .clusters
                .iter()
                .all(|cluster| truth.is_protected(cluster));
            if Judge::is_settled(&truth, &run) || (count >= RUNS_TO_PROTECT && !is_protected) {
                break;
            }
        }
        self.judge.check_end(&self.truth(), &run);

        let score = &self.judge.score;
        assert!(
            score.violations.is_empty(),
            "{}\n{score}",
            self.log.join("\n")
        );
    }
}
