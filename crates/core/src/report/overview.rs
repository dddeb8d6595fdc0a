//! What `leeward` without a verb says if no incident is open: how many clusters back up to what, and what to type.

use super::text::{Page, counted, names};
use crate::suggestion::Hint;

/// Where a repository without an open incident stands.
pub struct Overview {
    /// Whether the incidents could be read.
    pub is_known: bool,
    /// How many clusters there are.
    pub clusters: usize,
    /// The storages that they back up to.
    pub storages: Vec<String>,
    /// The clusters that leeward cannot change, each with its files.
    pub unmanaged: Vec<String>,
    /// The keys that end soon.
    pub ending: Vec<String>,
    /// What could not be read.
    pub unread: Vec<Unread>,
    /// The commands that find the cause of failed backups.
    pub next: Vec<Hint>,
}

/// Something that could not be read.
pub struct Unread {
    /// Why.
    pub fact: String,
    /// What helps.
    pub hint: Option<Hint>,
}

pub fn overview(report: &Overview) -> String {
    let mut page = Page::default();
    if report.is_known {
        let clusters = match (report.clusters, report.storages.as_slice()) {
            (0, _) if !report.unmanaged.is_empty() => String::new(),
            (0, _) => "No cluster was found.".to_owned(),
            (count, []) => format!("{}.", counted(count, "cluster has no backups", "clusters have no backups")),
            (count, storages) => {
                format!("{} to {}.", counted(count, "cluster backs up", "clusters back up"), names(storages))
            }
        };
        page.sentence(&format!("No open incident. {clusters}"));
    }
    report.ending.iter().for_each(|fact| page.sentence(&format!("warning: {fact}")));
    for cluster in &report.unmanaged {
        page.sentence(&format!("leeward cannot change {cluster}."));
    }
    for Unread { fact, hint } in &report.unread {
        page.sentence(&format!("not read: {fact}"));
        if let Some(hint) = hint {
            page.line(&format!("hint: {hint}"));
        }
    }
    page.line("Do backups fail? Find the cause:");
    report.next.iter().for_each(|command| page.line(&format!("  {command}")));
    page.text
}
