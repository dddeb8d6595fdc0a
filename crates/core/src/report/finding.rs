//! A finding as answers hold it that are read again, and how every report but the preview shows one.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::text::{Page, few};
use crate::model::finding::Finding;
use crate::suggestion::Hint;

/// A finding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FindingLine {
    /// Stable id.
    pub id: String,
    /// `refuse`, `warn`, `note`.
    pub level: String,
    /// The fact.
    pub fact: String,
    /// A command or a field that solves it.
    pub hint: Option<Hint>,
}

/// Of more similar warnings than this, two are written.
const MANY: usize = 6;
/// Warnings that may each name a cluster without working backups.
const NEVER_CUT: [&str; 3] = ["cluster-left-out", "kustomization-unreadable", "root-unbuildable"];
/// The level of something that was not read; only short texts have it.
const UNREAD: &str = "unread";

impl FindingLine {
    /// Returns that something was not read.
    pub(super) fn unread(fact: &str, hint: Option<&Hint>) -> Self {
        Self { id: String::new(), level: UNREAD.to_owned(), fact: fact.to_owned(), hint: hint.cloned() }
    }

    pub fn of(finding: &Finding) -> Self {
        let Finding { id, level, fact, hint } = finding.clone();
        Self { id: id.to_owned(), level: level.word().to_owned(), fact, hint }
    }
}

impl Page {
    /// Writes findings: how grave, which, and what solves it.
    pub(super) fn findings(&mut self, findings: impl IntoIterator<Item = FindingLine>) {
        for FindingLine { id, level, fact, hint } in findings {
            let label = match level.as_str() {
                "refuse" => "refused",
                "warn" => "warning",
                UNREAD => "unchecked",
                _ => "note",
            };
            self.label = "";
            self.rows(label, [if id.is_empty() { fact } else { format!("{id}: {fact}") }]);
            self.rows(label, hint.map(|hint| format!("hint: {hint}")));
        }
    }

    /// Writes refusals, warnings, and what was not read, each with the names that have it. The names are those of `count` clusters
    /// or objects. An equal finding of several is written once. Of many similar warnings, two are written.
    pub(super) fn urgent<'a>(&mut self, count: usize, findings: impl IntoIterator<Item = (&'a str, FindingLine)>) {
        let rank = |level: &str| ["refuse", "warn"].iter().position(|known| *known == level).unwrap_or(2);
        let mut equal: BTreeMap<_, Vec<(&str, FindingLine)>> = BTreeMap::new();
        for (name, finding) in findings.into_iter().filter(|(_, finding)| finding.level != "note") {
            let key = (rank(&finding.level), finding.id.clone(), finding.fact.clone());
            equal.entry(key).or_default().push((name, finding));
        }
        let all: Vec<_> = equal.into_iter().collect();
        for similar in all.chunk_by(|((_, id, _), _), ((_, other, _), _)| id == other) {
            let is_cut = similar.len() > MANY && similar[0].0.0 > 0 && !NEVER_CUT.contains(&similar[0].0.1.as_str());
            let (shown, more) = similar.split_at(if is_cut { 2 } else { similar.len() });
            self.findings(shown.iter().map(|(_, same)| {
                let names: Vec<&str> = same.iter().map(|(name, _)| *name).filter(|name| !name.is_empty()).collect();
                let of = match names.len() {
                    0 => String::new(),
                    all if all == count => if count > 1 { " (all)" } else { "" }.to_owned(),
                    _ => format!(" ({})", few(&names)),
                };
                FindingLine { fact: format!("{}{of}", same[0].1.fact), ..same[0].1.clone() }
            }));
            self.rows("warning", (!more.is_empty()).then(|| format!("… and {} more like this: --details", more.len())));
        }
    }
}
