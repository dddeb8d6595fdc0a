//! Names the known bugs of the operator that fit the evidence and the versions.

use std::cmp::Reverse;

use crate::diagnose::classify::is_bug_signature;
use crate::diagnose::{Decision, Suspect};
use crate::integrity::RestoreVersions;
use crate::model::cause::{Cause, Confidence, Remedy};
use crate::version_check::{KnownBug, known_bugs};

const MAX_BUGS: usize = 2;

impl Suspect {
    /// Returns the known bugs whose symptom appears in the evidence, whichever versions they
    /// affect.
    ///
    /// If the evidence shows which job failed, such as a backup or a restore, only the bugs of that
    /// job can match. Otherwise any bug can match, but a cited line counts only if its signature
    /// points to a bug by itself.
    pub fn matching_bugs(&self) -> Vec<&'static KnownBug> {
        if self.cause == Cause::Healthy {
            return Vec::new();
        }

        let lines = self
            .citations
            .iter()
            .filter(|citation| self.job.is_some() || is_bug_signature(&citation.signature))
            .map(|citation| &citation.text);
        let lines: Vec<String> = lines
            .chain(self.job.map(|_| &self.decisive_line))
            .chain(&self.status.summary)
            .map(|line| line.to_lowercase())
            .collect();
        known_bugs()
            .iter()
            .filter(|bug| self.job.is_none_or(|job| bug.jobs.contains(&job)))
            .filter(|bug| lines.iter().any(|line| bug.matches(line)))
            .collect()
    }
}

impl Decision {
    /// Adds the matching bugs to the advice, except those that are known not to affect `versions`.
    /// Bugs without a fix come first, followed by those that were fixed most recently.
    ///
    /// If a bug matches an error that no signature explains, the advice names the operator as the
    /// cause.
    pub(super) fn name_known_bugs(&mut self, suspect: &Suspect, versions: RestoreVersions) {
        let mut bugs = suspect.matching_bugs();
        bugs.retain(|bug| bug.affects(versions) != Some(false));
        bugs.sort_by_key(|bug| (bug.fixed.is_some(), Reverse(bug.fixed)));

        let error = suspect.decisive_line.to_lowercase();
        if suspect.has_unknown_error && bugs.iter().any(|bug| bug.matches(&error)) {
            bugs.retain(|bug| bug.matches(&error));
            let is_affected = bugs.iter().any(|bug| bug.affects(versions) == Some(true));
            self.bug_confidence = Some(if is_affected {
                Confidence::Likely
            } else {
                Confidence::Possible
            });
            self.remedy = Remedy::FixWiring;
            "the quoted error points to the operator".clone_into(&mut self.text);
        }

        for bug in bugs.into_iter().take(MAX_BUGS) {
            let introduction = match bug.affects(versions) {
                Some(_) => "This version has a known bug",
                None => "This may be a known bug",
            };
            self.text = format!(
                "{}. {introduction}: {}. In that case, {}",
                self.text,
                bug.describe(),
                bug.remedy()
            );
            self.known_bugs.push(bug.source.clone());
        }
    }
}
