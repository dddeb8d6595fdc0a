//! Replaces `Healthy` if backups succeed but the newest one cannot be restored up to the present.

use super::cause::{Cause, Confidence};
use super::observed::Observed;
use super::suspect::{Citation, Suspect};

/// Returns the cause `NotRestorable` if the newest backup is damaged or a gap follows it.
pub(super) fn find_unrestorable(observed: &Observed) -> Option<Suspect> {
    let backup = observed.risk_clock(&[])?.unusable_backup?;
    let citation = Citation {
        source: format!("Backup {}", backup.name),
        line: None,
        text: backup.reason,
        signature: "not-restorable".to_owned(),
        documented_in: "restorability.md".to_owned(),
    };

    Some(Suspect {
        cause: Cause::NotRestorable,
        confidence: Confidence::Certain,
        operations: Vec::new(),
        endpoint: None,
        citations: vec![citation],
        line_count: 1,
        is_from_outside: false,
    })
}
