//! The state and the time of a run of `leeward advance` as gauges.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{AdvanceOutcome, AdvanceReport};
use crate::model::progress::AdvanceState;
use crate::report::gauge::{Gauge, Labels, count_sample, time_sample};

impl AdvanceOutcome {
    /// Adds the verdicts to [`AdvanceReport::metrics`].
    pub fn metrics(&self, started_at: Timestamp, interval: Duration) -> String {
        let clusters: Vec<Value> = self
            .protection
            .iter()
            .map(|cluster| json!(cluster))
            .collect();
        let gauge = Gauge {
            name: "leeward_advance_cluster_protection",
            help: "1 for the verdict on each cluster.",
            samples: clusters
                .iter()
                .map(|cluster| (protection_labels(cluster), 1))
                .collect(),
        };
        format!("{}{gauge}", self.report.metrics(started_at, interval))
    }
}

impl AdvanceReport {
    /// Returns the metrics of this run. `interval` is the time until the next scheduled one.
    pub(crate) fn metrics(&self, started_at: Timestamp, interval: Duration) -> String {
        let clusters: Vec<Value> = self.clusters.iter().map(|cluster| json!(cluster)).collect();
        let gauge = Gauge {
            name: "leeward_advance_cluster_state",
            help: "1 for the state of each cluster in each of its incidents.",
            samples: clusters
                .iter()
                .map(|cluster| (cluster_labels(cluster), 1))
                .collect(),
        };
        format!("{}{gauge}", render_run(self.state, started_at, interval))
    }

    /// Returns the metrics of a run that ended with an error instead of a report.
    pub fn metrics_of_failed_run(started_at: Timestamp, interval: Duration) -> String {
        render_run(AdvanceState::CannotTell, started_at, interval)
    }
}

fn render_run(state: AdvanceState, started_at: Timestamp, interval: Duration) -> String {
    let state = json!(state);
    let gauges = [
        Gauge {
            name: "leeward_advance_timestamp_seconds",
            help: "When the run began.",
            samples: time_sample(Some(started_at)),
        },
        Gauge {
            name: "leeward_advance_interval_seconds",
            help: "The expected time between two runs.",
            samples: count_sample(interval.as_secs()),
        },
        Gauge {
            name: "leeward_advance_state",
            help: "1 for the most urgent state of the run.",
            samples: [(vec![("state", label_value(&state))], 1)].into(),
        },
    ];
    gauges.iter().map(ToString::to_string).collect()
}

/// The labels have the same values as the JSON output.
fn cluster_labels(cluster: &Value) -> Labels<'_> {
    vec![
        ("pxc_cluster", label_value(&cluster["cluster"])),
        ("context", label_value(&cluster["context"])),
        ("incident", label_value(&cluster["incident"])),
        ("state", label_value(&cluster["state"])),
        ("reason", label_value(&cluster["reason"])),
        ("pull_request", label_value(&cluster["pull_request"]["url"])),
    ]
}

fn protection_labels(cluster: &Value) -> Labels<'_> {
    vec![
        ("pxc_cluster", label_value(&cluster["cluster"])),
        ("context", label_value(&cluster["context"])),
        ("state", label_value(&cluster["state"])),
    ]
}

fn label_value(field: &Value) -> &str {
    field.as_str().unwrap_or_default()
}
