//! Replaces or weakens `Healthy` if backups succeed but the newest one cannot be restored up to the
//! present.

use super::suspect::{Citation, Suspect};
use crate::diagnose::clock::UnusableBackup;
use crate::diagnose::objects::observed::Observed;
use crate::diagnose::parse::ErrorFields;
use crate::model::cause::{Cause, Confidence};

/// Changes `healthy` to `NotRestorable` if the newest backup is damaged or a gap follows it.
/// Overdue binlogs only lower the confidence, because backups themselves still work.
pub(crate) fn apply_restorability(healthy: &mut Suspect, observed: &Observed) {
    let Some(clock) = observed.risk_clock(&[]) else {
        return;
    };
    if let Some(backup) = clock.unusable_backup {
        *healthy = not_restorable(backup);
    } else if clock.overdue_binlogs.is_some() {
        healthy.confidence = healthy.confidence.min(Confidence::Likely);
    }
}

fn not_restorable(backup: UnusableBackup) -> Suspect {
    let citation = Citation {
        source: format!("Backup {}", backup.name),
        line: None,
        text: backup.reason,
        signature: "not-restorable".to_owned(),
        documented_in: "restorability.md".to_owned(),
        error: ErrorFields::default(),
    };

    Suspect::new(Cause::NotRestorable, Confidence::Certain, vec![citation])
}
