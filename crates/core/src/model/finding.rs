//! Findings: what a guard saw, how grave it is, and what mends it.

use serde::Serialize;

use crate::suggestion::Hint;

/// How grave a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Nothing is committed.
    Refuse,
    /// The approver has to know.
    Warn,
    /// Said once, nothing to do.
    Note,
}

words!(Level: Refuse "refuse", Warn "warn", Note "note");

/// What a guard saw.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// Stable id of the guard, a DNS label.
    pub id: &'static str,
    /// How grave.
    pub level: Level,
    /// The fact.
    pub fact: String,
    /// A command or a field that mends it.
    pub hint: Option<Hint>,
}

impl Finding {
    /// Returns the hint as it is printed.
    pub fn hint_text(&self) -> Option<String> {
        self.hint.as_ref().map(Hint::to_string)
    }

    /// Returns a finding.
    pub fn of(id: &'static str, level: Level, fact: impl Into<String>) -> Self {
        Self { id, level, fact: fact.into(), hint: None }
    }

    /// Returns a finding that stops the commit.
    pub fn refuse(id: &'static str, fact: impl Into<String>) -> Self {
        Self::of(id, Level::Refuse, fact)
    }

    /// Returns a finding that the approver has to know.
    pub fn warn(id: &'static str, fact: impl Into<String>) -> Self {
        Self::of(id, Level::Warn, fact)
    }

    /// Returns a remark.
    pub fn note(id: &'static str, fact: impl Into<String>) -> Self {
        Self::of(id, Level::Note, fact)
    }

    /// Returns the fact and the hint.
    pub fn texts(&mut self) -> impl Iterator<Item = &mut String> {
        std::iter::once(&mut self.fact).chain(self.hint.iter_mut().flat_map(Hint::texts_mut))
    }

    /// Returns the finding with what mends it.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}
