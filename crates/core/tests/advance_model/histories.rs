//! Histories that are too rare for the default number of random cases.

use crate::judge::truth::Condition::{Down, Full, RefusesKey, Up};
use crate::model::Event::{
    AddCluster, KilledRun, Patch, Restart, Restore, Revert, Run, Storage, UnattendedRun,
};
use crate::model::Place::{Buffer, New, Old, Spare};
use crate::model::{Event, Setup, World};

fn check(setup: Setup, history: &[&[Event]]) {
    let mut world = World::new(setup);
    for event in history.concat() {
        world.apply(event);
    }
    world.finish();
}

#[test]
fn a_quick_revert_gets_the_time_of_a_rollout() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), Run, Run],
            &[Storage(Old, Up), UnattendedRun, Revert],
        ],
    );
}

#[test]
fn the_original_storage_is_tried_for_as_long_as_no_other_works() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), UnattendedRun, Run, Run],
            &[Storage(New, Down), Run, Storage(Old, Full)],
            &[Run; 4],
            &[Storage(Old, Up)],
        ],
    );
}

#[test]
fn a_restart_after_a_failback_gets_its_grace_period() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down)],
            &[Run; 4],
            &[Storage(Old, Up)],
            &[Run; 4],
            &[Restart(Old)],
        ],
    );
}

#[test]
fn no_failback_keeps_a_crashing_collector() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), UnattendedRun, Run],
            &[UnattendedRun, Run, Storage(Old, Up)],
            &[Run, Storage(New, Down), Run],
            &[Revert],
        ],
    );
}

#[test]
fn failed_tests_of_the_original_storage_do_not_hide_a_restore() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Run; 6],
            &[Storage(Old, Full)],
            &[Run; 5],
            &[UnattendedRun, Restore, Run],
            &[Storage(New, Down)],
        ],
    );
}

#[test]
fn an_open_pull_request_does_not_hide_a_patch() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Storage(Old, Full), Run, Run],
            &[UnattendedRun, UnattendedRun, Patch],
            &[UnattendedRun],
        ],
    );
}

#[test]
fn a_new_cluster_gets_a_backup_while_a_failover_awaits_approval() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), AddCluster, UnattendedRun, UnattendedRun],
            &[Storage(Old, Up), UnattendedRun, UnattendedRun],
        ],
    );
}

#[test]
fn a_backup_that_fails_during_the_merge_of_a_failback_is_repeated() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Run; 17],
            &[Storage(Old, Down)],
            &[Run; 4],
            &[UnattendedRun, KilledRun, Run],
            &[Storage(Old, Up)],
            &[Run; 4],
            &[Storage(Old, RefusesKey), Storage(New, Down)],
        ],
    );
}

#[test]
fn the_needless_failover_of_a_new_cluster_is_closed() {
    let setup = Setup {
        targets: &[Buffer],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Run; 24],
            &[Storage(Old, Down)],
            &[Run; 6],
            &[Restart(Old)],
            &[Run; 3],
            &[AddCluster, UnattendedRun, Storage(Old, Up)],
            &[UnattendedRun],
        ],
    );
}
