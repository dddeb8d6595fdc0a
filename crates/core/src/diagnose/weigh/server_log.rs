//! Recognizes `MinIO`'s own log. There, a full disk is the storage's, and a failed connection goes
//! from the storage to another server.

use crate::diagnose::classify::signature::LineMeaning;
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLines};
use crate::diagnose::text::line_text::contains_any;

/// `MinIO`'s system folder and settings, and the Go types with which it ends an error.
const SERVER_PHRASES: &str = ".minio.sys|MINIO_ARGS|(cmd.|(*fmt.wrapError)|(*errors.errorString)|(*url.Error)|(*fs.PathError)";

pub(super) fn is_from_server(log: &Log, matched: &MatchedLines) -> bool {
    let line = &matched.latest_line;
    // A client may quote the server's error.
    if log.context.source != LogOrigin::Supplied || line.fields.client.is_some() {
        return false;
    }

    let has_header = log.sightings.iter().any(|other| {
        other.signature.meaning == LineMeaning::ServerHeader
            && other.writer_pod == matched.writer_pod
    });
    contains_any(&line.text, SERVER_PHRASES) || (has_header && line.text.contains("Error: "))
}
