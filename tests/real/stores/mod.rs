//! Checks each row of the table in `docs/guides/leave-storage.md`, which says what different S3
//! servers support.
//!
//! The test of `SeaweedFS` is slow, because writing the second object of a new bucket takes 15
//! seconds.

pub(crate) mod faults;
mod probe;
mod version;

use probe::StoreCapabilities;
use version::detect_version;

use crate::testbed::Testbed;
use crate::testbed::s3_server::S3Options;
use crate::testbed::s3_software::S3Software;

const CUSTOM_REGION: &str = "eu-lab";

pub(crate) fn minio_matches_the_documented_table(testbed: &Testbed) {
    check_row(testbed, "MinIO", S3Software::Minio, &[]);
    check_row(
        testbed,
        "MinIO with `MINIO_SITE_REGION`",
        S3Software::Minio,
        &[("MINIO_SITE_REGION", CUSTOM_REGION)],
    );
}

pub(crate) fn versitygw_matches_the_documented_table(testbed: &Testbed) {
    let region = ("VGW_REGION", CUSTOM_REGION);
    check_row(testbed, "VersityGW", S3Software::Versity, &[region]);
    check_row(
        testbed,
        "VersityGW with `--nometa`",
        S3Software::Versity,
        &[region, ("VGW_META_NONE", "true")],
    );
}

pub(crate) fn seaweedfs_matches_the_documented_table(testbed: &Testbed) {
    check_row(testbed, "SeaweedFS", S3Software::Seaweed, &[]);
}

pub(crate) fn garage_matches_the_documented_table(testbed: &Testbed) {
    check_row(testbed, "Garage", S3Software::Garage, &[]);
}

pub(crate) fn ceph_matches_the_documented_table(testbed: &Testbed) {
    check_row(testbed, "Ceph", S3Software::Ceph, &[]);
}

/// Starts and probes a server, prints its table row, and asserts that the page contains that row.
fn check_row(
    testbed: &Testbed,
    name: &'static str,
    software: S3Software,
    variables: &[(&'static str, &str)],
) {
    let environment = variables
        .iter()
        .map(|(name, value)| (*name, (*value).to_owned()))
        .collect();
    let server = testbed.start_s3(
        name,
        S3Options {
            environment,
            software,
            ..S3Options::default()
        },
    );

    let StoreCapabilities { accepts, region } = StoreCapabilities::measure(testbed, name, &server);
    let row = format!(
        "| {name} | {} | {accepts} | {region} |",
        detect_version(testbed, software)
    );
    println!("{row}");

    let page = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/docs/guides/leave-storage.md"
    ))
    .unwrap();
    let header = "| Storage | Version | Takes | `region` to write |";

    for expected in [header, "| --- | --- | --- | --- |", &row] {
        assert!(
            page.lines().any(|line| line == expected),
            "docs/guides/leave-storage.md lacks this row:\n{expected}"
        );
    }
}
