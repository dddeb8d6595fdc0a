//! From generated states, repeated runs of `advance` end the incident or name a decision.
//!
//! A seed chooses the repository, the way the incident begins, and some disturbances. After each
//! run, a second one must create nothing. `LEEWARD_ADVANCE_CASES` sets the number of seeds, and
//! `LEEWARD_LAWS_SEED` the first.

use std::process::Stdio;
use std::time::Duration;

use super::world::{Advance, World};
use crate::support::random::Random;
use crate::support::repo::env_var;
use crate::support::two_sites::MANIFEST;

const DEFAULT_CASES: u64 = 3;
/// The rounds in which things go wrong.
const DISTURBED_ROUNDS: usize = 8;
const MAX_CALM_ROUNDS: usize = 30;

#[derive(Debug, Clone, Copy)]
enum Start {
    Outage,
    OutageWithOnlyVolumes,
    /// A person fails over from the buffer to S3.
    BufferThenFailover,
    Move,
    Rotation,
}

#[derive(Debug, Clone, Copy)]
enum Disturbance {
    None,
    Kill,
    SiteDown,
    TargetDown,
    OriginalUp,
    OneBackupIsSlow,
    ControllerIsSlow,
    Close,
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn repeated_runs_end_the_incident_or_name_a_decision() {
    let number = |name| env_var(name).map(|value| value.to_str().unwrap().parse::<u64>().unwrap());
    let first = number("LEEWARD_LAWS_SEED").unwrap_or(0);

    for seed in first..first + number("LEEWARD_ADVANCE_CASES").unwrap_or(DEFAULT_CASES) {
        play(seed);
    }
}

#[expect(clippy::print_stdout, reason = "a failed test shows its history")]
fn play(seed: u64) {
    let mut random = Random::new(seed);
    let starts = [
        Start::Outage,
        Start::BufferThenFailover,
        Start::Rotation,
        Start::OutageWithOnlyVolumes,
        Start::Move,
    ];
    let start = starts[usize::try_from(seed).unwrap() % starts.len()];
    let has_pitr = !random.one_in(4);
    println!("seed {seed}: {start:?}, point-in-time recovery: {has_pitr}");

    let mut world = begin(start, has_pitr);
    let mut has_closed = false;
    for _ in 0..=random.below(DISTURBED_ROUNDS) {
        let disturbance = pick_disturbance(&mut random);
        has_closed |= matches!(disturbance, Disturbance::Close);
        let report = play_round(&mut world, disturbance, &mut random);
        println!("  {disturbance:?}: {:?}", report.reasons());
    }

    let return_round = random.below(4) + 1;
    for round in 0..MAX_CALM_ROUNDS {
        if round == return_round {
            world.old.set_down(false);
        }
        let report = play_round(&mut world, Disturbance::None, &mut random);
        println!("  calm: {:?}", report.reasons());

        match report.state() {
            "idle" => return assert_incident_is_over(&world, has_pitr),
            "needs-person" if has_closed && report.reasons().contains(&"declined") => {
                return assert!(!report.hints().is_empty());
            }
            _ => {}
        }
    }
    panic!("seed {seed} does not end: {:#}", world.advance().0);
}

fn pick_disturbance(random: &mut Random) -> Disturbance {
    if random.one_in(16) {
        return Disturbance::Close;
    }
    random.pick(&[
        Disturbance::None,
        Disturbance::Kill,
        Disturbance::Kill,
        Disturbance::SiteDown,
        Disturbance::TargetDown,
        Disturbance::OriginalUp,
        Disturbance::OriginalUp,
        Disturbance::OneBackupIsSlow,
        Disturbance::ControllerIsSlow,
    ])
}

fn begin(start: Start, has_pitr: bool) -> World {
    let mut world = World::healthy_with(|repo| {
        if !has_pitr {
            repo.replace(MANIFEST, "enabled: true", "enabled: false");
        }
        if matches!(start, Start::OutageWithOnlyVolumes) {
            let config = repo.read("leeward.yaml");
            let s3_target = config
                .lines()
                .find(|line| line.contains("type: s3"))
                .unwrap();
            repo.replace(
                "leeward.yaml",
                s3_target,
                "  nas: {type: filesystem, size: 10Gi}",
            );
        }
    });
    let propose = |world: &mut World, flags: &str| {
        world
            .follow(&format!("leeward propose {flags} --pr"))
            .success();
    };

    match start {
        Start::Outage | Start::OutageWithOnlyVolumes => world.start_outage(),
        Start::BufferThenFailover => {
            world.start_outage();
            propose(&mut world, "--storage old --action buffer --size 10Gi");
            world.merge_and_apply();
            world.run_schedules();
            propose(&mut world, "--storage buffer --to new");
        }
        Start::Move => propose(&mut world, "--storage old --action move --to new"),
        Start::Rotation => {
            propose(
                &mut world,
                "--storage old --action rotate --credentials-secret keys-2",
            );
        }
    }
    world
}

/// Runs `advance`, and then lets the person, the controllers and the operators respond.
fn play_round(world: &mut World, disturbance: Disturbance, random: &mut Random) -> Advance {
    let site = random.below(2);
    match disturbance {
        Disturbance::Kill => kill_a_run(world, random),
        Disturbance::SiteDown => world.sites[site].api.set_down(true),
        Disturbance::TargetDown => world.new.set_down(true),
        Disturbance::OriginalUp => world.old.set_down(random.one_in(3)),
        _ => {}
    }

    let report = world.advance();
    let contents = world.contents();
    let second = world.advance();
    assert_eq!(world.contents(), contents, "{:#}\n{:#}", report.0, second.0);
    assert_nothing_is_duplicated(world);

    for pull in world.open_pulls() {
        match disturbance {
            Disturbance::Close => world.close(&pull),
            _ if report.reasons().contains(&"storage-failed-again") => {}
            _ => world.merge(&pull),
        }
    }
    if !matches!(disturbance, Disturbance::ControllerIsSlow) {
        world.apply();
    }
    world.run_deletions(&report);
    world.give_up_volumes(&report);

    let is_schedule_awaited = (report.clusters().iter())
        .any(|cluster| cluster["reason"] == "backup" && !cluster["hints"][0].is_null());
    match disturbance {
        Disturbance::OneBackupIsSlow => {
            world.sites[1 - site].start_backups();
            world.run_backups_of(&[world.sites[site].name]);
        }
        _ if is_schedule_awaited || report.state() == "needs-person" => world.run_schedules(),
        _ => world.run_backups(),
    }

    world.sites[site].api.set_down(false);
    world.new.set_down(false);
    world.pass_minutes(35);
    report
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

fn assert_nothing_is_duplicated(world: &World) {
    let mut branches: Vec<String> = (world.open_pulls().into_iter())
        .map(|pull| pull.head)
        .collect();
    let count = branches.len();
    branches.sort();
    branches.dedup();
    assert_eq!(branches.len(), count, "{:#?}", world.pulls());

    for site in &world.sites {
        let tests = site.test_backups();
        let running = tests
            .iter()
            .filter(|backup| matches!(backup["status"]["state"].as_str(), None | Some("Running")));
        assert!(running.count() <= 1, "{tests:#?}");
    }
}

fn assert_incident_is_over(world: &World, has_pitr: bool) {
    assert_eq!(world.person.git(&["ls-files", "*/recovery/*"]), "");
    for site in &world.sites {
        assert_eq!(site.backup_spec()["pitr"]["enabled"], has_pitr);
    }
}
