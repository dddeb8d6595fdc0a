//! Decides whether the probe of a target rules out a failover.

use serde_json::Value;

use super::{CheckKind, Health, Readiness, check_access, check_storage_class};
use crate::model::backup::Storage;
use crate::model::finding::{Finding, ids};
use crate::model::probe::ProbeLog;

/// Returns a refusal if backups to `storage` would fail, a warning if this machine cannot tell, and
/// a note if only the key was not tested.
#[doc(hidden)]
pub fn judge_target(target: &str, storage: &Storage, log: &ProbeLog) -> Option<Finding> {
    let Some(access) = check_access(CheckKind::Access, target, storage, log) else {
        let message = format!("target `{target}` responds, but its key was not tested");
        return Some(Finding::note(ids::TARGET_NOT_CHECKED, message));
    };

    let reason = match Health::from_probe(log) {
        Health::Works | Health::Responds | Health::NotProbed => return None,
        Health::CannotJudge(_) if !log.has_reached_host => {
            format!("leeward's machine cannot reach {}", storage.endpoint())
        }
        Health::CannotJudge(cause) => format!("from leeward's machine, {}", cause.description()),
        Health::Fails(_) => {
            let message = format!("no failover was proposed to {}", access.message);
            return Some(Finding::refuse(ids::TARGET_UNUSABLE, message).optional_hint(access.hint));
        }
    };
    Some(unchecked_target(target, &reason))
}

/// Like [`judge_target`], for a storage on volumes. `classes` are the `StorageClasses` of its site.
#[doc(hidden)]
pub fn judge_volume_target(target: &str, storage: &Storage, classes: &[Value]) -> Option<Finding> {
    let result = check_storage_class(storage, classes);
    match result.state {
        Readiness::Ready => None,
        Readiness::NotReady => {
            let message = format!("no buffer was proposed on `{target}`: {}", result.message);
            Some(Finding::refuse(ids::TARGET_UNUSABLE, message).optional_hint(result.hint))
        }
        Readiness::NotChecked | Readiness::CannotTell => {
            Some(unchecked_target(target, &result.message))
        }
    }
}

/// Returns the warning for a target that may or may not work.
#[doc(hidden)]
pub fn unchecked_target(target: &str, reason: &str) -> Finding {
    let message = format!("it is not known whether target `{target}` works: {reason}");
    Finding::warn(ids::TARGET_NOT_CHECKED, message).hint(format!(
        "before you merge, make sure that the pods can write to `{target}`"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::finding::Level;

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
                judge_target("dr", &storage, &log).unwrap().level,
                expected,
                "{error}"
            );
        }
    }
}
