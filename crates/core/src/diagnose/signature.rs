//! A signature is a known message pattern: the phrases that a log line must and must not contain,
//! and their meaning.
//!
//! To recognize a new message, add a row or a phrase in `signature_table.rs`.

use super::cause::{Cause, Confidence};

/// The meaning of a line that matches a signature.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineMeaning {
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
    /// A false alarm: the line only looks like an error.
    FalseAlarm,
}

/// The access that a probe confirmed. Each level includes the previous ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AccessLevel {
    /// DNS, the connection and the certificate work.
    Reach,
    /// The key can list the bucket, so the region and the clock are also correct.
    List,
    /// The key may write, read and remove an object.
    Write,
}

/// A message pattern. Phrases are case-insensitive, and `|` separates alternatives.
#[derive(Debug, Clone, Copy)]
pub struct Signature {
    /// The name in reports and tests.
    pub id: &'static str,
    /// The meaning of a matching line.
    pub meaning: LineMeaning,
    /// The line must contain one of these. Empty for probe findings and object states, which are
    /// recorded by id.
    pub any_of: &'static [&'static str],
    /// If not empty, the line must also contain one of these.
    pub and_any_of: &'static [&'static str],
    /// The line must contain none of these.
    pub none_of: &'static [&'static str],
    /// Whether servers use this message for many problems. A specific cause in the same line then
    /// takes precedence.
    pub is_general: bool,
    /// Advice on where to investigate if no cause is found.
    pub investigation_advice: Option<&'static str>,
    /// Where the message is documented.
    pub source: &'static str,
}

impl Signature {
    /// The defaults for a row of the table.
    pub(super) const EMPTY: Self = Self {
        id: "",
        meaning: LineMeaning::FalseAlarm,
        any_of: &[],
        and_any_of: &[],
        none_of: &[],
        is_general: false,
        investigation_advice: None,
        source: "",
    };
}

/// Splits `|`-separated strings into single phrases.
pub(super) fn split_phrases(list: &'static [&'static str]) -> impl Iterator<Item = &'static str> {
    list.iter().flat_map(|phrases| phrases.split('|'))
}
