//! Compares the logs of the pods with the probes (test requests) sent from this machine.
//!
//! A disagreement is reported to the user. A probe only contradicts the logs if it tried the
//! operation that failed.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::results::{has_failed_request, is_probe, probed_storage, proven_access};
use crate::diagnose::classify::signature::AccessLevel;
use crate::diagnose::evidence::{DatedLog, Log};
use crate::diagnose::scan::line_subject::StorageHosts;
use crate::diagnose::weigh::judge::judge_logs;
use crate::diagnose::weigh::suspect::Suspect;
use crate::model::cause::{Cause, Confidence, Side};

/// The result of probing one location.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PlaceSeen")]
pub struct ProbeSummary {
    /// The storage name, if a named storage was probed.
    pub storage: Option<String>,
    /// The cause according to this probe alone.
    pub cause: Cause,
    /// How strongly the probe supports the cause.
    pub confidence: Confidence,
    /// Whether a request failed or got no response.
    #[serde(default)]
    pub has_errors: bool,
    /// Whether an S3 server responded.
    #[serde(default)]
    #[serde(rename = "answers")]
    pub server_responded: bool,
    /// The proxy that the probe went through; absent if it used none. The pods may use another route.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// Whether a request failed in a way that the proxy may have caused. That is no evidence about the storage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub proxy_failed: bool,
    /// The steps of the probe, in order.
    pub summary: String,
    /// Warnings about test objects left in the bucket. In JSON, they are part of `summary`.
    #[serde(skip)]
    pub leftover_warnings: Vec<String>,
}

/// A disagreement between the logs and the probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Contradiction {
    /// The kind of disagreement.
    pub(crate) kind: Mismatch,
    /// The cause according to the logs.
    #[serde(rename = "logs")]
    pub(crate) log_cause: Cause,
    /// The cause according to the probe.
    #[serde(rename = "probe")]
    pub(crate) probe_cause: Cause,
}

/// How the logs and the probe disagree.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Mismatch {
    /// The logs show a failure of an operation that worked in the probe.
    OnlyTheLogs,
    /// The logs are healthy, but the probe failed.
    OnlyTheProbe,
    /// The logs and the probe show different causes.
    Different,
}

impl Contradiction {
    /// Explains the disagreement in one sentence.
    pub(crate) fn explanation(self) -> String {
        let logs = self.log_cause.name();
        let probe = self.probe_cause.name();
        match self.kind {
            Mismatch::OnlyTheLogs => format!(
                "the logs show {logs}, but the probe from this machine does not: it is over, or only the cluster has it"
            ),
            Mismatch::OnlyTheProbe => format!(
                "only the probe from this machine shows {probe}: it is new, or the pods reach the storage another way"
            ),
            Mismatch::Different => format!(
                "the logs show {logs}, the probe from this machine shows {probe}: one followed the other, or the pods reach the storage another way"
            ),
        }
    }
}

/// Diagnoses each probe on its own.
pub(crate) fn summarize_probes(logs: &[Log]) -> Vec<ProbeSummary> {
    let probes = logs.iter().filter(|log| is_probe(&log.name));
    let summarize = |log: &Log| {
        let leading =
            judge_logs(&[DatedLog::current(log)], &StorageHosts::default()).leading_suspect;
        ProbeSummary {
            storage: probed_storage(&log.name).map(str::to_owned),
            cause: leading.cause,
            confidence: leading.confidence,
            has_errors: has_failed_request(log),
            server_responded: !proven_access(log).is_empty(),
            proxy: log.proxy.clone(),
            proxy_failed: log.has_proxy_failure,
            summary: log.probe_summary.clone(),
            leftover_warnings: log.leftover_warnings.clone(),
        }
    };

    probes.map(summarize).collect()
}

/// Diagnoses the probes and the other logs separately, and returns their disagreement, if any.
pub(crate) fn find_contradiction(
    dated: &[DatedLog<'_>],
    hosts: &StorageHosts,
) -> Option<Contradiction> {
    let (probes, logs): (Vec<DatedLog<'_>>, Vec<DatedLog<'_>>) = dated
        .iter()
        .copied()
        .partition(|dated| is_probe(&dated.log.name));
    if probes.is_empty() || logs.iter().all(|dated| dated.log.sightings.is_empty()) {
        return None;
    }

    let access_levels: Vec<AccessLevel> = probes
        .iter()
        .flat_map(|dated| proven_access(dated.log))
        .collect();
    let log_suspect = judge_logs(&logs, hosts).leading_suspect;
    let probe_suspect = judge_logs(&probes, hosts).leading_suspect;
    let shows_failure = |suspect: &Suspect| {
        suspect.cause.side() != Side::None && suspect.confidence > Confidence::Possible
    };
    let is_refuted_by_probe = access_levels
        .iter()
        .any(|access| refutes(*access, &log_suspect));
    let kind = match (shows_failure(&log_suspect), shows_failure(&probe_suspect)) {
        (true, false) if is_refuted_by_probe => Mismatch::OnlyTheLogs,
        (false, true) if log_suspect.cause == Cause::Healthy => Mismatch::OnlyTheProbe,
        (true, true) if log_suspect.cause != probe_suspect.cause => Mismatch::Different,
        _ => return None,
    };

    Some(Contradiction {
        kind,
        log_cause: log_suspect.cause,
        probe_cause: probe_suspect.cause,
    })
}

/// Returns whether the access that a probe proved contradicts the cause found in the logs.
///
/// The levels are ordered: reaching the server, then listing the bucket, then writing to it.
fn refutes(access: AccessLevel, suspect: &Suspect) -> bool {
    let only_reads = || {
        suspect
            .operations
            .iter()
            .all(|operation| operation.starts_with("Head") || operation.starts_with("List"))
    };
    match suspect.cause {
        cause if cause.is_connection_failure() => true,
        Cause::AccessKeyUnknown
        | Cause::SecretKeyWrong
        | Cause::TokenExpired
        | Cause::ClockSkew
        | Cause::BucketMissing
        | Cause::RegionMismatch
        | Cause::ServerStarting
        | Cause::QuorumLost => access >= AccessLevel::List,
        // A listing only refutes a denial if all denied operations are known to be reads.
        Cause::AccessDenied => {
            access == AccessLevel::Write
                || (access == AccessLevel::List && only_reads() && !suspect.operations.is_empty())
        }
        Cause::StorageFull | Cause::QuotaExceeded => access == AccessLevel::Write,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnose::{
        Evidence, PROBE_LOG_NAME, Scanner, diagnose, probe_log_name, scan_probe,
    };
    use crate::model::probe::ProbeLog;

    /// The output of a probe whose connection was refused.
    const REFUSED: &str = "connection: http://minio:9000 (10.0.0.1): Connection refused (os error 111)\nprobe: summary connection refused\n";
    /// The output of a successful read-only probe.
    const READS_SUCCEED: &str = "probe: the endpoint answers\nprobe: every step was answered as it should be; no write was tried\nprobe: summary all ok\n";
    /// The log of a pod whose upload was denied.
    const DENIED: &str =
        "An error occurred (AccessDenied) when calling the PutObject operation: Access Denied.\n";

    /// Diagnoses `(name, text)` logs, with `storage` as the failed storage.
    fn diagnose_logs(storage: Option<&str>, logs: &[(&str, &str)]) -> crate::diagnose::Diagnosis {
        let read = |(name, text): &(&str, &str)| {
            if is_probe(name) {
                return scan_probe(name, &ProbeLog::from_saved_text(text));
            }
            let mut scanner = Scanner::new(*name);
            scanner.feed(text.as_bytes());
            scanner.finish()
        };

        let storage = storage.map(str::to_owned);
        diagnose(&Evidence {
            logs: logs.iter().map(read).collect(),
            storage,
            ..Evidence::default()
        })
    }

    #[test]
    fn probe_of_another_storage_does_not_affect_the_cause() {
        let name_a = probe_log_name("minio-a");
        let name_b = probe_log_name("minio-b");
        let logs = [(name_a.as_str(), READS_SUCCEED), (name_b.as_str(), REFUSED)];
        let diagnosis = diagnose_logs(Some("minio-a"), &logs);
        assert_eq!(
            (
                diagnosis.leading_suspect.cause,
                diagnosis.leading_suspect.confidence
            ),
            (Cause::Healthy, Confidence::Possible)
        );

        let summary: Vec<_> = diagnosis
            .probes
            .iter()
            .map(|summary| (summary.storage.as_deref(), summary.cause, &*summary.summary))
            .collect();
        let expected = [
            (Some("minio-a"), Cause::Healthy, "all ok"),
            (
                Some("minio-b"),
                Cause::EndpointUnreachable,
                "connection refused",
            ),
        ];

        assert_eq!(summary, expected);
        assert_eq!(
            diagnose_logs(Some("minio-b"), &logs).leading_suspect.cause,
            Cause::EndpointUnreachable
        );
    }

    #[test]
    fn reports_a_mismatch_only_for_operations_that_the_probe_tried() {
        let mismatch = |pod: &str, probe: &str| {
            diagnose_logs(None, &[("pod.log", pod), (PROBE_LOG_NAME, probe)])
                .contradiction
                .map(|found| (found.kind, found.log_cause))
        };
        let timeout = "Connect timeout on endpoint URL: \"http://minio:9000/b\"\n";

        assert_eq!(
            mismatch(timeout, READS_SUCCEED),
            Some((Mismatch::OnlyTheLogs, Cause::EndpointUnreachable))
        );
        assert_eq!(
            mismatch(timeout, "probe: the endpoint answers\n").map(|(kind, _)| kind),
            Some(Mismatch::OnlyTheLogs)
        );

        // A write was not tried.
        assert_eq!(mismatch(DENIED, READS_SUCCEED), None);
        let wrote = READS_SUCCEED.replace("; no write was tried", ", the marker's too");
        assert_eq!(
            mismatch(DENIED, &wrote),
            Some((Mismatch::OnlyTheLogs, Cause::AccessDenied))
        );
        assert_eq!(
            mismatch("Backup was finished successfully\n", REFUSED).map(|(kind, _)| kind),
            Some(Mismatch::OnlyTheProbe)
        );
        assert_eq!(
            mismatch(DENIED, REFUSED).map(|(kind, _)| kind),
            Some(Mismatch::Different)
        );
        assert_eq!(mismatch(timeout, REFUSED), None);
        assert_eq!(mismatch("nothing of interest\n", REFUSED), None);
    }
}
