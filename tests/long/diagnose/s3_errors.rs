//! Diagnoses every error of `tests/fixtures/s3-errors.tsv` in the format of each client, alone and
//! inside the whole log of a pod.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use leeward_core::diagnose::Cause;

use crate::support::s3_client_output::{self as client, ClientOutput, Operation};
use crate::support::s3_errors::{
    S3Error, bare_statuses, catalogue, diagnosed_cause, is_among, s3_catalogue,
};

/// The lines of a pod's log before and after the error.
struct PodLog {
    name: &'static str,
    before: &'static str,
    after: &'static str,
}

/// Every run starts like this. The upload of `sst_info` always ends as "incomplete".
const BACKUP_START: &str = "\
+ request_streaming
2026-11-22 03:00:09 [INFO] Garbd was started
2026-11-22 03:00:10 [INFO] Socat was started
261122 03:00:11 xbcloud: Successfully connected.
261122 03:00:11 xbcloud: successfully uploaded chunk: backup.sst_info/sst_info.00000000000000000000, size: 132
261122 03:00:11 xbcloud: Upload failed: backup is incomplete.
Backup doesn't contain last file with prefix xtrabackup_tablespaces in the cloud storage
261122 03:00:13 xbcloud: Successfully connected.
";

const BACKUP_PODS: &[PodLog] = &[
    PodLog {
        name: "backup pod of 1.15",
        before: BACKUP_START,
        after: "
261122 03:00:15 xbcloud: Upload failed.
+ log ERROR 'Backup is empty'
2026-11-22 03:00:16 [ERROR] Backup is empty
2026-11-22 03:00:16 [ERROR] Backup was finished unsuccessfully
+ exit 1
+ log ERROR 'Backup was finished unsuccessfull'
2026-11-22 03:00:17 [ERROR] Backup was finished unsuccessfull
+ exit 1
",
    },
    PodLog {
        name: "backup pod of 1.20",
        before: BACKUP_START,
        after: "
261122 03:00:15 xbcloud: error: failed to upload chunk: backup/ibdata1.00000000000000000000, size: 10485802
261122 03:00:15 xbcloud: Upload failed.
+ GARBD_EXIT_CODE=100
+ log ERROR 'Backup was unsuccessful: Generic failure'
2026-11-22 03:00:17 [ERROR] Backup was unsuccessful: Generic failure
+ exit 1
",
    },
];

const COLLECTOR_POD: &[PodLog] = &[PodLog {
    name: "collector pod",
    before: "\
2026/11/22 02:58:00 initializing collector
2026/11/22 02:58:00 running binlog collector
2026/11/22 02:58:01 reading binlogs from pxc with hostname= cluster1-pxc-0.cluster1-pxc.pxc.svc.cluster.local
2026/11/22 02:58:01 WARNING: cache file gtid-binlog-cache.json not found
2026/11/22 02:58:02 successfully wrote binlog file binlog.000002 to storage with name binlog_1795316000_9a1f
2026/11/22 03:00:13 starting to process binlog with name binlog.000003
",
    after: "\n",
}];

const RECOVERER_POD: &[PodLog] = &[PodLog {
    name: "recoverer pod",
    before: "2026/11/22 03:00:13 starting point-in-time-recovery, type: latest\n",
    after: "\n",
}];

const OPERATOR_POD: &[PodLog] = &[PodLog {
    name: "operator pod",
    before: "2026-11-22T03:00:13.000Z\tINFO\tdeleting backup from s3\t\
             {\"controller\": \"pxcbackup-controller\", \"name\": \"backup1\", \"bucket\": \"pxc-a\"}\n",
    after: "\n2026-11-22T03:00:15.000Z\tINFO\tCreating or updating backup job\t\
            {\"controller\": \"pxc-controller\", \"name\": \"daily\", \"schedule\": \"0 3 * * *\"}\n",
}];

const PITR_TIME: &str = "2026/11/22 03:00:14 ";

/// The wrong diagnoses: for each error and result, the logs that gave it.
#[derive(Default)]
struct Mismatches(BTreeMap<String, Vec<String>>);

impl Mismatches {
    /// Requires an acceptable cause for the output alone, and the same cause in each pod's log.
    fn check(&mut self, error: &dyn Display, label: &str, output: &ClientOutput, pods: &[PodLog]) {
        let alone = diagnosed_cause(&output.text);
        if !is_among(alone, output.causes) {
            let problem = format!("{error}: {alone}, expected {}", output.causes);
            self.0.entry(problem).or_default().push(label.to_owned());
        }

        for pod in pods {
            let in_pod = diagnosed_cause(&[pod.before, &output.text, pod.after].concat());
            if in_pod != alone {
                let problem = format!("{error}: {in_pod} in a whole log, {alone} alone");
                let place = format!("{label} in {}", pod.name);
                self.0.entry(problem).or_default().push(place);
            }
        }
    }

    #[track_caller]
    fn assert_none(&self) {
        let lines: Vec<String> = self
            .0
            .iter()
            .map(|(problem, places)| format!("{problem} [{}]", places.join(", ")))
            .collect();
        assert!(
            lines.is_empty(),
            "{} mismatches:\n{}",
            lines.len(),
            lines.join("\n")
        );
    }
}

#[track_caller]
fn assert_causes(
    errors: &[S3Error],
    operations: &[Operation],
    pods: &[PodLog],
    render: impl Fn(&S3Error, Operation) -> ClientOutput,
) {
    let mut mismatches = Mismatches::default();
    for error in errors {
        for &operation in operations {
            let output = render(error, operation);
            mismatches.check(error, &format!("{operation:?}"), &output, pods);
        }
    }
    mismatches.assert_none();
}

/// Clients retry server errors, and then say that they gave up.
fn exhausted_retries(error: &S3Error) -> Option<u8> {
    (error.status >= 500).then_some(3)
}

#[test]
fn the_catalogue_names_existing_causes_and_repeats_no_row() {
    let errors = catalogue();
    assert!(errors.len() > 250, "{} rows", errors.len());

    let distinct: BTreeSet<String> = errors.iter().map(ToString::to_string).collect();
    assert_eq!(distinct.len(), errors.len());

    let unknown: BTreeSet<&str> = errors
        .iter()
        .flat_map(|error| [error.causes, error.message_causes])
        .flat_map(|causes| causes.split('|'))
        .filter(|name| Cause::ALL.iter().all(|cause| cause.name() != *name))
        .collect();
    assert!(unknown.is_empty(), "unknown causes: {unknown:?}");
}

/// Otherwise no classifier could satisfy both rows for a client that prints only the message.
#[test]
fn rows_with_the_same_message_share_a_cause() {
    let mut common: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for error in catalogue() {
        let output = client::minio_go(&error);
        let message = output.text.trim_end_matches('.').to_lowercase();

        let causes = common
            .entry(message)
            .or_insert_with(|| output.causes.split('|').collect());
        causes.retain(|cause| is_among(cause, output.causes));
        assert!(!causes.is_empty(), "{error}");
    }
}

#[test]
fn xbcloud() {
    assert_causes(&catalogue(), &Operation::ALL, BACKUP_PODS, client::xbcloud);
}

#[test]
fn collector_upload() {
    let steps = "ERROR: collect binlog files: manage binlog: put binlog.000003 object: ";

    assert_causes(
        &catalogue(),
        &[Operation::Upload],
        COLLECTOR_POD,
        |error, operation| {
            client::operator_storage(error, operation)
                .surrounded(&format!("{PITR_TIME}{steps}"), "")
        },
    );
}

#[test]
fn collector_bucket_check() {
    let mut mismatches = Mismatches::default();

    for error in catalogue().iter().filter(|error| error.server == "minio") {
        let output = client::collector_minio_bucket_check(error).surrounded(PITR_TIME, "");
        mismatches.check(error, "MinIO's headers", &output, COLLECTOR_POD);
    }
    for response in bare_statuses() {
        let output = client::collector_bucket_check(response).surrounded(PITR_TIME, "");
        mismatches.check(&response.status, "no body", &output, COLLECTOR_POD);
    }

    mismatches.assert_none();
}

#[test]
fn recoverer_listing() {
    assert_causes(
        &catalogue(),
        &[Operation::Listing],
        RECOVERER_POD,
        |error, _| client::recoverer(error).surrounded(PITR_TIME, ""),
    );
}

#[test]
fn operator_deletion() {
    let operations = [Operation::Listing, Operation::Deletion];

    assert_causes(
        &catalogue(),
        &operations,
        OPERATOR_POD,
        |error, operation| {
            let step = match operation {
                Operation::Listing => "list backup objects",
                _ => "delete object backup.md5",
            };
            let reason = client::operator_storage(error, operation);
            let field = serde_json::Value::from(format!(
                "failed to delete backup backup1: {step}: {}",
                reason.text
            ));

            let text = format!(
                "2026-11-22T03:00:14.000Z\tINFO\tfailed to delete backup\t\
                 {{\"controller\": \"pxcbackup-controller\", \"namespace\": \"pxc\", \
                 \"name\": \"backup1\", \"backup path\": \"s3://pxc-a/backup\", \"error\": {field}}}"
            );
            ClientOutput { text, ..reason }
        },
    );
}

#[test]
#[ignore = "group variants"]
fn mc() {
    assert_causes(
        &s3_catalogue(),
        &Operation::ALL,
        BACKUP_PODS,
        |error, operation| {
            client::mc(
                error,
                operation,
                "/tmp/backup.md5",
                "https://s3.a.example:9000",
            )
        },
    );
}

#[test]
#[ignore = "group variants"]
fn aws_cli() {
    assert_causes(
        &s3_catalogue(),
        &Operation::ALL,
        BACKUP_PODS,
        |error, operation| client::aws_cli(error, operation, exhausted_retries(error)),
    );
}

#[test]
#[ignore = "group variants"]
fn aws_sdk_v1() {
    // This format does not name the operation.
    assert_causes(
        &s3_catalogue(),
        &[Operation::Upload],
        BACKUP_PODS,
        |error, _| client::aws_sdk_v1(error),
    );
}

#[test]
#[ignore = "group variants"]
fn aws_sdk_v2() {
    assert_causes(
        &s3_catalogue(),
        &Operation::ALL,
        BACKUP_PODS,
        |error, operation| client::aws_sdk_v2(error, operation, exhausted_retries(error)),
    );
}

#[test]
#[ignore = "group variants"]
fn xml_body() {
    // This format does not name the operation.
    assert_causes(
        &catalogue(),
        &[Operation::Upload],
        BACKUP_PODS,
        |error, _| client::xml_body(error),
    );
}
