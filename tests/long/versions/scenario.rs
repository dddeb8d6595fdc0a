//! The scenarios that run on each operator version: sequences of `leeward propose` commands with
//! their expected outcomes.

use crate::versions::repository::PitrState;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecoveryKind {
    /// Backups move to another S3 endpoint.
    Failover,
    /// Backups move to paths below a storage that the cluster already has.
    ExistingStorage,
    /// Backups move to volumes.
    Buffer,
    /// A key rotation that keeps the name of the Secret.
    SameSecret,
    /// A key rotation to a new Secret.
    NewSecret,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScenarioStage {
    /// Makes full backups work again, and pauses binlog collection if necessary.
    Protect,
    /// Turns binlog collection on again.
    Resume,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExpectedOutcome {
    Commits,
    /// Exit code 3, with this finding id.
    Refuses(&'static str),
}

/// One run of `leeward propose`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ScenarioStep {
    pub(crate) stage: ScenarioStage,
    /// Arguments in addition to those of the scenario.
    pub(crate) args: &'static [&'static str],
    pub(crate) outcome: ExpectedOutcome,
}

/// The steps of one incident in one repository.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    pub(crate) kind: RecoveryKind,
    pub(crate) pitr: PitrState,
    /// The arguments of the stage `protect`.
    pub(crate) args: &'static [&'static str],
    pub(crate) steps: &'static [ScenarioStep],
}

pub(crate) const PROTECT: ScenarioStep = ScenarioStep {
    stage: ScenarioStage::Protect,
    args: &[],
    outcome: ExpectedOutcome::Commits,
};
pub(crate) const RESUME: ScenarioStep = ScenarioStep {
    stage: ScenarioStage::Resume,
    args: &["--confirmed-backup", "backup-1"],
    outcome: ExpectedOutcome::Commits,
};
/// `resume` without a confirmed backup.
const UNCONFIRMED: ScenarioStep = ScenarioStep {
    stage: ScenarioStage::Resume,
    args: &[],
    outcome: ExpectedOutcome::Refuses("unconfirmed"),
};
/// `resume` for an incident that paused nothing.
const NO_RESUME: ScenarioStep = ScenarioStep {
    outcome: ExpectedOutcome::Refuses("stage-unknown"),
    ..RESUME
};
/// `resume` while backups go to volumes, which cannot store binlogs.
const NO_BINLOGS: ScenarioStep = ScenarioStep {
    outcome: ExpectedOutcome::Refuses("buffer-resume"),
    ..RESUME
};
/// `resume` before `protect`.
const TOO_EARLY: ScenarioStep = ScenarioStep {
    outcome: ExpectedOutcome::Refuses("stage-order"),
    ..RESUME
};
/// `protect` when no change in Git would help.
const NOTHING_TO_CHANGE: ScenarioStep = ScenarioStep {
    outcome: ExpectedOutcome::Refuses("nothing-to-change"),
    ..PROTECT
};

const FAILOVER: &[&str] = &["--to", "minio-b"];
const TO_EXISTING: &[&str] = &["--to", "archive"];
const BUFFER: &[&str] = &["--to", "nas"];
const ROTATE: &[&str] = &["--action", "rotate"];
const ROTATE_TO_NEW_SECRET: &[&str] = &["--action", "rotate", "--credentials-secret", "minio-a-r2"];

pub(crate) const FAILOVER_SCENARIO: Scenario = scenario(
    "failover",
    RecoveryKind::Failover,
    PitrState::On,
    FAILOVER,
    &[TOO_EARLY, PROTECT, UNCONFIRMED, RESUME],
);

/// Every kind of recovery, with and without point-in-time recovery.
pub(crate) const SCENARIOS: [Scenario; 10] = [
    FAILOVER_SCENARIO,
    scenario(
        "failover without binlogs",
        RecoveryKind::Failover,
        PitrState::Off,
        FAILOVER,
        &[TOO_EARLY, PROTECT, NO_RESUME],
    ),
    scenario(
        "failover to a listed storage",
        RecoveryKind::ExistingStorage,
        PitrState::On,
        TO_EXISTING,
        &[PROTECT, UNCONFIRMED, RESUME],
    ),
    scenario(
        "failover to a listed storage without binlogs",
        RecoveryKind::ExistingStorage,
        PitrState::Off,
        TO_EXISTING,
        &[PROTECT, NO_RESUME],
    ),
    scenario(
        "buffer",
        RecoveryKind::Buffer,
        PitrState::On,
        BUFFER,
        &[PROTECT, NO_BINLOGS],
    ),
    scenario(
        "buffer without binlogs",
        RecoveryKind::Buffer,
        PitrState::Off,
        BUFFER,
        &[PROTECT, NO_RESUME],
    ),
    scenario(
        "rotate under the same name",
        RecoveryKind::SameSecret,
        PitrState::On,
        ROTATE,
        &[PROTECT, NO_RESUME],
    ),
    scenario(
        "rotate under the same name without binlogs",
        RecoveryKind::SameSecret,
        PitrState::Off,
        ROTATE,
        &[NOTHING_TO_CHANGE],
    ),
    scenario(
        "rotate to a new name",
        RecoveryKind::NewSecret,
        PitrState::On,
        ROTATE_TO_NEW_SECRET,
        &[TOO_EARLY, PROTECT, UNCONFIRMED, RESUME],
    ),
    scenario(
        "rotate to a new name without binlogs",
        RecoveryKind::NewSecret,
        PitrState::Off,
        ROTATE_TO_NEW_SECRET,
        &[PROTECT, NO_RESUME],
    ),
];

const fn scenario(
    name: &'static str,
    kind: RecoveryKind,
    pitr: PitrState,
    args: &'static [&'static str],
    steps: &'static [ScenarioStep],
) -> Scenario {
    Scenario {
        name,
        kind,
        pitr,
        args,
        steps,
    }
}

impl RecoveryKind {
    pub(crate) fn moves_schedules(self) -> bool {
        matches!(self, Self::Failover | Self::ExistingStorage | Self::Buffer)
    }
}

impl Scenario {
    /// Returns the full command line of a step.
    pub(crate) fn arguments(&self, step: &ScenarioStep) -> Vec<&'static str> {
        let start = ["propose", "--format", "json", "--storage", "minio-a"];
        if step.stage == ScenarioStage::Protect {
            return [&start[..], self.args, step.args].concat();
        }

        // `resume` names only the action, and not its target or Secret.
        let action = match self.kind {
            RecoveryKind::SameSecret | RecoveryKind::NewSecret => "rotate",
            RecoveryKind::Failover | RecoveryKind::ExistingStorage => "failover",
            RecoveryKind::Buffer => "buffer",
        };
        [
            &start[..],
            &["--action", action, "--stage", "resume"],
            step.args,
        ]
        .concat()
    }
}
