//! Runs the whole program through generated days, against fake servers and on a simulated clock. The
//! judge of the model checks every run.
//!
//! | Variable | Effect |
//! | --- | --- |
//! | `LEEWARD_CALENDAR_DAYS` | the length of the long run |
//! | `LEEWARD_LAWS_SEED` | its first seed, which also chooses the setup |
//! | `LEEWARD_CALENDAR_SCENES` | the scenes that it plays instead, such as `Restart,Restore` |
//! | `LEEWARD_CALENDAR_PROGRAM` | the absolute path of another build to judge |

mod backup;
mod collector;
mod estate;
mod job;
mod operator;
mod port;
mod repository;
mod scene;
mod simulation;
mod storage;
mod team;

use jiff::SignedDuration;

use self::repository::Setup;
use self::scene::{DAY, Event, HOUR, Scene, Script, delay};
use self::simulation::{OFFSET, Simulation};
use crate::advance::judge::score::Score;
use crate::support::random::Random;
use crate::support::repo::{env_number, env_var};

/// A longer run starts again with the next seed after this time.
const DAYS_PER_SEED: i64 = 90;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn scenes_with_binlogs_beside_the_backups_break_no_rule() {
    let scenes = [
        Scene::Restart,
        Scene::Upgrade,
        Scene::Restore,
        Scene::ForgottenPullRequest,
        Scene::ClosedPullRequest,
        Scene::ExpiredCertificate,
        Scene::NewCluster,
        Scene::NewAddress,
        Scene::FailedReplay,
    ];
    assert_no_violation(&play_scenes(0, &scenes));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn scenes_without_binlogs_break_no_rule() {
    let scenes = [
        Scene::SlowFlux,
        Scene::DeadForge,
        Scene::ExpiredToken,
        Scene::DeadSite,
        Scene::DatabaseFailure,
        Scene::BackupNeverStarts,
        Scene::BackupNeverEnds,
        Scene::ErasedBucket,
        Scene::OutageAfterRestart,
        Scene::DeadOperator,
        Scene::UnreadableBackup,
    ];
    assert_no_violation(&play_scenes(1, &scenes));
}

/// The operator of this seed also runs in another time zone.
#[test_with::executable(kustomize || kubectl)]
#[test]
fn scenes_with_binlogs_on_their_own_server_break_no_rule() {
    let scenes = [
        Scene::DeadBinlogServer,
        Scene::OutageWithSlowBackups,
        Scene::StalledFlux,
        Scene::UnmergedFailover,
        Scene::MissedOffsiteRun,
        Scene::QueuedBackup,
    ];
    assert_no_violation(&play_scenes(2, &scenes));
}

/// The restore holds up the other clusters, and makes the GTID cache stale. The job of this seed may
/// not read Secrets, so it cannot see that the cache is gone.
#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_restore_while_the_binlog_server_is_dead_breaks_no_rule() {
    let mut calendar = Calendar::start(23);
    let mut script = Scene::DeadBinlogServer.script(&mut calendar.random);
    let restore = Event::Restore {
        minutes: 3 * HOUR,
        fails: false,
    };
    script.push((0, restore));

    calendar.play("DeadBinlogServer with Restore", script);
    assert_no_violation(&calendar.score);
}

#[test]
#[ignore = "group generated"]
fn the_rules_hold_on_generated_days() {
    let mut seed = env_number("LEEWARD_LAWS_SEED").unwrap_or(0);
    if let Some(names) = env_var("LEEWARD_CALENDAR_SCENES") {
        let parse = |name| {
            Scene::ALL
                .into_iter()
                .find(|scene| format!("{scene:?}") == name)
        };
        let scenes: Option<Vec<Scene>> = names.to_str().unwrap().split(',').map(parse).collect();
        return assert_no_violation(&play_scenes(seed, &scenes.expect("each name is a scene")));
    }

    let mut days = env_number("LEEWARD_CALENDAR_DAYS").map_or(DAYS_PER_SEED, u64::cast_signed);
    let mut total = Score::default();
    while days > 0 {
        total.add(play_days(seed, days.min(DAYS_PER_SEED)));
        days -= DAYS_PER_SEED;
        seed += 1;
    }
    assert_no_violation(&total);
}

fn assert_no_violation(total: &Score) {
    println!("== total: {total}");
    assert!(total.violations.is_empty(), "a rule is broken");
}

fn play_scenes(seed: u64, scenes: &[Scene]) -> Score {
    let mut calendar = Calendar::start(seed);
    for scene in scenes {
        let script = scene.script(&mut calendar.random);
        calendar.play(&format!("{scene:?}"), script);
    }
    calendar.score
}

/// Plays all scenes in a random order, again and again. A third of them are interrupted by another.
fn play_days(seed: u64, days: i64) -> Score {
    let mut calendar = Calendar::start(seed);
    let mut scenes = Vec::new();
    while calendar.elapsed < minutes(days * DAY) {
        let random = &mut calendar.random;
        let Some(scene) = scenes.pop() else {
            scenes.extend(Scene::ALL);
            random.shuffle(&mut scenes);
            continue;
        };

        let mut title = format!("{scene:?}");
        let mut script = scene.script(random);
        let other = random.pick(&Scene::INTERRUPTIONS);
        if random.one_in(3) && other != scene {
            title = format!("{title} with {other:?}");
            let start = scene.earliest_start_of(other) + random.pick(&[0, 15, HOUR]);
            script.extend(delay(start, other.script(random)));
        }
        let quiet_days = random.pick(&[0, 1, 2]);
        calendar.play(&title, delay(quiet_days * DAY, script));
    }
    calendar.score
}

struct Calendar {
    seed: u64,
    random: Random,
    simulation: Simulation,
    elapsed: SignedDuration,
    score: Score,
}

impl Calendar {
    fn start(seed: u64) -> Self {
        let setup = Setup::from_seed(seed);
        println!("== seed {seed}: {setup:?}");
        Self {
            seed,
            random: Random::new(seed),
            simulation: Simulation::start(setup),
            elapsed: SignedDuration::ZERO,
            score: Score::default(),
        }
    }

    /// Starts a script just before a run, and often around a scheduled backup.
    fn play(&mut self, title: &str, script: Script) {
        let start = self.simulation.now();
        let hour = self.random.pick(&[3, 3, 6, 10, 15, 21]);
        let minute = hour * HOUR + self.random.pick(&[-20, -5, 0, 30]) + OFFSET - 1;
        let wait = (minute - start.as_second() / 60).rem_euclid(DAY);
        let is_settled = self.simulation.play(delay(wait, script));
        self.elapsed += self.simulation.now().duration_since(start);

        let score = std::mem::take(&mut self.simulation.judge.score);
        println!("== seed {}, {title}: {score}", self.seed);
        self.score.add(score);
        // An incident that does not end would spoil the later scenes.
        if !is_settled {
            self.simulation = Simulation::start(Setup::from_seed(self.seed));
        }
    }
}

fn minutes(count: i64) -> SignedDuration {
    SignedDuration::from_mins(count)
}
