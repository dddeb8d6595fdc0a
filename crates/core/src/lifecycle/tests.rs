//! A snapshot of every transition, and the properties that hold for all of them.

use std::fmt::Write as _;

use super::*;

const VERIFIED: Rollout = Rollout::Merged(BackupEvidence::OnCurrentStorage);
const ROLLOUTS: [Rollout; 9] = [
    Rollout::Proposed,
    Rollout::Merged(BackupEvidence::Unknown),
    VERIFIED,
    Rollout::Merged(BackupEvidence::OnOriginalStorage),
    Rollout::Drifted,
    Rollout::Unbuildable,
    Rollout::Superseded,
    Rollout::Reverted,
    Rollout::Removed,
];

/// Returns every state that an incident can reach.
pub(crate) fn reachable_states() -> Vec<IncidentState> {
    let mut states = Vec::new();
    for action in [Failover, Buffer, Rotate, Move, Repair] {
        for stage in Stage::ALL {
            // The possible values of `is_pitr_paused`.
            let pitr_cases: &[bool] = match (stage, action) {
                // A buffer has no stage resume.
                (Resume, Buffer) => &[],
                (Protect, Move) | (Resume | Cleanup, _) => &[false],
                (Protect | Failback, _) => &[true, false],
            };
            states.extend(pitr_cases.iter().map(|&is_pitr_paused| IncidentState {
                is_pitr_paused,
                ..IncidentState::without_binlog_work(action, stage)
            }));
        }
    }

    // These flags have the same effect for every action.
    states.push(IncidentState {
        binlogs_remain_on_target: true,
        ..IncidentState::without_binlog_work(Failover, Failback)
    });
    states.extend([Resume, Failback].map(|stage| IncidentState {
        needs_full_backup: true,
        ..IncidentState::without_binlog_work(Failover, stage)
    }));

    states
}

pub(crate) fn describe_state(state: IncidentState) -> String {
    let pitr = if state.is_pitr_paused {
        ", point-in-time recovery paused"
    } else if state.binlogs_remain_on_target {
        ", binlogs still on the target"
    } else if state.needs_full_backup {
        ", binlogs expired"
    } else {
        ""
    };
    format!(
        "{} at stage {}{pitr}",
        state.action.as_str(),
        state.stage.as_str()
    )
}

#[test]
fn transition_table() {
    let mut table = format!("  {:<27}{:<22}UNDO\n", "ROLLOUT", "NEXT STEP");
    for state in reachable_states() {
        writeln!(table, "\n{}", describe_state(state)).unwrap();
        for rollout in ROLLOUTS {
            let next = format!("{:?}", next_step(state, rollout));
            let undo = undo(state, rollout);
            writeln!(table, "  {:<27}{next:<22}{undo:?}", format!("{rollout:?}")).unwrap();
        }
    }

    insta::assert_snapshot!(table);
}

/// Returns the settings that a cluster has in `state` if nobody has edited them.
fn unedited_settings(state: IncidentState) -> CleanupFacts {
    let uses_target = match (state.stage, state.action) {
        (Failback, _) | (Protect, Move) => false,
        (Protect | Resume | Cleanup, _) => true,
    };

    CleanupFacts {
        // A rotation or a repair stays on its storage, so the target is the original storage.
        uses_original_storage: !uses_target || state.action.is_in_place(),
        uses_target,
        are_redirected_binlogs_off: state.is_pitr_paused,
    }
}

#[test]
fn cleanup_table() {
    let mut table = format!("{:<60}BEFORE CLEANUP\n", "STATE");
    for state in reachable_states() {
        let step = match step_before_cleanup(state, unedited_settings(state)) {
            Some(step) => format!("{step:?}"),
            None => "-".to_owned(),
        };
        writeln!(table, "{:<60}{step}", describe_state(state)).unwrap();
    }

    insta::assert_snapshot!(table);
}

#[test]
fn a_suggested_cleanup_is_not_refused() {
    for state in reachable_states() {
        if next_step(state, VERIFIED) == NextStep::Propose(Cleanup) {
            let step = step_before_cleanup(state, unedited_settings(state));
            assert_eq!(step, None, "{state:?}");
        }
    }
}

#[test]
fn no_stage_is_proposed_without_a_successful_backup() {
    for state in reachable_states() {
        let step = next_step(state, Rollout::Merged(BackupEvidence::Unknown));
        assert!(
            !matches!(step, NextStep::Propose(_) | NextStep::AwaitOriginalStorage),
            "{state:?}"
        );
    }
}

#[test]
fn cleanup_waits_for_point_in_time_recovery() {
    for state in reachable_states()
        .into_iter()
        .filter(|state| state.is_pitr_paused || state.binlogs_remain_on_target)
    {
        for rollout in ROLLOUTS {
            assert_ne!(
                next_step(state, rollout),
                NextStep::Propose(Cleanup),
                "{state:?}"
            );
        }
    }
}

#[test]
fn only_a_cleanup_is_undone_by_a_revert() {
    for state in reachable_states() {
        if state.stage == Cleanup {
            assert_eq!(undo(state, VERIFIED), Undo::Revert, "{state:?}");
        } else {
            assert_ne!(undo(state, VERIFIED), Undo::Revert, "{state:?}");
        }
    }
}

#[test]
fn no_step_leads_to_an_earlier_stage() {
    for state in reachable_states() {
        for rollout in ROLLOUTS {
            if let NextStep::Propose(stage) = next_step(state, rollout) {
                assert!(stage.has_reached(state.stage), "{state:?}");
            }
        }
    }
}
