//! The things that happen in a calendar, each as a list of timed events.

use super::backup::{Mishap, USUAL_MINUTES};
use super::estate::{AccessFault, USUAL_FLUX_MINUTES};
use super::storage::{BINLOGS, ORIGINAL, REBUILT, TARGET};
use super::team::Habit;
use crate::advance::judge::truth::{Condition, ServerName};
use crate::support::random::Random;

pub(super) const HOUR: i64 = 60;
pub(super) const DAY: i64 = 24 * HOUR;

const OPERATOR_DOWNTIME: i64 = 28 * HOUR;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Event {
    Storage(ServerName, Condition),
    EraseBucket,
    Upgrade,
    Restore {
        minutes: i64,
        fails: bool,
    },
    /// People edit the address of the storages in Git.
    Address(ServerName),
    OperatorDown(bool),
    /// The newest backup can no longer be downloaded.
    SpoilBackup,
    RepairBackups,
    /// Adds or removes a schedule that writes to another server.
    OffsiteSchedule(bool),
    SkipOffsiteRun,
    AllowParallel(bool),
    BackupByHand,
    AddCluster,
    BackupsTake {
        minutes: i64,
    },
    FluxTakes {
        minutes: i64,
    },
    NextBackup(Mishap),
    FreeStuckBackups,
    Access(Option<AccessFault>),
    People(Habit),
    /// By now, merges alone must have got the backups running.
    ExpectRescue,
}

/// Events with their minutes since the start of the scene.
pub(super) type Script = Vec<(i64, Event)>;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Scene {
    Restart,
    Upgrade,
    Restore,
    NewCluster,
    SlowFlux,
    StalledFlux,
    DeadForge,
    ExpiredToken,
    DeadSite,
    DatabaseFailure,
    BackupNeverStarts,
    BackupNeverEnds,
    ErasedBucket,
    ShortOutage,
    OutageAfterRestart,
    OutageWithSlowBackups,
    DeadBinlogServer,
    DeadTarget,
    FullStorage,
    ExpiredCertificate,
    ForgottenPullRequest,
    ClosedPullRequest,
    UnmergedFailover,
    NewAddress,
    DeadOperator,
    FailedReplay,
    UnreadableBackup,
    MissedOffsiteRun,
    QueuedBackup,
}

impl Scene {
    pub(super) const ALL: [Self; 29] = [
        Self::Restart,
        Self::Upgrade,
        Self::Restore,
        Self::NewCluster,
        Self::SlowFlux,
        Self::StalledFlux,
        Self::DeadForge,
        Self::ExpiredToken,
        Self::DeadSite,
        Self::DatabaseFailure,
        Self::BackupNeverStarts,
        Self::BackupNeverEnds,
        Self::ErasedBucket,
        Self::ShortOutage,
        Self::OutageAfterRestart,
        Self::OutageWithSlowBackups,
        Self::DeadBinlogServer,
        Self::DeadTarget,
        Self::FullStorage,
        Self::ExpiredCertificate,
        Self::ForgottenPullRequest,
        Self::ClosedPullRequest,
        Self::UnmergedFailover,
        Self::NewAddress,
        Self::DeadOperator,
        Self::FailedReplay,
        Self::UnreadableBackup,
        Self::MissedOffsiteRun,
        Self::QueuedBackup,
    ];

    /// The short scenes that may also happen during another one.
    pub(super) const INTERRUPTIONS: [Self; 5] = [
        Self::Upgrade,
        Self::Restore,
        Self::NewCluster,
        Self::SlowFlux,
        Self::ExpiredToken,
    ];

    /// Returns the minute of this scene from which `other` can interrupt it.
    pub(super) fn earliest_start_of(self, other: Self) -> i64 {
        match (self, other) {
            // It is the operator that runs a Restore.
            (Self::DeadOperator, Self::Restore) => OPERATOR_DOWNTIME,
            _ => 0,
        }
    }

    #[expect(clippy::too_many_lines, reason = "it has one arm for each scene")]
    pub(super) fn script(self, random: &mut Random) -> Script {
        let restart = random.pick(&[1, 2, 4, 6]);
        let outage = random.pick(&[6 * HOUR, 14 * HOUR, 3 * DAY]);

        match self {
            Self::Restart => [downtime(ORIGINAL, restart), downtime(BINLOGS, restart)].concat(),
            Self::Upgrade => vec![(0, Event::Upgrade)],
            Self::Restore => vec![(
                0,
                Event::Restore {
                    minutes: random.pick(&[45, 3 * HOUR]),
                    fails: false,
                },
            )],
            Self::NewCluster => [slow_flux(15), vec![(0, Event::AddCluster)]].concat(),
            Self::SlowFlux => [slow_flux(45), vec![(0, Event::Upgrade)]].concat(),
            Self::StalledFlux => [
                slow_flux(4 * HOUR),
                lasting_fault(ORIGINAL, Condition::Down, 4 * HOUR + outage),
            ]
            .concat(),
            Self::DeadForge => access_fault(AccessFault::ForgeDown, 5),
            Self::ExpiredToken => access_fault(AccessFault::TokenExpired, HOUR),
            Self::DeadSite => access_fault(AccessFault::SiteDown, 5),
            Self::DatabaseFailure => mishap(Mishap::LosesDonor, 26 * HOUR),
            Self::BackupNeverStarts => mishap(Mishap::NeverStarts, 26 * HOUR),
            Self::BackupNeverEnds => mishap(Mishap::NeverEnds, 50 * HOUR),
            Self::ErasedBucket => vec![(0, Event::EraseBucket)],
            Self::ShortOutage => downtime(ORIGINAL, random.pick(&[12, 20, 40, 90])),
            Self::OutageAfterRestart => [
                downtime(ORIGINAL, restart),
                delay(2 * HOUR, lasting_fault(ORIGINAL, Condition::Down, outage)),
            ]
            .concat(),
            Self::OutageWithSlowBackups => {
                let mut script = delay(
                    30 * HOUR,
                    lasting_fault(ORIGINAL, Condition::Down, 20 * HOUR),
                );
                script.push((0, Event::BackupsTake { minutes: 5 * HOUR }));
                script.push((
                    3 * DAY,
                    Event::BackupsTake {
                        minutes: USUAL_MINUTES,
                    },
                ));
                script
            }
            Self::DeadBinlogServer => lasting_fault(BINLOGS, Condition::Down, outage),
            Self::DeadTarget => {
                let start = random.pick(&[0, 20, 3 * HOUR]);
                let target = delay(start, lasting_fault(TARGET, Condition::Down, outage));
                [target, downtime(ORIGINAL, start + outage)].concat()
            }
            Self::FullStorage => lasting_fault(ORIGINAL, Condition::Full, DAY + outage),
            Self::ExpiredCertificate => {
                lasting_fault(ORIGINAL, Condition::CertificateExpired, outage)
            }
            Self::ForgottenPullRequest => {
                let mut script = [habit(Habit::Forget, 30 * HOUR), downtime(ORIGINAL, 90)].concat();
                script.push((random.pick(&[90, 4 * HOUR]), Event::EraseBucket));
                script.push((4 * HOUR, Event::NextBackup(Mishap::LosesDonor)));
                script
            }
            Self::ClosedPullRequest => {
                // The decision holds until each cluster has had its next backup.
                [habit(Habit::Close, 28 * HOUR), downtime(ORIGINAL, 3 * HOUR)].concat()
            }
            Self::UnmergedFailover => [
                habit(Habit::Forget, 8 * HOUR),
                lasting_fault(ORIGINAL, Condition::Down, 14 * HOUR),
            ]
            .concat(),
            Self::NewAddress => [
                vec![(0, Event::Address(REBUILT))],
                lasting_fault(ORIGINAL, Condition::Down, 6 * HOUR),
                vec![(7 * HOUR, Event::Address(ORIGINAL))],
            ]
            .concat(),
            Self::DeadOperator => vec![
                (0, Event::OperatorDown(true)),
                (OPERATOR_DOWNTIME, Event::OperatorDown(false)),
            ],
            Self::FailedReplay => vec![
                (
                    0,
                    Event::Restore {
                        minutes: 45,
                        fails: true,
                    },
                ),
                (3 * HOUR, Event::BackupByHand),
            ],
            Self::UnreadableBackup => {
                vec![(0, Event::SpoilBackup), (5 * HOUR, Event::RepairBackups)]
            }
            Self::MissedOffsiteRun => vec![
                (0, Event::OffsiteSchedule(true)),
                (DAY, Event::SkipOffsiteRun),
                (2 * DAY + 3 * HOUR, Event::OffsiteSchedule(false)),
            ],
            Self::QueuedBackup => vec![
                (0, Event::AllowParallel(false)),
                (0, Event::BackupsTake { minutes: 90 }),
                (10, Event::BackupByHand),
                (15, Event::BackupByHand),
                (
                    6 * HOUR,
                    Event::BackupsTake {
                        minutes: USUAL_MINUTES,
                    },
                ),
                (6 * HOUR, Event::AllowParallel(true)),
            ],
        }
    }
}

pub(super) fn delay(minutes: i64, script: Script) -> Script {
    script
        .into_iter()
        .map(|(minute, event)| (minute + minutes, event))
        .collect()
}

fn downtime(server: ServerName, minutes: i64) -> Script {
    vec![
        (0, Event::Storage(server, Condition::Down)),
        (minutes, Event::Storage(server, Condition::Up)),
    ]
}

fn lasting_fault(server: ServerName, condition: Condition, minutes: i64) -> Script {
    vec![
        (0, Event::Storage(server, condition)),
        (minutes, Event::ExpectRescue),
        (minutes, Event::Storage(server, Condition::Up)),
    ]
}

fn slow_flux(minutes: i64) -> Script {
    vec![
        (0, Event::FluxTakes { minutes }),
        (
            minutes,
            Event::FluxTakes {
                minutes: USUAL_FLUX_MINUTES,
            },
        ),
    ]
}

fn access_fault(fault: AccessFault, minutes: i64) -> Script {
    vec![
        (0, Event::Access(Some(fault))),
        (minutes, Event::Access(None)),
    ]
}

fn mishap(mishap: Mishap, minutes: i64) -> Script {
    vec![
        (0, Event::NextBackup(mishap)),
        (minutes, Event::FreeStuckBackups),
    ]
}

fn habit(habit: Habit, minutes: i64) -> Script {
    vec![
        (0, Event::People(habit)),
        (minutes, Event::People(Habit::Merge)),
    ]
}
