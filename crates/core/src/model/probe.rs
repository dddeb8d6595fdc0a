//! What a probe of a storage came to: lines as clients log them, and which of them say what the probe itself found. Programs
//! read the findings; the sentences are for people, and for folders of evidence, which keep nothing else.

use std::collections::BTreeMap;

/// What a probe found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProbeFinding {
    /// Where it asked, with which keys, what it left behind: nothing to be judged.
    Context,
    /// Its steps, in short.
    Summary,
    /// What has to be known, and is no trouble.
    Note,
    /// A server of S3 answers.
    Answers,
    /// Every question was answered as it should be; nothing was written.
    ReadsWork,
    /// Every question was answered as it should be, and an object was written, read and removed.
    WritesWork,
    /// An answer was the error of a server.
    ServerErrors,
    /// A question had no answer.
    Unanswered,
    /// What answers is no server of S3.
    NotS3,
    /// The keys are those of whoever ran it, and perhaps not the storage's.
    BorrowedKeys,
    /// No schedule and no collector uses the storage.
    UnusedStorage,
    /// A setting of the storage cannot be used.
    WrongSetting,
    /// The clocks are further apart than signatures bear.
    ClockDiffers,
}

/// How the line of each finding starts and ends in a folder of evidence. These are a file format: released versions wrote
/// them. Of several that fit the first counts.
const SAVED: [(ProbeFinding, &str, &str); 13] = [
    (ProbeFinding::Summary, "probe: summary ", ""),
    (ProbeFinding::Note, "probe: to be known: ", ""),
    (ProbeFinding::Answers, "probe: the endpoint answers", ""),
    (ProbeFinding::WritesWork, "probe: every step was answered as it should be, the marker's too", ""),
    (ProbeFinding::ReadsWork, "probe: every step was answered as it should be", ""),
    (ProbeFinding::ServerErrors, "probe: the server answers with errors", ""),
    (ProbeFinding::Unanswered, "probe: not every question was answered", ""),
    (ProbeFinding::BorrowedKeys, "probe: keys of the environment", ""),
    (ProbeFinding::UnusedStorage, "probe: nothing depends on this storage", ""),
    (ProbeFinding::WrongSetting, "probe: setting ", ""),
    (ProbeFinding::NotS3, "probe: ", ": nothing in the answers is of S3"),
    (ProbeFinding::ClockDiffers, "clock: ", ", which signatures do not bear"),
    (ProbeFinding::Context, "probe: ", ""),
];

impl ProbeFinding {
    /// Returns how its line starts.
    pub fn start(self) -> &'static str {
        SAVED.iter().find(|(finding, ..)| *finding == self).map_or("", |(_, start, _)| start)
    }
}

/// The log of a probe.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ProbeLog {
    /// Its lines.
    lines: Vec<String>,
    /// What they say, by their numbers from 1, where the probe itself says it.
    findings: BTreeMap<usize, ProbeFinding>,
    /// The region that the server says is its own; not saved.
    pub region: Option<String>,
}

impl ProbeLog {
    /// Adds a line, which whatever is quoted in it never makes two.
    pub fn line(&mut self, line: impl Into<String>) {
        self.lines.push(line.into().replace(char::is_control, " "));
    }

    /// Adds a finding with what it is about.
    pub fn finding(&mut self, finding: ProbeFinding, about: &str) {
        let end = SAVED.iter().find(|(known, ..)| *known == finding).map_or("", |(.., end)| end);
        self.line(format!("{}{about}{end}", finding.start()));
        self.findings.insert(self.lines.len(), finding);
    }

    /// Adds another log behind this one.
    #[must_use]
    pub fn then(mut self, other: Self) -> Self {
        let before = self.lines.len();
        self.findings.extend(other.findings.into_iter().map(|(number, finding)| (number + before, finding)));
        self.lines.extend(other.lines);
        self
    }

    /// Reads a log from a folder of evidence.
    pub fn saved(text: &str) -> Self {
        let finding = |line: &str| {
            let fits = |(_, start, end): &&(ProbeFinding, &str, &str)| line.starts_with(start) && line.ends_with(end);
            SAVED.iter().find(fits).map(|(finding, ..)| *finding)
        };
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let findings = (1..).zip(&lines).filter_map(|(number, line)| Some((number, finding(line)?))).collect();
        Self { lines, findings, region: None }
    }

    /// Returns the text, as a folder of evidence keeps it.
    pub fn text(&self) -> String {
        self.lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect()
    }

    /// Returns the lines, each with its finding.
    pub fn lines(&self) -> impl Iterator<Item = (&str, Option<ProbeFinding>)> {
        (1..).zip(&self.lines).map(|(number, line)| (line.as_str(), self.findings.get(&number).copied()))
    }

    /// Returns the log with other texts for the same lines.
    #[must_use]
    pub fn masked(&self, mask: impl Fn(&str) -> String) -> Self {
        Self { lines: self.lines.iter().map(|line| mask(line)).collect(), ..self.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_finding_is_read_again_from_what_is_saved() {
        let mut log = ProbeLog::default();
        for (finding, ..) in SAVED {
            log.finding(finding, "");
        }
        log.line("list with the key: 200 probe: the endpoint answers");
        assert_eq!(ProbeLog::saved(&log.text()), log);
        assert_eq!(log.lines().last().unwrap().1, None);
    }
}
