//! Determines which storage of a cluster fails, if the user has not named it.

use std::cmp::Reverse;

use leeward_core::diagnose::{Log, Side, diagnose_probe, error_lines};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::probe::ProbeLog;

/// Returns the storage whose endpoint the error lines mention. If several match, the bucket has to
/// single one out.
pub(super) fn from_logs(spec: &BackupSpec, logs: &[Log]) -> Option<String> {
    let lines = error_lines(logs)?;
    let mut candidates: Vec<&Storage> = spec
        .storages
        .values()
        .filter(|storage| storage.kind() == "s3")
        .collect();
    candidates.retain(|storage| {
        lines
            .iter()
            .any(|(_, endpoint)| endpoint.as_ref() == Some(&storage.endpoint()))
    });

    if candidates.len() > 1 {
        candidates.retain(|storage| {
            let bucket = storage.bucket().unwrap_or_default();
            lines.iter().any(|(line, _)| {
                line.split(['/', '"', '\'', ' ', '?'])
                    .any(|word| word == bucket)
            })
        });
    }

    match candidates.as_slice() {
        [only] => Some(only.name.clone()),
        _ => None,
    }
}

/// Returns the storage with the most schedules among those whose probe failed. `probes` has a log
/// for each name. In a tie, a storage that is in use wins, and then the first one.
pub(super) fn from_probes(spec: &BackupSpec, probes: &[(&str, ProbeLog)]) -> Option<String> {
    probes
        .iter()
        .filter(|(_, log)| shows_failure(log))
        // `max_by_key` would return the last of several equal storages.
        .min_by_key(|(name, _)| {
            let schedule_count = spec.schedules_on(name).count();
            Reverse((schedule_count, spec.uses(name)))
        })
        .map(|(name, _)| (*name).to_owned())
}

/// Returns whether a diagnosis of this log alone blames anything. It never blames a storage that
/// nothing writes to.
fn shows_failure(log: &ProbeLog) -> bool {
    diagnose_probe(log).cause.side() != Side::None
}
