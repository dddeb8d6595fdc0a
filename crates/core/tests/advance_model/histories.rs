//! Histories that are too rare for the default number of random cases.

use crate::judge::truth::Condition::{Down, Full, RefusesKey, Up};
use crate::model::Event::{
    AddCluster, KilledRun, LoseData, Patch, RenameCluster, Restart, Restore, Revert, Run, Storage,
    UnattendedRun,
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

#[test]
fn a_failback_waits_while_a_later_failover_awaits_approval() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[UnattendedRun, Run, Storage(Old, Down), UnattendedRun, Run],
            &[Storage(Spare, Full), Run, UnattendedRun, Run],
            &[Storage(Old, Up), Run, Run, Storage(New, Down), Run],
            &[Restart(Old), Run, Run, UnattendedRun, Restart(Old)],
        ],
    );
}

#[test]
fn a_revert_during_a_second_outage_gets_a_new_grace_period() {
    let setup = Setup {
        targets: &[Buffer],
        has_pitr: false,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down)],
            &[Run; 4],
            &[Storage(Old, Up), Run, Revert, Storage(Old, Down)],
        ],
    );
}

#[test]
fn a_revert_gets_a_new_grace_period_after_the_storage_was_stable() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down)],
            &[Run; 3],
            &[Storage(Old, Up), Run, Run],
            &[Revert, Storage(Old, Down)],
        ],
    );
}

#[test]
fn one_backup_between_crashes_does_not_refute_the_probe() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(setup, &[&[Restart(Old), Restart(Old), Storage(Old, Down)]]);
}

#[test]
fn a_grace_period_outlasts_the_cluster_that_has_recorded_it() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[AddCluster, Run, Run, Run],
            &[Storage(Old, Down), Run, RenameCluster],
        ],
    );
}

#[test]
fn a_target_that_has_recovered_gets_a_grace_period_again() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down)],
            &[Run; 4],
            &[Storage(New, Down), Run, Run, RenameCluster],
            &[Storage(New, Up), Run, Run, Storage(New, Down)],
        ],
    );
}

#[test]
fn a_new_cluster_does_not_wait_for_the_test_of_a_failed_one() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Run; 9],
            &[
                RenameCluster,
                Storage(Old, Down),
                Run,
                KilledRun,
                Restart(Old),
            ],
            &[Storage(New, Down), AddCluster, Run, Run, Run],
            &[Storage(New, Up), UnattendedRun],
        ],
    );
}

#[test]
fn a_patched_cluster_needs_a_backup_although_no_probe_fails() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Run; 11],
            &[Storage(Old, Down), Run, KilledRun, Patch, Storage(Old, Up)],
        ],
    );
}

#[test]
fn a_schedule_that_has_run_on_another_storage_is_not_broken() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Run; 10],
            &[
                Storage(Spare, Full),
                Storage(Old, Down),
                Storage(New, Down),
                Run,
                Run,
            ],
            &[Storage(Old, Up), Run, Run, Patch],
        ],
    );
}

#[test]
fn a_needless_failover_is_closed_despite_an_inconclusive_probe() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Run; 7],
            &[Storage(Old, Down), Run, Run, Run],
            &[RenameCluster, Run, Storage(Old, Up), Restart(Old)],
        ],
    );
}

#[test]
fn a_needless_failover_is_closed_after_the_others_have_failed_back() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[KilledRun, Run, Storage(Old, Down), Run, Run],
            &[AddCluster, Run, UnattendedRun, Run, UnattendedRun],
            &[Storage(Old, Up), Storage(New, Down)],
        ],
    );
}

#[test]
fn a_failback_outdates_the_proposal_to_leave_its_buffer() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[
                Storage(Old, Full),
                Storage(New, Down),
                RenameCluster,
                Run,
                UnattendedRun,
                Run,
            ],
            &[
                Storage(Spare, RefusesKey),
                Run,
                Storage(Spare, Up),
                Run,
                UnattendedRun,
            ],
            &[Storage(Spare, RefusesKey), Storage(Old, Up)],
        ],
    );
}

#[test]
fn a_backup_on_a_failed_storage_does_not_cover_a_restore() {
    let setup = Setup {
        targets: &[Buffer],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Run, Run, Storage(Old, Down)],
            &[Run; 7],
            &[Storage(Old, Up)],
            &[Run; 4],
            &[Restore, Run, Revert, Storage(Old, Down)],
        ],
    );
}

#[test]
fn binlogs_do_not_resume_on_a_storage_that_another_incident_is_testing() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(New, RefusesKey), Run, Run, Run],
            &[Storage(Old, Down), Run, Run, Restart(New)],
            &[Storage(Spare, Down), Storage(New, Up), Restart(New)],
            &[Run; 6],
            &[Storage(New, Down)],
        ],
    );
}

#[test]
fn the_failback_of_another_cluster_does_not_hide_a_patch() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Run; 5],
            &[Storage(Old, Down), RenameCluster, Run, Patch],
            &[Run; 4],
            &[Storage(New, Down), Run, Storage(Old, Up)],
            &[UnattendedRun; 2],
        ],
    );
}

#[test]
fn a_lost_backup_on_the_target_does_not_hide_a_restart_of_the_original() {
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
            &[Storage(Old, Up), Run, UnattendedRun, UnattendedRun],
            &[LoseData(New), Restart(Old)],
        ],
    );
}

#[test]
fn a_revert_from_a_failed_target_is_followed_by_a_backup() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), Run, Run, AddCluster, Run, Run],
            &[Storage(New, Down), Revert, Storage(Old, Up)],
        ],
    );
}

#[test]
fn a_needless_failover_is_closed_after_it_has_got_another_target() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Run; 9],
            &[Storage(Old, Down), Run, Run, UnattendedRun],
            &[Storage(Old, Up), Restart(New)],
        ],
    );
}

#[test]
fn a_needless_failover_is_closed_instead_of_getting_another_target() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: false,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), Run, Run, UnattendedRun],
            &[Storage(Old, Up), UnattendedRun, Restart(New)],
        ],
    );
}

#[test]
fn the_probe_backup_of_another_cluster_is_an_exception_to_the_deadline() {
    let setup = Setup {
        targets: &[Buffer],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Storage(Old, RefusesKey), Run, AddCluster, Restart(Old)],
            &[Run; 9],
        ],
    );
}

#[test]
fn the_test_backup_of_a_stage_is_no_exception_after_a_failed_backup() {
    let setup = Setup {
        targets: &[New],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down)],
            &[Run; 6],
            &[Storage(New, Down), Run, Run, Patch, Run],
        ],
    );
}

#[test]
fn the_first_backup_of_a_new_cluster_does_not_restart_its_deadline() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: true,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), AddCluster, Run, Run],
            &[Storage(Old, Up), Run, Storage(New, Down), Run, Run, Run],
            &[Storage(Old, Down), Run, UnattendedRun, Run],
        ],
    );
}

#[test]
fn a_cluster_tries_the_storage_itself_after_a_revert() {
    let setup = Setup {
        targets: &[New],
        has_pitr: false,
        reads_secrets: false,
        is_original_hidden: true,
    };
    check(
        setup,
        &[
            &[Storage(Old, Down), Run, AddCluster],
            &[Run; 9],
            &[Storage(Old, Up)],
            &[Run; 6],
            &[Revert],
        ],
    );
}

#[test]
fn a_storage_that_a_patched_cluster_does_not_use_gets_its_grace_period() {
    let setup = Setup {
        targets: &[New, Spare, Buffer],
        has_pitr: true,
        reads_secrets: false,
        is_original_hidden: false,
    };
    check(
        setup,
        &[
            &[Storage(Old, Full)],
            &[Run; 9],
            &[Patch, Run, Run, Storage(New, Full)],
            &[Run; 4],
            &[Storage(New, Up), Run, Run, Restart(New)],
        ],
    );
}
