//! A signature is a class of log lines: how to recognize it in a parsed line, what it means, and
//! what to do about it. The signatures are in [`crate::diagnose::classify`].

use crate::diagnose::parse::{Client, ParsedLine, Severity, Step};
use crate::diagnose::remedy::advice::Check;
use crate::diagnose::text::line_text::contains_any;
use crate::model::cause::{Cause, Confidence, Remedy};
use crate::model::setting::Setting;

/// The meaning of a line that matches a signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LineMeaning {
    /// A specific cause, with the confidence that this line alone gives.
    Cause(Cause, Confidence),
    /// A failure with no specific cause.
    Failed,
    /// A connection broke or a gateway timed out. The storage counts as unreachable unless it
    /// accepted earlier parts of the upload.
    ConnectionBroke,
    /// A backup or an upload succeeded, which resolves earlier errors.
    Succeeded,
    /// An upload was abandoned. Later uploads do not make up for it.
    UploadAbandoned,
    /// `bucket.host` does not resolve. xbcloud tries that name first, and MinIO rarely has it.
    UnresolvedBucketHost,
    /// xbcloud has reached the storage, after trying several forms of its address.
    Connected,
    /// A program has made progress, which ends the faults that name this signature in `ended_by`.
    Progress,
    /// A probe confirmed a level of access.
    Proves(AccessLevel),
    /// A probe used the user's own keys, which may not be those of the storage.
    UsedEnvironmentKeys,
    /// A probe checked a storage that is not in use.
    UnusedStorage,
    /// An informational note from a probe.
    ProbeNote,
    /// A user ran a storage client.
    ManualCommand,
    /// A backup script ran a storage client.
    ScriptCommand,
    /// The line shows only which job is running.
    JobMarker,
    /// The collector has begun to upload a binlog.
    BinlogStarted,
    /// The line is part of an entry in `MinIO`'s own log.
    ServerHeader,
    /// A false alarm: the line only looks like an error.
    FalseAlarm,
}

/// The access that a probe confirmed. Each level includes the previous ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AccessLevel {
    /// DNS, the connection and the certificate work.
    Reach,
    /// The key can list the bucket, so the region and the clock are also correct.
    List,
    /// The key may write, read and remove an object.
    Write,
}

/// How much a line says in comparison with the lines around it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Specificity {
    /// A backup script or a Job prints the line at its end, whatever happened before.
    Closing,
    /// A client prints the line after each of its errors.
    Summary,
    /// The line shows only the class of an error. A line next to it may name the exact one.
    General,
    /// The line names the error.
    Specific,
}

/// Where a signature is documented. The texts are values of `known_from` in JSON output.
pub(crate) mod source {
    /// The table of messages in docs/internals/operator.md 7.
    pub(crate) const OPERATOR_DOCS: &str = "operator.md 7";
    /// Public bug reports that extend that table.
    pub(crate) const BUG_REPORTS: &str = "operator.md 7, public reports";
    /// The errors of S3 servers, in docs/internals/conventions.md 5.2.
    pub(crate) const S3_ERRORS: &str = "conventions.md 5.2";
    /// The operator's code.
    pub(crate) const OPERATOR_CODE: &str = "operator.md 12";
    /// The clients' own libraries.
    pub(crate) const LIBRARIES: &str = "the client's library";
}

/// A class of log lines.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Signature {
    /// The name in reports. Signatures that differ only in their pattern or advice share it.
    pub(crate) id: &'static str,
    /// The meaning of a matching line.
    pub(crate) meaning: LineMeaning,
    /// Where the message is documented.
    pub(crate) source: &'static str,
    pub(crate) specificity: Specificity,
    pub(crate) pattern: Pattern,
    /// Whether the cause is a state that its program logs at level `INFO`.
    is_state: bool,
    /// The ids of the signatures whose later lines show that the fault is over.
    pub(crate) ended_by: &'static [&'static str],
    /// Replaces the usual advice for the cause.
    pub(crate) advice: Option<SignatureAdvice>,
}

/// The advice for the lines of one signature.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SignatureAdvice {
    pub(crate) remedy: Remedy,
    pub(crate) text: &'static str,
    /// The setting to repair, with its new value if that is always the same.
    pub(crate) repair: Option<(Setting, Option<&'static str>)>,
    pub(crate) check: Option<Check>,
}

/// A line matches if it has one of the `codes`, `statuses`, `keywords`, `phrases` or `topics`, and meets
/// all other conditions. `|` separates alternatives, and everything but codes is in lower case.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pattern {
    codes: &'static str,
    statuses: &'static [u16],
    /// Words in the message of a response.
    pub(crate) keywords: &'static str,
    /// Phrases anywhere in the line. For a cause, each has to name a failure by itself.
    pub(crate) phrases: &'static str,
    /// Phrases that healthy logs have too. They count only in a line that reports an error.
    pub(crate) topics: &'static str,
    /// If not empty, the line must also contain one of these.
    pub(crate) required: &'static str,
    /// The line must contain none of these.
    pub(crate) excluded: &'static str,
    step: Option<Step>,
    client: Option<Client>,
}

impl Pattern {
    fn matches(&self, line: &ParsedLine) -> bool {
        let fields = &line.fields;
        let is_listed = |code: &str| self.codes.split('|').any(|listed| listed == code);
        let has_keyword = |message: &str| contains_any(message, self.keywords);
        let is_recognized = fields.code.as_deref().is_some_and(is_listed)
            || fields
                .status
                .is_some_and(|status| self.statuses.contains(&status))
            || line.response.as_deref().is_some_and(has_keyword)
            || contains_any(&line.text, self.phrases)
            || ((line.is_error() || line.response.is_some())
                && contains_any(&line.text, self.topics));

        is_recognized
            && self.step.is_none_or(|step| fields.step == Some(step))
            && self
                .client
                .is_none_or(|client| fields.client == Some(client))
            && (self.required.is_empty() || contains_any(&line.text, self.required))
            && !contains_any(&line.text, self.excluded)
    }
}

/// Starts a signature for lines that show `cause`.
pub(crate) const fn cause(
    id: &'static str,
    cause: Cause,
    confidence: Confidence,
    source: &'static str,
) -> Signature {
    signature(id, LineMeaning::Cause(cause, confidence), source)
}

/// Starts a signature. Until it gets a pattern, it matches no line.
pub(crate) const fn signature(
    id: &'static str,
    meaning: LineMeaning,
    source: &'static str,
) -> Signature {
    Signature {
        id,
        meaning,
        source,
        specificity: Specificity::Specific,
        pattern: Pattern {
            codes: "",
            statuses: &[],
            keywords: "",
            phrases: "",
            topics: "",
            required: "",
            excluded: "",
            step: None,
            client: None,
        },
        is_state: false,
        ended_by: &[],
        advice: None,
    }
}

impl Signature {
    /// Returns whether the line belongs to this class. A line at level `INFO` or lower has no cause,
    /// unless it names a state or quotes an error.
    pub(super) fn matches(&self, line: &ParsedLine) -> bool {
        let names_cause = matches!(
            self.meaning,
            LineMeaning::Cause(..) | LineMeaning::ConnectionBroke
        );
        let is_routine = line.severity == Severity::Routine && line.response.is_none();
        (!names_cause || !is_routine || self.is_state) && self.pattern.matches(line)
    }

    /// Lets the signature match a line at level `INFO` or lower, although it names a cause.
    pub(crate) const fn at_any_level(mut self) -> Self {
        self.is_state = true;
        self
    }

    /// Makes the fault count as over once a later line matches one of the signatures in `ids`.
    pub(crate) const fn until(mut self, ids: &'static [&'static str]) -> Self {
        self.ended_by = ids;
        self
    }

    pub(crate) const fn codes(mut self, codes: &'static str) -> Self {
        self.pattern.codes = codes;
        self
    }

    pub(crate) const fn statuses(mut self, statuses: &'static [u16]) -> Self {
        self.pattern.statuses = statuses;
        self
    }

    pub(super) const fn keywords(mut self, keywords: &'static str) -> Self {
        self.pattern.keywords = keywords;
        self
    }

    pub(crate) const fn phrases(mut self, phrases: &'static str) -> Self {
        self.pattern.phrases = phrases;
        self
    }

    pub(crate) const fn topics(mut self, topics: &'static str) -> Self {
        self.pattern.topics = topics;
        self
    }

    pub(crate) const fn with(mut self, phrases: &'static str) -> Self {
        self.pattern.required = phrases;
        self
    }

    pub(crate) const fn without(mut self, phrases: &'static str) -> Self {
        self.pattern.excluded = phrases;
        self
    }

    pub(crate) const fn step(mut self, step: Step) -> Self {
        self.pattern.step = Some(step);
        self
    }

    pub(crate) const fn client(mut self, client: Client) -> Self {
        self.pattern.client = Some(client);
        self
    }

    pub(crate) const fn specificity(mut self, specificity: Specificity) -> Self {
        self.specificity = specificity;
        self
    }

    pub(crate) const fn advise(mut self, remedy: Remedy, text: &'static str) -> Self {
        self.advice = Some(SignatureAdvice {
            remedy,
            text,
            repair: None,
            check: None,
        });
        self
    }

    /// Advises `--action repair` for `setting`.
    pub(super) const fn advise_repair(
        mut self,
        setting: Setting,
        value: Option<&'static str>,
        text: &'static str,
    ) -> Self {
        self.advice = Some(SignatureAdvice {
            remedy: Remedy::FixWiring,
            text,
            repair: Some((setting, value)),
            check: None,
        });
        self
    }

    /// Advises collecting more evidence before anything is changed.
    pub(super) const fn advise_check(mut self, check: Check, text: &'static str) -> Self {
        self.advice = Some(SignatureAdvice {
            remedy: Remedy::LookFurther,
            text,
            repair: None,
            check: Some(check),
        });
        self
    }

    /// Adds a check to the advice, to make before its remedy.
    pub(crate) const fn check(mut self, check: Check) -> Self {
        if let Some(advice) = &mut self.advice {
            advice.check = Some(check);
        }
        self
    }

    /// Returns whether matching lines are recorded. A false alarm is recorded only if it has advice
    /// that explains it.
    pub(crate) fn is_evidence(&self) -> bool {
        self.meaning != LineMeaning::FalseAlarm || self.advice.is_some()
    }

    /// Returns whether a matching line reports an error.
    pub(crate) fn is_error(&self) -> bool {
        matches!(
            self.meaning,
            LineMeaning::Cause(..)
                | LineMeaning::Failed
                | LineMeaning::UploadAbandoned
                | LineMeaning::ConnectionBroke
        )
    }
}
