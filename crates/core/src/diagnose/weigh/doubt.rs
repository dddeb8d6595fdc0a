//! Finds evidence against the cause that an error names. A cause with such a doubt is not certain.

use jiff::SignedDuration;

use super::meaning::has_earlier_upload;
use crate::diagnose::classify::SECRET_NEWLINE_SIGNATURE;
use crate::diagnose::classify::signature::LineMeaning;
use crate::diagnose::evidence::{Log, MatchedLines};
use crate::diagnose::parse::{Client, ParsedLine, Step};
use crate::diagnose::probe::results::is_probe;
use crate::diagnose::remedy::advice::{Advice, Check};
use crate::diagnose::scan::line_subject::{Relevance, StorageHosts};
use crate::diagnose::text::line_text::contains_any;
use crate::model::cause::{Cause, Remedy};
use crate::model::location::canonical_aws_endpoint;
use crate::redact::redact_quoted;

/// How long a successful upload counts against an error. An error that lasts longer shows a change.
const RECENT_UPLOAD: SignedDuration = SignedDuration::from_secs(60);
/// The words with which servers explain a missing right.
const POLICY_WORDS: &str = "authoriz|permission|polic|not allowed|not entitled|does not have";
/// The starts of what clients append to a server's message.
const MESSAGE_ENDS: [&str; 6] = ["\"", "<", "(", "\\n", "status code", "request id"];
const MIN_REASON_WORDS: usize = 3;

/// A fact that speaks against a cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Doubt {
    pub(crate) fact: String,
    /// Replaces the advice for the cause, if the fact points to another remedy.
    pub(crate) advice: Option<Advice>,
}

pub(super) fn find_doubt(
    log: &Log,
    matched: &MatchedLines,
    cause: Cause,
    hosts: &StorageHosts,
) -> Option<Doubt> {
    doubt_from_host(log, matched, cause, hosts)
        .or_else(|| doubt_from_message(matched))
        .or_else(|| doubt_from_upload(log, matched, cause))
        .or_else(|| doubt_from_signature(log, matched, cause))
}

/// Doubts a wrong secret key that only a log shows. A proxy that changes requests causes the same
/// error, and only a second client with the same key, such as a probe, tells the two apart.
fn doubt_from_signature(log: &Log, matched: &MatchedLines, cause: Cause) -> Option<Doubt> {
    let was_sent = matched.signature.id != SECRET_NEWLINE_SIGNATURE;
    (cause == Cause::SecretKeyWrong && was_sent && !is_probe(&log.name)).then(|| Doubt {
        fact: "a proxy that changes requests causes the same error".to_owned(),
        advice: None,
    })
}

/// Doubts an unknown key or a missing bucket if the request may have gone to the wrong server,
/// which would know neither of them.
fn doubt_from_host(
    log: &Log,
    matched: &MatchedLines,
    cause: Cause,
    hosts: &StorageHosts,
) -> Option<Doubt> {
    if !matches!(cause, Cause::AccessKeyUnknown | Cause::BucketMissing) {
        return None;
    }

    // An error rarely names its host, but the script's command before it does.
    let commands = log.sightings.iter().filter(|other| {
        other.signature.meaning == LineMeaning::ScriptCommand
            && other.writer_pod == matched.writer_pod
            && other.first_position < matched.last_position
    });
    let request = commands
        .chain([matched])
        .filter(|lines| lines.subject.host().is_some())
        .max_by_key(|lines| lines.last_position)?;
    let host = request.subject.host()?;

    let is_unrelated = hosts.relevance(&request.subject) == Relevance::Unrelated;
    let server = if is_unrelated {
        format!(
            "`{}`, which is not a storage of the cluster",
            redact_quoted(&host)
        )
    } else if canonical_aws_endpoint(&host, None).is_some() && cause == Cause::AccessKeyUnknown {
        "Amazon S3, the default if `endpointUrl` is missing or misspelt".to_owned()
    } else {
        return None;
    };
    let advice = Advice::new(
        Remedy::FixWiring,
        "check the spelling and the value of `endpointUrl` in the storage or the Restore. Change the key or the \
         bucket only if that server is the right one",
    );
    Some(Doubt {
        fact: format!("the request went to {server}"),
        advice: (is_unrelated || hosts.is_empty()).then_some(advice),
    })
}

/// Doubts that a policy has caused an `AccessDenied`. Servers and clients also report that code for
/// other refusals.
fn doubt_from_message(matched: &MatchedLines) -> Option<Doubt> {
    let line = ParsedLine::parse(&matched.latest_line.text);
    let blames_policy = matches!(
        matched.signature.meaning,
        LineMeaning::Cause(Cause::AccessDenied, _)
    ) && line.fields.code.as_deref() == Some("AccessDenied");
    let message = line.response.as_deref()?;
    if !blames_policy || contains_any(message, POLICY_WORDS) {
        return None;
    }

    if has_own_reason(message) {
        return Some(Doubt {
            fact: "the server's message gives a reason that names no policy".to_owned(),
            advice: Some(Advice::new(
                Remedy::FixWiring,
                "resolve what the quoted message says before you change the key or its policy",
            )),
        });
    }

    // minio-go makes up this message for any 403 without a body, such as the answer to a HEAD request.
    let may_lack_body = !line.text.contains("accessdenied")
        && line.fields.step.is_none()
        && line.fields.client != Some(Client::Xbcloud);
    may_lack_body.then(|| Doubt {
        fact: "the line has no error code, and some clients print `Access Denied` for any 403".to_owned(),
        advice: Some(Advice {
            check: Some(Check::ProbeWithKey),
            ..Advice::new(
                Remedy::LookFurther,
                "a policy, a wrong key and a proxy that changes requests look the same. Probe with the key, with and \
                 without the proxy",
            )
        }),
    })
}

/// Returns whether a message in lower case says more than that access is denied.
fn has_own_reason(message: &str) -> bool {
    let rest = message.rsplit("denied").next().unwrap_or_default();
    let end = MESSAGE_ENDS.iter().filter_map(|end| rest.find(end)).min();
    let words = rest[..end.unwrap_or(rest.len())]
        .split_whitespace()
        .filter(|word| word.chars().all(char::is_alphabetic));
    words.count() >= MIN_REASON_WORDS
}

/// Doubts a cause that would fail every request, such as a wrong key, if an upload has just
/// succeeded. An outage, a full disk or an expiry can start at any time, so those causes are not
/// doubted.
fn doubt_from_upload(log: &Log, matched: &MatchedLines, cause: Cause) -> Option<Doubt> {
    let fails_every_upload = match cause {
        Cause::AccessKeyUnknown
        | Cause::SecretKeyWrong
        | Cause::BucketMissing
        | Cause::ClockSkew
        | Cause::RegionMismatch
        | Cause::TlsUnknownCa
        | Cause::TlsNameMismatch
        | Cause::TlsPlainHttp => true,
        Cause::AccessDenied => matches!(matched.latest_line.fields.step, None | Some(Step::Upload)),
        _ => false,
    };
    if !fails_every_upload || !has_recent_upload(log, matched) {
        return None;
    }

    Some(Doubt {
        fact: "the storage accepted an earlier upload, so the fault is new or affects only some requests".to_owned(),
        advice: (cause == Cause::ClockSkew).then(|| {
            Advice::new(
                Remedy::FixWiring,
                "a request that is delayed, or retried with its first date, gets this error although the clocks are right. \
                 Compare the clocks; if they agree, check the network and use a newer `backup.image` (PXB-1874)",
            )
        }),
    })
}

/// Returns whether the same pod uploaded something at most `RECENT_UPLOAD` before the error.
/// Uploads run in parallel, so an upload that is logged after the error counts too. Without
/// timestamps, an earlier upload of the same run counts.
fn has_recent_upload(log: &Log, matched: &MatchedLines) -> bool {
    let upload = if matched.is_from_collector {
        &log.last_binlog_line
    } else {
        &log.last_chunk_line
    };
    let Some(upload) = upload
        .as_ref()
        .filter(|line| line.writer_pod == matched.writer_pod)
    else {
        return false;
    };
    match (matched.last_time, upload.at) {
        (Some(error), Some(upload)) => !error.is_after(upload, RECENT_UPLOAD),
        _ => has_earlier_upload(log, matched),
    }
}
