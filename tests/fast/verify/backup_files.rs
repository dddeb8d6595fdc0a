//! The `objects` check lists the files of a backup in the S3 storage. The credentials that it uses
//! must never be printed.

use serde_json::json;

use super::helpers::{ReportedCheck, find_check};
use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::http::Response;
use crate::support::merged_incident::{IncidentFixture, TEST_BACKUP_PATH};
use crate::support::s3::{FakeS3, KEY_FILE};

/// Returns an S3 listing. Each object is a suffix of the backup's path and a size in bytes.
fn bucket_listing(objects: &[(&str, u64)]) -> String {
    let path = "clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:00:00-full";
    let object = |(suffix, size): &(&str, u64)| {
        format!("<Contents><Key>{path}{suffix}</Key><Size>{size}</Size></Contents>")
    };
    let objects = objects.iter().map(object).collect::<Vec<_>>().concat();
    format!("<ListBucketResult><IsTruncated>false</IsTruncated>{objects}</ListBucketResult>")
}

/// Returns a failover to this storage, with a test backup that the operator reports as succeeded.
fn fixture_with_backup_on(storage: &FakeS3) -> IncidentFixture {
    let url = storage.endpoint();
    let fixture = IncidentFixture::proposed_after(|repo| {
        repo.replace("leeward.yaml", "https://minio.b.example:9000", &url);
        repo.commit("a storage that answers");
    });
    fixture.merge_and_apply();
    fixture.verify(&["--test-backup", "--timeout", "0"]);
    fixture.api.change(TEST_BACKUP_PATH, |backup| {
        backup["status"] = json!({
            "state": "Succeeded",
            "completed": "2026-11-22T10:04:12Z",
            "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:00:00-full",
            "s3": {"bucket": "pxc-dr/clusters/prod-a/pxc/cluster1/daily", "endpointUrl": url},
        });
    });

    fixture
}

fn objects_check(fixture: &IncidentFixture, flags: &[&str]) -> ReportedCheck {
    let run = fixture.verify_once(flags);
    // Both the access key and the secret key contain `sesame`.
    assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
    find_check(&run, "objects")
}

#[test]
fn all_checks_pass_if_the_backup_files_exist() {
    let listing = bucket_listing(&[
        ("/ibdata1.00000000000000000000", 70_000),
        (".sst_info/s", 200),
        // The checksum file is reported separately, and adds to neither count nor size.
        (".md5", 30_000),
    ]);
    let storage = FakeS3::always(Response::new(200, listing));
    let fixture = fixture_with_backup_on(&storage);
    fixture.repo.write("../keys", KEY_FILE);

    objects_check(&fixture, &["--credentials", "../keys"])
        .assert_outcome("passed", "2 objects, 68.5 KiB, `.md5` there")
        .assert_exit_code(0);

    let requests = storage.request_lines();
    assert_eq!(requests.len(), 1);

    let prefix =
        "prefix=clusters%2Fprod-a%2Fpxc%2Fcluster1%2Fdaily%2Fcluster1-2026-11-22-10%3A00%3A00-full";
    assert!(
        requests[0].starts_with("GET /pxc-dr/?") && requests[0].contains(prefix),
        "{requests:?}"
    );
}

#[test]
fn credentials_are_read_from_the_secret_only_if_the_flag_allows_values() {
    let storage = FakeS3::always(Response::new(
        200,
        bucket_listing(&[("/ibdata1.0", 70_000), (".md5", 30_000)]),
    ));
    let fixture = fixture_with_backup_on(&storage);
    fixture.api.put(json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "minio-b-credentials", "namespace": "pxc-a"},
        "data": {
            "AWS_ACCESS_KEY_ID": "c2VzYW1lLWtleQ==",
            "AWS_SECRET_ACCESS_KEY": "c2VzYW1lLXNlY3JldA==",
        },
    }));

    objects_check(&fixture, &["--secrets", "values"]).assert_exit_code(0);
    // Without the Secret's values, leeward has no credentials to list the files with.
    assert_eq!(
        objects_check(&fixture, &["--secrets", "metadata"]).outcome,
        "cannot-tell"
    );
}

#[test]
fn missing_files_or_an_unreadable_listing_do_not_pass() {
    let storage = FakeS3::start();
    let fixture = fixture_with_backup_on(&storage);
    fixture.repo.write("../keys", KEY_FILE);

    for (status, body, exit_code, outcome, message) in [
        (
            200,
            bucket_listing(&[]),
            FOUND,
            "failed",
            "there are no files at its location",
        ),
        (
            200,
            bucket_listing(&[("/ibdata1.0", 70_000)]),
            FOUND,
            "failed",
            "1 object, 68.3 KiB, but no `.md5`, which a backup writes last",
        ),
        (
            403,
            "<Error><Code>AccessDenied</Code><Message>sesame</Message></Error>".to_owned(),
            EXTERNAL,
            "cannot-tell",
            "the list of the backup's files was not read: the storage refuses to list the objects (403 AccessDenied)",
        ),
        (
            200,
            "<html>".to_owned(),
            EXTERNAL,
            "cannot-tell",
            "the list of the backup's files was not read: the answer is not the list of a bucket",
        ),
    ] {
        storage.set_response(Response::new(status, body));

        objects_check(&fixture, &["--credentials", "../keys"])
            .assert_outcome(outcome, message)
            .assert_exit_code(exit_code);
    }
}
