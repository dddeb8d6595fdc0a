//! Whether binlogs continue a backup depends on the recoverer of the cluster's `crVersion`.
//! `tests/real/restore/recoverers.rs` runs such histories through the real programs.

use super::two_clusters::TwoClusters;
use crate::support::stored_backup::BackupFiles;

const CONTINUOUS: &str = "continuous";
const NOT_CHECKED: &str = "not-checked";
const DISCARDED: &str = "discarded-transactions";
const FIRST: (&str, &str) = ("07:59", "OWN:90-120");
const LAST: (&str, &str) = ("09:00", "OWN:121-150");

/// See [`TwoClusters::states`].
fn states(backup: &str, binlogs: &[(&str, &str)]) -> Vec<String> {
    TwoClusters::new(&BackupFiles::with_set(backup), binlogs).states()
}

#[test]
fn only_1_19_replays_a_discarded_timeline_whose_uuid_sorts_first() {
    assert_eq!(
        states(
            "OLD:1-100,OWN:1-100",
            &[("01:00", "OLD:91-150"), FIRST, LAST]
        ),
        [CONTINUOUS, DISCARDED, CONTINUOUS, NOT_CHECKED]
    );
    assert_eq!(
        states(
            "OWN:1-100,OTHER:1-100",
            &[("01:00", "OTHER:91-150"), FIRST, LAST]
        ),
        [CONTINUOUS; 4]
    );
}

#[test]
fn a_restore_that_discarded_nothing_raises_no_alarm() {
    assert_eq!(
        states(
            "OLD:1-150,OWN:1-100",
            &[("01:00", "OLD:91-150"), FIRST, LAST]
        ),
        [CONTINUOUS; 4]
    );
}

#[test]
fn discarded_transactions_are_found_behind_many_binlogs() {
    let earlier: Vec<(String, String)> = (1..90)
        .map(|number| {
            (
                format!("0{}:{:02}", 2 + number / 60, number % 60),
                format!("OWN:{number}"),
            )
        })
        .collect();
    let mut binlogs = vec![("01:00", "OLD:91-150"), FIRST];
    binlogs.extend(
        earlier
            .iter()
            .map(|(time, set)| (time.as_str(), set.as_str())),
    );

    assert_eq!(
        states("OLD:1-100,OWN:1-100", &binlogs),
        [CONTINUOUS, DISCARDED, CONTINUOUS, NOT_CHECKED]
    );
}

#[test]
fn up_to_1_18_a_backup_needs_a_transaction_of_its_own_timeline() {
    assert_eq!(
        states("OLD:1-100", &[("08:30", "OWN:1-30")]),
        ["no-own-transaction", CONTINUOUS, CONTINUOUS, NOT_CHECKED]
    );
}

#[test]
fn transactions_of_the_backed_up_node_raise_no_alarm() {
    assert_eq!(
        states("OWN:1-100", &[FIRST, ("08:30", "NODE:1")]),
        [CONTINUOUS; 4]
    );
    assert_eq!(
        states("OWN:1-100,NODE:1", &[FIRST, ("08:30", "NODE:2"), LAST]),
        [CONTINUOUS; 4]
    );
}

#[test]
fn transactions_of_an_unknown_server_remain_doubtful() {
    assert_eq!(
        states("OWN:1-100", &[FIRST, ("08:30", "OTHER:1"), LAST]),
        [NOT_CHECKED; 4]
    );
}

#[test]
fn only_1_20_skips_a_binlog_of_tagged_transactions() {
    assert_eq!(
        states("OWN:1-100", &[FIRST, ("08:30", "OWN:batch:1-3")]),
        [CONTINUOUS, CONTINUOUS, "tagged-transactions", NOT_CHECKED]
    );
}

#[test]
fn missing_tagged_transactions_are_never_continuous() {
    assert_eq!(
        states("OWN:1-100", &[FIRST, ("08:30", "OWN:121:batch:4-6")]),
        [NOT_CHECKED; 4]
    );
}
