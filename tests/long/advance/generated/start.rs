//! The ways in which an incident begins.

use super::Case;
use super::fixture::Fixture;
use super::round::Disturbance;
use crate::advance::leftovers::stored_world::StoredWorld;
use crate::advance::refused_key::{allow_new_keys, equip_job};
use crate::support::advance::world::World;
use crate::support::random::Random;
use crate::support::repo::TestRepo;
use crate::support::two_sites::{CONFIG, MANIFEST};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Start {
    KeyThatAdvanceReplaces,
    /// The backups go to the buffer, then to the target, and then home.
    FirstTargetDown,
    /// The second outage meets the binlogs that the first has left on the target.
    TwoOutages,
    KeyThatAPersonReplaces,
    /// The first of several targets fails after the failover was merged.
    TargetFails,
    /// The storage is down, but no Backup is created that could fail.
    SilentOutage,
    Outage,
    /// A person fails over from the buffer to S3.
    BufferThenFailover,
    Rotation,
    OutageWithOnlyVolumes,
    Move,
}

impl Start {
    /// The seeds take these in turn, so the default run has the first ones.
    pub(super) const ALL: [Self; 11] = [
        Self::KeyThatAdvanceReplaces,
        Self::FirstTargetDown,
        Self::TwoOutages,
        Self::KeyThatAPersonReplaces,
        Self::TargetFails,
        Self::SilentOutage,
        Self::Outage,
        Self::BufferThenFailover,
        Self::Rotation,
        Self::OutageWithOnlyVolumes,
        Self::Move,
    ];

    /// Returns the disturbances that come before the random ones.
    pub(super) fn first_disturbances(self) -> &'static [Disturbance] {
        match self {
            Self::FirstTargetDown => &[
                Disturbance::Conflict,
                Disturbance::ShallowClone,
                Disturbance::TargetStaysDown,
                Disturbance::SilentSchedule,
            ],
            Self::SilentOutage => &[Disturbance::SilentSchedule],
            _ => &[],
        }
    }

    pub(super) fn has_refused_key(self) -> bool {
        matches!(
            self,
            Self::KeyThatAdvanceReplaces | Self::KeyThatAPersonReplaces
        )
    }

    pub(super) fn restores_files(self) -> bool {
        !self.has_refused_key() && !matches!(self, Self::Rotation | Self::Move)
    }

    fn edit_files(self, repo: &TestRepo, has_pitr: bool) {
        if !has_pitr {
            repo.replace(MANIFEST, "enabled: true", "enabled: false");
        }
        match self {
            Self::KeyThatAdvanceReplaces => allow_new_keys(repo),
            Self::OutageWithOnlyVolumes => {
                let config = repo.read("leeward.yaml");
                let s3_target = config.lines().find(|line| line.contains("type: s3"));
                let volumes = "  nas: {type: filesystem, size: 10Gi}";
                repo.replace("leeward.yaml", s3_target.unwrap(), volumes);
            }
            _ => {}
        }
    }
}

impl Case {
    /// Starts a case in which no backup has failed yet.
    pub(super) fn healthy(start: Start, has_pitr: bool, mut random: Random) -> Self {
        let edit = |repo: &TestRepo| start.edit_files(repo, has_pitr);
        let fixture = if start.has_refused_key() {
            let mut stored = StoredWorld::start(CONFIG, edit);
            equip_job(&mut stored.world, &stored.old.endpoint());
            stored.old_faults.disable_first_key();
            Fixture::Stored(Box::new(stored))
        } else if start == Start::TwoOutages {
            Fixture::Stored(Box::new(StoredWorld::start(CONFIG, edit)))
        } else {
            Fixture::Plain(Box::new(World::healthy_with(edit)))
        };

        let world = fixture.world();
        let route: &[&str] = match start {
            Start::TargetFails if random.one_in(2) => {
                world.order_targets(&["new", "spare", "buffer"]);
                &["spare"]
            }
            Start::TargetFails | Start::FirstTargetDown => {
                world.order_targets(&["new", "buffer"]);
                &["buffer", "new"]
            }
            _ => &[],
        };
        Self {
            start,
            has_pitr,
            first_commit: world.person.rev_parse("main"),
            fixture,
            random,
            route,
            target_down_rounds: 0,
            has_closed: false,
            has_seen_revocation: false,
        }
    }

    pub(super) fn begin_incident(&mut self) {
        match self.start {
            Start::Outage
            | Start::OutageWithOnlyVolumes
            | Start::FirstTargetDown
            | Start::TwoOutages => self.fixture.start_outage(),
            Start::KeyThatAdvanceReplaces | Start::KeyThatAPersonReplaces => {
                self.fixture.run_schedules();
            }
            Start::SilentOutage => self.fixture.set_original_down(true),
            Start::TargetFails => {
                let world = self.fixture.world_mut();
                world.start_outage();
                // The target fails either after or before its first backup.
                if self.has_pitr && self.random.one_in(2) {
                    world.fail_over();
                } else {
                    world.advance();
                    world.merge_and_apply();
                }
            }
            Start::BufferThenFailover => {
                self.fixture.start_outage();
                self.propose("--storage old --action buffer --size 10Gi");
                self.fixture.world_mut().merge_and_apply();
                self.fixture.run_schedules();
                self.propose("--storage buffer --to new");
            }
            Start::Move => self.propose("--storage old --action move --to new"),
            Start::Rotation => {
                self.propose("--storage old --action rotate --credentials-secret keys-2");
            }
        }
    }

    fn propose(&mut self, flags: &str) {
        let command = format!("leeward propose {flags} --pr");
        self.fixture.world_mut().follow(&command).success();
    }
}
