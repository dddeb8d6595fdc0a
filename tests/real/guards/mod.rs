//! Checks that the backup settings which `leeward plan` refuses or warns about really break the
//! operator.
//!
//! A case asserts the finding of `leeward plan`, applies the bad settings to a live cluster, and
//! asserts the failure that `docs/internals/operator.md` describes. The cases mostly wait for cron
//! schedules, so they run in parallel on separate clusters.

pub(crate) mod edits;
pub(crate) mod operator_crash;
mod pitr;
pub(crate) mod plan;
mod retention;
mod schedule;
mod storage;

use serde_json::{Value, json};

use crate::parallel::run_cases;
use crate::testbed::Testbed;

/// The flags of `leeward plan` that fail over from the storage `minio` to the target `minio-b`.
const FAILOVER: [&str; 4] = ["--storage", "minio", "--to", "minio-b"];

/// The name of a case and its test function.
type GuardCase = (&'static str, fn(&Testbed));

const CASES: [GuardCase; 17] = [
    (
        "a schedule on a storage that is missing",
        storage::missing_storage,
    ),
    (
        "a storage removed under a running Backup",
        storage::removed_during_backup,
    ),
    ("a Backup that never ends", storage::lease_held),
    (
        "an unfinished Backup that is deleted",
        storage::backup_deleted_while_running,
    ),
    (
        "a Secret deleted before its Backups",
        storage::secret_deleted,
    ),
    (
        "storage settings that the operator mishandles",
        storage::mishandled_settings,
    ),
    ("a moved schedule that keeps its name", retention::same_name),
    (
        "two schedules in the same minute on one location",
        schedule::same_destination,
    ),
    (
        "two schedules with the same cron and similar storage names",
        schedule::same_backup_name,
    ),
    (
        "a schedule's name of 58 characters",
        schedule::name_too_long,
    ),
    ("a schedule of `@every`", schedule::every_syntax),
    (
        "binlogs on a storage that is missing",
        pitr::missing_storage,
    ),
    ("binlogs on a filesystem", pitr::filesystem_storage),
    ("binlogs on a failed bucket", pitr::failed_bucket),
    ("binlogs beside backups on volumes", pitr::backups_on_volume),
    ("binlogs with `s3.prefix`", pitr::ignored_prefix),
    ("a collector without memory", pitr::missing_memory_request),
];

pub(crate) fn flagged_settings_break_the_operator_as_documented(testbed: &Testbed) {
    // Start the operator before the cases need it.
    testbed.operator();

    run_cases(&CASES, |case| case(testbed));
}

/// Returns a storage on the same server as the storage `minio`, which the cases treat as failed.
fn failed_storage(bucket: &str) -> Value {
    storage(bucket, "http://127.0.0.1:1", "keys")
}

/// Returns a storage on the server that the cases treat as healthy.
fn healthy_storage(bucket: &str) -> Value {
    storage(bucket, "http://127.0.0.1:2", "other-keys")
}

fn storage(bucket: &str, endpoint: &str, secret: &str) -> Value {
    let s3 = json!({
        "bucket": bucket,
        "region": "us-east-1",
        "credentialsSecret": secret,
        "endpointUrl": endpoint,
    });
    json!({"type": "s3", "s3": s3})
}

/// Returns a schedule that retains one successful backup.
fn schedule(name: &str, cron: &str, storage: &str) -> Value {
    let retention = json!({"type": "count", "count": 1, "deleteFromStorage": true});
    json!({"name": name, "schedule": cron, "storageName": storage, "retention": retention})
}
