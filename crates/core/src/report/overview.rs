//! The output of `leeward` without a subcommand, for a repository that has no open incident.

use super::phrases::{counted, names};
use super::writer::TextWriter;
use crate::suggestion::Hint;

/// A summary of the clusters in a repository.
pub struct Overview {
    /// Whether the incidents could be read.
    // RENAME: are_incidents_known
    pub is_known: bool,
    /// How many clusters there are.
    pub clusters: usize,
    /// The storages that they back up to.
    pub storages: Vec<String>,
    /// The clusters that leeward cannot change, each with its files.
    pub unmanaged: Vec<String>,
    /// Warnings about access keys that expire soon.
    // RENAME: expiring_keys
    pub ending: Vec<String>,
    // RENAME: read_errors
    pub unread: Vec<Unread>,
    /// The commands that find the cause of failed backups.
    pub next: Vec<Hint>,
}

/// A part of the repository that could not be read.
// RENAME: OverviewError
pub struct Unread {
    // RENAME: message
    pub fact: String,
    pub hint: Option<Hint>,
}

// RENAME: render_overview
pub fn overview(report: &Overview) -> String {
    let mut writer = TextWriter::default();
    if report.is_known {
        let clusters = match (report.clusters, report.storages.as_slice()) {
            (0, _) if !report.unmanaged.is_empty() => String::new(),
            (0, _) => "No cluster was found.".to_owned(),
            (count, []) => format!("{}.", counted(count, "cluster has no backups", "clusters have no backups")),
            (count, storages) => {
                format!("{} to {}.", counted(count, "cluster backs up", "clusters back up"), names(storages))
            }
        };
        writer.sentence(&format!("No open incident. {clusters}"));
    }
    report.ending.iter().for_each(|message| writer.sentence(&format!("warning: {message}")));
    for cluster in &report.unmanaged {
        writer.sentence(&format!("leeward cannot change {cluster}."));
    }
    for Unread { fact: message, hint } in &report.unread {
        writer.sentence(&format!("not read: {message}"));
        writer.hint(0, hint.as_ref());
    }
    writer.line("Do backups fail? Find the cause:");
    report.next.iter().for_each(|command| writer.line(&format!("  {command}")));
    writer.finish().to_string()
}
