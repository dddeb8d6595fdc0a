//! Helpers that run `verify` once and inspect single checks in its JSON report.

use serde_json::{Value, json};

use crate::support::merged_incident::IncidentFixture;
use crate::support::repo::Run;

pub(crate) const BACKUP_RESOURCE: &str = "perconaxtradbclusterbackups";

/// One check of a report, together with the exit code and the suggested next command of the run.
/// A field that the report lacks is empty.
#[derive(Debug)]
pub(crate) struct ReportedCheck {
    pub(crate) outcome: String,
    pub(crate) message: String,
    pub(crate) hint: String,
    pub(crate) exit_code: i32,
    pub(crate) next_command: String,
}

impl ReportedCheck {
    /// Returns `OUTCOME: MESSAGE`.
    pub(crate) fn summary(&self) -> String {
        format!("{}: {}", self.outcome, self.message)
    }

    #[track_caller]
    pub(crate) fn assert_outcome(&self, outcome: &str, message: &str) -> &Self {
        self.assert_summary(&format!("{outcome}: {message}"))
    }

    #[track_caller]
    pub(crate) fn assert_summary(&self, expected: &str) -> &Self {
        assert_eq!(self.summary(), expected);
        self
    }

    #[track_caller]
    pub(crate) fn assert_hint(&self, expected: &str) -> &Self {
        assert_eq!(self.hint, expected, "{self:?}");
        self
    }

    /// Asserts that the hint is `command` with the kubeconfig of the run.
    #[track_caller]
    pub(crate) fn assert_kubectl_hint(&self, command: &str) -> &Self {
        self.assert_hint(&format!(
            "{command} --context here --kubeconfig ../kubeconfig"
        ))
    }

    #[track_caller]
    pub(crate) fn assert_no_hint(&self) -> &Self {
        assert!(self.hint.is_empty(), "{self:?}");
        self
    }

    #[track_caller]
    pub(crate) fn assert_exit_code(&self, expected: i32) -> &Self {
        assert_eq!(self.exit_code, expected, "{self:?}");
        self
    }
}

#[track_caller]
pub(crate) fn find_check(run: &Run, name: &str) -> ReportedCheck {
    let report = run.json();
    let Some(check) = report["checks"]
        .as_array()
        .unwrap()
        .iter()
        .find(|check| check["name"] == name)
    else {
        panic!("the report has no check `{name}`: {report:#}")
    };

    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    ReportedCheck {
        outcome: text(&check["outcome"]),
        message: text(&check["fact"]),
        hint: text(&check["hint"]),
        exit_code: run.code,
        next_command: text(&report["next"]),
    }
}

impl IncidentFixture {
    /// Runs `verify` with JSON output, and without waiting for pending checks.
    pub(crate) fn verify_once(&self, flags: &[&str]) -> Run {
        self.verify(&[&["--wait-timeout", "0", "--format", "json"], flags].concat())
    }

    /// Runs `verify` once and returns the check with this name.
    #[track_caller]
    pub(crate) fn check(&self, name: &str, flags: &[&str]) -> ReportedCheck {
        find_check(&self.verify_once(flags), name)
    }
}

/// Returns an applied failover of a cluster with `allowParallel: false`, for which the operator
/// uses a lock.
pub(crate) fn fixture_with_backup_lock() -> IncidentFixture {
    let fixture = IncidentFixture::proposed_after(|repo| {
        repo.replace(
            "base/pxc/cluster.yaml",
            "  backup:\n",
            "  backup:\n    allowParallel: false\n",
        );
        repo.commit("one backup at a time");
    });
    fixture.merge_and_apply();
    fixture
}

/// Returns the status of a Backup that succeeded on the new storage.
pub(crate) fn succeeded_status() -> Value {
    json!({
        "state": "Succeeded",
        "completed": "2026-11-22T10:04:12Z",
        "storageName": "minio-b-daily",
        "destination": "s3://pxc-dr/clusters/prod-a/pxc/cluster1/daily/cluster1-2026-11-22-10:00:00-full",
        "s3": {
            "bucket": "pxc-dr/clusters/prod-a/pxc/cluster1/daily",
            "endpointUrl": "https://minio.b.example:9000",
        },
    })
}
