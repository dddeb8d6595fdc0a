//! Recognizes the program or library that wrote a line, by its error format.

use std::sync::LazyLock;

use regex::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnose::text::line_text::{contains_any, regex};

/// `Error 1045 (28000):` and `Error 1045:`, as the MySQL client and the Go driver print them.
static MYSQL_ERROR: LazyLock<Regex> =
    LazyLock::new(|| regex(r"\b(?:Error|ERROR) [1-9]\d{3}(?: \([0-9A-Z]{5}\)|:)"));
/// The prefix of Go's standard logger, followed by the level that the binlog collector adds.
static COLLECTOR_ERROR: LazyLock<Regex> =
    LazyLock::new(|| regex(r"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d ERROR: "));

const COLLECTOR_PHRASES: &str =
    "collect binlog files|new collector:|new controller:|init collector:|last-binlog-set";

/// The clients that a phrase identifies. An error of an inner client may be quoted by an outer one,
/// so inner clients come first.
const FORMATS: [(Client, &str); 7] = [
    (Client::Xbcloud, "xbcloud:|error: http request failed"),
    (
        Client::AwsCli,
        "error occurred (|when calling the |endpoint url|ssl validation failed|botocore|aws: [error]",
    ),
    (Client::Mc, "mc: <"),
    (
        Client::AwsSdk,
        "operation error s3|operation error sts|https response error|api error |request id: |aws error",
    ),
    (
        Client::AzureSdk,
        "servicecode=|response status: |x-ms-error-code",
    ),
    (
        Client::Mysql,
        "[my-0|[my-1|xtrabackup: |innodb:|mysqlbinlog: |access denied for user|wsrep_sst|[mysql]|gcomm|gcs/src|[galera]|galera/src",
    ),
    (
        Client::Operator,
        "reconciler error|\"reconcileid\"|pxc-controller|pxcbackup-controller|pxcrestore-controller",
    ),
];

/// A program or library whose error format is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Client {
    /// xbcloud, which uploads full backups.
    Xbcloud,
    /// The AWS CLI, or its library botocore.
    AwsCli,
    /// The MinIO client `mc`.
    Mc,
    /// The AWS SDK for Go.
    AwsSdk,
    /// The Azure SDK for Go.
    AzureSdk,
    /// MySQL, Galera, `xtrabackup` or a MySQL driver.
    Mysql,
    /// The binlog collector, which uses minio-go.
    Collector,
    /// The operator, which uses minio-go.
    Operator,
}

impl Client {
    /// Detects the client of a line. `lowercase` is the same line in lower case.
    pub(super) fn detect(line: &str, lowercase: &str) -> Option<Self> {
        let by_phrase = FORMATS
            .iter()
            .find(|(_, phrases)| contains_any(lowercase, phrases))
            .map(|(client, _)| *client);

        match by_phrase {
            Some(client) if client.is_storage_client() => Some(client),
            _ if MYSQL_ERROR.is_match(line) => Some(Self::Mysql),
            None if is_collector_line(line, lowercase) => Some(Self::Collector),
            client => client,
        }
    }

    /// Returns whether the client talks to nothing but a storage.
    pub(in crate::diagnose) fn is_storage_client(self) -> bool {
        !matches!(self, Self::Mysql | Self::Collector | Self::Operator)
    }
}

pub(super) fn is_collector_line(line: &str, lowercase: &str) -> bool {
    contains_any(lowercase, COLLECTOR_PHRASES) || COLLECTOR_ERROR.is_match(line)
}
