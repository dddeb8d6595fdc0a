//! The `binlogs` check: do the collected binlogs continue the backup without a gap?
//!
//! A running collector is not enough. It reports no gap in a new location, and a restore skips
//! missing transactions without an error (docs/internals/operator.md 12.4).

use jiff::Timestamp;

use super::{Check, CheckName};
use crate::integrity::{Continuity, Restorability};

/// Returns `None` if no binlogs are collected, or if the backup is damaged.
///
/// `upload_deadline` is the time by which a working collector has uploaded the binlog that reaches
/// the backup. A cluster without writes may have none to upload, so a later absence is no failure.
pub fn check_binlogs(
    restorability: &Restorability,
    upload_deadline: Timestamp,
    now: Timestamp,
) -> Option<Check> {
    let name = CheckName::Binlogs;
    let binlogs = restorability.active_binlogs()?;
    if let Some(reason) = restorability.binlog_break() {
        let message = format!("{reason}; point-in-time recovery needs a new full backup");
        return Some(Check::failed(name, message));
    }

    // The pod's status does not show a collector that hangs.
    if let Some(message) = binlogs.describe_stopped_collector() {
        return Some(if now < upload_deadline {
            Check::waiting(name, message)
        } else {
            Check::cannot_tell(name, message)
        });
    }

    let message = binlogs.describe();
    Some(match &binlogs.continuity {
        Continuity::Continuous(_) => Check::passed(name, message),
        Continuity::Gap { .. } | Continuity::Superseded { .. } => Check::failed(name, message),
        Continuity::Pending if now < upload_deadline => Check::waiting(name, message),
        Continuity::Pending => Check::cannot_tell(name, message),
        // Report unusable binlogs as inconclusive, not as a failure. No stage of an incident
        // changes the cluster's version, so they must not block the next stage.
        Continuity::Unusable { cause, .. } => {
            Check::cannot_tell(name, message).optional_hint(cause.required_upgrade())
        }
        Continuity::NotChecked(unchecked) => {
            Check::cannot_tell(name, message).optional_hint(unchecked.hint.clone())
        }
    })
}
