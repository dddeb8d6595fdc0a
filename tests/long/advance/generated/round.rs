//! One round: something goes wrong, `advance` runs, and everyone else responds.

use std::process::Stdio;
use std::time::Duration;

use super::invariants::{advance_twice, assert_silence_is_noticed};
use super::start::Start;
use super::{Case, conflict};
use crate::advance::refused_key::apply_secrets;
use crate::support::advance::world::{Advance, World};
use crate::support::random::Random;

const SILENT_MINUTES: i64 = 2 * 24 * 60;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Disturbance {
    None,
    Kill,
    SiteDown,
    TargetDown,
    /// The target is down for several rounds, in which the schedules run.
    TargetStaysDown,
    OriginalUp,
    OneBackupIsSlow,
    ControllerIsSlow,
    /// Days pass without a Backup.
    SilentSchedule,
    /// The base gets a commit that conflicts with a pull request that adds or removes an overlay.
    Conflict,
    ShallowClone,
    Close,
}

impl Disturbance {
    pub(super) fn pick(random: &mut Random, may_close: bool) -> Self {
        if random.one_in(16) && may_close {
            return Self::Close;
        }
        random.pick(&[
            Self::None,
            Self::Kill,
            Self::Kill,
            Self::SiteDown,
            Self::TargetDown,
            Self::TargetStaysDown,
            Self::OriginalUp,
            Self::OriginalUp,
            Self::OneBackupIsSlow,
            Self::ControllerIsSlow,
            Self::SilentSchedule,
            Self::Conflict,
            Self::Conflict,
            Self::ShallowClone,
        ])
    }
}

impl Case {
    #[expect(clippy::print_stdout, reason = "a failed test shows its history")]
    pub(super) fn play_round(&mut self, disturbance: Disturbance) -> Advance {
        let site = self.random.below(2);
        print!("  {disturbance:?}: ");
        self.disturb(disturbance, site);

        let world = self.fixture.world_mut();
        let report = advance_twice(world);
        let branches: Vec<String> = world
            .open_pulls()
            .into_iter()
            .map(|pull| pull.head)
            .collect();
        println!(
            "{:?} on {:?}, open: {branches:?}",
            report.reasons(),
            world.scheduled_storages()
        );
        match disturbance {
            Disturbance::SilentSchedule => assert_silence_is_noticed(&report),
            Disturbance::Conflict => conflict::settle(world, &report),
            _ => {}
        }

        self.review_pulls(disturbance, &report);
        if disturbance != Disturbance::ControllerIsSlow {
            self.run_controllers();
        }
        self.follow_hints(&report);
        self.run_operators(disturbance, site, &report);

        self.target_down_rounds = self.target_down_rounds.saturating_sub(1);
        let world = self.fixture.world_mut();
        world.sites[site].api.set_down(false);
        world.pass_minutes(35);
        report
    }

    fn disturb(&mut self, disturbance: Disturbance, site: usize) {
        if disturbance == Disturbance::TargetStaysDown {
            self.target_down_rounds = self.random.below(3) + 2;
        }
        self.fixture
            .set_target_down(disturbance == Disturbance::TargetDown || self.target_stays_down());

        let world = self.fixture.world_mut();
        world.has_shallow_clones = disturbance == Disturbance::ShallowClone;
        match disturbance {
            Disturbance::Kill => kill_a_run(world, &mut self.random),
            Disturbance::SiteDown => world.sites[site].api.set_down(true),
            Disturbance::OriginalUp if self.route.is_empty() => {
                self.fixture.set_original_down(self.random.one_in(3));
            }
            Disturbance::SilentSchedule => world.pass_minutes(SILENT_MINUTES),
            Disturbance::Conflict => {
                world.advance();
                conflict::edit_base(world, site);
            }
            _ => {}
        }
    }

    fn target_stays_down(&self) -> bool {
        self.target_down_rounds > 0 || self.route.first().is_some_and(|next| *next != "new")
    }

    fn review_pulls(&mut self, disturbance: Disturbance, report: &Advance) {
        let world = self.fixture.world_mut();
        for pull in world.open_pulls() {
            if disturbance == Disturbance::Close {
                world.close(&pull);
                self.has_closed = true;
                self.route = &[];
            } else if !report.reasons().contains(&"storage-failed-again") {
                world.merge(&pull);
            }
        }
    }

    fn run_controllers(&mut self) {
        let world = self.fixture.world();
        world.apply();
        if self.start == Start::KeyThatAdvanceReplaces {
            apply_secrets(world);
        }
        if let [next, rest @ ..] = self.route
            && world.scheduled_storages() == [*next; 2]
        {
            self.route = rest;
        }
    }

    fn follow_hints(&mut self, report: &Advance) {
        let world = self.fixture.world();
        world.run_deletions(report);
        world.give_up_volumes(report);

        let hints = report.hints();
        let suggests_key_flag = |flag| {
            hints
                .iter()
                .any(|hint| hint.starts_with("leeward key ") && hint.contains(flag))
        };
        self.has_seen_revocation |= suggests_key_flag("--revoke");
        if self.start == Start::KeyThatAPersonReplaces && suggests_key_flag("--pr") {
            for site in &world.sites {
                site.store_key("by-hand");
            }
        }
    }

    fn run_operators(&mut self, disturbance: Disturbance, site: usize, report: &Advance) {
        let is_schedule_awaited = (report.clusters().iter())
            .any(|cluster| cluster["reason"] == "backup" && !cluster["hints"][0].is_null());
        // A scheduled backup would end the failure before `advance` could notice the new key.
        let is_key_awaited = self.start == Start::KeyThatAPersonReplaces
            && report
                .hints()
                .iter()
                .any(|hint| hint.starts_with("leeward key "));
        let needs_person = report.state() == "needs-person" && !is_key_awaited;

        if disturbance == Disturbance::OneBackupIsSlow {
            let sites = &self.fixture.world().sites;
            sites[1 - site].start_backups();
            let name = sites[site].name;
            self.fixture.run_backups_of(&[name]);
        } else if is_schedule_awaited || needs_person || self.target_stays_down() {
            self.fixture.run_schedules();
        } else {
            self.fixture.run_backups();
        }
    }
}

fn kill_a_run(world: &mut World, random: &mut Random) {
    let mut command = world.command(&["advance"]);
    let mut child = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    std::thread::sleep(Duration::from_millis(random.below(600) as u64));
    child.kill().unwrap();
    child.wait().unwrap();
    world.date_new_backups();
}
