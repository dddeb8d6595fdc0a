//! Assigns each parsed line to one signature (a class of lines with a meaning and advice).
//!
//! The system that the client was talking to selects the tables, and the first matching row wins.
//! An error that matches no row still gets a class, from its parsed parts.

mod cluster;
mod database;
mod known_bugs;
mod operator;
mod recorded;
mod restore;
mod s3;
mod script;
pub(super) mod signature;
pub(super) mod status;
#[cfg(test)]
mod tests;
mod transport;
mod unknown;

pub(super) use cluster::SECRET_NEWLINE_SIGNATURE;
pub(super) use operator::{BACKUP_ENDED, BACKUP_STARTED, LOCK_SIGNATURE, SCHEDULE_SIGNATURE};
pub(super) use s3::UPLOAD_SIGNATURE;

use self::signature::Signature;
use super::parse::{ParsedLine, Peer};

static ALL_TABLES: [&[Signature]; 12] = [
    restore::SIGNATURES,
    script::NORMAL_LINES,
    script::CLOSING_LINES,
    script::SUMMARIES,
    known_bugs::SIGNATURES,
    operator::SIGNATURES,
    cluster::SIGNATURES,
    cluster::CLIENT_SETTINGS,
    database::SIGNATURES,
    transport::SIGNATURES,
    s3::SIGNATURES,
    recorded::SIGNATURES,
];

/// Returns the signature of a line, or `None` if the line does not matter for a diagnosis.
pub(super) fn classify(line: &ParsedLine) -> Option<&'static Signature> {
    // A command that `set -x` printed may contain any text, such as an error that it echoes or
    // searches for. So match it only against the lines that report no failure.
    if line.is_command && line.response.is_none() {
        return script::NORMAL_LINES
            .iter()
            .find(|signature| signature.matches(line));
    }

    let for_peer: &[&[Signature]] = match line.peer {
        Peer::Storage => &[
            cluster::CLIENT_SETTINGS,
            transport::SIGNATURES,
            s3::SIGNATURES,
        ],
        Peer::Database => &[database::SIGNATURES],
        Peer::Kubernetes => &[],
        Peer::Unknown => &[
            cluster::CLIENT_SETTINGS,
            database::SIGNATURES,
            transport::SIGNATURES,
            s3::SIGNATURES,
        ],
    };
    // Skip two groups of tables if the line quotes an HTTP response. The Kubernetes errors do not
    // apply, because the response may quote errors of the server's own disks and pods. The tables
    // for failures without a reason do not apply, because the response is the reason.
    let (for_cluster, without_reason): (&[&[Signature]], &[&[Signature]]) = match line.response {
        Some(_) => (&[], &[]),
        None => (
            &[cluster::SIGNATURES],
            &[script::CLOSING_LINES, script::SUMMARIES],
        ),
    };

    [
        script::NORMAL_LINES,
        known_bugs::SIGNATURES,
        operator::SIGNATURES,
        restore::SIGNATURES,
    ]
    .iter()
    .chain(for_cluster)
    .chain(for_peer)
    .chain(without_reason)
    .copied()
    .flatten()
    .find(|signature| signature.matches(line))
    .or_else(|| unknown::classify(line))
}

/// Returns the signature of a line that shows nothing but its job.
pub(super) fn classify_job_marker(line: &ParsedLine) -> Option<&'static Signature> {
    Some(&status::JOB_MARKER).filter(|marker| marker.matches(line))
}

/// Returns whether lines with this signature point to a bug, whichever job wrote them.
pub(super) fn is_bug_signature(id: &str) -> bool {
    known_bugs::SIGNATURES
        .iter()
        .any(|signature| signature.id == id)
}

/// Returns the signatures of all tables.
pub(super) fn signatures() -> impl Iterator<Item = &'static Signature> {
    ALL_TABLES.into_iter().flatten()
}

/// Returns the signature for a state that leeward has observed itself.
pub(super) fn find_by_id(id: &str) -> Option<&'static Signature> {
    signatures().find(|signature| signature.id == id)
}
