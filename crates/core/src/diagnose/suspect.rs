//! A cause that evidence names, with the lines that it rests on. Comes of judging logs, before anything is said of the cluster
//! around them. Must never cite a text that is not masked.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cause::{Cause, Confidence};
use super::evidence::{Form, Line, Log, Sighting};
use super::line::shown;
use super::probe::PROBE;

/// How many lines are cited for a cause.
pub(super) const CITED: usize = 3;

/// A cause that evidence names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suspect {
    /// The cause.
    pub cause: Cause,
    /// How sure.
    pub confidence: Confidence,
    /// The operations of S3 that the lines name, in order.
    pub operations: Vec<String>,
    /// The endpoint that the lines name: host and port.
    pub endpoint: Option<String>,
    /// The lines that say it best.
    pub cites: Vec<Cite>,
    /// How many lines say it.
    pub count: u64,
    /// Whether no pod says it, which may have another way to the storage, but a probe or whoever typed a command.
    pub(super) is_from_outside: bool,
}

impl Suspect {
    /// Returns whether a signature was refused and nobody tried the key from here: a proxy that changes requests on the way to
    /// the storage breaks signatures too, and then a new key changes nothing.
    pub fn may_be_a_proxy(&self) -> bool {
        self.cause == Cause::SecretKeyWrong && !self.cites.iter().any(|cite| cite.source.starts_with(PROBE))
    }

    /// Returns whether nothing but a possibility speaks for the cause, and that from outside of the cluster alone: too little to
    /// move backups or to change keys.
    pub fn is_only_possible_from_here(&self) -> bool {
        self.confidence == Confidence::Possible && self.is_from_outside
    }
}

/// A line that something rests on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cite {
    /// Where: the log, the object, the probe.
    pub source: String,
    /// The number of the line, from 1; `None` where it is no line of a log.
    pub line: Option<u64>,
    /// The text, masked.
    pub text: String,
    /// The row of the table that it matches.
    pub signature: String,
    /// Where that row is known from.
    pub known_from: String,
}

impl Cite {
    /// Returns where the line stands: `pod.log:12`.
    pub fn at(&self) -> String {
        self.line.map_or_else(|| self.source.clone(), |line| format!("{}:{line}", self.source))
    }

    /// Returns a line of a log as it is cited for what a row makes of it.
    pub(super) fn of(log: &Log, sighting: &Sighting, line: &Line) -> Self {
        Self {
            source: log.name.clone(),
            line: (log.about.form != Form::State).then_some(line.number),
            text: shown(&line.text),
            signature: sighting.signature.id.to_owned(),
            known_from: sighting.signature.source.to_owned(),
        }
    }
}
