//! Assembles the text, the web page and the metrics of `leeward check`.

use jiff::Timestamp;

use super::{CheckReport, ReadinessReport, html, metrics, summary, text};
use crate::report::{Report, StyledText};

impl ReadinessReport {
    /// Returns a self-contained web page.
    pub fn html(&self) -> anyhow::Result<String> {
        html::render(self, &[])
    }

    /// Returns metrics in the text format of Prometheus.
    pub fn metrics(&self) -> String {
        metrics::render(self)
    }

    /// Returns the metrics of a run that ended with an error instead of a report.
    pub fn metrics_of_failed_run(started_at: Timestamp) -> String {
        metrics::render_run(started_at, &[])
    }
}

impl Report for ReadinessReport {
    const KIND: &'static str = "Readiness";

    fn heading(&self) -> String {
        format!("Backup readiness: {}", summary::state_label(self.state))
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(self, &[], with_details)
    }
}

impl CheckReport {
    pub fn html(&self) -> anyhow::Result<String> {
        html::render(&self.readiness, &self.drills)
    }

    pub fn metrics(&self) -> String {
        self.readiness.metrics() + &metrics::render_drills(&self.drills)
    }
}

impl Report for CheckReport {
    const KIND: &'static str = ReadinessReport::KIND;

    fn heading(&self) -> String {
        self.readiness.heading()
    }

    fn styled_text(&self, with_details: bool) -> StyledText {
        text::render(&self.readiness, &self.drills, with_details)
    }
}
