//! Replaces or weakens `Healthy` if backups succeed but the newest one cannot be restored up to the
//! present.

use super::suspect::{Citation, Suspect};
use crate::diagnose::clock::UnusableBackup;
use crate::diagnose::objects::observed::Observed;
use crate::diagnose::parse::ErrorFields;
use crate::diagnose::remedy::advice::Advice;
use crate::integrity::Completeness;
use crate::model::cause::{Cause, Confidence, Remedy};

/// Changes `healthy` to `NotRestorable` if the newest backup is damaged or a gap follows it.
/// If the storage does not return it, the cause is unknown.
/// Overdue binlogs only lower the confidence, because backups themselves still work.
pub(crate) fn apply_restorability(healthy: &mut Suspect, observed: &Observed) {
    let Some(clock) = observed.risk_clock(&[]) else {
        return;
    };
    let newest = clock.checked_backups.iter().next();
    if let Some(backup) = clock.unusable_backup {
        *healthy = not_restorable(backup);
    } else if let Some((name, result)) = newest
        && let Completeness::NotChecked(obstacle) = &result.data
        && obstacle.reason.is_server_fault()
    {
        *healthy = unreadable(name, &obstacle.message);
    } else if clock.overdue_binlogs.is_some() {
        healthy.confidence = healthy.confidence.min(Confidence::Likely);
    }
}

fn not_restorable(backup: UnusableBackup) -> Suspect {
    let citation = cite_backup(&backup.name, backup.reason, "not-restorable");
    Suspect::new(Cause::NotRestorable, Confidence::Certain, vec![citation])
}

fn unreadable(name: &str, error: &str) -> Suspect {
    let citation = cite_backup(name, error.to_owned(), "backup-unreadable");
    let advice = "the newest backup could not be read, so a restore may fail. Check the disks and the log of the \
        storage server, and take a new backup";
    Suspect {
        advice: Advice::new(Remedy::TakeBackup, advice),
        ..Suspect::new(Cause::CannotTell, Confidence::Possible, vec![citation])
    }
}

fn cite_backup(name: &str, text: String, signature: &str) -> Citation {
    Citation {
        source: format!("Backup {name}"),
        line: None,
        text,
        signature: signature.to_owned(),
        documented_in: "restorability.md".to_owned(),
        error: ErrorFields::default(),
    }
}
