//! One interface to the storages and the operators of both kinds of world.

use crate::advance::leftovers::stored_world::StoredWorld;
use crate::support::advance::world::World;
use crate::support::two_sites::SITES;

pub(super) enum Fixture {
    /// leeward reads no Secrets, and the storages hold no objects.
    Plain(Box<World>),
    Stored(Box<StoredWorld>),
}

impl Fixture {
    pub(super) fn world(&self) -> &World {
        match self {
            Self::Plain(world) => world,
            Self::Stored(stored) => &stored.world,
        }
    }

    pub(super) fn world_mut(&mut self) -> &mut World {
        match self {
            Self::Plain(world) => world,
            Self::Stored(stored) => &mut stored.world,
        }
    }

    pub(super) fn set_original_down(&self, is_down: bool) {
        match self {
            Self::Plain(world) => world.old.set_down(is_down),
            Self::Stored(stored) => stored.old_faults.set_down(is_down),
        }
    }

    pub(super) fn set_target_down(&self, is_down: bool) {
        match self {
            Self::Plain(world) => world.new.set_down(is_down),
            Self::Stored(stored) => stored.new_faults.set_down(is_down),
        }
    }

    pub(super) fn run_backups_of(&mut self, names: &[&str]) {
        match self {
            Self::Plain(world) => world.run_backups_of(names),
            Self::Stored(stored) => stored.run_pods(names),
        }
    }

    pub(super) fn run_schedules(&mut self) {
        match self {
            Self::Plain(world) => world.run_schedules(),
            Self::Stored(stored) => stored.run_schedules(),
        }
    }

    pub(super) fn run_backups(&mut self) {
        self.run_backups_of(&SITES);
    }

    pub(super) fn start_outage(&mut self) {
        self.set_original_down(true);
        self.run_schedules();
    }
}
