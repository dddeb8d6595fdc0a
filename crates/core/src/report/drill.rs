//! The report of `leeward drill`: what a run did on each site, and each cluster's latest result.

use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

use super::phrases::pluralize;
use super::writer::{INDENT, TextWriter, WARNING};
use super::{Report, Style, StyledText};
use crate::failure::{Failure, FailureKind};
use crate::model::drill::{DrillRecord, Fault};
use crate::model::duration::format_time;
use crate::render::yaml_edit::write_document;
use crate::suggestion::Hint;

/// The state of a run. A greater value takes precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DrillState {
    Idle,
    Passed,
    Running,
    CannotTell,
    Refused,
    Failed,
}

#[derive(Debug, Clone, Serialize)]
pub struct DrillReport {
    pub state: DrillState,
    pub dry_run: bool,
    pub sites: Vec<SiteDrill>,
    /// The parts of Git that may declare further clusters.
    pub unread: Vec<DrillError>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct SiteDrill {
    pub context: Option<String>,
    pub namespace: String,
    /// The steps that the run took, or that a dry run would take.
    pub steps: Vec<String>,
    pub running: Option<RunningDrill>,
    pub error: Option<DrillError>,
    /// A failed read that does not change the exit code.
    pub warning: Option<String>,
    pub clusters: Vec<ClusterDrill>,
    /// Only shown for an idle site, on which every cluster has passed.
    #[serde(skip)]
    pub next_due_at: Option<Timestamp>,
    /// The objects that a dry run would create.
    pub manifests: Vec<Value>,
    /// The command that follows a running drill to its end, or repeats a failed one.
    pub next: Option<Hint>,
}

#[derive(Debug, Clone, Serialize)]
pub struct RunningDrill {
    /// `None` if only the deletion is left.
    pub cluster: Option<String>,
    pub waiting_for: String,
}

#[derive(Debug, Clone, Serialize)]
pub struct ClusterDrill {
    /// `NAMESPACE/NAME`.
    pub cluster: String,
    pub record: Option<DrillRecord>,
    /// Whether the drill in `record` ended during this run.
    pub is_new: bool,
    /// Present if the cluster was not read.
    pub error: Option<DrillError>,
}

#[derive(Debug, Clone, Serialize)]
pub struct DrillError {
    #[serde(skip)]
    pub state: DrillState,
    #[serde(rename = "fact")]
    pub message: String,
    pub hint: Option<Hint>,
}

impl DrillState {
    /// Returns the exit code, as listed in `docs/reference/command-line.md`.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Idle | Self::Passed | Self::Running => 0,
            Self::Failed => 1,
            Self::Refused => 3,
            Self::CannotTell => 4,
        }
    }
}

impl From<Failure> for DrillError {
    fn from(failure: Failure) -> Self {
        let state = match failure.kind {
            FailureKind::External => DrillState::CannotTell,
            FailureKind::Refused | FailureKind::Usage => DrillState::Refused,
        };
        Self {
            state,
            message: failure.message,
            hint: failure.hint,
        }
    }
}

impl DrillError {
    fn write(&self, writer: &mut TextWriter, subject: &str) {
        writer.styled_sentence(Style::Error, &format!("{subject}: {}", self.message));
        writer.hint(2, self.hint.as_ref());
    }
}

impl DrillReport {
    pub fn new(sites: Vec<SiteDrill>, unread: Vec<DrillError>, dry_run: bool) -> Self {
        let lower_bound = if unread.is_empty() {
            DrillState::Idle
        } else {
            DrillState::CannotTell
        };
        let state = sites
            .iter()
            .map(SiteDrill::state)
            .fold(lower_bound, Ord::max);
        Self {
            state,
            dry_run,
            sites,
            unread,
        }
    }

    /// Returns the report as comments, followed by the manifests, so that `kubectl` can read it.
    fn to_yaml(&self, text: &StyledText) -> StyledText {
        let mut writer = TextWriter::default();
        for line in text.to_string().lines() {
            writer.line(&format!("# {line}"));
        }
        for site in &self.sites {
            for manifest in &site.manifests {
                writer.line("---");
                writer.line(&format!("# {}", site.qualify(&site.namespace)));
                write_document(manifest)
                    .lines()
                    .for_each(|line| writer.line(line));
            }
        }
        writer.finish()
    }
}

impl SiteDrill {
    /// Returns a name with the site's context in front.
    pub fn qualify(&self, name: &str) -> String {
        match &self.context {
            Some(context) => format!("{context} {name}"),
            None => name.to_owned(),
        }
    }

    /// Returns the clusters except the one whose result the running drill will replace.
    pub fn settled_clusters(&self) -> impl Iterator<Item = &ClusterDrill> {
        let running = self
            .running
            .as_ref()
            .and_then(|drill| drill.cluster.as_ref());
        self.clusters
            .iter()
            .filter(move |entry| Some(&entry.cluster) != running)
    }

    fn state(&self) -> DrillState {
        let own = match (&self.error, &self.running) {
            (Some(error), _) => error.state,
            (None, Some(_)) => DrillState::Running,
            (None, None) => DrillState::Idle,
        };
        self.settled_clusters()
            .map(ClusterDrill::state)
            .fold(own, Ord::max)
    }

    fn write(&self, writer: &mut TextWriter, with_details: bool, is_dry_run: bool) {
        let site = self.context.as_deref().unwrap_or("current context");
        if let Some(error) = &self.error {
            error.write(writer, site);
        }
        if self.state() == DrillState::Idle {
            writer.sentence(&match self.next_due_at.map(format_time) {
                Some(time) => {
                    format!("{site}: no drill is due before {time}. `--cluster` starts one now.")
                }
                None => format!("{site}: found no cluster to drill."),
            });
        }
        writer.rows(WARNING, &self.warning);
        for cluster in self.settled_clusters() {
            if with_details || cluster.state() != DrillState::Idle {
                cluster.write(writer, &self.qualify(&cluster.cluster));
            }
        }
        if let Some(drill) = &self.running {
            let subject = drill
                .cluster
                .as_deref()
                .map_or_else(|| site.to_owned(), |name| self.qualify(name));
            writer.sentence(&format!("{subject}: waiting for {}.", drill.waiting_for));
        }
        writer.rows(if is_dry_run { "would" } else { "steps" }, &self.steps);
    }
}

impl ClusterDrill {
    pub fn state(&self) -> DrillState {
        let attempt = self.record.as_ref().map(|record| &record.last_attempt);
        // The copy is the temporary cluster that a drill restores into. Without one, the drill did
        // not start.
        let has_copy = attempt.is_some_and(|attempt| attempt.copy_uid.is_some());
        match attempt.and_then(|attempt| attempt.failure.as_ref()) {
            Some(failure) if failure.fault == Fault::Setup && !has_copy => DrillState::Refused,
            Some(failure) if failure.fault == Fault::Unknown && !has_copy => DrillState::CannotTell,
            Some(_) => DrillState::Failed,
            None if self.error.is_some() => DrillState::CannotTell,
            None if self.is_new => DrillState::Passed,
            None => DrillState::Idle,
        }
    }

    fn write(&self, writer: &mut TextWriter, name: &str) {
        if let Some(error) = &self.error {
            error.write(writer, name);
        }
        let Some(DrillRecord {
            last_attempt,
            last_success,
        }) = &self.record
        else {
            if self.error.is_none() {
                writer.sentence(&format!("{name}: no drill has ended yet."));
            }
            return;
        };

        let drill = if self.is_new {
            "the drill".to_owned()
        } else {
            format!("the drill of {}", format_time(last_attempt.finished_at))
        };
        if let Some(failure) = &last_attempt.failure {
            let outcome = if last_attempt.copy_uid.is_some() {
                "failed"
            } else {
                "did not start"
            };
            writer.styled_sentence(
                Style::Error,
                &format!("{name}: {drill} {outcome}; {}.", failure.fault.describe()),
            );
            writer.rows("cause", [&failure.message]);
            writer.hint(INDENT, failure.hint.as_ref());
        } else if let Some(proven) = last_success {
            let checks = pluralize(proven.sql_checks, "SQL check", "SQL checks");
            writer.sentence(&format!(
                "{name}: {drill} passed, with {checks}. It {}.",
                proven.describe()
            ));
            writer.rows(WARNING, &proven.limitations);
        }
    }
}

impl Report for DrillReport {
    const KIND: &'static str = "Drill";

    fn heading(&self) -> String {
        "Restore drill".to_owned()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        let mut writer = TextWriter::default();
        for site in &self.sites {
            site.write(&mut writer, with_details, self.dry_run);
        }
        for error in &self.unread {
            error.write(&mut writer, "Not read");
        }
        writer.next_commands(self.sites.iter().filter_map(|site| site.next.as_ref()));

        let text = writer.finish();
        if self.dry_run {
            self.to_yaml(&text)
        } else {
            text
        }
    }
}
