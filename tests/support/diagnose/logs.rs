//! Passes the log of a failed backup to `diagnose`.

use crate::support::git;
use crate::support::repo::{Run, TestRepo};

/// The log of a backup whose access key the storage does not know. It includes a secret.
pub(crate) const UNKNOWN_KEY_LOG: &str = "\
+ aws s3 ls s3://pxc-a/x
An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The AWS Access Key Id you provided does not exist in our records.
+ export AWS_SECRET_ACCESS_KEY=sesame-street
261122 03:00:08 xbcloud: Probe failed. Please check your credentials and endpoint settings.
";

pub(crate) fn repo_with_log(log: &str) -> TestRepo {
    let repo = TestRepo::empty();
    repo.write("pod.log", log);
    repo
}

pub(crate) fn run_with_stdin(repo: &TestRepo, args: &[&str], input: &[u8]) -> Run {
    Run::from_output(git::output_with_input(
        &mut repo.leeward_command(args),
        input,
    ))
}
