//! `diagnose -v` logs each request to a storage on stderr, without credentials.

use crate::support::repo::TestRepo;
use crate::support::s3::{FakeS3, KEY_VARIABLES};

#[test]
fn verbose_logs_requests_without_keys_and_leaves_the_report_unchanged() {
    let storage = FakeS3::start();
    let bucket_url = format!("{}/pxc-a/", storage.endpoint());
    let repo = TestRepo::empty();
    let quiet = repo.leeward_with_env(
        &["diagnose", "--probe", &storage.probe_url()],
        &KEY_VARIABLES,
    );
    let run = repo.leeward_with_env(
        &["diagnose", "-v", "--probe", &storage.probe_url()],
        &KEY_VARIABLES,
    );

    // The report includes the response time, whose length can also move a line break.
    let without_timings =
        |text: &str| text.replace(|c: char| c.is_numeric() || c.is_whitespace(), "");
    assert_eq!(
        (run.code, without_timings(&run.stdout)),
        (quiet.code, without_timings(&quiet.stdout))
    );
    assert_eq!(quiet.stderr, "");
    assert!(
        run.stderr.contains(&format!("] storage GET {bucket_url}"))
            && run.stderr.contains("] took "),
        "{}",
        run.stderr
    );
    assert!(
        !run.stderr.contains("sesame") && !run.stderr.contains("X-Amz"),
        "{}",
        run.stderr
    );
}
