//! Records the steps of a storage probe in a log for `diagnose`.

use leeward_core::model::probe::{ProbeFinding, ProbeLog};

use super::exchange::Exchange;
use super::location::S3Location;

/// Collects the log of a probe and a short summary of each step.
#[derive(Debug, Default)]
pub(super) struct ProbeRecorder {
    pub(super) log: ProbeLog,
    summaries: Vec<String>,
}

impl ProbeRecorder {
    pub(super) fn add_summary(&mut self, summary: impl Into<String>) {
        self.summaries.push(summary.into());
    }

    pub(super) fn add_exchange(&mut self, exchange: &Exchange, location: &S3Location) {
        if let Some(cause) = &exchange.proxy_failure {
            return self.add_proxy_failure(cause);
        }
        self.log.add_result(&exchange.to_result(location));
        self.add_summary(exchange.summary().unwrap_or_default());
    }

    /// Records the first failure that a proxy or a forward may have caused. `diagnose` finds no cause in it.
    pub(super) fn add_proxy_failure(&mut self, cause: &str) {
        if self.log.contains(ProbeFinding::ProxyFailed) {
            return;
        }

        self.log.push_finding(ProbeFinding::ProxyFailed, cause);
        self.add_summary(format!("storage not reached ({cause})"));
        if let Some(hint) = &self.log.proxy_hint {
            self.add_summary(format!("try `{hint}`"));
        }
    }

    /// Returns the log, with the summaries as its last line.
    pub(super) fn finish(mut self) -> ProbeLog {
        self.log
            .push_finding(ProbeFinding::Summary, &self.summaries.join("; "));
        self.log
    }
}
