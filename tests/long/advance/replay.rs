//! Replays histories of the controller's model through the program, against fake servers. Both have to
//! make the same decisions, which shows that the model answers as `verify`, `diagnose` and the planner do.
//!
//! `LEEWARD_REPLAY_CASES` sets the number of histories, and `LEEWARD_LAWS_SEED` the first seed.

#[path = "../../../crates/core/tests/advance_model/model/mod.rs"]
#[expect(dead_code, reason = "a replay ends with its last event")]
mod model;

use jiff::SignedDuration;
use serde_json::{Value, json};

use crate::support::advance::world::World;
use crate::support::random::Random;
use crate::support::repo::env_number;
use crate::support::two_sites::MANIFEST;
use model::{Condition, Event, Place, Setup};

const DEFAULT_CASES: u64 = 2;
const RUNS: usize = 12;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_program_decides_as_the_model_does() {
    let first = env_number("LEEWARD_LAWS_SEED").unwrap_or(0);
    for seed in first..first + env_number("LEEWARD_REPLAY_CASES").unwrap_or(DEFAULT_CASES) {
        replay(seed);
    }
}

/// Returns an outage of the original storage, with other events between the runs.
fn generate(random: &mut Random) -> Vec<Event> {
    let mut events = vec![Event::Storage(Place::Old, Condition::Down)];
    for _ in 0..RUNS {
        events.push(if random.one_in(5) {
            Event::UnattendedRun
        } else {
            Event::Run
        });
        if random.one_in(3) {
            events.push(random.pick(&[
                Event::Storage(Place::Old, Condition::Up),
                Event::Storage(Place::Old, Condition::Up),
                Event::Storage(Place::Old, Condition::Up),
                Event::Storage(Place::Old, Condition::Down),
                Event::Storage(Place::New, Condition::Down),
                Event::Storage(Place::New, Condition::Down),
                Event::Storage(Place::New, Condition::Up),
                Event::Storage(Place::Spare, Condition::Down),
                Event::Close,
            ]));
        }
    }
    events
}

fn replay(seed: u64) {
    let mut random = Random::new(seed);
    let mut setups = Setup::all();
    // The fake storages have an address, and hold no objects.
    setups.retain(|setup| !setup.reads_secrets && !setup.is_original_hidden);
    let setup = random.pick(&setups);
    let mut model = model::World::new(setup);
    let mut world = start(&model);

    for event in generate(&mut random) {
        let is_schedule_due = model.is_schedule_due();
        let started_at = model.now;
        let outcomes = model.apply(event);
        match event {
            Event::Storage(place, condition) => {
                [&world.old, &world.new, &world.spare][place as usize]
                    .set_down(condition == Condition::Down);
                continue;
            }
            Event::Close => {
                for pull in world.open_pulls() {
                    world.close(&pull);
                }
                continue;
            }
            _ => {}
        }

        world.now = started_at;
        let report = world.advance();
        let history = format!("seed {seed}: {}\n{:#}", model.log.join("\n"), report.0);
        let mut expected: Vec<(&str, Value)> = outcomes
            .iter()
            .map(|outcome| {
                (
                    model.clusters[outcome.cluster].site,
                    json!(outcome.progress.reason),
                )
            })
            .collect();
        let mut actual: Vec<(&str, Value)> = report
            .clusters()
            .iter()
            .map(|cluster| {
                (
                    cluster["context"].as_str().unwrap(),
                    cluster["reason"].clone(),
                )
            })
            .collect();
        for reasons in [&mut expected, &mut actual] {
            reasons.sort_by_key(|(site, reason)| (*site, reason.to_string()));
        }
        assert_eq!(actual, expected, "{history}");

        if event == Event::Run {
            for pull in world.list_requested_merges(&report) {
                world.merge(&pull);
            }
        }
        world.now = model.now - SignedDuration::from_mins(5);
        run_sites(&mut world, is_schedule_due);

        for (site, cluster) in world.sites.iter().zip(&model.clusters) {
            let tests = cluster
                .backups
                .iter()
                .filter(|backup| backup.tested_change.is_some());
            assert_eq!(
                site.scheduled_storage(),
                cluster.live.backups.name(),
                "{history}"
            );
            assert_eq!(
                site.backup_spec()["pitr"]["enabled"],
                cluster.live.binlogs.is_some(),
                "{history}"
            );
            assert_eq!(site.test_backups().len(), tests.count(), "{history}");
        }
    }
}

fn start(model: &model::World) -> World {
    let mut world = World::without_backups(|repo| {
        repo.replace(MANIFEST, "0 3 * * *", "0 */6 * * *");
        if !model.setup.has_pitr {
            repo.replace(MANIFEST, "enabled: true", "enabled: false");
        }
    });
    let order: Vec<&str> = model
        .setup
        .targets
        .iter()
        .map(|place| place.name())
        .collect();
    world.order_targets(&order);
    world.now = model.now - SignedDuration::from_mins(5);
    run_sites(&mut world, true);
    world
}

fn run_sites(world: &mut World, is_schedule_due: bool) {
    world.apply();
    if is_schedule_due {
        for site in &world.sites {
            site.schedule_backup(world.now);
        }
    }
    world.run_pods();
}
