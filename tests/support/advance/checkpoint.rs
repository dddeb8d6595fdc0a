//! Builds a [`World`] once, and gives copies of it to the tests that start from it.
//!
//! Commits, Backups and digests contain the addresses of the storages, so a copy uses the storage
//! servers of its original, and only one copy of an original can exist at a time. A checkpoint
//! therefore builds up to one original for each core. The other tests wait for their turn.

use std::cell::Cell;
use std::num::NonZero;
use std::sync::{Condvar, Mutex};

use jiff::Timestamp;
use leeward_adapters::forge::ForgeKind;

use crate::support::advance::world::{Storage, World};
use crate::support::forge::fake::state::ForgeState;
use crate::support::kube_api::StoredObjects;
use crate::support::repo::TestRepo;

thread_local! {
    /// Whether this test has a lease. With two, tests could wait for each other forever.
    static HAS_LEASE: Cell<bool> = const { Cell::new(false) };
}

/// A state that several tests start from.
pub(crate) struct Checkpoint {
    build: fn() -> World,
    pool: Mutex<Pool>,
    released: Condvar,
}

struct Pool {
    idle: Vec<SavedWorld>,
    leased_count: usize,
}

impl Checkpoint {
    /// A copy has the remote's branches, the pull requests, the objects of the sites, the time and
    /// which storages are down. `build` must change nothing else, such as routes or other files.
    pub(crate) const fn new(build: fn() -> World) -> Self {
        Self {
            build,
            pool: Mutex::new(Pool {
                idle: Vec::new(),
                leased_count: 0,
            }),
            released: Condvar::new(),
        }
    }

    /// Returns a copy whose servers have received no requests. Panics if the test still has a copy
    /// of any checkpoint, or if `build` asks for one.
    pub(crate) fn restore(&'static self) -> World {
        let mut lease = self.acquire();
        let saved = lease
            .saved
            .get_or_insert_with(|| SavedWorld::capture(&(self.build)()));

        let mut world = saved.restore();
        world.lease = Some(lease);
        world
    }

    fn acquire(&'static self) -> Lease {
        assert!(
            !HAS_LEASE.replace(true),
            "drop the previous copy of a checkpoint first"
        );

        let limit = std::thread::available_parallelism().map_or(1, NonZero::get);
        let pool = self.pool.lock().unwrap();
        let mut pool = self
            .released
            .wait_while(pool, |pool| pool.leased_count >= limit)
            .unwrap();

        pool.leased_count += 1;
        Lease {
            checkpoint: self,
            saved: pool.idle.pop(),
        }
    }
}

/// The right to use the storages of one original. It ends when it is dropped, also after a panic.
pub(super) struct Lease {
    checkpoint: &'static Checkpoint,
    /// `None` until the original is built.
    saved: Option<SavedWorld>,
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut pool = self.checkpoint.pool.lock().unwrap();
        pool.idle.extend(self.saved.take());
        pool.leased_count -= 1;
        self.checkpoint.released.notify_one();
        HAS_LEASE.set(false);
    }
}

/// The state of a world. It is in memory, because a static's temporary folder is never removed.
struct SavedWorld {
    /// The remote's branches, as a Git bundle.
    branches: Vec<u8>,
    forge_kind: ForgeKind,
    forge: ForgeState,
    sites: [StoredObjects; 2],
    storages: [Storage; 3],
    are_storages_down: [bool; 3],
    now: Timestamp,
}

impl SavedWorld {
    fn capture(world: &World) -> Self {
        let origin = &world.hosted.origin;
        let bundle = origin.try_git(&["bundle", "create", "-", "--branches"]);
        assert!(bundle.status.success(), "{bundle:?}");

        let storages = [&world.old, &world.new, &world.spare];
        Self {
            branches: bundle.stdout,
            forge_kind: world.hosted.forge.kind,
            forge: world.hosted.forge.state(),
            sites: world.sites.each_ref().map(|site| site.api.save_objects()),
            storages: storages.map(Storage::clone),
            are_storages_down: storages.map(Storage::is_down),
            now: world.now,
        }
    }

    fn restore(&self) -> World {
        for (storage, is_down) in self.storages.iter().zip(self.are_storages_down) {
            storage.set_down(is_down);
            storage.server.intercept(|_| None);
            storage.server.clear_requests();
        }

        let mut world = World::from_repo(self.forge_kind, self.unbundle(), self.storages.clone());
        world.now = self.now;
        world
            .hosted
            .forge
            .edit(|state| state.clone_from(&self.forge));
        for (site, objects) in world.sites.iter().zip(&self.sites) {
            site.api.restore_objects(objects);
        }
        world
    }

    fn unbundle(&self) -> TestRepo {
        let repo = TestRepo::empty();
        let bundle = repo.temp_dir().join("branches.bundle");
        std::fs::write(&bundle, &self.branches).unwrap();

        repo.git(&[
            "fetch",
            "-q",
            "--update-head-ok",
            bundle.to_str().unwrap(),
            "refs/heads/*:refs/heads/*",
        ]);
        repo.git(&["reset", "-q", "--hard"]);
        repo
    }
}
