//! Recognizes lines from `MinIO`'s own log, where errors mean something other than in a client's
//! log. A full disk is the storage's disk, not a buffer. A failed connection means that `MinIO`
//! cannot reach another server, not that `MinIO` is unreachable.

use crate::diagnose::classify::signature::LineMeaning;
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLines};
use crate::diagnose::text::line_text::contains_any;

/// `MinIO`'s system folder and settings, and the Go types with which it ends an error.
const SERVER_PHRASES: &str = ".minio.sys|MINIO_ARGS|(cmd.|(*fmt.wrapError)|(*errors.errorString)|(*url.Error)|(*fs.PathError)";

pub(super) fn is_from_server(log: &Log, matched: &MatchedLines) -> bool {
    let line = &matched.latest_line;
    // Only a log that the user supplies can be MinIO's. A line from a known client is not, even if
    // it quotes MinIO's error.
    if log.context.source != LogOrigin::Supplied || line.fields.client.is_some() {
        return false;
    }

    let has_header = log.sightings.iter().any(|other| {
        other.signature.meaning == LineMeaning::ServerHeader
            && other.writer_pod == matched.writer_pod
    });
    contains_any(&line.text, SERVER_PHRASES) || (has_header && line.text.contains("Error: "))
}
