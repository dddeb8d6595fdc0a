//! A suspected cause of a backup failure, with citations of the log lines that support it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::quote::quote_error;
use crate::diagnose::evidence::{Log, LogOrigin, MatchedLine, MatchedLines};
use crate::diagnose::kubectl::StatusDetail;
use crate::diagnose::parse::{ErrorFields, Peer};
use crate::diagnose::probe::results::PROBE_LOG_NAME;
use crate::diagnose::remedy::advice::Advice;
use crate::model::cause::{Cause, Confidence};
use crate::model::job::Job;
use crate::redact::redact_quoted;

/// How many lines are cited for a cause.
pub(super) const MAX_CITATIONS: usize = 3;
const LAST_LINE_SIGNATURE: &str = "last-line";

/// A cause that the evidence points to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suspect {
    /// The cause.
    pub cause: Cause,
    /// How strongly the evidence supports the cause.
    pub confidence: Confidence,
    /// The advice that follows from the cited lines alone.
    pub advice: Advice,
    /// Whether the failing run had uploaded something before the error.
    pub has_earlier_upload: bool,
    /// The S3 operations that the lines mention, sorted.
    pub operations: Vec<String>,
    /// The `host:port` that the lines mention.
    pub endpoint: Option<String>,
    /// The strongest supporting lines.
    pub citations: Vec<Citation>,
    /// The total number of supporting lines.
    pub line_count: u64,
    /// Whether all evidence comes from probes or manual commands, which may use another network
    /// path than the pods.
    pub(crate) is_from_outside: bool,
    /// The job that the lines are from.
    pub(crate) job: Option<Job>,
    pub(crate) peer: Peer,
    /// The summary and the next command from the failed object's status.
    pub(in crate::diagnose) status: StatusDetail,
    /// The strongest line, without the omissions of its citation.
    pub(in crate::diagnose) decisive_line: String,
    /// Whether `decisive_line` is an error that no signature explains, and not only a state.
    pub(in crate::diagnose) has_unknown_error: bool,
    /// The fact that speaks against the cause.
    pub(in crate::diagnose) doubt: Option<String>,
}

impl Suspect {
    /// Creates a suspect with the usual advice for its cause, and no further details.
    pub(super) fn new(cause: Cause, confidence: Confidence, citations: Vec<Citation>) -> Self {
        Self {
            cause,
            confidence,
            advice: cause.into(),
            has_earlier_upload: false,
            operations: Vec::new(),
            endpoint: None,
            line_count: citations.len() as u64,
            citations,
            is_from_outside: false,
            job: None,
            peer: Peer::Unknown,
            status: StatusDetail::default(),
            decisive_line: String::new(),
            has_unknown_error: false,
            doubt: None,
        }
    }

    /// Returns whether the storage rejected a request signature and no probe confirmed that the key
    /// is wrong.
    ///
    /// A proxy that modifies requests also breaks signatures, and a new key would not help then.
    pub(crate) fn may_be_a_proxy(&self) -> bool {
        self.cause == Cause::SecretKeyWrong
            && !self
                .citations
                .iter()
                .any(|citation| citation.source.starts_with(PROBE_LOG_NAME))
    }

    /// Returns whether the cause is only `Possible` and was seen only from outside the cluster.
    /// That is too little evidence to move backups or rotate keys.
    pub(crate) fn is_only_possible_from_here(&self) -> bool {
        self.confidence == Confidence::Possible && self.is_from_outside
    }
}

/// A line that is quoted as evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Cite")]
pub struct Citation {
    /// The name of the log, object or probe.
    pub source: String,
    /// The line number, starting at 1. Null for the status of an object.
    pub line: Option<u64>,
    /// The text, with secrets masked.
    pub text: String,
    /// The id of the signature (known message pattern) that the line matches.
    pub signature: String,
    /// Where the signature is documented.
    #[serde(rename = "known_from")]
    pub documented_in: String,
    /// The parts of the error, as far as the line has them.
    #[serde(default, skip_serializing_if = "ErrorFields::is_empty")]
    pub error: ErrorFields,
}

impl Citation {
    /// Returns the position of the line, such as `pod.log:12`.
    pub fn position(&self) -> String {
        self.line.map_or_else(
            || self.source.clone(),
            |line| format!("{}:{line}", self.source),
        )
    }

    /// Quotes a line only because it is among the last of its log.
    pub(super) fn from_last_line(log: &Log, line: &MatchedLine) -> Self {
        Self {
            source: log.name.clone(),
            line: Some(line.number),
            text: quote_error(&redact_quoted(&line.text)),
            signature: LAST_LINE_SIGNATURE.to_owned(),
            documented_in: String::new(),
            error: ErrorFields::default(),
        }
    }

    pub(crate) fn is_last_line(&self) -> bool {
        self.signature == LAST_LINE_SIGNATURE
    }

    pub(crate) fn new(log: &Log, matched: &MatchedLines, line: &MatchedLine) -> Self {
        Self {
            source: log.name.clone(),
            line: (log.context.source != LogOrigin::ObjectStatus).then_some(line.number),
            text: quote_error(&redact_quoted(&line.text)),
            signature: matched.signature.id.to_owned(),
            documented_in: matched.signature.source.to_owned(),
            error: line.fields.clone(),
        }
    }
}
