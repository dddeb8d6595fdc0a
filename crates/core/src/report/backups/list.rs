//! The report of `leeward backups` for several clusters: one row each.

use serde::Serialize;

use super::BackupsReport;
use crate::report::clock::format_time;
use crate::report::cluster_row::{ClusterRow, write_read_errors};
use crate::report::writer::TextWriter;
use crate::report::{Report, StyledText, next_step};
use crate::suggestion::Hint;

const HEADERS: [&str; 5] = [
    "SITE",
    "CLUSTER",
    "LAST GOOD BACKUP",
    "ON STORAGES IN USE",
    "ON UNUSED STORAGES",
];

/// The backups of several clusters.
#[derive(Debug, Clone, Serialize)]
pub struct BackupsList {
    /// One entry for each cluster, and for each site whose clusters are unknown.
    pub clusters: Vec<ClusterBackups>,
    /// The command that shows the first cluster with backups on an unused storage.
    #[serde(flatten, serialize_with = "next_step::serialize")]
    pub next: Option<Hint>,
}

/// A cluster with its backups.
#[derive(Debug, Clone, Serialize)]
pub struct ClusterBackups {
    #[serde(flatten)]
    pub row: ClusterRow,
    /// The same fields as for one cluster; null if `error` is set.
    pub report: Option<BackupsReport>,
}

impl ClusterBackups {
    fn table_row(&self) -> Vec<String> {
        let mut cells = self.row.cells();
        let Some(report) = &self.report else {
            cells.extend(["not read", "-", "-"].map(str::to_owned));
            return cells;
        };

        let counts = |is_written_to: bool| {
            let counts: Vec<String> = (report.storages.iter())
                .filter(|storage| storage.is_written_to == is_written_to)
                .map(|storage| format!("{} on {}", storage.backup_count, storage.name))
                .collect();
            if counts.is_empty() {
                "-".to_owned()
            } else {
                counts.join(", ")
            }
        };
        let restorable = || report.backups.iter().filter(|backup| backup.is_restorable);
        let newest = match restorable()
            .map(|backup| backup.completed.or(backup.created))
            .max()
        {
            None => "none".to_owned(),
            Some(time) => time.map_or("time unknown".to_owned(), format_time),
        };
        cells.extend([newest, counts(true), counts(false)]);
        cells
    }
}

impl Report for BackupsList {
    const KIND: &'static str = "BackupsList";

    fn heading(&self) -> String {
        "Backups of all clusters".to_owned()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        let mut writer = TextWriter::default();
        writer.table(
            &HEADERS,
            self.clusters.iter().map(ClusterBackups::table_row),
        );

        for ClusterBackups { row, report } in &self.clusters {
            let Some(report) = report else { continue };
            if with_details {
                writer.line("");
                writer.line(&format!("{}:", row.label()));
                report.write_backups(&mut writer);
                writer.unwrapped_rows("next", report.next.iter().map(ToString::to_string));
            } else {
                let errors = report.read_errors.iter();
                writer.rows(
                    "unchecked",
                    errors.map(|error| format!("{}: {error}", row.label())),
                );
            }
        }

        write_read_errors(&mut writer, self.clusters.iter().map(|entry| &entry.row));
        if !with_details {
            writer.unwrapped_rows("more", ["the backups of each cluster: --details"]);
        }
        writer.next_commands(&self.next);
        writer.finish()
    }
}
