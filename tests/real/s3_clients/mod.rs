//! Runs real S3 clients against a stub that answers with the errors of
//! `tests/fixtures/s3-errors.tsv`.
//!
//! Each client must print the text that the fast tests assume, and its whole output must get an
//! acceptable cause.

mod stub;

use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::thread;

use crate::fidelity::is_full_run;
use crate::support::http::Server;
use crate::support::s3_client_output::{self as client, BUCKET, ClientOutput, OBJECT, Operation};
use crate::support::s3_errors::{S3Error, bare_statuses, diagnosed_cause, is_among, s3_catalogue};
use crate::testbed::{Testbed, program};

const ACCESS_KEY: &str = "stub-access-key";
const SECRET_KEY: &str = "stub-secret-key";
const REGION: &str = "us-east-1";
/// `pitr` logs this error only in the testbed, where the operator has its metrics port.
const PORT_IN_USE: &str = "listen tcp :8080";
/// Clients mostly sleep between retries, so more of them run than there are cores.
const PARALLEL_CLIENTS: usize = 12;

/// One run of a client against its own stub.
struct Case {
    name: String,
    command: Command,
    expected: ClientOutput,
}

impl Case {
    /// Returns what is wrong with the client's output or with its diagnosis.
    fn problem(mut self) -> Option<String> {
        let output = self.command.output().unwrap();
        let log: String = String::from_utf8_lossy(&output.stderr)
            .split_inclusive('\n')
            .filter(|line| !line.contains(PORT_IN_USE))
            .collect();
        let ClientOutput { text, causes } = self.expected;

        if !log.contains(&text) {
            return Some(format!("{}: expected `{text}` in:\n{log}", self.name));
        }
        let cause = diagnosed_cause(&log);
        (!is_among(cause, causes))
            .then(|| format!("{}: diagnosed {cause}, expected {causes}", self.name))
    }
}

fn assert_cases(cases: impl IntoIterator<Item = Case>) {
    let cases: Vec<Case> = cases.into_iter().collect();
    let total = cases.len();
    assert!(total > 0);

    let queue = Mutex::new(cases);
    let problems = Mutex::new(Vec::new());
    let next_case = || queue.lock().unwrap().pop();
    thread::scope(|scope| {
        for _ in 0..PARALLEL_CLIENTS {
            scope.spawn(|| {
                while let Some(case) = next_case() {
                    let problem = case.problem();
                    problems.lock().unwrap().extend(problem);
                }
            });
        }
    });

    let mut problems = problems.into_inner().unwrap();
    problems.sort();
    assert!(
        problems.is_empty(),
        "{} of {total} cases failed:\n{}",
        problems.len(),
        problems.join("\n")
    );
}

/// Pairs every `step`th error with one operation, in turn. A full run takes all pairs.
fn sample(errors: &[S3Error], operations: &[Operation], step: usize) -> Vec<(S3Error, Operation)> {
    let errors = errors.iter().copied();
    let operations = operations.iter().copied();

    if is_full_run() {
        errors
            .flat_map(|error| operations.clone().map(move |operation| (error, operation)))
            .collect()
    } else {
        errors.step_by(step).zip(operations.cycle()).collect()
    }
}

/// Returns the errors without redirects, which the AWS clients follow instead of reporting.
fn errors_without_redirects() -> Vec<S3Error> {
    let mut errors = s3_catalogue();
    errors.retain(|error| error.status >= 400);
    errors
}

/// Creates a folder with the file to upload.
fn upload_folder(testbed: &Testbed, name: &str) -> PathBuf {
    let folder = testbed.folder(name);
    std::fs::write(folder.join(OBJECT), "").unwrap();
    folder
}

fn client_command(testbed: &Testbed, name: &str) -> Command {
    testbed.command(program::path(name).unwrap().to_str().unwrap())
}

pub(crate) fn mc_prints_the_assumed_errors(testbed: &Testbed) {
    let folder = upload_folder(testbed, "s3-clients-mc");
    let source = folder.join(OBJECT);
    let source = source.to_str().unwrap();
    let object = format!("dest/{BUCKET}/{OBJECT}");
    let listed = format!("dest/{BUCKET}/backup/");

    let command = |server: &Server| {
        let mut command = client_command(testbed, "mc");
        let alias = format!("http://{ACCESS_KEY}:{SECRET_KEY}@127.0.0.1:{}", server.port);
        command
            .env("MC_CONFIG_DIR", folder.join(server.port.to_string()))
            .env("MC_HOST_dest", alias);
        command
    };

    let pairs = sample(&s3_catalogue(), &Operation::ALL, 2);
    assert_cases(pairs.into_iter().map(|(error, operation)| {
        let server = stub::refusing(operation, error);
        let mut command = command(&server);
        match operation {
            Operation::Upload => command.args(["cp", "--quiet", source, &object]),
            Operation::Listing => command.args(["ls", &listed]),
            Operation::Deletion => command.args(["rm", &object]),
        };

        Case {
            name: format!("{operation:?}, {error}"),
            command,
            expected: client::mc(&error, operation, source, &server.url()),
        }
    }));
}

pub(crate) fn aws_cli_prints_the_assumed_errors(testbed: &Testbed) {
    let folder = upload_folder(testbed, "s3-clients-aws");
    let object = format!("s3://{BUCKET}/{OBJECT}");

    // The CLI needs a second to start.
    let mut pairs = sample(&errors_without_redirects(), &Operation::ALL, 20);

    // The CLI treats a failed precondition as a file to skip, and prints nothing.
    pairs.retain(|(error, operation)| {
        error.code != "PreconditionFailed" || *operation == Operation::Listing
    });

    assert_cases(pairs.into_iter().map(|(error, operation)| {
        let server = stub::refusing(operation, error);
        let mut command = client_command(testbed, "aws");
        command.current_dir(&folder).envs([
            ("AWS_ENDPOINT_URL", server.url().as_str()),
            ("AWS_ACCESS_KEY_ID", ACCESS_KEY),
            ("AWS_SECRET_ACCESS_KEY", SECRET_KEY),
            ("AWS_REGION", REGION),
            ("AWS_EC2_METADATA_DISABLED", "true"),
            ("AWS_MAX_ATTEMPTS", "1"),
        ]);
        match operation {
            Operation::Upload => command.args(["s3", "cp", OBJECT, &object]),
            Operation::Listing => command.args(["s3", "ls", &object, "--recursive"]),
            Operation::Deletion => command.args(["s3", "rm", &object]),
        };

        Case {
            name: format!("{operation:?}, {error}"),
            command,
            expected: client::aws_cli(&error, operation, Some(0)),
        }
    }));
}

/// rclone prints the errors of the AWS SDK for Go v2 unchanged.
pub(crate) fn aws_sdk_prints_the_assumed_errors(testbed: &Testbed) {
    let folder = upload_folder(testbed, "s3-clients-rclone");
    let object = format!(":s3:{BUCKET}/{OBJECT}");
    let listed = format!(":s3:{BUCKET}");

    // rclone replaces a 404 with its own "not found".
    let mut errors = errors_without_redirects();
    errors.retain(|error| error.status != 404);

    let pairs = sample(&errors, &Operation::ALL, 8);
    assert_cases(pairs.into_iter().map(|(error, operation)| {
        let server = stub::refusing(operation, error);
        let mut command = client_command(testbed, "rclone");
        command.current_dir(&folder).envs([
            ("RCLONE_S3_ENDPOINT", server.url().as_str()),
            ("RCLONE_S3_PROVIDER", "Minio"),
            ("RCLONE_S3_ACCESS_KEY_ID", ACCESS_KEY),
            ("RCLONE_S3_SECRET_ACCESS_KEY", SECRET_KEY),
            ("RCLONE_S3_LIST_VERSION", "2"),
            ("RCLONE_S3_NO_CHECK_BUCKET", "true"),
            ("RCLONE_RETRIES", "1"),
            ("RCLONE_LOW_LEVEL_RETRIES", "1"),
        ]);
        command.arg("--quiet");
        match operation {
            Operation::Upload => command.args(["copyto", "--no-check-dest", OBJECT, &object]),
            Operation::Listing => command.args(["lsf", &listed]),
            Operation::Deletion => command.args(["deletefile", &object]),
        };

        let is_retried = matches!(error.status, 500 | 502..=504)
            || matches!(error.code, "RequestTimeout" | "RequestTimeTooSkewed");
        Case {
            name: format!("{operation:?}, {error}"),
            command,
            expected: client::aws_sdk_v2(&error, operation, is_retried.then_some(1)),
        }
    }));
}

/// Covers the requests that `pitr` sends before it needs a database: the collector's bucket check
/// and the recoverer's first listing.
pub(crate) fn pitr_prints_the_assumed_errors(testbed: &Testbed) {
    // `pitr` tries to listen on the operator's metrics port, so the operator must have it first.
    testbed.operator();
    let mut cases = Vec::new();

    for response in bare_statuses() {
        cases.push(Case {
            name: format!("bucket check, {}", response.status),
            command: pitr(testbed, "collect", &stub::refusing_without_body(response)),
            expected: client::collector_bucket_check(response),
        });
    }

    for (error, operation) in sample(&s3_catalogue(), &[Operation::Listing], 3) {
        cases.push(Case {
            name: format!("{operation:?}, {error}"),
            command: pitr(testbed, "recover", &stub::refusing(operation, error)),
            expected: client::recoverer(&error),
        });
        if error.server == "minio" {
            cases.push(Case {
                name: format!("bucket check, {error}"),
                command: pitr(testbed, "collect", &stub::refusing_like_minio(error)),
                expected: client::collector_minio_bucket_check(&error),
            });
        }
    }

    assert_cases(cases);
}

fn pitr(testbed: &Testbed, subcommand: &str, server: &Server) -> Command {
    let endpoint = server.url();
    let location = format!("{BUCKET}/backup");

    let mut command = client_command(testbed, "pitr");
    command.arg(subcommand).envs([
        ("PXC_SERVICE", "cluster1-pxc"),
        ("PXC_USER", "xtrabackup"),
        ("PXC_PASS", "unused"),
        ("PITR_RECOVERY_TYPE", "latest"),
        ("GTID_CACHE_KEY", "gtid-binlog-cache.json"),
        ("STORAGE_TYPE", "s3"),
        ("ENDPOINT", &endpoint),
        ("S3_BUCKET_URL", &location),
        ("DEFAULT_REGION", REGION),
        ("ACCESS_KEY_ID", ACCESS_KEY),
        ("SECRET_ACCESS_KEY", SECRET_KEY),
        ("BINLOG_S3_ENDPOINT", &endpoint),
        ("BINLOG_S3_BUCKET_URL", &location),
        ("BINLOG_S3_REGION", REGION),
        ("BINLOG_ACCESS_KEY_ID", ACCESS_KEY),
        ("BINLOG_SECRET_ACCESS_KEY", SECRET_KEY),
    ]);
    command
}
