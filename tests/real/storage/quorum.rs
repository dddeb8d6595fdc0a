//! A MinIO that responds but has no quorum, because drives are lost or its peer has not started.

use super::{StorageCase, start_minio};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{Drives, S3Options, wait_for_quorum_loss};

pub(crate) fn distinguishes_a_lost_quorum_from_a_starting_server(testbed: &Testbed) {
    let with_drives = |drives| S3Options {
        drives,
        ..S3Options::default()
    };
    let starting = testbed.start_s3("storage-starting", with_drives(Drives::Missing));
    StorageCase::new(
        testbed,
        "a server that waits for its peer",
        &starting.endpoint(),
    )
    .assert_diagnosis("ServerStarting", "wait");

    let four_drives = start_minio(testbed, "storage-four", with_drives(Drives::Four));
    StorageCase::new(testbed, "a server of four drives", &four_drives.endpoint())
        .assert_diagnosis("Healthy", "nothing");
    for number in 1..=2 {
        std::fs::remove_dir_all(four_drives.drive(number)).unwrap();
    }
    wait_for_quorum_loss(&four_drives).unwrap();
    StorageCase::new(testbed, "two drives of four", &four_drives.endpoint())
        .assert_diagnosis("QuorumLost", "failover");

    std::fs::remove_dir_all(four_drives.drive(3)).unwrap();
    StorageCase::new(testbed, "one drive of four", &four_drives.endpoint())
        .assert_diagnosis("QuorumLost", "failover");
}
