//! Findings: the refusals, warnings and notes that safety checks produce.

pub mod ids;

use serde::Serialize;

use crate::suggestion::Hint;

/// The severity of a finding. The most severe sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Blocks the commit.
    Refuse,
    /// Needs the attention of the person who approves the change.
    Warn,
    /// Needs no action.
    Note,
}

impl_as_str!(pub Level: Refuse "refuse", Warn "warn", Note "note");

/// A problem or remark to report to the user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The stable id of the check, which is a DNS label.
    pub id: &'static str,
    pub level: Level,
    #[serde(rename = "fact")]
    pub message: String,
    pub hint: Option<Hint>,
}

impl Finding {
    /// Turns a refusal into a warning, for a preview.
    pub(crate) fn without_refusal(mut self) -> Self {
        if self.level == Level::Refuse {
            self.level = Level::Warn;
        }
        self
    }

    /// Returns the hint as it is printed.
    pub fn hint_text(&self) -> Option<String> {
        self.hint.as_ref().map(Hint::to_string)
    }

    pub fn new(id: &'static str, level: Level, message: impl Into<String>) -> Self {
        Self {
            id,
            level,
            message: message.into(),
            hint: None,
        }
    }

    pub fn refuse(id: &'static str, message: impl Into<String>) -> Self {
        Self::new(id, Level::Refuse, message)
    }

    pub fn warn(id: &'static str, message: impl Into<String>) -> Self {
        Self::new(id, Level::Warn, message)
    }

    pub fn note(id: &'static str, message: impl Into<String>) -> Self {
        Self::new(id, Level::Note, message)
    }

    /// Returns the strings of the message and the hint, for redacting them in place.
    pub fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        std::iter::once(&mut self.message).chain(self.hint.iter_mut().flat_map(Hint::texts_mut))
    }

    #[must_use]
    pub fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the hint if there is one.
    #[must_use]
    pub fn optional_hint(self, hint: Option<impl Into<Hint>>) -> Self {
        match hint {
            Some(hint) => self.hint(hint),
            None => self,
        }
    }
}

/// Returns `after` with a warning for each problem that the change causes, and a note for the
/// others.
///
/// A refusal is new unless `before` has the same finding. A warning is new only if `after` also has
/// more findings with its id than `before`, because a partial fix changes its message too.
pub(crate) fn mark_new_problems(before: &[Finding], mut after: Vec<Finding>) -> Vec<Finding> {
    let count = |findings: &[Finding], id| findings.iter().filter(|other| other.id == id).count();
    let is_new = |finding: &Finding| match finding.level {
        _ if before.contains(finding) => false,
        Level::Refuse => true,
        Level::Warn => count(&after, finding.id) > count(before, finding.id),
        Level::Note => false,
    };

    let are_new: Vec<bool> = after.iter().map(is_new).collect();
    for (finding, is_new) in after.iter_mut().zip(are_new) {
        finding.level = if is_new { Level::Warn } else { Level::Note };
    }
    after
}
