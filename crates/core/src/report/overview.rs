//! The output of `leeward` without a subcommand, for a repository that has no open incident.

use super::phrases::{pluralize, quote_names};
use super::writer::TextWriter;
use crate::suggestion::Hint;

/// A summary of the clusters in a repository.
pub struct Overview {
    /// Whether the incidents could be read.
    pub are_incidents_known: bool,
    /// How many clusters there are.
    pub cluster_count: usize,
    /// The storages that they back up to.
    pub storages: Vec<String>,
    /// The clusters that leeward cannot change, each with its files.
    pub unmanaged: Vec<String>,
    /// Warnings about access keys that expire soon.
    pub expiring_keys: Vec<String>,
    pub read_errors: Vec<OverviewError>,
    /// The commands that find the cause of failed backups.
    pub next: Vec<Hint>,
}

/// A part of the repository that could not be read.
pub struct OverviewError {
    pub message: String,
    pub hint: Option<Hint>,
}

pub fn render_overview(report: &Overview) -> String {
    let mut writer = TextWriter::default();
    if report.are_incidents_known {
        let clusters = match (report.cluster_count, report.storages.as_slice()) {
            // Clusters exist, but all are unmanaged. They are listed below.
            (0, _) if !report.unmanaged.is_empty() => String::new(),
            (0, _) => "No cluster was found.".to_owned(),
            (count, []) => format!(
                "{}.",
                pluralize(count, "cluster has no backups", "clusters have no backups")
            ),
            (count, storages) => {
                format!(
                    "{} to {}.",
                    pluralize(count, "cluster backs up", "clusters back up"),
                    quote_names(storages)
                )
            }
        };

        writer.sentence(&format!("No open incident. {clusters}"));
    }

    report
        .expiring_keys
        .iter()
        .for_each(|message| writer.sentence(&format!("warning: {message}")));
    for cluster in &report.unmanaged {
        writer.sentence(&format!("leeward cannot change {cluster}."));
    }

    for OverviewError { message, hint } in &report.read_errors {
        writer.sentence(&format!("not read: {message}"));
        writer.hint(0, hint.as_ref());
    }

    writer.line("Do backups fail? Find the cause:");
    report
        .next
        .iter()
        .for_each(|command| writer.line(&format!("  {command}")));
    writer.finish().to_string()
}
