//! Runs each command that leeward prints during a generated incident, in a real shell with the real
//! kubectl and rclone, and in each [`Situation`]. No restore point that retention promises may be lost.

mod commands;
mod situation;

use std::collections::BTreeSet;

use serde_json::json;

use super::stored_world::{KEEP, StoredWorld};
use crate::support::random::{Random, first_seed};
use crate::support::repo::env_number;
use crate::support::restore_points::{Holdings, Retention};
use crate::support::two_sites::{CONFIG, MANIFEST};
use situation::Situation;

const AFTER_FAILBACK: &str = "after the failback";
const ON_DEMAND: &str = "before-migration";
const RETENTION: Retention = Retention {
    schedule: "daily",
    keep: KEEP,
    on_demand: &[ON_DEMAND],
};
const YEARLY: &str = "    - {name: yearly, schedule: 30 4 1 1 *, keep: 10, storageName: old}\n";

/// The course of one incident.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
struct Course {
    has_pitr: bool,
    /// Whether the nodes purge the binlogs of the outage before the original storage gets them.
    has_gap: bool,
    /// The runs of `daily` on the target, beyond the first.
    more_days_of_outage: usize,
    has_yearly_backup: bool,
    has_on_demand_backup: bool,
}

impl Course {
    fn generate(seed: u64) -> Self {
        let mut random = Random::new(seed);
        Self {
            has_pitr: !random.one_in(3),
            has_gap: random.one_in(2),
            more_days_of_outage: random.below(KEEP + 2),
            has_yearly_backup: random.one_in(3),
            has_on_demand_backup: random.one_in(3),
        }
    }

    /// Plays the incident, and returns the losses that printed commands have caused.
    fn play(self) -> Vec<String> {
        let mut stored = StoredWorld::with_retention(CONFIG, |repo| {
            repo.write(MANIFEST, &(repo.read(MANIFEST) + YEARLY));
            if !self.has_pitr {
                repo.replace(MANIFEST, "enabled: true", "enabled: false");
            }
        });

        let mut losses = Vec::new();
        stored.play_outage_with(|stored| {
            self.fill_target(stored);
            losses.extend(try_printed_commands(stored, "during the outage"));
            if self.has_gap {
                stored.purge_binlogs();
            }
        });
        losses.extend(try_printed_commands(&mut stored, AFTER_FAILBACK));

        stored.outlast_retention();
        losses.extend(try_printed_commands(&mut stored, "after the retention"));
        losses.extend(self.find_leftovers(&mut stored));
        losses
    }

    fn fill_target(self, stored: &mut StoredWorld) {
        for _ in 0..self.more_days_of_outage {
            stored.run_schedules();
        }
        if self.has_yearly_backup {
            stored.run_schedule(1);
        }
        if self.has_on_demand_backup {
            stored.world.sites[0].api.put(json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBClusterBackup",
                "metadata": {"name": ON_DEMAND, "namespace": "shop", "finalizers": ["percona.com/delete-backup"]},
                "spec": {"pxcCluster": "db", "storageName": "new"},
            }));
            stored.run_pods(&["eu"]);
        }
    }

    /// Commands that do nothing would lose nothing either, so they also have to do their job.
    fn find_leftovers(self, stored: &mut StoredWorld) -> Vec<String> {
        for command in commands::collect(stored) {
            if !is_copy(&command) {
                stored.shell(&command);
            }
        }

        let [eu, _] = stored.holdings();
        let left = RETENTION.find_test_data(&eu);
        let on_target = eu
            .backups
            .iter()
            .filter(|backup| backup["spec"]["storageName"] == "new");
        let kept = usize::from(self.has_yearly_backup) + usize::from(self.has_on_demand_backup);
        let mut faults = Vec::from_iter(left.first().map(|key| format!("{key} is left behind")));
        if on_target.count() != kept {
            faults.push(format!("the target does not have exactly {kept} Backups"));
        }
        faults
    }
}

fn is_copy(command: &str) -> bool {
    command.contains("\ncopy_backup\n")
}

/// Returns the losses of each printed command in each situation, and leaves the world as it was.
fn try_printed_commands(stored: &mut StoredWorld, moment: &str) -> BTreeSet<String> {
    let printed_at = stored.save();
    let commands = commands::collect(stored);

    let mut losses = BTreeSet::new();
    for situation in Situation::ALL {
        stored.restore(&printed_at);
        situation.arrange(stored);
        let arranged = stored.save();

        // A copy takes a hundred runs of rclone. `tests/real/copy_*.rs` cover its other situations.
        let copies = situation == Situation::Twice && moment == AFTER_FAILBACK;
        for command in commands
            .iter()
            .filter(|command| copies || !is_copy(command))
        {
            stored.restore(&arranged);
            let before = stored.holdings();
            stored.shell(command);
            if situation == Situation::Twice {
                stored.shell(command);
            }

            let first_line = command.lines().find(|line| *line != "#!/bin/sh").unwrap();
            for loss in judge(&before, &stored.holdings()) {
                losses.insert(format!(
                    "{moment}, {situation:?}: {loss}: {first_line:.150}"
                ));
            }
        }
    }
    stored.restore(&printed_at);
    losses
}

fn judge([eu, us]: &[Holdings; 2], [eu_after, us_after]: &[Holdings; 2]) -> Vec<String> {
    let mut losses = RETENTION.find_losses(eu, eu_after);
    losses.extend(RETENTION.find_losses(us, us_after));
    if us.backups != us_after.backups {
        losses.push("a command for `eu` has changed the Backups of `us`".to_owned());
    }
    losses
}

#[track_caller]
fn assert_loses_nothing(course: Course) {
    let losses = course.play();
    assert!(losses.is_empty(), "{course:?}\n{}", losses.join("\n"));
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn no_command_loses_a_backup_that_outlasts_the_daily_ones() {
    assert_loses_nothing(Course {
        has_pitr: true,
        has_gap: false,
        more_days_of_outage: 0,
        has_yearly_backup: true,
        has_on_demand_backup: true,
    });
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn no_command_of_a_generated_incident_loses_a_restore_point() {
    let count = env_number("LEEWARD_INCIDENTS").unwrap_or(1);
    for seed in first_seed()..first_seed() + count {
        println!("seed {seed}");
        assert_loses_nothing(Course::generate(seed));
    }
}
