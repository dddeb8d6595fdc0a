//! Judges the probe of a storage by the cause that `diagnose` finds in it.

use super::{CheckKind, CheckResult};
use crate::diagnose::{
    Cause, PROBE_LOG_NAME, Remedy, Side, Suspect, diagnose_probe, probe_notes, scan_probe,
};
use crate::model::backup::Storage;
use crate::model::probe::{ProbeFinding, ProbeLog};
use crate::model::service;

/// Checks that a storage accepts its key. Messages call the storage `name`.
///
/// Returns `None` if the server responds, but no key was sent to it.
pub fn check_access(
    check: CheckKind,
    name: &str,
    storage: &Storage,
    log: &ProbeLog,
) -> Option<CheckResult> {
    let mut result = if let Some(message) = log.describe_proxy_failure(name) {
        check
            .cannot_tell(message)
            .optional_hint(log.proxy_hint.as_ref())
    } else {
        let mut result = judge_responses(check, name, storage, log)?;
        if let Some(proxy) = log.proxy() {
            result.message = format!("{} (through the proxy {proxy})", result.message);
        } else if log.forward.is_some() {
            result.message = format!("{} (through a port forward)", result.message);
        }
        result
    };
    result.proxy = log.proxy().map(str::to_owned);
    Some(result)
}

fn judge_responses(
    check: CheckKind,
    name: &str,
    storage: &Storage,
    log: &ProbeLog,
) -> Option<CheckResult> {
    let suspect = diagnose_probe(log);
    if suspect.cause.side() != Side::None {
        let operations = match suspect.operations.join(", ") {
            names if suspect.cause == Cause::AccessDenied && !names.is_empty() => {
                format!(" ({names})")
            }
            _ => String::new(),
        };
        let message = format!(
            "`{name}` ({}/{}): {}{operations}",
            storage.resolved_endpoint(),
            storage.resolved(storage.bucket().unwrap_or_default()),
            suspect.cause.description_for("the server")
        );
        let result = check.not_ready(suspect.cause.name(), message);
        return Some(result.hint(suggest_fix(&suspect, storage)));
    }

    if log.contains(ProbeFinding::ReadsWork) || log.contains(ProbeFinding::WritesWork) {
        return Some(check.ready(format!("`{name}` accepts the key")));
    }
    (!log.has_response()).then(|| {
        let endpoint = storage.endpoint();
        let hint = if service::is_service(&endpoint, |_| false) {
            "only pods of its site resolve that name, such as those of `leeward init --cronjob`; \
             if this is one, check that the Service exists and that the pod may use DNS"
        } else {
            "check this machine's route to it; if only pods have one, use `leeward init --cronjob`"
        };
        check
            .cannot_tell(format!(
                "this machine cannot reach `{name}` at {}",
                storage.resolved_endpoint()
            ))
            .hint(hint)
    })
}

/// Reports the test object of a probe, unless an earlier request has failed.
pub fn check_write(name: &str, log: &ProbeLog) -> Option<CheckResult> {
    let check = CheckKind::Write;
    if log.contains(ProbeFinding::Leftover) {
        let warnings = scan_probe(PROBE_LOG_NAME, log).leftover_warnings;
        let message = format!("`{name}`: {}", warnings.join("; "));
        return Some(
            check
                .not_ready("test-object-left", message)
                .hint("delete the test object"),
        );
    }
    if log.contains(ProbeFinding::WritesWork) {
        let mut parts = vec![format!("`{name}` stored and deleted a test object")];
        parts.extend(probe_notes(&[scan_probe(PROBE_LOG_NAME, log)]));
        return Some(check.ready(parts.join("; ")));
    }

    log.contains(ProbeFinding::ReadsWork)
        .then(|| check.not_checked("a dry run writes no test object"))
}

/// Returns the advice of the diagnosis, unless that advice is to leave the storage.
fn suggest_fix(suspect: &Suspect, storage: &Storage) -> String {
    let advice = match (suspect.cause, suspect.advice.remedy) {
        (_, Remedy::Rotate) => {
            let secret = storage.resolved(storage.credentials_secret().unwrap_or_default());
            return format!("put a working key for this server into Secret `{secret}`");
        }
        (Cause::BucketMissing, _) => "create the bucket, or correct its name",
        (Cause::StorageFull, _) => "free space on the server",
        (Cause::QuorumLost, _) => "bring the server's drives back",
        (Cause::TlsUnknownCa, _) => {
            "put the server's CA into the Secret that `ca` of the target, or `s3.caBundle` of the storage, names"
        }
        (cause, Remedy::Failover) if cause != Cause::ServerError => {
            "start the server or correct its address; if it works, check that no firewall or NetworkPolicy blocks this machine or pod"
        }
        _ => &suspect.advice.text,
    };
    advice.to_owned()
}
