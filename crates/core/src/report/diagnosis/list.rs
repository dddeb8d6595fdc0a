//! The report of `leeward diagnose` for several clusters: one row each, and the commands that
//! recover them.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use super::{DiagnosisReport, text};
use crate::diagnose::{Cause, Confidence, Remedy};
use crate::model::finding::Level;
use crate::redact::{Resolved, serialize_resolved};
use crate::report::clock::{self, format_time};
use crate::report::cluster_row::{ClusterRow, write_read_errors};
use crate::report::phrases::{abbreviate_list, pluralize};
use crate::report::user_steps::write_alternative;
use crate::report::writer::{TextWriter, WARNING};
use crate::report::{Report, StyledText, next_step};
use crate::suggestion::Hint;

const HEADERS: [&str; 5] = ["SITE", "CLUSTER", "CAUSE", "STORAGE", "LAST GOOD BACKUP"];
/// The most commands for single clusters that the output lists.
const MAX_COMMANDS: usize = 3;

/// The result of `leeward diagnose` for several clusters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DiagnosisList {
    /// One entry for each cluster, and for each site whose clusters are unknown.
    pub clusters: Vec<DiagnosedCluster>,
    /// The commands that together recover the failing clusters, the one for most clusters first.
    pub recoveries: Vec<SuggestedRecovery>,
    /// The first of `recoveries`, or else the next command of the first cluster that has one.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

/// A cluster with its diagnosis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DiagnosedCluster {
    #[serde(flatten)]
    pub row: ClusterRow,
    /// The same fields as for one cluster; null if `error` is set.
    pub diagnosis: Option<DiagnosisReport>,
}

/// A command that recovers clusters with the same failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SuggestedRecovery {
    /// The clusters that it recovers.
    pub clusters: Vec<String>,
    /// The endpoint that fails: host and port.
    #[serde(serialize_with = "serialize_resolved")]
    pub endpoint: Option<String>,
    /// The clusters in Git that write to the same endpoint, and whose diagnosis is missing or calls
    /// for no recovery.
    pub left_out: Vec<String>,
    /// The command.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    #[schemars(with = "next_step::Next")]
    pub next: Option<Hint>,
}

impl DiagnosedCluster {
    fn cause(&self) -> Option<Cause> {
        Some(self.diagnosis.as_ref()?.leading_suspect.cause)
    }

    fn table_row(&self) -> Vec<String> {
        let mut cells = self.row.cells();
        let Some(report) = &self.diagnosis else {
            cells.extend(["not read", "-", "-"].map(str::to_owned));
            return cells;
        };

        let leading = &report.leading_suspect;
        let last_good = (report.site.as_ref()).and_then(|site| site.last_good_backup.as_ref());
        cells.extend([
            match leading.cause {
                Cause::CannotTell => leading.cause.name().to_owned(),
                cause => format!("{} ({})", cause.name(), leading.confidence.as_str()),
            },
            (report.subject.storages.first()).map_or("-".to_owned(), Clone::clone),
            last_good.map_or("-".to_owned(), |backup| format_time(backup.completed_at)),
        ]);
        cells
    }
}

impl DiagnosisList {
    pub fn new(clusters: Vec<DiagnosedCluster>, recoveries: Vec<SuggestedRecovery>) -> Self {
        let reports = || clusters.iter().filter_map(|entry| entry.diagnosis.as_ref());
        let of_failing = reports().filter(|report| report.leading_suspect.cause != Cause::Healthy);
        let next = (recoveries.iter().map(|recovery| &recovery.next))
            .chain(of_failing.chain(reports()).map(|report| &report.next))
            .find_map(Clone::clone);
        Self {
            clusters,
            recoveries,
            next,
        }
    }

    /// Returns the number of entries for which no cause is known.
    pub fn inconclusive_count(&self) -> usize {
        let causes = self.clusters.iter().map(DiagnosedCluster::cause);
        causes
            .filter(|cause| matches!(cause, None | Some(Cause::CannotTell)))
            .count()
    }

    fn reports(&self) -> impl Iterator<Item = (&ClusterRow, &DiagnosisReport)> {
        (self.clusters.iter()).filter_map(|entry| Some((&entry.row, entry.diagnosis.as_ref()?)))
    }

    fn summary(&self) -> String {
        let count = |cause| {
            let causes = self.clusters.iter().map(DiagnosedCluster::cause);
            causes.filter(|found| *found == cause).count()
        };
        let (healthy, unclear) = (count(Some(Cause::Healthy)), count(Some(Cause::CannotTell)));
        let unread = count(None);
        let failing = self.clusters.len() - healthy - unclear - unread;
        let unconfirmed = self
            .reports()
            .map(|(_, report)| &report.leading_suspect)
            .filter(|suspect| suspect.cause == Cause::Healthy)
            .filter(|suspect| suspect.confidence == Confidence::Possible)
            .count();
        let confirmed = healthy - unconfirmed;

        let parts = [
            (failing, "cluster has a problem", "clusters have a problem"),
            (confirmed, "cluster is healthy", "clusters are healthy"),
            (
                unconfirmed,
                "cluster may be healthy",
                "clusters may be healthy",
            ),
            (unclear, "diagnosis is unclear", "diagnoses are unclear"),
            (unread, "could not be read", "could not be read"),
        ];
        let parts = (parts.into_iter().filter(|(count, ..)| *count > 0))
            .map(|(count, singular, plural)| pluralize(count, singular, plural));
        parts.collect::<Vec<_>>().join(", ") + "."
    }

    /// Writes a labelled row for each distinct text, led by the clusters that have it.
    fn write_grouped(
        &self,
        writer: &mut TextWriter,
        label: &'static str,
        texts: impl Fn(&DiagnosisReport) -> Vec<String>,
    ) {
        let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (row, report) in self.reports() {
            for text in texts(report) {
                groups.entry(text).or_default().push(row.label());
            }
        }
        for (text, names) in groups {
            writer.repeat_label();
            writer.rows(label, [format!("{}: {text}", abbreviate_list(&names))]);
        }
    }

    fn write_overview(&self, writer: &mut TextWriter) {
        // Data that is about to be lost comes first.
        for (row, report) in self.reports() {
            if let Some(site) = (report.site.as_ref()).filter(|site| !site.being_deleted.is_empty())
            {
                writer.line(&format!("{}:", row.label()));
                text::write_pending_deletions(writer, site);
            }
        }

        writer.sentence(&self.summary());
        let rows = self.clusters.iter().map(DiagnosedCluster::table_row);
        writer.table(&HEADERS, rows);
    }

    fn write_findings(&self, writer: &mut TextWriter) {
        let is_healthy = |report: &DiagnosisReport| report.leading_suspect.cause == Cause::Healthy;
        self.write_grouped(writer, "cause", |report| {
            let endpoint = report.failing_endpoint().map(Resolved::new);
            let at = endpoint.map(|endpoint| format!(" ({endpoint})"));
            let cause = report.leading_suspect.cause.description() + &at.unwrap_or_default();
            Vec::from_iter((!is_healthy(report)).then_some(cause))
        });
        self.write_grouped(writer, "also", |report| {
            let findings = report.site.iter().flat_map(|site| &site.findings);
            let ids: Vec<&str> = (findings.filter(|finding| finding.level != Level::Note.as_str()))
                .map(|finding| finding.id.as_str())
                .collect();
            Vec::from_iter((!ids.is_empty()).then(|| ids.join(", ")))
        });
        for (_, report) in self.reports() {
            text::write_leftovers(writer, &report.probes);
        }

        let mut clocks = Vec::new();
        for (row, report) in self.reports().filter(|(_, report)| !is_healthy(report)) {
            clocks.extend(report.clock.iter().cloned().map(|mut clock| {
                clock.cluster = row.label();
                clock
            }));
        }
        clock::write_summary(writer, &clocks);

        self.write_grouped(writer, "unchecked", |report| {
            let reads = report.site.iter().flat_map(|site| &site.failed_reads);
            let mut parts: Vec<&str> = reads.map(|read| read.description.as_str()).collect();
            parts.extend(
                (report.worked_before.iter()).filter_map(|record| record.unchecked.as_deref()),
            );
            Vec::from_iter((!parts.is_empty()).then(|| parts.join(", ")))
        });
        self.write_grouped(writer, "to do", |report| {
            let has_work = report.remedy != Remedy::Nothing || report.next.is_some();
            Vec::from_iter(has_work.then(|| text::describe_remedy(report)))
        });
    }

    /// Writes the next command of each failing cluster, for causes that no shared recovery fixes.
    fn write_own_commands(&self, writer: &mut TextWriter) {
        let of_failing = (self.reports())
            .filter(|(_, report)| report.leading_suspect.cause != Cause::Healthy)
            .filter_map(|(_, report)| report.next.as_ref());
        let mut seen = BTreeSet::new();
        let commands = (self.next.iter().chain(of_failing)).filter(|command| seen.insert(*command));
        writer.first_commands(commands, MAX_COMMANDS);
    }
}

impl Report for DiagnosisList {
    const KIND: &'static str = "DiagnosisList";

    fn heading(&self) -> String {
        self.summary().trim_end_matches('.').to_owned()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        let mut writer = TextWriter::default();
        self.write_overview(&mut writer);
        if with_details {
            for (row, report) in self.reports() {
                writer.line("");
                writer.line(&format!("{}:", row.label()));
                text::write_cause_and_remedy(&mut writer, report, true);
                writer.unwrapped_rows("next", report.next.iter().map(ToString::to_string));
            }
            writer.line("");
        } else {
            self.write_findings(&mut writer);
        }

        write_read_errors(&mut writer, self.clusters.iter().map(|entry| &entry.row));
        for recovery in &self.recoveries {
            if let (Some(endpoint), false) = (&recovery.endpoint, recovery.left_out.is_empty()) {
                let (endpoint, names) =
                    (Resolved::new(endpoint), abbreviate_list(&recovery.left_out));
                let warning =
                    format!("the next command leaves these clusters on {endpoint}: {names}");
                writer.repeat_label();
                writer.rows(WARNING, [warning]);
            }
        }
        if !with_details {
            writer.unwrapped_rows("more", ["the evidence for each cluster: --details"]);
        }

        if self.recoveries.is_empty() {
            self.write_own_commands(&mut writer);
        } else {
            writer.next_commands(self.recoveries.iter().flat_map(|recovery| &recovery.next));
        }
        if let [only] = self.recoveries.as_slice()
            && let Some((_, report)) = self
                .reports()
                .find(|(_, report)| report.remedy.action().is_some())
        {
            write_alternative(&mut writer, report.remedy, only.next.as_ref());
        }
        writer.finish()
    }
}
