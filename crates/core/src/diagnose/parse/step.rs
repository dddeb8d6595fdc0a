//! Finds the step that failed.
//!
//! Go programs wrap an error once per step: `collect binlog files: get binlog list: EOF`. The last
//! step in such a chain is the one that failed.

use std::sync::LazyLock;

use regex::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnose::text::line_text::regex;

/// The start of a sentence. By convention, Go's own errors start with a lower-case letter.
static SENTENCE_START: LazyLock<Regex> = LazyLock::new(|| regex(r"[:.] [A-Z]"));

/// The errors of Go's HTTP client that start with a capital letter, like a server's message.
static GO_TRANSPORT_ERROR: LazyLock<Regex> =
    LazyLock::new(|| regex(r#"^(?:EOF|RequestError|(?:Get|Head|Put|Post|Delete) "?http)"#));

/// The names that clients use for each step.
const STEP_NAMES: [(Step, &str); 7] = [
    (
        Step::CheckBucket,
        "headbucket|getbucketlocation|bucket exist|bucketexists|check s3 bucket|storage manager|create s3 client|\
         new storage|new s3 storage|initialize new alias|initialize new config|container properties",
    ),
    (
        Step::List,
        "listobjects|list object|listing objects|unable to list|list bucket|next page",
    ),
    (
        Step::Upload,
        "putobject|uploadpart|multipartupload|multipart upload|upload multipart|upload object|put object|\
         putting object|put binlog|put gtid-set|put last-set|put cache|upload failed|failed to upload|\
         failed to copy|unable to write|upload stream|update binlog cache",
    ),
    (
        Step::Download,
        "getobject|headobject|get object|read object|download stream|download object|download failed|\
         get last set content|load binlog cache|get cache from storage|read last gtid set|unable to stat",
    ),
    (
        Step::Delete,
        "deleteobject|delete object|remove object|unable to remove|failed to remove|delete failed|\
         delete backup|delete from s3|delete blob",
    ),
    (
        Step::AssumeRole,
        "assumerolewithwebidentity|webidentityerr|retrieve credentials|refresh cached credentials|refresh the token",
    ),
    (
        Step::QueryDatabase,
        "db connection|get host|pxc host|pxc ip|binlog list|binlog name list|get gtid set|gtid set for|\
         binlog timestamp|first timestamp|last timestamp|collector functions|create function|install component|\
         mysqlbinlog|gtid set is subset|flush binary logs|show binary logs|get version|cluster state uuid|\
         reading named pipe|peer-list|init collector|start mysql|wait mysql",
    ),
];

/// A step of a client that can fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    /// Checking that the bucket exists. This is a client's first request.
    CheckBucket,
    /// Listing objects.
    List,
    /// Uploading an object or a part of it.
    Upload,
    /// Reading an object or its metadata.
    Download,
    /// Deleting an object.
    Delete,
    /// Exchanging the pod's identity for temporary credentials.
    AssumeRole,
    /// Querying the database.
    QueryDatabase,
}

/// The step that failed, as a line names it.
#[derive(Debug, Clone, Copy)]
pub(super) struct FailedStep {
    pub(super) step: Step,
    /// The offset at which the step's name ends.
    pub(super) name_end: usize,
    /// The offset of the first sentence after the step, which is the reason for its failure.
    pub(super) sentence_start: Option<usize>,
}

impl FailedStep {
    /// Finds the innermost step in a line. `lowercase` is the same line in lower case.
    pub(super) fn find(line: &str, lowercase: &str) -> Option<Self> {
        let first_name_end = step_names()
            .filter_map(|(_, name)| Some(lowercase.find(name)? + name.len()))
            .min()?;
        // Search for the last step only up to the first capitalized sentence. That sentence is the
        // reason for the failure, and may mention other operations.
        let sentence_start = SENTENCE_START
            .find_iter(&line[first_name_end..])
            .map(|found| first_name_end + found.end() - 1)
            .find(|start| !GO_TRANSPORT_ERROR.is_match(&line[*start..]));
        let chain = &lowercase[..sentence_start.unwrap_or(lowercase.len())];

        let (step, name_end) = step_names()
            .filter_map(|(step, name)| Some((step, chain.rfind(name)? + name.len())))
            .max_by_key(|(_, name_end)| *name_end)?;
        Some(Self {
            step,
            name_end,
            sentence_start,
        })
    }
}

fn step_names() -> impl Iterator<Item = (Step, &'static str)> {
    STEP_NAMES
        .iter()
        .flat_map(|(step, names)| names.split('|').map(|name| (*step, name)))
}
