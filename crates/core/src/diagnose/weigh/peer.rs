//! Decides whether an error that would blame the storage really came from a call to it.
//!
//! Any server can refuse a connection or return an HTTP status. Such an error counts against the
//! storage only if the client, the failed step or the address shows that it was the peer.

use super::meaning::Meaning;
use super::server_log::is_from_server;
use crate::diagnose::classify::signature::LineMeaning;
use crate::diagnose::evidence::{Log, MatchedLines};
use crate::diagnose::parse::Peer;
use crate::diagnose::probe::results::is_probe;
use crate::diagnose::scan::line_subject::{LineSubject, MINIO_DEPENDENCY, Relevance, StorageHosts};
use crate::model::cause::{Cause, Confidence, Side};

/// Returns whether an error concerns a storage, judging by its peer (the system that the failing
/// call went to). The peer does not matter for probes, or for errors of the cluster or the
/// database: they get `Relevance::Storage`, which ranks highest.
pub(super) fn relevance(log: &Log, matched: &MatchedLines, hosts: &StorageHosts) -> Relevance {
    let Some(cause) = storage_cause(log, matched) else {
        return Relevance::Storage;
    };
    match hosts.relevance(&matched.subject) {
        Relevance::Storage | Relevance::Unrelated
            if cause.is_connection_failure() && is_from_server(log, matched) =>
        {
            Relevance::Service(&MINIO_DEPENDENCY)
        }
        Relevance::Storage
            if is_generic(matched, cause) && !shows_storage(log, matched, hosts, cause) =>
        {
            Relevance::Unidentified
        }
        relevance => relevance,
    }
}

/// Returns the highest confidence that the error's peer allows. A failed connection is a certain
/// outage only if the host is known to be the storage, because even a storage client may have been
/// given a wrong host.
pub(super) fn max_confidence_in_peer(
    log: &Log,
    matched: &MatchedLines,
    hosts: &StorageHosts,
) -> Confidence {
    let is_outage = storage_cause(log, matched)
        .is_some_and(|cause| cause.is_connection_failure() && cause.remedy().action().is_some());
    let is_identified = match &matched.subject {
        LineSubject::Unknown => matched.peer == Peer::Storage,
        subject => hosts.identifies(subject),
    };
    if is_outage && !is_identified {
        Confidence::Likely
    } else {
        Confidence::Certain
    }
}

/// Returns the peer to report for lines with this meaning.
pub(super) fn conclude_peer(matched: &MatchedLines, meaning: Meaning) -> Peer {
    match (meaning.relevance, meaning.cause.side()) {
        (Relevance::Storage, Side::Storage) => Peer::Storage,
        (_, Side::Database) => Peer::Database,
        (Relevance::Storage, _) => matched.peer,
        _ => Peer::Unknown,
    }
}

/// Returns the cause that the lines would show if their peer is the storage. Returns `None` for a
/// probe, and for a cause outside the storage.
fn storage_cause(log: &Log, matched: &MatchedLines) -> Option<Cause> {
    match matched.signature.meaning {
        _ if is_probe(&log.name) => None,
        LineMeaning::Cause(cause, _) if cause.side() == Side::Storage => Some(cause),
        LineMeaning::ConnectionBroke => Some(Cause::EndpointUnreachable),
        _ => None,
    }
}

/// Returns whether a server that is no storage can cause the same error.
fn is_generic(matched: &MatchedLines, cause: Cause) -> bool {
    let fields = &matched.latest_line.fields;
    cause.is_connection_failure() || (fields.status.is_some() && fields.code.is_none())
}

/// Returns whether the line, or another line of the same pod, shows that the failing call went to a
/// storage. An error without a host also passes if its cause leads to no recovery, because a wrong
/// guess is then harmless.
fn shows_storage(log: &Log, matched: &MatchedLines, hosts: &StorageHosts, cause: Cause) -> bool {
    if matched.peer == Peer::Storage
        || hosts.identifies(&matched.subject)
        || hosts.has_port_of(&matched.subject)
    {
        return true;
    }

    // An error can span several lines, of which only one names the client or the host.
    let is_storage_call = |other: &MatchedLines| {
        other.writer_pod == matched.writer_pod
            && other.peer == Peer::Storage
            && (matched.subject == LineSubject::Unknown || other.subject == matched.subject)
    };
    let is_harmless_guess =
        matched.subject == LineSubject::Unknown && cause.remedy().action().is_none();
    is_harmless_guess || log.sightings.iter().any(is_storage_call)
}
