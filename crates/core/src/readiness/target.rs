//! Judges the test of a destination: the storage that a change sends backups or binlogs to.

use serde_json::Value;

use super::{CheckKind, CheckResult, Health, Readiness, check_access, check_storage_class};
use crate::model::backup::Storage;
use crate::model::cause::Cause;
use crate::model::finding::{Finding, ids};
use crate::model::probe::{ProbeFinding, ProbeLog};
use crate::model::service::is_service;

/// Returns a refusal if backups to `storage` would fail, a warning if this machine cannot tell, and
/// otherwise a note. `key` names the key that was sent, or says why there was none.
pub fn judge_target(
    target: &str,
    storage: &Storage,
    log: &ProbeLog,
    key: Result<&str, &str>,
) -> Finding {
    let reason = match (
        Health::from_probe(log),
        check_access(CheckKind::Access, target, storage, log),
    ) {
        (Health::Works, _) if let Ok(key) = key => {
            // This machine resolves the Services of one site at most, which need not be the cluster's.
            let caveat = if log.forward.is_some() {
                " (through a port forward)"
            } else if is_service(&storage.endpoint(), |_| false) {
                " (at the Service that this machine resolves)"
            } else {
                ""
            };
            let access = if log.contains(ProbeFinding::WritesWork) {
                "writing"
            } else {
                "reading"
            };
            let message = format!("`{target}` accepts {key} for {access}{caveat}");
            return Finding::note(ids::TARGET_CHECKED, message);
        }
        (Health::Fails(_), Some(access)) => {
            let message = format!("backups would fail on {}", access.message);
            return Finding::refuse(ids::TARGET_UNUSABLE, message).optional_hint(access.hint);
        }
        (Health::CannotJudge(_), Some(access))
            if log.contains(ProbeFinding::ProxyFailed) && log.proxy().is_none() =>
        {
            access.message
        }
        (Health::CannotJudge(_), Some(_)) if !log.has_reached_host => {
            format!(
                "leeward's machine cannot reach {}",
                storage.resolved_endpoint()
            )
        }
        (Health::CannotJudge(cause), Some(_)) => {
            let reason = format!("from leeward's machine, {}", cause.description());
            let finding = unchecked_target(target, &reason);
            return if cause == Cause::TlsUnknownCa {
                finding.hint(
                    "for a private CA, name the Secret from which the pods take it, with `--ca-secret NAME/KEY` or `ca` of the target",
                )
            } else {
                finding
            };
        }
        _ => {
            let reason = key.err().unwrap_or("its response is unknown");
            let message = format!("the key and bucket of `{target}` were not tested ({reason})");
            return Finding::note(ids::TARGET_NOT_CHECKED, message);
        }
    };
    unchecked_target(target, &reason)
}

/// Like [`judge_target`], for a storage on volumes. `classes` are the `StorageClasses` of its site.
pub fn judge_volume_target(target: &str, storage: &Storage, classes: &[Value]) -> Finding {
    let result = check_storage_class(storage, classes);
    match result.state {
        Readiness::Ready => Finding::note(ids::TARGET_CHECKED, result.message),
        Readiness::NotReady => {
            let message = format!("backups would fail on `{target}`: {}", result.message);
            Finding::refuse(ids::TARGET_UNUSABLE, message)
                .hint("create it, or name another with `--storage-class` or in leeward.yaml")
        }
        Readiness::NotChecked | Readiness::CannotTell => unchecked_target(target, &result.message),
    }
}

/// Returns the warning for a target that may or may not work.
pub fn unchecked_target(target: &str, reason: &str) -> Finding {
    let message = format!("it is not known whether target `{target}` works: {reason}");
    Finding::warn(ids::TARGET_NOT_CHECKED, message).hint(format!(
        "before you merge, make sure that the pods can write to `{target}`"
    ))
}

/// Marks the passed probe of a Service as not checked, in a repository with several sites. This
/// machine resolves the Services of one site at most, so the probe may have reached another site's
/// storage. A failed probe keeps its result, because at least one site has that problem.
pub fn discount_service_probe(
    result: CheckResult,
    storage: &Storage,
    namespace: Option<&str>,
) -> CheckResult {
    let endpoint = storage.endpoint();
    if result.state != Readiness::Ready || !is_service(&endpoint, |label| Some(label) == namespace)
    {
        return result;
    }

    let message = format!(
        "{} may have led to the Service of another site",
        storage.resolved_endpoint()
    );
    result
        .check
        .not_checked(message)
        .hint("run the check in a pod of each site, with `--context`")
}

/// Returns the note for a destination to which no request was sent.
pub fn untested_target(target: &str, reason: &str) -> Finding {
    Finding::note(
        ids::TARGET_NOT_CHECKED,
        format!("`{target}` was not tested ({reason})"),
    )
}

/// Returns the note for a storage on which `key` has tested the key that a rotation delivers.
pub fn accepted_new_key(storage: &str) -> Finding {
    Finding::note(
        ids::TARGET_CHECKED,
        format!("`{storage}` has accepted the new key"),
    )
}

/// Returns the result for a destination with several storages. It passes only if all of them do.
pub fn worst_target_result(results: impl IntoIterator<Item = Finding>) -> Option<Finding> {
    results
        .into_iter()
        .min_by_key(|finding| (finding.level, finding.id == ids::TARGET_CHECKED))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::finding::Level;

    #[test]
    fn a_service_that_may_be_on_another_site_is_never_ready() {
        let passed = CheckKind::Access.ready("");
        let failed = CheckKind::Access.not_ready("bucket-missing", "");
        for (url, result, expected) in [
            ("http://minio.s3.svc", &passed, Readiness::NotChecked),
            ("http://minio.shop", &passed, Readiness::NotChecked),
            ("http://minio.s3.svc", &failed, Readiness::NotReady),
            ("http://s3.example.com", &passed, Readiness::Ready),
        ] {
            let storage = Storage {
                name: "dr".to_owned(),
                value: json!({"type": "s3", "s3": {"endpointUrl": url, "bucket": "b"}}),
            };
            let result = discount_service_probe(result.clone(), &storage, Some("shop"));
            assert_eq!(result.state, expected, "{url}");
        }
    }

    #[test]
    fn a_service_without_pods_is_down_and_a_refused_forward_is_not() {
        let mut outage = ProbeLog::default();
        outage.push_service_outage("http://minio.s3.svc", "Service `s3/minio` has no ready pod");
        let mut refused = ProbeLog::default();
        refused.push_finding(
            ProbeFinding::ProxyFailed,
            "user `a` may not `get` `services`",
        );

        assert_eq!(
            Health::from_probe(&outage),
            Health::Fails(Cause::EndpointUnreachable)
        );
        assert_eq!(
            Health::from_probe(&refused),
            Health::CannotJudge(Cause::CannotTell)
        );
    }

    #[test]
    fn an_unknown_ca_needs_a_secret_for_the_pods() {
        let storage = Storage {
            name: "dr".to_owned(),
            value: json!({"type": "s3", "s3": {"endpointUrl": "https://dr.example", "bucket": "b"}}),
        };
        let mut log = ProbeLog::default();
        log.push_line(
            "connection: https://dr.example (192.0.2.1): invalid peer certificate: UnknownIssuer",
        );
        log.has_reached_host = true;

        let finding = judge_target("dr", &storage, &log, Err("no key"));

        assert_eq!(finding.level, Level::Warn);
        assert!(finding.hint.unwrap().to_string().contains("--ca-secret"));
    }

    #[test]
    fn only_a_host_that_was_reached_can_be_dead() {
        let storage = Storage {
            name: "dr".to_owned(),
            value: json!({"type": "s3", "s3": {"endpointUrl": "http://dr.example", "bucket": "b"}}),
        };
        for (error, has_reached_host, expected) in [
            ("Connection refused (os error 111)", true, Level::Refuse),
            ("connection timed out", false, Level::Warn),
            ("no such host", false, Level::Warn),
        ] {
            let mut log = ProbeLog::default();
            log.push_line(format!(
                "connection: http://dr.example (192.0.2.1): {error}"
            ));
            log.has_reached_host = has_reached_host;
            assert_eq!(
                judge_target("dr", &storage, &log, Err("no key")).level,
                expected,
                "{error}"
            );
        }
    }
}
