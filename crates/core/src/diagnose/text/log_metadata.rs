//! Removes the metadata around a log message, so that a pod name or port number cannot match a
//! signature (a known error pattern) by accident.
//!
//! This covers the prefixes of `kubectl logs --prefix` and stern, the JSON fields of log shippers
//! such as Fluent Bit, and a client's ephemeral port.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

use super::line_text::regex;

/// Matches kubectl's `[pod/NAME/CONTAINER] `, and stern's `NAME CONTAINER ` for the containers
/// involved in backups.
static POD_PREFIX: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r"^(?:\[pod/[a-z0-9.-]+/[a-z0-9.-]+\] ?",
        r"|[a-z0-9][a-z0-9.-]* (?:xtrabackup|pitr|backup-init|percona-xtradb-cluster-operator) (?:│ )?)",
    ))
});
/// Matches JSON metadata fields, and the `kubernetes` object that Fluent Bit and Vector add.
static METADATA_FIELDS: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r#""kubernetes":\s*\{[^{}]*(?:\{[^{}]*\}[^{}]*)*\}"#,
        r#"|"(?:host|hostname|node|node_name|nodename|pod|pod_name|pod_ip|container|container_name|container_id|"#,
        r#"container_image|docker_id|namespace|namespace_name|stream|tag)":\s*"[^"]*""#,
    ))
});

/// Matches the client's address in a Go network error: `10.1.2.3:33062->10.0.0.1:9000`.
static CLIENT_ADDRESS: LazyLock<Regex> = LazyLock::new(|| regex(r"[0-9a-f.:\[\]]+:\d{1,5}->"));

/// Matches the timestamp that a CI system puts before each line.
static TIME_PREFIX: LazyLock<Regex> =
    LazyLock::new(|| regex(r"^\[?\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-][\d:]+)\]? "));

pub(crate) fn strip_time_prefix(line: &str) -> &str {
    TIME_PREFIX
        .find(line)
        .map_or(line, |found| &line[found.end()..])
}

/// Returns the line's pod and container prefix, if it has one.
pub(crate) fn pod_prefix(line: &str) -> Option<&str> {
    POD_PREFIX.find(line).map(|found| found.as_str())
}

/// Returns the line without its metadata.
pub(crate) fn strip_metadata(line: &str) -> Cow<'_, str> {
    let message = POD_PREFIX
        .find(line)
        .map_or(line, |found| &line[found.end()..]);
    // The `contains` checks only avoid running the patterns on lines that cannot match.
    let stripped = if message.contains("\":") {
        METADATA_FIELDS.replace_all(message, "\"\"")
    } else {
        Cow::Borrowed(message)
    };

    if stripped.contains("->") {
        Cow::Owned(CLIENT_ADDRESS.replace_all(&stripped, "").into_owned())
    } else {
        stripped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strips_prefixes_metadata_fields_and_client_addresses() {
        for (line, message) in [
            ("[pod/cluster1-pxc-0/xtrabackup] x refused", "x refused"),
            ("cluster1-pxc-0 xtrabackup │ x refused", "x refused"),
            ("cluster1-pitr-5c-a pitr x", "x"),
            (
                r#"{"log":"x","kubernetes":{"pod_name":"a-pxc-0","labels":{"b":"c"},"host":"mysqld-1"}}"#,
                r#"{"log":"x",""}"#,
            ),
            (
                r#"ERROR x {"namespace": "mysqld-prod", "name": "c", "error": "y"}"#,
                r#"ERROR x {"", "name": "c", "error": "y"}"#,
            ),
            ("cluster1-pxc-0 refused", "cluster1-pxc-0 refused"),
            (
                "read tcp 10.1.2.3:33062->10.0.0.1:9000: reset",
                "read tcp 10.0.0.1:9000: reset",
            ),
            (
                "read tcp [fd00::1]:44441->[fd00::2]:9000: reset",
                "read tcp [fd00::2]:9000: reset",
            ),
        ] {
            assert_eq!(strip_metadata(line), message);
        }
    }
}
