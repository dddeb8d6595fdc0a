//! Pushes the metrics of `advance` and `check`, if `LEEWARD_PUSHGATEWAY` is set.
//!
//! The push comes after the work, and its failure is only a note. The settings are not flags: the
//! address can contain a password, and a wrong value must not keep the command from running.

use std::time::Duration;

use jiff::SignedDuration;
use leeward_adapters::errors::to_failure;
use leeward_adapters::net::pushgateway::{Group, Metrics};
use leeward_core::model::git_address::GitAddress;

use crate::state::{BuildOptions, RepositoryOptions, Workspace};

const ADDRESS_VARIABLE: &str = "LEEWARD_PUSHGATEWAY";
const INTERVAL_VARIABLE: &str = "LEEWARD_INTERVAL";
const DEFAULT_INTERVAL: Duration = Duration::from_hours(1);

/// The identity of a job. Each distinct job has its own group of metrics.
pub(super) struct Job<'a> {
    pub(super) name: &'static str,
    pub(super) repository: &'a RepositoryOptions,
    pub(super) remote: Option<&'a str>,
    pub(super) context: Option<&'a str>,
    pub(super) clusters: &'a [String],
}

pub(super) struct Monitoring<'a> {
    address: String,
    show_note: &'a dyn Fn(&str),
}

impl<'a> Monitoring<'a> {
    /// Returns `None` if no Pushgateway is configured.
    pub(super) fn from_environment(show_note: &'a dyn Fn(&str)) -> Option<Self> {
        Some(Self {
            address: variable(ADDRESS_VARIABLE)?,
            show_note,
        })
    }

    /// Returns the time between two scheduled runs of `advance`.
    pub(super) fn interval(&self) -> Duration {
        match variable(INTERVAL_VARIABLE).map(|text| text.parse::<SignedDuration>()) {
            None => DEFAULT_INTERVAL,
            Some(Ok(interval)) if interval.is_positive() => interval.unsigned_abs(),
            Some(_) => {
                (self.show_note)(&format!(
                    "`{INTERVAL_VARIABLE}` is not a duration such as `15m`, so the alerts expect a run every hour"
                ));
                DEFAULT_INTERVAL
            }
        }
    }

    pub(super) fn push(&self, job: &Job<'_>, metrics: &Metrics) {
        if let Err(error) = self.try_push(job, metrics) {
            let reason = to_failure(&error).message;
            (self.show_note)(&format!(
                "the metrics were not pushed to `{ADDRESS_VARIABLE}`: {reason}"
            ));
        }
    }

    fn try_push(&self, job: &Job<'_>, metrics: &Metrics) -> anyhow::Result<()> {
        let workspace = Workspace::new(job.repository, BuildOptions::default());
        let remote_url = workspace.repository()?.named_remote_url(job.remote)?;
        let repository = remote_url
            .and_then(|url| GitAddress::parse(&url))
            .map_or_default(|address| format!("{}/{}", address.host, address.path));
        // The jobs of one pipeline name the same base as `main` and as `origin/main`.
        let base = job.repository.base.as_deref().unwrap_or_default();
        let base = base.strip_prefix("origin/").unwrap_or(base);

        let labels = [
            ("repository", repository.as_str()),
            ("base", base),
            ("site", job.context.unwrap_or_default()),
            ("selection", &job.clusters.join(",")),
        ];
        Ok(Group::new(&self.address, job.name, &labels)?.push(metrics)?)
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "secrets come from the environment or files, never from arguments"
)]
fn variable(name: &str) -> Option<String> {
    let value = std::env::var_os(name)?.to_string_lossy().trim().to_owned();
    (!value.is_empty()).then_some(value)
}
